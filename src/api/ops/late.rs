//! Late inputs: files that are read or generated only during the run.

use std::net::IpAddr;

use time::OffsetDateTime;

use super::{ActionError, Actions, found, genesis::Genesis, os_rng, token};
use crate::{
    api::state::view,
    inventory::credentials,
    model::{
        run::op::Late,
        state::facts::ClusterIdentity,
        value::{name::NodeName, secret::Secret},
    },
    pki::{Ca, Leaf, Pair, SharedFile, SharedPath, SharedPki, issue},
    render,
};

const NEXT: &str = "find or create the new CAs";

/// One file of a late input, with the name that [`Late`] documents.
#[derive(Clone, Debug)]
pub struct LateContent {
    pub name: String,
    pub content: Secret<Vec<u8>>,
}

impl LateContent {
    pub(super) fn new(name: impl Into<String>, content: &str) -> Self {
        Self { name: name.into(), content: Secret::new(content.as_bytes().to_vec()) }
    }
}

impl Actions {
    /// The files of a late input for this node.
    ///
    /// While a cluster is being created, all other nodes wait until the first control plane has these files too
    /// ([`Actions::founded`]).
    ///
    /// # Errors
    /// If a file can neither be read from a control plane nor generated.
    pub async fn late(&self, late: Late, node: &NodeName) -> Result<Vec<LateContent>, ActionError> {
        let leads = self.setup.forming.as_ref() == Some(node);
        if !leads && !matches!(late, Late::RegistryLogins | Late::CriDockerd) {
            let _ = self.founded.subscribe().wait_for(|founded| *founded).await;
        }
        Ok(match late {
            Late::SharedPki => {
                let files = self.genesis().await?.pki.files();
                files.iter().map(|file| LateContent::new(format!("pki/{}", file.path), file.content.expose())).collect()
            }
            Late::ClusterCa => vec![LateContent::new("ca.crt", &self.ca().await?)],
            Late::Identity => vec![LateContent::new("cluster.toml", &render::identity::text(&self.identity().await?))],
            Late::EtcdMember => {
                let etcd = &self.genesis().await?.pki.etcd;
                let mut files = self.issue(Leaf::EtcdMember, etcd, node)?;
                files.push(LateContent::new("etcd/ca.crt", &etcd.certificate));
                files
            }
            Late::NextEtcdMember => self.issue(Leaf::EtcdMember, &self.next_ca(Ca::Etcd).await?, node)?,
            Late::Kubelet => self.issue(Leaf::Kubelet, &self.genesis().await?.pki.kubernetes, node)?,
            Late::KubeletClient => self.issue(Leaf::KubeletClient, &self.genesis().await?.pki.kubernetes, node)?,
            Late::NextKubelet => self.issue(Leaf::Kubelet, &self.next_ca(Ca::Kubernetes).await?, node)?,
            Late::NextKubeletClient => self.issue(Leaf::KubeletClient, &self.next_ca(Ca::Kubernetes).await?, node)?,
            Late::S3Key => vec![LateContent::new("s3", self.s3_key()?.expose())],
            Late::VolumeKeys => self.volume_keys()?,
            Late::RegistryLogins => vec![LateContent::new("logins", self.registry_logins()?.expose())],
            Late::CriDockerd => vec![self.cri_dockerd().await?],
            Late::NextPki => {
                let files = self.next().await?;
                files
                    .iter()
                    .map(|file| LateContent::new(format!("next/{}", file.path), file.content.expose()))
                    .collect()
            }
            Late::BootstrapToken => vec![LateContent::new("token", token::generate(&mut os_rng()).expose())],
            Late::Encryption(keys) => self.encryption(keys).await?,
        })
    }

    /// Certificate and key for a program on this node, signed by this CA.
    fn issue(&self, leaf: Leaf, ca: &Pair, node: &NodeName) -> Result<Vec<LateContent>, ActionError> {
        let what = || format!("sign the certificate of {node}'s {leaf}");
        let spec = self.setup.nodes.iter().find(|spec| spec.name == *node);
        let spec = spec.ok_or_else(|| ActionError::new(what(), "the inventory has no such node"))?;
        let (name, addresses): (_, Vec<IpAddr>) = match leaf {
            Leaf::EtcdMember => ("etcd/member", spec.addresses().collect()),
            // Not the address for SSH. With port forwarding, an API server may have the same one, and clients would
            // accept this certificate there.
            Leaf::Kubelet => ("kubelet", spec.node_ips.iter().copied().collect()),
            Leaf::KubeletClient => ("kubelet-client", Vec::new()),
        };
        let pair = issue(leaf, ca, node, &addresses, OffsetDateTime::now_utc(), &mut os_rng())
            .map_err(|error| ActionError::new(what(), error.to_string()))?;
        Ok(vec![
            LateContent::new(format!("{name}.crt"), &pair.certificate),
            LateContent::new(format!("{name}.key"), pair.key.expose()),
        ])
    }

    /// The secret key of the S3 account, from the operator's file.
    fn s3_key(&self) -> Result<Secret<String>, ActionError> {
        let what = "read the secret key of the S3 account";
        let path = self.setup.s3_key.as_ref().ok_or_else(|| ActionError::new(what, "the inventory names no file"))?;
        credentials::read(path).map_err(|why| ActionError::new(what, why))
    }

    /// Those that this machine has. A plan needs no others.
    fn volume_keys(&self) -> Result<Vec<LateContent>, ActionError> {
        let what = "read the keys for backups of volumes";
        let files = self.setup.volume_keys.as_ref().ok_or_else(|| ActionError::new(what, "the inventory has none"))?;
        let keys = ["volumes/password", "volumes/s3"].into_iter().zip(credentials::of_volumes(files));
        Ok(keys.filter_map(|(name, key)| Some(LateContent::new(name, key.ok()?.expose()))).collect())
    }

    /// The logins of the mirrors, from the operator's file.
    fn registry_logins(&self) -> Result<Secret<String>, ActionError> {
        let what = "read the logins of the mirrors";
        let images = &self.setup.images;
        let path = images.credentials.as_ref().ok_or_else(|| ActionError::new(what, "the inventory names no file"))?;
        credentials::logins(path, &images.hosts()).map_err(|why| ActionError::new(what, why))
    }

    /// The node checks its digest.
    async fn cri_dockerd(&self) -> Result<LateContent, ActionError> {
        let path = self.setup.cri_dockerd.as_ref();
        let path = path.ok_or_else(|| ActionError::new("read cri-dockerd", "the inventory names no file"))?;
        let failed = |why: std::io::Error| ActionError::new(format!("read {}", path.display()), why.to_string());
        Ok(LateContent {
            name: "cri-dockerd".to_owned(),
            content: Secret::new(tokio::fs::read(path).await.map_err(failed)?),
        })
    }

    /// CAs and identity, generated or read once per run.
    async fn genesis(&self) -> Result<&Genesis, ActionError> {
        self.genesis
            .get_or_try_init(async || {
                let link = &self.session.link;
                if let Some(leader) = &self.setup.forming {
                    let found = found::read(link, leader).await?;
                    return Genesis::form(leader, &self.setup.cluster, found, OffsetDateTime::now_utc(), &mut os_rng());
                }
                let known = self.known_identity().await?;
                let mut outcome = Err(ActionError::new("read the CAs", "there is no control plane to connect to"));
                for node in link.nodes() {
                    outcome = match found::read(link, &node).await {
                        Ok(found) => Genesis::take(&node, found, known.as_ref(), OffsetDateTime::now_utc()),
                        Err(error) => Err(error),
                    };
                    if outcome.is_ok() {
                        break;
                    }
                }
                outcome
            })
            .await
    }

    /// The CAs that will replace the current ones: those that a control plane already has ready, otherwise new ones.
    async fn next(&self) -> Result<&Vec<SharedFile>, ActionError> {
        self.next
            .get_or_try_init(async || {
                if let Some(kept) = self.kept().await? {
                    return Ok(kept);
                }
                let made = SharedPki::generate(OffsetDateTime::now_utc(), &mut os_rng());
                let mut files = made.map_err(|error| ActionError::new(NEXT, error))?.files();
                files.retain(|file| !matches!(file.path, SharedPath::SaKey | SharedPath::SaPub));
                Ok(files)
            })
            .await
    }

    /// The new CAs that control planes have ready, or `None`. All control planes must answer and have the same ones.
    async fn kept(&self) -> Result<Option<Vec<SharedFile>>, ActionError> {
        let link = &self.session.link;
        let mut kept: Option<Vec<SharedFile>> = None;
        for node in link.nodes() {
            let there = found::read_next(link, &node).await?;
            if there.is_empty() {
                continue;
            }
            if kept.as_ref().is_some_and(|kept| *kept != there) {
                return Err(ActionError::new(NEXT, format!("{node} has different new CAs than another control plane")));
            }
            kept = Some(there);
        }
        Ok(kept)
    }

    /// The CA that will replace this one. It's never generated here: the nodes already trust it when this is called.
    async fn next_ca(&self, ca: Ca) -> Result<Pair, ActionError> {
        let (certificate, key) = ca.files();
        let missing = |path: SharedPath| ActionError::new(NEXT, format!("no control plane has a new {path}"));
        let kept = self.next.get_or_try_init(async || self.kept().await?.ok_or_else(|| missing(certificate))).await?;
        let content = |path: SharedPath| {
            let file = kept.iter().find(|file| file.path == path);
            file.map(|file| file.content.clone()).ok_or_else(|| missing(path))
        };
        Ok(Pair { certificate: content(certificate)?.expose().clone(), key: content(key)? })
    }

    /// The identity of a running cluster: the one given in the setup, otherwise the one from the API.
    async fn known_identity(&self) -> Result<Option<ClusterIdentity>, ActionError> {
        if self.setup.identity.is_some() {
            return Ok(self.setup.identity.clone());
        }
        let asked = self.session.call(|client| async move { view::identity(&client).await });
        asked.await.map_err(ActionError::of("read the cluster's identity"))
    }

    pub(super) async fn identity(&self) -> Result<ClusterIdentity, ActionError> {
        match (&self.setup.forming, &self.setup.identity) {
            (None, Some(identity)) => Ok(identity.clone()),
            _ => Ok(self.genesis().await?.identity.clone()),
        }
    }

    async fn ca(&self) -> Result<String, ActionError> {
        if self.setup.forming.is_some() {
            return Ok(self.genesis().await?.pki.kubernetes.certificate.clone());
        }
        let conf = self.session.conf().await;
        Ok(conf.map_err(ActionError::of("read the cluster's CA"))?.ca)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use base64::{Engine, prelude::BASE64_STANDARD};
    use futures::FutureExt;

    use super::*;
    use crate::api::Route;
    use crate::api::ops::Setup;
    use crate::model::connection::ssh::SshTarget;
    use crate::model::spec::node::{NodeSpec, Role};
    use crate::model::value::name::{ClusterName, Host};
    use crate::transport::fake::{FakeConnector, FakeNode, says};

    fn name(text: &str) -> NodeName {
        NodeName::new(text).unwrap()
    }

    /// A run that creates a cluster on cp1. `has` is cp1's answer when it's asked for existing files.
    fn forming(has: &str) -> Actions {
        let leader = FakeNode::new("cp1").on_observe("/etc/kubernetes/pki", says(has));
        let setup = Setup {
            cluster: ClusterName::new("lab").unwrap(),
            forming: Some(name("cp1")),
            routes: vec![Route { node: name("cp1"), target: SshTarget::new("cp1", "cp1") }],
            fleet: Default::default(),
            nodes: Vec::new(),
            admin_conf: None,
            identity: None,
            excused: Default::default(),
            test_image: String::new(),
            s3_key: None,
            images: Default::default(),
            cri_dockerd: None,
            volume_keys: None,
        };
        Actions::new(Arc::new(FakeConnector::to([leader])), setup)
    }

    async fn files(actions: &Actions, late: Late) -> Vec<LateContent> {
        actions.late(late, &name("cp1")).await.unwrap()
    }

    #[tokio::test]
    async fn files_of_an_interrupted_run_are_reused() {
        let first = forming("");
        let lines: String = files(&first, Late::SharedPki)
            .await
            .iter()
            .chain(&files(&first, Late::Identity).await)
            .map(|file| {
                let name = file.name.strip_prefix("pki/").unwrap_or("identity");
                format!("{name} {}\n", BASE64_STANDARD.encode(file.content.expose()))
            })
            .collect();
        let second = forming(&lines);
        for late in [Late::SharedPki, Late::Identity, Late::ClusterCa] {
            let bytes = |files: Vec<LateContent>| -> Vec<(String, Secret<Vec<u8>>)> {
                files.into_iter().map(|file| (file.name, file.content)).collect()
            };
            assert_eq!(bytes(files(&first, late).await), bytes(files(&second, late).await), "{late:?}");
        }
    }

    #[tokio::test]
    async fn other_nodes_wait_until_the_leader_has_the_files() {
        let actions = forming("");
        let other = name("w1");
        for late in [Late::SharedPki, Late::ClusterCa, Late::Identity] {
            assert!(actions.late(late, &other).now_or_never().is_none(), "{late:?}");
        }
        let leaders = files(&actions, Late::Identity).await;
        actions.founded();
        let others = actions.late(Late::Identity, &other).await.unwrap();
        assert_eq!(others[0].content, leaders[0].content);
    }

    /// A run on a running cluster. Its only control plane has these new CAs ready.
    fn rotating(kept: &str) -> Actions {
        let node = FakeNode::new("cp1").on_observe("/etc/kubernetes/pki/rotation/new", says(kept));
        let routes = vec![Route { node: name("cp1"), target: SshTarget::new("cp1", "cp1") }];
        let mut w1 = NodeSpec::new(name("w1"), "10.0.0.21".parse().unwrap(), Role::Worker);
        w1.address = Host::Ip("192.0.2.1".parse().unwrap());
        let setup = Setup {
            cluster: ClusterName::new("lab").unwrap(),
            forming: None,
            routes,
            fleet: Default::default(),
            nodes: vec![w1],
            admin_conf: None,
            identity: None,
            excused: Default::default(),
            test_image: String::new(),
            s3_key: None,
            images: Default::default(),
            cri_dockerd: None,
            volume_keys: None,
        };
        Actions::new(Arc::new(FakeConnector::to([node])), setup)
    }

    #[tokio::test]
    async fn etcd_members_and_kubelets_get_certificates_from_the_new_cas() {
        let new = SharedPki::generate(OffsetDateTime::now_utc(), &mut os_rng()).unwrap();
        let line = |file: SharedFile| format!("{} {}\n", file.path, BASE64_STANDARD.encode(file.content.expose()));
        let kept: String = new.files().into_iter().map(line).collect();
        let files = rotating(&kept).late(Late::NextEtcdMember, &name("w1")).await.unwrap();
        let names: Vec<&str> = files.iter().map(|file| file.name.as_str()).collect();
        assert_eq!(names, ["etcd/member.crt", "etcd/member.key"]);
        let read = |text: &str| crate::pki::bundle(text).unwrap().remove(0);
        let own = read(std::str::from_utf8(files[0].content.expose()).unwrap());
        assert!(read(&new.etcd.certificate).signed(&own) && own.names().contains("192.0.2.1"));
        let files = rotating(&kept).late(Late::NextKubelet, &name("w1")).await.unwrap();
        let own = read(std::str::from_utf8(files[0].content.expose()).unwrap());
        assert!(read(&new.kubernetes.certificate).signed(&own));
        assert_eq!(own.names().into_iter().collect::<Vec<_>>(), ["10.0.0.21", "w1"], "not its address for SSH");
        let files = rotating(&kept).late(Late::NextKubeletClient, &name("w1")).await.unwrap();
        let own = read(std::str::from_utf8(files[0].content.expose()).unwrap());
        assert!(files[0].name == "kubelet-client.crt" && read(&new.kubernetes.certificate).signed(&own));
        let none = rotating("").late(Late::NextEtcdMember, &name("w1")).await.unwrap_err();
        assert_eq!(none.cause, "no control plane has a new etcd/ca.crt");
    }
}

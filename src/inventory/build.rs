//! Builds the cluster from checked values and fills in the defaults.

mod ssh;

use std::path::PathBuf;

use self::ssh::Logins;
use super::{credentials, raw};
use crate::diag::toml::{At, Document};
use crate::model::platform::manifest::Entry;
use crate::model::spec::authorization::AuthorizationSpec;
use crate::model::spec::ca::CaFile;
use crate::model::spec::cluster::{
    API_SERVER_PORT, BackupSpec, ClusterSpec, Endpoint, EndpointKind, FirewallSpec, NetworkSpec, NodeSpec, Overrides,
    RepositorySpec, RuntimeSpec, TimeSpec,
};
use crate::model::spec::etcd::EtcdLayout;
use crate::model::spec::mirror::ImagesSpec;
use crate::model::spec::oidc::{ClaimMapping, NamePrefix, OidcSpec, TokenText};
use crate::model::spec::proxy::ProxySpec;
use crate::model::storage::backup::Schedule;
use crate::model::storage::s3::{S3Spec, S3Word};
use crate::model::storage::volume::{KeyFiles, VolumeBackups};
use crate::model::value::hex::sha256;
use crate::model::value::net::Families;
use crate::model::value::package::KeyFile;

/// Builds the cluster from an inventory without errors; `None` if a required value is missing. What `~/.ssh/config` says may
/// add problems to the document.
pub fn cluster(document: &Document<'_>, raw: raw::Inventory) -> Option<ClusterSpec> {
    let logins = Logins { document, shared: &raw.ssh, config: &raw.ssh_config, known_hosts: &raw.default_known_hosts };
    let nodes: Option<Vec<NodeSpec>> = raw.nodes.into_iter().map(|one| node(one, &logins)).collect();
    raw.ssh_config.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
    let given = raw.cluster;
    let mut spec = ClusterSpec::new(given.name?.value, given.kubernetes?.value, nodes?);
    spec.pools = raw.pools.into_iter().map(|pool| pool.whole).collect::<Option<_>>()?;
    for node in &mut spec.nodes {
        if let Some(pool) = spec.pools.iter().find(|pool| node.pool.as_ref() == Some(&pool.name)) {
            pool.apply_to(node);
        }
    }
    if !given.pod_cidrs.is_empty() {
        spec.pod_cidrs = Families::new(given.pod_cidrs.iter().map(|cidr| cidr.value)).ok()?;
    }
    if !given.service_cidrs.is_empty() {
        spec.service_cidrs = Families::new(given.service_cidrs.iter().map(|cidr| cidr.value)).ok()?;
    }
    set(&mut spec.node_mask.v4, narrow(given.node_mask_v4));
    set(&mut spec.node_mask.v6, narrow(given.node_mask_v6));
    set(&mut spec.dns_domain, given.dns_domain);
    set(&mut spec.image_repository, given.image_repository);
    spec.playbook = given.playbook;
    spec.extra_sans = given.extra_sans.into_iter().map(|san| san.value).collect();
    spec.ca = given.ca.into_iter().map(|digest| digest.value).collect();
    spec.endpoint = endpoint(raw.endpoint, spec.endpoint);
    spec.repository = repository(raw.repository);
    if let Some(given) = raw.proxy {
        let no_proxy = given.no_proxy.into_iter().map(|entry| entry.value).collect();
        spec.proxy = Some(ProxySpec { url: given.url?.value, no_proxy });
    }
    spec.images = images(raw.images);
    spec.runtime = runtime(raw.runtime);
    spec.network = NetworkSpec {
        kind: raw.network.kind.map(|kind| kind.value).unwrap_or_default(),
        mtu: raw.network.mtu.map(|mtu| mtu.value),
        flannel: raw.network.flannel.map(|tag| tag.value),
        kube_router: raw.network.kube_router.map(|tag| tag.value),
        kube_proxy: raw.network.kube_proxy.is_none_or(|it| it.value),
        ports: raw.network.ports.map(|it| it.value).unwrap_or_default(),
    };
    spec.firewall = FirewallSpec { manage: raw.firewall.manage.is_some_and(|manage| manage.value) };
    spec.time = TimeSpec {
        manage: raw.time.manage.is_none_or(|manage| manage.value),
        servers: raw.time.servers.into_iter().map(|server| server.value).collect(),
    };
    (spec.drain, spec.drain_wait) = (raw.drain, raw.drain_wait);
    spec.coredns = raw.coredns;
    spec.backup = BackupSpec {
        recipients: raw.backup.recipients.into_iter().map(|one| one.value).collect(),
        schedule: raw.backup.schedule.map(|calendar| Schedule {
            calendar: calendar.value,
            keep: narrow(raw.backup.keep).map_or(Schedule::KEEP, |keep| keep.value),
        }),
        s3: match raw.backup.s3 {
            Some(given) => Some(s3(given)?),
            None => None,
        },
        volumes: None,
    };
    if let Some(given) = raw.backup.volumes {
        spec.backup.volumes = Some(volumes(given.value, &spec.backup)?);
    }
    spec.etcd_given = raw.etcd.layout.map(|layout| layout.value);
    spec.etcd = spec.etcd_given.unwrap_or(match spec.control_planes().count().is_multiple_of(2) {
        true => EtcdLayout::Service,
        false => EtcdLayout::Stacked,
    });
    spec.encryption = raw.encryption.provider.map(|provider| provider.value);
    set(&mut spec.security, raw.security.profile);
    spec.oidc = match raw.oidc {
        Some(given) => Some(oidc(given)?),
        None => None,
    };
    if let Some(given) = raw.authorization {
        spec.authorization = Some(AuthorizationSpec {
            webhook: given.webhook?.value,
            on_failure: given.on_failure.map(|choice| choice.value).unwrap_or_default(),
            ca: given.ca.map(ca_file),
        });
    }
    spec.components = raw.components.into_iter().map(|component| component.value).collect();
    let entry = |given: raw::Manifests| {
        Some(Entry {
            name: given.name?.value,
            source: given.source?,
            needs: given.needs.map(|needs| needs.into_iter().map(|it| it.value).collect()),
            phase: given.phase.map(|it| it.value).unwrap_or_default(),
            namespace: given.namespace.map(|it| it.value),
        })
    };
    spec.manifests = raw.manifests.into_iter().map(entry).collect::<Option<_>>()?;
    let raw::Overrides { cluster, kubelet, kube_proxy, containerd, audit_policy, admission } = raw.overrides;
    spec.overrides = Overrides { cluster, kubelet, kube_proxy, containerd, audit_policy, admission };
    Some(spec)
}

fn s3(given: raw::S3) -> Option<S3Spec> {
    let credentials = given.credentials?;
    Some(S3Spec {
        endpoint: given.endpoint?.value,
        bucket: given.bucket?.value,
        region: given.region.map_or_else(|| S3Word::new("us-east-1").expect("a default region"), |region| region.value),
        prefix: given.prefix.map(|prefix| prefix.value).unwrap_or_default(),
        digest: credentials::digest(&credentials),
        credentials,
    })
}

/// What isn't given is as for backups of the cluster.
fn volumes(given: raw::Volumes, backup: &BackupSpec) -> Option<VolumeBackups> {
    let (usual, s3) = (backup.schedule.as_ref()?, backup.s3.as_ref()?);
    let keys = KeyFiles {
        password: given.password?,
        credentials: given.credentials.unwrap_or_else(|| s3.credentials.clone()),
    };
    Some(VolumeBackups {
        schedule: Schedule {
            calendar: given.schedule.map_or_else(|| usual.calendar.clone(), |calendar| calendar.value),
            keep: narrow(given.keep).map_or(usual.keep, |keep| keep.value),
        },
        except: given.except.into_iter().map(|it| it.value).collect(),
        digests: credentials::of_volumes(&keys).map(|secret| Some(sha256(secret.ok()?.expose()))),
        keys,
    })
}

fn oidc(given: raw::Oidc) -> Option<OidcSpec> {
    let mapping = |claim: Option<At<TokenText>>, default: &str, prefix: Option<At<NamePrefix>>| ClaimMapping {
        claim: claim.map_or_else(|| TokenText::new(default).expect("a default claim"), |claim| claim.value),
        prefix: prefix.map(|prefix| prefix.value).unwrap_or_default(),
    };
    Some(OidcSpec {
        issuer: given.issuer?.value,
        client_id: given.client_id?.value,
        username: mapping(given.username_claim, "sub", given.username_prefix),
        groups: mapping(given.groups_claim, "groups", given.groups_prefix),
        ca: given.ca.map(ca_file),
    })
}

fn ca_file(path: PathBuf) -> CaFile {
    CaFile { pem: credentials::certificates(&path), path }
}

fn endpoint(given: raw::Endpoint, default: Endpoint) -> Endpoint {
    let mut endpoint = default;
    set(&mut endpoint.kind, given.kind);
    if endpoint.kind == EndpointKind::External {
        endpoint.port = API_SERVER_PORT;
    }
    set(&mut endpoint.name, given.name);
    set(&mut endpoint.port, narrow(given.port));
    endpoint.virtual_ip = given.virtual_ip.map(|ip| ip.value);
    endpoint
}

fn repository(given: raw::Repository) -> RepositorySpec {
    let mut repository = RepositorySpec::default();
    set(&mut repository.url, given.url);
    set(&mut repository.key_fingerprint, given.key_fingerprint);
    repository.key_url = given.key_url.map(|url| url.value);
    repository.key_file = given.key_file.map(|path| KeyFile { content: credentials::signing_key(&path), path });
    repository.source = given.source.map(|source| source.value);
    repository.files_url = given.files_url.map(|url| url.value);
    repository.sha256 = given.sha256;
    repository
}

fn images(given: raw::Images) -> ImagesSpec {
    let raw::Images { mirrors, ca, credentials } = given;
    let ca_pem = ca.as_deref().and_then(credentials::certificates);
    let mut images = ImagesSpec { mirrors, ca, ca_pem, credentials, logins: None };
    images.logins = images.credentials.as_ref().and_then(|path| credentials::login_digests(path, &images.hosts()));
    images
}

fn runtime(given: raw::Runtime) -> RuntimeSpec {
    let mut runtime = given.kind.map(|kind| RuntimeSpec::of(kind.value)).unwrap_or_default();
    set(&mut runtime.package, given.package);
    runtime.version = given.version.map(|version| version.value);
    runtime.cri_dockerd = given.cri_dockerd.map(|own| own.value);
    runtime
}

fn node(raw: raw::Node, logins: &Logins<'_>) -> Option<NodeSpec> {
    let node_ips = Families::new(raw.ips().into_iter().map(|ip| ip.value)).ok()?;
    let address = raw.address?;
    let (host, ssh) = logins.node(&address, raw.ssh);
    Some(NodeSpec {
        name: raw.name?.value,
        address: address.value,
        host,
        host_keys: raw.host_keys.into_iter().map(|key| key.value).collect(),
        role: raw.role?.value,
        zone: raw.zone.map(|zone| zone.value),
        labels: raw.labels.into_iter().map(|(key, value)| (key.value, value)).collect(),
        taints: raw.taints.into_iter().map(|taint| taint.value).collect(),
        runtime: raw.runtime.map(|runtime| runtime.value),
        etcd_witness: raw.etcd_witness.map(|witness| witness.value),
        node_ips,
        ssh,
        pool: raw.pool.map(|pool| pool.value),
        price: raw.price,
    })
}

/// Replaces a default if a value was given.
fn set<T>(place: &mut T, given: Option<At<T>>) {
    if let Some(given) = given {
        *place = given.value;
    }
}

/// Converts a number whose range was checked before.
fn narrow<T: TryFrom<u64>>(given: Option<At<u64>>) -> Option<At<T>> {
    given.and_then(|given| Some(At { value: T::try_from(given.value).ok()?, span: given.span }))
}

//! The cluster's CA: written to the inventory, and used to check `admin.conf` files and backups.

use std::path::Path;

use zeroize::Zeroizing;

use super::{Desired, Failure, Operator};
use crate::{
    api::{self, AdminConf},
    backup::Verified,
    error::{Error, ExitStatus},
    input,
    inventory::{self, Count, Draft},
    model::{
        spec::ca::CaDigest,
        value::{name::NodeName, secret::Secret},
    },
    pki, shell,
};

/// The CAs in a file: an inventory, a kubeconfig (its current context), or PEM.
///
/// # Errors
/// The file can't be read, or has none.
pub fn of_file(path: &Path) -> Result<Vec<CaDigest>, Failure> {
    let failed = || Error::new(format!("find a CA in {}", path.display())).exit(ExitStatus::Usage);
    if path.extension().is_some_and(|extension| extension == "toml") {
        let spec = inventory::load(path, std::env::home_dir().as_deref(), Count::Any)?;
        if spec.ca.is_empty() {
            let file = shell::quote(&path.display().to_string());
            let hint = format!("`kbootstrap up -f {file}` writes it; or pass a kubeconfig of the cluster");
            return Err(failed().cause("the inventory has no `ca-sha256` under [cluster]").hint(hint).into());
        }
        return Ok(spec.ca);
    }
    // Zeroized, because a kubeconfig also contains a private key.
    let text = Zeroizing::new(input::text(path, input::GENERATED).map_err(|why| failed().cause(why))?);
    let found = match text.contains("-----BEGIN CERTIFICATE-----") {
        true => of_pem(&text),
        false => api::trusted_ca(&text).and_then(|pem| of_pem(&pem)),
    };
    Ok(found.ok_or_else(|| {
        failed()
            .cause("it is neither PEM nor a kubeconfig with an embedded CA")
            .hint("kubectl config view --flatten --minify writes such a kubeconfig")
    })?)
}

/// The first `admin.conf` that belongs to the cluster: it must contain a CA that the inventory names, because a machine that is
/// listed as a control plane may be part of another cluster. If the inventory names no CA, the first one is taken.
///
/// # Errors
/// Why none of those that were found belongs to the cluster.
pub fn admin_conf(
    found: impl IntoIterator<Item = (NodeName, Secret<String>)>,
    known: &[CaDigest],
) -> Result<Option<(NodeName, AdminConf)>, String> {
    let mut refused = None;
    for (node, text) in found {
        let conf = AdminConf::parse(&text).map_err(|why| why.to_string()).and_then(|conf| trusting(conf, known));
        match conf {
            Ok(conf) => return Ok(Some((node, conf))),
            Err(why) => drop(refused.get_or_insert(format!("{node}: {why}"))),
        }
    }
    refused.map_or(Ok(None), Err)
}

/// Restricts the CAs of an `admin.conf` to the known ones. Nothing proves that the others belong to the cluster.
fn trusting(mut conf: AdminConf, known: &[CaDigest]) -> Result<AdminConf, String> {
    if known.is_empty() {
        return Ok(conf);
    }
    let all = pki::bundle(&conf.bundle)?;
    conf.ca = all.iter().filter(|one| known.contains(&CaDigest(one.key_sha256))).map(|one| one.pem.as_str()).collect();
    if conf.ca.is_empty() {
        let there: Vec<String> = all.iter().map(|one| one.key_sha256.to_string()).collect();
        return Err(format!(
            "its admin.conf belongs to a cluster with another CA than the inventory's `ca-sha256`; its SHA-256 is {}",
            there.join(" and ")
        ));
    }
    Ok(conf)
}

/// The CAs of a running cluster, from an `admin.conf` that its API has accepted. There are two during a CA rotation.
pub fn of_cluster(admin_conf: Option<&AdminConf>) -> Vec<CaDigest> {
    admin_conf.and_then(|conf| of_pem(&conf.bundle)).unwrap_or_default()
}

/// Sorted, so that the order of the certificates doesn't matter.
fn of_pem(text: &str) -> Option<Vec<CaDigest>> {
    let all = pki::bundle(text).ok()?;
    let mut digests: Vec<CaDigest> = all.iter().map(|one| CaDigest(one.key_sha256)).collect();
    digests.sort();
    digests.dedup();
    Some(digests).filter(|digests| !digests.is_empty())
}

/// Replaces the trusted CAs, also in the inventory, because the cluster was deleted or comes from a backup.
pub fn replace(inventory: &Path, desired: &Desired, with: &[CaDigest], operator: &dyn Operator) {
    if *desired.ca.borrow() == with {
        return;
    }
    let gone = desired.ca.replace(with.to_vec());
    let file = inventory.display();
    match write(inventory, with) {
        Ok(_) if gone.is_empty() => {}
        Ok(_) => {
            let gone: Vec<String> = gone.iter().map(CaDigest::to_string).collect();
            operator.say(&format!("note: changed `ca-sha256` in {file}; the old cluster had {}", gone.join(", ")));
            operator.say("      To restore a backup of that cluster, `restore` needs this value, or --ca.");
        }
        Err(why) => {
            operator.say(&format!("note: {why}"));
            operator.say("      its `ca-sha256` belongs to a cluster that no longer exists: delete that line yourself");
        }
    }
}

/// Updates the inventory's `ca-sha256` to the running cluster's CAs, because `restore` needs them when no control plane is
/// left. A file that can't be written is no error: the command has done its work.
pub fn write_down(inventory: &Path, known: &[CaDigest], admin_conf: Option<&AdminConf>, operator: &dyn Operator) {
    let found = of_cluster(admin_conf);
    if found.is_empty() || found == known {
        return;
    }
    match write(inventory, &found) {
        Ok(false) => {}
        Ok(true) => operator
            .say(&format!("Wrote the cluster's CA to {}: `restore` checks backups against it.", inventory.display())),
        Err(why) => {
            let digests: Vec<String> = found.iter().map(|digest| format!("\"{digest}\"")).collect();
            operator.say(&format!("note: {why}"));
            operator.say("      `restore` checks backups against the cluster's CA; add it under [cluster] yourself:");
            operator.say(&format!("      ca-sha256 = [{}]", digests.join(", ")));
        }
    }
}

/// Returns whether this changed the file.
fn write(inventory: &Path, found: &[CaDigest]) -> Result<bool, Error> {
    let mut draft = Draft::open(inventory)?;
    draft.ca(found)?;
    let changed = draft.is_changed();
    draft.save()?;
    Ok(changed)
}

/// Refuses an archive that none of these CAs signed.
///
/// # Errors
/// Why there is no proof that the archive comes from the cluster, and what to do.
pub fn check(verified: &Verified, trusted: &[CaDigest]) -> Result<(), Error> {
    let path = verified.path.display();
    let refused = |cause: String, hint: &str| Err(Error::new("check the signature").cause(cause).hint(hint));
    match &verified.signer {
        Some(signer) if trusted.contains(signer) => Ok(()),
        Some(signer) if trusted.is_empty() => refused(
            format!(
                "{path} is signed by a CA with SHA-256 {signer}, and it's unknown whether that is the cluster's CA"
            ),
            "pass --ca with a kubeconfig of the cluster, or add its CA to the inventory (ca-sha256 under [cluster])",
        ),
        Some(signer) => {
            let known: Vec<String> = trusted.iter().map(CaDigest::to_string).collect();
            refused(
                format!(
                    "{path} is signed by another CA: its SHA-256 is {signer}, the cluster's {}",
                    known.join(" or ")
                ),
                "a backup from before `certs rotate-ca` is signed by the old CA and contains its key; to use it anyway, \
                 pass --ca with a kubeconfig from that time",
            )
        }
        None => refused(
            format!("{path} is NOT signed: anyone who knows the age recipient could have created it"),
            "early versions of kbootstrap didn't sign backups; if you trust this one, use `restore --skip-signature-check`",
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use base64::{Engine, prelude::BASE64_STANDARD};

    use super::*;
    use crate::{engine::tests::Recorder, pki::SharedPki};

    /// The text of an `admin.conf` of a cluster with these CAs.
    fn admin_conf_of(pem: &str) -> Secret<String> {
        let data = BASE64_STANDARD.encode(pem);
        Secret::new(format!(
            "current-context: a\ncontexts: [{{name: a, context: {{cluster: a, user: a}}}}]\n\
             clusters: [{{name: a, cluster: {{server: 'https://a:1', certificate-authority-data: {data}}}}}]\n\
             users: [{{name: a, user: {{client-certificate-data: eA==, client-key-data: eA==}}}}]\n"
        ))
    }

    fn certificates() -> [(String, CaDigest); 2] {
        [(); 2].map(|()| {
            let made = SharedPki::generate(time::OffsetDateTime::now_utc(), &mut rand::rng()).unwrap();
            (made.kubernetes.certificate.clone(), CaDigest(made.ca_sha256().unwrap()))
        })
    }

    #[test]
    fn the_inventory_follows_the_control_planes() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("inventory.toml");
        fs::write(&path, "[cluster]\nname = \"lab\"\n").unwrap();
        let recorder = Recorder::default();
        let operator = &recorder;
        let [(old, one), (new, two)] = certificates();
        let inventory_after = |pem: &str| {
            write_down(&path, &[], Some(&AdminConf::parse(&admin_conf_of(pem)).unwrap()), &operator);
            fs::read_to_string(&path).unwrap()
        };
        assert!(inventory_after(&old).ends_with(&format!("\nca-sha256 = \"{one}\"\n")));
        let both = inventory_after(&format!("{old}{new}"));
        let [one, two] = [one, two].map(|digest| digest.to_string());
        assert!(both.contains("ca-sha256 = [") && both.contains(&one) && both.contains(&two), "{both}");
        assert!(inventory_after(&new).ends_with(&format!("\nca-sha256 = \"{two}\"\n")));
        // A cluster that doesn't answer removes nothing from the inventory.
        write_down(&path, &[], None, &operator);
        assert!(fs::read_to_string(&path).unwrap().contains(&two));
    }

    /// A machine that is listed as a control plane may be part of another cluster, and its `admin.conf` may also contain the
    /// real CA.
    #[test]
    fn only_credentials_of_this_cluster_are_used() {
        let [(real, known), (forged, _)] = certificates();
        let found = |all: &[(&str, &str)]| {
            let all = all.iter().map(|(node, pem)| (node.parse().unwrap(), admin_conf_of(pem)));
            admin_conf(all.collect::<Vec<_>>(), &[known])
                .map(|found| found.map(|(node, conf)| (node.to_string(), conf.ca)))
        };
        let of_cp1 = Ok(Some(("cp1".to_owned(), real.clone())));
        assert_eq!(found(&[("a0", &forged), ("cp1", &real)]), of_cp1);
        assert_eq!(found(&[("cp1", &format!("{forged}{real}"))]), of_cp1);
        assert!(
            found(&[("a0", &forged), ("a1", "")])
                .unwrap_err()
                .starts_with("a0: its admin.conf belongs to a cluster with another CA")
        );
        assert_eq!(found(&[]), Ok(None));
        let any = admin_conf([("a0".parse().unwrap(), admin_conf_of(&forged))], &[]).unwrap();
        assert_eq!(any.unwrap().1.ca, forged, "while the inventory names none");
    }
}

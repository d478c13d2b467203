//! The certificate with which a kubelet serves logs, `kubectl exec` and metrics. The cluster's CA signs it, so that API
//! servers and metrics-server can verify it.
//!
//! It's in the file where the kubelet would otherwise create a self-signed one (`InitializeTLS` in
//! cmd/kubelet/app/server.go, the same since 1.30). So no configuration has to refer to it, and no upgrade can lose it.

use super::kubelet_files;
use crate::{
    model::{
        run::op::{Late, Op},
        state::observe::{ContentRead, Read},
    },
    pki::bundle,
    shell,
    step::{Context, op},
};

pub const PATH: &str = "/var/lib/kubelet/pki/kubelet.crt";

/// How long before its expiry `up` replaces it, if it couldn't be [renewed with all others](super::certificates) earlier.
const SOON_S: i64 = 30 * 24 * 3600;

pub fn read() -> Read {
    Read::File { path: PATH.to_owned(), content: ContentRead::Always }
}

/// Why the kubelet needs another certificate. `None` if its own is good, or if no control plane has the CA certificate.
pub fn problem(context: &Context<'_>) -> Option<String> {
    let cas = bundle(context.ca_crt?).ok().filter(|all| !all.is_empty())?;
    let own = context.seen.text(PATH).and_then(|text| bundle(&text).ok());
    let Some(own) = own.and_then(|all| all.into_iter().next()) else { return Some("there is none".to_owned()) };
    if !cas.iter().any(|ca| ca.signed(&own)) {
        return Some("it isn't signed by the cluster's CA".to_owned());
    }
    #[expect(clippy::cast_possible_truncation, reason = "seconds since 1970")]
    let now = context.seen.facts.clock.unix as i64;
    if own.not_after.unix_timestamp() - now < SOON_S {
        return Some(format!("it's only valid until {}", own.not_after.date()));
    }
    let (node, names) = (context.node, own.names());
    let mut wanted = std::iter::once(node.name.to_string()).chain(node.node_ips.iter().map(ToString::to_string));
    wanted.find(|name| !names.contains(name)).map(|name| format!("it isn't valid for {name}"))
}

/// Shell code that installs the files of [`Late::Kubelet`]. Until 1.30, a kubelet reads them only when it starts.
pub fn bring() -> String {
    shell::file(include_str!("kubelet_certificate/bring.sh"), &[("kb_pair", &PATH.trim_end_matches(".crt"))])
}

/// Installs a new one. The kubelet must restart afterwards.
pub fn renew(late: Late) -> Op {
    let what = "renew the certificate that its kubelet serves with";
    let script = [kubelet_files::restart_is_due(), bring()].join("\n");
    op::node_with("kubelet.certificate", what, script, op::QUICK_S, vec![late])
}

#[cfg(test)]
mod tests {
    use rand::{SeedableRng, rngs::StdRng};
    use time::OffsetDateTime;

    use super::*;
    use crate::{
        model::run::op::Work,
        pki::{Leaf, SharedPki, issue},
        step::testing::{World, sh_with},
    };

    /// The CA certificate, and a certificate for w1 with this address.
    fn made(seed: u64, address: &str) -> (String, String) {
        let (now, mut rng) = (OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap(), StdRng::seed_from_u64(seed));
        let ca = SharedPki::generate(now, &mut rng).unwrap().kubernetes;
        let addresses = [address.parse().unwrap()];
        let own = issue(Leaf::Kubelet, &ca, &"w1".parse().unwrap(), &addresses, now, &mut rng).unwrap();
        (ca.certificate, own.certificate)
    }

    #[test]
    fn a_kubelet_needs_a_valid_certificate_of_the_clusters_ca() {
        let why = |ca: &str, own: Option<&str>, days: i32| {
            let mut world = World::live("w1");
            world.ca_crt = Some(ca.to_owned());
            world.seen.facts.clock.unix = 1_800_000_000.0 + f64::from(days) * 86400.0;
            if let Some(own) = own {
                world.file(PATH, own);
            }
            world.judge("w1", problem).unwrap_or_default()
        };
        let (ca, own) = made(1, "10.0.0.21");
        let (other, moved) = (made(2, "10.0.0.21").0, made(1, "10.0.0.99"));
        assert_eq!(why(&ca, Some(&own), 334), "");
        assert_eq!(why(&format!("{other}{ca}"), Some(&own), 0), "", "while the CAs are rotated");
        assert_eq!(why(&ca, None, 0), "there is none");
        assert_eq!(why(&other, Some(&own), 0), "it isn't signed by the cluster's CA");
        assert_eq!(why(&ca, Some(&own), 336), "it's only valid until 2028-01-15");
        assert_eq!(why(&moved.0, Some(&moved.1), 0), "it isn't valid for 10.0.0.21");
        assert_eq!(why("CA", None, 0), "", "no control plane has the CA certificate");
    }

    #[test]
    fn only_root_reads_the_key_and_it_is_never_installed_alone() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().unwrap();
        let at = |path: &str| folder.path().join(path.trim_start_matches('/'));
        for name in ["kubelet.crt", "kubelet.key"] {
            std::fs::write(at(name), name).unwrap();
        }
        let Work::Node { script, .. } = renew(Late::Kubelet).work else { panic!("a node's") };
        let script = script.replace("/var/lib", at("/var/lib").to_str().unwrap());
        let run = || sh_with(&script, &[("KB_IN", folder.path().to_str().unwrap())]);
        run().unwrap();
        std::fs::write(at("kubelet.crt"), "another").unwrap();
        std::fs::remove_file(at("kubelet.key")).unwrap();
        run().unwrap_err();
        for (name, mode) in [("kubelet.crt", 0o644), ("kubelet.key", 0o600)] {
            let path = at("/var/lib/kubelet/pki").join(name);
            assert_eq!(std::fs::read_to_string(&path).unwrap(), name);
            assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, mode, "{name}");
        }
        assert!(at(kubelet_files::DUE).exists(), "after an interruption, `up` restarts the kubelet");
    }
}

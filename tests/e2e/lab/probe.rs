//! Probes the cluster through a worker while it changes. Each series sends ten requests per second: to the API through the
//! worker's own proxy, with new connections and with a persistent one, and to other addresses. A request counts as failed
//! if it also fails when repeated immediately.

use super::Lab;

/// Anyone may read this object, and the API server reads it from etcd each time.
const OBJECT: &str = "api/v1/namespaces/kube-public/configmaps/cluster-info";

/// A prober that runs on a node until it's stopped.
pub struct Prober<'a> {
    lab: &'a Lab,
    node: &'static str,
    names: Vec<&'static str>,
}

/// The results of one series.
#[derive(Debug)]
pub struct Probes {
    pub name: &'static str,
    pub asked: u64,
    /// Succeeded at the second attempt: a client notices a hiccup.
    pub retried: u64,
    pub failed: u64,
    /// Every failure with its time.
    pub log: String,
}

impl<'a> Prober<'a> {
    /// Probes the API.
    pub fn start(lab: &'a Lab, node: &'static str) -> Prober<'a> {
        Self::with(lab, node, &[])
    }

    /// Probes the API, and these addresses (name and URL).
    pub fn with(lab: &'a Lab, node: &'static str, more: &[(&'static str, &str)]) -> Prober<'a> {
        let script = include_str!("prober.sh");
        lab.ssh(node, &format!("rm -rf /tmp/probe-*; cat > /tmp/prober.sh <<'P'\n{script}\nP")).success();
        let name = lab.ssh(node, "awk '/^127.0.0.1 api[.]/ { print $2 }' /etc/hosts").success();
        let api = format!("https://{name}:7443/{OBJECT}");
        let mut names = Vec::new();
        let mut start = |name: &'static str, url: &str, kept: &str| {
            let text =
                format!("sudo systemd-run -q --collect --unit=probe-{name} sh /tmp/prober.sh {name} '{url}' {kept}");
            lab.ssh(node, &text).success();
            names.push(name);
        };
        start("api", &api, "");
        start("api-kept", &api, "kept");
        more.iter().for_each(|(name, url)| start(name, url, ""));
        Prober { lab, node, names }
    }

    /// Stops the prober and returns the results per series.
    pub fn end(self) -> Vec<Probes> {
        let stop = "touch /tmp/probe-stop; while systemctl -q is-active 'probe-*'; do sleep 0.2; done";
        self.lab.ssh(self.node, stop).success();
        self.names.iter().map(|name| self.probes(name)).collect()
    }

    /// Like [`end`](Self::end).
    ///
    /// # Panics
    /// If a series sent fewer requests than `least`, or if any failed.
    #[track_caller]
    pub fn assert_available(self, least: u64) {
        let all = self.end();
        for probes in &all {
            println!("  {}: {} asked, {} retried, {} failed", probes.name, probes.asked, probes.retried, probes.failed);
        }
        for probes in all {
            assert!(probes.asked >= least, "{probes:?}");
            assert_eq!(probes.failed, 0, "{}:\n{}", probes.name, probes.log);
        }
    }

    fn probes(&self, name: &'static str) -> Probes {
        let text = self.lab.ssh(self.node, &format!("cat /tmp/probe-{name}")).success();
        let log = self.lab.ssh(self.node, &format!("cat /tmp/probe-{name}.log")).success();
        let words: Vec<&str> = text.split_whitespace().collect();
        let number = |key: &str| {
            let at = words.iter().position(|word| *word == key).unwrap_or_else(|| panic!("no {key} in {text}"));
            words[at + 1].parse().expect("a number")
        };
        Probes { name, asked: number("asked"), retried: number("retried"), failed: number("failed"), log }
    }
}

//! Git repositories that the cluster reads over SSH, from a server in the lab's network.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use crate::lab::{Lab, Outcome, until};
use crate::platform::up;

const HOST: &str = "10.77.0.1";
const PORT: &str = "2222";

pub struct Repository<'a> {
    lab: &'a Lab,
    name: String,
}

impl<'a> Repository<'a> {
    /// A repository with the branch `main` and a deploy key. One that exists stays as it is.
    pub fn create(lab: &'a Lab, name: &str) -> Self {
        let repository = Self { lab, name: name.to_owned() };
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/e2e/production/git/create.sh");
        lab.run(script, &[&repository.folder().display().to_string(), name, HOST, PORT]).success();
        repository
    }

    fn folder(&self) -> PathBuf {
        self.lab.folder().join("git")
    }

    /// A clone. Its `origin` is a local path, so pushing needs no key.
    pub fn checkout(&self) -> PathBuf {
        self.folder().join(&self.name)
    }

    /// The file with the private deploy key.
    pub fn key(&self) -> PathBuf {
        self.folder().join(format!("{}.key", self.name))
    }

    /// The file with the server's host key.
    pub(super) fn known_hosts(&self) -> PathBuf {
        self.folder().join("known_hosts")
    }

    pub(super) fn url(&self) -> String {
        format!("ssh://root@{HOST}:{PORT}{}/{}.git", self.folder().display(), self.name)
    }

    /// Runs git in the clone, and returns its output.
    #[track_caller]
    pub fn git(&self, arguments: &[&str]) -> String {
        let mut command = Command::new("git");
        command.arg("-C").arg(self.checkout()).args(arguments);
        Outcome::of(command).success()
    }

    /// Commits all files of the clone, and pushes.
    pub fn commit(&self, message: &str) {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--allow-empty", "--message", message]);
        self.git(&["pull", "--rebase"]);
        self.git(&["push"]);
    }

    /// Makes the cluster follow this folder, instead of any other. The release of a chart is named after the namespace.
    pub fn follow(&self, path: &str, namespace: &str) {
        let url = self.url();
        let mut table = format!(
            "[platform.gitops]\nrepository = '{url}'\npath = '{path}'\nnamespace = '{namespace}'\n\
             key-file = '{}'\nknown-hosts-file = '{}'\n",
            self.key().display(),
            self.known_hosts().display()
        );
        if self.checkout().join(path).join("Chart.yaml").exists() {
            table += &format!("release = '{namespace}'\n");
        }
        self.lab.edit_inventory(|text| format!("{}\n{table}", without_gitops(text)));
        up(self.lab, &[]);
    }

    /// Asks Argo CD to read the repository now, and waits until it has. The sync comes after that.
    pub fn refresh(&self) {
        let annotation = "argocd.argoproj.io/refresh";
        let annotate = format!("-n argocd annotate --overwrite application apps {annotation}=normal");
        self.lab.kubectl("cp1", &annotate).success();
        until("Argo CD has read the repository", Duration::from_secs(180), || {
            let annotations = "-n argocd get application apps -o 'jsonpath={.metadata.annotations}'";
            !self.lab.kubectl("cp1", annotations).success().contains(annotation)
        });
    }
}

/// An inventory without its table `[platform.gitops]`.
pub fn without_gitops(inventory: &str) -> String {
    let mut is_inside = false;
    let kept = inventory.split_inclusive('\n').filter(|line| {
        if line.starts_with('[') {
            is_inside = line.trim_end() == "[platform.gitops]";
        }
        !is_inside
    });
    kept.collect()
}

//! The files in the folders of Kubernetes, its networks and etcd, listed by one `find`.

use std::collections::BTreeSet;

use super::{error::FactError, section::Section};
use crate::model::spec::etcd::EtcdLayout;

/// The section's name.
pub const NAME: &str = "listing";

/// The folder of Kubernetes' configuration.
pub const KUBERNETES: &str = "/etc/kubernetes";

/// The folder of the container runtime's network configurations.
pub const CNI: &str = "/etc/cni/net.d";

/// Where a restore stores the snapshot for init.
pub const RESTORE: &str = "/var/lib/kbootstrap/restore";

/// `find` distinguishes missing folders from unreadable ones. A shell pattern would treat both as empty.
pub fn command() -> String {
    let [stacked, service] = [EtcdLayout::Stacked.data_folder(), EtcdLayout::Service.data_folder()];
    let ca_key = EtcdLayout::CA_KEY_FOLDER;
    // -H: a data folder may be a link to another disk. kubeadm's backups and etcd's own files aren't needed.
    format!(
        r"_r {NAME} find -H {KUBERNETES} {stacked} {service} {ca_key} {RESTORE} {CNI} -maxdepth 3 -printf '%p\0' \( -path {KUBERNETES}/tmp -o -name member \) -prune"
    )
}

/// All existing paths.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listing(BTreeSet<String>);

impl Listing {
    /// # Errors
    /// Something exists but could not be read.
    pub fn parse(section: &Section<'_>) -> Result<Self, FactError> {
        section.missing("the folders of Kubernetes")?;
        let listing = String::from_utf8_lossy(section.out);
        Ok(Self::from_iter(listing.split_terminator('\0')))
    }

    /// Whether a path exists.
    pub fn has(&self, path: &str) -> bool {
        self.0.contains(path)
    }

    /// The names in a folder, sorted.
    pub fn names(&self, folder: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(move |path| {
            let name = path.strip_prefix(folder)?.strip_prefix('/')?;
            (!name.contains('/')).then_some(name)
        })
    }
}

impl<'a> FromIterator<&'a str> for Listing {
    fn from_iter<I: IntoIterator<Item = &'a str>>(paths: I) -> Self {
        Self(paths.into_iter().map(str::to_owned).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_paths_are_absent() {
        let section = Section {
            code: 1,
            out: b"/etc/kubernetes\0/etc/kubernetes/a file.conf\0",
            err: b"find: '/var/lib/etcd': No such file or directory",
        };
        let listing = Listing::parse(&section).expect("read");
        assert_eq!(listing.names(KUBERNETES).collect::<Vec<_>>(), ["a file.conf"]);
        assert!(listing.has("/etc/kubernetes") && !listing.has("/var/lib/etcd"));
    }

    #[test]
    fn an_unreadable_folder_is_not_an_empty_one() {
        let err = b"find: '/etc/kubernetes/manifests': Input/output error";
        assert!(Listing::parse(&Section { code: 1, out: b"", err }).is_err());
        assert!(Listing::parse(&Section { code: 127, out: b"", err: b"" }).is_err());
    }
}

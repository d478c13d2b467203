//! Where control planes keep their shared files, for scripts. It depends on the etcd layout, see [`SharedPath::at`].

use crate::{
    model::{spec::etcd::EtcdLayout, value::mode::Mode},
    pki::SharedPath,
    shell,
    step::write,
};

/// Shell function `kb_place NAME` that prints the path of the shared file with this name (`etcd/ca.key`).
pub fn places(etcd: EtcdLayout) -> String {
    let (key, folder) = (SharedPath::EtcdCaKey, SharedPath::FOLDER);
    let print = format!("case $1 in {key}) echo {} ;; *) echo \"{folder}/$1\" ;; esac", key.at(etcd));
    shell::function("kb_place", &print)
}

/// Shell code that writes the etcd CA's key where the layout has it. If the folder is kbootstrap's own, only root can
/// access it.
pub fn put_etcd_key(etcd: EtcdLayout, source: write::Source<'_>) -> String {
    let put = write::put(etcd.ca_key(), source, Mode::PRIVATE, write::ROOT);
    match etcd {
        EtcdLayout::Stacked => put,
        EtcdLayout::Service => {
            let folder = EtcdLayout::CA_KEY_FOLDER;
            let (ours, _) = folder.rsplit_once('/').expect("a folder below another");
            [format!("mkdir -p -m 755 {ours}"), format!("mkdir -p -m 700 {folder}"), put].join("\n")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::sh;

    #[test]
    fn shell_function_returns_the_same_paths() {
        for etcd in EtcdLayout::ALL {
            for path in SharedPath::ALL {
                assert_eq!(sh(&format!("{}kb_place {path}", places(etcd))).unwrap(), format!("{}\n", path.at(etcd)));
            }
        }
    }
}

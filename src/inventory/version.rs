//! Writes `cluster.kubernetes` after an upgrade.

use std::path::Path;

use toml_edit::DocumentMut;

use super::Draft;
use crate::error::{Error, ExitStatus};
use crate::input;
use crate::model::kubernetes::version::KubeVersion;

/// Writes the version into the inventory. Returns whether anything had to be written.
///
/// # Errors
/// The file can't be read or written, or is no longer valid TOML.
pub fn set_version(path: &Path, version: KubeVersion) -> Result<bool, Error> {
    let set = || -> Result<bool, Error> {
        let mut draft = Draft::open(path)?;
        draft.kubernetes(version)?;
        let is_changed = draft.is_changed();
        draft.save()?;
        Ok(is_changed)
    };
    let by_hand = format!("set kubernetes = \"{version}\" there by hand before the next `kbootstrap up`");
    set().map_err(|why| why.hint(by_hand).exit(ExitStatus::Failed))
}

/// Replaces a minor version (`1.34`) in the inventory by the patch that was chosen for it, so that the cluster keeps it when a
/// newer kbootstrap knows newer patches. Returns whether anything had to be written.
///
/// # Errors
/// The file can't be read or written.
pub fn pin_version(path: &Path, version: KubeVersion) -> Result<bool, Error> {
    let text = input::text(path, input::SETTINGS).unwrap_or_default();
    let document = text.parse::<DocumentMut>().unwrap_or_default();
    let there = document.get("cluster").and_then(|cluster| cluster.get("kubernetes")).and_then(|item| item.as_str());
    match there.and_then(KubeVersion::minor_of) {
        Some(_) => set_version(path, version),
        None => Ok(false),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    const TEXT: &str = "# ours\n[cluster]\nname = \"prod\" # the name\nkubernetes = '1.30.14'   # pinned, see #12\n\n\
                        [[node]]\nname = \"cp1\"\n";

    #[test]
    fn only_a_minor_version_is_pinned() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("inventory.toml");
        fs::write(&file, TEXT.replace("1.30.14", "1.30")).unwrap();
        assert!(pin_version(&file, KubeVersion::new(30, 14)).unwrap());
        assert!(fs::read_to_string(&file).unwrap().contains("kubernetes = \"1.30.14\"   # pinned"));
        assert!(!pin_version(&file, KubeVersion::new(30, 15)).unwrap());
    }

    #[test]
    fn mode_and_symlink_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let (file, link) = (folder.path().join("real.toml"), folder.path().join("inventory.toml"));
        fs::write(&file, TEXT).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
        std::os::unix::fs::symlink("real.toml", &link).unwrap();
        assert!(set_version(&link, KubeVersion::new(31, 13)).unwrap());
        assert!(!set_version(&link, KubeVersion::new(31, 13)).unwrap());
        assert!(fs::read_to_string(&file).unwrap().contains("1.31.13"));
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o640);
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2, "no draft is left");
    }
}

//! How the lab finds its assets.

use std::process::Command;

/// `lab up` reads the list, lets another process build the assets, and then looks them up.
#[test]
fn assets_are_found_after_the_first_build() {
    let cache = tempfile::tempdir().unwrap();
    let script = r#"
        . tests/lab/lib/common.sh && . tests/lab/lib/assets.sh
        read_assets
        mkdir -p "$LAB_CACHE/keys-0123456789ab"
        mkdir "$LAB_CACHE/root-$(. tests/lab/lib/assets.sh && read_assets && echo "${ASSET_DIGEST[root]}")"
        asset root
    "#;
    let ended = Command::new("bash").args(["-c", script]).env("XDG_CACHE_HOME", cache.path()).output().unwrap();
    assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    assert!(String::from_utf8(ended.stdout).unwrap().contains("kbootstrap-lab/root-"));
}

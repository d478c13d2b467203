//! Renewed copies of the key that signs the lab's packages, and the format of its signatures.

use std::fs;

use super::{Lab, asset};

impl Lab {
    /// Publishes a copy of the key in the repository of a minor version (`v1.30`). `lifetime` is in gpg's format: `10d`,
    /// `seconds=1`.
    pub fn publish_key(&self, minor: &str, lifetime: &str) {
        let folder = self.folder().join(format!("www/core:/stable:/{minor}/deb"));
        fs::create_dir_all(&folder).expect("the lab's folder can be written to");
        // gpg writes into its home folder, but assets are read-only.
        let script = r#"set -e
home=$(mktemp -d)
trap 'gpgconf --homedir "$home" --kill all; rm -rf "$home"' EXIT
cp -r "$1/gnupg/." "$home"
gpg --homedir "$home" --batch --quick-set-expire "$(cat "$1/fingerprint")" "$2"
gpg --homedir "$home" --armor --export > "$3""#;
        let keys = asset("keys", "fingerprint").parent().expect("a folder").display().to_string();
        let file = folder.join("Release.key").display().to_string();
        self.run("bash", &["-c", script, "publish_key", &keys, lifetime, &file]).success();
    }

    /// Publishes an expired key in the repositories of all versions that the lab can have.
    pub fn expire_key(&self) {
        for minor in 30..=37 {
            self.publish_key(&format!("v1.{minor}"), "seconds=1");
        }
        std::thread::sleep(std::time::Duration::from_secs(2));
    }

    /// Lets apt on a VM accept the repositories of 1.30 and 1.31, as `docs/packages.md` describes.
    pub fn allow_old_signatures(&self, node: &str) {
        let command = r#"sudo mkdir -p /etc/crypto-policies/back-ends &&
sed 's/^signature.v3 .*/signature.v3 = "always"/' /usr/share/apt/default-sequoia.config |
sudo tee /etc/crypto-policies/back-ends/apt-sequoia.config && sync"#;
        self.ssh(node, command).success();
    }

    /// Publishes the lab's own keys again.
    pub fn unpublish_keys(&self) {
        fs::remove_dir_all(self.folder().join("www/core:")).expect("a key was published");
    }
}

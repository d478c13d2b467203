//! The scripts in `vagrant/`, without VMs: a fake Multipass records its calls, and answers like the real one.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

use crate::kbootstrap::{folder, run};

/// The folder that users run the scripts in.
fn vagrant() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("vagrant")
}

/// A copy of that folder, because the scripts write there. It's also the fake's home.
struct Vms(TempDir);

impl Vms {
    fn new() -> Self {
        let vms = Self(tempfile::tempdir().unwrap());
        for script in ["inventory", "multipass"] {
            symlink(vagrant().join(script), vms.path(script)).unwrap();
        }
        // Otherwise the script would need ssh-keygen.
        fs::write(vms.path("id_ed25519"), "").unwrap();
        fs::write(vms.path("id_ed25519.pub"), "ssh-ed25519 AAAA me\n").unwrap();
        fs::create_dir(vms.path("vms")).unwrap();
        fs::write(vms.path("vms/other"), "").unwrap();
        vms
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs `./multipass`.
    fn multipass(&self, command: &str) {
        let path = env::var("PATH").unwrap();
        let output = Command::new(self.path("multipass"))
            .arg(command)
            .env_clear()
            .env("HOME", self.0.path())
            .env("PATH", format!("{}:{path}", folder().join("fixtures/bin").display()))
            .output()
            .unwrap();
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn multipass_writes_a_valid_inventory() {
    let vms = Vms::new();
    vms.multipass("up");
    let launch = "\nlaunch 24.04 --name kbootstrap-cp1 --cpus 2 --memory 2048M --disk 20G --cloud-init -\n";
    assert!(vms.read("calls").contains(launch), "{}", vms.read("calls"));
    assert_eq!(vms.read("cloud-init"), "#cloud-config\nssh_authorized_keys:\n  - ssh-ed25519 AAAA me\n");

    let checked = run(&["check", vms.path("kbootstrap.toml").to_str().unwrap()]);
    assert!(checked.starts_with("exit 0\n") && !checked.contains("warning"), "{checked}");
    for node in [
        "kbootstrap-cp1  control-plane  10.130.0.11  ubuntu\n",
        "kbootstrap-w1   worker         10.130.0.12  ubuntu\n",
        "kbootstrap-w2   worker         10.130.0.13  ubuntu\n",
    ] {
        assert!(checked.contains(node), "{node}{checked}");
    }
    let inventory = vms.read("kbootstrap.toml");
    assert_eq!(inventory.matches(r#"host-key = "ssh-ed25519 AAAA"#).count(), 3, "{inventory}");
}

#[test]
fn a_second_run_keeps_changes_and_replaces_new_vms() {
    let vms = Vms::new();
    vms.multipass("up");
    let edited = vms.read("kbootstrap.toml").replace(r#""worker","#, r#""worker", zone = "b","#);
    fs::write(vms.path("kbootstrap.toml"), &edited).unwrap();
    vms.multipass("up");
    assert_eq!(vms.read("kbootstrap.toml"), edited);

    // Deleted by hand, so its next host key and address are new.
    fs::remove_file(vms.path("vms/kbootstrap-w1")).unwrap();
    vms.multipass("up");
    let old = edited.lines().find(|line| line.contains("kbootstrap-w1")).unwrap();
    let replaced = vms.read("kbootstrap.toml");
    assert!(!replaced.contains(old) && replaced.contains("10.130.0.14"), "{replaced}");
    assert_eq!(replaced.lines().count(), edited.lines().count(), "{replaced}");
}

#[test]
fn a_vm_can_change_its_address_but_cannot_run_commands() {
    let vms = Vms::new();
    let add = |address, host_key| {
        let arguments = ["add", "w1", "worker", address, host_key, "ubuntu", "key"];
        Command::new(vms.path("inventory")).args(arguments).output().unwrap().status.success()
    };
    assert!(!add("10.0.0.1", "ssh-ed25519 A|;e>ran;#") && !add("1|;e>ran;#", "ssh-ed25519 A"));
    assert!(!vms.path("ran").exists());
    assert!(add("10.0.0.1", "ssh-ed25519 A") && add("10.0.0.2", "ssh-ed25519 A"));
    assert!(vms.read("kbootstrap.toml").contains("10.0.0.2"));
}

#[test]
fn down_deletes_only_the_vms_of_the_cluster() {
    let vms = Vms::new();
    vms.multipass("up");
    vms.multipass("down");
    let left: Vec<_> = fs::read_dir(vms.path("vms")).unwrap().map(|vm| vm.unwrap().file_name()).collect();
    assert_eq!(left, ["other"]);
    assert!(!vms.path("kbootstrap.toml").exists());
}

/// Runs the Vagrantfile with a fake Vagrant that prints the box's settings, and accepts all others.
const PRINT_BOX: &str = r#"
class Vagrant
  def self.configure(_) = yield(new)
  def box=(name); $box = name; end
  def box_url=(url); $url = url; end
  def provider(name); yield(self, self) if name == ENV.fetch("TEST_PROVIDER", "virtualbox"); end
  def method_missing(*) = self
end
load ARGV[0]
puts [$box, $url].compact
"#;

#[test]
fn the_vagrantfile_takes_a_box_by_name_or_url() {
    let settings = |variables: &[(&str, &str)]| {
        let mut ruby = Command::new("ruby");
        ruby.args(["-e", PRINT_BOX]).arg(vagrant().join("Vagrantfile")).env_remove("BOX").env_remove("BOX_URL");
        let output = ruby.envs(variables.iter().copied()).output().expect("ruby is installed, as by `tests/run it`");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(settings(&[]).starts_with("ubuntu/jammy64\nhttps://cloud-images.ubuntu.com/"));
    assert_eq!(settings(&[("TEST_PROVIDER", "libvirt")]), "bento/ubuntu-24.04\n");
    assert_eq!(settings(&[("BOX", "a/b")]), "a/b\n");
    assert_eq!(settings(&[("BOX", "a/b"), ("BOX_URL", "file:///a.json")]), "a/b\nfile:///a.json\n");
    let [one, other] = ["file:///a.box", "file:///b.box"].map(|url| settings(&[("BOX_URL", url)]));
    assert!(one.starts_with("kbootstrap-") && one.ends_with("\nfile:///a.box\n"), "{one}");
    assert_ne!(one.lines().next(), other.lines().next(), "Vagrant would take the first box for the second URL");
}

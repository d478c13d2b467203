//! The step with the real apt, gpgv and sqv. All dates are relative to today.

mod fallback;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    facts::openpgp::PublicKey,
    model::{state::observe::CommandSeen, value::package::KeyFile},
    step::{
        repository::*,
        testing::{World, change, programs, reason, script as text, sh_with, text_file},
    },
};

/// A repository with a key made by gpg, and a machine whose files are in a folder. It uses the apt of the machine that runs the
/// test.
struct Lab {
    folder: tempfile::TempDir,
    repository: Repository,
}

impl Lab {
    /// A repository that was signed 80 days ago, with a key that expired 40 days ago.
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        assert!(Path::new("/usr/lib/apt/apt-helper").exists(), "this test needs apt: run it on Debian or Ubuntu");
        let at = |name: &str| folder.path().join(name);
        for name in ["gnupg", "newest", "wanted", "next", "other", "parts", "lists/partial", "cache/archives/partial"] {
            fs::create_dir_all(at(name)).unwrap();
        }
        let shown = folder.path().display();
        let settings = format!(
            "Dir::State::Lists \"{shown}/lists\";\nDir::Cache \"{shown}/cache\";\nAPT::Sandbox::User \"root\";\n\
             Debug::NoLocking \"true\";\nDir::Etc::parts \"{shown}/parts\";\nDir::State::status \"/dev/null\";\n"
        );
        fs::write(at("apt.conf"), settings).unwrap();
        let repository = Repository {
            name: "lab".into(),
            source: format!("copy:{shown}/wanted/ /"),
            key_urls: ["newest", "wanted"].map(|name| format!("copy:{shown}/{name}/Release.key")).into(),
            search_urls: ["absent", "next"].map(|name| format!("copy:{shown}/{name}/Release.key")).into(),
            key_file: None,
            fingerprint: String::new(),
            proxy: String::new(),
            known_key: None,
            release_files: ReleaseFiles::Never,
        };
        let mut lab = Self { folder, repository };
        lab.gpg(-100, &["--quick-gen-key", "lab@localhost", "rsa2048", "sign", "60d"]);
        lab.repository.fingerprint = PublicKey::parse(&lab.gpg(0, &["--export"])).unwrap().fingerprint;
        lab.sign("wanted", -80);
        lab.publish("wanted");
        lab
    }

    /// Makes an empty repository that was signed this many days from now.
    fn sign(&self, place: &str, days: i64) {
        let file = |name: &str| self.at(place).join(name).display().to_string();
        fs::write(file("Packages"), "").unwrap();
        fs::write(file("Release"), format!("Origin: lab\nSHA256:\n {} 0 Packages\n", sha256(b""))).unwrap();
        self.gpg(days, &["--clearsign", "--output", &file("InRelease"), &file("Release")]);
        self.gpg(days, &["--detach-sign", "--output", &file("Release.gpg"), &file("Release")]);
    }

    /// Gives the key a new self-signature, which replaces the old one.
    fn renew(&self, days: i64, lifetime: &str) {
        self.gpg(days, &["--quick-set-expire", &self.repository.fingerprint, lifetime]);
    }

    fn keyring(&self) -> String {
        self.machine() + "keyrings/lab-apt-keyring.gpg"
    }

    fn list(&self) -> String {
        self.machine() + "sources.list.d/lab.list"
    }

    /// Whether sqv, which apt uses on Debian 13, verifies a repository with this keyring.
    fn sqv_accepts(&self, place: &str, keyring: &str) -> bool {
        let files = ["Release.gpg", "Release"].map(|name| self.at(place).join(name));
        let output = Command::new("sqv").args(["--keyring", keyring]).args(files).output();
        output.expect("sqv is installed: `tests/run unit` does that").status.success()
    }

    /// Uses the repository in another folder, as an upgrade does.
    fn move_to(&mut self, place: &str) {
        self.repository.source = format!("copy:{}/ /", self.at(place).display());
        self.repository.key_urls[1] = format!("copy:{}/Release.key", self.at(place).display());
    }

    /// How many copies of the key an observation downloads.
    fn downloads(&self) -> usize {
        self.look().seen.output("repository.lab.key").unwrap().lines().filter(|line| line.starts_with("key ")).count()
    }

    /// Runs the preflight check.
    fn trial(&self) -> Result<String, String> {
        self.run(&self.look().judge("w1", |context| trial(&self.repository, context)).unwrap())
    }

    fn at(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs gpg with the clock set this many days ahead.
    fn gpg(&self, days: i64, arguments: &[&str]) -> Vec<u8> {
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs();
        let time = (now.cast_signed() + days * 86400).to_string();
        let output = Command::new("gpg")
            .arg("--homedir")
            .arg(self.at("gnupg"))
            .args(["--batch", "--yes", "--passphrase", "", "--pinentry-mode", "loopback", "--faked-system-time", &time])
            .args(arguments)
            .output()
            .expect("gpg is installed: `tests/run unit` does that");
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }

    /// Publishes the current key.
    fn publish(&self, place: &str) {
        fs::write(self.at(place).join("Release.key"), self.gpg(0, &["--armor", "--export"])).unwrap();
    }

    /// The folder with the machine's files.
    fn machine(&self) -> String {
        format!("{}/machine/", self.folder.path().display())
    }

    /// Runs a node's script.
    fn run(&self, script: &str) -> Result<String, String> {
        let root = self.folder.path().to_str().unwrap();
        let script = script
            .replace("/etc/apt/", &self.machine())
            .replace("/var/lib/kbootstrap/", &self.machine())
            .replace("/var/lib/apt/", &format!("{root}/"));
        sh_with(&script, &[("APT_CONFIG", &format!("{root}/apt.conf")), ("PATH", &programs(self.folder.path(), &[]))])
    }

    /// Observes the machine.
    fn look(&self) -> World {
        let mut world = World::bare();
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
        world.seen.facts.clock.unix = now.as_secs_f64();
        for read in reads(&self.repository) {
            match read {
                Read::Command { id, script } => {
                    let stdout = self.run(&script).unwrap().into_bytes();
                    world.seen.commands.insert(id, CommandSeen { code: 0, stdout });
                }
                Read::File { path, .. } => {
                    let name = path.trim_start_matches("/etc/apt/").trim_start_matches("/var/lib/kbootstrap/");
                    let Ok(mut content) = fs::read(self.machine() + name) else { continue };
                    if path.ends_with(".list") {
                        content =
                            String::from_utf8(content).unwrap().replace(&self.machine(), "/etc/apt/").into_bytes();
                    }
                    let FileSeen::File { mode, owner, group, .. } = text_file("") else { panic!() };
                    let sha256 = sha256(&content);
                    let seen = FileSeen::File { mode, owner, group, sha256, content: Some(content) };
                    world.seen.files.insert(path, seen);
                }
                other => panic!("{other:?}"),
            }
        }
        world
    }

    fn verdict(&self) -> Verdict {
        self.look().judge("w1", |context| judge(&self.repository, context))
    }

    /// Runs the step's ops.
    fn up(&self) -> Result<String, String> {
        self.run(text(&change(self.verdict()), 0))
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = Command::new("gpgconf").arg("--homedir").arg(self.at("gnupg")).args(["--kill", "all"]).output();
    }
}

#[test]
fn frozen_repository_is_verified_with_a_key_that_the_search_found() {
    let lab = Lab::new();
    lab.publish("newest");
    assert!(reason(lab.verdict()).contains("the repository has no renewed copy"));

    lab.renew(-45, "300d");
    lab.publish("next");
    lab.trial().unwrap();
    assert!(!Path::new(&lab.machine()).exists(), "a preflight check changes nothing");
    lab.up().unwrap();
    assert!(matches!(lab.verdict(), Verdict::Satisfied));
    assert_eq!(notice(&lab.repository, &lab.look().seen), None);
    assert_eq!(lab.downloads(), 0);
    assert!(lab.sqv_accepts("wanted", &lab.keyring()));
    assert!(!lab.sqv_accepts("wanted", lab.at("next/Release.key").to_str().unwrap()), "one copy isn't enough");
}

#[test]
fn search_runs_only_while_the_key_expires_soon() {
    let mut lab = Lab::new();
    // The newest repository is missing, as in a small mirror, and the key expires in ten days.
    lab.renew(-45, "55d");
    lab.publish("next");
    lab.up().unwrap();
    assert!(matches!(lab.verdict(), Verdict::Satisfied));
    assert!(notice(&lab.repository, &lab.look().seen).unwrap().text.contains("has no renewed copy"));
    assert_eq!(lab.downloads(), 2);

    lab.renew(-1, "300d");
    lab.repository.key_file = Some(KeyFile { path: "key".into(), content: Ok(lab.gpg(0, &["--export"])) });
    assert_eq!(lab.downloads(), 1, "the operator has a renewed copy");
    lab.repository.key_file = None;
    lab.publish("newest");
    assert_eq!(lab.downloads(), 2, "only the newest and the wanted repository");
    assert!(change(lab.verdict()).diff[0].contains("key expires: "));
    lab.up().unwrap();
    assert!(matches!(lab.verdict(), Verdict::Satisfied));
}

/// The node's key is valid for long, but the next repository was signed before its self-signature was made.
#[test]
fn another_repository_adds_its_self_signature() {
    let mut lab = Lab::new();
    lab.renew(-45, "300d");
    lab.sign("other", -10);
    lab.publish("other");
    lab.move_to("other");
    lab.up().unwrap();
    assert!(!lab.sqv_accepts("wanted", &lab.keyring()));
    lab.move_to("wanted");
    lab.up().unwrap();
    assert!(lab.sqv_accepts("wanted", &lab.keyring()) && lab.sqv_accepts("other", &lab.keyring()));
}

#[test]
fn signature_of_a_subkey_is_verified() {
    let mut lab = Lab::new();
    lab.renew(-45, "300d");
    lab.gpg(-20, &["--quick-add-key", &lab.repository.fingerprint, "ed25519", "sign", "300d"]);
    lab.sign("other", -10);
    lab.publish("other");
    lab.move_to("other");
    lab.up().unwrap();
    assert!(lab.sqv_accepts("other", &lab.keyring()));
}

#[test]
fn failed_update_puts_everything_back() {
    let mut lab = Lab::new();
    lab.renew(-45, "300d");
    lab.publish("newest");
    let signed = lab.at("wanted/InRelease");
    fs::write(&signed, fs::read_to_string(&signed).unwrap().replace("Origin: lab", "Origin: mirror")).unwrap();
    for error in [lab.trial().unwrap_err(), lab.up().unwrap_err()] {
        assert!(error.contains("E: The repository 'copy:"), "{error}");
    }
    assert!(!Path::new(&lab.keyring()).exists() && !Path::new(&lab.list()).exists());

    lab.sign("other", -10);
    lab.move_to("other");
    lab.up().unwrap();
    let files = [lab.keyring(), lab.list()];
    let before = files.each_ref().map(|file| fs::read(file).unwrap());
    lab.move_to("wanted");
    assert_eq!(change(lab.verdict()).diff.len(), 3, "the keyring, and the old and new source");
    lab.up().unwrap_err();
    assert_eq!(files.map(|file| fs::read(file).unwrap()), before);
}

/// The words are those of apt 3.0.4 with sqv 1.3.0. `tests/e2e/signing_key.rs` runs them.
#[test]
fn old_signature_format_is_explained_and_does_not_block_a_renewal() {
    let mut lab = Lab::new();
    lab.renew(-45, "55d");
    lab.publish("newest");
    lab.up().unwrap();
    let words = "W: OpenPGP signature verification failed: Error: Policy rejected packet type  Caused by:     \
                 Signature Packet v3 is not considered secure since 2026-02-01T00:00:00Z";
    programs(lab.folder.path(), &[("apt-get", &format!("echo '{words}' >&2\nexit 100"))]);
    lab.renew(-1, "300d");
    lab.publish("newest");
    lab.up().unwrap();
    assert!(matches!(lab.verdict(), Verdict::Satisfied));

    lab.move_to("other");
    for error in [lab.trial().unwrap_err(), lab.up().unwrap_err()] {
        assert!(error.contains("Signature Packet v3") && error.contains("apt-sequoia.config"), "{error}");
    }
}

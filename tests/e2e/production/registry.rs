//! A writable registry that the nodes can pull from, and the tools that push to it and scan its images.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::lab::{Lab, Outcome, asset, build_assets, until};

/// The source and the pipeline of the sample application.
pub const SAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/shop");

/// The only advisory in the lab's vulnerability database. It's critical.
pub const ADVISORY: &str = "CVE-2099-0001";

/// As in its configuration. The lab's certificate is valid for this IP.
const HOST: &str = "10.77.0.2:5000";

/// Only one can run at a time. It stops when dropped, and the next one has the same images.
pub struct Registry<'a> {
    lab: &'a Lab,
    folder: PathBuf,
    server: Child,
}

impl<'a> Registry<'a> {
    pub fn start(lab: &'a Lab) -> Self {
        build_assets(&["trivy", "crane"]);
        let folder = lab.folder().join("writable-registry");
        fs::create_dir_all(&folder).expect("a folder");
        let config = include_str!("../charts/registry.yml")
            .replace("@TLS@", &asset("tls", "").display().to_string())
            .replace("@DATA@", &folder.join("images").display().to_string());
        fs::write(folder.join("registry.yml"), config).expect("written");
        let log = File::create(lab.folder().join("services/writable-registry.log")).expect("a log");
        let mut server = lab.command("docker-registry");
        server.arg("serve").arg(folder.join("registry.yml")).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let registry = Registry { lab, folder, server: server.spawn().expect("it starts") };
        write_database(&registry.folder.join("trivy"), "now");
        until("the registry answers", Duration::from_secs(60), || registry.crane(&["catalog", HOST]).ok());
        registry
    }

    pub fn host(&self) -> String {
        HOST.to_owned()
    }

    /// Pushes the sample application as `HOST/NAME:1`, and returns that. It serves HTTP on port 8080, as user 65534.
    pub fn push_sample(&self, name: &str, is_vulnerable: bool) -> String {
        let source = tempfile::tempdir().expect("a folder");
        copy(Path::new(SAMPLE), source.path());
        add_leaky_module(source.path(), is_vulnerable);
        let mut build = self.command(source.path().join("pipeline"));
        build.arg("build");
        Outcome::of(build).success();
        let image = format!("{HOST}/{name}:1");
        self.crane(&["push", &source.path().join("dist/image.tar").display().to_string(), &image]).success();
        image
    }

    /// The environment in which Trivy, crane and Go work on the lab's network.
    pub fn tools(&self) -> Vec<(String, String)> {
        let text = |path: PathBuf| path.display().to_string();
        let folder = |name: &str| text(asset(name, name).parent().expect("a folder").to_owned());
        let path = std::env::var("PATH").expect("a PATH");
        let variables = [
            ("PATH", format!("{}:{}:{path}", folder("trivy"), folder("crane"))),
            ("SSL_CERT_FILE", text(asset("tls", "ca.crt"))),
            // Without the logins of this machine.
            ("DOCKER_CONFIG", text(self.folder.join("docker"))),
            ("TRIVY_CACHE_DIR", text(self.folder.join("trivy"))),
            ("TRIVY_SKIP_DB_UPDATE", "true".to_owned()),
            ("TRIVY_DISABLE_TELEMETRY", "true".to_owned()),
            ("TRIVY_SKIP_VERSION_CHECK", "true".to_owned()),
            // Otherwise, Trivy first asks the container engines of this machine.
            ("TRIVY_IMAGE_SRC", "remote".to_owned()),
            ("GOPROXY", "off".to_owned()),
            ("GOTOOLCHAIN", "local".to_owned()),
        ];
        variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    /// Like [`Lab::command`], with [`Registry::tools`].
    pub fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = self.lab.command(program);
        command.envs(self.tools());
        command
    }

    pub fn crane(&self, arguments: &[&str]) -> Outcome {
        let mut crane = self.command("crane");
        crane.args(arguments);
        Outcome::of(crane)
    }
}

impl Drop for Registry<'_> {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

/// Writes the lab's vulnerability database to a cache folder of Trivy. `updated` is for `date`, such as `4 days ago`.
pub fn write_database(cache: &Path, updated: &str) {
    copy(&asset("trivy", "cache"), cache);
    let mut date = Command::new("date");
    date.args(["--utc", "--date", updated, "+%FT%T.%NZ"]);
    let time = Outcome::of(date).success();
    let metadata = serde_json::json!({"Version": 2, "UpdatedAt": time, "NextUpdate": time, "DownloadedAt": time});
    fs::write(cache.join("db/metadata.json"), metadata.to_string()).expect("written");
}

/// Makes a copy of the sample use the module of [`ADVISORY`], in the vulnerable or the fixed version.
pub fn add_leaky_module(source: &Path, is_vulnerable: bool) {
    let mut add = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/e2e/production/registry/add-leaky.sh"));
    add.arg(source).arg(if is_vulnerable { "v1.0.0" } else { "v1.0.1" });
    Outcome::of(add).success();
}

/// Copies the content of a folder into another one, which may exist.
pub fn copy(from: &Path, to: &Path) {
    let mut cp = Command::new("cp");
    cp.args(["--recursive", "--no-target-directory"]).arg(from).arg(to);
    Outcome::of(cp).success();
}

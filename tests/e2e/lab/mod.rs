//! Controls `tests/lab/lab` from Rust. A [`Lab`] is up as long as its value exists.
//!
//! ```ignore
//! let lab = Lab::up("form-five", Shape::default());
//! lab.ssh("cp1", "uname -r").success();
//! lab.pause("w1");
//! ```
//!
//! The value holds a machine-wide lock ([`Turn`]), so tests of one binary or of two checkouts take turns.
//! If a test panics, the lab's logs are in `target/e2e-logs/NAME`. If the test process is killed, the next test (or
//! `lab down --orphans`) removes its lab.

mod expired;
mod faults;
mod formed;
mod health;
mod in_use;
mod key;
pub mod kills;
pub mod members;
mod outcome;
pub mod probe;
mod record;
pub mod released;
pub mod running;
pub mod s3;
mod signing_key;
mod stages;
mod turn;
pub mod workload;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

pub use outcome::Outcome;
pub use stages::Stages;
pub use turn::Turn;

/// The control planes of a lab with three of them.
pub const CONTROL_PLANES: [&str; 3] = ["cp1", "cp2", "cp3"];

/// The options of `lab up`. The default is three control planes and two identical workers in one subnet.
#[derive(Clone)]
pub struct Shape {
    pub control_planes: usize,
    pub workers: usize,
    /// 1, or 2 to put every second node into a second subnet.
    pub subnets: usize,
    /// The network drops packets that don't have the sending node's own source address.
    pub strict_sources: bool,
    /// Each node has an IPv6 address, too.
    pub dual_stack: bool,
    /// HAProxy forwards `api.lab.test:6443` to the API servers.
    pub load_balancer: bool,
    /// `(node or "all", variant)`. `lab up --help` lists the variants.
    pub variants: Vec<(&'static str, &'static str)>,
    /// Nodes that are VMs: `w1`, or `w1=ubuntu`. All others are containers.
    pub vms: Vec<&'static str>,
    /// Boots from disks that [`Lab::save`] saved. The number of nodes must match.
    pub restore: Option<String>,
}

impl Default for Shape {
    fn default() -> Self {
        Shape {
            control_planes: 3,
            workers: 2,
            subnets: 1,
            strict_sources: false,
            dual_stack: false,
            load_balancer: false,
            variants: Vec::new(),
            vms: Vec::new(),
            restore: None,
        }
    }
}

impl Shape {
    pub fn of(control_planes: usize, workers: usize) -> Self {
        Shape { control_planes, workers, ..Shape::default() }
    }

    fn arguments(&self) -> Vec<String> {
        let mut all = vec![format!("--control-planes={}", self.control_planes), format!("--workers={}", self.workers)];
        all.push(format!("--subnets={}", self.subnets));
        let switches = [
            ("--strict-sources", self.strict_sources),
            ("--dual-stack", self.dual_stack),
            ("--load-balancer", self.load_balancer),
        ];
        all.extend(switches.iter().filter(|(_, is_on)| *is_on).map(|(switch, _)| (*switch).to_owned()));
        all.extend(self.variants.iter().map(|(node, variant)| format!("--variant={node}={variant}")));
        all.extend(self.vms.iter().map(|node| format!("--vm={node}")));
        all.extend(self.restore.iter().map(|name| format!("--restore={name}")));
        all
    }
}

/// A running lab. It's taken down when dropped.
pub struct Lab {
    name: String,
    started: Instant,
    // Must be the last field, so that the lab is down before the next test starts.
    turn: Turn,
}

impl Lab {
    /// Boots the nodes and waits for SSH. `name` is the test's name, for its logs.
    pub fn up(name: &str, shape: Shape) -> Lab {
        Self::in_turn(name, shape, Turn::wait())
    }

    /// Like [`Lab::up`], for a small lab that another one may run beside. Its test must not count failed requests.
    pub fn beside_another(name: &str, shape: Shape) -> Lab {
        Self::in_turn(name, shape, Turn::shared())
    }

    fn in_turn(name: &str, shape: Shape, turn: Turn) -> Lab {
        let started = Instant::now();
        if stages::continued().is_some() {
            return Lab { name: name.to_string(), started, turn };
        }
        let mut arguments =
            vec!["up".to_string(), "--id".into(), turn.id.clone(), format!("--owner={}", std::process::id())];
        arguments.extend(shape.arguments());
        lab_command(&["down", "--orphans"]).output().expect("tests/lab/lab cannot be started");
        Outcome::of(lab_command(&arguments)).success();
        eprintln!(
            "{name}: {} nodes after {:.1} s",
            shape.control_planes + shape.workers,
            started.elapsed().as_secs_f32()
        );
        Lab { name: name.to_string(), started, turn }
    }

    /// The lab's folder, with `inventory.toml`, `id_ed25519`, `known_hosts` and `ssh_config`.
    pub fn folder(&self) -> PathBuf {
        state_root().join(self.cluster())
    }

    /// Where the program under test stores its journals.
    pub fn state_home(&self) -> PathBuf {
        self.folder().join("operator")
    }

    /// The name of the cluster in the lab's inventory.
    pub fn cluster(&self) -> &str {
        &self.turn.id
    }

    pub fn inventory(&self) -> PathBuf {
        self.folder().join("inventory.toml")
    }

    pub fn edit_inventory(&self, edit: impl FnOnce(&str) -> String) {
        let text = std::fs::read_to_string(self.inventory()).expect("the lab has an inventory");
        std::fs::write(self.inventory(), edit(&text)).expect("the inventory can be written");
    }

    /// Serves the packages of this asset, instead of another patch of its minor version.
    pub fn offer(&self, release: &str) {
        std::os::unix::fs::symlink(asset(release, "pkgs/core:"), self.folder().join("www/core:")).expect("a link");
    }

    /// Runs a subcommand of `tests/lab/lab` in this lab.
    pub fn lab(&self, subcommand: &str, arguments: &[&str]) -> Outcome {
        let mut command = lab_command(&[subcommand, "--id", self.cluster()]);
        command.args(arguments);
        Outcome::of(command)
    }

    /// A program on the lab's network. The caller adds arguments and starts it. Killing the child process kills the
    /// program.
    pub fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = lab_command(&["run", "--id", self.cluster(), "--"]);
        command.arg(program.as_ref());
        command
    }

    /// Runs a program on the lab's network and waits for it.
    pub fn run(&self, program: impl AsRef<Path>, arguments: &[&str]) -> Outcome {
        let mut command = self.command(program);
        command.args(arguments);
        Outcome::of(command)
    }

    /// Runs the program under test and waits for it.
    pub fn kbootstrap(&self, arguments: &[&str]) -> Outcome {
        let mut command = self.command(env!("CARGO_BIN_EXE_kbootstrap"));
        command.args(arguments).env("XDG_STATE_HOME", self.state_home());
        Outcome::of(command)
    }

    /// Runs a command of the program with the lab's inventory. Its words are separated by spaces.
    pub fn kb(&self, command: &str) -> Outcome {
        let inventory = self.inventory().display().to_string();
        self.kbootstrap(&command.split(' ').chain(["-f", &inventory]).collect::<Vec<_>>())
    }

    /// Controllers and pods may need a while after a change, above all on a busy machine.
    #[track_caller]
    pub fn assert_plan_is_empty(&self, inventory: &str) {
        let plan = || self.kbootstrap(&["plan", inventory, "--exit-code"]);
        let began = Instant::now();
        while began.elapsed() < Duration::from_secs(180) {
            if plan().ok() {
                return;
            }
        }
        let plan = plan();
        assert_eq!(plan.code, Some(0), "{plan}");
    }

    /// Runs a shell command on a node as its login user, with empty standard input.
    pub fn ssh(&self, node: &str, command: &str) -> Outcome {
        self.lab("ssh", &[node, command])
    }

    /// Runs shell code on a node as root. Returns its output.
    #[track_caller]
    pub fn root(&self, node: &str, script: &str) -> String {
        self.ssh(node, &format!("sudo sh -eu -s << 'AS-ROOT'\n{script}\nAS-ROOT")).success()
    }

    /// The files that a node has written to its disk, one per line. If two lists are equal, nothing was written in between.
    pub fn disk(&self, node: &str) -> String {
        self.lab("disk", &[node]).success()
    }

    /// Runs `kubectl` on a control plane.
    pub fn kubectl(&self, node: &str, arguments: &str) -> Outcome {
        self.ssh(node, &format!("sudo kubectl --kubeconfig /etc/kubernetes/admin.conf {arguments}"))
    }

    /// Applies manifests through cp1.
    pub fn apply(&self, yaml: &str) -> Outcome {
        self.kubectl("cp1", &format!("apply -f - <<'Y'\n{yaml}\nY"))
    }

    /// The ssh client with the lab's configuration, for options that [`Lab::ssh`] doesn't have.
    pub fn ssh_client(&self) -> Command {
        let mut command = self.command("ssh");
        command.arg("-F").arg(self.folder().join("ssh_config"));
        command
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/e2e-logs").join(&self.name);
            let _ = std::fs::remove_dir_all(&folder);
            let _ = lab_command(&["logs", "--id", self.cluster()]).arg(&folder).output();
            eprintln!("{}: logs of the lab are in {}", self.name, folder.display());
            if std::env::var_os("KBOOTSTRAP_TEST_KEEP").is_some() {
                eprintln!("{}: lab `{}` stays up, because KBOOTSTRAP_TEST_KEEP is set", self.name, self.cluster());
                return;
            }
        }
        let down = Outcome::of(lab_command(&["down", "--id", self.cluster()]));
        eprintln!("{}: {:.0} s in all", self.name, self.started.elapsed().as_secs_f32());
        // A second panic would abort the process and hide the first.
        if !std::thread::panicking() {
            down.success();
        }
    }
}

/// `tests/lab/lab ARGUMENTS…`
pub fn lab_command(arguments: &[impl AsRef<std::ffi::OsStr>]) -> Command {
    let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/lab"));
    command.args(arguments);
    command
}

/// The lab's inventory with another version of Kubernetes. The names of its checksums stay.
pub fn with_version(inventory: &str, version: &str) -> String {
    inventory.replace("kubernetes = \"1.30.3\"", &format!("kubernetes = \"{version}\""))
}

pub fn state_root() -> PathBuf {
    std::env::var_os("KBOOTSTRAP_LAB_STATE").map_or_else(|| PathBuf::from("/var/lib/kbootstrap-lab"), PathBuf::from)
}

/// The folder for caches of this user.
pub fn cache() -> PathBuf {
    let given = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    given.or_else(|| Some(std::env::home_dir()?.join(".cache"))).expect("a home")
}

/// Builds these assets, unless they exist. `tests/run` builds only those that its tests need without `--long`.
pub fn build_assets(names: &[&str]) {
    Outcome::of(lab_command(&[&["assets", "--quiet"], names].concat())).success();
}

/// A file of an asset, such as `("kubernetes-1.30.3", "kubectl")`. If there are several builds, the newest one.
pub fn asset(name: &str, file: &str) -> PathBuf {
    let cache = cache().join("kbootstrap-lab");
    let built = std::fs::read_dir(&cache).unwrap_or_else(|error| panic!("{}: {error}", cache.display()));
    let found = built
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| path.file_name().is_some_and(|own| own.to_string_lossy().starts_with(&format!("{name}-"))))
        .map(|path| path.join(file))
        .filter(|path| path.exists())
        .max_by_key(|path| path.metadata().and_then(|data| data.modified()).ok());
    found.unwrap_or_else(|| panic!("no {name}-*/{file} in {}", cache.display()))
}

/// Polls five times a second until the answer is true.
///
/// # Panics
/// After `limit`, with `what` in the message.
pub fn until(what: &str, limit: Duration, mut answer: impl FnMut() -> bool) {
    let start = Instant::now();
    while !answer() {
        assert!(start.elapsed() < limit, "timed out after {} s: {what}", limit.as_secs());
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Whether to test more seeds and moments, which takes too long for every change.
pub fn long() -> bool {
    std::env::var_os("KBOOTSTRAP_TEST_LONG").is_some_and(|value| value == "1")
}

/// The seed of this run. It's printed, so that you can reproduce a failure.
pub fn seed() -> u64 {
    let given = std::env::var("KBOOTSTRAP_TEST_SEED").ok().map(|text| text.parse().expect("a seed is a number"));
    let seed = given.unwrap_or_else(rand::random::<u64>);
    eprintln!("KBOOTSTRAP_TEST_SEED={seed}");
    seed
}

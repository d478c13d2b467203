//! What runs beside the commands: a client that writes, and a count of the members that run.

use std::{
    fs::{self, File},
    path::PathBuf,
    process::Child,
    sync::mpsc::{RecvTimeoutError, Sender, channel},
    thread::JoinHandle,
    time::Duration,
};

use base64::{Engine, engine::general_purpose::STANDARD};

use crate::lab::members::Members;

/// Writes from outside the nodes, so that it survives all faults.
pub struct Writer {
    child: Child,
    folder: PathBuf,
}

impl Writer {
    pub fn start(etcd: &Members) -> Self {
        let folder = etcd.lab.folder().join("writer");
        fs::create_dir(&folder).expect("a new folder");
        let conf = etcd.on("cp1", "cat /etc/kubernetes/admin.conf");
        for (file, key) in [("ca", "certificate-authority"), ("crt", "client-certificate"), ("key", "client-key")] {
            let data = conf.lines().find_map(|line| line.trim().strip_prefix(&format!("{key}-data: ")));
            fs::write(folder.join(file), STANDARD.decode(data.expect(key)).expect("base64")).expect("a file");
        }
        let servers = (11..).take(if etcd.is_stacked() { 3 } else { 2 }).map(|host| format!("10.77.0.{host}"));
        let mut command = etcd.lab.command("sh");
        command.args(["-c", &format!("cd \"$0\" || exit\n{}", include_str!("writer.sh"))]).arg(&folder).args(servers);
        command.stdout(File::create(folder.join("acknowledged")).expect("a file"));
        Self { child: command.spawn().expect("the writer starts"), folder }
    }

    /// Stops it, and returns the names that were acknowledged.
    pub fn stop(mut self) -> Vec<String> {
        fs::write(self.folder.join("stop"), "").expect("a file");
        self.child.wait().expect("it ends");
        fs::read_to_string(self.folder.join("acknowledged")).expect("its output").lines().map(String::from).collect()
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Counts the processes of etcd in the lab ten times a second. No restart is faster.
pub struct Census {
    stop: Sender<()>,
    thread: JoinHandle<usize>,
}

impl Census {
    pub fn start(etcd: &Members) -> Self {
        let group = format!("kblab-{}/", etcd.lab.cluster());
        let (stop, stopped) = channel();
        let thread = std::thread::spawn(move || {
            let mut least = count(&group);
            while stopped.recv_timeout(Duration::from_millis(100)) == Err(RecvTimeoutError::Timeout) {
                least = least.min(count(&group));
            }
            least
        });
        Self { stop, thread }
    }

    /// The least number of members that ran at the same time.
    pub fn stop(self) -> usize {
        drop(self.stop);
        self.thread.join().expect("counting doesn't fail")
    }
}

fn count(group: &str) -> usize {
    let is_member = |process: &fs::DirEntry| {
        let read = |file: &str| fs::read_to_string(process.path().join(file)).unwrap_or_default();
        read("comm") == "etcd\n" && read("cgroup").contains(group)
    };
    fs::read_dir("/proc").expect("/proc").flatten().filter(is_member).count()
}

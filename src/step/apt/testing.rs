//! The real apt and dpkg, with a root folder and a repository of their own.

use std::{
    fs,
    io::{BufRead, BufReader},
    path::PathBuf,
    process::{Command, Stdio},
};

use crate::{
    model::value::hex::sha256,
    step::testing::{programs, sh_with},
};

/// Takes the locks as apt does, with `fcntl`. Keeps them until the first argument, a file, is gone.
const HOLDER: &str = r#"use Fcntl;
my $sign = shift;
for (@ARGV) {
  open(my $file, '>', $_) or die "$_: $!";
  my $whole = pack('s x62', F_WRLCK);
  fcntl($file, F_SETLK, $whole) or die "$_: $!";
  push @held, $file;
}
$| = 1;
print "locked\n";
select(undef, undef, undef, 0.02) while -e $sign;"#;

const LOCKS: [&str; 4] =
    ["var/lib/dpkg/lock-frontend", "var/lib/dpkg/lock", "var/lib/apt/lists/lock", "var/cache/apt/archives/lock"];

pub struct Machine(tempfile::TempDir);

impl Machine {
    /// A machine without packages. Its repository offers empty ones: name, version, and more lines for the control file.
    pub fn offering(packages: &[(&str, &str, &str)]) -> Self {
        let machine = Self(tempfile::tempdir().unwrap());
        let folders = "bin build/DEBIAN repository etc/apt/apt.conf.d etc/apt/preferences.d var/log/apt \
            var/lib/dpkg/updates var/lib/dpkg/info var/lib/apt/lists/partial var/cache/apt/archives/partial";
        for folder in folders.split(' ') {
            fs::create_dir_all(machine.at(folder)).unwrap();
        }
        let root = machine.0.path().display();
        let settings = format!(
            "Dir \"{root}\";\nDir::State::status \"{root}/var/lib/dpkg/status\";\nAPT::Sandbox::User \"root\";\n\
             DPkg::Options {{ \"--root={root}\"; \"--log={root}/var/log/dpkg.log\"; }};\n"
        );
        machine.write("apt.conf", &settings);
        machine.write("etc/apt/sources.list", &format!("deb [trusted=yes] copy:{root}/repository ./\n"));
        machine.write("var/lib/dpkg/status", "");
        let mut index = Vec::new();
        for (name, version, more) in packages {
            let control = format!(
                "Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: a\n{more}Description: a\n"
            );
            machine.write("build/DEBIAN/control", &control);
            let file = format!("{name}_{version}.deb");
            machine.run(&format!("cd {root} && dpkg-deb --nocheck -Znone --build build repository/{file}")).unwrap();
            let deb = fs::read(machine.at("repository").join(&file)).unwrap();
            index.push(format!("{control}Filename: ./{file}\nSize: {}\nSHA256: {}\n", deb.len(), sha256(&deb)));
        }
        machine.write("repository/Packages", &index.join("\n"));
        machine
    }

    pub fn at(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn write(&self, path: &str, text: &str) {
        fs::write(self.at(path), text).unwrap();
    }

    /// Runs a script for nodes. Programs in the machine's folder `bin` come first.
    pub fn run(&self, script: &str) -> Result<String, String> {
        let root = self.0.path().to_str().unwrap();
        let moved = |script: String, folder: &str| script.replace(folder, &format!("{root}{folder}"));
        let script = ["/var/lib/", "/var/cache/", "/etc/"].into_iter().fold(script.to_owned(), moved);
        let (settings, database) = (format!("{root}/apt.conf"), format!("{root}/var/lib/dpkg"));
        let path = programs(&self.at("bin"), &[]);
        let dpkg = [("DPKG_ROOT", root), ("DPKG_ADMINDIR", &database), ("DPKG_FORCE", "not-root,bad-path")];
        sh_with(&script, &[&dpkg[..], &[("APT_CONFIG", &settings), ("PATH", &path)]].concat())
    }

    /// Runs a script while another process has all locks of apt and dpkg. It releases them when the script first sleeps.
    pub fn run_locked(&self, script: &str) -> Result<String, String> {
        let sign = self.at("locked");
        self.write("locked", "");
        let mut holder = Command::new("perl")
            .args(["-e", HOLDER])
            .arg(&sign)
            .args(LOCKS.map(|lock| self.at(lock)))
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let said = BufReader::new(holder.stdout.take().unwrap()).lines().next();
        assert_eq!(said.unwrap().unwrap(), "locked");
        programs(&self.at("bin"), &[("sleep", &format!("/bin/rm -f {}\n/bin/sleep 0.05", sign.display()))]);
        let result = self.run(script);
        let has_waited = fs::remove_file(&sign).is_err();
        holder.wait().unwrap();
        assert!(has_waited, "the script didn't wait for the lock: {result:?}");
        result
    }

    /// The installed packages, such as `runc 1.1 hold`.
    pub fn installed(&self) -> Vec<String> {
        let listed = self.run("dpkg-query -W -f '${Package} ${Version} ${db:Status-Want}\\n'").unwrap();
        listed.lines().map(|line| line.trim_end_matches(" install").to_owned()).collect()
    }
}

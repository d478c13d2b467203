//! Installs the updates of a machine's packages.

use std::collections::BTreeSet;

use crate::{
    facts::updates::Update,
    model::{run::op::Op, value::words::counted},
    shell,
    step::{apt, op},
};

/// apt's time limit. Hundreds of updates take long on a slow disk, and stopping dpkg halfway is worse than waiting.
const APT_S: u32 = 7200;

/// Downloads them, before anything is out of service.
pub fn fetch(updates: &BTreeSet<Update>) -> Op {
    apt_op("apt.fetch", format!("fetch {}", counted(updates.len(), "update")), updates, "--download-only")
}

/// Installs them, and finishes an interrupted installation.
pub fn install(updates: &BTreeSet<Update>) -> Op {
    apt_op("apt.patch", format!("install {}", counted(updates.len(), "update")), updates, "").needs_turn()
}

fn apt_op(kind: &'static str, what: String, updates: &BTreeSet<Update>, options: &str) -> Op {
    let named = updates.iter().filter(|update| update.from.is_some());
    let lines: Vec<String> = named.map(|update| format!("{} {}", update.name, update.to)).collect();
    let script = shell::file(
        include_str!("patch/install.sh"),
        &[("kb_updates", &lines.join("\n")), ("kb_options", &options), ("kb_limit", &APT_S)],
    );
    op::node(kind, what, format!("{}\n{script}", apt::FUNCTIONS), APT_S + apt::INSTALL_S)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        facts::updates::{self, Updates},
        model::{run::op::Work, state::observe::Read},
        step::apt::testing::Machine,
    };

    /// The real apt. `kernel` 2 needs a new package, and `kubelet` has lost its hold.
    fn machine() -> Machine {
        let mut offered = vec![("kernel-2", "2", ""), ("kernel", "2", "Depends: kernel-2\n"), ("kernel", "1", "")];
        offered
            .extend(["ssl", "vim", "runc", "kubelet"].into_iter().flat_map(|name| [(name, "1", ""), (name, "2", "")]));
        offered.push(("ssl", "3", ""));
        let machine = Machine::offering(&offered);
        let old = "kernel=1 ssl=1 vim=1 runc=1 kubelet=1";
        machine
            .run(&format!("apt-get -q update; apt-get -qy install {old}; apt-mark hold runc; apt-mark auto vim"))
            .unwrap();
        // The archive for security updates has ssl 2, and the other one an even newer version.
        let index = fs::read_to_string(machine.at("repository/Packages")).unwrap();
        let fix = index.split("\n\n").find(|entry| entry.starts_with("Package: ssl\nVersion: 2")).unwrap();
        fs::create_dir(machine.at("stable-security")).unwrap();
        fs::write(machine.at("stable-security/Packages"), format!("{fix}\n")).unwrap();
        let sources = fs::read_to_string(machine.at("etc/apt/sources.list")).unwrap();
        fs::write(
            machine.at("etc/apt/sources.list"),
            sources.clone() + &sources.replace("/repository", "/stable-security"),
        )
        .unwrap();
        machine
    }

    fn offered(machine: &Machine, security_only: bool) -> Updates {
        let Read::Command { script, .. } = updates::read(&["kubelet"], security_only) else { panic!("a command") };
        updates::parse(&machine.run(&format!("set +e\n{script}")).unwrap()).unwrap()
    }

    fn names(updates: &Updates) -> Vec<String> {
        updates.packages.iter().map(|update| format!("{} {}", update.name, update.to)).collect()
    }

    #[test]
    fn what_is_shown_is_installed_and_nothing_else() {
        let machine = machine();
        let lists = || fs::read_dir(machine.at("var/lib/apt/lists")).unwrap().count();
        let before = lists();
        assert_eq!(names(&offered(&machine, true)), ["ssl 3"]);
        let all = offered(&machine, false);
        assert_eq!(names(&all), ["kernel 2", "kernel-2 2", "ssl 3", "vim 2"]);
        assert_eq!(
            (all.kept.iter().collect::<Vec<_>>(), &all.stale),
            (vec![&"kubelet".to_owned(), &"runc".to_owned()], &None)
        );
        assert_eq!(lists(), before, "a plan changes nothing");

        for op in [fetch(&all.packages), install(&all.packages), install(&all.packages)] {
            let Work::Node { script, .. } = op.work else { panic!("an op of a node") };
            machine.run(&script).unwrap();
        }
        assert_eq!(machine.installed(), ["kernel 2", "kernel-2 2", "kubelet 1", "runc 1 hold", "ssl 3", "vim 2"]);
        assert_eq!(machine.run("apt-mark showauto").unwrap(), "kernel-2\nvim\n");
        assert_eq!(names(&offered(&machine, false)), [""; 0]);
    }
}

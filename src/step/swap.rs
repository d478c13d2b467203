//! Turns off swap permanently: none active, none in fstab, and no unit that turns it on. The kubelet doesn't start with swap.

use super::{Context, op, write};
use crate::{
    model::{
        run::plan::Verdict,
        state::observe::{ContentRead, Read},
    },
    shell,
};

const FSTAB: &str = "/etc/fstab";
/// Every swap unit depends on it, including those that generators create from partition tables.
const TARGET: &str = "swap.target";
/// Services that create compressed swap in memory: Debian's zram-tools, Ubuntu's zram-config.
const ZRAM: [&str; 2] = ["zramswap.service", "zram-config.service"];

pub fn reads() -> Vec<Read> {
    let units = [TARGET].into_iter().chain(ZRAM).map(|unit| Read::Unit(unit.to_owned()));
    units.chain([Read::File { path: FSTAB.into(), content: ContentRead::Always }]).collect()
}

pub fn judge(context: &Context<'_>) -> Verdict {
    let seen = context.seen;
    let (mut diff, mut ops) = (Vec::new(), Vec::new());
    if let Some(fstab) = seen.text(FSTAB) {
        let lines: Vec<&str> = fstab.lines().filter(|line| is_swap(line)).collect();
        if !lines.is_empty() {
            diff.extend(lines.iter().map(|line| format!("- {line}")));
            let what = "remove swap from /etc/fstab";
            ops.push(op::node("swap.fstab", what, fstab_script(FSTAB, write::ASIDE), op::QUICK_S));
        }
    }
    let unit = |name: &str| seen.units.get(name);
    let zram: Vec<&str> =
        ZRAM.into_iter().filter(|name| unit(name).is_some_and(|unit| unit.enabled == "enabled")).collect();
    if !zram.is_empty() {
        diff.extend(zram.iter().map(|name| format!("- {name}")));
        let script = format!("systemctl -q disable --now -- {}", zram.join(" "));
        ops.push(op::node("service.disable", format!("disable {}", zram.join(", ")), script, 120));
    }
    if unit(TARGET).is_none_or(|unit| unit.enabled != "masked") {
        diff.push(format!("~ {TARGET}: masked"));
        let script = format!("systemctl -q mask -- {TARGET}");
        ops.push(op::node("service.mask", format!("mask {TARGET}"), script, op::QUICK_S));
    }
    let active = &seen.facts.hardware.swaps;
    if !active.is_empty() {
        diff.extend(active.iter().map(|swap| format!("- {swap}, active")));
        // Swapped-out memory is read back, which takes time and fails if there isn't enough memory.
        ops.push(op::node("swap.off", "turn off swap", "swapoff -a", 600));
    }
    if diff.is_empty() { Verdict::Satisfied } else { op::change(diff, ops) }
}

fn is_swap(line: &str) -> bool {
    !line.trim_start().starts_with('#') && line.split_whitespace().nth(2) == Some("swap")
}

/// Comments out the lines and keeps a copy of the old file.
fn fstab_script(fstab: &str, aside: &str) -> String {
    shell::file(include_str!("swap/fstab.sh"), &[("kb_fstab", &fstab), ("kb_aside", &aside)])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::step::testing::sh_with;

    #[test]
    fn only_swap_is_removed_from_fstab() {
        let folder = tempfile::tempdir().unwrap();
        let bin = folder.path().join("bin");
        std::fs::create_dir(&bin).unwrap();
        std::os::unix::fs::symlink("/bin/true", bin.join("systemctl")).unwrap();
        let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
        let (fstab, aside) = (folder.path().join("fstab"), folder.path().join("aside"));
        let was = "# /swap.img none swap\nUUID=1 / ext4 defaults 0 1\n/swap.img\tnone\tswap\tsw\t0\t0\n\n";
        std::fs::write(&fstab, was).unwrap();
        let script = fstab_script(fstab.to_str().unwrap(), aside.to_str().unwrap());
        sh_with(&script, &[("PATH", &path)]).unwrap();
        let now = std::fs::read_to_string(&fstab).unwrap();
        assert_eq!(
            now,
            "# /swap.img none swap\nUUID=1 / ext4 defaults 0 1\n# off, because kubelets refuse swap: /swap.img\tnone\tswap\tsw\t0\t0\n\n"
        );
        assert!(!now.lines().any(is_swap) && was.lines().any(is_swap));
        let copy = std::fs::read_dir(aside).unwrap().next().unwrap().unwrap();
        assert_eq!(std::fs::read_to_string(copy.path()).unwrap(), was);
    }
}

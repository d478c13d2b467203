//! CPUs, memory and swap.

use std::collections::BTreeSet;

use super::{error::FactError, texts::Texts};
use crate::model::state::facts::Hardware;

const ONLINE: &str = "/sys/devices/system/cpu/online";
const STATUS: &str = "/proc/self/status";

/// The small files that [`parse`] needs.
pub const TEXTS: &[&str] = &["/etc/fstab", "/proc/meminfo", STATUS, "/proc/swaps", ONLINE];

/// # Errors
/// The number of CPUs or the memory size could not be read.
pub fn parse(texts: &Texts) -> Result<Hardware, FactError> {
    let nonsense = |path: &str| FactError::new(path, "it has an unexpected format");
    // As kubeadm counts: CPUs that are online and that this process may use.
    let online = processors(texts.need(ONLINE)?).ok_or_else(|| nonsense(ONLINE))?;
    let allowed = field(texts.need(STATUS)?, "Cpus_allowed_list:").and_then(processors);
    let allowed = allowed.ok_or_else(|| nonsense(STATUS))?;
    let memory = field(texts.need("/proc/meminfo")?, "MemTotal:");
    let memory_kib: u64 = memory
        .and_then(|value| value.strip_suffix("kB")?.trim().parse().ok())
        .ok_or_else(|| nonsense("/proc/meminfo"))?;
    Ok(Hardware {
        cpus: online.intersection(&allowed).count().try_into().unwrap_or(u32::MAX),
        memory_bytes: memory_kib.saturating_mul(1024),
        swaps: active_swaps(texts.get("/proc/swaps")?.unwrap_or_default()),
        fstab_swaps: fstab_swaps(texts.get("/etc/fstab")?.unwrap_or_default()),
    })
}

fn field<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(key)).map(str::trim)
}

/// The maximum number of CPUs that Linux supports on amd64 and arm64.
const MOST_PROCESSORS: u32 = 8192;

/// Parses the kernel's list format for CPUs: `0-3,8`.
fn processors(list: &str) -> Option<BTreeSet<u32>> {
    let mut all = BTreeSet::new();
    for part in list.trim().split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last) = (first.parse().ok()?, last.parse().ok()?);
        // The kernel never lists a CPU twice.
        if last >= MOST_PROCESSORS || !(first..=last).all(|processor| all.insert(processor)) {
            return None;
        }
    }
    Some(all)
}

/// First column of `/proc/swaps`, without its heading.
fn active_swaps(table: &str) -> Vec<String> {
    let device = |line: &str| line.split_whitespace().next().map(str::to_owned);
    table.lines().skip(1).filter_map(device).collect()
}

/// Lines of `/etc/fstab` that turn swap on at the next boot.
fn fstab_swaps(fstab: &str) -> Vec<String> {
    let is_swap = |line: &&str| {
        let mut fields = line.split_whitespace();
        let first = fields.next().is_some_and(|device| !device.starts_with('#'));
        first && fields.nth(1) == Some("swap")
    };
    fstab.lines().filter(is_swap).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    // Captured on Debian 12 and shortened. The swap lines are from Ubuntu's server installer.
    fn texts(online: &str, allowed: &str) -> Texts {
        Texts::of([
            (ONLINE, online),
            (STATUS, &format!("Name:\tgrep\nCpus_allowed:\t3\nCpus_allowed_list:\t{allowed}\n")),
            ("/proc/meminfo", "MemTotal:       24638204 kB\nMemFree:        10330964 kB\n"),
            (
                "/proc/swaps",
                "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n/swap.img                               file\t\t4194300\t\t0\t\t-2\n",
            ),
            (
                "/etc/fstab",
                "# /etc/fstab: swap\n/dev/disk/by-uuid/1 / ext4 defaults 0 1\n#/old none swap sw 0 0\n/swap.img\tnone\tswap\tsw\t0\t0\n",
            ),
        ])
    }

    #[test]
    fn a_server_with_a_swap_file() {
        let hardware = parse(&texts("0-1\n", "0-127")).expect("read");
        assert_eq!((hardware.cpus, hardware.memory_bytes), (2, 24_638_204 * 1024));
        assert_eq!(hardware.swaps, ["/swap.img"]);
        assert_eq!(hardware.fstab_swaps, ["/swap.img\tnone\tswap\tsw\t0\t0"]);
    }

    #[test]
    fn only_available_cpus_count() {
        assert_eq!(parse(&texts("0-3,6\n", "1-2,6")).expect("read").cpus, 3);
        assert!(parse(&texts("what\n", "1")).is_err());
    }

    #[test]
    fn impossible_numbers_of_cpus_are_refused() {
        assert!(parse(&texts("0-4294967295\n", "0-4294967295")).is_err());
        assert!(parse(&texts(&"0-8191,".repeat(1000), "0")).is_err());
    }
}

//! Debian packages: all packages of a step in one apt transaction.

use super::{Context, apt, diff, op, repository, time};
use crate::{
    model::{
        kubernetes::version::KubeVersion,
        run::{
            plan::{Change, Verdict},
            step::{Package, PackageWish, Unless},
        },
        state::observe::{PackageSeen, Read, Seen},
    },
    shell::{self, words},
};

/// The kind of the op that installs.
const INSTALL: &str = "apt.install";

/// On a node that has joined, a different version of these packages is an upgrade.
const OF_KUBERNETES: [&str; 3] = ["kubeadm", "kubelet", "kubectl"];

pub fn reads(wishes: &[PackageWish]) -> Vec<Read> {
    let mut reads: Vec<Read> = wishes.iter().map(|wish| Read::Package(wish.package.name.clone())).collect();
    if wishes.iter().any(|wish| wish.unless == Some(Unless::TimeKept)) {
        reads.extend(time::keeper_reads());
    }
    reads
}

pub fn judge(wishes: &[PackageWish], context: &Context<'_>) -> Verdict {
    let absent = PackageSeen::default();
    upgrade_of_a_member(&wanted(wishes, &absent, context), context).unwrap_or_else(|| judge_upgrade(wishes, context))
}

/// The packages that are wanted on this machine, with their current state.
fn wanted<'a>(
    wishes: &'a [PackageWish],
    absent: &'a PackageSeen,
    context: &Context<'a>,
) -> Vec<(&'a PackageWish, &'a PackageSeen)> {
    wishes
        .iter()
        .filter(|wish| is_wanted(wish, context))
        .map(|wish| (wish, context.seen.packages.get(&wish.package.name).unwrap_or(absent)))
        .collect()
}

/// Like `judge`, but allows changing the Kubernetes version of a node that has joined.
pub fn judge_upgrade(wishes: &[PackageWish], context: &Context<'_>) -> Verdict {
    let absent = PackageSeen::default();
    let wanted = wanted(wishes, &absent, context);
    let (mut diff, mut install, mut hold, mut restarts) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (wish, seen) in &wanted {
        let package = &wish.package;
        let name = &package.name;
        let fits = seen.version.as_deref().is_some_and(|version| matches(package, version));
        if !fits || seen.broken.is_some() {
            let shall = package.version.as_deref().unwrap_or("any version");
            diff.push(match (&seen.broken, &seen.version) {
                (Some(state), _) => format!("~ {name}: {state} -> {shall}"),
                (None, Some(version)) => diff::value(name, version, shall),
                (None, None) => format!("+ {name} ({shall})"),
            });
            install.push(package.clone());
            if seen.version.is_some() {
                restarts.push(name.as_str());
            }
        }
        if wish.hold && (!seen.held || !fits) {
            if fits {
                diff.push(format!("~ {name}: held"));
            }
            hold.push(name.as_str());
        }
    }
    if diff.is_empty() {
        return Verdict::Satisfied;
    }
    let disrupts = (context.has_joined() && !restarts.is_empty())
        .then(|| format!("changes the version of {} on a node that has joined", restarts.join(", ")));
    let mut ops = Vec::new();
    if !install.is_empty() {
        let install: Vec<String> =
            repository::files::with_local_versions(install, context).iter().map(apt_argument).collect();
        let what = format!("install {}", install.join(" "));
        ops.push(op::node(INSTALL, what, install_script(&install, &hold), apt::INSTALL_S));
    } else {
        let script = format!("{}kb_mark hold {}", apt::FUNCTIONS, words(&hold));
        ops.push(op::node("apt.hold", format!("hold {}", hold.join(" ")), script, op::QUICK_S + apt::LOCK_S));
    }
    Verdict::Change(Change { diff, ops, disrupts })
}

/// Whether a judged step needs the repository: it installs something, or would if it wasn't refused. Only holding packages
/// doesn't.
pub fn installs(verdict: &Verdict) -> bool {
    match verdict {
        Verdict::Change(change) => change.ops.iter().any(|op| op.kind == INSTALL),
        other => !matches!(other, Verdict::Satisfied),
    }
}

/// Installed packages that running nodes depend on, such as the container runtime, and that are wanted in a different version.
pub fn changed_installed<'a>(wishes: &'a [PackageWish], seen: &Seen) -> impl Iterator<Item = &'a Package> {
    wishes.iter().filter(|wish| wish.hold).map(|wish| &wish.package).filter(|package| {
        let found = seen.packages.get(&package.name).and_then(|found| found.version.as_deref());
        found.is_some_and(|version| !matches(package, version))
    })
}

fn is_wanted(wish: &PackageWish, context: &Context<'_>) -> bool {
    match wish.unless {
        // Once installed, it stays managed: it may be the active time daemon.
        Some(Unless::TimeKept) => {
            let installed = context.seen.packages.get(&wish.package.name).is_some_and(|seen| seen.version.is_some());
            installed || time::needs_a_package(context)
        }
        None => true,
    }
}

/// Whether the installed version is the wanted one.
pub(super) fn matches(package: &Package, version: &str) -> bool {
    match package.version.as_deref() {
        None => true,
        Some(wanted) => match wanted.strip_suffix('*') {
            Some(beginning) => version.starts_with(beginning),
            None => version == wanted,
        },
    }
}

/// Whether this is a newer patch than all API servers have. Without a hold, it's from apt and not from an upgrade, so it goes back.
fn is_stray_patch(version: &str, context: &Context<'_>) -> bool {
    let wanted = context.spec.kubernetes();
    let pods = context.live().into_iter().flat_map(|live| &live.static_pods);
    let servers: Vec<&str> = pods.filter(|((_, name), _)| name == "kube-apiserver").map(|(_, pod)| pod.tag()).collect();
    KubeVersion::of_package(version).is_some_and(|found| found > wanted && found.minor() == wanted.minor())
        && !servers.is_empty()
        && servers.iter().all(|tag| *tag == wanted.tag())
}

/// Changing the Kubernetes version of a node that has joined is an upgrade, which needs a certain order.
fn upgrade_of_a_member(wanted: &[(&PackageWish, &PackageSeen)], context: &Context<'_>) -> Option<Verdict> {
    if !context.has_joined() {
        return None;
    }
    let (package, version) = wanted.iter().find_map(|(wish, seen)| {
        let (package, version) = (&wish.package, seen.version.as_deref()?);
        let differs = OF_KUBERNETES.contains(&package.name.as_str()) && !matches(package, version);
        (differs && (seen.held || !is_stray_patch(version, context))).then_some((package, version))
    })?;
    let shall = package.version.as_deref().unwrap_or_default();
    let bare = |version: &str| version.split('-').next().unwrap_or_default().to_owned();
    let parsed = |version: &str| KubeVersion::of_package(version);
    let hint = match (parsed(version), parsed(shall)) {
        (Some(found), Some(wanted)) if found > wanted => {
            format!(
                "downgrades aren't possible: set `kubernetes` in the inventory to {found}, or continue an unfinished upgrade \
                 with `kbootstrap upgrade --to {found}`"
            )
        }
        _ => format!(
            "run `kbootstrap upgrade --to {}`, or set `kubernetes` in the inventory to {}",
            bare(shall),
            bare(version)
        ),
    };
    Some(op::refused(
        format!("can't change {} on a node that has joined: found {version}, wanted {shall}", package.name),
        hint,
    ))
}

fn apt_argument(package: &Package) -> String {
    match &package.version {
        Some(version) => format!("{}={version}", package.name),
        None => package.name.clone(),
    }
}

fn install_script(install: &[String], hold: &[&str]) -> String {
    let (packages, hold) = (install.join(" "), hold.join(" "));
    let script = shell::file(include_str!("packages/install.sh"), &[("kb_packages", &packages), ("kb_hold", &hold)]);
    apt::FUNCTIONS.to_owned() + &script
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::state::observe::CommandSeen,
        step::{
            apt::testing::Machine,
            testing::{World, change, kinds, reason, script},
        },
    };

    fn wish(name: &str, version: Option<&str>, hold: bool) -> PackageWish {
        let package = Package { name: name.into(), version: version.map(String::from) };
        PackageWish { package, hold, unless: None }
    }

    fn seen(version: &str, held: bool) -> PackageSeen {
        PackageSeen { version: Some(version.into()), held, broken: None }
    }

    fn verdict(world: &World, wishes: &[PackageWish]) -> Verdict {
        world.judge("w1", |context| judge(wishes, context))
    }

    #[test]
    fn missing_packages_are_installed_in_one_transaction() {
        let wishes = [wish("curl", None, false), wish("kubelet", Some("1.30.14-1.1"), true), wish("runc", None, true)];
        let mut world = World::bare();
        world.seen.packages.insert("curl".into(), seen("7.88", false));
        let all = change(verdict(&world, &wishes));
        assert_eq!(all.diff, ["+ kubelet (1.30.14-1.1)", "+ runc (any version)"]);
        assert_eq!((kinds(&all), all.disrupts.as_deref()), (vec!["apt.install"], None));
        assert!(script(&all, 0).contains("kb_packages='kubelet=1.30.14-1.1 runc'\nkb_hold='kubelet runc'\n"));
        world.seen.packages.insert("kubelet".into(), seen("1.30.14-1.1", true));
        world.seen.packages.insert("runc".into(), seen("1.1", false));
        let hold = change(verdict(&world, &wishes));
        assert!(installs(&Verdict::Change(all)) && !installs(&Verdict::Change(hold.clone())));
        assert_eq!((kinds(&hold), hold.diff), (vec!["apt.hold"], vec!["~ runc: held".to_owned()]));
        world.seen.packages.insert("runc".into(), seen("1.1", true));
        assert!(matches!(verdict(&world, &wishes), Verdict::Satisfied));
    }

    #[test]
    fn versions_match_exactly_or_by_prefix() {
        let mut world = World::bare();
        world.seen.packages.insert("containerd".into(), seen("1.7.27-1", false));
        assert!(matches!(verdict(&world, &[wish("containerd", Some("1.7.*"), false)]), Verdict::Satisfied));
        let other = change(verdict(&world, &[wish("containerd", Some("1.6.20~ds1"), false)]));
        assert_eq!(other.diff, ["~ containerd: 1.7.27-1 -> 1.6.20~ds1"]);
    }

    #[test]
    fn half_configured_packages_are_finished() {
        let mut world = World::bare();
        let broken = PackageSeen { broken: Some("half-configured".into()), ..PackageSeen::default() };
        world.seen.packages.insert("runc".into(), broken);
        let repair = change(verdict(&world, &[wish("runc", None, false)]));
        assert_eq!(repair.diff, ["~ runc: half-configured -> any version"]);
        assert!(script(&repair, 0).contains("dpkg --force-confdef --force-confold --configure -a"));
    }

    #[test]
    fn joined_node_needs_upgrade_for_another_version() {
        let mut world = World::live("w1");
        world.seen.packages.insert("kubelet".into(), seen("1.30.13-1.1", true));
        let why = reason(verdict(&world, &[wish("kubelet", Some("1.30.14-1.1"), true)]));
        assert_eq!(why, "can't change kubelet on a node that has joined: found 1.30.13-1.1, wanted 1.30.14-1.1");
        world.seen.packages.insert("containerd".into(), seen("1.6", true));
        let runtime = change(verdict(&world, &[wish("containerd", Some("1.7.*"), true)]));
        assert!(runtime.disrupts.is_some(), "restarting the runtime needs confirmation");
    }

    #[test]
    fn time_daemon_is_installed_only_if_there_is_none() {
        let wishes = [PackageWish { unless: Some(Unless::TimeKept), ..wish("chrony", None, false) }];
        let mut world = World::bare();
        assert_eq!(change(verdict(&world, &wishes)).diff, ["+ chrony (any version)"]);
        world.seen.facts.clock.daemon = Some("systemd-timesyncd".into());
        assert!(matches!(verdict(&world, &wishes), Verdict::Satisfied));
        world.seen.facts.clock.daemon = None;
        let hosts_clock = CommandSeen { code: 0, stdout: b"0\n".to_vec() };
        world.seen.commands.insert(":own-clock".into(), hosts_clock);
        assert!(matches!(verdict(&world, &wishes), Verdict::Satisfied), "in a container the clock is the host's");
    }

    #[test]
    fn installing_and_holding_wait_for_locks() {
        let machine = Machine::offering(&[("runc", "1.1", "")]);
        let mut world = World::bare();
        machine.run_locked(script(&change(verdict(&world, &[wish("runc", None, false)])), 0)).unwrap();
        world.seen.packages.insert("runc".into(), seen("1.1", false));
        machine.run_locked(script(&change(verdict(&world, &[wish("runc", None, true)])), 0)).unwrap();
        assert_eq!(machine.installed(), ["runc 1.1 hold"]);
    }

    #[test]
    fn any_revision_of_kubernetes_is_installed_and_stays() {
        let mut world = World::live("w1");
        let held = |package| PackageWish { package, hold: true, unless: None };
        let wishes: Vec<_> = crate::render::packages::kubernetes(&world.spec).into_iter().map(held).collect();
        let offered = [
            ("cri-tools", "1.30.1-1.1", ""),
            ("kubeadm", "1.30.14-2.1", ""),
            ("kubectl", "1.30.14-1.1", ""),
            ("kubelet", "1.30.14-3.1", ""),
            ("kubernetes-cni", "1.4.0-1.1", ""),
        ];
        let machine = Machine::offering(&[&offered[..], &[("kubelet", "1.30.15-1.1", "")]].concat());
        machine.run(script(&change(verdict(&world, &wishes)), 0)).unwrap();
        assert_eq!(machine.installed(), offered.map(|(name, version, _)| format!("{name} {version} hold")));
        world.seen.packages.extend(offered.map(|(name, version, _)| (name.to_owned(), seen(version, true))));
        assert!(matches!(verdict(&world, &wishes), Verdict::Satisfied));
    }

    /// Time daemons conflict with each other, and kbootstrap removes no packages.
    #[test]
    fn stopped_time_daemon_is_not_replaced() {
        let conflicts = "Provides: time-daemon\nConflicts: time-daemon\n";
        let machine = Machine::offering(&[
            ("chrony", "4", conflicts),
            ("socat", "1", ""),
            ("systemd-timesyncd", "255", conflicts),
        ]);
        machine.run("apt-get update && apt-get -y install systemd-timesyncd").unwrap();
        let chrony = PackageWish { unless: Some(Unless::TimeKept), ..wish("chrony", None, false) };
        let wishes = [wish("socat", None, false), chrony];
        assert!(reads(&wishes).contains(&Read::Package("systemd-timesyncd".into())));
        let mut world = World::bare();
        world.seen.packages.insert("systemd-timesyncd".into(), seen("255", false));
        machine.run(script(&change(verdict(&world, &wishes)), 0)).unwrap();
        assert_eq!(machine.installed(), ["socat 1", "systemd-timesyncd 255"]);
    }

    #[test]
    fn patch_that_apt_has_installed_goes_back() {
        let mut world = crate::step::testing::World::live("w1");
        let server =
            crate::model::state::live::PodSeen { image: "r/kube-apiserver:v1.30.14".into(), ..Default::default() };
        world.live_mut().static_pods.insert(("cp1".parse().unwrap(), "kube-apiserver".into()), server);
        let package = Package { name: "kubelet".into(), version: Some("1.30.14-*".into()) };
        let wishes = [PackageWish { package, hold: true, unless: None }];
        let mut goes_back = |version: &str, held| {
            world
                .seen
                .packages
                .insert("kubelet".into(), PackageSeen { version: Some(version.into()), held, broken: None });
            world.judge("w1", |context| judge(&wishes, context)).is_change()
        };
        assert!(goes_back("1.30.15-1.1", false));
        assert!(!goes_back("1.30.15-1.1", true), "an interrupted upgrade");
        assert!(!goes_back("1.31.0-1.1", false), "an older kubelet may not understand its files");
    }
}

//! A plan as a tree: every step of every node, and the diff of each change.

mod stages;

use std::fmt::Write;

use super::{Paint, indented, print::verbatim};
use crate::model::run::{
    op::{Keys, Late},
    plan::{Chain, Item, Notice, Owner, Plan, Verdict},
};
use crate::model::value::words::counted;

/// How much of a plan to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Every step, satisfied or not.
    All,
    /// Changes with their diffs, and what blocks the plan.
    Changes,
    /// Changes by name, for each stage. Only disruptions and what blocks the plan are shown in full.
    Summary,
}

/// Renders the whole plan. Marks: `=` satisfied, `~` change, `?` unknown, `!` refused, `·` checked during the run.
pub fn plan_tree(plan: &Plan, paint: Paint, detail: Detail) -> String {
    let mut text = if detail == Detail::Summary { stages::stages(plan, paint) } else { String::new() };
    let shown = |item: &&Item| match (detail, &item.verdict) {
        (Detail::All, _) | (_, Verdict::Refused(_) | Verdict::Unknown(_)) => true,
        (Detail::Changes, verdict) => !matches!(verdict, Verdict::Satisfied),
        (Detail::Summary, _) => false,
    };
    for chain in plan.chains.iter().filter(|chain| !chain.items.is_empty()) {
        if let Some(reason) = unanswered(chain) {
            writeln!(text, "{}", no_answer(chain, reason, plan, paint)).expect("writing to a String never fails");
            continue;
        }
        if detail == Detail::Summary && !chain.items.iter().any(|item| shown(&item)) {
            continue;
        }
        writeln!(text, "{}  {}", paint.bold(&chain.owner), paint.dim(counts(chain)))
            .expect("writing to a String never fails");
        for item in chain.items.iter().filter(shown) {
            tree_item(&mut text, item, plan, paint);
        }
    }
    let told = |notice: &&Notice| !plan.chains.iter().any(|chain| is_of(notice, chain));
    for notice in plan.notices.iter().filter(told) {
        writeln!(text, "{}", self::notice(notice, paint)).expect("writing to a String never fails");
    }
    text.push_str(&closing(plan, paint));
    text
}

/// A notice with its hint.
pub fn notice(notice: &Notice, paint: Paint) -> String {
    let whose = notice.node.as_ref().map(|node| format!("{node}: ")).unwrap_or_default();
    let hint = notice.hint.as_ref().map(|hint| format!("\n{hint}")).unwrap_or_default();
    format!("{} {whose}{}", paint.yellow("note:"), indented(&format!("{}{hint}", notice.text), 6))
}

fn counts(chain: &Chain) -> String {
    let count = |is: fn(&Verdict) -> bool| chain.items.iter().filter(|item| is(&item.verdict)).count();
    let satisfied = count(|verdict| matches!(verdict, Verdict::Satisfied));
    let changes = match count(Verdict::is_change) {
        0 => None,
        n => Some(counted(n, "change")),
    };
    let refused = match count(|verdict| matches!(verdict, Verdict::Refused(_))) {
        0 => None,
        n => Some(format!("{n} refused")),
    };
    let rest = (satisfied > 0 || changes.is_none() && refused.is_none()).then(|| format!("{satisfied} satisfied"));
    [changes, refused, rest].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// The reason why all steps of a chain are unknown, if they are.
fn unanswered(chain: &Chain) -> Option<&str> {
    let mut reasons = chain.items.iter().map(|item| match &item.verdict {
        Verdict::Unknown(reason) => Some(reason.as_str()),
        _ => None,
    });
    let first = reasons.next()??;
    reasons.all(|reason| reason == Some(first)).then_some(first)
}

/// Whether a notice only explains why this chain's node, or the cluster, didn't answer.
fn is_of(notice: &Notice, chain: &Chain) -> bool {
    unanswered(chain).is_some_and(|reason| notice.is_silence_of(&chain.owner, reason))
}

/// The line for a node that didn't answer, with a hint.
fn no_answer(chain: &Chain, reason: &str, plan: &Plan, paint: Paint) -> String {
    let owner = chain.owner.to_string();
    // Most reasons start with the node's name and address.
    let reason = match reason.strip_prefix(&format!("node {owner} ")) {
        Some(rest) => format!(" {rest}"),
        None => format!(": {reason}"),
    };
    let hint = plan.notices.iter().find(|notice| is_of(notice, chain)).and_then(|notice| notice.hint.as_deref());
    let hint = hint.map(|hint| format!("\n      {}", indented(hint, 6))).unwrap_or_default();
    format!("{}{}{hint}", paint.bold(owner), paint.yellow(indented(&reason, 6)))
}

fn tree_item(text: &mut String, item: &Item, plan: &Plan, paint: Paint) {
    let (mark, name) = match &item.verdict {
        Verdict::Satisfied => (paint.green("="), paint.dim(&item.step)),
        Verdict::Change(_) => (paint.yellow("~"), item.step.to_string()),
        Verdict::Probe(_) => (paint.dim("·"), item.step.to_string()),
        Verdict::Refused(_) => (paint.red("!"), paint.red(&item.step)),
        Verdict::Unknown(_) => (paint.yellow("?"), item.step.to_string()),
    };
    writeln!(text, "  {mark} {name}  {}", paint.dim(&item.title)).expect("writing to a String never fails");
    let mut line = |line: &str| writeln!(text, "      {}", indented(line, 6)).expect("writing to a String never fails");
    match &item.verdict {
        Verdict::Satisfied | Verdict::Unknown(_) => {}
        Verdict::Probe(ops) => {
            for op in ops {
                line(&format!("will be checked: {}", op.what));
            }
        }
        Verdict::Refused(refusal) => {
            line(&paint.red(&refusal.reason));
            line(&refusal.hint);
        }
        Verdict::Change(change) => {
            for diff in change.diff.iter().map(|diff| verbatim(diff)) {
                line(&match diff.chars().next() {
                    Some('+') => paint.green(diff),
                    Some('-' | '!') => paint.red(diff),
                    _ => diff.into_owned(),
                });
            }
            for op in &change.ops {
                line(&format!("→ {}", op.what));
            }
            for late in change.late() {
                line(&paint.dim(known_after(late, item, plan)));
            }
            if let Some(why) = &change.disrupts {
                line(&paint.yellow(format!("disrupts: {why}")));
            }
            for gate in &item.waits {
                line(&paint.dim(format!("waits for {gate}")));
            }
        }
    }
}

/// The name of a late input.
fn late_name(late: Late) -> &'static str {
    match late {
        Late::SharedPki => "the shared CAs and keys",
        Late::ClusterCa => "the cluster's CA",
        Late::Identity => "the cluster's identity",
        Late::EtcdMember | Late::NextEtcdMember => "the certificate of its etcd member",
        Late::Kubelet | Late::NextKubelet => "the certificate of its kubelet",
        Late::KubeletClient | Late::NextKubeletClient => "the credentials of its kubelet",
        Late::NextPki => "the new CAs",
        Late::BootstrapToken => "the bootstrap token",
        Late::CriDockerd => "cri-dockerd",
        Late::S3Key => "the key of the S3 account",
        Late::VolumeKeys => "the keys for backups of volumes",
        Late::RegistryLogins => "the logins of registries",
        Late::Encryption(Keys::Present) => "the encryption keys of Secrets",
        Late::Encryption(Keys::First | Keys::Next) => "the new key",
    }
}

/// Where a late input comes from: a step of this plan, or the running cluster.
fn known_after(late: Late, item: &Item, plan: &Plan) -> String {
    let name = late_name(late);
    if let Late::Encryption(Keys::First | Keys::Next) = late {
        return format!("{name}: created during the run, unless a control plane already has it");
    }
    let maker = match late {
        Late::SharedPki | Late::ClusterCa | Late::EtcdMember => "endpoint.pki",
        Late::Identity => "endpoint.identity",
        Late::NextEtcdMember | Late::Kubelet | Late::KubeletClient | Late::NextKubelet | Late::NextKubeletClient => {
            return format!("{name}: signed during the run");
        }
        Late::NextPki => return format!("{name}: read from a control plane or created during the run"),
        Late::BootstrapToken => "kubernetes.init",
        Late::S3Key | Late::VolumeKeys | Late::RegistryLogins | Late::CriDockerd => {
            return format!("{name}: read from this machine during the run");
        }
        Late::Encryption(_) => "endpoint.encryption",
    };
    let made = plan.items().find(|(_, other)| other.step.as_str() == maker && other.verdict.is_change());
    match made {
        Some((_, made)) if std::ptr::eq(made, item) => format!("{name}: created in this step"),
        Some((owner, made)) => format!("{name}: known after {} on {owner}", made.step),
        None => format!("{name}: read from a control plane during the run"),
    }
}

/// The last line: what the plan changes, and the digest for `up --expect`, which `.github/actions/plan` also reads.
fn closing(plan: &Plan, paint: Paint) -> String {
    let refusals = plan.refusals().count();
    if refusals > 0 {
        let things = if refusals == 1 { "1 problem blocks".to_owned() } else { format!("{refusals} problems block") };
        return paint.red(format!("{things} this plan. Nothing will run until that is fixed.\n"));
    }
    let changes = plan.items().filter(|(_, item)| item.verdict.is_change()).count();
    if changes == 0 {
        return format!("{}\n", nothing_to_change(plan));
    }
    let changing = nodes(plan).filter(|chain| chain.items.iter().any(|item| item.verdict.is_change())).count();
    let unknown = match (nodes(plan).count(), silent(plan)) {
        (_, 0) => String::new(),
        (all, silent) => format!(" {silent} of {all} nodes did not answer."),
    };
    let place = if changing == 0 { "in the cluster".to_owned() } else { format!("on {}", counted(changing, "node")) };
    let rejected = match plan.rejections() {
        0 => String::new(),
        count => paint.red(format!(" The API server rejects {}.", counted(count, "manifest"))),
    };
    format!("Plan: {} {place}.{unknown}{rejected} Digest {}\n", counted(changes, "change"), plan.digest())
}

/// The message for a plan without changes. It must not claim anything about nodes that didn't answer.
pub fn nothing_to_change(plan: &Plan) -> String {
    let unknown = plan.items().filter(|(_, item)| matches!(item.verdict, Verdict::Unknown(_))).count();
    match (nodes(plan).count(), silent(plan)) {
        (_, 0) if unknown == 0 => "Nothing to change.".to_owned(),
        (_, 0) => {
            format!("{unknown} of {} steps could not be checked; nothing else needs to change.", plan.items().count())
        }
        (all, silent) if silent == all => format!("Can't plan: {silent} of {all} nodes did not answer."),
        (all, silent) => format!("Nothing to change on the nodes that answered; {silent} of {all} did not."),
    }
}

fn nodes(plan: &Plan) -> impl Iterator<Item = &Chain> {
    plan.chains.iter().filter(|chain| chain.owner != Owner::Cluster)
}

/// How many nodes didn't answer.
fn silent(plan: &Plan) -> usize {
    nodes(plan).filter(|chain| unanswered(chain).is_some()).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        model::{
            run::{
                plan::{Change, Refusal},
                step::StepId,
            },
            spec::node::{NodeSpec, Role},
            state::{live::Cluster, observe::Observation},
        },
        plan::{Input, build, expand},
        playbook,
        step::testing,
    };

    fn item(step: &str, verdict: Verdict) -> Item {
        Item::new(StepId::new(step), format!("title of {step}"), verdict)
    }

    fn change(disrupts: Option<&str>) -> Verdict {
        let diff = vec!["- old".to_owned(), "+ new".to_owned()];
        Verdict::Change(Change { diff, ops: vec![], disrupts: disrupts.map(str::to_owned) })
    }

    fn node(name: &str, items: Vec<Item>) -> Chain {
        Chain { owner: Owner::Node(name.parse().unwrap()), items }
    }

    fn silent_node(name: &str) -> Chain {
        let reason = format!("node {name} (10.0.0.9:22): can't connect: refused");
        node(name, ["os.hosts", "os.swap"].map(|step| item(step, Verdict::Unknown(reason.clone()))).into())
    }

    fn shown(chains: Vec<Chain>, notices: Vec<Notice>, detail: Detail) -> String {
        plan_tree(&Plan { chains, notices, ..Plan::default() }, Paint { colour: false }, detail)
    }

    #[test]
    fn summary_groups_equal_machines() {
        let bare = |name| {
            let steps = ["os.hosts", "os.swap", "packages.install"].map(|step| item(step, change(None)));
            node(name, [item("preflight.os", Verdict::Satisfied)].into_iter().chain(steps).collect())
        };
        let mut member = bare("cp2");
        member.items.push(item("kubernetes.kubelet-config", change(Some("kubelet restarts"))));
        let refusal = Refusal::new("it is called vm", "hostnamectl set-hostname w3");
        let refused = node("w3", vec![item("preflight.hostname", Verdict::Refused(refusal))]);
        insta::assert_snapshot!(shown(vec![bare("w1"), member, bare("w2"), refused], vec![], Detail::Summary));
    }

    #[test]
    fn changes_in_the_api_are_not_on_nodes() {
        let cluster = Chain { owner: Owner::Cluster, items: vec![item("cluster.network", change(None))] };
        let text = shown(vec![cluster], vec![], Detail::All);
        assert!(text.contains("Plan: 1 change in the cluster. Digest "), "{text}");
    }

    #[test]
    fn a_new_cluster_fits_on_a_screen() {
        let mut spec = testing::spec();
        spec.nodes.push(NodeSpec::new("w2".parse().unwrap(), "10.0.0.22".parse().unwrap(), Role::Worker));
        let playbook = playbook::builtin();
        let steps = spec.nodes.iter().map(|node| (node.name.clone(), expand::node_steps(&playbook, &spec, node)));
        let bare = |node: &NodeSpec| (node.name.clone(), Observation::Seen(Box::default()));
        let mut plan = build(&Input {
            spec: &spec,
            steps: &steps.collect(),
            cluster_steps: &expand::cluster_steps(&playbook, &spec),
            observations: &spec.nodes.iter().map(bare).collect(),
            cluster: &Cluster::Absent,
        });
        // The preflight checks refuse machines without any facts.
        plan.chains.iter_mut().for_each(|chain| chain.items.retain(|item| item.verdict.is_change()));
        let text = plan_tree(&plan, Paint { colour: false }, Detail::Summary);
        assert!(text.contains("kubernetes  ") && text.lines().count() <= 20, "{text}");
    }

    /// An unknown node is neither absent nor satisfied.
    #[test]
    fn unreachable_node_is_one_line_and_never_satisfied() {
        let notice = |name: &str| Notice {
            node: Some(name.parse().unwrap()),
            text: format!("node {name} (10.0.0.9:22): can't connect: refused"),
            hint: Some("is sshd running there?".into()),
        };
        let none = shown(vec![silent_node("cp1"), silent_node("w1")], vec![notice("cp1"), notice("w1")], Detail::All);
        insta::assert_snapshot!(none);
        let fine = node("w2", vec![item("os.swap", Verdict::Satisfied)]);
        let some = shown(vec![silent_node("cp1"), fine.clone()], vec![], Detail::All);
        assert!(some.ends_with("Nothing to change on the nodes that answered; 1 of 2 did not.\n"), "{some}");
        let half = node("w1", vec![item("os.swap", Verdict::Satisfied), item("x", Verdict::Unknown("no API".into()))]);
        let half = shown(vec![half], vec![], Detail::All);
        assert!(half.ends_with("1 of 2 steps could not be checked; nothing else needs to change.\n"), "{half}");
        assert!(shown(vec![fine], vec![], Detail::All).ends_with("\nNothing to change.\n"));
    }

    /// Text from a node can't produce a line that looks like kbootstrap's own.
    #[test]
    fn newlines_in_text_from_nodes_stay_below_their_step() {
        let refusal = Refusal::new("bad\nNothing to change.", "look");
        let text = shown(vec![node("w1", vec![item("os.swap", Verdict::Refused(refusal))])], vec![], Detail::All);
        assert!(text.contains("\n      Nothing to change.\n"), "{text}");
    }
}

//! Components of the platform and the user's own manifests, set by set: objects that are new or differ. What left its set is
//! deleted only with `up --prune`.

use std::sync::LazyLock;

use serde_json::Value;

use super::{changed, network};
use crate::{
    model::{
        kubernetes::{subset::Difference, version::KubeVersion},
        platform::manifest::{LiveSets, Manifest, Phase, SetChange, State, UserSet},
        run::{
            op::{ClusterOp, Finding, Op},
            plan::{Change, Notice, Verdict},
        },
        spec::cluster::ClusterSpec,
        state::live::Live,
    },
    render,
    step::op,
};

/// Time limit for one set: its images are pulled, and its pods start.
const LIMIT_S: u32 = 600;
/// kbootstrap's own network has no webhooks to wait for.
const OWN_LIMIT_S: u32 = 120;

/// Fields that may contain passwords under any name. The last one is an annotation with a copy of the whole object.
const PRIVATE: [&str; 5] = ["binaryData", "data", "env", "stringData", "io/last-applied-configuration"];

/// Applies the pod network: kbootstrap's, or the user's. Waiting for the user's, pruning it and reporting rejected manifests is left
/// to [`judge`]: a failure here would stop all repairs of the cluster, and its pods may need nodes that haven't joined yet.
pub fn judge_network(spec: &ClusterSpec, live: Option<&Live>) -> Verdict {
    let own = network::sets(spec);
    let states = network::states(&own, live);
    let (sets, mut changes) = match spec.sets.as_deref() {
        Some(sets) if own.is_empty() => (sets, Changes::new(live)),
        _ => (&own[..], Changes { there: &states, kind: "cluster.apply", limit_s: OWN_LIMIT_S, ..Changes::new(live) }),
    };
    for set in sets {
        let there = changes.there;
        let (lines, applied) =
            compare(set.objects.iter().filter(|it| is_early(set, it, there)), there, &mut changes.disrupts);
        if !lines.is_empty() {
            changes.add(lines, "apply", SetChange { finishes: false, ..change_of(set, &applied) }, 0);
        }
    }
    changes.verdict()
}

pub fn judge(spec: &ClusterSpec, live: Option<&Live>) -> Verdict {
    let Some(sets) = spec.sets.as_deref() else { return Verdict::Satisfied };
    let mut changes = Changes::new(live);
    let there = changes.there;
    let gone = |set: &str| there.left.get(set).filter(|_| spec.prune).cloned().unwrap_or_default();
    for set in sets {
        let (early, late): (Vec<&Manifest>, Vec<&Manifest>) =
            set.objects.iter().partition(|it| is_early(set, it, there));
        let (too_new, late): (Vec<&Manifest>, Vec<&Manifest>) =
            late.into_iter().partition(|manifest| live.is_some_and(|live| waits_for_upgrade(manifest, spec, live)));
        let rejected = late.iter().filter(|it| is_rejected(it, there)).count();
        let (mut lines, mut applied) = compare(late, there, &mut changes.disrupts);
        for Manifest { name, object, .. } in too_new {
            lines.push(format!("~ {name}: the running version rejects it, so it's checked after the upgrade"));
            applied.push(object.clone());
        }
        let change = SetChange { gone: gone(set.name.as_str()), ..change_of(set, &applied) };
        // A component may have only steps on hosts. Then it has no record.
        let is_finished = set.objects.is_empty() || there.finished.contains(set.name.as_str());
        if !compare(early, there, &mut Vec::new()).0.is_empty() {
            lines.push("~ its workloads become ready".to_owned());
        } else if lines.is_empty() && change.gone.is_empty() && !is_finished {
            lines.push("~ the last run didn't finish, or the set didn't become ready".to_owned());
        }
        changes.add(lines, if set.phase == Phase::PodNetwork { "finish" } else { "apply" }, change, rejected);
    }
    let names: Vec<String> = sets.iter().map(|set| set.name.to_string()).collect();
    for set in there.left.keys().filter(|set| !names.contains(set)) {
        // Any other set may be its replacement.
        let change = SetChange {
            set: set.clone(),
            gone: gone(set),
            needs: names.clone(),
            finishes: true,
            ..SetChange::default()
        };
        changes.add(Vec::new(), "remove", change, 0);
    }
    changes.verdict()
}

fn is_rejected(manifest: &Manifest, there: &LiveSets) -> bool {
    matches!(there.states.get(&manifest.name), Some(State::Rejected(_)))
}

/// A definition may have rules that only the inventory's version of Kubernetes knows, as that of TLSRoute has after 1.30. Sets are
/// applied after an upgrade, so the answer of the old API server doesn't count.
fn waits_for_upgrade(manifest: &Manifest, spec: &ClusterSpec, live: &Live) -> bool {
    manifest.name.kind == "CustomResourceDefinition"
        && is_rejected(manifest, &live.sets)
        && live.version.parse::<KubeVersion>().is_ok_and(|running| running.minor() < spec.kubernetes().minor())
}

/// Whether [`judge_network`] applies it.
fn is_early(set: &UserSet, manifest: &Manifest, there: &LiveSets) -> bool {
    set.phase == Phase::PodNetwork && !is_rejected(manifest, there)
}

fn change_of(set: &UserSet, applied: &[Value]) -> SetChange {
    let marked = set.objects.iter().filter(|manifest| manifest.is_marked());
    SetChange {
        set: set.name.to_string(),
        yaml: render::documents(applied),
        objects: marked.map(|manifest| (manifest.name.clone(), manifest.digest().to_owned())).collect(),
        gone: Vec::new(),
        needs: set.needs.iter().map(ToString::to_string).collect(),
        finishes: true,
    }
}

/// The changes of one step, with an op for each set.
struct Changes<'a> {
    there: &'a LiveSets,
    /// Of its ops.
    kind: &'static str,
    limit_s: u32,
    diff: Vec<String>,
    disrupts: Vec<String>,
    ops: Vec<Op>,
}

impl<'a> Changes<'a> {
    fn new(live: Option<&'a Live>) -> Self {
        static NOTHING: LazyLock<LiveSets> = LazyLock::new(LiveSets::default);
        Self {
            there: live.map_or(&NOTHING, |live| &live.sets),
            kind: "cluster.manifests",
            limit_s: LIMIT_S,
            diff: Vec::new(),
            disrupts: Vec::new(),
            ops: Vec::new(),
        }
    }

    /// Adds a set, unless nothing changes in it.
    fn add(&mut self, mut lines: Vec<String>, verb: &str, change: SetChange, rejected: usize) {
        lines.extend(change.gone.iter().map(|name| format!("- {name}")));
        if lines.is_empty() {
            return;
        }
        self.disrupts.extend(change.gone.iter().map(|name| format!("deletes {name}")));
        self.diff.push(format!("{}:", change.set));
        self.diff.extend(lines);
        let finding = if rejected == 0 { Finding::Differences } else { Finding::Rejected(rejected) };
        let what = format!("{verb} {}", change.set);
        self.ops.push(op::cluster(self.kind, what, ClusterOp::ApplySet(change), self.limit_s).found(finding));
    }

    fn verdict(self) -> Verdict {
        let Self { diff, disrupts, ops, .. } = self;
        let disrupts = (!disrupts.is_empty()).then(|| disrupts.join("\n"));
        if ops.is_empty() { Verdict::Satisfied } else { Verdict::Change(Change { diff, ops, disrupts }) }
    }
}

/// What applying these manifests changes, with the objects to apply.
fn compare<'a>(
    manifests: impl IntoIterator<Item = &'a Manifest>,
    there: &LiveSets,
    disrupts: &mut Vec<String>,
) -> (Vec<String>, Vec<Value>) {
    let (mut lines, mut applied) = (Vec::new(), Vec::new());
    for manifest @ Manifest { name, object, place } in manifests {
        let is_private = if manifest.is_marked() { is_private } else { |_: &Difference| false };
        match there.states.get(name) {
            Some(State::Same | State::Owned(_) | State::Unknown) => continue,
            None | Some(State::Absent) => lines.push(format!("+ {name}")),
            // It's applied nevertheless: the repairs of the cluster come first, and the run reports the error at its end.
            Some(State::Rejected(why)) => lines.push(format!("! {place}: {why}")),
            Some(State::Differs(differences)) if differences.is_empty() => {
                lines.push(format!("~ {name}: empty fields, or the order of a list"));
            }
            Some(State::Differs(differences)) => lines.extend(changed(name, differences, is_private)),
            Some(State::Foreign(differences)) => {
                lines.extend(changed(name, differences, is_private));
                disrupts.push(format!("takes over {name}, which kbootstrap didn't create"));
            }
        }
        applied.push(object.clone());
    }
    (lines, applied)
}

/// Whether a difference may contain a password.
fn is_private(difference: &Difference) -> bool {
    let Difference { path, wanted, found } = difference;
    let has_objects = |value: &Value| value.as_array().is_some_and(|list| list.iter().any(Value::is_object));
    path.split(['.', '[', ']']).any(|part| PRIVATE.contains(&part)) || wanted.iter().chain(found).any(has_objects)
}

/// What `up` leaves alone.
pub fn notices(spec: &ClusterSpec, live: &Live) -> Vec<Notice> {
    let notice = |text: String, hint: &str| Notice { node: None, text, hint: Some(hint.to_owned()) };
    let mut notices = Vec::new();
    let left: Vec<String> = live.sets.left.values().flatten().map(ToString::to_string).collect();
    if !left.is_empty() && !spec.prune {
        let text = format!("no longer in the manifests: {}", left.join(", "));
        notices.push(notice(text, "to delete them: `kbootstrap up --prune`"));
    }
    let owned = live.sets.states.iter().filter_map(|(name, state)| match state {
        State::Owned(tool) => Some(format!("{name} ({tool})")),
        _ => None,
    });
    let owned: Vec<String> = owned.collect();
    if !owned.is_empty() {
        let text = format!("managed by other tools, so `up` leaves them alone: {}", owned.join(", "));
        let hint = "remove them from your manifests or [platform]. To take them over, remove them from the other tool, \
                    and then the annotation or label that it left on them";
        notices.push(notice(text, hint));
    }
    if !live.sets.unknown.is_empty() {
        let why: Vec<&str> = live.sets.unknown.iter().map(String::as_str).collect();
        let text = format!("can't compare some objects with their manifests:\n{}", why.join("\n"));
        notices.push(notice(text, "`up` leaves these objects alone"));
    }
    notices
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        model::{kubernetes::subset::differences, platform::manifest::Place, run::op::Work, state::live::ObjectRef},
        step::testing,
    };

    fn object(kind: &str, name: &str) -> Value {
        let api_version = if kind == "Deployment" { "apps/v1" } else { "v1" };
        json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}})
    }

    fn set(objects: &[Value]) -> UserSet {
        let name = "shop".parse().unwrap();
        let manifest = |(line, object): (usize, &Value)| {
            let place = Place { file: "shop.yaml".into(), line };
            Manifest::new(&name, ObjectRef::of(object).unwrap(), object.clone(), place)
        };
        let objects = (1..).zip(objects).map(manifest).collect();
        UserSet { name, phase: Phase::Workloads, needs: Vec::new(), objects }
    }

    /// A cluster with this set, as after a successful run.
    fn applied(set: &UserSet) -> Live {
        let mut live = Live::default();
        live.sets.finished.insert("shop".into());
        live.sets.states = set.objects.iter().map(|manifest| (manifest.name.clone(), State::Same)).collect();
        live
    }

    fn judged(sets: Vec<UserSet>, live: Option<&Live>, prune: bool) -> Verdict {
        let mut spec = testing::spec();
        (spec.sets, spec.prune) = (Some(sets.into()), prune);
        judge(&spec, live)
    }

    /// The change, and its only op.
    fn planned(sets: Vec<UserSet>, live: &Live, prune: bool) -> (Change, SetChange) {
        let change = testing::change(judged(sets, Some(live), prune));
        assert_eq!(change.ops.len(), 1, "{change:?}");
        let Work::Cluster(ClusterOp::ApplySet(set)) = change.ops[0].work.clone() else { panic!("{change:?}") };
        (change, set)
    }

    #[test]
    fn a_definition_that_the_old_version_rejects_does_not_fail_the_plan_of_an_upgrade() {
        let shop = set(&[object("CustomResourceDefinition", "routes")]);
        let mut live = applied(&shop);
        live.sets.states.insert(shop.objects[0].name.clone(), State::Rejected("unknown function".to_owned()));
        let wanted = testing::spec().kubernetes().minor();
        for (running, finding) in [(wanted - 1, Finding::Differences), (wanted, Finding::Rejected(1))] {
            live.version = format!("v1.{running}.3");
            let (change, op) = planned(vec![shop.clone()], &live, false);
            assert_eq!(change.ops[0].finding, finding);
            assert!(op.yaml.contains("name: routes"), "{}", op.yaml);
        }
    }

    #[test]
    fn set_without_objects_needs_no_record() {
        assert!(matches!(judged(vec![set(&[])], Some(&Live::default()), false), Verdict::Satisfied));
    }

    #[test]
    fn new_cluster_gets_all_objects_and_equal_one_none() {
        let shop = set(&[object("ConfigMap", "a"), object("Deployment", "web")]);
        let change = testing::change(judged(vec![shop.clone()], None, false));
        assert_eq!(change.diff, ["shop:", "+ ConfigMap/shop/a", "+ Deployment/shop/web"]);
        assert!(matches!(judged(vec![shop.clone()], Some(&applied(&shop)), false), Verdict::Satisfied));
        assert!(matches!(judged(vec![], Some(&Live::default()), true), Verdict::Satisfied));
        assert!(matches!(judge(&testing::spec(), Some(&applied(&shop))), Verdict::Satisfied), "another command");
    }

    #[test]
    fn only_what_differs_is_applied_and_secrets_are_not_shown() {
        let shop = set(&[object("ConfigMap", "a"), object("Deployment", "web"), object("Secret", "key")]);
        let mut live = applied(&shop);
        let names: Vec<ObjectRef> = shop.objects.iter().map(|manifest| manifest.name.clone()).collect();
        let mut differs = |at: usize, wanted: Value, found: Value| {
            live.sets.states.insert(names[at].clone(), State::Differs(differences(&wanted, &found)));
        };
        let web = |value: &str| json!({"env": [{"name": "DB_PASS", "value": value}], "replicas": value.len()});
        differs(1, web("hunter2"), web("old"));
        differs(2, json!({"immutable": true}), json!({}));
        let (change, op) = planned(vec![shop], &live, false);
        let wanted = [
            "shop:",
            "~ Deployment/shop/web env[DB_PASS].value: another value",
            "~ Deployment/shop/web replicas: found 3, wanted 7",
            "~ Secret/shop/key immutable: another value",
        ];
        assert_eq!(change.diff, wanted);
        assert_eq!(change.disrupts, None);
        assert!(!op.yaml.contains("ConfigMap") && op.yaml.contains("Deployment"), "{}", op.yaml);
        assert_eq!((op.objects.len(), op.gone), (3, vec![]));
    }

    #[test]
    fn fields_that_may_hold_passwords_are_private() {
        let is_private = |manifest: Value| is_private(&differences(&manifest, &json!({}))[0]);
        assert!(is_private(json!({"data": "hunter2"})));
        assert!(is_private(json!({"containers": [{"env": [{"name": "A", "value": "hunter2"}]}]})));
        assert!(is_private(json!({"kubectl.kubernetes.io/last-applied-configuration": "hunter2"})));
        assert!(!is_private(json!({"args": ["--port=80"]})));
    }

    #[test]
    fn objects_are_deleted_only_with_prune() {
        let shop = set(&[object("ConfigMap", "a")]);
        let mut live = applied(&shop);
        let left = |names: [&str; 2]| names.map(|name| ObjectRef::of(&object("ConfigMap", name)).unwrap()).to_vec();
        live.sets.left = [("old".to_owned(), left(["c", "d"])), ("shop".to_owned(), left(["b", "e"]))].into();
        assert!(matches!(judged(vec![shop.clone()], Some(&live), false), Verdict::Satisfied));
        let mut spec = testing::spec();
        let shown = notices(&spec, &live);
        assert_eq!(shown.len(), 1);
        assert!(shown[0].text.ends_with(": ConfigMap/shop/c, ConfigMap/shop/d, ConfigMap/shop/b, ConfigMap/shop/e"));
        spec.prune = true;
        assert!(notices(&spec, &live).is_empty());

        let change = testing::change(judged(vec![shop.clone()], Some(&live), true));
        let wanted =
            ["shop:", "- ConfigMap/shop/b", "- ConfigMap/shop/e", "old:", "- ConfigMap/shop/c", "- ConfigMap/shop/d"];
        assert_eq!(change.diff, wanted);
        let question = change.disrupts.unwrap();
        assert!(["b", "c", "d", "e"].iter().all(|name| question.contains(&format!("deletes ConfigMap/shop/{name}"))));
        live.sets.left.remove("old");
        let (_, op) = planned(vec![shop], &live, true);
        assert_eq!((op.yaml.as_str(), op.objects.len(), op.gone.len()), ("", 1, 2));
    }

    #[test]
    fn interrupted_apply_is_completed() {
        let shop = set(&[object("Deployment", "web")]);
        let mut live = applied(&shop);
        live.sets.finished.clear();
        assert!(planned(vec![shop], &live, false).0.diff[1].contains("didn't finish"));
    }

    #[test]
    fn objects_of_others_need_confirmation() {
        let shop = set(&[object("ConfigMap", "coredns")]);
        let mut live = applied(&shop);
        let label = differences(&json!({"labels": {"kbootstrap/manifests": "shop"}}), &json!({"labels": {}}));
        live.sets.states.insert(shop.objects[0].name.clone(), State::Foreign(label));
        let (change, _) = planned(vec![shop], &live, false);
        assert!(change.disrupts.unwrap().starts_with("takes over ConfigMap/shop/coredns"));
    }

    #[test]
    fn objects_of_other_tools_are_left_alone() {
        let shop = set(&[object("ConfigMap", "a")]);
        let mut live = applied(&shop);
        live.sets.states.insert(shop.objects[0].name.clone(), State::Owned("Helm"));
        assert!(matches!(judged(vec![shop], Some(&live), false), Verdict::Satisfied));
        assert!(notices(&testing::spec(), &live)[0].text.ends_with(": ConfigMap/shop/a (Helm)"));
    }

    #[test]
    fn pod_network_is_applied_early_and_all_that_can_fail_comes_last() {
        let network =
            UserSet { phase: Phase::PodNetwork, ..set(&[object("ConfigMap", "a"), object("ConfigMap", "b")]) };
        let mut live = applied(&network);
        live.sets.states.insert(network.objects[0].name.clone(), State::Absent);
        live.sets.states.insert(network.objects[1].name.clone(), State::Rejected("no".into()));
        live.sets.left.insert("shop".into(), vec![ObjectRef::of(&object("ConfigMap", "c")).unwrap()]);
        let mut spec = testing::spec();
        spec.network.kind = crate::model::spec::cluster::NetworkKind::None;
        spec.sets = Some([network.clone()].into());
        let early = testing::change(judge_network(&spec, Some(&live)));
        assert_eq!(early.diff, ["shop:", "+ ConfigMap/shop/a"]);
        assert!(matches!(&early.ops[0].work, Work::Cluster(ClusterOp::ApplySet(SetChange { finishes: false, .. }))));
        let (late, op) = planned(vec![network], &live, true);
        assert_eq!(late.diff, ["shop:", "! shop.yaml:2: no", "~ its workloads become ready", "- ConfigMap/shop/c"]);
        assert!(op.finishes && !op.yaml.contains("name: a"));
    }

    /// Repairs of the cluster must not wait until somebody has corrected a manifest.
    #[test]
    fn rejected_manifest_does_not_block_the_plan() {
        let shop = set(&[object("ConfigMap", "a"), object("ConfigMap", "b"), object("ConfigMap", "c")]);
        let mut live = applied(&shop);
        let name = |at: usize| shop.objects[at].name.clone();
        live.sets.states.insert(name(0), State::Unknown);
        live.sets.states.insert(name(1), State::Rejected("data is immutable".into()));
        live.sets.states.insert(name(2), State::Differs(vec![]));
        live.sets.unknown.insert("its webhook doesn't answer".into());
        let (change, op) = planned(vec![shop.clone()], &live, false);
        let wanted =
            ["shop:", "! shop.yaml:2: data is immutable", "~ ConfigMap/shop/c: empty fields, or the order of a list"];
        assert_eq!(change.diff, wanted);
        assert_eq!(change.disrupts, None);
        assert!(!op.yaml.contains("name: a"), "what is unknown is left alone: {}", op.yaml);
        assert!(notices(&testing::spec(), &live)[0].text.ends_with("\nits webhook doesn't answer"));
    }
}

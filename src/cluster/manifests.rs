//! Components of the platform and the user's own manifests, set by set: objects that are new or differ. What left its set is
//! deleted only with `up --prune`.

use serde_json::Value;

use super::changed;
use crate::{
    model::{
        cluster::ClusterSpec,
        live::Live,
        manifest::{LiveSets, Manifest, Phase, SetChange, State},
        op::{ClusterOp, Finding},
        plan::{Change, Notice, Verdict},
        subset::Difference,
    },
    render,
    step::op,
};

/// Time limit for one set: its images are pulled, and its pods start.
const LIMIT_S: u32 = 600;

/// Fields that may contain passwords under any name. The last one is an annotation with a copy of the whole object.
const PRIVATE: [&str; 5] = ["binaryData", "data", "env", "stringData", "io/last-applied-configuration"];

/// Judges the sets of one phase. Those that have left the inventory are deleted in the last one.
pub fn judge(spec: &ClusterSpec, live: Option<&Live>, phase: Phase) -> Verdict {
    let Some(sets) = &spec.sets else { return Verdict::Satisfied };
    let nothing = LiveSets::default();
    let there = live.map_or(&nothing, |live| &live.sets);
    let none: &[Manifest] = &[];
    let is_wanted = |name: &str| sets.iter().any(|set| set.name.as_str() == name);
    let ended = there
        .left
        .keys()
        .filter(|name| phase == Phase::Workloads && !is_wanted(name))
        .map(|name| (name.as_str(), none));
    let all = sets
        .iter()
        .filter(|set| set.phase == phase)
        .map(|set| (set.name.as_str(), set.objects.as_slice()))
        .chain(ended);
    let (mut diff, mut disrupts, mut ops) = (Vec::new(), Vec::new(), Vec::new());
    for (set, manifests) in all {
        let (mut lines, applied) = compare(manifests, there, &mut disrupts);
        let gone = there.left.get(set).filter(|_| spec.prune).cloned().unwrap_or_default();
        lines.extend(gone.iter().map(|name| format!("- {name}")));
        disrupts.extend(gone.iter().map(|name| format!("deletes {name}")));
        if lines.is_empty() {
            if manifests.is_empty() || there.finished.contains(set) {
                continue;
            }
            lines.push("~ the last run didn't finish, or the set didn't become ready".to_owned());
        }
        diff.push(format!("{set}:"));
        diff.extend(lines);
        let objects = manifests.iter().map(|manifest| (manifest.name.clone(), manifest.digest().to_owned())).collect();
        let call =
            ClusterOp::ApplySet(SetChange { set: set.to_owned(), yaml: render::documents(&applied), objects, gone });
        let what = if manifests.is_empty() { "remove" } else { "apply" };
        let is_rejected = |manifest: &&Manifest| matches!(there.states.get(&manifest.name), Some(State::Rejected(_)));
        let finding = match manifests.iter().filter(is_rejected).count() {
            0 => Finding::Differences,
            count => Finding::Rejected(count),
        };
        ops.push(op::cluster("cluster.manifests", format!("{what} {set}"), call, LIMIT_S).found(finding));
    }
    if ops.is_empty() {
        return Verdict::Satisfied;
    }
    let disrupts = (!disrupts.is_empty()).then(|| disrupts.join("\n"));
    Verdict::Change(Change { diff, ops, disrupts })
}

/// What applying these manifests changes, with the objects to apply.
fn compare(manifests: &[Manifest], there: &LiveSets, disrupts: &mut Vec<String>) -> (Vec<String>, Vec<Value>) {
    let (mut lines, mut applied) = (Vec::new(), Vec::new());
    for Manifest { name, object, place } in manifests {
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
        model::{
            live::ObjectRef,
            manifest::{Place, UserSet},
            op::Work,
            subset::differences,
        },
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
        UserSet { name, phase: Phase::Workloads, objects }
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
        (spec.sets, spec.prune) = (Some(sets), prune);
        judge(&spec, live, Phase::Workloads)
    }

    /// The change, and its only op.
    fn planned(sets: Vec<UserSet>, live: &Live, prune: bool) -> (Change, SetChange) {
        let change = testing::change(judged(sets, Some(live), prune));
        assert_eq!(change.ops.len(), 1, "{change:?}");
        let Work::Cluster(ClusterOp::ApplySet(set)) = change.ops[0].work.clone() else { panic!("{change:?}") };
        (change, set)
    }

    #[test]
    fn new_cluster_gets_all_objects_and_equal_one_none() {
        let shop = set(&[object("ConfigMap", "a"), object("Deployment", "web")]);
        let change = testing::change(judged(vec![shop.clone()], None, false));
        assert_eq!(change.diff, ["shop:", "+ ConfigMap/shop/a", "+ Deployment/shop/web"]);
        assert!(matches!(judged(vec![shop.clone()], Some(&applied(&shop)), false), Verdict::Satisfied));
        assert!(matches!(judged(vec![], Some(&Live::default()), true), Verdict::Satisfied));
        assert!(
            matches!(judge(&testing::spec(), Some(&applied(&shop)), Phase::Workloads), Verdict::Satisfied),
            "another command"
        );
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
    fn each_set_is_judged_in_its_phase_and_deleted_in_the_last() {
        let mut live = Live::default();
        live.sets.left.insert("old".into(), vec![ObjectRef::of(&object("ConfigMap", "b")).unwrap()]);
        let mut spec = testing::spec();
        (spec.sets, spec.prune) =
            (Some(vec![UserSet { phase: Phase::PodNetwork, ..set(&[object("ConfigMap", "a")]) }]), true);
        let diff = |phase| testing::change(judge(&spec, Some(&live), phase)).diff;
        assert_eq!(diff(Phase::PodNetwork), ["shop:", "+ ConfigMap/shop/a"]);
        assert_eq!(diff(Phase::Workloads), ["old:", "- ConfigMap/shop/b"]);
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

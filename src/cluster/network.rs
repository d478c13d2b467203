//! kbootstrap's own pod network and policy controller, as sets of manifests.
//!
//! Unlike other sets, every command repairs these. So they have no record and no marks, which only `up` could compare and prune.

use serde_json::Value;

use crate::{
    model::{
        kubernetes::subset::differences,
        platform::manifest::{LiveSets, Manifest, Phase, Place, State, UserSet},
        spec::cluster::ClusterSpec,
        state::live::{Live, ObjectRef},
    },
    render::network::manifests,
};

pub fn objects(spec: &ClusterSpec) -> Vec<Value> {
    manifests(spec).into_iter().flat_map(|set| set.objects).collect()
}

/// Each needs those before it.
pub fn sets(spec: &ClusterSpec) -> Vec<UserSet> {
    let mut sets: Vec<UserSet> = Vec::new();
    for set in manifests(spec) {
        let place = Place { file: set.name.to_owned(), line: 0 };
        let manifest = |object| Some(Manifest { name: ObjectRef::of(&object)?, object, place: place.clone() });
        sets.push(UserSet {
            name: set.name.parse().expect("a constant"),
            phase: Phase::PodNetwork,
            needs: sets.iter().map(|earlier| earlier.name.clone()).collect(),
            objects: set.objects.into_iter().filter_map(manifest).collect(),
        });
    }
    sets
}

/// How the objects that were read from the cluster compare with these sets.
pub fn states(sets: &[UserSet], live: Option<&Live>) -> LiveSets {
    let state = |Manifest { name, object, .. }: &Manifest| {
        let found = differences(object, live?.objects.get(name)?.as_ref()?);
        Some((name.clone(), if found.is_empty() { State::Same } else { State::Differs(found) }))
    };
    LiveSets { states: sets.iter().flat_map(|set| &set.objects).filter_map(state).collect(), ..LiveSets::default() }
}

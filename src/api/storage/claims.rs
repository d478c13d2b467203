//! The claims of a cluster, each with the place of its data.

use std::collections::BTreeMap;

use ::kube::{Api, Client};
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};

use crate::api::{KubeError, state::view::each};
use crate::model::storage::volume::{Backing, Claim, Claims, PROVISIONER, Terms, Volume};

pub(in crate::api) const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";

/// All claims, and those that don't exist yet but have a volume waiting for them.
///
/// # Errors
/// Any failed API call.
pub async fn claims(client: &Client) -> Result<Claims, KubeError> {
    // Claims first: a volume exists before its claim names it.
    let mut named = Vec::new();
    each(&Api::<PersistentVolumeClaim>::all(client.clone()), "read claims", |it| {
        let claim = claim(it.metadata.namespace.as_ref(), it.metadata.name.as_ref());
        named.extend(claim.map(|claim| (claim, it.spec.and_then(|spec| spec.volume_name))));
    })
    .await?;
    let (mut volumes, mut all) = (BTreeMap::new(), Claims::new());
    each(&Api::<PersistentVolume>::all(client.clone()), "read persistent volumes", |it| {
        let backing = local(&it).map_or(Backing::Other, Backing::Local);
        let waits = it.spec.and_then(|spec| spec.claim_ref).filter(|claim| claim.uid.is_none());
        all.extend(waits.and_then(|it| claim(it.namespace.as_ref(), it.name.as_ref())).map(|it| (it, backing.clone())));
        volumes.insert(it.metadata.name.unwrap_or_default(), backing);
    })
    .await?;
    for (claim, volume) in named {
        let Some(name) = volume else {
            all.entry(claim).or_insert(Backing::Unbound);
            continue;
        };
        let missing = || name.parse().map_or(Backing::Other, Backing::Missing);
        all.insert(claim, volumes.get(&name).cloned().unwrap_or_else(missing));
    }
    Ok(all)
}

fn claim(namespace: Option<&String>, name: Option<&String>) -> Option<Claim> {
    Claim::new(format!("{}/{}", namespace?, name?)).ok()
}

/// The volume, if nodes back it up: `render/volumes/backup.sh` has the same rule.
pub(in crate::api) fn local(volume: &PersistentVolume) -> Option<Volume> {
    let spec = volume.spec.as_ref()?;
    volume.metadata.annotations.as_ref()?.get(PROVISIONED_BY).filter(|by| *by == PROVISIONER)?;
    let terms = &spec.node_affinity.as_ref()?.required.as_ref()?.node_selector_terms;
    let values = terms.iter().flat_map(|term| term.match_expressions.iter().flatten()).flat_map(|it| &it.values);
    let [node] = values.flatten().collect::<Vec<_>>()[..] else { return None };
    Some(Volume {
        name: volume.metadata.name.as_ref()?.parse().ok()?,
        node: node.parse().ok()?,
        path: spec.local.as_ref()?.path.clone(),
        terms: Terms {
            capacity: spec.capacity.as_ref()?.get("storage")?.0.clone(),
            class: spec.storage_class_name.as_ref()?.parse().ok()?,
            access: spec.access_modes.as_ref()?.first()?.clone(),
            is_retained: spec.persistent_volume_reclaim_policy.as_deref() != Some("Delete"),
        },
    })
}

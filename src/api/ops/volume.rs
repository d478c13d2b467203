//! Creates the PersistentVolume for a folder that will be restored. The node of a volume can't be changed, so an old one is replaced.

use ::kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use ::kube::{Client, ResourceExt};
use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim};
use serde_json::json;

use super::{ActionError, session::Session};
use crate::api::storage::claims::{PROVISIONED_BY, local};
use crate::api::{FIELD_MANAGER, KubeError};
use crate::model::kubernetes::placement::HOSTNAME;
use crate::model::storage::volume::{Claim, PROVISIONER, Volume};

pub(super) async fn place(session: &Session, claim: &Claim, volume: &Volume) -> Result<Vec<String>, ActionError> {
    let what = format!("create the volume of {claim}");
    match session.call(|client| attempt(client, claim, volume)).await.map_err(ActionError::of(&what))? {
        Ok(()) => Ok(Vec::new()),
        Err(why) => Err(ActionError::new(what, why).hint("run the same command again to get a new plan")),
    }
}

/// The inner error says what has changed since the plan.
async fn attempt(client: Client, claim: &Claim, wanted: &Volume) -> Result<Result<(), String>, KubeError> {
    let (name, (namespace, claim_name)) = (wanted.name.as_str(), claim.parts());
    let failed = |error| KubeError::new(format!("PersistentVolume/{name}"), error);
    let volumes: Api<PersistentVolume> = Api::all(client.clone());
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    let found = claims.get_opt(claim_name).await.map_err(failed)?;
    let uid = match found.as_ref().and_then(|it| Some((it.spec.as_ref()?.volume_name.as_ref()?, it.uid()))) {
        Some((other, _)) if other != name => return Ok(Err(format!("the claim now has the volume {other}"))),
        // Without it, a claim that has lost its volume stays lost.
        Some((_, uid)) => uid,
        None => None,
    };
    if let Some(old) = volumes.get_opt(name).await.map_err(failed)? {
        let owner = old.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref());
        let is_its = owner
            .is_some_and(|it| (it.namespace.as_deref(), it.name.as_deref()) == (Some(namespace), Some(claim_name)));
        let Some(there) = local(&old).filter(|_| is_its) else { return Ok(Err(format!("{name} is another volume"))) };
        if (&there.node, &there.path) == (&wanted.node, &wanted.path) {
            return Ok(Ok(()));
        }
        if Api::<Node>::all(client).get_metadata_opt(there.node.as_str()).await.map_err(failed)?.is_some() {
            return Ok(Err(format!("its node {} is in the cluster", there.node)));
        }
        // Nothing deletes the data of a volume that is being deleted. Before that, its finalizer would come back.
        let this = DeleteParams::default().preconditions(Preconditions { uid: old.uid(), resource_version: None });
        KubeError::deleted(name, volumes.delete(name, &this).await)?;
        let free = Patch::Merge(json!({"metadata": {"uid": old.uid(), "finalizers": null}}));
        KubeError::deleted(name, volumes.patch(name, &PatchParams::default(), &free).await)?;
    }
    let on_node = json!({"matchExpressions": [{"key": HOSTNAME, "operator": "In", "values": [wanted.node]}]});
    let object = json!({
        "metadata": {"name": name, "annotations": {PROVISIONED_BY: PROVISIONER}},
        "spec": {
            "accessModes": [wanted.terms.access],
            "capacity": {"storage": wanted.terms.capacity},
            "claimRef": {"namespace": namespace, "name": claim_name, "uid": uid},
            "local": {"path": wanted.path},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}},
            "persistentVolumeReclaimPolicy": if wanted.terms.is_retained { "Retain" } else { "Delete" },
            "storageClassName": wanted.terms.class,
        },
    });
    let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PostParams::default() };
    volumes.create(&params, &serde_json::from_value(object).expect("a volume")).await.map_err(failed)?;
    Ok(Ok(()))
}

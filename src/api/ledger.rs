//! The ConfigMap with the [machines of pools](crate::model::ledger).

use ::kube::{Api, Client, api::PostParams};
use k8s_openapi::api::core::v1::ConfigMap;

use super::{FIELD_MANAGER, KubeError, SYSTEM};
use crate::{error::Error, model::ledger::Ledger};

const NAME: &str = "kbootstrap-machines";
const KEY: &str = "machines.json";

/// The ledger as it was last read or written.
pub struct StoredLedger {
    api: Api<ConfigMap>,
    object: ConfigMap,
    machines: Ledger,
}

impl StoredLedger {
    /// # Errors
    /// The request failed, or the content is damaged.
    pub async fn read(client: &Client) -> Result<Self, Error> {
        let failed = || Error::new("read the machines of pools");
        let api: Api<ConfigMap> = Api::namespaced(client.clone(), SYSTEM);
        let found = api.get_opt(NAME).await.map_err(|why| failed().cause(KubeError::new(NAME, why)))?;
        let mut object = found.unwrap_or_default();
        object.metadata.name = Some(NAME.to_owned());
        let text = object.data.as_ref().and_then(|data| data.get(KEY)).map_or("{}", String::as_str);
        let hint = format!("correct it: kubectl -n {SYSTEM} edit configmap {NAME}");
        let machines = serde_json::from_str(text).map_err(|why| failed().cause(why).hint(hint))?;
        Ok(Self { api, object, machines })
    }

    pub fn machines(&self) -> &Ledger {
        &self.machines
    }

    /// Changes it, unless somebody else has done so in the meantime.
    ///
    /// # Errors
    /// That has happened, or the request failed.
    ///
    /// # Panics
    /// Never: all keys are text.
    pub async fn change(&mut self, change: impl FnOnce(&mut Ledger)) -> Result<(), Error> {
        let (mut machines, mut object) = (self.machines.clone(), self.object.clone());
        change(&mut machines);
        if machines == self.machines {
            return Ok(());
        }
        let text = serde_json::to_string_pretty(&machines).expect("all keys are text");
        object.data.get_or_insert_default().insert(KEY.to_owned(), text);
        let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PostParams::default() };
        let written = match object.metadata.resource_version {
            Some(_) => self.api.replace(NAME, &params, &object).await,
            None => self.api.create(&params, &object).await,
        };
        self.object = written.map_err(|why| {
            let why = KubeError::new(NAME, why);
            let hint = if why.is_conflict() {
                "run `kbootstrap autoscale` in only one place"
            } else {
                "the next run continues"
            };
            Error::new("record the machines of pools").cause(why).hint(hint)
        })?;
        self.machines = machines;
        Ok(())
    }
}

//! The ConfigMap with the [machines of pools](crate::model::capacity::ledger).

use ::kube::{Api, Client, api::PostParams};
use k8s_openapi::api::core::v1::ConfigMap;

use crate::api::{FIELD_MANAGER, KubeError, SYSTEM};
use crate::{error::Error, model::capacity::ledger::Ledger};

const NAME: &str = "kbootstrap-machines";
const KEY: &str = "machines.json";

/// The ledger as it was last read or written.
pub struct StoredLedger {
    api: Api<ConfigMap>,
    object: ConfigMap,
    ledger: Ledger,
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
        let ledger = serde_json::from_str(text).map_err(|why| failed().cause(why).hint(hint))?;
        Ok(Self { api, object, ledger })
    }

    pub fn get(&self) -> &Ledger {
        &self.ledger
    }

    /// Changes it, unless somebody else has done so in the meantime.
    ///
    /// # Errors
    /// That has happened, or the request failed.
    ///
    /// # Panics
    /// Never: all keys are text.
    pub async fn change(&mut self, change: impl FnOnce(&mut Ledger)) -> Result<(), Error> {
        let (mut ledger, mut object) = (self.ledger.clone(), self.object.clone());
        change(&mut ledger);
        if ledger == self.ledger {
            return Ok(());
        }
        let text = serde_json::to_string_pretty(&ledger).expect("all keys are text");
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
        self.ledger = ledger;
        Ok(())
    }
}

//! Where observations come from, and where ops on the API go. Tests put a simulated cluster here.

use std::{collections::BTreeMap, sync::Arc};

use futures::{FutureExt, future::LocalBoxFuture};

use super::{Connections, Desired, Keep, Survey, run::Ops};
use crate::{
    api::{
        KubeError,
        ops::{Actions, Setup},
    },
    model::{
        kubernetes::drain::{NodePod, NodeVolume},
        state::rolling::Rolling,
        storage::volume::Claims,
        value::name::NodeName,
    },
};

/// The API's answer, later.
pub type Asking<'a, T> = LocalBoxFuture<'a, Result<T, KubeError>>;

/// A cluster, as workflows see it. They use it through the functions of [`Desired`].
pub trait Backend {
    fn observe<'a>(&'a self, desired: &'a Desired, open: Connections, keep: Keep) -> LocalBoxFuture<'a, Survey>;

    fn rolling<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, Rolling>;

    fn pods<'a>(&'a self, desired: &'a Desired, survey: &'a Survey, node: &'a NodeName) -> Asking<'a, Vec<NodePod>>;

    fn volumes<'a>(
        &'a self,
        desired: &'a Desired,
        survey: &'a Survey,
        node: &'a NodeName,
    ) -> Asking<'a, Vec<NodeVolume>>;

    fn claims<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, Claims>;

    /// Which of kbootstrap's own namespaces accept no pod because of a dead webhook, with the API's message.
    fn webhooks<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, BTreeMap<String, String>>;

    /// The ops of one run.
    fn ops(&self, desired: &Desired, setup: Setup) -> Arc<dyn Ops>;
}

/// The machines themselves, and their API.
pub struct Real;

impl Backend for Real {
    fn observe<'a>(&'a self, desired: &'a Desired, open: Connections, keep: Keep) -> LocalBoxFuture<'a, Survey> {
        desired.survey(open, keep).boxed_local()
    }

    fn rolling<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, Rolling> {
        desired.ask_rolling(survey).boxed_local()
    }

    fn pods<'a>(&'a self, desired: &'a Desired, survey: &'a Survey, node: &'a NodeName) -> Asking<'a, Vec<NodePod>> {
        desired.ask_pods(survey, node).boxed_local()
    }

    fn volumes<'a>(
        &'a self,
        desired: &'a Desired,
        survey: &'a Survey,
        node: &'a NodeName,
    ) -> Asking<'a, Vec<NodeVolume>> {
        desired.ask_volumes(survey, node).boxed_local()
    }

    fn webhooks<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, BTreeMap<String, String>> {
        desired.ask_webhooks(survey).boxed_local()
    }

    fn claims<'a>(&'a self, desired: &'a Desired, survey: &'a Survey) -> Asking<'a, Claims> {
        desired.ask_claims(survey).boxed_local()
    }

    fn ops(&self, desired: &Desired, setup: Setup) -> Arc<dyn Ops> {
        Arc::new(Actions::new(Arc::clone(&desired.connector), setup))
    }
}

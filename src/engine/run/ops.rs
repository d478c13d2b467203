//! The part of a run that happens on this machine and in the API.

use std::time::Duration;

use futures::{FutureExt, future::BoxFuture};

use crate::{
    api::ops::{ActionError, Actions, LateContent, Tell},
    model::{
        run::op::{ClusterOp, Late},
        value::name::NodeName,
    },
};

/// The result of an op, later.
pub type Acting<'a, T> = BoxFuture<'a, Result<T, ActionError>>;

/// What chains need besides their nodes. [`Actions`] documents each function.
pub trait Ops: Send + Sync {
    fn founded(&self);

    fn api_ready<'a>(&'a self, node: &'a NodeName) -> Acting<'a, ()>;

    fn cluster<'a>(&'a self, op: &'a ClusterOp, limit: Duration, tell: Tell<'a>) -> Acting<'a, Vec<String>>;

    fn late<'a>(&'a self, late: Late, node: &'a NodeName) -> Acting<'a, Vec<LateContent>>;
}

impl Ops for Actions {
    fn founded(&self) {
        Actions::founded(self);
    }

    fn api_ready<'a>(&'a self, node: &'a NodeName) -> Acting<'a, ()> {
        Actions::api_ready(self, node).boxed()
    }

    fn cluster<'a>(&'a self, op: &'a ClusterOp, limit: Duration, tell: Tell<'a>) -> Acting<'a, Vec<String>> {
        Actions::cluster(self, op, limit, tell).boxed()
    }

    fn late<'a>(&'a self, late: Late, node: &'a NodeName) -> Acting<'a, Vec<LateContent>> {
        Actions::late(self, late, node).boxed()
    }
}

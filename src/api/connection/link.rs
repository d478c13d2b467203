//! The connection to an API server: SSH to one control plane, or to another one if that fails.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Mutex;

use crate::model::{connection::ssh::SshTarget, spec::cluster::API_SERVER_PORT, value::name::NodeName};
use crate::transport::{Connector, Dial, Effect, Limits, Output, Script, Stream, TransportError};

/// A control plane and its SSH target.
#[derive(Clone, Debug)]
pub struct Route {
    pub node: NodeName,
    pub target: SshTarget,
}

/// SSH connections to control planes for API work. They are separate from the connections for work on nodes, so that
/// neither takes the other's two sessions: one session carries the API stream, one runs scripts.
///
/// Only one connection is kept, to the control plane that was used last.
pub struct Link {
    connector: Arc<dyn Connector>,
    routes: Vec<Route>,
    /// Index of the control plane to try first.
    first: AtomicUsize,
    open: Mutex<Option<(usize, Arc<dyn Effect>)>>,
}

impl Link {
    /// Creates a link with these routes, the most promising one first. Doesn't connect yet.
    pub fn new(connector: Arc<dyn Connector>, routes: Vec<Route>) -> Self {
        Self { connector, routes, first: AtomicUsize::new(0), open: Mutex::new(None) }
    }

    /// The routes in the order to try them now.
    pub(super) fn order(&self) -> Vec<usize> {
        let (count, first) = (self.routes.len(), self.first.load(Ordering::Relaxed));
        (0..count).map(|step| (first + step) % count).collect()
    }

    pub(super) fn node(&self, route: usize) -> &NodeName {
        &self.routes[route].node
    }

    /// The control plane to try first: the one that was used last.
    pub fn current(&self) -> Option<&NodeName> {
        self.routes.get(self.first.load(Ordering::Relaxed)).map(|route| &route.node)
    }

    /// Tries this control plane first from now on. A name without a route is ignored.
    pub fn prefer(&self, node: &NodeName) {
        if let Some(route) = self.routes.iter().position(|route| route.node == *node) {
            self.serves(route);
        }
    }

    /// Tries this control plane first from now on, over the given connection if it's already open.
    pub async fn adopt(&self, node: &NodeName, connection: Option<Arc<dyn Effect>>) {
        let Some(route) = self.routes.iter().position(|route| route.node == *node) else { return };
        self.serves(route);
        *self.open.lock().await = connection.map(|connection| (route, connection));
    }

    /// Tries the next control plane first from now on.
    pub fn move_on(&self) {
        if let Some(&next) = self.order().get(1) {
            self.serves(next);
        }
    }

    pub(super) fn serves(&self, route: usize) {
        self.first.store(route, Ordering::Relaxed);
    }

    /// Opens a stream to the API server of a control plane.
    pub(super) async fn dial(&self, route: usize) -> Result<Stream, TransportError> {
        let to = || Dial::Loopback { port: API_SERVER_PORT };
        let (effect, fresh) = self.effect(route).await?;
        match effect.dial(to()).await {
            // The kept connection may have been lost long ago.
            Err(_) if !fresh => self.reopen(route).await?.dial(to()).await,
            outcome => outcome,
        }
    }

    /// The control planes in the order to try them now.
    pub fn nodes(&self) -> Vec<NodeName> {
        self.order().into_iter().map(|route| self.node(route).clone()).collect()
    }

    /// Runs a read-only script on this control plane.
    ///
    /// # Errors
    /// Errors of the transport.
    ///
    /// # Panics
    /// If there is no route to the node.
    pub async fn look(&self, node: &NodeName, script: &Script, limits: Limits) -> Result<Output, TransportError> {
        let route = self.routes.iter().position(|route| route.node == *node);
        let route = route.expect("a control plane of this link");
        let (effect, fresh) = self.effect(route).await?;
        match effect.observe(script, limits).await {
            Err(_) if !fresh => self.reopen(route).await?.observe(script, limits).await,
            outcome => outcome,
        }
    }

    /// Runs a script that may change something on this control plane. If the kept connection breaks meanwhile, the
    /// script runs twice, so it must be safe to repeat.
    ///
    /// # Errors
    /// Errors of the transport.
    ///
    /// # Panics
    /// If there is no route to the node.
    pub async fn run(&self, node: &NodeName, script: &Script, limits: Limits) -> Result<Output, TransportError> {
        let route = self.routes.iter().position(|route| route.node == *node);
        let route = route.expect("a control plane of this link");
        let (effect, fresh) = self.effect(route).await?;
        match effect.run(script, limits).await {
            Err(_) if !fresh => self.reopen(route).await?.run(script, limits).await,
            outcome => outcome,
        }
    }

    /// The connection to a control plane, and whether it has just been opened.
    async fn effect(&self, route: usize) -> Result<(Arc<dyn Effect>, bool), TransportError> {
        let mut open = self.open.lock().await;
        if let Some((to, effect)) = &*open
            && *to == route
        {
            return Ok((Arc::clone(effect), false));
        }
        let effect = self.connector.connect(&self.routes[route].target).await?;
        *open = Some((route, Arc::clone(&effect)));
        Ok((effect, true))
    }

    async fn reopen(&self, route: usize) -> Result<Arc<dyn Effect>, TransportError> {
        *self.open.lock().await = None;
        Ok(self.effect(route).await?.0)
    }
}

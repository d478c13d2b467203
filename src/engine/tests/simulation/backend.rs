//! How the engine reaches the simulated cluster: its API, and connections to its machines.

use super::*;

impl Backend for Shared {
    fn observe<'a>(&'a self, desired: &'a Desired, connections: Connections, _: Keep) -> LocalBoxFuture<'a, Survey> {
        let mut state = self.lock();
        state.wanted = desired.spec.kubernetes();
        let observations =
            desired.nodes().map(|node| (node.name.clone(), state.observation(&node.address.to_string())));
        let (observations, cluster) = (observations.collect(), state.cluster());
        let spec = layout::settled(&desired.spec, &cluster, &observations);
        std::future::ready(Survey { spec, observations, cluster, connections, admin_conf: None }).boxed_local()
    }

    fn rolling<'a>(&'a self, _: &'a Desired, _: &'a Survey) -> Asking<'a, Rolling> {
        std::future::ready(Ok(Rolling { boots: self.lock().boots.clone(), ..Rolling::default() })).boxed_local()
    }

    fn pods<'a>(&'a self, _: &'a Desired, _: &'a Survey, node: &'a NodeName) -> Asking<'a, Vec<NodePod>> {
        std::future::ready(Ok(self.lock().pods.get(node).cloned().unwrap_or_default())).boxed_local()
    }

    fn volumes<'a>(&'a self, _: &'a Desired, _: &'a Survey, _: &'a NodeName) -> Asking<'a, Vec<NodeVolume>> {
        async { Ok(Vec::new()) }.boxed_local()
    }

    fn claims<'a>(&'a self, _: &'a Desired, _: &'a Survey) -> Asking<'a, crate::model::storage::volume::Claims> {
        async { Ok(BTreeMap::new()) }.boxed_local()
    }

    fn webhooks<'a>(&'a self, _: &'a Desired, _: &'a Survey) -> Asking<'a, BTreeMap<String, String>> {
        async { Ok(BTreeMap::new()) }.boxed_local()
    }

    fn ops(&self, _: &Desired, _: Setup) -> Arc<dyn Ops> {
        Arc::new(self.clone())
    }
}

impl Ops for Shared {
    fn founded(&self) {}

    fn api_ready<'a>(&'a self, _: &'a NodeName) -> Acting<'a, ()> {
        async { Ok(()) }.boxed()
    }

    fn cluster<'a>(&'a self, op: &'a ClusterOp, _: Duration, _: Tell<'a>) -> Acting<'a, Vec<String>> {
        let error = ActionError { what: "ask the API".into(), cause: "timed out".into(), details: vec![], hint: None };
        std::future::ready(self.lock().in_api(op).then(Vec::new).ok_or(error)).boxed()
    }

    fn late<'a>(&'a self, _: Late, _: &'a NodeName) -> Acting<'a, Vec<LateContent>> {
        async { Ok(Vec::new()) }.boxed()
    }
}

impl Connector for Shared {
    fn connect<'a>(&'a self, target: &'a SshTarget) -> Attempt<'a, Arc<dyn Effect>> {
        let (node, address) = (target.node.parse().unwrap(), target.host.clone());
        let opened: Result<Arc<dyn Effect>, _> = match self.lock().machines.get(&address) {
            Some(machine) if machine.is_on => Ok(Arc::new(Connection { state: self.clone(), node, address })),
            _ => Err(TransportError::new(&target.node, address, Cause::Unreachable { message: "no route".into() })),
        };
        std::future::ready(opened).boxed()
    }
}

struct Connection {
    state: Shared,
    node: NodeName,
    address: String,
}

impl Observe for Connection {
    fn observe<'a>(&'a self, script: &'a Script, _: Limits) -> Attempt<'a, Output> {
        let id = boot::of(&self.state.lock().machines[&self.address].seen).unwrap().id;
        let said = if script.expose().contains(boot::BOOT_ID) { id } else { String::new() };
        std::future::ready(Ok(says(&said).unwrap())).boxed()
    }
}

impl Probe for Connection {
    fn probe<'a>(&'a self, script: &'a Script, limits: Limits) -> Attempt<'a, Output> {
        Observe::observe(self, script, limits)
    }
}

impl Effect for Connection {
    /// Only reboots and the transfer of a backup run outside of batches.
    fn run<'a>(&'a self, script: &'a Script, limits: Limits) -> Attempt<'a, Output> {
        if script.expose().contains("systemctl reboot") {
            let said = self.state.lock().reboot(&self.node, &self.address, script.expose());
            return std::future::ready(Ok(says(said).unwrap())).boxed();
        }
        self.state.lock().done.push(format!("{} gets the backup", self.node));
        Observe::observe(self, script, limits)
    }

    fn follow<'a>(&'a self, script: &'a Script, limit: Duration) -> Attempt<'a, Follow> {
        let lines = self.state.lock().batch(&self.node, &self.address, script.expose());
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        let node = FakeNode::new(self.node.as_str()).on_follow("systemd-run", frames(&lines));
        async move { node.follow(script, limit).await }.boxed()
    }

    fn hold<'a>(&'a self, script: &'a Script) -> Attempt<'a, Held> {
        let node = Arc::new(locked(self.node.as_str()));
        self.state.lock().locks.push(Arc::clone(&node));
        async move { node.hold(script).await }.boxed()
    }

    fn dial(&self, _: Dial) -> Attempt<'_, Stream> {
        panic!("the simulated API needs no connection");
    }

    fn upload<'a>(&'a self, path: &'a str, _: Mode, _: Bytes) -> Attempt<'a, ()> {
        panic!("no simulated step uploads {path}");
    }
}

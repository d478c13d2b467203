//! The operator of these tests.

use super::*;

/// An operator that records all messages.
#[derive(Default)]
pub struct Recorder {
    pub messages: RefCell<Vec<String>>,
    pub events: Arc<Mutex<Vec<Event>>>,
    /// For each question, whether it was answered in advance.
    pub approvals: RefCell<Vec<Approval>>,
    /// For each run, the command that continues it.
    pub commands: RefCell<Vec<String>>,
    /// The plan of the last run.
    pub running: Arc<Mutex<Plan>>,
    /// Refuse to confirm.
    pub refuses: bool,
    /// Interrupt the run once its first op has started.
    pub interrupts: bool,
}

impl Operator for &Recorder {
    fn say(&self, line: &str) {
        self.messages.borrow_mut().push(line.to_owned());
    }

    fn note(&self, notice: &Notice) {
        self.say(&notice.text);
    }

    fn plan(&self, _: &Plan) -> Result<(), Failure> {
        self.say("plan");
        Ok(())
    }

    fn preview(&self, _: &Plan) {
        self.say("preview");
    }

    fn confirm(&self, _: &Survey, _: &Plan, approval: Approval, _: Option<&NodeName>) -> Result<(), Error> {
        self.say("confirm");
        self.approvals.borrow_mut().push(approval);
        if self.refuses { Err(Error::new("change the machines").exit(ExitStatus::Interrupted)) } else { Ok(()) }
    }

    fn confirm_by_name(&self, attempted: &str, _: &str, name: &str, _: &ClusterSpec) -> Result<(), Error> {
        self.say(&format!("type {name}"));
        if self.refuses { Err(Error::new(attempted).exit(ExitStatus::Interrupted)) } else { Ok(()) }
    }

    fn progress(&self) -> Box<dyn Fn(u64, u64)> {
        Box::new(|_, _| {})
    }

    fn follow(
        &self,
        holder: &Holder,
        plan: &Plan,
        mut events: UnboundedReceiver<Stamped>,
        stop: Stop,
    ) -> Result<BoxFuture<'static, ()>, Failure> {
        self.commands.borrow_mut().push(holder.command.clone());
        self.running.lock().unwrap().clone_from(plan);
        let (seen, interrupts) = (Arc::clone(&self.events), self.interrupts);
        Ok(async move {
            while let Some(Stamped { event, .. }) = events.recv().await {
                if interrupts && matches!(event, Event::OpStarted { .. }) {
                    stop.request();
                }
                seen.lock().unwrap().push(event);
            }
        }
        .boxed())
    }

    fn summarise(&self, _: &Report) {
        self.say("summary");
    }

    fn unchanged(&self, _: &Plan) {
        self.say("unchanged");
    }
}

impl Recorder {
    /// The session of `kbootstrap up` with this operator.
    pub fn session<'a>(&'a self, inventory: &'a Path) -> Session<'a> {
        Session {
            inventory,
            command: "kbootstrap up -f prod.toml".to_owned(),
            plan_command: "kbootstrap plan".to_owned(),
            mode: Mode::Run,
            approval: Approval::Ask,
            expect: None,
            wait: None,
            operator: Rc::new(self),
        }
    }
}

//! The queue of the programs that run on events.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::Stream;
use seafoam::{
    Cluster, Event, EventKind, EventKinds, EventOptions, Events, LogLevel, NodeStatus, log,
};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::program::Program;
use crate::config::Reaction;
use crate::orphans::Orphans;
use crate::outcome::{Failure, Outcome};
use crate::show::count;

/// Maximum number of waiting runs: four for each member of the largest cluster.
pub const MAX_WAITING: usize = 65_536;
/// Maximum size of the payloads of their events.
const MAX_WAITING_BYTES: usize = 64 << 20;
/// Time after which an agent that ends runs only the programs for its own last state.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
const JOIN_CHECK: Duration = Duration::from_millis(200);

/// The program that runs now.
struct Running {
    pid: u32,
    event: Arc<Event>,
    /// Waits for the program, and reports its result.
    task: JoinHandle<()>,
    /// Terminates the program when it is dropped.
    permit: Option<oneshot::Sender<()>>,
}

/// Runs the programs one at a time, in the order of their events, so that the newest state takes
/// effect last.
pub struct Reactions {
    cluster: Cluster,
    /// The name of the agent.
    name: Arc<str>,
    /// `None` after the event `closed`.
    events: Option<Events>,
    all: Vec<Arc<Reaction>>,
    timeout: Duration,
    waiting: VecDeque<(Arc<Reaction>, Arc<Event>)>,
    waiting_bytes: usize,
    running: Option<Running>,
    /// The last status of each member from a time at which the agent was outside its cluster. A program that lists
    /// the members would then see only this one, so these wait until it has joined.
    postponed: Vec<Arc<Event>>,
    /// While the agent leads: the event that would report the loss of its lead.
    loss_of_lead: Option<Event>,
    has_left: bool,
    orphans: Orphans,
}

impl Reactions {
    pub fn new(
        cluster: &Cluster,
        events: Events,
        all: Vec<Reaction>,
        timeout: Duration,
    ) -> Outcome<Self> {
        Ok(Self {
            cluster: cluster.clone(),
            name: Arc::clone(&cluster.local_node()?.name),
            events: Some(events),
            all: all.into_iter().map(Arc::new).collect(),
            timeout,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            running: None,
            postponed: Vec::new(),
            loss_of_lead: None,
            has_left: false,
            orphans: Orphans::watch()?,
        })
    }

    /// Replaces the programs. A new one first gets the present state, as at the start.
    pub fn replace(&mut self, all: Vec<Reaction>) -> Outcome<()> {
        const STATES: [EventKind; 3] = [EventKind::Status, EventKind::Leader, EventKind::Validity];
        let (kinds, capacity) = (EventKinds::of(&STATES), Some(MAX_WAITING));
        let state = self.cluster.events(EventOptions { kinds, capacity, initial: true })?;
        let all: Vec<_> = all.into_iter().map(Arc::new).collect();
        // `enqueue` uses `self.all`, which has only the new programs until the end of this call.
        self.all = all.iter().filter(|each| !self.all.contains(each)).cloned().collect();
        while let Ok(Some(event)) = state.try_next() {
            // Members that are gone are no news, and an agent outside its cluster lists the others later.
            let is_skipped = event.kind() == EventKind::Status
                && (!self.postponed.is_empty() || event.node().is_some_and(|it| !it.is_healthy()));
            if STATES.contains(&event.kind()) && !is_skipped {
                self.enqueue(&event);
            }
        }
        self.all = all;
        Ok(())
    }

    /// Runs programs until the next event arrives, and returns it. The call can be cancelled.
    pub async fn next_event(&mut self) -> Arc<Event> {
        loop {
            self.start_next();
            // While the queue is full, events wait in the subscription, which always keeps the last
            // state and reports what it drops.
            let has_room =
                self.waiting.len() < MAX_WAITING && self.waiting_bytes < MAX_WAITING_BYTES;
            tokio::select! {
                biased;
                () = reap(&mut self.running, &mut self.orphans) => {}
                Some(event) = read(self.events.as_mut()), if has_room => {
                    self.accept(&event);
                    return event;
                }
                () = joined(&self.cluster), if !self.postponed.is_empty() => {
                    for event in std::mem::take(&mut self.postponed) {
                        self.enqueue(&with_present_member(&self.cluster, event));
                    }
                }
            }
        }
    }

    /// Runs the programs for all events that have arrived. Those for the agent's last state have their
    /// full time, because they may be giving up a role that another host has taken.
    pub async fn finish(&mut self) {
        while let Some(Ok(Some(event))) = self.events.as_ref().map(Events::try_next) {
            self.accept(&event);
        }
        if tokio::time::timeout(DRAIN_TIMEOUT, self.run_waiting()).await.is_err() {
            self.keep_last_state();
            self.run_waiting().await;
        }
    }

    async fn run_waiting(&mut self) {
        self.start_next();
        while self.running.is_some() {
            reap(&mut self.running, &mut self.orphans).await;
            self.start_next();
        }
    }

    /// Skips or terminates all runs but those for the agent's last state: of the leader, the quorum and itself.
    fn keep_last_state(&mut self) {
        let mut last: Vec<Arc<Event>> = Vec::new();
        let waiting = self.waiting.iter().rev().map(|(_, event)| event);
        for event in waiting.chain(self.running.as_ref().map(|running| &running.event)) {
            let is_own_state = if let Event::Status { node, .. } = &**event {
                node.name == self.name
            } else {
                [EventKind::Leader, EventKind::Validity, EventKind::Closed].contains(&event.kind())
            };
            if is_own_state && last.iter().all(|later| later.kind() != event.kind()) {
                last.push(Arc::clone(event));
            }
        }
        let is_kept = |event: &Arc<Event>| last.iter().any(|kept| Arc::ptr_eq(kept, event));
        if let Some(running) = self.running.as_mut().filter(|running| !is_kept(&running.event)) {
            running.permit = None;
        }
        let before = self.waiting.len();
        self.waiting.retain(|(_, event)| is_kept(event));
        self.waiting_bytes = 0;
        if before > self.waiting.len() {
            let runs = count(before - self.waiting.len(), "run");
            log(LogLevel::Warn, &format!("the agent ends, and skips {runs} of programs on events"));
        }
    }

    fn accept(&mut self, event: &Arc<Event>) {
        if let Event::Lagged { missed: missed @ 1.. } = **event {
            log(LogLevel::Warn, &format!("{missed} events were lost before a program could run"));
        } else if let Event::Status { node, status, previous, .. } = &**event {
            self.postponed.retain(|earlier| earlier.node().is_some_and(|it| it.name != node.name));
            let is_own = node.name == self.name;
            if is_own && *status == NodeStatus::Left {
                self.end_lead();
            }
            let is_own_start = is_own && *previous == NodeStatus::Unknown;
            // A node that waits for its name reports healthy members as dead.
            if is_own_start || (!is_own && self.cluster.waits_for_name()) {
                return self.postponed.push(Arc::clone(event));
            }
        } else if let Event::Leader { leader, term, scope } = &**event {
            if self.has_left {
                return;
            }
            let leads = leader.as_ref().is_some_and(|leader| leader.name == self.name);
            self.loss_of_lead =
                leads.then_some(Event::Leader { leader: None, term: *term, scope: *scope });
        } else if event.kind() == EventKind::Closed {
            self.end_lead();
            self.events = None;
        }
        self.enqueue(event);
    }

    /// Puts the loss of the lead before the agent's other last events, because a successor may take the role at once.
    /// The node reports that loss later, or not at all if it closes because of an error.
    fn end_lead(&mut self) {
        self.has_left = true;
        if let Some(loss) = self.loss_of_lead.take() {
            self.enqueue(&Arc::new(loss));
        }
    }

    fn enqueue(&mut self, event: &Arc<Event>) {
        for reaction in self.all.iter().filter(|reaction| reaction.trigger.matches(event)) {
            self.waiting_bytes += payload_bytes(event);
            self.waiting.push_back((Arc::clone(reaction), Arc::clone(event)));
        }
    }

    /// Starts the oldest waiting run, unless a program is running.
    fn start_next(&mut self) {
        while self.running.is_none()
            && let Some((reaction, event)) = self.waiting.pop_front()
        {
            self.waiting_bytes -= payload_bytes(&event);
            let name = format!("{} (on {})", reaction.command.join(" "), event.kind().word());
            let report = move |why: &str| log(LogLevel::Warn, &format!("{name}: {why}"));
            match Program::start(&reaction.command, &event, &self.cluster, &self.name) {
                Ok(program) => {
                    let (permit, revoked) = oneshot::channel();
                    let cancelled = cancelled(self.timeout, revoked);
                    let pid = program.id();
                    let task = tokio::spawn(async move {
                        if let Err(why) = program.finish(cancelled).await {
                            report(&why);
                        }
                    });
                    self.running = Some(Running { pid, event, task, permit: Some(permit) });
                }
                Err(error) => {
                    report(&Failure::cannot_run(reaction.command[0].as_ref(), &error).message);
                }
            }
        }
    }
}

async fn read(events: Option<&mut Events>) -> Option<Arc<Event>> {
    let events = events?;
    std::future::poll_fn(|context| Pin::new(&mut *events).poll_next(context)).await
}

/// Completes when the agent has found its cluster, or has started one.
async fn joined(cluster: &Cluster) {
    // `settled` also completes for a node that waits for its name, and for a voter that reaches no other one.
    let is_outside = || {
        let has_other_voters = cluster.settings().is_ok_and(|it| it.lighthouses.len() > 1);
        let is_alone = cluster.healthy_nodes().is_ok_and(|nodes| nodes.len() <= 1);
        cluster.waits_for_name() || (has_other_voters && is_alone)
    };
    while cluster.settled(Duration::MAX).await.is_err() || is_outside() {
        tokio::time::sleep(JOIN_CHECK).await;
    }
}

/// Updates the member in a postponed event, because programs may have seen later changes of its tags.
fn with_present_member(cluster: &Cluster, event: Arc<Event>) -> Arc<Event> {
    if let Event::Status { node, status, previous, source } = &*event
        && let Ok(Some(node)) = cluster.node(&node.name)
    {
        let (status, previous, source) = (*status, *previous, Arc::clone(source));
        return Arc::new(Event::Status { node, status, previous, source });
    }
    event
}

/// Waits until the running program or an orphan has ended.
async fn reap(running: &mut Option<Running>, orphans: &mut Orphans) {
    tokio::select! {
        Some(_) = async { Some((&mut running.as_mut()?.task).await) } => *running = None,
        () = orphans.changed() => {}
    }
    Orphans::reap(running.as_ref().map(|running| running.pid).as_slice());
}

fn payload_bytes(event: &Event) -> usize {
    event.payload().map_or(0, <[u8]>::len)
}

/// Completes with the reason when a program has to end.
async fn cancelled(timeout: Duration, revoked: oneshot::Receiver<()>) -> String {
    match tokio::time::timeout(timeout, revoked).await {
        Ok(_) => "the agent ends".to_owned(),
        Err(_) => format!("it took longer than {} s", timeout.as_secs_f64()),
    }
}

//! The queue of the programs that run on events.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use seafoam::{Event, LogLevel, log};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::program::Program;
use crate::config::Reaction;
use crate::orphans::Orphans;
use crate::outcome::Outcome;
use crate::show::count;

/// Maximum number of programs that run at the same time.
const MAX_RUNNING: usize = 4;
/// Maximum number of waiting runs: four for each member of the largest cluster.
pub const MAX_WAITING: usize = 65_536;
/// Maximum size of the payloads of their events.
const MAX_WAITING_BYTES: usize = 64 << 20;
/// Time for the remaining runs when the agent ends.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// The programs that run on events. They start in the order of the events, but a run about a member
/// waits until the earlier runs about that member have ended.
pub struct Reactions {
    all: Vec<Arc<Reaction>>,
    timeout: Duration,
    waiting: VecDeque<(Arc<Reaction>, Arc<Event>)>,
    waiting_bytes: usize,
    /// Each task returns the process id of its program.
    running: JoinSet<u32>,
    /// The process id of each running program, and its event.
    programs: Vec<(u32, Arc<Event>)>,
    is_ending: watch::Sender<bool>,
    orphans: Orphans,
}

impl Reactions {
    pub fn new(all: Vec<Reaction>, timeout: Duration) -> Outcome<Self> {
        let orphans = Orphans::watch()?;
        Ok(Self {
            all: all.into_iter().map(Arc::new).collect(),
            timeout,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            running: JoinSet::new(),
            programs: Vec::new(),
            is_ending: watch::Sender::new(false),
            orphans,
        })
    }

    pub fn replace(&mut self, all: Vec<Reaction>) {
        self.all = all.into_iter().map(Arc::new).collect();
    }

    /// Returns whether the queue takes another event. Until it does, events wait in the subscription,
    /// which always keeps the last status of each member.
    pub fn has_capacity(&self) -> bool {
        self.waiting.len() < MAX_WAITING && self.waiting_bytes < MAX_WAITING_BYTES
    }

    pub fn on_event(&mut self, event: &Arc<Event>) {
        if let Event::Lagged { missed: missed @ 1.. } = **event {
            log(LogLevel::Warn, &format!("{missed} events were lost before a program could run"));
        }
        for reaction in self.all.iter().filter(|reaction| reaction.trigger.matches(event)) {
            self.waiting_bytes += payload_bytes(event);
            self.waiting.push_back((Arc::clone(reaction), Arc::clone(event)));
        }
        self.start_waiting();
    }

    /// Waits until a child has ended, and starts the next programs. It can be cancelled.
    pub async fn reap_and_start(&mut self) {
        tokio::select! {
            Some(Ok(pid)) = self.running.join_next() => self.programs.retain(|(other, _)| *other != pid),
            () = self.orphans.changed() => {}
        }
        Orphans::reap(&self.programs.iter().map(|(pid, _)| *pid).collect::<Vec<_>>());
        self.start_waiting();
    }

    /// Lets the remaining runs continue for [`DRAIN_TIMEOUT`], or until `interrupted` completes,
    /// and then terminates all programs.
    pub async fn finish(mut self, interrupted: impl Future) {
        let drained = async {
            while !self.running.is_empty() {
                self.reap_and_start().await;
            }
        };
        tokio::select! {
            _ = tokio::time::timeout(DRAIN_TIMEOUT, drained) => {}
            _ = interrupted => {}
        }
        if !self.waiting.is_empty() {
            let runs = count(self.waiting.len(), "run");
            log(LogLevel::Warn, &format!("the agent ends, and skips {runs} of programs on events"));
        }
        self.is_ending.send_replace(true);
        while self.running.join_next().await.is_some() {}
    }

    /// Returns false while a program runs for another event about the same member. The programs of
    /// one event can run concurrently.
    fn may_start(&self, event: &Arc<Event>) -> bool {
        let Some(name) = member_of(event) else { return true };
        let mut running = self.programs.iter().map(|(_, other)| other);
        running.all(|other| Arc::ptr_eq(other, event) || member_of(other) != Some(name))
    }

    /// Starts the oldest waiting runs that may start, up to [`MAX_RUNNING`].
    fn start_waiting(&mut self) {
        while self.running.len() < MAX_RUNNING
            && let Some(next) = self.waiting.iter().position(|(_, event)| self.may_start(event))
            && let Some((reaction, event)) = self.waiting.remove(next)
        {
            self.waiting_bytes -= payload_bytes(&event);
            let name = reaction.command.join(" ");
            let report = move |why: &str| log(LogLevel::Warn, &format!("{name}: {why}"));
            let program = match Program::start(&reaction.command, &event) {
                Ok(program) => program,
                Err(error) => {
                    report(&format!("cannot run it: {error}"));
                    continue;
                }
            };
            let pid = program.id();
            let cancelled = cancelled(self.timeout, self.is_ending.subscribe());
            self.programs.push((pid, event));
            self.running.spawn(async move {
                if let Err(why) = program.finish(cancelled).await {
                    report(&why);
                }
                pid
            });
        }
    }
}

/// Returns the name of the member whose state the event changes.
fn member_of(event: &Event) -> Option<&str> {
    let (Event::Status { node, .. } | Event::Node { node }) = event else { return None };
    Some(&node.name)
}

fn payload_bytes(event: &Event) -> usize {
    event.payload().map_or(0, <[u8]>::len)
}

/// Completes with the reason when a program has to end.
async fn cancelled(timeout: Duration, mut is_ending: watch::Receiver<bool>) -> String {
    match tokio::time::timeout(timeout, is_ending.changed()).await {
        Ok(_) => "the agent ends".to_owned(),
        Err(_) => format!("it took longer than {} s", timeout.as_secs_f64()),
    }
}

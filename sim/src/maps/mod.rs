//! Applications that call and watch a shared map, during [`deployments`](crate::deployments).
//!
//! Porcupine judges their histories key by key, with the model in `testing/histories`. Fifteen wrong histories are
//! its controls.
//!
//! - A failed write may take effect until 1 s after its timeout. An entry may expire 10 ms early or 1 s late.
//! - The map may start empty only where the history says so: in the simulator at a new generation, and on the rig
//!   after the exit of the last replica.
//! - Versions must rise, except at a reset in which the register may have been lost too.
//!
//! The simulator also checks that an orderly deployment fails no call and resets nothing, that copies and watches
//! converge, and that no listed copy is running and reachable at a reset.

mod checks;
mod history;
mod incidents;

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::api::map::{MapChanges, MapEventKind, MapOptions};
use seafoam_proto::unstable::{MapCall, MapId, MapReply};
use seafoam_proto::{Result, Time};

use crate::deployments::platform::{Platform, Role};
use crate::deployments::{Control, Kind, Mode};
use checks::Observations;
use history::Call;

const LEASE: Duration = Duration::from_secs(30);
/// Maximum number of open calls of one process.
const OPEN_CALLS: usize = 2;
/// The tickets of `ready` and of the watch. Other calls count from 1.
const READY: u64 = u64::MAX;
const WATCH: u64 = u64::MAX - 1;

/// The application in one process.
struct User {
    map: MapId,
    started: Time,
    has_copy: bool,
    is_ready: bool,
    open: BTreeMap<u64, Call>,
    /// The version of each key, according to its watch.
    watched: BTreeMap<String, u64>,
    /// For how long it was paused or cut off in this deployment.
    absence: Duration,
}

#[derive(Default)]
pub(crate) struct MapUsers {
    users: BTreeMap<usize, User>,
    last_ticket: u64,
    /// Whether the applications start no calls.
    is_resting: bool,
    seen: Observations,
    pub(crate) history: Vec<String>,
    /// The longest call of each measured failover.
    pub(crate) failovers: Vec<(Kind, Duration)>,
}

impl MapUsers {
    /// Returns whether a process passes its health check.
    pub(crate) fn is_ready(&self, node: usize) -> bool {
        self.users.get(&node).is_none_or(|user| user.is_ready || !user.has_copy)
    }
}

impl Platform {
    pub(crate) fn open_map(&mut self, node: usize) {
        let role = self.pods[&node].role;
        if role == Role::Voter && !self.drawn.voters_work {
            return;
        }
        let (has_copy, started) = (role != Role::Client, self.world.now);
        let options = MapOptions::default().lease(LEASE).copy(has_copy);
        let machine = if self.drawn.mode == Mode::Machine { 1 } else { 1 + node as u64 / 2 };
        let name =
            if self.drawn.has(Control::OwnMapNames) { node.to_string() } else { "sessions".into() };
        let opened =
            self.world.command(node, |engine, now| engine.open_map(now, &name, options, machine));
        let Some(Ok(map)) = opened else {
            return self.judge_progress(Some(format!("node {node} has no map: {opened:?}")));
        };
        let (is_ready, open, watched, absence) = Default::default();
        let user = User { map, started, has_copy, is_ready, open, watched, absence };
        self.maps.users.insert(node, user);
        self.start_map_call(node, READY, MapCall::Ready { timeout: Duration::from_secs(86_400) });
        self.start_map_call(node, WATCH, MapCall::Changes { prefix: "", cursor: &[] });
    }

    /// Records the open calls of a process that exits.
    pub(crate) fn close_map(&mut self, node: usize) {
        self.observe_map();
        let open =
            self.maps.users.remove(&node).into_iter().flat_map(|user| user.open.into_values());
        open.for_each(|call| self.record_call(node, &call, None));
    }

    /// Adds a call to the history. Without a reply, it may have taken effect.
    fn record_call(&mut self, node: usize, call: &Call, reply: Option<&MapReply>) {
        self.maps.history.push(call.line(node, self.world.now, reply));
    }

    fn start_map_call(&mut self, node: usize, ticket: u64, call: MapCall<'_>) {
        let map = self.maps.users[&node].map;
        if let Some(Err(error)) =
            self.world.command(node, |engine, now| engine.map_call(now, map, ticket, call))
        {
            self.on_map_result(node, ticket, Err(error));
        }
    }

    /// Starts a call with this probability, from `ready` until SIGTERM.
    pub(crate) fn call_map(&mut self, node: usize, permille: u64) {
        let Some(user) = self.maps.users.get_mut(&node) else { return };
        let is_active =
            user.is_ready && self.pods[&node].terminated.is_none() && !self.world.is_held_up(node);
        if !is_active
            || self.maps.is_resting
            || user.open.len() >= OPEN_CALLS
            || !self.random.chance(permille)
        {
            return;
        }
        let version_of = |key: &str| user.watched.get(key).copied().unwrap_or(1);
        let mut call = Call::draw(self.world.now, &mut self.random, version_of);
        let is_hasty = self.report.deployment == Kind::MixedFaults && self.random.chance(300);
        call.must_succeed = self.report.deployment.is_orderly();
        if is_hasty || self.drawn.has(Control::ShortTimeouts) {
            call.timeout = Duration::from_millis(1 << self.random.below(11));
        }
        let value = call.value(self.drawn.ballast * 100);
        let request = MapCall::Operate {
            key: call.key,
            operation: call.operation(&value),
            timeout: call.timeout,
        };
        self.maps.last_ticket += 1;
        user.open.insert(self.maps.last_ticket, call);
        self.start_map_call(node, self.maps.last_ticket, request);
    }

    pub(crate) fn on_map_result(&mut self, node: usize, ticket: u64, result: Result<MapReply>) {
        let Some(user) = self.maps.users.get_mut(&node) else { return };
        if let Some(call) = user.open.remove(&ticket) {
            // Porcupine finds the effect of a call that the history omits.
            if !result.as_ref().is_err_and(|error| error.message().ends_with("nothing was changed"))
            {
                self.record_call(node, &call, result.as_ref().ok());
            }
            self.judge_map_call(node, &call, &result);
            self.call_map(node, 250);
        } else if let Ok(MapReply::Changes(changes)) = result {
            if !self.drawn.has(Control::IgnoresEvents) {
                user.apply(&changes);
            }
            self.start_map_call(
                node,
                WATCH,
                MapCall::Changes { prefix: "", cursor: &changes.cursor },
            );
        } else if result == Ok(MapReply::Ready) {
            user.is_ready = true;
            self.note(format_args!("node {node} is ready"));
        }
    }
}

impl User {
    fn apply(&mut self, changes: &MapChanges) {
        for event in &changes.events {
            match (event.kind, &event.entry) {
                (MapEventKind::Set, Some(entry)) => {
                    self.watched.insert(entry.key.clone(), entry.version);
                }
                (MapEventKind::Removed, Some(entry)) => {
                    self.watched.remove(&entry.key);
                }
                (MapEventKind::Reload | MapEventKind::Reset, _) => self.watched.clear(),
                _ => {}
            }
        }
    }
}

//! Passes the outputs of the engine to the view, the subscriptions, waiting calls and tasks.

use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::Duration;

use seafoam_proto::unstable::{HoldKey, name_wait};
use seafoam_proto::{Engine, Error, GroupAction, Notice, Report, Time};

use super::batching::DIRECT_WRITES;
use super::calls::Reply;
use super::holds::Due;
use super::{Shared, defect};
use crate::events::queue::EventType;
use crate::log::is_logged;
use crate::system::executor::is_engine_thread;
use crate::{Event, GroupEvent, Label, Receipt};

/// Time for which a member continues after another process has taken its name.
const CONFLICT_GRACE: Duration = Duration::from_secs(5);
/// Time for which a node that has just joined stays open after its name turned out to be taken. It
/// sends nothing any more, but the application that started it can still subscribe and read the reason.
const REFUSAL_GRACE: Duration = Duration::from_millis(250);

/// Outputs of the engine that are delivered after its lock is released.
#[derive(Default)]
pub(super) struct EngineOutput {
    now: Time,
    /// Whether a state has changed that calls may wait for.
    changed: bool,
    /// Whether the driver has packets to send, or must wake up earlier than it planned, or is late.
    wakes_driver: bool,
    /// Replies to waiting calls, with their tickets.
    replies: Vec<(u64, Reply)>,
    /// Receipts of messages to members of groups, with their tickets.
    receipts: Vec<(u64, Receipt)>,
    group_actions: Vec<GroupAction>,
    holds: Due,
    /// The hung functions for which the node no longer waits, each with its hold, its term and its id.
    given_up: Vec<(HoldKey, u64, u64)>,
    /// Whether the calls of `leave` complete.
    left: bool,
    has_announced_leave: bool,
    /// Describes the messages that the leave has not delivered.
    undelivered: Option<String>,
    /// Whether the application has sent a message to a group or to all members.
    has_sent: bool,
    /// Why this cluster closes itself, and the time until then.
    closes: Option<(Error, Duration)>,
    /// The new voter list, if it has changed.
    voters: Option<Vec<String>>,
}

impl EngineOutput {
    fn reply(&mut self, ticket: u64, reply: Reply) {
        self.replies.push((ticket, reply));
    }

    fn complete(&mut self, ticket: u64, result: Result<Reply, Error>) {
        self.reply(ticket, result.unwrap_or_else(Reply::Failed));
    }
}

fn name_taken(name: &str, other: SocketAddr) -> Error {
    Error::conflict(format!(
        "another running node, at {other}, uses the name of this one, {name}, and started first: this \
         cluster closed itself; give this process another name or none, or set wait_for_name \
         (SEAFOAM_WAIT_FOR_NAME=true) if it replaces the other one"
    ))
}

impl Shared {
    /// Takes all outputs of the engine except its packets, which the driver takes. `reply` is delivered
    /// with them.
    pub(super) fn take_output(
        &self,
        engine: &mut Engine,
        now: Time,
        reply: Option<(u64, Reply)>,
    ) -> EngineOutput {
        engine.advance_maps(now);
        let holds = self.holds.lock().settle(engine, now);
        // Before the view changes, so that no reader of the view misses it.
        let has_contest_changed = self.copy_name_contest(engine, now);
        let mut output = EngineOutput { now, holds, ..self.publish(engine, now) };
        output.changed |= has_contest_changed;
        // After the reports, because dropping a request can let the engine read a connection again.
        output.group_actions.extend(std::iter::from_fn(|| engine.poll_group_action()));
        self.update_expiry(engine);
        output.replies.extend(reply);
        output.undelivered = engine.undelivered().filter(|_| output.left).map(str::to_owned);
        output.has_announced_leave = engine.has_announced_leave();
        if self.search.set_exchanging(engine.awaits_seed()) && !self.search.has_ended() {
            self.seeds.evidence_changed.notify_one();
        }
        if engine.has_claim_write() {
            self.claims_changed.notify_one();
        }
        if engine.has_store_request() {
            self.store_requested.notify_one();
        }
        output.wakes_driver = engine.has_transmits() || self.sleeps_too_long(engine, now);
        if let Some(voters) = output.voters.take() {
            // Still under the engine's lock, so that an older list cannot replace a newer one.
            self.store_voters(voters);
        }
        output
    }

    /// Copies whether the name of this node is contested. Returns whether that has changed.
    fn copy_name_contest(&self, engine: &Engine, now: Time) -> bool {
        let is_contested = engine.is_name_contested(now);
        let has_changed = is_contested != self.is_name_contested();
        if has_changed {
            self.is_name_contested.store(is_contested, Ordering::Release);
            if !is_contested {
                self.seeds.try_again(); // the node has ignored the members at its seeds
            }
        }
        has_changed
    }

    /// Returns whether the driver would miss a deadline of the engine.
    pub(super) fn sleeps_too_long(&self, engine: &Engine, now: Time) -> bool {
        let sleeps_until = Time(self.sleeps_until.load(Ordering::Relaxed));
        // A busy thread polls the driver's alarm only after many other tasks, so an input also wakes
        // a driver that has overslept.
        let is_overdue = sleeps_until != Time::ZERO && sleeps_until <= now;
        is_overdue || engine.next_deadline() < sleeps_until
    }

    /// Updates the view and the subscriptions to the state of the engine, and returns its other
    /// outputs.
    ///
    /// The view stays locked while events are published, so that a subscription with `initial`
    /// neither misses an event nor receives one twice.
    fn publish(&self, engine: &mut Engine, now: Time) -> EngineOutput {
        self.valid_until.store(engine.valid_until().0, Ordering::Release);
        let mut output = EngineOutput::default();
        // Most inputs change nothing, and must not lock the view against its readers.
        let mut view = None;
        let mut events = Vec::new();
        while let Some(report) = engine.poll_report() {
            match report {
                Report::MessageSent => output.has_sent = true,
                Report::Change(change) => {
                    view.get_or_insert_with(|| self.view.write()).apply(change, &self.name);
                    output.changed = true;
                }
                Report::Notice(notice) => {
                    let view = view.get_or_insert_with(|| self.view.write());
                    self.follow_request(engine, now, &notice);
                    if let Some(event) = self.apply_notice(notice, &mut output) {
                        output.changed |= view.note(&event);
                        events.push(event);
                    }
                }
            }
        }
        let Some(mut view) = view else { return output };
        view.refusal = engine.refusal();
        // The engine logs each change.
        let was_waiting = view.set_name_wait(name_wait(engine));
        // The node's name has become free, so it can now join through its seeds.
        if was_waiting && view.name_wait.is_none() {
            self.seeds.try_again();
        }
        output.changed |= was_waiting != view.name_wait.is_some();
        if !events.is_empty() {
            crate::log::log_statuses(&self.name, &events, || view.healthy_count());
            self.hub.publish(events);
        }
        output
    }

    /// Passes what happens to a received request on to its queue and its handler, and reports their load when asked.
    fn follow_request(&self, engine: &mut Engine, now: Time, notice: &Notice) {
        if let Notice::Group { group, ref event } = *notice
            && let Some(id) = event.request_id()
        {
            // After a pause, the cancellation of a request can be among the next notices.
            self.include_expiry(engine.request_deadline(id));
            if engine.needs_own_thread(group, id) {
                self.inboxes.scheduler(group).inspect(|scheduler| scheduler.set_aside(id));
            }
        } else if let Notice::GroupReview { group } = *notice {
            let load = self.inboxes.synchronise(engine, group);
            seafoam_proto::unstable::review_group(engine, now, group, load.is_full);
        } else if let Notice::StreamRoom { group, id } = *notice {
            self.inboxes.scheduler(group).inspect(|scheduler| scheduler.on_room(id));
        } else if let Notice::RequestCancelled { group, id } = *notice
            && let Some(cost) = self.inboxes.cancel_request(group, id)
        {
            engine.decline(now, id, "the request was cancelled before it started");
            engine.group_dropped(group, cost);
        }
    }

    /// Applies a notice of the engine, or adds it to `output`. Returns it if it is an event of the cluster.
    fn apply_notice(&self, notice: Notice, output: &mut EngineOutput) -> Option<Event> {
        match notice {
            Notice::Event(event) => return Some(event),
            Notice::Pong { ticket, millis } => output.reply(ticket, Reply::Pong(millis)),
            Notice::Sent { ticket, acknowledged, is_member_gone } => {
                output.reply(ticket, Reply::Sent { acknowledged, is_member_gone });
            }
            Notice::Keys { ticket, outcome } => output.reply(ticket, Reply::Keys(outcome)),
            Notice::Claimed { ticket, result } => output.reply(ticket, Reply::Claimed(result)),
            Notice::Found { ticket, result } => output.complete(ticket, result.map(Reply::Found)),
            Notice::MapResult { ticket, result } => output.complete(ticket, result.map(Reply::Map)),
            Notice::WorkReport { ticket, report } => output.reply(ticket, Reply::Work(report)),
            Notice::Resigned { ticket, done } => output.reply(ticket, Reply::Resigned { done }),
            Notice::Receipt { ticket, index, confirmed, missing } => {
                let label = Label::new(self.advertised(), index);
                output.reply(ticket, Reply::Receipt(Receipt { label, confirmed, missing }));
            }
            Notice::GroupProbe { group } => self.inboxes.probe(group),
            Notice::FunctionGivenUp { job, function, term } => {
                output.given_up.push((job.map_or(HoldKey::Lead, HoldKey::Job), term, function));
            }
            Notice::Group { group, event } => {
                output.changed |=
                    matches!(event, GroupEvent::Member { .. } | GroupEvent::Closed { .. });
                self.batching.note_received();
                self.inboxes.publish(group, event);
            }
            Notice::GroupCurrent { group } => {
                self.inboxes.note_current(group);
                output.changed = true;
            }
            Notice::GroupSize { group, others } => {
                self.inboxes.set_others(group, others);
                output.changed = true;
            }
            Notice::GroupSent { ticket, number, confirmed, missing, is_member_gone } => {
                // The address is read once, because it has a lock.
                let earlier = output.receipts.last().and_then(|(_, receipt)| receipt.label.parts());
                let address = earlier.map_or_else(|| self.advertised(), |(address, _)| address);
                let receipt = Receipt { label: Label::new(address, number), confirmed, missing };
                match is_member_gone {
                    true => output.reply(ticket, Reply::ReceiptWithoutMember(receipt)),
                    false => output.receipts.push((ticket, receipt)),
                }
            }
            // Under the engine's lock, so that the last result cannot overtake this one on another thread.
            Notice::GroupAnswer { ticket, event, is_last: false } => {
                self.calls.complete(ticket, Reply::Answer { event, is_last: false });
            }
            Notice::GroupAnswer { ticket, event, is_last } => {
                output.reply(ticket, Reply::Answer { event, is_last });
            }
            Notice::RequestCancelled { .. }
            | Notice::StreamRoom { .. }
            | Notice::GroupReview { .. } => {} // see `follow_request`
            Notice::Lease(_) => output.changed = true,
            Notice::Left => output.left = true,
            Notice::Lighthouses { lighthouses } => output.voters = Some(lighthouses),
            Notice::NameTaken { other, at_once } => {
                let grace = if at_once { REFUSAL_GRACE } else { CONFLICT_GRACE };
                output.closes = Some((name_taken(&self.name, other), grace));
            }
            Notice::OutdatedCluster { reason } => {
                output.closes = Some((Error::not_available(&*reason), Duration::ZERO));
            }
            Notice::Log(level, text) if is_logged(level) => crate::log::write(level, text),
            Notice::Log(..) => {}
        }
        None
    }

    /// Passes the actions of groups to their connections. Outside of a burst, the application's
    /// thread writes a few frames itself (see `batching.rs`).
    fn act_on_connections(&self, actions: Vec<GroupAction>, now: Time) {
        let is_application = !is_engine_thread();
        if is_application {
            self.batching.note_send(now);
        }
        // Only the engine thread blocks SIGPIPE. On Linux, `send` suppresses it with a flag.
        let is_direct = is_application
            && cfg!(target_os = "linux")
            && actions.len() <= DIRECT_WRITES
            && !self.batching.is_burst(now);
        for action in actions {
            if is_direct
                && let GroupAction::Write { token } = action
                && let Some(mailbox) = self.groups.mailbox(token)
            {
                let written = catch_unwind(AssertUnwindSafe(|| mailbox.write_now(token)));
                written.unwrap_or_else(|_| self.shut(Some(defect())));
                self.batching.begin_gap(self.now());
            } else if self.groups.act(action) {
                self.wake.notify_one();
            }
        }
    }

    /// Delivers results to waiting calls. Must run without the engine's lock.
    pub(super) fn deliver(&self, output: EngineOutput) {
        if output.wakes_driver {
            self.wake.notify_one();
        }
        if !output.receipts.is_empty() || !output.replies.is_empty() {
            self.batching.note_received();
        }
        if !output.receipts.is_empty() {
            self.calls.complete_with_receipts(output.receipts);
        }
        for (ticket, reply) in output.replies {
            self.calls.complete(ticket, reply);
        }
        output.holds.deliver();
        for (key, term, function) in output.given_up {
            self.forget_function(&key, term, function);
        }
        // A send counts towards a burst even if it has caused no action.
        if output.has_sent || !output.group_actions.is_empty() {
            self.act_on_connections(output.group_actions, output.now);
        }
        if output.has_announced_leave {
            self.on_leave_announced();
        }
        if output.left {
            self.complete_leave(output.undelivered.as_deref());
        }
        if let Some((reason, grace)) = output.closes {
            self.waiters.schedule_close(self.now() + grace, reason);
            self.wake.notify_one();
        }
        if output.changed {
            if self.needs_evidence() {
                self.seeds.evidence_changed.notify_one(); // a member may have contacted this node
            }
            self.check_waiters().deliver();
            // The deadlines of waiting calls may have changed. A running driver reads them
            // before it sleeps.
            let is_driver_asleep = self.sleeps_until.load(Ordering::Relaxed) != 0;
            if is_driver_asleep && !output.wakes_driver {
                self.wake.notify_one();
            }
        }
    }
}

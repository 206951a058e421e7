//! Groups: members of the cluster that exchange ordered messages, requests and answers.
//!
//! A member publishes the names of its groups together with its tags. It sends the messages of a
//! group to each other member over one lasting connection, which it opens for the first message.
//! The receiver acknowledges a message when its program has room for it; until then it reads no
//! further, so that TCP slows the sender down. After a lost connection the sender repeats what was
//! not acknowledged, and the receiver ignores what it has.
//!
//! Small frames also travel as datagrams (`copies`): at once while no connection is open, and
//! otherwise if their acknowledgement is late. Their answers return on both paths.

mod absent;
pub mod assignment;
mod calls;
mod connections;
mod copies;
mod departures;
mod entry;
mod exclusive;
mod failures;
mod farewell;
mod frame;
mod handover;
mod jobs;
mod kept_answers;
mod key_lists;
mod key_set;
mod last_state;
mod leader;
mod leaving;
mod machine_note;
mod messages;
mod mixed_sharing;
mod opening;
mod peer;
mod permit;
mod run;
mod sharing;
mod slots;
mod slow_members;
mod state;
mod watchdog;
mod work;
mod work_facts;
pub mod work_view;
pub(crate) mod work_wire;
mod worker;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::limits;
use crate::members::{MemberId, SELF};
use crate::output::Notice;
use crate::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Status;
use crate::wire::job_leases::JobLeaseRow;
use absent::{AbsentMembers, Returned};
use calls::Calls;
use connections::Connection;
use departures::Departures;
use entry::{Entry, SharedState};
pub(crate) use entry::{is_valid_group_name, names};
use exclusive::Exclusive;
use failures::Failures;
use farewell::Farewell;
pub(crate) use handover::term_of_note;
use jobs::Job;
pub use jobs::check_job_name;
use kept_answers::KeptAnswers;
pub(crate) use leader::{Leader, hold_of};
use leaving::Leaving;
pub(crate) use machine_note::{Permits, note_of};
pub(crate) use messages::{Audience, Call};
use messages::{Purpose, Questions};
use mixed_sharing::Yielding;
use peer::{LAST_ANSWER_TIME, Left, Link, Peer, Receiving, Sending};
use sharing::Sharing;
use state::Exchange;
pub(crate) use work_facts::{are_too_many_lists, key_hash, shows_work};

pub use connections::{GroupAction, GroupFlow};
pub use frame::{GroupFrame, GroupFrameHead, GroupFrameKind};
pub(crate) use opening::{is_opening, offers_aes, read as read_opening};
pub use run::GroupRun;

/// Takes the encoded head and the payload of a frame, and returns whether it has room for another one.
pub(crate) type FrameSink<'a> = &'a mut dyn FnMut(&[u8], &Arc<[u8]>) -> bool;

/// How a program takes part in a group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Reader,
    /// The program reads, and exchanges its state with other members.
    StateSharer,
    /// The program reads nothing.
    Sender,
}

struct Group {
    name: Arc<str>,
    only_sends: bool,
    peers: SortedMap<MemberId, Peer>,
    /// Number of messages that the program has published.
    published: u32,
    /// Sum of [`cost`] of the messages that the program has not read.
    unread: usize,
    /// How often the program has read.
    reads: u64,
    /// Connections that wait until the program has read some of them.
    held: Vec<u64>,
    leaving: Option<Leaving>,
    exchange: Exchange,
    /// The weight with which this node takes part in the work.
    weight: u8,
    sharing: Option<Sharing>,
    yielding: Option<Yielding>,
    exclusive: Option<Exclusive>,
    failures: Failures,
}

/// The groups of this node.
#[derive(Default)]
pub(crate) struct Groups {
    joined: SortedMap<u64, Group>,
    connections: SortedMap<u64, Connection>,
    calls: Calls,
    asked: Questions,
    /// What was delivered from former members of the groups: instance id, epoch and last number.
    /// This node may regard a member as dead that lives and sends a message again.
    former: VecDeque<(u64, u64, u64)>,
    absent: AbsentMembers,
    actions: VecDeque<GroupAction>,
    /// By the ids of their timers.
    jobs: SortedMap<u64, Job>,
    /// The releases of jobs that this node no longer wants, until the timer of the leases takes them.
    dropped_leases: Vec<JobLeaseRow>,
    /// Whether a lost job stays with this node until the application resigns it.
    pub(crate) confirms_jobs: bool,
    departures: Departures,
    /// Time that a leave of the cluster may take after the work has stopped. `None` if it does not wait
    /// for the work.
    pub(crate) leave_budget: Option<Duration>,
    pub(crate) leader: Leader,
    kept: KeptAnswers,
}

impl Groups {
    /// The names of all groups as the tags contain them: in order, separated by spaces.
    pub(crate) fn names(&self) -> String {
        let render = |is_complete: bool| {
            let entry = |group: &Group| {
                let (state, weight) = (group.exchange.published(), group.own_weight());
                let is_short = !is_complete && state == SharedState::Missing;
                let state = if is_short { SharedState::Present } else { state };
                let sharing = group.sharing.as_ref();
                let has_begun = sharing.is_some_and(|sharing| sharing.has_begun);
                let list = group.offered_list().filter(|_| is_complete);
                let is_exclusive = group.exclusive.is_some();
                let only_sends = group.only_sends;
                Entry { state, weight, has_begun, is_exclusive, list, only_sends }
                    .render(&group.name)
            };
            let members = self.joined.values().filter(|group| group.leaving.is_none());
            let mut names: Vec<_> = members.map(entry).collect();
            names.sort_unstable();
            entry::join(&names)
        };
        let names = render(true);
        if entry::has_newer_frames(&names) { names } else { render(false) }
    }

    pub(crate) fn len(&self) -> usize {
        self.joined.len()
    }

    /// The number of former members for which messages are kept or counted.
    pub(crate) fn absent(&self) -> usize {
        self.absent.len()
    }

    /// The number of requests that wait for answers of other members.
    pub(crate) fn calls(&self) -> usize {
        self.calls.requests()
    }

    /// The number of answers that are kept to repeat them.
    pub(crate) fn kept_answers(&self) -> usize {
        self.kept.len()
    }

    /// Removes old answers.
    pub(crate) fn answers_timer(&mut self, ctx: &mut Context, now: Time) {
        self.kept.expire(ctx, now);
    }

    /// The number of requests of other members that wait for an answer of the program.
    pub(crate) fn unanswered(&self) -> usize {
        self.asked.0.len()
    }

    /// Returns the id of a group that this node has joined.
    pub(crate) fn find(&self, name: &str) -> Option<u64> {
        self.joined.iter().find(|(_, group)| &*group.name == name).map(|(id, _)| *id)
    }

    /// Adds a group without members and returns its id. The caller publishes the new list of names
    /// and then passes in all members.
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted, `conflict` if the program is in the group,
    /// `busy` if the names of all groups are too long.
    pub(crate) fn join(&mut self, ctx: &mut Context, name: &str, role: Role) -> Result<u64> {
        if !is_valid_group_name(name) {
            let text = format!(
                "group name {name:?} is refused: it takes 1 to {} letters, digits and ._:/@-",
                limits::GROUP_NAME_BYTES
            );
            return Err(Error::new(ErrorCode::InvalidConfig, text));
        }
        if self.joined.values().any(|group| &*group.name == name) {
            let text = format!("this cluster has joined the group {name:?} already");
            return Err(Error::new(ErrorCode::Conflict, text));
        }
        // With a space and the longest marks of an entry for each group.
        let names = self.joined.values().map(|group| group.name.len()).chain([name.len()]);
        let length = names.map(|length| length + 6).sum::<usize>() - 1;
        if length > limits::GROUP_NAMES_BYTES {
            let text = format!(
                "the names of this node's groups would take {length} bytes with {name:?}, and the \
                 limit is {}",
                limits::GROUP_NAMES_BYTES
            );
            return Err(Error::new(ErrorCode::Busy, text));
        }
        let id = ctx.next_token();
        let group = Group {
            name: name.into(),
            only_sends: role == Role::Sender,
            peers: SortedMap::new(),
            published: 0,
            unread: 0,
            reads: 0,
            held: Vec::new(),
            leaving: None,
            exchange: Exchange::new(role == Role::StateSharer),
            weight: 0,
            sharing: None,
            yielding: None,
            exclusive: None,
            failures: Failures::default(),
        };
        self.joined.insert(id, group);
        Ok(id)
    }

    /// Removes a group. Calls that wait for its members fail.
    pub(crate) fn leave(&mut self, ctx: &mut Context, id: u64) {
        let Some(group) = self.joined.remove(&id) else { return };
        if group.leaving.is_none_or(|leaving| !leaving.is_closed) {
            let event = GroupEvent::Closed { error: None };
            ctx.notices.push_back(Notice::Group { group: id, event });
        }
        for (member, peer) in group.peers {
            self.end_peer(ctx, member, peer);
        }
        self.asked.0.retain(|asked| asked.group != id);
        self.absent.leave(id);
        ctx.timers.disarm(Timer::GroupState(id));
        ctx.timers.disarm(Timer::GroupWork(id));
        ctx.timers.disarm(Timer::GroupLease(id));
        ctx.timers.disarm(Timer::GroupPause(id));
    }

    /// Applies a change of a member to all groups.
    pub(crate) fn update_member(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        if self.joined.is_empty() || id == SELF {
            return;
        }
        let member = ctx.members.get(id);
        let has_left =
            member.is_some_and(|member| member.is_healthy() || member.status == Status::Left);
        let member = member.filter(|member| member.is_healthy());
        let known = ctx.members.get(id).map(|member| member.identity.instance);
        let instance = member.map(|member| member.identity.instance);
        let incarnation = member.map(|member| member.incarnation);
        let groups = member.map(|member| Arc::clone(member.tags.groups())).unwrap_or_default();
        let ids: Vec<_> = self.joined.keys().copied().collect();
        for group_id in ids {
            let Some(group) = self.joined.get_mut(&group_id) else { continue };
            let role = instance.zip(Entry::find(&groups, &group.name));
            match (group.peers.get_mut(&id), role) {
                (Some(peer), Some((instance, entry)))
                    if peer.instance == instance && peer.left.is_none() =>
                {
                    (peer.node, peer.admitted) = (None, None);
                    peer.has_newer_frames = entry::has_newer_frames(&groups);
                    let before = std::mem::replace(&mut peer.entry, entry);
                    self.note_entry(ctx, now, (group_id, id), (before, entry));
                    self.note_suspicion(ctx, now, group_id, id);
                    continue;
                }
                (Some(peer), None) if has_left && known == Some(peer.instance) => {
                    if incarnation.is_some_and(|known| peer.awaits_record(now, known)) {
                        ctx.timers.arm(now + LAST_ANSWER_TIME, Timer::GroupLeft(id));
                    } else {
                        self.note_left(ctx, now, group_id, (id, instance.is_some()));
                    }
                    continue;
                }
                (Some(_), _) => self.remove_peer(ctx, now, group_id, id),
                (None, _) => {}
            }
            if let Some((instance, entry)) = role {
                let newer_frames = entry::has_newer_frames(&groups);
                self.add_peer(ctx, now, group_id, (id, instance), (entry, newer_frames));
            }
        }
    }

    /// Removes a member that is dead, has left or was replaced from all groups.
    pub(crate) fn remove_member(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        let ids: Vec<_> = self.joined.keys().copied().collect();
        for group in ids {
            self.remove_peer(ctx, now, group, id);
        }
    }

    fn add_peer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group_id: u64,
        (id, instance): (MemberId, u64),
        (entry, has_newer_frames): (Entry, bool),
    ) {
        let (Some(node), epoch) = (ctx.node(id), ctx.next_token()) else { return };
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        // Tokens start anew in a restarted process, whose instance id tells it apart.
        let (sending, missed) = match self.absent.take(now, group_id, instance) {
            Some(Returned::Complete(sending)) => (sending, 0),
            Some(Returned::Missed(missed)) => (Sending::new(epoch), missed),
            None => (Sending::new(epoch), 0),
        };
        let peer = Peer {
            instance,
            entry,
            node: Some(Arc::clone(&node)),
            sending,
            receiving: Receiving::default(),
            left: None,
            admitted: None,
            has_newer_frames,
            suspected_since: None,
            is_reported: false,
            warned_at: None,
            farewell: Farewell::default(),
        };
        group.peers.insert(id, peer);
        let event = GroupEvent::Member { node, joined: true };
        ctx.notices.push_back(Notice::Group { group: group_id, event });
        self.note_entry(ctx, now, (group_id, id), (Entry::default(), entry));
        self.note_suspicion(ctx, now, group_id, id);
        self.resume(ctx, now, (group_id, id), missed);
    }

    /// Adds the sender of a message that this node does not know as a member of the group: it has joined
    /// just now, or has left again already, which is noted later.
    fn admit_sender(&mut self, ctx: &mut Context, now: Time, group: u64, id: MemberId) {
        let member = ctx.members.get(id).filter(|member| member.is_healthy() && id != SELF);
        let is_known = self.peer(group, id).is_some();
        if let Some(member) = member.filter(|_| !is_known) {
            let (instance, incarnation) = (member.identity.instance, member.incarnation);
            // A member without the newer frames sends nothing more when it has left.
            self.add_peer(ctx, now, group, (id, instance), (Entry::default(), true));
            if let Some(peer) = self.peer(group, id) {
                peer.admitted = Some((now, incarnation));
            }
            ctx.timers.arm(now + LAST_ANSWER_TIME, Timer::GroupLeft(id));
        }
    }

    /// Reacts to what a member has changed in its entry.
    fn note_entry(
        &mut self,
        ctx: &mut Context,
        now: Time,
        place: (u64, MemberId),
        (before, after): (Entry, Entry),
    ) {
        if before.state != after.state && after.shares_state() {
            self.meet_state(ctx, now, place, !before.shares_state());
        }
        let work = |entry: Entry| (entry.weight, entry.has_begun, entry.is_exclusive, entry.list);
        if work(before) != work(after) {
            self.yield_to_exclusive_work(ctx, now, place.0);
            self.note_sharer(ctx, now, place, (before, after));
            self.note_worker(ctx, now, place, (before, after));
            self.note_list(ctx, now, place, after);
        }
    }

    /// Sends to a member that has returned what it has missed, or how much that was.
    fn resume(&mut self, ctx: &mut Context, now: Time, (group, id): (u64, MemberId), missed: u64) {
        let repeat = Self::first_copy(ctx, now, id);
        let Some(peer) = self.peer(group, id) else { return };
        if missed > 0 {
            ctx.stats.group_messages_missed += missed;
            if peer.has_newer_frames {
                peer.sending.push_missed(missed, repeat);
            }
        }
        if peer.sending.has_queued() {
            self.advance(ctx, now, group, id);
            self.send_copies(ctx, now, group, id);
        }
    }

    /// A member has left the group, and `is_running` says whether it still belongs to the cluster. It
    /// gets no further messages, but can finish what it has begun.
    fn note_left(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group: u64,
        (id, is_running): (MemberId, bool),
    ) {
        let Some(peer) = self.peer(group, id) else { return };
        let was_running = peer.left.map(|left| left.is_running);
        if was_running != Some(is_running) {
            let is_reported = peer.left.is_some_and(|left| left.is_reported);
            peer.left = Some(Left { at: now, is_running, is_reported });
        }
        if was_running.is_none() {
            self.pass_on_tasks(ctx, now, group, id);
        }
        let Some(peer) = self.peer(group, id) else { return };
        if !peer.is_needed(now) {
            return self.remove_peer(ctx, now, group, id);
        }
        if peer.has_finished(now) {
            self.report_left(ctx, group, id);
        }
        let Some(peer) = self.peer(group, id) else { return };
        // A member that only its last messages have shown had left before any call to it began.
        let is_over = |left: Left| now >= left.at + LAST_ANSWER_TIME;
        if peer.admitted.is_some() || peer.left.is_some_and(is_over) {
            self.end_calls_to_former(ctx, now, (group, id));
        }
        if ctx.timers.when(Timer::GroupLeft(id)).is_none() {
            ctx.timers.arm(now + LAST_ANSWER_TIME, Timer::GroupLeft(id));
        }
    }

    /// A member is gone. Others take over its work.
    fn pass_on_tasks(&mut self, ctx: &mut Context, now: Time, group: u64, id: MemberId) {
        let Some(peer) = self.peer(group, id) else { return };
        let before = std::mem::take(&mut peer.entry);
        self.miss_state(ctx, now, (group, id), before.state);
        self.note_entry(ctx, now, (group, id), (before, Entry::default()));
    }

    /// Reports that a member is gone, once.
    fn report_left(&mut self, ctx: &mut Context, group: u64, id: MemberId) {
        let Some(peer) = self.peer(group, id) else { return };
        let is_reported =
            peer.left.as_mut().map(|left| std::mem::replace(&mut left.is_reported, true));
        let node = ctx.node(id).or_else(|| peer.node.clone());
        if let Some(node) = node.filter(|_| is_reported != Some(true)) {
            let event = GroupEvent::Member { node, joined: false };
            ctx.notices.push_back(Notice::Group { group, event });
        }
    }

    fn remove_peer(&mut self, ctx: &mut Context, now: Time, group_id: u64, id: MemberId) {
        let Some(peer) = self.peer(group_id, id) else { return };
        let (has_left, was_reader) = (peer.left.is_some(), peer.reads());
        if !has_left {
            self.pass_on_tasks(ctx, now, group_id, id);
        }
        self.report_left(ctx, group_id, id);
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let Some(peer) = group.peers.remove(&id) else { return };
        group.exchange.forget(id);
        self.asked.0.retain(|asked| {
            // The program still merges the state of a member that has left.
            (asked.group, asked.member) != (group_id, id) || asked.purpose == Purpose::Merged
        });
        let instance = peer.instance;
        let sending = self.end_peer(ctx, id, peer);
        let member = ctx.members.get(id).filter(|member| member.identity.instance == instance);
        if was_reader && member.is_some_and(|member| member.status == Status::Dead) {
            self.absent.add(now, group_id, instance, sending);
        }
    }

    /// Closes the connections with a former member of a group, and fails the calls that wait for it.
    /// Returns the messages that the member has not acknowledged.
    fn end_peer(&mut self, ctx: &mut Context, id: MemberId, mut peer: Peer) -> Sending {
        let sending = match peer.sending.link {
            Link::Opening(token) | Link::Open(token) => Some(token),
            Link::Closed(_) | Link::Postponed(_) => None,
        };
        for token in sending.into_iter().chain(peer.receiving.connection) {
            self.close(token);
        }
        // Also without an epoch: a member that returns has been cut off.
        let (epoch, delivered) = (peer.receiving.epoch, peer.receiving.delivered);
        if peer.instance != 0 {
            if self.former.len() >= limits::GROUP_FORMER_MEMBERS {
                self.former.pop_front();
            }
            self.former.push_back((peer.instance, epoch.unwrap_or(0), delivered));
        }
        if let Some(node) = ctx.node(id).or_else(|| peer.node.take()) {
            for ticket in peer.sending.take_tickets() {
                self.calls.fail(ctx, ticket, id, &node);
            }
        }
        peer.sending
    }

    /// Returns the other members of a group.
    pub(crate) fn members(&self, group: u64) -> impl Iterator<Item = MemberId> {
        let peers = self.joined.get(&group).into_iter().flat_map(|group| group.peers.iter());
        peers.filter(|(_, peer)| peer.left.is_none()).map(|(id, _)| *id)
    }

    /// Returns the members of a group whose programs read, including this node.
    pub(crate) fn readers(&self, group: u64) -> impl Iterator<Item = MemberId> {
        self.joined.get(&group).into_iter().flat_map(|group| {
            let me = (!group.only_sends && group.leaving.is_none()).then_some(SELF);
            let peers = group.peers.iter().filter(|(_, peer)| peer.reads());
            me.into_iter().chain(peers.map(|(id, _)| *id))
        })
    }
}

impl Group {
    /// Fails with `conflict` if the program cannot receive work.
    fn check_reads(&self) -> Result<()> {
        if !self.only_sends {
            return Ok(());
        }
        let text = format!(
            "this program has joined the group {:?} only to send, so it cannot share work there",
            self.name
        );
        Err(Error::new(ErrorCode::Conflict, text))
    }
}

/// Returns the number of the last message that a former member with this instance id and epoch has
/// delivered, or 0.
fn delivered_before(former: &VecDeque<(u64, u64, u64)>, numbering: (u64, u64)) -> u64 {
    let mut former = former.iter();
    let before = former.rfind(|(instance, epoch, _)| (*instance, *epoch) == numbering);
    before.map_or(0, |(.., number)| *number)
}

fn left() -> Error {
    Error::new(ErrorCode::Closed, "this cluster has left the group")
}

//! Detects a stream whose connection cannot be replaced. Parts travel only by TCP, and a stream needs no timeout, so
//! both ends could otherwise wait for ever while probes and datagrams still pass.
//!
//! The caller sends a keepalive on its connection, which the member acknowledges there. Each end gives up its streams
//! when the other one is healthy, but has been silent on that connection for [`PATIENCE`].

use std::time::Duration;

use super::abandoned::abandon;
use super::group::GroupIo;
use super::peer::Peer;
use super::questions::{Caller, GroupQuestion};
use super::{Env, Groups};
use crate::membership::members::SELF;
use crate::messaging::transport::{CHECK_INTERVAL, caller};
use crate::time::Time;
use crate::timers::MessagingTimer;

const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// It outlasts the replacement of a stalled connection, and a short cut.
const PATIENCE: Duration = Duration::from_secs(10);

/// The time for which a connection has carried nothing from a member.
#[derive(Default)]
struct Silence {
    checked_at: Option<Time>,
    length: Duration,
}

impl Silence {
    /// Adds the time since the last check, unless the silence `is_explained`. Returns whether it is too long.
    fn extend(&mut self, now: Time, is_explained: bool) -> bool {
        if let Some(before) = self.checked_at.replace(now).filter(|_| !is_explained) {
            // A pause of this process counts as one interval.
            self.length += now.since(before).min(CHECK_INTERVAL);
        }
        self.length >= PATIENCE
    }
}

/// Watches the streams between this node and one member.
#[derive(Default)]
pub(super) struct StreamWatch {
    of_handler: Silence,
    of_caller: Silence,
    next_keepalive: Option<Time>,
}

impl StreamWatch {
    /// Notes a frame, or a part of one, on the connection that this node has opened.
    pub(super) fn note_handler(&mut self) {
        self.of_handler = Silence::default();
    }

    /// Notes a request, or anything on the connection that the member has opened.
    pub(super) fn note_caller(&mut self) {
        self.of_caller = Silence::default();
    }
}

/// Checks the streams that this node reads from a member.
pub(super) fn check_calls(peer: &mut Peer, io: &mut GroupIo<'_>) {
    let (sending, watch) = (&peer.channel.sending, &mut peer.stream_watch);
    if caller::streams(&peer.channel).next().is_none() {
        watch.note_handler();
        watch.next_keepalive = None;
        return;
    }
    io.arm_within(CHECK_INTERVAL, MessagingTimer::GroupConnect);
    // A member whose queue of events is full does not read the keepalive.
    let is_held = sending.is_connected() && sending.full_since().is_some();
    if watch.of_handler.extend(io.now, is_held || peer.suspected_since.is_some()) {
        watch.note_handler();
        let streams = caller::streams(&peer.channel).collect();
        peer.fail_unreachable(io, streams);
    } else if *watch.next_keepalive.get_or_insert(io.now + KEEPALIVE_INTERVAL) <= io.now {
        watch.next_keepalive = Some(io.now + KEEPALIVE_INTERVAL);
        caller::keep_alive(&mut peer.channel, io.transport, io.ctx, io.now);
    }
}

/// Checks the streams that this node's handlers write to other members.
pub(super) fn check_handlers(groups: &mut Groups, env: Env<'_>) {
    let io = &mut groups.shared.io(env);
    let is_watched = |asked: &GroupQuestion| {
        asked.caller == Caller::Waiting
            && asked.peer.member != SELF
            && asked.terms.is_some_and(|terms| terms.is_stream)
    };
    for id in io.questions.ids(is_watched) {
        let Some(at) = io.questions.get(id).map(|asked| asked.peer) else { continue };
        let Some(group) = groups.joined.get_mut(&at.group) else { continue };
        let Some(peer) = group.peers.get_mut(&at.member) else { continue };
        let is_explained = !group.inbox.held.is_empty() || peer.suspected_since.is_some();
        if peer.stream_watch.of_caller.extend(io.now, is_explained) {
            abandon(group, io, id, Caller::Cancelled);
        }
        io.arm_within(CHECK_INTERVAL, MessagingTimer::GroupConnect);
    }
}

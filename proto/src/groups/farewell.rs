//! A node that leaves a group asks each member whether it has sent everything and has all answers.
//!
//! Silence does not prove either: TCP can delay a request for a second, and answers have no
//! acknowledgement. The poll is a datagram without frames. A member replies when it knows of the leave and
//! its queue is empty, with a frame `Want` of number 0, and one more for each answer that it lacks.

use std::sync::Arc;
use std::time::Duration;

use crate::context::Context;
use crate::groups::Groups;
use crate::groups::copies::{room, send_copy};
use crate::groups::frame::{GroupFrame, GroupFrameHead, GroupFrameKind};
use crate::groups::messages::{Asked, Purpose};
use crate::groups::peer::Peer;
use crate::limits;
use crate::members::MemberId;
use crate::time::Time;
use crate::wire::Record;

/// Time for which the node waits for what members still send. TCP repeats a lost packet three times in it.
const MESSAGE_PATIENCE: Duration = Duration::from_secs(2);
/// Age up to which the node waits for the confirmation of an answer. Most callers have given up by then.
const ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Interval between two polls of a member.
const INTERVAL: Duration = Duration::from_millis(40);
/// Number of members up to which `INTERVAL` holds. It grows in proportion beyond that.
const MEMBERS: usize = 64;
/// Age up to which an answer is repeated without a request, because it may not have arrived.
const REPEATED: Duration = Duration::from_secs(1);

/// What the node knows of a member's last messages.
#[derive(Default)]
pub(super) struct Farewell {
    /// Whether the member has nothing more to send.
    is_drained: bool,
    next_poll: Time,
}

/// The answers to a member that it has not confirmed.
#[derive(Clone, Copy)]
pub(super) struct Unconfirmed {
    /// The highest number of their requests.
    number: u64,
    /// When the program gave the last one.
    at: Time,
}

impl Unconfirmed {
    /// Adds the answer to the request with this number.
    pub(super) fn add(before: &mut Option<Self>, now: Time, number: u64) {
        let number = before.map_or(number, |before| before.number.max(number));
        *before = Some(Self { number, at: now });
    }
}

/// What a node that leaves still waits for.
#[derive(Default)]
pub(super) struct Awaited {
    pub(super) messages: bool,
    pub(super) confirmations: bool,
}

fn want(number: u64) -> GroupFrame {
    GroupFrame { kind: GroupFrameKind::Want, number, payload: Arc::default() }
}

fn can_reply(peer: &Peer, now: Time) -> bool {
    peer.has_newer_frames && peer.suspected_since.is_none() && !peer.has_left_before(now)
}

impl Groups {
    /// Polls the members of a group that this node leaves, as far as that is due.
    pub(super) fn poll_members(&mut self, ctx: &mut Context, now: Time, group_id: u64) -> Awaited {
        let mut awaited = Awaited::default();
        let Some(group) = self.joined.get_mut(&group_id) else { return awaited };
        let Some(leaving) = &group.leaving else { return awaited };
        let has_room = !group.only_sends && group.unread < limits::SUBSCRIPTION_BYTES;
        let receives = has_room && !leaving.is_closed && now < leaving.since + MESSAGE_PATIENCE;
        let interval = INTERVAL * u32::try_from(group.peers.len().div_ceil(MEMBERS)).unwrap_or(1);
        for (id, peer) in group.peers.iter_mut().filter(|(_, peer)| can_reply(peer, now)) {
            let messages = receives && !peer.farewell.is_drained;
            // A member that waits for another answer cannot confirm the earlier ones.
            let is_unanswered = |asked: &Asked| {
                let is_request = matches!(asked.purpose, Purpose::Answer(_));
                is_request && (asked.group, asked.member) == (group_id, *id)
            };
            let confirmation =
                peer.receiving.unconfirmed.is_some_and(|it| now < it.at + ANSWER_PATIENCE)
                    && !self.asked.0.values().any(is_unanswered);
            awaited.messages |= messages;
            awaited.confirmations |= confirmation;
            if (messages || confirmation) && peer.farewell.next_poll <= now {
                peer.farewell.next_poll = now + interval;
                if let Some(address) = ctx.members.get(*id).map(|member| member.address()) {
                    let me = ctx.me();
                    ctx.send_records(address, [Record::Member(me)]);
                }
                send_copy(ctx, (&group.name, *id), &peer.sending, &[]);
            }
        }
        awaited
    }

    /// Handles the frames of a datagram that are a poll or the reply to one, and removes them.
    pub(super) fn on_farewell(
        &mut self,
        ctx: &mut Context,
        (group_id, id): (u64, MemberId),
        (epoch, acknowledged): (u64, u64),
        frames: &mut Vec<GroupFrame>,
    ) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let is_reply = frames.first() == Some(&want(0));
        if is_reply {
            frames.remove(0);
        }
        let Some(peer) = group.peers.get_mut(&id) else { return };
        if is_reply {
            peer.farewell.is_drained = group.leaving.is_some();
            if frames.is_empty() && peer.receiving.epoch == Some(epoch) {
                peer.receiving.unconfirmed.take_if(|open| open.number <= acknowledged);
            }
        } else if frames.is_empty() && peer.left.is_some() && !peer.sending.has_queued() {
            let most = room(ctx).saturating_sub(1 + group.name.len()) / GroupFrameHead::BYTES;
            let numbers = std::iter::once(0).chain(peer.sending.unanswered());
            let reply: Vec<_> = numbers.take(most).map(want).collect();
            send_copy(ctx, (&group.name, id), &peer.sending, &reply);
        }
    }

    /// Repeats the last answers when this node gives up a group, or all of them. Members of earlier
    /// versions do not reply to polls, and those that know that the node has left do not ask again.
    pub(crate) fn repeat_last_answers(&self, ctx: &mut Context, now: Time, group: Option<u64>) {
        let left = self.joined.iter().filter(|(id, _)| group.is_none_or(|group| group == **id));
        for (group_id, peers) in left.map(|(id, group)| (*id, &group.peers)) {
            for (id, peer) in peers.iter().filter(|(_, peer)| peer.receiving.unconfirmed.is_some())
            {
                let numbering = (peer.instance, peer.receiving.epoch.unwrap_or(0));
                let answers = self.kept.last(numbering, now - REPEATED);
                if !answers.is_empty() {
                    self.send_copied(ctx, (group_id, *id), &answers);
                }
            }
        }
    }
}

//! Copies of small frames as datagrams, for members whose connection is not open yet or has lost a
//! packet: TCP waits for at least 200 ms before it repeats one.
//!
//! The numbers of the frames keep the order, and tell the receiver what it has. The connection
//! carries the same frames, so a lost copy does no harm.
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 48 | GROUP_COPY | from u32, to u32, epoch u64, last acknowledged number u64; a piece follows: length u8 and name of the group, frames |
//! | 49 | GROUP_COPIED | from u32, to u32, epoch u64 of the receiver, last delivered number u64; a piece with answers may follow |
//!
//! A GROUP_COPY has the frames that the receiver has not acknowledged, from the first one on, as
//! far as they fit. For an acknowledged request without an answer, it has a frame of kind 7 with
//! the number and no payload.
//!
//! - The receiver delivers a frame with the next number, as if it had come on the connection. It
//!   drops higher numbers, and frames for which the program has no room.
//! - GROUP_COPY begins a numbering, as GROUP_OPEN does, if its epoch is newer than that of the
//!   connection and of former ones: epochs rise within an instance. Copies of an older epoch are
//!   dropped.
//! - GROUP_COPIED acknowledges messages and repeated requests, and contains the answers that the
//!   receiver still has. A new request gets none until the program answers.
//! - A node that leaves the group polls members with the entry `~` by a GROUP_COPY without frames.
//!   A member that knows of the leave and has no unacknowledged frames replies with a GROUP_COPY:
//!   kind 7 with the number 0, then kind 7 for each answer that it lacks.
//!
//! Nodes that do not know these messages drop them, and get everything on the connection.

use std::time::Duration;

use crate::context::Context;
use crate::groups::Groups;
use crate::groups::frame::{GroupFrame, GroupFrameHead, GroupFrameKind};
use crate::groups::peer::{Repeat, Sending};
use crate::limits;
use crate::members::MemberId;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{MAX_PIECE_BYTES, MIN_PACKET_BYTES, Message};

/// Minimum delay before the first copy. The acknowledgement or answer usually arrives earlier.
///
/// Also the delay of the first connection. Only a connection reports that a program has no room.
pub(super) const FIRST_DELAY: Duration = Duration::from_millis(40);
/// Minimum interval between two datagrams with copies to one member.
const MIN_INTERVAL: Duration = Duration::from_millis(10);
/// Bytes around the payload of a piece: the record's kind, and the lengths of record and piece.
const PIECE_OVERHEAD_BYTES: usize = 5;

impl Groups {
    /// When to repeat a message that is sent to a member now: after its usual round trip time.
    pub(super) fn first_copy(ctx: &Context, now: Time, id: MemberId) -> Repeat {
        let history = ctx.members.get(id).map(|member| member.history);
        let millis = history.filter(|it| it.is_settled()).map_or(0.0, |it| it.timeout_millis());
        let interval = FIRST_DELAY.max(Duration::from_secs_f64(millis / 1000.0));
        Repeat { at: now + interval, interval }
    }

    /// Sends the copies to a member that are due, and sets the timer for the next ones.
    pub(crate) fn send_copies(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group_id: u64,
        id: MemberId,
    ) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let Some(peer) = group.peers.get_mut(&id) else { return };
        if ctx.members.get(id).is_none() {
            return;
        }
        let delayed = Self::first_copy(ctx, now, id);
        let room = room(ctx).saturating_sub(1 + group.name.len());
        let frames = peer.sending.due_copies(now, delayed, room);
        if !frames.is_empty() {
            send_copy(ctx, (&group.name, id), &peer.sending, &frames);
        }
        peer.sending.copies_at = peer.sending.next_copy().map(|at| at.max(now + MIN_INTERVAL));
        if let Some(at) = peer.sending.copies_at {
            ctx.timers.arm(at, Timer::GroupCopies(group_id, id));
        }
    }

    /// Handles copies of what a member sends. Delivers those that are next, and repeats what this
    /// node has sent about the others.
    ///
    /// `acknowledged` is the number of the last message that the sender knows to be delivered.
    pub(crate) fn on_copies(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MemberId,
        (epoch, acknowledged): (u64, u64),
        payload: &[u8],
    ) {
        let Some((name, mut frames)) = read_named(payload) else {
            ctx.stats.dropped_malformed += 1;
            return;
        };
        let Some(group_id) = self.find(name) else { return };
        self.on_farewell(ctx, (group_id, id), (epoch, acknowledged), &mut frames);
        if frames.is_empty() {
            return;
        }
        // After the program's last event, the node only repeats acknowledgements and answers.
        let is_closed = self.is_closed(group_id);
        if !is_closed {
            self.admit_sender(ctx, now, group_id, id);
        }
        if !self.is_current_numbering(group_id, id, (epoch, acknowledged)) {
            return;
        }
        let (mut owes_ack, mut requests) = (false, Vec::new());
        for frame in frames {
            let Some(group) = self.joined.get_mut(&group_id) else { return };
            let Some(peer) = group.peers.get_mut(&id) else { return };
            let (kind, number, next) = (frame.kind, frame.number, peer.receiving.delivered + 1);
            // The connection brings what is further ahead, or what the program has no room for.
            let is_new = kind != GroupFrameKind::Want && number == next;
            let has_room = !is_closed && group.unread < limits::SUBSCRIPTION_BYTES;
            if number > next || is_new && !has_room {
                break;
            }
            if matches!(
                kind,
                GroupFrameKind::Request
                    | GroupFrameKind::State
                    | GroupFrameKind::Keys
                    | GroupFrameKind::Want
            ) {
                peer.receiving.copied = peer.receiving.copied.max(number);
                requests.push(number);
            }
            // The answer to a new request acknowledges it.
            let is_acknowledged = matches!(kind, GroupFrameKind::Message | GroupFrameKind::Missed);
            owes_ack |= is_acknowledged || kind != GroupFrameKind::Want && !is_new;
            if is_new && self.deliver_next(ctx, now, (group_id, id), frame).is_none() {
                return;
            }
        }
        let peer = self.joined.get(&group_id).and_then(|group| group.peers.get(&id));
        let numbering = peer.map_or((0, 0), |peer| (peer.instance, epoch));
        let answers = self.kept.find(numbering, &requests);
        if owes_ack || !answers.is_empty() {
            self.send_copied(ctx, (group_id, id), &answers);
        }
    }

    /// Returns whether a copy belongs to the member's present numbering. Begins that numbering if it is
    /// newer than the one of the member's connection: this node was away, and the member has begun anew.
    fn is_current_numbering(
        &mut self,
        group_id: u64,
        id: MemberId,
        (epoch, acknowledged): (u64, u64),
    ) -> bool {
        let group = self.joined.get_mut(&group_id);
        let Some(peer) = group.and_then(|group| group.peers.get_mut(&id)) else { return false };
        let is_newer = peer.receiving.epoch.is_none_or(|current| current < epoch);
        if is_newer {
            let mut former = self.former.iter().filter(|(it, ..)| *it == peer.instance);
            if former.any(|(_, newer, _)| *newer > epoch) {
                return false; // a late datagram: the member has begun another numbering since
            }
            let delivered = super::delivered_before(&self.former, (peer.instance, epoch));
            peer.receiving.count_from((epoch, delivered.max(acknowledged)));
            if let Some(outdated) = peer.receiving.connection.take() {
                self.close(outdated);
            }
            return true;
        }
        peer.receiving.epoch == Some(epoch)
    }

    /// Sends answers to a member as a datagram, as far as they fit, and acknowledges its messages.
    pub(super) fn send_copied(
        &self,
        ctx: &mut Context,
        (group_id, id): (u64, MemberId),
        answers: &[GroupFrame],
    ) {
        let peer = self.joined.get(&group_id).and_then(|group| group.peers.get(&id));
        let (Some(peer), Some(member)) = (peer, ctx.members.get(id)) else { return };
        let Some(epoch) = peer.receiving.epoch else { return };
        let (address, to) = (member.address(), member.short_id);
        let delivered = peer.receiving.delivered;
        let message = Message::GroupCopied { from: ctx.short_id(), to, epoch, delivered };
        let mut payload = Vec::new();
        let mut left = room(ctx);
        let fits = |answer: &&GroupFrame| {
            let rest = left.checked_sub(answer.length());
            left = rest.unwrap_or(left);
            rest.is_some()
        };
        write(&mut payload, answers.iter().filter(fits));
        ctx.send_piece(address, &message, payload);
    }

    /// Handles an acknowledgement and answers that came as a datagram.
    pub(crate) fn on_copied(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MemberId,
        (epoch, delivered): (u64, u64),
        payload: &[u8],
    ) {
        let Some(answers) = read(payload) else {
            ctx.stats.dropped_malformed += 1;
            return;
        };
        let of_epoch = |(group_id, group): (&u64, &mut super::Group)| {
            let peer = group.peers.get_mut(&id).filter(|peer| peer.sending.epoch == epoch)?;
            Some((*group_id, peer.sending.acknowledge(delivered)))
        };
        let Some((group_id, done)) = self.joined.iter_mut().find_map(of_epoch) else { return };
        let Some(done) = done else {
            ctx.stats.dropped_malformed += 1;
            return;
        };
        self.acknowledged(ctx, group_id, id, done);
        for answer in answers {
            if matches!(answer.kind, GroupFrameKind::Answer | GroupFrameKind::Refusal) {
                self.answered(ctx, now, (group_id, id), answer);
            }
        }
    }

    /// Returns whether a payload fits into a datagram together with the longest name of a group.
    pub(super) fn is_small(ctx: &Context, payload: &[u8]) -> bool {
        payload.len() + GroupFrameHead::BYTES + 1 + limits::GROUP_NAME_BYTES <= room(ctx)
    }
}

/// Sends frames to a member of a group as a datagram.
pub(super) fn send_copy(
    ctx: &mut Context,
    (group, id): (&str, MemberId),
    sending: &Sending,
    frames: &[GroupFrame],
) {
    let Some(member) = ctx.members.get(id) else { return };
    let (address, to) = (member.address(), member.short_id);
    let (epoch, acknowledged) = (sending.epoch, sending.acknowledged);
    let message = Message::GroupCopy { from: ctx.short_id(), to, epoch, acknowledged };
    let mut payload = vec![group.len() as u8]; // at most 64
    payload.extend_from_slice(group.as_bytes());
    write(&mut payload, frames);
    ctx.send_piece(address, &message, payload);
}

/// Room for frames in a datagram, in bytes.
pub(super) fn room(ctx: &Context) -> usize {
    let most = ctx.settings.max_datagram_bytes as usize;
    most.saturating_sub(MIN_PACKET_BYTES + PIECE_OVERHEAD_BYTES).min(MAX_PIECE_BYTES)
}

fn write<'a>(payload: &mut Vec<u8>, frames: impl IntoIterator<Item = &'a GroupFrame>) {
    for frame in frames {
        payload.extend_from_slice(&frame.head());
        payload.extend_from_slice(&frame.payload);
    }
}

/// Decodes the frames of a datagram. Returns `None` if one is malformed or cut off.
fn read(mut bytes: &[u8]) -> Option<Vec<GroupFrame>> {
    let mut frames = Vec::new();
    while !bytes.is_empty() {
        let (head, payload, rest) = GroupFrameHead::split(bytes)?;
        frames.push(head.with_payload(payload));
        bytes = rest;
    }
    Some(frames)
}

fn read_named(payload: &[u8]) -> Option<(&str, Vec<GroupFrame>)> {
    let (length, rest) = payload.split_first()?;
    let (name, frames) = rest.split_at_checked(usize::from(*length))?;
    let frames = read(frames)?;
    let is_sent = |frame: &GroupFrame| {
        use GroupFrameKind::{Keys, Message, Missed, Request, State, Want};
        matches!(frame.kind, Message | Request | State | Want | Missed | Keys)
    };
    Some((str::from_utf8(name).ok()?, frames)).filter(|(_, frames)| frames.iter().all(is_sent))
}

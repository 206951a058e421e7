//! The connections of groups: only members can open them, and only valid frames keep them open.

use crate::support::{Bench, alive, own_identity, peer_id, stream, xorshift};
use seafoam_proto::Result;
use seafoam_proto::unstable::{GroupCall, GroupMessage, Response, Target};
use seafoam_proto::wire::{MemberRecord, Message, Record};
use seafoam_proto::{GroupAction, GroupFlow, GroupFrame, GroupFrameKind, Notice, limits};
use std::sync::Arc;
use std::time::Duration;

/// A node in the group "chat", which knows another member of it.
/// Returns the id of the group, too.
pub fn chat() -> (Bench, u64) {
    chat_at(crate::support::PEER)
}

pub fn chat_at(address: &str) -> (Bench, u64) {
    let entries = "chat ; |";
    let mut bench = Bench::new();
    let group = bench.engine.join_group(bench.now, "chat", false).unwrap();
    // Version 1, the empty key and the entries.
    let tags = [&[1, 0, 0, 0, 0, 0, entries.len() as u8, 0][..], entries.as_bytes()].concat();
    let peer = alive("peer");
    let peer = MemberRecord { tags: Some(tags.into()), address: address.parse().unwrap(), ..peer };
    bench.hear(address, &Message::Gossip { from: ids().0 }, &[Record::Member(peer)]);
    assert_eq!(bench.engine.group_members(bench.now, group).len(), 2);
    (bench, group)
}

pub fn open(bench: &mut Bench, from: u32, to: u32, name: &str) -> Option<u64> {
    let message = Message::GroupOpen { from, to, epoch: 5, acknowledged: 0 };
    let bytes = stream(&message, &[Record::Piece(name.as_bytes().into())]);
    bench.engine.accept_group_connection(bench.now, &bytes).map(|(token, _)| token)
}

/// The short ids of the other member and of this node.
pub fn ids() -> (u32, u32) {
    (peer_id(), own_identity().short_id())
}

/// Lets the other member open a connection, and returns its token.
pub fn open_chat(bench: &mut Bench) -> u64 {
    open(bench, ids().0, ids().1, "chat").unwrap()
}

/// Returns the token of the connection that the node wants to open.
pub fn connecting(bench: &mut Bench) -> Option<u64> {
    std::iter::from_fn(|| bench.engine.poll_group_action()).find_map(|action| match action {
        GroupAction::Connect { token, .. } => Some(token),
        _ => None,
    })
}

/// Lets the other member accept a connection of the node.
pub fn accept(bench: &mut Bench, token: u64, delivered: u64) {
    let response = stream(&Message::GroupOpened { from: peer_id(), delivered, release: 8 }, &[]);
    assert!(bench.engine.group_connected(bench.now, token, &Ok(response)));
}

/// Returns a frame as a member sends it. A request has the form of an extension, and an hour as its remaining time.
pub fn frame(kind: GroupFrameKind, number: u64, payload: &[u8]) -> GroupFrame {
    if kind != GroupFrameKind::Request {
        return GroupFrame::new(kind, number, payload.into());
    }
    let request = [&[7][..], &3_600_000_000_u64.to_le_bytes(), &[0, 0], payload].concat();
    GroupFrame::new(GroupFrameKind::Keys, number, request.into())
}

pub fn encoded(frames: &[GroupFrame]) -> Vec<u8> {
    frames.iter().flat_map(|frame| [&frame.head(), &*frame.payload].concat()).collect()
}

/// Passes a frame to the node, which must be ready for the next one afterwards.
#[track_caller]
pub fn deliver(bench: &mut Bench, token: u64, frame: GroupFrame) {
    assert_eq!(bench.engine.handle_group_frame(bench.now, token, frame), GroupFlow::Continue);
}

impl Bench {
    /// Sends messages to all other members, without a receipt.
    pub(crate) fn post(&mut self, group: u64, payloads: &[Arc<[u8]>]) -> Result<()> {
        self.engine.send_in_group(self.now, group, &GroupMessage::batch(None, payloads)?, None)
    }

    /// Sends messages to one member, or to all others, with a receipt.
    pub(crate) fn publish(
        &mut self,
        (group, to): (u64, Option<&str>),
        payloads: &[Arc<[u8]>],
        ticket: u64,
    ) -> Result<()> {
        let call = Some(GroupCall { ticket, timeout: None });
        self.engine.send_in_group(self.now, group, &GroupMessage::batch(to, payloads)?, call)
    }

    /// Asks all other members.
    pub(crate) fn ask_group(
        &mut self,
        group: u64,
        bytes: &[u8],
        (ticket, timeout): (u64, Duration),
    ) {
        let request = GroupMessage::new(Target::All, bytes, Response::Whole).unwrap();
        let call = Some(GroupCall { ticket, timeout: Some(timeout) });
        self.engine.send_in_group(self.now, group, &request, call).unwrap();
    }
}

#[test]
fn a_connection_needs_a_member_and_a_group_that_exist() {
    let (mut bench, _) = chat();
    let (peer, me) = ids();
    assert_eq!(open(&mut bench, peer, me, "prices"), None, "another group");
    assert_eq!(open(&mut bench, peer, me ^ 1, "chat"), None, "another receiver");
    assert_eq!(open(&mut bench, 77, me, "chat"), None, "a stranger");
    assert_eq!(open(&mut bench, me, me, "chat"), None, "the node itself");
    assert!(open(&mut bench, peer, me, "chat").is_some());
}

#[test]
fn a_request_without_a_deadline_closes_its_connection() {
    let (mut bench, _) = chat();
    let (peer, me) = ids();
    let token = open(&mut bench, peer, me, "chat").unwrap();
    let request = GroupFrame::new(GroupFrameKind::Request, 1, b"load?"[..].into());
    assert_eq!(bench.engine.handle_group_frame(bench.now, token, request), GroupFlow::Close);
}

fn numbered_frame(kind: u64, number: u64, length: usize) -> GroupFrame {
    let kind = [
        GroupFrameKind::Message,
        GroupFrameKind::Request,
        GroupFrameKind::State,
        GroupFrameKind::Ack,
        GroupFrameKind::Answer,
        GroupFrameKind::Refusal,
    ][kind as usize % 6];
    frame(kind, number, &vec![0; length])
}

#[test]
fn a_sender_with_random_frames_loses_its_connection_and_fills_no_memory() {
    let (mut bench, group) = chat();
    let (peer, me) = ids();
    let mut word = 0x9e37_79b9_7f4a_7c15_u64;
    let (mut closed, mut full, mut unread, mut next) = (0, 0, 0, 1);
    for round in 0..300 {
        let token = open(&mut bench, peer, me, "chat").expect("a member may return");
        for _ in 0..100 {
            word = xorshift(word);
            // Most frames are in order. The others repeat or leave out a number, or have a kind that
            // only a receiver sends.
            let number = if word.is_multiple_of(37) { word >> 60 } else { next };
            let kind = if word.is_multiple_of(41) { word >> 20 } else { word >> 20 & 1 };
            let sent = numbered_frame(kind, number, 1 << (word >> 32 & 15));
            match bench.engine.handle_group_frame(bench.now, token, sent) {
                GroupFlow::Continue => {}
                GroupFlow::Full(_) => {
                    full += 1;
                    break;
                }
                GroupFlow::Close => {
                    closed += 1;
                    break;
                }
            }
            while let Some(notice) = bench.next_notice() {
                let Notice::Group { event, .. } = notice else { continue };
                unread += event.payload().map_or(0, <[u8]>::len) + limits::GROUP_ITEM_BYTES;
                next += 1;
            }
            assert!(unread < limits::SUBSCRIPTION_BYTES + (1 << 16));
        }
        bench.engine.group_disconnected(bench.now, token);
        if round % 60 == 59 {
            bench.engine.group_read(group, std::mem::take(&mut unread));
        }
    }
    assert!(closed > 50 && full > 50, "{closed} {full}");
    assert_eq!(bench.stats().dropped_malformed, closed);
    let token = open(&mut bench, peer, me, "chat").expect("a member may return");
    let flow = bench.engine.handle_group_frame(bench.now, token, numbered_frame(0, next, 1));
    assert_eq!(flow, GroupFlow::Continue, "the group works after the program has read");
}

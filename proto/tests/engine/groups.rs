//! The connections of groups: only members can open them, and only valid frames keep them open.

use crate::support::{Bench, identity, me, member};
use seafoam_proto::wire::{
    FrameWriter, Identity, MAX_FRAME_BYTES, MemberRecord, Message, Record, Status,
};
use seafoam_proto::{GroupFlow, GroupFrame, GroupFrameKind, Notice, hash, limits};

/// A node in the group "chat", which knows another member of it, of the first version with groups.
/// Returns the id of the group, too.
pub fn chat() -> (Bench, u64) {
    chat_with("chat")
}

/// The same with a member that publishes these entries of its groups.
pub fn chat_with(entries: &str) -> (Bench, u64) {
    chat_at(crate::support::PEER, entries)
}

pub fn chat_at(address: &str, entries: &str) -> (Bench, u64) {
    let mut bench = Bench::new();
    let group = bench.engine.join_group(bench.now, "chat", false).unwrap();
    // Version 1, the empty key and the entries.
    let tags = [&[1, 0, 0, 0, 0, 0, entries.len() as u8, 0][..], entries.as_bytes()].concat();
    let peer = member("peer", Status::Alive, 0);
    let peer = MemberRecord { tags: Some(tags.into()), address: address.parse().unwrap(), ..peer };
    bench.hear(address, &Message::Gossip { from: ids().0 }, &[Record::Member(peer)]);
    assert_eq!(bench.engine.group_members(group).len(), 2);
    (bench, group)
}

pub fn open(bench: &mut Bench, from: u32, to: u32, name: &str) -> Option<u64> {
    let message = Message::GroupOpen { from, to, epoch: 5, acknowledged: 0 };
    let mut bytes = Vec::new();
    let tag = hash::cluster_tag("seafoam");
    let mut writer = FrameWriter::new(&mut bytes, tag, &message, MAX_FRAME_BYTES);
    assert!(writer.push(&Record::Piece(name.as_bytes().into())));
    writer.finish();
    bench.engine.accept_group_connection(bench.now, &bytes).map(|(token, _)| token)
}

/// The short ids of the other member and of this node.
pub fn ids() -> (u32, u32) {
    let me = me();
    let me = Identity::new(&me.name, me.generation, me.instance).unwrap();
    (identity("peer").short_id(), me.short_id())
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

fn frame(kind: u64, number: u64, length: usize) -> GroupFrame {
    let kind = [
        GroupFrameKind::Message,
        GroupFrameKind::Request,
        GroupFrameKind::State,
        GroupFrameKind::Ack,
        GroupFrameKind::Answer,
        GroupFrameKind::Refusal,
    ][kind as usize % 6];
    GroupFrame { kind, number, payload: vec![0; length].into() }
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
            word ^= word << 13;
            word ^= word >> 7;
            word ^= word << 17;
            // Most frames are in order. The others repeat or leave out a number, or have a kind that
            // only a receiver sends.
            let number = if word.is_multiple_of(37) { word >> 60 } else { next };
            let kind = if word.is_multiple_of(41) { word >> 20 } else { word >> 20 & 1 };
            let sent = frame(kind, number, 1 << (word >> 32 & 15));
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
            while let Some(notice) = bench.engine.poll_notice() {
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
    assert_eq!(bench.engine.stats().dropped_malformed, closed);
    let token = open(&mut bench, peer, me, "chat").expect("a member may return");
    let flow = bench.engine.handle_group_frame(bench.now, token, frame(0, next, 1));
    assert_eq!(flow, GroupFlow::Continue, "the group works after the program has read");
}

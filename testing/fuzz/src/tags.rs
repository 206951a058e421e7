//! The target `tags`: compares the tags that the engine decodes with the result of an independent
//! decoder.

use std::collections::BTreeMap;

use seafoam_proto::Time;
use seafoam_proto::wire::{MemberRecord, Message, Record, Status};

use crate::packets::{self, SPEAKERS};
use crate::world::World;

/// Sends the input as the tags of a member.
pub fn tags(bytes: &[u8]) {
    let bytes = &bytes[..bytes.len().min(seafoam_proto::wire::MAX_TAGS_BYTES)];
    let mut world = World::plain();
    let speaker = packets::speaker(0);
    let address = packets::home(0);
    let record = MemberRecord {
        tags: Some(bytes.into()),
        ..MemberRecord::bare(speaker.clone(), address, Status::Alive)
    };
    let packet =
        packets::encode(&Message::Gossip { from: speaker.short_id() }, &[Record::Member(record)]);
    world.datagram(address, &packet);
    let Some(node) = world.node(SPEAKERS[0]) else { panic!("{} was not taken", SPEAKERS[0]) };
    let expected = model(bytes).unwrap_or_default();
    assert_eq!(*node.tags, expected);
    world.advance(Time(1_000_000), 0); // the engine must be able to gossip the tags
}

/// Decodes tags independently of the engine. They consist of a version and pairs of texts, each
/// with its length.
fn model(bytes: &[u8]) -> Option<BTreeMap<String, String>> {
    let mut rest = bytes.get(4..)?.iter().copied();
    let mut text = || -> Option<Option<String>> {
        let Some(low) = rest.next() else { return Some(None) };
        let length = usize::from(u16::from_le_bytes([low, rest.next()?]));
        let bytes: Vec<u8> = rest.by_ref().take(length).collect();
        (bytes.len() == length).then_some(())?;
        String::from_utf8(bytes).ok().map(Some)
    };
    let mut pairs = BTreeMap::new();
    while let Some(key) = text()? {
        pairs.insert(key, text()??);
    }
    for own in ["", "="] {
        pairs.remove(own); // the groups and the metadata of the member
    }
    Some(pairs)
}

//! What a node says about itself: its metadata at the start, and the description of its process.

use seafoam_proto::wire::{Message, Record};
use seafoam_proto::{About, Config, ErrorCode};

use crate::support::{Bench, alive, decode, identity, millis, peer_id, seconds};

/// Removes the sent datagrams and returns their ABOUT records.
fn take_descriptions(bench: &mut Bench) -> Vec<Record> {
    let sent = std::mem::take(&mut bench.sent);
    let records = sent.iter().flat_map(|(_, bytes)| decode(bytes).records.flatten());
    records.filter(|record| matches!(record, Record::About(_))).collect()
}

#[test]
fn a_description_is_requested_only_when_needed_and_sent_only_to_members() {
    let about = About { program: "shop 2".into(), pid: 7, ..About::default() };

    let mut bench = Bench::new();
    bench.engine.set_about(&about);
    bench.meet(&alive("peer"));
    bench.wait(millis(100));
    assert_eq!(take_descriptions(&mut bench), []);

    bench.engine.collect_abouts(bench.now);
    bench.drain();
    let request = take_descriptions(&mut bench);
    bench.hear("127.0.0.1:3000", &Message::Gossip { from: peer_id() }, &request);
    assert_eq!(take_descriptions(&mut bench), []);
    bench.gossip(&request);
    let answer = take_descriptions(&mut bench);
    bench.gossip(&answer);
    assert_eq!(bench.engine.about("peer").unwrap(), Some(about));

    bench.wait(seconds(1));
    assert_eq!(take_descriptions(&mut bench), []);
    assert!(!bench.engine.awaits_abouts());
}

#[test]
fn a_node_with_an_endpoint_asks_a_silent_member_three_times() {
    let mut bench = Bench::with(Config::new().admin_address("127.0.0.1:0"));
    bench.meet(&alive("peer"));
    bench.wait(seconds(1));
    bench.engine.collect_abouts(bench.now);
    assert!(!bench.engine.awaits_abouts());
    assert_eq!(take_descriptions(&mut bench).len(), 3);
    assert_eq!(bench.engine.about("peer").unwrap(), None);
}

#[test]
fn the_first_record_has_the_metadata_byte_for_byte() {
    for meta in [&b" \"text\"\n"[..], b"\xff\0"] {
        let mut sender = Bench::with(Config::new().meta(meta));
        let mut record = sender.engine.record_of("me").unwrap();
        record.identity = identity("peer");
        sender.meet(&record);
        let Some(seafoam_proto::Event::Status { node, .. }) = sender.events.last() else {
            panic!("{:?}", sender.events)
        };
        assert_eq!((&*node.name, node.meta()), ("peer", meta.to_vec()));
    }
    for meta in [[b'a'; 513], [0xff; 513]] {
        let error = Config::new().without_env().meta(&meta).resolve().unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
    }
}

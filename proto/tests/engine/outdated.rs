//! Nodes of releases that do not work with this one.

use crate::support::{
    Bench, IS_SUPPORTED, PEER, WALL_MILLIS, alive, first_message, identity, next_transmit, seconds,
    stream,
};
use seafoam_proto::release::RELEASE;
use seafoam_proto::wire::{MemberRecord, Message, Record};
use seafoam_proto::{Notice, Transmit};

const REASON: &str = "old runs a version before 0.6.0: upgrade all nodes to 0.6.0 first";

/// Lets a node send its table. Returns whether it gets a response.
fn request(bench: &mut Bench, name: &str, flags: u8) -> bool {
    let message = Message::SyncRequest { from: identity(name).short_id(), flags, release: 0 };
    let table = stream(&message, &[Record::Member(alive(name))]);
    bench.engine.serve_stream(bench.now, PEER.parse().unwrap(), &table).is_some()
}

fn reason_to_close(bench: &mut Bench) -> Option<String> {
    std::iter::from_fn(|| bench.next_notice()).find_map(|notice| match notice {
        Notice::OutdatedCluster { reason } => Some(reason.to_string()),
        _ => None,
    })
}

#[test]
fn a_new_node_closes_if_its_seed_is_outdated() {
    let mut bench = Bench::new();
    bench.engine.exchange_with(bench.now, PEER.parse().unwrap());
    let token = std::iter::from_fn(|| next_transmit(&mut bench.engine)).find_map(|it| match it {
        Transmit::Stream { token, .. } => Some(token),
        _ => None,
    });
    let message = Message::SyncResponse { from: identity("old").short_id(), flags: 0, release: 0 };
    let table = stream(&message, &[Record::Member(alive("old"))]);
    bench.engine.handle_stream(bench.now, token.unwrap(), Ok(table));
    assert_eq!(reason_to_close(&mut bench).as_deref(), Some(REASON));
    assert!(bench.engine.record_of("old").is_none());
}

#[test]
fn a_node_states_its_release_and_admits_only_the_neighbouring_ones() {
    for (release, is_admitted) in
        [(0, true), (RELEASE, true), (RELEASE + 1, true), (RELEASE + 2, false)]
    {
        let mut bench = Bench::new();
        let from = identity("other").short_id();
        let message = Message::SyncRequest { from, flags: IS_SUPPORTED, release };
        let table = stream(&message, &[Record::Member(alive("other"))]);
        let response = bench.engine.serve_stream(bench.now, PEER.parse().unwrap(), &table);
        assert_eq!(bench.engine.record_of("other").is_some(), is_admitted, "{release}");
        match response {
            Some(frames) => {
                assert!(matches!(
                    first_message(&frames),
                    Message::SyncResponse { release: RELEASE, .. }
                ));
            }
            None => assert_eq!(
                reason_to_close(&mut bench).as_deref(),
                Some(
                    "other runs version 0.10, and this node 0.8: upgrade all nodes by one release at a time"
                )
            ),
        }
    }
}

#[test]
fn a_member_whose_tag_is_from_before_the_last_release_is_reported() {
    for (entries, is_reported) in [("chat ; % ~", true), ("chat ; % ~ |", false), (";", false)] {
        let mut bench = Bench::new();
        let tags = [&[1, 0, 0, 0, 0, 0, entries.len() as u8, 0][..], entries.as_bytes()].concat();
        bench.meet(&MemberRecord { tags: Some(tags.into()), ..alive("old") });
        let report = bench.engine.outdated_node(bench.now);
        assert_eq!(
            report.is_some_and(|text| text.contains("0.7.0 first")),
            is_reported,
            "{entries}"
        );
    }
}

#[test]
fn nodes_that_start_together_are_no_cluster() {
    let mut bench = Bench::new();
    let mut twin = alive("twin");
    twin.identity.generation = WALL_MILLIS;
    let message =
        Message::SyncRequest { from: twin.identity.short_id(), flags: IS_SUPPORTED, release: 0 };
    let table = stream(&message, &[Record::Member(twin)]);
    assert!(bench.engine.serve_stream(bench.now, PEER.parse().unwrap(), &table).is_some());
    assert!(!request(&mut bench, "old", 0));
    assert_eq!(reason_to_close(&mut bench).as_deref(), Some(REASON));
}

#[test]
fn a_member_rejects_an_outdated_node_and_reports_it_for_a_while() {
    for has_peer in [false, true] {
        let mut bench = Bench::new();
        match has_peer {
            true => assert!(request(&mut bench, "peer", IS_SUPPORTED)),
            false => bench.wait(seconds(10)),
        }
        assert!(!request(&mut bench, "old", 0));
        bench.drain();
        assert_eq!(bench.logged.iter().filter(|(_, text)| text == REASON).count(), 1);
        assert!(!request(&mut bench, "old", 0));
        assert_eq!(reason_to_close(&mut bench), None);

        bench.meet(&alive("old"));
        assert!(bench.engine.record_of("old").is_none(), "its datagrams do not make it a member");
        assert_eq!(bench.engine.outdated_node(bench.now).as_deref(), Some(REASON));
        assert_eq!(bench.engine.outdated_node(bench.now + seconds(120)), None);
    }
}

#[test]
fn an_outdated_node_that_is_a_member_already_is_reported_while_it_runs() {
    let mut bench = Bench::new();
    assert!(request(&mut bench, "peer", IS_SUPPORTED));
    bench.meet(&alive("old"));
    assert!(!request(&mut bench, "old", 0));
    assert_eq!(bench.engine.outdated_node(bench.now + seconds(3600)).as_deref(), Some(REASON));
}

#[test]
fn a_member_that_restarts_with_an_outdated_version_stays_out() {
    let mut bench = Bench::new();
    assert!(request(&mut bench, "peer", IS_SUPPORTED));
    let mut earlier = alive("old");
    earlier.identity.generation -= 1;
    earlier.identity.instance += 1;
    bench.meet(&earlier);
    assert!(!request(&mut bench, "old", 0));
    bench.meet(&alive("old"));
    assert_eq!(bench.engine.record_of("old").unwrap().identity, earlier.identity);
}

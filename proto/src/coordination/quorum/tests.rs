//! The quorum alone, without a cluster: `me`, `a` and `b` are the configured voters.

use std::time::Duration;

use super::{Beacon, Quorum, QuorumChange};
use crate::api::config::Config;
use crate::api::validity::ValidityState;
use crate::context::Context;
use crate::membership::members::MemberId;
use crate::output::Notice;
use crate::time::Time;
use crate::wire::Status;

const A: MemberId = 1;
const B: MemberId = 2;

fn at(seconds: u64) -> Time {
    Time::ZERO + Duration::from_secs(seconds)
}

const fn fresh(voter: u32, sequence: u32) -> Beacon {
    Beacon { voter, sequence, age: 0, interval: None }
}

struct Fixture {
    ctx: Context,
    quorum: Quorum,
}

impl Fixture {
    fn new(config: Config) -> Self {
        let mut ctx = Context::for_test(&["a", "b"]);
        ctx.settings = config.without_env().resolve().unwrap();
        let mut quorum = Quorum::new(&ctx.settings, &"me".into());
        let _ = quorum.start(&mut ctx, at(0));
        Self { ctx, quorum }
    }

    fn listed() -> Self {
        let entries = ["me=127.0.0.1:1000", "a=127.0.0.1:1001", "b=127.0.0.1:1002"];
        Self::new(Config::new().lighthouses(entries))
    }

    /// A probe tick that starts a beacon interval, so that beacons at `now` are not taken for late.
    fn tick(&mut self, now: Time) {
        self.quorum.ticks_left = 1;
        let _ = self.quorum.on_probe_tick(&mut self.ctx, now, Duration::ZERO, false);
    }

    fn beacon(&mut self, now: Time, from: MemberId, sequence: u32) -> QuorumChange {
        let short_id = self.ctx.members.get(from).unwrap().short_id;
        self.tick(now);
        self.quorum.on_beacon(&mut self.ctx, now, false, fresh(short_id, sequence))
    }

    fn update(&mut self, now: Time) -> ValidityState {
        let _ = self.quorum.update(&mut self.ctx, now, false);
        self.quorum.validity().state
    }
}

#[test]
fn a_majority_with_fresh_beacons_is_valid() {
    let mut fixture = Fixture::listed();
    assert_eq!(fixture.update(at(1)), ValidityState::Forming, "members without beacons");
    assert_eq!(fixture.beacon(at(1), A, 1), QuorumChange::State);
    assert!(fixture.quorum.is_valid());
    assert_eq!(fixture.beacon(at(1), B, 1), QuorumChange::Voters);
    let until = fixture.quorum.valid_until();
    assert!(until > at(6), "5 beacon intervals and the propagation time");
    assert_eq!(fixture.update(until - Duration::from_millis(1)), ValidityState::Valid);
    assert_eq!(fixture.update(until), ValidityState::Invalid);
    assert_eq!(fixture.quorum.valid_until(), Time::ZERO);
}

#[test]
fn a_copy_of_a_beacon_does_not_extend_validity() {
    let mut fixture = Fixture::listed();
    assert_eq!(fixture.beacon(at(1), A, 7), QuorumChange::State);
    let until = fixture.quorum.valid_until();
    assert_eq!(fixture.beacon(at(3), A, 7), QuorumChange::None);
    assert_eq!(fixture.beacon(at(3), A, 6), QuorumChange::None);
    assert_eq!(fixture.quorum.valid_until(), until);
    assert_eq!(fixture.beacon(at(3), A, 8), QuorumChange::None);
    assert_eq!(fixture.quorum.valid_until(), until + Duration::from_secs(2));
}

#[test]
fn an_invalid_node_is_valid_again_after_two_beacon_intervals() {
    let mut fixture = Fixture::listed();
    let _ = fixture.beacon(at(1), A, 1);
    assert_eq!(fixture.update(at(20)), ValidityState::Invalid);
    assert_eq!(fixture.beacon(at(20), A, 2), QuorumChange::Voters);
    assert_eq!(fixture.update(at(21)), ValidityState::Invalid);
    assert_eq!(fixture.update(at(22)), ValidityState::Valid);
}

#[test]
fn a_dead_voter_is_not_included() {
    let mut fixture = Fixture::listed();
    let _ = fixture.beacon(at(1), A, 1);
    fixture.ctx.members.update(A, |member| member.status = Status::Dead);
    assert_eq!(fixture.update(at(1)), ValidityState::Invalid);
}

#[test]
fn a_beacon_after_a_process_pause_does_not_count() {
    let mut fixture = Fixture::listed();
    fixture.tick(at(1));
    let short_id = fixture.ctx.members.get(A).unwrap().short_id;
    let change = fixture.quorum.on_beacon(&mut fixture.ctx, at(9), false, fresh(short_id, 1));
    assert_eq!(change, QuorumChange::None, "it may have waited in the socket since second 1");
    assert_eq!(fixture.beacon(at(9), A, 2), QuorumChange::State);
}

#[test]
fn a_node_that_leaves_is_invalid_without_a_warning() {
    let mut fixture = Fixture::listed();
    let _ = fixture.beacon(at(1), A, 1);
    fixture.ctx.notices.clear();
    let change = fixture.quorum.update(&mut fixture.ctx, at(1), true);
    assert_eq!(change, QuorumChange::State);
    assert_eq!(fixture.quorum.validity().state, ValidityState::Invalid);
    assert!(!fixture.ctx.notices.iter().any(|notice| matches!(notice, Notice::Log(..))));
}

#[test]
fn only_silent_voters_are_probed() {
    let mut fixture = Fixture::listed();
    let _ = fixture.beacon(at(10), A, 1);
    assert_eq!(fixture.quorum.silent_voters(&mut fixture.ctx, at(10)), [B]);
    fixture.ctx.members.update(B, |member| member.status = Status::Left);
    assert!(fixture.quorum.silent_voters(&mut fixture.ctx, at(10)).is_empty());
    assert_eq!(fixture.quorum.silent_voters(&mut fixture.ctx, at(20)), [A]);
}

#[test]
fn learned_voters_are_valid_only_with_a_number_as_rule() {
    for (rule, expires) in [("majority", false), ("2", true)] {
        let mut fixture = Fixture::new(Config::new().validity_rule(rule));
        fixture.ctx.members.update(A, |member| member.is_lighthouse = true);
        fixture.ctx.members.update(B, |member| member.is_lighthouse = true);
        let _ = fixture.beacon(at(1), A, 1);
        let _ = fixture.beacon(at(1), B, 1);
        assert_eq!(fixture.quorum.learned(), ["a".into(), "b".into()]);
        assert_eq!(fixture.quorum.validity().state, ValidityState::Valid);
        assert!(!fixture.quorum.is_valid(), "there is no election without a list");
        assert_eq!(fixture.quorum.valid_until() > at(1), expires, "{rule}");
    }
}

#[test]
fn a_new_list_keeps_the_beacons_of_common_voters() {
    let mut fixture = Fixture::listed();
    let _ = fixture.beacon(at(1), A, 1);
    let mut entries = fixture.ctx.settings.lighthouse_entries();
    entries.retain(|entry| entry.name == "a");
    assert_eq!(fixture.quorum.set_voters(&fixture.ctx, &entries), Some(false));
    assert_eq!(fixture.update(at(1)), ValidityState::Valid);
    assert_eq!(fixture.quorum.set_voters(&fixture.ctx, &entries), None);
}

#[test]
fn a_beacon_without_an_interval_has_the_last_one_of_its_instance_or_that_of_this_node() {
    let entries = ["me=127.0.0.1:1000", "a=127.0.0.1:1001", "b=127.0.0.1:1002"];
    let mut fixture = Fixture::new(Config::new().lighthouses(entries).heartbeat_millis(1000_u32));
    let _ = fixture.beacon(at(1), A, 1);
    assert_eq!(fixture.quorum.valid_until(), at(12), "five intervals of 2 s, and two doublings");
    let short_id = fixture.ctx.members.get(A).unwrap().short_id;
    let timed = Beacon { interval: Some(Duration::from_secs(4)), ..fresh(short_id, 1) };
    let _ = fixture.quorum.on_beacon(&mut fixture.ctx, at(1), false, timed);
    assert_eq!(fixture.quorum.valid_until(), at(23));
    let _ = fixture.beacon(at(5), A, 2);
    assert_eq!(fixture.quorum.valid_until(), at(27));
}

//! Situations that the guarantees allow, in which the checkers must report no violation.

use std::time::Duration;

use seafoam_proto::{Error, ErrorCode};

use super::drawn::Drawn;
use super::platform::{Platform, Role};
use super::{Check, Count, Kind, Options};
use crate::random::Random;

/// Returns a platform with two replicas that have started, and have no open claims.
fn started(options: &Options) -> Platform {
    let mut random = Random::new(0);
    let drawn = Drawn::new(0, &mut random, options);
    let voters = drawn.voters.min(1) * 3;
    let drawn = Drawn { voters, replicas: 2, ballast: 0, addresses_refuse: false, ..drawn };
    let mut platform = Platform::new(0, drawn, random, false);
    platform.deploy(Kind::FirstStart);
    platform.finish_claims();
    platform
}

fn with_arbiter() -> Platform {
    started(&Options { has_arbiter: true, ..Options::default() })
}

fn count(platform: &Platform, check: Check) -> &Count {
    &platform.report.counts[check as usize]
}

/// Records a failed call of a command that has exited, so that no process retries it.
fn fail_command(platform: &mut Platform) {
    let ticket = platform.claims.called(usize::MAX, "nightly");
    platform.on_claim_result(ticket, Err(Error::new(ErrorCode::Timeout, "injected")));
}

fn assert_claims_are_decided(mut platform: Platform) {
    let before = count(&platform, Check::Progress).checked;
    platform.finish_claims();
    assert!(platform.report.violations.is_empty(), "{:?}", platform.report.violations);
    let progress = count(&platform, Check::Progress);
    assert_eq!((progress.checked, progress.excused()), (before + 1, 0));
}

#[test]
fn the_last_claims_wait_for_a_paused_process() {
    let mut platform = with_arbiter();
    fail_command(&mut platform);
    for node in platform.nodes() {
        platform.world.pause(node, Duration::from_secs(1));
    }
    assert_claims_are_decided(platform);
}

#[test]
fn the_claims_of_commands_are_decided_once_a_replica_runs_again() {
    let mut platform = with_arbiter();
    fail_command(&mut platform);
    platform.stop(&platform.nodes());
    assert_claims_are_decided(platform);
}

#[test]
fn the_name_of_a_caller_that_has_vanished_is_decided() {
    let mut platform = started(&Options::default());
    let caller = platform.with_role(Role::Replica)[0];
    // Its requests reach the voters, but nothing returns to it, and its exit goes unseen.
    for other in platform.nodes() {
        platform.world.network.cut_one_way(other, caller);
    }
    platform.claim(caller, "nightly");
    platform.wait(Duration::from_millis(500));
    platform.world.network.silence(caller, true);
    platform.remove(caller);
    platform.claim(platform.with_role(Role::Replica)[0], "nightly");
    platform.wait(Duration::from_secs(40));
    assert!(platform.claims.awaits_settlement());
    assert_claims_are_decided(platform);
}

#[test]
fn the_messages_of_a_sender_that_is_killed_before_a_newcomer_finds_any_member_are_excused() {
    let mut platform =
        started(&Options { has_arbiter: true, has_messages: true, ..Options::default() });
    platform.report.deployment = Kind::Kills;
    let senders = platform.nodes();
    let newcomer = platform.create(Role::Replica);
    platform.world.network.partition(&[newcomer], &senders);
    platform.wait(Duration::from_secs(5));
    senders.into_iter().for_each(|node| platform.remove(node));
    platform.check_messages();
    assert!(platform.report.violations.is_empty(), "{:?}", platform.report.violations);
    assert!(count(&platform, Check::NoSilentLoss).excused() > 0);
}

#[test]
fn a_deployment_with_faults_is_no_case_of_needless_lagged() {
    let mut platform =
        started(&Options { has_arbiter: true, has_messages: true, ..Options::default() });
    assert_eq!(count(&platform, Check::NoNeedlessLagged).checked, 2);
    platform.deploy(Kind::Kills);
    assert_eq!(count(&platform, Check::NoNeedlessLagged).checked, 2);
}

//! Tests of what the model checker does not explore, because it does not affect safety: pre-votes,
//! waiting times, guards, durations and limits.

use std::time::Duration;

use super::{
    Accept, AcceptOutcome, Accepted, Acceptor, Answer, Ballot, CANDIDATES_PER_LEASE, Candidate,
    Flaws, HighestTerm, Next, Owner, Prepare, Promise, Timing, Verdict, campaign_delay, majority,
    rank,
};
use crate::time::Time;

const LEASE: Duration = Duration::from_secs(3);
const START: Time = Time(1_000_000_000);

fn owner(name: u64) -> Owner {
    Owner { generation: 1, instance: 1, name }
}

fn no_flaws() -> Flaws {
    Flaws::default()
}

/// Voters whose silence is over.
fn acceptors(count: usize) -> Vec<Acceptor> {
    vec![Acceptor::new(Time::ZERO, &Timing::of(LEASE), None); count]
}

/// Sends Prepare to all voters and their answers back. Returns the last result other than
/// `Wait`.
fn prepare_all(
    candidate: &mut Candidate,
    all: &mut [Acceptor],
    now: Time,
    prepare: &Prepare,
) -> Next {
    let timing = Timing::of(LEASE);
    let mut last = Next::Wait;
    for (index, acceptor) in (0_u8..).zip(all) {
        let Some(promise) = acceptor.on_prepare(now, prepare, no_flaws()) else { continue };
        let next = candidate.on_promise(now, index, &promise, 0, &timing, no_flaws());
        last = if next == Next::Wait { last } else { next };
    }
    last
}

/// Sends Accept to all voters and their answers back. Returns the last result other than
/// `Wait`.
fn accept_all(candidate: &mut Candidate, all: &mut [Acceptor], now: Time, accept: &Accept) -> Next {
    let timing = Timing::of(LEASE);
    let mut last = Next::Wait;
    for (index, acceptor) in (0_u8..).zip(all) {
        let Some(AcceptOutcome::Reply(accepted)) =
            acceptor.on_accept(now, accept, &timing, no_flaws())
        else {
            continue;
        };
        let next = candidate.on_accepted(now, index, &accepted, &timing, no_flaws());
        last = if next == Next::Wait { last } else { next };
    }
    last
}

/// Runs a whole round.
fn campaign(candidate: &mut Candidate, all: &mut [Acceptor], now: Time) -> Next {
    let prepare = candidate.prepare(now, &Timing::of(LEASE));
    let next = prepare_all(candidate, all, now, &prepare);
    if let Next::Accept(accept) = next { accept_all(candidate, all, now, &accept) } else { next }
}

#[test]
fn the_wait_for_another_record_counts_from_the_answer() {
    let timing = Timing::of(LEASE);
    let mut all = acceptors(3);
    let mut leader = Candidate::new(owner(1), 3);
    assert!(matches!(campaign(&mut leader, &mut all, START), Next::Elected { .. }));
    // Only one voter answers, so the round stays open until its deadline. The record has
    // expired by then.
    let mut other = Candidate::new(owner(2), 3);
    let asked = START + LEASE / 2;
    let prepare = other.pre_vote(asked, &timing);
    assert_eq!(prepare_all(&mut other, &mut all[..1], asked, &prepare), Next::Wait);
    let end = asked + timing.lease;
    assert_eq!(other.expire(end), Next::Abandoned { held: Some(Duration::ZERO) });
}

#[test]
fn records_and_silences_outlast_the_lease_at_the_maximum_drift() {
    for millis in [500, 3000, 600_000] {
        let lease = Duration::from_millis(millis);
        let timing = Timing::of(lease);
        // In real time: the leader's clock is slow by the maximum drift, and the voter's clock
        // is fast.
        let longest = lease.as_secs_f64() / (1.0 - 1e-3);
        for duration in [timing.record, timing.silence] {
            assert!(duration.as_secs_f64() / (1.0 + 1e-3) > longest, "{timing:?}");
        }
        assert!(timing.guard < lease, "{timing:?}");
    }
}

#[test]
fn a_pre_vote_changes_no_state() {
    let mut all = acceptors(3);
    let before = all.clone();
    let mut candidate = Candidate::new(owner(1), 3);
    let prepare = candidate.pre_vote(START, &Timing::of(LEASE));
    assert!(prepare.pre_vote);
    assert_eq!(prepare_all(&mut candidate, &mut all, START, &prepare), Next::Campaign);
    assert_eq!(all, before);
    assert_eq!(candidate.leads(START, &Timing::of(LEASE)), None);
    // A promise for a pre-vote does not count in a real round.
    let prepare = candidate.prepare(START, &Timing::of(LEASE));
    let promise = all[0].on_prepare(START, &prepare, no_flaws()).expect("a promise");
    let pre_vote = Promise { pre_vote: true, ..promise };
    for index in 0..3 {
        let next = candidate.on_promise(START, index, &pre_vote, 0, &Timing::of(LEASE), no_flaws());
        assert_eq!(next, Next::Wait);
    }
}

#[test]
fn a_lease_starts_with_prepare_and_ends_before_its_guard() {
    let (timing, mut all) = (Timing::of(LEASE), acceptors(3));
    let mut candidate = Candidate::new(owner(1), 3);
    let prepare = candidate.prepare(START, &timing);
    let later = START + Duration::from_secs(1);
    let Next::Accept(accept) = prepare_all(&mut candidate, &mut all, later, &prepare) else {
        panic!("no majority")
    };
    assert_eq!(accept_all(&mut candidate, &mut all, later, &accept), Next::Elected { term: 1 });
    let end = START + LEASE - timing.guard;
    assert_eq!(candidate.leads(later, &timing), Some((1, end)));
    assert_eq!(candidate.leads(end, &timing), None);
    assert_eq!(candidate.leads(end - Duration::from_micros(1), &timing), Some((1, end)));
    // Answers after the deadline do not count, even if the timer has not fired yet.
    let mut late = Candidate::new(owner(2), 1);
    let prepare = late.prepare(START, &timing);
    let mut one = acceptors(1);
    let after = START + LEASE;
    assert_eq!(prepare_all(&mut late, &mut one, after, &prepare), Next::Wait);
}

#[test]
fn no_candidate_changes_a_voter_while_another_node_leads() {
    let mut all = acceptors(3);
    let mut leader = Candidate::new(owner(1), 3);
    assert_eq!(campaign(&mut leader, &mut all, START), Next::Elected { term: 1 });
    let before = all.clone();
    let mut other = Candidate::new(owner(2), 3);
    for round in 0..50 {
        let now = START + Duration::from_millis(round);
        let next = campaign(&mut other, &mut all, now);
        let Next::Abandoned { held: Some(held) } = next else { panic!("{next:?}") };
        assert!(held > LEASE - Duration::from_millis(100), "{held:?}");
        let forced = Accept { ballot: Ballot { counter: 999, owner: owner(2) }, term: 999 };
        let next = accept_all(&mut other, &mut all, now, &forced);
        assert_eq!(next, Next::Wait, "the candidate has no open round");
    }
    assert_eq!(all, before);
    assert_eq!(campaign(&mut leader, &mut all, START + LEASE / 3), Next::Renewed { term: 1 });
}

#[test]
fn a_released_lease_is_free_at_once_in_a_higher_term() {
    let mut all = acceptors(5);
    let mut first = Candidate::new(owner(1), 5);
    assert_eq!(campaign(&mut first, &mut all, START), Next::Elected { term: 1 });
    let ballot = first.step_down().expect("a lease");
    assert_eq!(first.leads(START, &Timing::of(LEASE)), None);
    assert_eq!(first.step_down(), None);
    let older = Ballot { counter: 0, ..ballot };
    let foreign = Ballot { owner: owner(2), ..ballot };
    for acceptor in &mut all {
        assert_eq!(acceptor.on_release(START, older, no_flaws()), Some(false));
        assert_eq!(acceptor.on_release(START, foreign, no_flaws()), Some(false));
        assert_eq!(acceptor.on_release(START, ballot, no_flaws()), Some(true));
        assert_eq!(acceptor.on_release(START, ballot, no_flaws()), Some(false));
    }
    let mut second = Candidate::new(owner(2), 5);
    assert_eq!(
        campaign(&mut second, &mut all, START),
        Next::Abandoned { held: None },
        "it learns the term"
    );
    assert_eq!(campaign(&mut second, &mut all, START), Next::Elected { term: 2 });
    for acceptor in &mut all {
        assert_eq!(
            acceptor.on_release(START, ballot, no_flaws()),
            Some(false),
            "a late copy of the release"
        );
    }
}

#[test]
fn a_release_covers_a_renewal_in_flight() {
    let timing = Timing::of(LEASE);
    let mut all = acceptors(3);
    let mut leader = Candidate::new(owner(1), 3);
    assert_eq!(campaign(&mut leader, &mut all, START), Next::Elected { term: 1 });
    let prepare = leader.prepare(START, &timing);
    let mut next = Next::Wait;
    for (index, acceptor) in (0..).zip(&mut all) {
        let promise =
            acceptor.on_prepare(START, &prepare, no_flaws()).expect("the lighthouse is not silent");
        if next == Next::Wait {
            next = leader.on_promise(START, index, &promise, 0, &timing, no_flaws());
        }
    }
    let Next::Accept(accept) = next else { panic!("{next:?}") };
    // The first voter grants the renewal before the release, the second gets it later, the
    // third never.
    assert!(all[0].on_accept(START, &accept, &timing, no_flaws()).is_some());
    let ballot = leader.step_down().expect("a lease");
    for acceptor in &mut all {
        assert_eq!(acceptor.on_release(START, ballot, no_flaws()), Some(true));
    }
    let Some(AcceptOutcome::Reply(late)) = all[1].on_accept(START, &accept, &timing, no_flaws())
    else {
        panic!("the lighthouse answers")
    };
    assert!(matches!(late.verdict, Verdict::Refused { .. }), "{late:?}");
    let mut second = Candidate::new(owner(2), 3);
    assert_eq!(campaign(&mut second, &mut all, START), Next::Abandoned { held: None });
    assert_eq!(campaign(&mut second, &mut all, START), Next::Elected { term: 2 });
}

#[test]
fn a_refused_round_is_abandoned_early_and_the_next_one_succeeds() {
    let timing = Timing::of(LEASE);
    let mut all = acceptors(5);
    let (mut one, mut other) = (Candidate::new(owner(1), 5), Candidate::new(owner(2), 5));
    let (low, high) = (one.prepare(START, &timing), other.prepare(START, &timing));
    // Two voters get the higher ballot first, and two the lower one. The fifth is dead.
    for (index, acceptor) in (0..4).zip(&mut all) {
        let (first, then) = if index < 2 { (&high, &low) } else { (&low, &high) };
        for prepare in [first, then] {
            let promise = acceptor
                .on_prepare(START, prepare, no_flaws())
                .expect("the lighthouse is not silent");
            let candidate = if prepare == &low { &mut one } else { &mut other };
            candidate.on_promise(START, index, &promise, 0, &timing, no_flaws());
        }
    }
    assert!(one.is_refused(), "two promises, two refusals, and one lighthouse that never answers");
    assert_eq!(one.abandon(START), Next::Abandoned { held: None });
    assert!(!one.is_refused() && one.round_deadline().is_none());
    all.truncate(4);
    assert_eq!(campaign(&mut one, &mut all, START), Next::Elected { term: 1 });
}

#[test]
fn a_voter_is_silent_after_its_start_and_after_a_pause() {
    let timing = Timing::of(LEASE);
    let prepare = Prepare { ballot: Ballot { counter: 1, owner: owner(1) }, pre_vote: false };
    let accept = Accept { ballot: prepare.ballot, term: 7 };
    let mut acceptor = Acceptor::new(START, &timing, None);
    let end = START + timing.silence;
    let last = end - Duration::from_micros(1);
    assert_eq!(acceptor.on_prepare(last, &prepare, no_flaws()), None);
    assert_eq!(acceptor.on_accept(last, &accept, &timing, no_flaws()), None);
    assert_eq!(acceptor.on_release(last, prepare.ballot, no_flaws()), None);
    assert!(acceptor.on_accept(end, &accept, &timing, no_flaws()).is_some());
    acceptor.reset(end, &timing);
    assert_eq!(acceptor.on_prepare(end, &prepare, no_flaws()), None);
    assert_eq!(acceptor.silent_until(), end + timing.silence);
    assert_eq!(acceptor.highest_term().term, 7, "the highest term does not depend on time");
}

#[test]
fn accepted_waits_for_the_disk_and_only_the_owner_gets_an_equal_term() {
    let timing = Timing::of(LEASE);
    let mut acceptor = Acceptor::new(Time::ZERO, &timing, Some(HighestTerm::default()));
    let accept =
        |counter, name, term| Accept { ballot: Ballot { counter, owner: owner(name) }, term };
    let first = accept(1, 1, 5);
    let Some(AcceptOutcome::Persist(highest)) =
        acceptor.on_accept(START, &first, &timing, no_flaws())
    else {
        panic!("granted before the write")
    };
    assert_eq!(acceptor.persisted_term(), Some(HighestTerm::default()));
    // A repeated Accept does not get a response before the write either.
    let again = acceptor.on_accept(START, &first, &timing, no_flaws());
    assert_eq!(again, Some(AcceptOutcome::Persist(highest)));
    let granted = Accepted { ballot: first.ballot, verdict: Verdict::Granted };
    assert_eq!(acceptor.on_persisted(START, highest), Some(granted));
    assert_eq!(acceptor.persisted_term(), Some(highest));
    // The highest term survives a restart. Only its owner gets the same term again.
    let mut acceptor = Acceptor::new(START, &timing, acceptor.persisted_term());
    let later = START + timing.silence;
    let refused = Verdict::Refused { promised: 0, term: 5 };
    let foreign = accept(2, 2, 5);
    assert_eq!(
        acceptor.on_accept(later, &foreign, &timing, no_flaws()),
        Some(AcceptOutcome::Reply(Accepted { ballot: foreign.ballot, verdict: refused }))
    );
    let own = accept(2, 1, 5);
    assert_eq!(
        acceptor.on_accept(later, &own, &timing, no_flaws()),
        Some(AcceptOutcome::Reply(Accepted { ballot: own.ballot, verdict: Verdict::Granted }))
    );
}

#[test]
fn one_answer_raises_the_term_by_a_limited_amount() {
    let timing = Timing::of(LEASE);
    let mut candidate = Candidate::new(owner(1), 3);
    let prepare = candidate.prepare(START, &timing);
    let forged = |answer, term| Promise {
        ballot: prepare.ballot,
        pre_vote: false,
        answer,
        term,
        term_is_yours: false,
    };
    let rejected = forged(Answer::Rejected { promised: u32::MAX }, u64::MAX);
    assert_eq!(candidate.on_promise(START, 0, &rejected, 0, &timing, no_flaws()), Next::Wait);
    // Answers from an index outside the list do not count.
    assert_eq!(candidate.on_promise(START, 3, &rejected, 0, &timing, no_flaws()), Next::Wait);
    assert_eq!(candidate.on_promise(START, 200, &rejected, 0, &timing, no_flaws()), Next::Wait);
    let free = forged(Answer::Free { own: None }, 0);
    candidate.on_promise(START, 1, &free, 0, &timing, no_flaws());
    let Next::Accept(accept) = candidate.on_promise(START, 2, &free, 0, &timing, no_flaws()) else {
        panic!("no majority")
    };
    assert!(accept.term < 1 << 40, "{accept:?}");
}

#[test]
fn a_newcomer_loses_one_round_at_any_age() {
    for counter in [5, 100_000, 315_360_000, u32::MAX - 2] {
        let mut all = acceptors(3);
        for acceptor in &mut all {
            acceptor.on_release(START, Ballot { counter, owner: owner(1) }, no_flaws());
        }
        let mut newcomer = Candidate::new(owner(2), 3);
        let rounds = [(); 2].map(|()| campaign(&mut newcomer, &mut all, START));
        assert_eq!(
            rounds,
            [Next::Abandoned { held: None }, Next::Elected { term: 1 }],
            "{counter}"
        );
    }
}

#[test]
fn candidates_campaign_one_after_the_other() {
    let all = [(1, 'c'), (0, 'b'), (2, 'a')];
    let ranks: Vec<_> = all.iter().map(|mine| rank(mine, all)).collect();
    assert_eq!(ranks, [1, 0, 2]);
    let delays: Vec<_> =
        (0..3 * CANDIDATES_PER_LEASE).map(|rank| campaign_delay(rank, LEASE)).collect();
    assert!(delays.is_sorted());
    assert_eq!(delays[0], Duration::ZERO);
    assert!(delays[CANDIDATES_PER_LEASE - 1] < LEASE && delays[CANDIDATES_PER_LEASE] == LEASE);
    assert_eq!([1, 2, 3, 4, 5, 15].map(majority), [1, 2, 2, 3, 3, 8]);
}

#[test]
fn a_term_keeps_its_distance_from_the_last_one_but_not_from_the_clock() {
    let timing = Timing::of(LEASE);
    for (last, wall_term, expected) in [(9000, 10_000, 11_048), (5000, 10_000, 10_001)] {
        let mut candidate = Candidate::new(owner(1), 1).with_term_step(2048);
        let Prepare { ballot, pre_vote } = candidate.prepare(START, &timing);
        let answer = Answer::Free { own: None };
        let promise = Promise { ballot, pre_vote, answer, term: last, term_is_yours: false };
        let next = candidate.on_promise(START, 0, &promise, wall_term, &timing, no_flaws());
        assert_eq!(next, Next::Accept(Accept { ballot, term: expected }));
    }
}

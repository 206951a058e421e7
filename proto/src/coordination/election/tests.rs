//! Tests of the election of one node, without the rest of the engine.

use std::time::Duration;

use super::{Election, ElectionConditions, ElectionEffects, ElectionIo, Participant, StoredTerm};
use crate::api::config::{Config, Settings};
use crate::api::error::ErrorCode;
use crate::context::{Context, LocalNode};
use crate::coordination::write_watch::WriteWatch;
use crate::ids::Ticket;
use crate::membership::members::Member;
use crate::output::Notice;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Identity, MemberRecord, Status};

const VALID: ElectionConditions = ElectionConditions {
    has_quorum: true,
    is_leaving: false,
    name_taken: false,
    is_stopped: false,
    has_claims: true,
    claim_writes: WriteWatch::IDLE,
};

/// The only voter of a cluster, and what its engine would hold.
struct Node {
    election: Election,
    ctx: Context,
    now: Time,
}

impl Node {
    fn new() -> Self {
        let mut config = Config::new();
        config.set("lighthouses", "a=10.0.0.1:1").expect("a list of lighthouses");
        let settings = config.resolve().expect("settings");
        let now = Time(1_000_000);
        let address = "10.0.0.1:1".parse().expect("an address");
        let me = LocalNode { name: "a".into(), address, generation: 1, instance: 1, seed: 1 };
        let mut election = Election::new(now, &settings, &me).expect("a list of lighthouses");
        let mut ctx = context(settings, &me);
        election.restore_terms(&mut ctx, now, StoredTerm::NoDisk);
        Self { election, ctx, now }
    }

    /// Runs the timer of the election. Returns whether the node gossiped, and whether it leads
    /// afterwards.
    fn run(&mut self, span: Duration, local: ElectionConditions) -> (bool, bool) {
        let (end, mut has_gossiped) = (self.now + span, false);
        while let Some(timer) = self.ctx.timers.pop_due(end) {
            if timer == MembershipTimer::Gossip.into() {
                has_gossiped = true;
            } else {
                let ((), effects) = self.handle(local, Participant::on_timer);
                self.apply(&effects, local);
            }
            self.now = self.now.max(self.ctx.timers.next().min(end));
        }
        self.now = end;
        (has_gossiped, self.election.leadership().is_leading())
    }

    fn handle<R>(
        &mut self,
        local: ElectionConditions,
        input: impl FnOnce(&mut Participant, &mut ElectionIo<'_>) -> R,
    ) -> (R, ElectionEffects) {
        self.election.handle(&mut self.ctx, self.now, local, input)
    }

    /// Does what the engine does with the effects of a call.
    fn apply(&mut self, effects: &ElectionEffects, local: ElectionConditions) {
        assert_eq!(effects.voters, None);
        if effects.ended {
            let ((), effects) = self.handle(local, |node, io| node.release_lease(io, None));
            assert_eq!(effects, ElectionEffects::default());
        }
    }

    /// Returns whether a gossip round is scheduled.
    fn will_gossip(&self) -> bool {
        self.ctx.timers.when(MembershipTimer::Gossip).is_some()
    }

    /// Returns the last lease that the application learned of.
    fn lease(&mut self) -> Option<u64> {
        let leases = self.ctx.notices.drain(..).filter_map(|notice| {
            let Notice::Lease(lease) = notice else { return None };
            Some(lease.map(|(term, ..)| term))
        });
        leases.last().flatten()
    }
}

fn context(settings: Settings, me: &LocalNode) -> Context {
    let identity =
        Identity { name: me.name.clone(), generation: me.generation, instance: me.instance };
    let record = MemberRecord::bare(identity, me.address, Status::Alive);
    let mut ctx = Context::new(settings, me.seed);
    ctx.members.insert(Member::of(&record, Time::ZERO, 0));
    ctx
}

#[test]
fn a_node_leads_after_the_silence_of_the_voters() {
    let mut node = Node::new();
    let silence = node.election.voters.timing.silence;
    assert_eq!(node.run(silence - Duration::from_millis(1), VALID), (false, false));
    let (has_gossiped, leads) = node.run(Duration::from_secs(2), VALID);
    assert!(leads && has_gossiped);
    assert!(node.lease().is_some());
    assert!(node.run(Duration::from_secs(60), VALID).1, "it renews its lease");
}

#[test]
fn a_node_that_may_not_lead_neither_campaigns_nor_keeps_its_lease() {
    let no_quorum = ElectionConditions { has_quorum: false, ..VALID };
    let leaving = ElectionConditions { is_leaving: true, ..VALID };
    let same_name = ElectionConditions { name_taken: true, ..VALID };
    let other_list = ElectionConditions { is_stopped: true, ..VALID };
    for local in [no_quorum, leaving, same_name, other_list] {
        let mut node = Node::new();
        assert!(!node.run(Duration::from_secs(20), local).1, "{local:?}");
        assert!(node.run(Duration::from_secs(20), VALID).1);
        assert!(node.lease().is_some());
        let ((), effects) = node.handle(local, Participant::on_candidacy_changed);
        assert!(effects.ended);
        assert!(node.will_gossip() && !node.election.leadership().is_leading(), "{local:?}");
        assert_eq!(node.lease(), None);
    }
}

#[test]
fn only_the_leader_can_resign() {
    let mut node = Node::new();
    let (result, effects) = node.handle(VALID, |node, io| node.resign(io, None, Ticket(1)));
    assert_eq!(result.map_err(|error| error.code()), Err(ErrorCode::NotLeader));
    assert_eq!(effects, ElectionEffects::default());
    let _ = node.run(Duration::from_secs(20), VALID);
    let (result, effects) = node.handle(VALID, |node, io| node.resign(io, None, Ticket(2)));
    node.apply(&effects, VALID);
    assert!(result.is_ok() && effects.ended && node.will_gossip());
    assert!(node.ctx.notices.contains(&Notice::Resigned { ticket: 2, done: true }));
}

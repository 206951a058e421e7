use super::*;
use crate::api::error::ErrorCode;
use crate::coordination::lead::Decider;
use crate::coordination::work::assignment::TERM_STEP;
use crate::ids::Ticket;
use crate::limits::TERMS_PER_MILLI;
use crate::membership::members::Member;
use crate::output::Notice;
use crate::wire::{Identity, MemberRecord};

/// The wall clock of the tests at [`Time::ZERO`].
const WALL: u64 = 1_800_000_000_000;
const CLOCK: u64 = WALL * TERMS_PER_MILLI;
/// Hash of the group in which the node has exclusive work.
const OWN_GROUP: u64 = 77;
const HOLD: Duration = Duration::from_secs(7);

/// Returns the first tenure of a node that knows no earlier term.
fn first_tenure(workers: Option<Vec<(u32, Permits)>>, hold: Duration) -> Option<WorkTenure> {
    Some(WorkTenure { term: CLOCK + TERM_STEP, workers, hold })
}

/// A node that takes part, with the members `b` and `c`. The test plays its driver.
struct Node {
    ctx: Context,
    lock: MachineLock,
    now: Time,
    /// All effects so far.
    ended: Vec<u32>,
    assigns: Option<WorkTenure>,
}

impl Node {
    fn new() -> Self {
        let mut ctx = Context::for_test(&["b", "c"]);
        ctx.wall_offset_micros = WALL * 1000;
        let mut lock = MachineLock::default();
        lock.take_part();
        Self { ctx, lock, now: Time::ZERO, ended: Vec::new(), assigns: None }
    }

    /// Returns a node that leads, and whose slots 1 and 2 are occupied and have not responded.
    fn leading() -> Self {
        let mut node = Self::new();
        node.lock(&[1, 2]);
        node.pass(128);
        node.publish().expect("a term");
        node
    }

    fn input(&mut self, input: impl Into<Input>) {
        self.lock.on_input(&mut self.ctx, self.now, Input::Checked(self.now));
        self.lock.on_input(&mut self.ctx, self.now, input.into());
        self.pass(0);
    }

    fn pass(&mut self, millis: u64) {
        self.now = self.now + Duration::from_millis(millis);
        let effects = self.lock.update(&mut self.ctx, self.now, true, vec![OWN_GROUP]);
        self.ended.extend(effects.ended);
        self.assigns = effects.assigns.or(self.assigns.take());
    }

    fn lock(&mut self, slots: &[u16]) {
        let wall_millis = WALL + self.now.millis();
        self.input(MachineInput::Locked { wall_millis, slots: slots.to_vec() });
    }

    /// Confirms the status of the plan, and returns the term of the lease that the application knows.
    fn publish(&mut self) -> Option<u64> {
        self.input(MachineInput::Published(self.plan().status));
        self.lease()
    }

    fn plan(&self) -> Plan {
        self.lock.plan().cloned().expect("it takes part")
    }

    fn lease(&self) -> Option<u64> {
        let last =
            self.ctx.notices.iter().rev().find_map(|notice| {
                if let Notice::Lease(lease) = notice { Some(*lease) } else { None }
            });
        last.flatten().map(|(term, ..)| term)
    }

    fn warnings(&self) -> Vec<&str> {
        let lines = self.ctx.notices.iter().filter_map(|notice| {
            if let Notice::Log(_, text) = notice { Some(text.as_str()) } else { None }
        });
        lines.filter(|text| text.contains("has no leader")).collect()
    }

    /// Returns the status of a member that waits and holds no permits.
    fn status_of(&self, name: &str) -> LockStatus {
        let member = self.ctx.members.with_name(name);
        let member = member.expect("a member");
        LockStatus {
            misses_process: false,
            instance: member.identity.instance,
            short_id: member.short_id,
            term: 0,
            has_term: false,
            leads: false,
            assigns: false,
            candidacy: Candidacy { eligible: true, priority: 0, seeks: false },
            successor: 0,
            lease_millis: 3000,
            permits: Permits::default(),
            lacks_will: false,
            successor_waits: SuccessorWait::Nothing,
            beat: 0,
            without_will: Vec::new(),
        }
    }

    fn hear_leader(&mut self, term: u64) {
        let status = LockStatus { term, leads: true, assigns: true, ..self.status_of("b") };
        self.input(MachineInput::Holder(status.to_bytes()));
    }
}

#[test]
fn a_node_that_knows_no_term_waits_until_the_clock_is_a_step_further() {
    let mut node = Node::new();
    node.lock(&[]);
    node.pass(127);
    assert_eq!(node.publish(), None);
    node.pass(1);
    assert_eq!(node.lease(), None, "the term is not written to the slots yet");
    assert_eq!(node.publish(), Some(CLOCK + TERM_STEP));
    assert_eq!(node.assigns, first_tenure(Some(vec![]), HOLD));
}

#[test]
fn a_successor_waits_only_if_the_last_term_is_recent_or_may_be_unknown() {
    let year = 16 * 1000 * 86_400 * 365;
    for (last, missed, wait_millis, term) in [
        (CLOCK - 50_000, false, 0, CLOCK),
        (CLOCK - 1600, false, 28, CLOCK + 448),
        (CLOCK - 50_000, true, 128, CLOCK + TERM_STEP),
        (CLOCK + year, false, 0, CLOCK + year + TERM_STEP), // the clock was set back
        (CLOCK + year, true, 128, CLOCK + year + TERM_STEP),
    ] {
        let mut node = Node::new();
        node.hear_leader(last);
        if missed {
            node.input(MachineInput::Missed);
        }
        node.lock(&[]);
        for _ in 0..wait_millis {
            assert_eq!(node.publish(), None, "after {last}");
            node.pass(1);
        }
        assert_eq!(node.publish(), Some(term), "after {last}");
    }
}

#[test]
fn a_malformed_status_is_counted_and_changes_no_term() {
    let mut node = Node::new();
    node.hear_leader(u64::MAX);
    let whole = node.status_of("b").to_bytes();
    node.input(MachineInput::Holder(whole[..whole.len() - 1].to_vec()));
    assert_eq!((node.ctx.stats.dropped_malformed, node.lock.term), (2, 0));
    let longer = [whole, vec![7]].concat();
    assert_eq!(LockStatus::from_bytes(&longer), Some(node.status_of("b")), "a later version");
}

#[test]
fn work_is_assigned_when_every_slot_has_answered_or_is_vacant() {
    let mut node = Node::leading();
    let permits = Permits { hold: HOLD * 2, names: vec![1, 2] };
    let worker = LockStatus { permits: permits.clone(), ..node.status_of("b") };
    node.input(MachineInput::Occupant(1, worker.to_bytes()));
    assert_eq!(node.lock.work_tenure(node.now), None);
    node.input(MachineInput::Vacant(2));
    assert_eq!(node.assigns, first_tenure(Some(vec![(worker.short_id, permits)]), HOLD * 2));
    assert_eq!(node.lock.work_tenure(node.now), Some(CLOCK + TERM_STEP));
}

#[test]
fn a_holder_lists_its_own_permits_if_it_has_asked_an_earlier_leader() {
    let mut node = Node::new();
    node.hear_leader(CLOCK - 50_000);
    node.lock(&[]);
    node.publish();
    let own = (node.ctx.short_id(), Permits { hold: HOLD, names: vec![OWN_GROUP] });
    assert_eq!(node.assigns.and_then(|tenure| tenure.workers), Some(vec![own]));
}

#[test]
fn a_slot_that_does_not_answer_may_hold_any_permit() {
    let mut node = Node::leading();
    node.input(MachineInput::Vacant(2));
    node.pass(1000);
    assert_eq!(node.assigns, first_tenure(None, HOLD));
}

#[test]
fn a_node_has_ended_when_its_slot_is_vacant_or_has_another_instance() {
    let mut node = Node::leading();
    let (b, c) = (node.status_of("b"), node.status_of("c"));
    node.input(MachineInput::Occupant(1, b.to_bytes()));
    node.input(MachineInput::Occupant(1, LockStatus { term: 5, ..b.clone() }.to_bytes()));
    assert!(node.ended.is_empty());
    node.input(MachineInput::Occupant(1, c.to_bytes()));
    node.input(MachineInput::Vacant(1));
    assert_eq!(node.ended, [b.short_id, c.short_id]);
}

#[test]
fn a_pause_of_one_lease_ends_the_tenure() {
    let mut node = Node::leading();
    node.pass(2999);
    assert!(node.lease().is_some() && node.plan().wants_lock);
    node.pass(3000);
    assert!(node.lease().is_none() && !node.plan().wants_lock);
    node.input(MachineInput::Unlocked);
    node.input(MachineInput::Free);
    assert!(!node.plan().wants_lock, "the others come first");
    node.pass(500);
    assert!(node.plan().wants_lock);
}

#[test]
fn a_transfer_needs_a_successor_that_takes_part_and_ends_when_it_leads() {
    let mut node = Node::leading();
    let transfer = |node: &mut Node, to| {
        node.lock.resign(&mut node.ctx, node.now, Some(to), Ticket(9)).map_err(|error| error.code())
    };
    assert_eq!(transfer(&mut node, "x"), Err(ErrorCode::UnknownNode));
    assert_eq!(transfer(&mut node, "b"), Err(ErrorCode::InvalidConfig));
    node.input(MachineInput::Occupant(1, node.status_of("b").to_bytes()));
    assert_eq!(transfer(&mut node, "b"), Ok(()));
    node.input(MachineInput::Unlocked);
    let done = Notice::Resigned { ticket: 9, done: true };
    assert!(!node.ctx.notices.contains(&done));
    node.hear_leader(CLOCK + 2 * TERM_STEP);
    assert!(node.ctx.notices.contains(&done));
    assert_eq!(transfer(&mut node, "c"), Err(ErrorCode::NotLeader));
}

#[test]
fn a_node_leaves_the_lock_to_the_successor_that_the_holder_names() {
    for (successor, waits) in [("me", false), ("c", true)] {
        let mut node = Node::new();
        let successor = node.status_of(successor).short_id;
        node.input(MachineInput::Holder(
            LockStatus { successor, ..node.status_of("b") }.to_bytes(),
        ));
        node.input(MachineInput::Free);
        assert_eq!(node.plan().wants_lock, !waits);
        node.pass(500);
        assert!(node.plan().wants_lock);
    }
}

#[test]
fn a_node_does_not_lead_in_a_cluster_with_lighthouses() {
    let mut node = Node::leading();
    let id = node.ctx.members.by_name("c").expect("a member");
    node.ctx.members.update(id, |member| member.is_lighthouse = true);
    node.pass(1);
    assert_eq!(node.lease(), None);
    node.input(MachineInput::Unlocked);
    node.input(MachineInput::Free);
    node.pass(3000);
    assert!(!node.plan().wants_lock);
    assert!(matches!(node.warnings()[..], [line] if line.contains("c is a lighthouse")));
}

#[test]
fn a_node_logs_once_a_minute_that_the_holder_is_not_a_member() {
    let mut node = Node::new();
    node.input(MachineInput::Taken { by: "process 7".to_owned() });
    let stranger = LockStatus { short_id: 1, term: CLOCK, leads: true, ..node.status_of("b") };
    node.input(MachineInput::Holder(stranger.to_bytes()));
    (0..62).for_each(|_| node.pass(1000));
    let is_explained = |line: &str| line.contains("process 7") && line.contains("not a member");
    assert!(matches!(node.warnings()[..], [line] if is_explained(line)));
    assert_eq!(node.lock.leader(&node.ctx), None);
}

#[test]
fn a_dead_voter_of_this_machine_counts_until_its_permits_have_expired() {
    for (ip, counts_forever) in [([127, 0, 0, 1], false), ([192, 0, 2, 1], true)] {
        let mut node = Node::new();
        let identity = Identity { name: "voter".into(), generation: 1, instance: 1 };
        let record = MemberRecord::bare(identity, (ip, 9999).into(), crate::wire::Status::Dead);
        let mut voter = Member::of(&record, Time::ZERO, 0);
        voter.is_lighthouse = true;
        node.ctx.members.insert(voter);
        node.input(MachineInput::Free);
        node.pass(9999);
        assert!(!node.plan().wants_lock);
        node.pass(1);
        assert_eq!(node.plan().wants_lock, !counts_forever);
    }
}

#[test]
fn a_node_neither_leads_nor_asks_for_work_before_its_seeds_have_resolved() {
    let mut node = Node::new();
    node.lock.set_doubt(Some("the seed db has not resolved".into()));
    node.hear_leader(CLOCK);
    node.input(MachineInput::Free);
    node.pass(3000);
    assert!(!node.plan().wants_lock && node.lock.assigner(&node.ctx).is_none());
    assert!(matches!(node.warnings()[..], [line] if line.contains("seed db")));
    node.lock.set_doubt(None);
    node.pass(0);
    assert!(node.plan().wants_lock && node.lock.assigner(&node.ctx).is_some());
}

#[test]
fn a_leader_stops_for_a_seed_on_another_machine_but_not_for_an_unresolved_one() {
    let mut node = Node::leading();
    node.lock.set_doubt(Some("the seed db has not resolved".into()));
    node.pass(1);
    assert!(node.lease().is_some());
    node.lock.rule_out(&mut node.ctx, "the seed db is on another machine".into());
    node.pass(1);
    assert!(node.lease().is_none() && !node.plan().wants_lock);
}

#[test]
fn a_transfer_to_a_waiting_member_need_not_wait_for_its_slot() {
    let mut node = Node::leading();
    let id = node.ctx.members.by_name("b").expect("a member");
    let candidacy = Candidacy { eligible: true, priority: 0, seeks: true };
    node.ctx.members.update(id, |member| member.candidacy = candidacy);
    assert_eq!(node.lock.resign(&mut node.ctx, node.now, Some("b"), Ticket(9)), Ok(()));
}

#[test]
fn a_punctual_timer_renews_a_lease_that_is_not_divisible_by_three() {
    let mut node = Node::new();
    node.ctx.settings.leader_lease_millis = 500;
    node.lock(&[]);
    while node.now < Time(2_000_000) {
        node.now = node.ctx.timers.next();
        node.pass(0);
        node.publish();
    }
    let leases = node.ctx.notices.iter().filter_map(|notice| {
        if let Notice::Lease(lease) = notice { Some(lease.is_some()) } else { None }
    });
    let leases: Vec<_> = leases.collect();
    assert!(leases.len() >= 9 && !leases.contains(&false), "{leases:?}");
}

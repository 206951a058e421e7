//! Leadership on one machine: real engines and [`LockSockets`](seafoam_proto::unstable::LockSockets) on a simulated
//! kernel, which can interrupt a process at any system call.

mod deployments;
#[path = "../../../../sim/src/matrix/kernel.rs"]
mod kernel;
mod process;
mod world;

use std::ops::Range;
use std::rc::Rc;

use seafoam_proto::secure::KeyList;

use process::{LEAD, Process, Spec};
use world::{Counts, Defect, Workers, World};

fn assert_clean(world: &World, what: &str) {
    let log = world.log.borrow();
    let end = log.iter().position(|line| line.contains("VIOLATION")).map_or(0, |at| at + 1);
    let story = log[end.saturating_sub(80)..end].join("\n");
    assert!(world.violations.borrow().is_empty(), "{what}:\n{story}");
}

fn deploy(seeds: Range<u64>) {
    let mut all = Counts::default();
    for seed in seeds {
        let world = deployments::run(seed, None);
        assert_clean(&world, &format!("seed {seed}"));
        let counts = *world.counts.borrow();
        all.deployments += counts.deployments;
        all.interruptions += counts.interruptions;
        all.tenures += counts.tenures;
        all.bystanders += counts.bystanders;
    }
    eprintln!("{all:?}");
    assert!(
        all.tenures > all.deployments && all.interruptions > 0 && all.bystanders > 0,
        "{all:?}"
    );
}

#[test]
fn deployments_have_one_holder_and_rising_terms() {
    deploy(0..8);
}

#[test]
fn a_late_or_missing_status_does_not_end_the_wait_for_children() {
    for seed in [362, 398, 658] {
        assert_clean(&deployments::run(seed, None), &format!("seed {seed}"));
    }
}

#[test]
fn a_leave_completes_although_members_join_meanwhile() {
    assert_clean(&deployments::run(10, None), "seed 10");
}

#[test]
#[ignore = "long"]
fn many_deployments_have_one_holder_and_rising_terms() {
    let count = std::env::var("SEEDS").map_or(100, |text| text.parse().expect("a number"));
    deploy(8..8 + count);
}

#[test]
fn the_checks_of_deployments_find_defects() {
    for (defect, finding) in [
        (Defect::SharedLocks, "second holder of \"\""),
        (Defect::PausedSlotsLookVacant, "second holder of"),
        (Defect::UnannouncedChildren, "second holder of"),
        (Defect::FallingClock, "falling term"),
        (Defect::NoDeputy, "bystander"),
    ] {
        let finds = |seed| {
            let violations = deployments::run(seed, Some(defect)).violations.take();
            violations.iter().any(|it| it.starts_with(finding))
        };
        assert!((0..40).any(finds), "{defect:?}");
    }
}

/// Returns a machine without defects, whose processes do their work themselves.
fn without_children() -> World {
    World::new(1, Workers::Itself, None)
}

fn spec(subjects: &[&'static str]) -> Spec {
    Spec { subjects: subjects.to_vec(), ..Spec::default() }
}

/// Starts a process, and lets it run for a second.
fn start(world: &World, spec: Spec) -> Rc<Process> {
    let process = world.start(spec);
    world.run(1000);
    process
}

/// Returns the time until the process has the subject.
fn time_until(world: &World, process: &Process, subject: &str) -> u64 {
    let began = world.now.get();
    while process.term(world, subject).is_none() {
        world.run(10);
        assert!(world.now.get() < began + 60_000, "{}", world.log.borrow().join("\n"));
    }
    assert_clean(world, subject);
    world.now.get() - began
}

fn last_deputy(world: &World) -> Rc<Process> {
    let log = world.log.borrow();
    let line = log.iter().rfind(|line| line.contains("while the leader is silent"));
    let name = line.expect("a deputy").split(": ").nth(1).unwrap();
    world.process(name[1..].parse().unwrap())
}

#[test]
fn a_deputy_keeps_and_starts_jobs_while_the_leader_is_paused_but_does_not_lead() {
    let world = without_children();
    let leader = start(&world, spec(&[LEAD, "reports"]));
    for _ in 0..3 {
        start(&world, spec(&[LEAD, "reports"]));
    }
    let mailer = start(&world, Spec { is_ineligible: true, ..spec(&["mailer"]) });
    let term = mailer.term(&world, "mailer").expect("a job");
    leader.paused_until.set(u64::MAX);
    let newcomer = world.start(spec(&["beat"]));
    assert!(time_until(&world, &newcomer, "beat") < 12_000);
    world.run(1000);
    assert!(world.holder(0, "reports").is_some_and(|it| it.id != leader.id));
    for _ in 0..3 {
        last_deputy(&world).paused_until.set(u64::MAX);
        world.run(8000);
    }
    assert!(world.holder(0, LEAD).is_none());
    leader.paused_until.set(0);
    world.run(8000);
    assert_eq!(mailer.term(&world, "mailer"), Some(term));
    assert!(world.holder(0, LEAD).is_some());
    assert_clean(&world, "pauses");
}

#[test]
fn a_deputy_opens_few_sockets_and_still_finds_a_node_behind_those_of_another_cluster() {
    let world = without_children();
    let leader = start(&world, spec(&[LEAD]));
    start(&world, spec(&["mailer"]));
    leader.paused_until.set(u64::MAX);
    world.run(10_000);
    let deputy = last_deputy(&world);
    deputy.connects.set(0);
    world.run(10_000);
    assert!(deputy.connects.get() < 1000, "{} in 10 s", deputy.connects.get());
    for _ in 0..10 {
        world.start(Spec { cluster: 1, ..spec(&[LEAD]) });
    }
    world.run(100);
    let newcomer = world.start(Spec { is_ineligible: true, ..spec(&["beat"]) });
    assert!(time_until(&world, &newcomer, "beat") < 20_000);
}

#[test]
fn clusters_with_different_keys_are_independent_and_users_with_one_key_are_not() {
    let world = without_children();
    let both = spec(&[LEAD, "mailer"]);
    let first = start(&world, both.clone());
    let foreign = start(&world, Spec { cluster: 1, ..both.clone() });
    let cron = start(&world, Spec { user: 1, ..spec(&[LEAD, "mailer", "beat"]) });
    let held = |it: &Process| [LEAD, "mailer", "beat"].map(|job| it.term(&world, job).is_some());
    assert_eq!(held(&first), [true, true, false]);
    assert_eq!(held(&foreign), [true, true, false]);
    assert_eq!(held(&cron), [false, false, true]);
    let term = foreign.term(&world, LEAD);
    world.kill(&first);
    assert!(time_until(&world, &cron, "mailer") < 500);
    assert_eq!(foreign.term(&world, LEAD), term);
}

#[test]
fn a_leader_excludes_nodes_with_any_of_its_present_or_retired_keys() {
    let world = without_children();
    let (old, new) = (world.keys.borrow()[0].clone(), KeyList(vec![world.new_key()]));
    let leader = start(&world, spec(&[LEAD]));
    let term = leader.term(&world, LEAD).expect("a term");
    *world.keys.borrow_mut() = [new, old];
    world.run(100);
    let others = [0, 1].map(|cluster| start(&world, Spec { cluster, ..spec(&[LEAD]) }));
    assert_eq!(others.map(|it| it.term(&world, LEAD)), [None, None]);
    assert_eq!(leader.term(&world, LEAD), Some(term));
}

#[test]
fn a_successor_waits_for_the_children_of_a_killed_process() {
    for (workers, subject, expected) in [
        (Workers::Itself, LEAD, 0..200),
        (Workers::AwaitedChildren, LEAD, 1500..1700),
        (Workers::ChildrenWithoutWill, LEAD, 3000..3700),
        (Workers::Itself, "mailer", 0..300),
        (Workers::AwaitedChildren, "mailer", 1500..2000),
        (Workers::ChildrenWithoutWill, "mailer", 6000..8000),
    ] {
        for is_restart in [false, true] {
            let world = World::new(1, workers, None);
            let first = world.start(spec(&[subject]));
            time_until(&world, &first, subject);
            let standby = (!is_restart).then(|| start(&world, spec(&[subject])));
            world.kill(&first);
            let next = standby.unwrap_or_else(|| world.start(spec(&[subject])));
            let time = time_until(&world, &next, subject);
            assert!(expected.contains(&time), "{workers:?} {subject:?} {is_restart}: {time} ms");
        }
    }
}

#[test]
fn a_process_without_a_will_hands_over_immediately_if_it_leaves() {
    let world = World::new(1, Workers::ChildrenWithoutWill, None);
    let first = world.start(spec(&[LEAD, "mailer"]));
    time_until(&world, &first, "mailer");
    let next = start(&world, spec(&[LEAD, "mailer"]));
    first.leaves_at.set(Some(0));
    let time = time_until(&world, &next, LEAD) + time_until(&world, &next, "mailer");
    assert!(time < 1000, "{time} ms:\n{}", world.log.borrow().join("\n"));
}

#[test]
fn terms_rise_after_the_clock_was_set_back_only_with_a_disk() {
    for disk in [Some(0), None] {
        let world = without_children();
        let spec = Spec { disk, ..spec(&[LEAD, "mailer"]) };
        world.kill(&start(&world, spec.clone()));
        world.clock_set_back.set(130_000);
        start(&world, spec);
        assert_eq!(world.counts.borrow().tenures, 4);
        assert_eq!(world.violations.borrow().len(), if disk.is_some() { 0 } else { 2 });
    }
}

#[test]
fn a_node_that_cannot_store_its_term_leaves_the_lock_to_others() {
    let world = without_children();
    world.is_disk_broken.set(true);
    let broken = start(&world, Spec { disk: Some(0), ..spec(&[LEAD]) });
    let other = start(&world, spec(&[LEAD]));
    assert_eq!([&broken, &other].map(|it| it.term(&world, LEAD).is_some()), [false, true]);
    world.kill(&other);
    world.is_disk_broken.set(false);
    assert!(time_until(&world, &broken, LEAD) < 3000);
}

#[test]
fn a_leader_whose_seed_is_on_another_machine_gives_the_lock_up_for_good() {
    let world = without_children();
    let [first, second] = [(); 2].map(|()| start(&world, spec(&[LEAD])));
    assert!(first.term(&world, LEAD).is_some() && first.engine.borrow().has_machine_lock());
    first.feed(&world, |engine, now| engine.rule_out_lock(now, "far:9999"));
    assert!(time_until(&world, &second, LEAD) < 500);
    world.kill(&second);
    world.run(5000);
    assert!(first.term(&world, LEAD).is_none() && !first.engine.borrow().has_machine_lock());
}

#[test]
fn jobs_continue_beside_a_paused_leader_although_all_other_processes_stall_briefly() {
    let world = without_children();
    world.lease_millis.set(Some(2000));
    let leader = start(&world, spec(&[LEAD]));
    let others = ["mailer", "beat", "reports"].map(|job| start(&world, spec(&[job])));
    let term = others[0].term(&world, "mailer").expect("a job");
    leader.paused_until.set(u64::MAX);
    for _ in 0..60 {
        for other in &others {
            other.paused_until.set(world.now.get() + world.below(400));
        }
        world.run(500);
        assert_eq!(others[0].term(&world, "mailer"), Some(term));
    }
    assert_clean(&world, "stalls");
}

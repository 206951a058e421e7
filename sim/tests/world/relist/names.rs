//! A voter starts while the process that it replaces still runs.

use super::sound;
use crate::steps::Steps;
use crate::support::{listing, name_of, plain, seconds, seeds_of_kinds, started};
use seafoam_proto::Notice;
use seafoam_sim::World;

/// Starts three voters and one more member. The first voter is called `a`.
fn cluster(seed: u64) -> World {
    let list = (0..3).map(|node| format!("{}={}", ["a", "b", "c"][node], World::address(node)));
    let config = plain().lighthouses(list.collect::<Vec<_>>()).wait_for_name(true);
    let mut world = started(seed, config, 6);
    (0..6).for_each(|node| world.crash(node));
    for (node, name) in ["a", "b", "c", "d"].into_iter().enumerate() {
        world.start_as(node, name, &[0]);
    }
    world
}

#[test]
fn a_node_that_waits_for_its_name_joins_when_its_predecessor_has_ended() {
    for seed in seeds_of_kinds(6, 0..9) {
        let what = format!("seed {seed}");
        let mut world = cluster(seed);
        world.run(seconds(10));
        world.start_as(4, "a", &[usize::from(seed % 2 == 1)]);
        world.run(seconds(30));
        assert_eq!(world.table(4).count(), 1, "{what}: it stays outside");
        assert!(world.engine(4).unwrap().list_conflict().is_some(), "{what}");
        assert_eq!(*world.view(1, "a").unwrap().address, name_of(0), "{what}");
        assert_eq!(world.tenures().len(), 1, "{what}");
        match seed % 3 {
            0 => world.crash(0),
            1 => world.vanish(0),
            _ => world.leave(0),
        }
        let ended = world.now;
        assert!(world.run_until(seconds(15), |world| world.healthy(4) == 4), "{what}");
        let view = world.command(4, |engine, now| engine.election_view(now)).flatten().unwrap();
        let local = world.command(4, |_, now| now).unwrap();
        let silence = view.voter.unwrap().silent_until.since(local) + world.now.since(ended);
        assert!(silence > seconds(3), "{what}: it votes {silence:?} after its predecessor");
        world.run(seconds(10));
        assert_eq!(*world.view(1, "a").unwrap().address, name_of(4), "{what}");
        assert_eq!(world.engine(4).unwrap().list_conflict(), None, "{what}");
        assert!(!world.notices.iter().any(|(_, it)| matches!(it, Notice::NameTaken { .. })));
    }
}

#[test]
fn a_sole_voter_is_silent_for_a_lease_after_its_doubt_has_ended() {
    let mut world = World::new(1, listing([0]));
    world.start(&[]);
    world.command(0, |engine, now| engine.set_name_doubt(now, Some("not yet".into())));
    world.run(seconds(20));
    assert_eq!(world.engine(0).unwrap().list_conflict().as_deref(), Some("not yet"));
    world.command(0, |engine, now| engine.set_name_doubt(now, None));
    world.run(seconds(3));
    assert_eq!(world.tenures(), []);
    world.wait_for_leader(seconds(2));
    sound(&world, "doubt");
}

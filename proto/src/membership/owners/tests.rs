use super::*;

/// Members with these weights, in three datacenters.
fn placement(prefix: &str, weights: &[u8]) -> Placement {
    let names: Vec<Arc<str>> =
        (0..weights.len()).map(|number| format!("{prefix}-{number:03}").into()).collect();
    let members = names.iter().zip(weights).zip((0..3).cycle());
    Placement::new(members.map(|((name, weight), zone)| (name, *weight, zone)))
}

fn key_in(slot: usize) -> Key<'static> {
    Key { bytes: &[], hash: slot as u64 }
}

fn owner_of_each_slot(placement: &Placement) -> Vec<usize> {
    (0..SLOTS).flat_map(|slot| placement.owners(key_in(slot), 1, None)).collect()
}

#[test]
fn each_of_30_members_has_its_share_and_a_join_moves_only_that() {
    for (prefix, pattern) in [("node", [1, 1, 1]), ("10.0.0.7:9", [1, 2, 4]), ("w", [50, 100, 75])]
    {
        let weights = pattern.repeat(10);
        let total: f64 = weights.iter().copied().map(f64::from).sum();
        let owners = owner_of_each_slot(&placement(prefix, &weights));
        for (index, weight) in weights.iter().enumerate() {
            let owned = owners.iter().filter(|owner| **owner == index).count() as f64;
            let ratio = owned / (SLOTS as f64 * f64::from(*weight) / total);
            assert!((0.9..1.1).contains(&ratio), "{prefix} {index}: {ratio}");
        }
        let before_join = owner_of_each_slot(&placement(prefix, &weights[..29]));
        assert!(before_join.iter().zip(&owners).all(|(old, new)| old == new || *new == 29));
    }
}

#[test]
fn owners_begin_with_the_owner_and_take_turns_among_datacenters() {
    let (placement, budget) = (placement("node", &[1, 2, 4].repeat(4)), TableBudget::default());
    for slot in 0..500 {
        let all = placement.owners(key_in(slot), usize::MAX, Some(&budget));
        assert_eq!(all.len(), 12);
        for round in all.chunks(3) {
            assert_eq!(round.iter().map(|index| 1 << (index % 3)).sum::<u8>(), 0b111);
        }
        // The table is read with fewer, as many and more owners than it has stored.
        for count in [1, 1, 3, 2, 0, 4, 4, 5, 1] {
            assert_eq!(placement.owners(key_in(slot), count, Some(&budget)), all[..count]);
        }
    }
    assert!(placement.table.get().is_some());
}

#[test]
fn the_number_of_tables_is_limited() {
    let budget = TableBudget::default();
    let mut placements: Vec<_> = (0..=MAX_TABLES).map(|_| placement("node", &[1; 9])).collect();
    let tables_after_lookups = |placements: &[Placement]| {
        let owner = |placement: &Placement| placement.owners(key_in(7), 1, Some(&budget));
        assert!(placements.iter().all(|other| owner(&placements[0]) == owner(other)));
        placements.iter().filter(|placement| placement.table.get().is_some()).count()
    };
    assert_eq!(tables_after_lookups(&placements), MAX_TABLES);
    placements.remove(0);
    assert_eq!(
        tables_after_lookups(&placements),
        MAX_TABLES,
        "the last one has got the free table"
    );
}

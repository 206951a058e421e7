//! Checks the file protocol of the machine's store, and that breaking any of its rules does harm.

use seafoam_model::{BrokenDirectoryRule, Directory, FRESH_READ, ONE_WRITER, VALUE_LASTS};

const SMALL: Directory =
    Directory { writers: 3, readers: 0, writes: 3, has_syncs: true, broken: None };

#[test]
fn no_write_is_lost_and_no_read_is_outdated() {
    let with_reader = Directory { writers: 2, readers: 1, ..SMALL };
    for model in [SMALL, with_reader, Directory { writes: 4, has_syncs: false, ..SMALL }] {
        let (states, violated) = model.explore(None);
        println!("{model:?}: {states} states");
        assert!(violated.is_empty(), "{model:?}: {violated:?}");
    }
}

#[test]
fn each_broken_rule_of_the_directory_does_harm() {
    use BrokenDirectoryRule::*;
    for (broken, harm) in [
        (NoSecondCheck, ONE_WRITER),
        (ValuesBeforeDrafts, ONE_WRITER),
        (DescendingCleanup, FRESH_READ),
        (EmptyIsMissing, FRESH_READ),
        (SyncedIsDeleted, VALUE_LASTS),
        (NoFileSync, VALUE_LASTS),
        (NoDirectorySync, VALUE_LASTS),
        (ReaderDoesNotSync, VALUE_LASTS),
    ] {
        let model = Directory { broken: Some(broken), ..SMALL };
        let (states, violated) = model.explore(Some(harm));
        println!("{broken:?}: {states} states");
        assert!(violated.contains(&harm), "{broken:?} does no harm in the model");
    }
}

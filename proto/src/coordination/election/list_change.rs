//! The rule for changes of the voter list: each change adds one voter or removes one.

use crate::api::lighthouses::LighthouseEntry;

/// The difference between two lists that may follow each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListChange<'a> {
    /// The lists are equal.
    None,
    /// The new list has one more entry.
    Added(&'a LighthouseEntry),
    /// The new list lacks one entry.
    Removed(&'a LighthouseEntry),
}

/// Returns the difference between two lists, if the new one may follow the old one.
///
/// With at most one voter added or removed, every majority of the old list shares a voter
/// with every majority of the new one.
///
/// # Errors
/// The reason why the new list may not follow.
pub(super) fn compare<'a>(
    old: &'a [LighthouseEntry],
    new: &'a [LighthouseEntry],
) -> Result<ListChange<'a>, String> {
    let without = |all: &'a [LighthouseEntry], others: &[LighthouseEntry]| -> Vec<&'a _> {
        all.iter().filter(|entry| !others.contains(entry)).collect()
    };
    let names = |entries: &[&LighthouseEntry]| -> String {
        entries.iter().map(|entry| entry.name.as_str()).collect::<Vec<_>>().join(", ")
    };
    let (added, removed) = (without(new, old), without(old, new));
    match (&added[..], &removed[..]) {
        ([], []) => Ok(ListChange::None),
        ([one], []) => Ok(ListChange::Added(one)),
        ([], [_]) if new.is_empty() => Err("this would remove the last lighthouse".to_owned()),
        ([], [one]) => Ok(ListChange::Removed(one)),
        _ => Err(format!(
            "this would add {} ({}) and remove {} ({}), but only one lighthouse can be added or removed \
             at a time; otherwise two majorities without a common lighthouse could elect two leaders",
            added.len(),
            names(&added),
            removed.len(),
            names(&removed)
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(items: &[&str]) -> Vec<LighthouseEntry> {
        LighthouseEntry::parse_all(items).expect("a list")
    }

    #[test]
    fn one_voter_can_be_added_or_removed() {
        let old = list(&["a=h:1", "b=h:2", "c=h:3"]);
        let more = list(&["a=h:1", "b=h:2", "c=h:3", "d=h:4"]);
        assert_eq!(compare(&old, &more), Ok(ListChange::Added(&more[3])));
        assert_eq!(compare(&more, &old), Ok(ListChange::Removed(&more[3])));
        assert_eq!(compare(&old, &old), Ok(ListChange::None));
    }

    #[test]
    fn larger_changes_are_refused() {
        let old = list(&["a=h:1", "b=h:2", "c=h:3"]);
        for items in [
            &["a=h:1", "b=h:2", "d=h:4"][..],
            &["a=h:1"],
            &["a=h:1", "b=h:2", "c=h:9"],
            &["a=h:1", "b=h:2", "c=h:3", "d=h:4", "e=h:5"],
        ] {
            let error = compare(&old, &list(items)).expect_err("more than one difference");
            assert!(error.contains("only one"), "{error}");
        }
        let one = list(&["a=h:1"]);
        assert!(compare(&one, &[]).expect_err("no lighthouse").contains("the last"));
    }
}

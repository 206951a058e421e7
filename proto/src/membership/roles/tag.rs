//! A member publishes its groups as the value of the empty tag name: their names in order,
//! separated by spaces. After a name follow, in this order:
//!
//! | characters | meaning |
//! | --- | --- |
//! | `+`, or `+?` | The member exchanges its state. With `?`, it still lacks that of the others. `?` is missing if there is no room for it. |
//! | `(` and 4 hexadecimal digits | The origin of its state. It is missing if there is no room for it. |
//! | `!` | The member takes part in exclusive work. |
//! | `>` | The member only sends. It drops messages and refuses requests, so others send it none. |
//! | `=` and 6 hexadecimal digits | Digest of the keys that the member shares. It is missing if there is no room for it. |
//! | `*` or `^`, and a weight from 1 to 100 | The member shares work. With `^`, it has not begun yet. |
//!
//! Readers ignore other characters there. The entry `~` ([`NEWER_FRAMES`]) says that the member
//! understands the frames 8 to 10, and `&` ([`REVISION_2`]) that it understands all of version 0.2.0. The entry
//! `#` ([`INCOMPLETE`]) says both, and that groups or marks are missing, because the value can have only 200 bytes.
//! A member whose driver accepts shared connections writes `%` instead of `&`, and `$` instead of `#`.
//! The entry `;` ([`REVISION_3`]) stands for version 0.3.0. It precedes these other entries, unless the member has a
//! failing function: then it is the last entry, and a member without groups writes it twice. The position takes no
//! space from the groups, and versions before 0.6.0 ignore it.
//!
//! The digest is the sum of the scores of the keys with the empty name, modulo 2^24. The answer to
//! a frame of kind 10 contains these scores, each as u64.

use std::sync::Arc;

use crate::limits::{self, GROUP_NAMES_BYTES};
use crate::support::compact_sort::CompactSort;
use crate::wire::roles::{Role, Roles, SharedState, is_allowed, is_valid_group_name};

/// An entry of a member that understands [`GroupFrameKind::Full`](crate::GroupFrameKind::Full) and the
/// kinds after it. No group has this name. Earlier versions ignore the entry.
const NEWER_FRAMES: &str = "~";

/// An entry of a member of version 0.2.0 or later.
const REVISION_2: &str = "&";

/// An entry of a member of version 0.3.0 or later. It remains when the member has left its last group.
const REVISION_3: &str = ";";

/// An entry of a member whose roles must be fetched. Earlier versions ignore it too.
const INCOMPLETE: &str = "#";

/// The forms of [`REVISION_2`] and [`INCOMPLETE`] for a driver that accepts shared connections. Those of
/// applications that run the engine themselves do not.
const REVISION_2_SHARED: &str = "%";
const INCOMPLETE_SHARED: &str = "$";

/// The tag of a member, decoded.
#[derive(Debug, Default)]
pub(crate) struct Tag {
    pub(crate) text: Arc<str>,
    pub(super) roles: Arc<Roles>,
    pub(super) has_newer_frames: bool,
    pub(crate) has_revision_2: bool,
    pub(crate) has_revision_3: bool,
    pub(super) is_incomplete: bool,
    /// Whether the member has revision 2, but needs a connection for each group.
    pub(crate) lacks_shared_connections: bool,
    /// Whether the function of a job or of the leader has failed in the member recently.
    pub(crate) has_failures: bool,
}

impl Tag {
    pub(crate) fn parse(text: &str) -> Self {
        let has = |mark| text.split(' ').any(|entry| entry == mark);
        let is_incomplete = has(INCOMPLETE) || has(INCOMPLETE_SHARED);
        let roles = Arc::new(text.rsplit(' ').filter_map(parse_entry).collect());
        Self {
            text: text.into(),
            roles,
            has_newer_frames: is_incomplete || has(NEWER_FRAMES),
            has_revision_2: is_incomplete || has(REVISION_2) || has(REVISION_2_SHARED),
            has_revision_3: has(REVISION_3),
            lacks_shared_connections: has(REVISION_2) || has(INCOMPLETE),
            is_incomplete,
            has_failures: text.rsplit_once(' ').is_some_and(|(_, last)| last == REVISION_3),
        }
    }

    /// Returns this tag with or without the mark for failing functions.
    pub(super) fn with_failures(&self, has_failures: bool) -> Self {
        let others = self.text.split(' ').filter(|entry| !["", REVISION_3].contains(entry));
        let mut entries: Vec<_> = others.collect();
        if has_failures {
            // A single `;` is the tag of a member without groups and without failures.
            if entries.is_empty() {
                entries.push(REVISION_3);
            }
            entries.push(REVISION_3);
        } else {
            let groups = entries.iter().take_while(|entry| entry.starts_with(is_allowed)).count();
            entries.insert(groups, REVISION_3);
        }
        Self::parse(&entries.join(" "))
    }

    pub(super) fn with_shared_connections(&self) -> Self {
        Self::parse(
            &self
                .text
                .replace(REVISION_2, REVISION_2_SHARED)
                .replace(INCOMPLETE, INCOMPLETE_SHARED),
        )
    }

    /// Returns the tag for these roles. If not all groups fit, it has the first ones.
    pub(super) fn of(roles: &[(Arc<str>, Role)]) -> Self {
        if roles.is_empty() {
            return Self::parse(REVISION_3);
        }
        let marks = format!("{REVISION_3} {REVISION_2} {NEWER_FRAMES}");
        let complete =
            fitting_entries(roles.iter().map(|(name, role)| render_entry(name, *role)), &marks);
        if complete.len() == roles.len() {
            return Self::parse(&join(complete, &[&*marks]));
        }
        // The digests, the origins and `?` give way before the name of any group does.
        let short = roles.iter().map(|(name, role)| {
            let state = if role.shares_state() { SharedState::Present } else { role.state };
            render_entry(name, Role { state, origin: None, list: None, ..*role })
        });
        let short = fitting_entries(short, &format!("{REVISION_3} {INCOMPLETE}"));
        // Version 0.1.0 does not know `#`, so `~` is added if there is room for it.
        let with_both = join(short.clone(), &[REVISION_3, NEWER_FRAMES, INCOMPLETE]);
        let fits = with_both.len() <= GROUP_NAMES_BYTES;
        Self::parse(&if fits { with_both } else { join(short, &[REVISION_3, INCOMPLETE]) })
    }
}

/// Returns the first entries, as far as they fit into a tag together with `marks`.
fn fitting_entries(all: impl Iterator<Item = String>, marks: &str) -> Vec<String> {
    let mut length = marks.len();
    let fits = |entry: &String| {
        length += entry.len() + 1;
        length <= GROUP_NAMES_BYTES
    };
    all.take_while(fits).collect()
}

fn join(mut entries: Vec<String>, marks: &[&str]) -> String {
    entries.compact_sort();
    let all = entries.iter().map(String::as_str).chain(marks.iter().copied());
    all.collect::<Vec<_>>().join(" ")
}

fn render_entry(name: &str, role: Role) -> String {
    if role.only_sends {
        return format!("{name}>");
    }
    let state = match role.state {
        SharedState::None => "",
        SharedState::Missing => "+?",
        SharedState::Present => "+",
    };
    let state = role.origin.map_or_else(|| state.to_owned(), |id| format!("{state}({id:04x}"));
    let list = role.list.map_or_else(String::new, |list| format!("={list:06x}"));
    match (role.weight, role.has_begun) {
        (0, _) if role.is_exclusive => format!("{name}{state}!{list}"),
        (0, _) => format!("{name}{state}"),
        (weight, true) => format!("{name}{state}{list}*{weight}"),
        (weight, false) => format!("{name}{state}{list}^{weight}"),
    }
}

/// Returns `None` for an entry that names no group. Characters of later versions are ignored.
fn parse_entry(entry: &str) -> Option<(Arc<str>, Role)> {
    let name_end = entry.find(|character| !is_allowed(character)).unwrap_or(entry.len());
    let (name, after_name) = entry.split_at(name_end);
    // The weight ends the entry. It is cut off first, so that the digest ends `marks`.
    let (marks, weight_digits) = after_name.split_once(['*', '^']).unwrap_or((after_name, ""));
    let weight = weight_digits.parse().unwrap_or(0).min(limits::GROUP_WEIGHT);
    let shares_work = weight > 0;
    let is_exclusive = !shares_work && marks.contains('!');
    let role = Role {
        state: parse_state(marks),
        origin: parse_origin(marks),
        weight,
        has_begun: shares_work && entry.contains('*'),
        is_exclusive,
        list: parse_digest(marks).filter(|_| shares_work || is_exclusive),
        only_sends: marks.contains('>'),
    };
    is_valid_group_name(name).then(|| (name.into(), role))
}

fn parse_state(marks: &str) -> SharedState {
    match marks.strip_prefix('+') {
        Some(rest) if rest.starts_with('?') => SharedState::Missing,
        Some(_) => SharedState::Present,
        None => SharedState::None,
    }
}

fn parse_origin(marks: &str) -> Option<u16> {
    let (_, rest) = marks.split_once('(')?;
    u16::from_str_radix(rest.get(..4)?, 16).ok()
}

fn parse_digest(marks: &str) -> Option<u32> {
    let (_, digits) = marks.split_once('=')?;
    u32::from_str_radix(digits, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(names: impl IntoIterator<Item = String>, role: Role) -> Vec<(Arc<str>, Role)> {
        names.into_iter().map(|name| (name.into(), role)).collect()
    }

    #[test]
    fn an_entry_is_found_as_it_was_rendered() {
        use SharedState::{Missing, None as Without, Present};
        let entries = [
            (Without, 0, false, None),
            (Present, 0, false, None),
            (Without, 7, true, Some(0xabc)),
            (Present, 100, true, None),
            (Missing, 3, false, Some(0)),
            (Present, 0, false, Some(7)),
        ];
        let entries = entries.map(|(state, weight, has_begun, list)| Role {
            state,
            origin: (state == Present && list.is_some()).then_some(0xbe),
            weight,
            has_begun,
            is_exclusive: weight == 0 && list.is_some(),
            list,
            only_sends: false,
        });
        let names = ["a", "a.b", "jobs", "job", "new", "one"];
        let roles: Vec<_> = names.map(Arc::from).into_iter().zip(entries).collect();
        let tag = Tag::of(&roles);
        assert_eq!(
            &*tag.text,
            "a a.b+ job+*100 jobs=000abc*7 new+?=000000^3 one+(00be!=000007 ; & ~"
        );
        assert_eq!(*tag.roles, roles.into_iter().collect());
        assert!(tag.has_newer_frames && tag.has_revision_2 && !tag.is_incomplete);
        assert_eq!(Tag::parse("a!+*9999").roles.get("a").map(|role| role.weight), Some(0));
        assert!(Tag::of(&[]).has_revision_3 && Tag::parse("").roles.is_empty());
    }

    #[test]
    fn the_marks_for_shared_connections_change_nothing_else() {
        for count in [1, 100] {
            let own = Tag::of(&named((0..count).map(|it| format!("g{it}")), Role::default()));
            let shared = own.with_shared_connections();
            assert!(own.lacks_shared_connections && !shared.lacks_shared_connections);
            assert!(shared.has_revision_2 && shared.has_newer_frames);
            assert_eq!((shared.roles, shared.is_incomplete), (own.roles, own.is_incomplete));
        }
    }

    #[test]
    fn the_mark_for_failures_takes_no_space_and_changes_nothing_else() {
        let sorted = |tag: &Tag| {
            let mut entries: Vec<_> = tag.text.split(' ').map(str::to_owned).collect();
            entries.compact_sort();
            entries
        };
        for count in 1..100 {
            let own = Tag::of(&named((0..count).map(|it| format!("g{it}")), Role::default()));
            let marked = own.with_failures(true);
            assert!(marked.has_failures && !own.has_failures);
            assert_eq!(sorted(&marked), sorted(&own));
            assert_eq!(marked.with_failures(false).text, own.text);
        }
        let marked = Tag::default().with_failures(true);
        assert!(marked.has_failures && marked.roles.is_empty() && &*marked.text == "; ;");
        assert!(!marked.with_failures(false).has_failures);
    }

    #[test]
    fn a_member_that_only_sends_has_one_mark() {
        let roles = named(["a".into()], Role { only_sends: true, ..Role::default() });
        let tag = Tag::of(&roles);
        assert_eq!((&*tag.text, tag.roles.get("a")), ("a> ; & ~", Some(&roles[0].1)));
    }

    #[test]
    fn marks_give_way_before_names_and_later_groups_before_earlier_ones() {
        let role = Role { weight: 1, has_begun: true, list: Some(5), ..Role::default() };
        for (count, listed) in [(8, 8), (100, 10)] {
            let roles = named((0..count).rev().map(|it| format!("orders.region-{it:02}")), role);
            let tag = Tag::of(&roles);
            assert!(tag.is_incomplete && tag.text.len() <= GROUP_NAMES_BYTES);
            assert!(tag.text.ends_with("*1 ; ~ #"), "{}", tag.text);
            let short = roles.into_iter().map(|(name, role)| (name, Role { list: None, ..role }));
            assert_eq!(*tag.roles, short.take(listed).collect());
        }
    }
}

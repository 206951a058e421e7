//! A member publishes its groups as the value of the empty tag name: their names in order,
//! separated by spaces. After a name follow, in this order:
//!
//! | characters | meaning |
//! | --- | --- |
//! | `+`, or `+?` | The member exchanges its state. With `?`, it still lacks that of the others. `?` is missing if there is no room for it. |
//! | `!` | The member takes part in exclusive work. |
//! | `>` | The member only sends. It drops messages and refuses requests, so others send it none. |
//! | `=` and 6 hexadecimal digits | Digest of the keys that the member shares. It is missing if the names take more than 200 bytes with it. |
//! | `*` or `^`, and a weight from 1 to 100 | The member shares work. With `^`, it has not begun yet. |
//!
//! Readers ignore other characters there. The entry `~` ([`NEWER_FRAMES`]) says that the member
//! understands the frames from 8 on.
//!
//! The digest is the sum of the scores of the keys with the empty name, modulo 2^24. The answer to
//! a frame of kind 10 contains these scores, each as u64.

use std::sync::Arc;

use crate::api::error::{Error, ErrorCode, Result};
use crate::limits;
use crate::members::MemberId;

/// An entry of a member that understands [`GroupFrameKind::Full`](crate::GroupFrameKind::Full) and the
/// kinds after it. No group has this name. Earlier versions ignore the entry.
const NEWER_FRAMES: &str = "~";

/// Whether a member has the state that the group shares.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum SharedState {
    /// The member does not take part.
    #[default]
    None,
    /// The member is a newcomer and has not merged the state of another member yet.
    Missing,
    /// The member can give its state to others.
    Present,
}

/// The role of a member in one group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Role {
    pub(crate) state: SharedState,
    /// The share of the work that the member takes, relative to others; 0 = none.
    pub(crate) weight: u8,
    /// Whether the member has begun to work. Earlier versions do not expect work of others.
    pub(crate) has_begun: bool,
    /// Whether the member takes part in exclusive work.
    pub(crate) is_exclusive: bool,
    /// Digest of its list of keys, of 24 bits.
    pub(crate) list: Option<u32>,
    /// Whether the member's program reads nothing. Earlier versions send to it nevertheless.
    pub(crate) only_sends: bool,
}

/// Another member of a group, as the division of the work sees it.
#[derive(Clone, Copy)]
pub(crate) struct GroupMember {
    pub(crate) id: MemberId,
    pub(crate) instance: u64,
    pub(crate) role: Role,
    /// Whether it publishes when it begins to work, and responds to requests for its keys.
    pub(crate) has_newer_frames: bool,
}

impl Role {
    /// Returns whether the division of the work can depend on the difference between two roles.
    pub(crate) fn differs_in_work(self, other: Self) -> bool {
        Self { state: other.state, only_sends: other.only_sends, ..self } != other
    }

    fn render(self, name: &str) -> String {
        if self.only_sends {
            return format!("{name}>");
        }
        let state = match self.state {
            SharedState::None => "",
            SharedState::Missing => "+?",
            SharedState::Present => "+",
        };
        let list = self.list.map_or_else(String::new, |list| format!("={list:06x}"));
        match (self.weight, self.has_begun) {
            (0, _) if self.is_exclusive => format!("{name}{state}!{list}"),
            (0, _) => format!("{name}{state}"),
            (weight, true) => format!("{name}{state}{list}*{weight}"),
            (weight, false) => format!("{name}{state}{list}^{weight}"),
        }
    }

    /// Returns the role of a member in the group `name`, or `None` if it is not in the group.
    /// Characters of later versions are ignored.
    pub(crate) fn find(groups: &str, name: &str) -> Option<Self> {
        groups.split(' ').find_map(|entry| {
            let marks = entry.strip_prefix(name)?;
            if marks.starts_with(is_allowed) {
                return None; // a longer name
            }
            let (marks, weight) = marks.split_once(['*', '^']).unwrap_or((marks, ""));
            let weight = weight.parse().unwrap_or(0).min(limits::GROUP_WEIGHT);
            let has_begun = weight > 0 && entry.contains('*');
            let list =
                marks.split_once('=').and_then(|(_, list)| u32::from_str_radix(list, 16).ok());
            let state = match marks.strip_prefix('+') {
                Some(rest) if rest.starts_with('?') => SharedState::Missing,
                Some(_) => SharedState::Present,
                None => SharedState::None,
            };
            let is_exclusive = weight == 0 && marks.contains('!');
            let list = list.filter(|_| weight > 0 || is_exclusive);
            let only_sends = marks.contains('>');
            Some(Self { state, weight, has_begun, is_exclusive, list, only_sends })
        })
    }

    /// Returns whether the member exchanges its state with others.
    pub(crate) fn shares_state(self) -> bool {
        self.state != SharedState::None
    }

    /// Returns whether the member works on keys.
    pub(crate) fn works(self) -> bool {
        self.weight > 0 && self.has_begun
    }
}

/// Returns the value of the tag for these roles.
pub(crate) fn render(roles: &[(Arc<str>, Role)]) -> String {
    let render = |shorten: fn(Role) -> Role| {
        let mut entries: Vec<_> =
            roles.iter().map(|(name, it)| shorten(*it).render(name)).collect();
        entries.sort_unstable();
        join(&entries)
    };
    let complete = render(|role| role);
    if has_newer_frames(&complete) {
        return complete;
    }
    render(|role| {
        let state = if role.shares_state() { SharedState::Present } else { role.state };
        Role { state, list: None, ..role }
    })
}

/// # Errors
/// `busy` if the tag has no room for the group `name` beside the others.
pub(crate) fn check_room<'a>(others: impl Iterator<Item = &'a str>, name: &'a str) -> Result<()> {
    // With a space and the longest marks of an entry for each group.
    let length = others.chain([name]).map(|name| name.len() + 6).sum::<usize>() - 1;
    if length > limits::GROUP_NAMES_BYTES {
        let text = format!(
            "the names of this node's groups would take {length} bytes with {name:?}, and the \
                 limit is {}",
            limits::GROUP_NAMES_BYTES
        );
        return Err(Error::new(ErrorCode::Busy, text));
    }
    Ok(())
}

/// Joins the entries of a node. The last one says that it understands newer frames, unless there is no
/// room for it: then other members send only the older frames to the node.
fn join(entries: &[String]) -> String {
    let mut joined = entries.join(" ");
    if !joined.is_empty() && joined.len() + 1 + NEWER_FRAMES.len() <= limits::GROUP_NAMES_BYTES {
        joined = format!("{joined} {NEWER_FRAMES}");
    }
    joined
}

/// Returns whether a member with these entries understands newer frames.
pub(crate) fn has_newer_frames(groups: &str) -> bool {
    groups.split(' ').any(|entry| entry == NEWER_FRAMES)
}

/// Returns the names of a member's groups.
pub(crate) fn names(groups: &str) -> impl Iterator<Item = &str> {
    let end = |entry: &str| entry.find(|letter| !is_allowed(letter)).unwrap_or(entry.len());
    groups.split(' ').map(move |entry| &entry[..end(entry)]).filter(|name| !name.is_empty())
}

fn is_allowed(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "._:/@-".contains(letter)
}

pub(crate) fn is_valid_group_name(name: &str) -> bool {
    (1..=limits::GROUP_NAME_BYTES).contains(&name.len()) && name.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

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
            weight,
            has_begun,
            is_exclusive: weight == 0 && list.is_some(),
            list,
            only_sends: false,
        });
        let names = ["a", "a.b", "jobs", "job", "new", "one"];
        let all = names.iter().zip(entries).map(|(name, entry)| entry.render(name));
        let text = join(&all.collect::<Vec<_>>());
        assert_eq!(text, "a a.b+ jobs=000abc*7 job+*100 new+?=000000^3 one+!=000007 ~");
        for (name, entry) in names.iter().zip(entries) {
            assert_eq!(Role::find(&text, name), Some(entry), "{name}");
        }
        assert_eq!(super::names(&text).collect::<Vec<_>>(), names);
        assert_eq!(super::names("").count(), 0);
        assert_eq!(Role::find(&text, "jo"), None);
        assert_eq!(Role::find("", "a"), None);
        assert_eq!(Role::find("a!+*9999", "a").map(|entry| entry.weight), Some(0));
    }

    #[test]
    fn a_member_that_only_sends_has_one_mark() {
        let entry = Role { only_sends: true, ..Role::default() };
        assert_eq!(entry.render("a"), "a>");
        assert_eq!(Role::find("a> b", "a"), Some(entry));
        assert_eq!(Role::find("a> b", "b"), Some(Role::default()));
    }

    #[test]
    fn the_mark_for_newer_frames_takes_no_room_from_names() {
        assert_eq!(join(&[]), "");
        assert!(has_newer_frames(&join(&["a".into()])));
        let longest = "a".repeat(limits::GROUP_NAMES_BYTES - 1);
        assert_eq!(join(std::slice::from_ref(&longest)), longest);
        assert!(!has_newer_frames(&longest));
    }
}

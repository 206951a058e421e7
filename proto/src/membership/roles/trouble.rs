//! The entry of a tag which says that an application does not keep up with a group.

use crate::wire::roles::is_valid_group_name;

/// Why events of a group wait for its application, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum GroupTrouble {
    /// The application has never read or served the group.
    Unread,
    /// It has as many requests open as it accepts, or has handlers for.
    Busy,
    /// It reads too slowly, or has stopped.
    Behind,
}

impl GroupTrouble {
    /// Returns its name in the metrics.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Unread => "unread",
            Self::Busy => "busy",
            Self::Behind => "behind",
        }
    }

    const fn prefix(self) -> &'static str {
        match self {
            Self::Unread => "~u",
            Self::Busy => "~h",
            Self::Behind => "~b",
        }
    }

    pub(super) fn entry(self, group: &str) -> String {
        format!("{}{group}", self.prefix())
    }

    /// Returns the trouble and its group, or `None` for another entry.
    pub(super) fn parse(entry: &str) -> Option<(Self, &str)> {
        [Self::Unread, Self::Busy, Self::Behind].into_iter().find_map(|trouble| {
            let group = entry.strip_prefix(trouble.prefix())?;
            is_valid_group_name(group).then_some((trouble, group))
        })
    }
}

//! Whether a voter can vote, and if not, why.

/// The state of one voter. A voter publishes the first ten; the others are conclusions of the node that
/// reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum VoteState {
    /// It votes.
    Ready,
    /// It waits until the leases that it may have granted have expired.
    Silent,
    /// It votes in elections, but not yet on claims.
    CopyingClaims,
    /// It stores a new list and collects the highest term.
    AdoptingList,
    /// Its file `term` is missing, and too few voters have one.
    LostTerm,
    /// The list was changed at run time, and it cannot store that.
    NoStateDir,
    /// The last write of its term, list or claims has failed or has been pending for a lease, or its last
    /// two writes of the term have each taken over half a lease.
    DiskError,
    /// It has stopped because of another voter list.
    ListConflict,
    /// Another process may have its name.
    NameInDoubt,
    /// It is leaving the cluster.
    Leaving,
    /// It does not publish its state. It is assumed to vote.
    Unreported,
    /// Its first response is due.
    NotAskedYet,
    /// It has another voter list.
    OtherList,
    /// It has the same list, but another lease or scope.
    OtherSettings,
    /// It is not a healthy member.
    Unreachable,
}

/// The published states, by their number on the wire.
const PUBLISHED: [VoteState; 10] = [
    VoteState::Ready,
    VoteState::Silent,
    VoteState::CopyingClaims,
    VoteState::AdoptingList,
    VoteState::LostTerm,
    VoteState::NoStateDir,
    VoteState::DiskError,
    VoteState::ListConflict,
    VoteState::NameInDoubt,
    VoteState::Leaving,
];

impl VoteState {
    pub(super) fn number(self) -> u8 {
        let position = PUBLISHED.iter().position(|state| *state == self);
        position.and_then(|at| u8::try_from(at).ok()).unwrap_or(u8::MAX)
    }

    pub(super) fn from_number(number: u8) -> Self {
        PUBLISHED.get(usize::from(number)).copied().unwrap_or(Self::Unreported)
    }

    /// Returns whether the voter votes in elections and on claims, as far as this node can tell.
    #[must_use]
    pub const fn can_vote(self) -> bool {
        matches!(self, Self::Ready | Self::Unreported)
    }

    /// Returns whether the state ends without an operator.
    #[must_use]
    pub const fn is_temporary(self) -> bool {
        matches!(self, Self::Silent | Self::CopyingClaims | Self::AdoptingList | Self::NotAskedYet)
    }

    /// Returns the name of the state, for machines.
    #[must_use]
    pub const fn word(self) -> &'static str {
        self.texts().0
    }

    /// Returns a description that continues a sentence after the name of the voter.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        self.texts().1
    }

    const fn texts(self) -> (&'static str, &'static str) {
        match self {
            Self::Ready => ("ready", "votes"),
            Self::Silent => {
                ("silent", "does not vote for one lease after a start, a pause or a new list")
            }
            Self::CopyingClaims => ("copying_claims", "is still copying the claims"),
            Self::AdoptingList => ("adopting_list", "is changing to the new voter list"),
            Self::LostTerm => {
                ("lost_term", "has no stored term, and too few voters have reported theirs")
            }
            Self::NoStateDir => {
                ("no_state_dir", "has no state_dir to store the list that was changed at run time")
            }
            Self::DiskError => ("disk_error", "cannot write to its state_dir in time"),
            Self::ListConflict => ("list_conflict", "has stopped because the voter lists conflict"),
            Self::NameInDoubt => ("name_in_doubt", "may share its name with another process"),
            Self::Leaving => ("leaving", "is leaving the cluster"),
            Self::Unreported => ("unreported", "does not report whether it votes"),
            Self::NotAskedYet => ("not_asked_yet", "has not reported yet whether it votes"),
            Self::OtherList => ("other_list", "has another voter list"),
            Self::OtherSettings => {
                ("other_settings", "has another leader_lease_millis or leader_scope")
            }
            Self::Unreachable => ("unreachable", "is not a healthy member"),
        }
    }

    /// Returns what an operator can do, or `None` if nothing is needed.
    #[must_use]
    pub const fn fix(self) -> Option<&'static str> {
        Some(match self {
            Self::LostTerm => {
                "start all voters; if most of them have lost their disks, check that no clock was set \
                 back, stop all nodes, delete `term` and `list` in each state_dir, and start them with \
                 the current voter list"
            }
            Self::NoStateDir => "restart the voter with a state_dir",
            Self::DiskError => "free or repair the disk of the voter's state_dir",
            Self::ListConflict | Self::OtherList => "restart the nodes with the same lighthouses",
            Self::NameInDoubt => "stop the other process that has the voter's name",
            Self::OtherSettings => "give all nodes the same leader_lease_millis and leader_scope",
            Self::Leaving | Self::Unreachable => "start the voter, or repair its network",
            Self::Ready
            | Self::Silent
            | Self::CopyingClaims
            | Self::AdoptingList
            | Self::Unreported
            | Self::NotAskedYet => return None,
        })
    }
}

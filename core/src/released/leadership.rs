//! The files of the election, and its state on one node.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::election as now;
pub use seafoam_proto::election::{AcceptedList as Accepted, ListFile};

use super::election::{Floor, Owner, Record};
use super::renamed::{Convert, renamed};

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    struct TermFile = now::TermFile { configuration: u64, silence: Duration, floor: Floor }
}

impl TermFile {
    pub fn render(&self) -> String {
        now::TermFile::from(*self).render()
    }

    pub fn parse(text: &str) -> Result<Self, &'static str> {
        now::TermFile::parse(text).map(Self::from)
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    enum Kept = now::StoredTerm {
        NoDisk = NoDisk,
        Missing = Missing,
        Found = Found(file: TermFile),
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    struct ElectionView from now::ElectionView {
        owner: Owner,
        configuration: u64,
        scope: u8,
        voters: usize,
        may_lead: bool,
        seat as voter: Option<SeatView>,
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    struct SeatView from now::VoterView { silent_until: Time, record: Option<Record> }
}

//! The suspicion of a member, and what is reported about it.

use std::sync::Arc;

use crate::api::validity::Hint;
use crate::time::Time;
use crate::wire::{Evidence, WitnessSet};

/// A suspicion of one member.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Suspicion {
    /// When this node learned of it.
    pub(crate) since: Time,
    /// Members that confirm it.
    pub(crate) witnesses: WitnessSet,
    /// Whether a probe of this node has failed since.
    pub(crate) own_probe_failed: bool,
    /// When the timeout is checked next.
    pub(crate) deadline: Time,
    /// The suspicion was raised while this node was isolated. It is not gossiped, and it is
    /// withdrawn as soon as any member is heard.
    pub(crate) private: bool,
    /// Another member has declared the suspected member DEAD.
    pub(crate) is_reported_dead: bool,
}

/// A member that confirmed the suspicion.
#[derive(Clone, Debug)]
pub(crate) struct Confirmation {
    pub(crate) short_id: u32,
    /// Stored as a name, because the witness may have left the table when somebody asks.
    pub(crate) name: Arc<str>,
    pub(crate) evidence: Evidence,
    pub(crate) heard: Time,
}

/// What `why` reports about a suspicion. It is kept while the member is suspected or dead.
#[derive(Clone, Debug)]
pub(crate) struct SuspicionReport {
    pub(crate) began: Time,
    pub(crate) accuser: Arc<str>,
    /// In the order in which they arrived, at most [`limits::WITNESSES_TOLD`].
    pub(crate) confirmations: Vec<Confirmation>,
    pub(crate) own_probe_failed: bool,
    pub(crate) own_hint: Hint,
    pub(crate) helpers_failed: Vec<Arc<str>>,
    pub(crate) helpers_silent: Vec<Arc<str>>,
}

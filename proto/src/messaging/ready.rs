//! The moment from which each message arrives or is reported as `lagged`.

use crate::limits;
use crate::support::paged::PagedSet;
use crate::time::Time;

/// The first return of `ready`, of the cluster or of one group.
pub(crate) struct Ready {
    pub(crate) at: Time,
    /// The short ids of the members that had confirmed by then that they know this node.
    pub(crate) informed: PagedSet<u32>,
}

/// Returns whether the application was owed a message that `sender` sent before it knew this node.
/// `has_joined` says whether that is so even without a call of `ready`.
///
/// `sent` is computed from an age in the sender's report, so it is later than the true time by the
/// delay of that report. A recent confirmation therefore overrides it: a sender that knew this node
/// at `ready` must have sent the message before.
pub(super) fn is_owed(
    ready: Option<&Ready>,
    has_joined: bool,
    sender: u32,
    sent: Time,
    now: Time,
) -> bool {
    match ready {
        Some(ready) if ready.informed.contains(&sender) => {
            has_joined && now > ready.at + limits::JOINING * 2
        }
        Some(ready) => has_joined || ready.at <= sent,
        None => has_joined,
    }
}

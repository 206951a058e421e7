//! What a leave reports about messages that it could not deliver.

use crate::context::Context;
use crate::messaging::Undelivered;

/// Maximum number of members that a warning names.
const NAMED: usize = 5;

/// Warns of the members in `counts`, which have not acknowledged that many messages of a `kind`. Returns the
/// warning, if there is one.
pub(super) fn warn_of_undelivered(
    ctx: &mut Context,
    left: &str,
    kind: &str,
    counts: &Undelivered,
) -> Option<String> {
    if counts.is_empty() {
        return None;
    }
    let mut parts: Vec<_> =
        counts.iter().take(NAMED).map(|(name, count)| format!("{count} for {name}")).collect();
    if counts.len() > NAMED {
        parts.push(format!("and some for {} other members", counts.len() - NAMED));
    }
    let text = format!(
        "this node has left {left} with unacknowledged {kind}: {}. A longer timeout of the \
             cluster's `leave` gives members more time",
        parts.join(", ")
    );
    ctx.warn(text.clone());
    Some(text)
}

//! The timeout of a request that waits behind others on one connection.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use crate::Store;

/// A request takes at most this many times its timeout. A node has three requests in flight.
const TIMEOUTS: u32 = 3;

/// Returns the result of `work`, or `None` if the store has been silent for `timeout`. Giving up on a connection that
/// keeps responding would replace it, which costs the rest of a lease.
pub async fn while_responding<T>(
    store: &dyn Store,
    timeout: Duration,
    work: impl Future<Output = T>,
) -> Option<T> {
    let (began, mut work) = (Instant::now(), pin!(work));
    let mut deadline = began + timeout;
    loop {
        if let Ok(result) = timeout_at(deadline, work.as_mut()).await {
            return Some(result);
        }
        let extended = (store.responded_at()? + timeout).min(began + timeout * TIMEOUTS);
        if extended <= deadline {
            return None; // nothing has arrived meanwhile, or the limit is reached
        }
        deadline = extended;
    }
}

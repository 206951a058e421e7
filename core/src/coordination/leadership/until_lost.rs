//! Runs a future only while its tenure, run or lock is held.

use std::pin::pin;
use std::task::Poll;

use crate::Result;
use crate::shared::pending::Pending;

/// Returns the result of `work`, or drops it and returns `None` if the hold ends first. `is_held` runs
/// before each poll, because `lost` can arrive late after a pause of the process.
///
/// # Errors
/// Those of `lost`.
pub(crate) async fn run_until_lost<T, L>(
    lost: Pending<L>,
    is_held: impl Fn() -> bool,
    work: impl Future<Output = T>,
) -> Result<Option<T>> {
    let mut lost = pin!(lost);
    let mut work = pin!(work);
    std::future::poll_fn(|context| match lost.as_mut().poll(context) {
        Poll::Pending if is_held() => work.as_mut().poll(context).map(|value| Ok(Some(value))),
        Poll::Pending => Poll::Ready(Ok(None)),
        Poll::Ready(ended) => Poll::Ready(ended.map(|_| None)),
    })
    .await
}

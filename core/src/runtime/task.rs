//! The tasks of a cluster on the engine thread.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use crate::shared::{Shared, defect};
use crate::system::executor::Task;

/// Starts a task of the cluster, which ends with it.
pub(crate) fn spawn(shared: &Arc<Shared>, task: impl Future<Output = ()> + Send + 'static) {
    shared.tasks.spawn(guarded(shared, Box::pin(task)));
}

/// Closes the cluster if the task panics. Otherwise the node would continue without the task.
fn guarded(shared: &Arc<Shared>, task: Task) -> Task {
    struct Guard(Arc<Shared>);
    impl Drop for Guard {
        fn drop(&mut self) {
            if std::thread::panicking() {
                self.0.shut(Some(defect()));
            }
        }
    }
    let guard = Guard(Arc::clone(shared));
    Box::pin(shared.log.mark_task(async move {
        let _guard = guard;
        task.await;
    }))
}

/// Waits for `work`, or until `end` returns the reason to abort it.
///
/// This replaces Tokio's `select!`, whose macro crates would noticeably slow down the compilation
/// of every program that uses seafoam.
pub(crate) async fn first_of<T>(
    work: impl Future<Output = io::Result<T>>,
    end: impl Future<Output = io::Error>,
) -> io::Result<T> {
    let (mut work, mut end) = (pin!(work), pin!(end));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(done),
        Poll::Pending => end.as_mut().poll(context).map(Err),
    })
    .await
}

//! The tasks of a cluster on the engine thread.

use std::future::Future;
use std::sync::Arc;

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

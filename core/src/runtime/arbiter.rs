//! The task that passes the requests of the engine to the arbiter's store.

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{StoreRequest, StoreResponse};
use seafoam_stores::unstable::while_responding;
use tokio::time::{Instant, timeout};

use crate::arbiter::Store;
use crate::shared::Shared;

/// Time without a request after which a node closes its connections, unless it holds something or may have
/// to lead next.
const IDLE: Duration = Duration::from_secs(1);
/// Replaces [`IDLE`] for a node that has had to reconnect within this time after its last request.
const FREQUENT_IDLE: Duration = Duration::from_secs(15);

/// Runs each request of the engine in a task of its own. Closes the store's connections when they
/// have been idle for a while, unless a request is still in flight or the engine wants to keep
/// them.
pub(super) async fn run(shared: Arc<Shared>, store: Arc<dyn Store>) {
    shared.store.get_or_init(|| Arc::downgrade(&store));
    let mut is_first = shared.engine.lock().has_arbiter();
    let mut idle = IDLE;
    // Set from the closing of the connections until the next request.
    let mut closed_at: Option<Instant> = None;
    // Each request in flight has a reference.
    let requests = Arc::new(());
    loop {
        let request = shared.engine.lock().poll_store();
        if let Some(request) = request {
            let (task_shared, store, in_flight) =
                (Arc::clone(&shared), Arc::clone(&store), Arc::clone(&requests));
            // The first request to an outside arbiter reads the addresses of the members.
            let is_search = std::mem::take(&mut is_first);
            super::spawn(&shared, async move {
                let response = perform(&*store, &request).await;
                let has_failed = response.failure().is_some();
                let mut may_have_moved = false;
                task_shared.feed(|engine, now| {
                    // A waiting lock outlasts an outage, but fails if the server is up and does not
                    // serve it. So the engine must know which of the two has happened.
                    if has_failed {
                        engine.set_store_up(now, store.is_up());
                    }
                    engine.handle_store(now, request.token, response);
                    may_have_moved = engine.store_may_have_moved(now);
                });
                if is_search {
                    task_shared.search.tried();
                    task_shared.check_waiters().deliver();
                }
                task_shared.seeds.evidence_changed.notify_one();
                let _ = store.maintain(request.timeout, has_failed, may_have_moved).await; // it logs its failures
                drop(in_flight);
            });
            // The first request after an idle period sets the next idle time.
            if let Some(closed_at) = closed_at.take() {
                // All nodes poll a store that fails, and must not all stay connected.
                let is_frequent = idle + closed_at.elapsed() < FREQUENT_IDLE
                    && shared.engine.lock().arbiter_trouble().is_none();
                idle = if is_frequent { FREQUENT_IDLE } else { IDLE };
            }
        } else if closed_at.is_some() {
            shared.store_requested.notified().await;
        } else if timeout(idle, shared.store_requested.notified()).await.is_err()
            && Arc::strong_count(&requests) == 1
            && !shared.engine.lock().keeps_store_connection()
        {
            store.close_idle();
            closed_at = Some(Instant::now());
        }
    }
}

/// Runs one request, and converts a failure or a timeout to a response for the engine.
async fn perform(store: &dyn Store, request: &StoreRequest) -> StoreResponse {
    match while_responding(store, request.timeout, store.serve_engine(&request.access)).await {
        Some(response) => response.unwrap_or_else(StoreResponse::Failed),
        None => {
            store.on_timeout();
            StoreResponse::TimedOut
        }
    }
}

//! The two loops of `serve` on the application's tokio runtime.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::task::{JoinSet, yield_now};

use super::outcome::{STOPPED, complete};
use super::{AsyncHandlers, BATCH, Concurrency};
use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::events::Events;
use crate::messaging::group::Group;
use crate::sync::Mutex;

/// Time after which the loop over the events lets other tasks run, even if no handler has awaited.
const TIME_SLICE: Duration = Duration::from_millis(2);

impl Group {
    /// Calls async handlers for the events of the group, until the group or the cluster ends. It needs a
    /// tokio runtime; with another one, read [`events`](Self::events).
    ///
    /// Each request gets a task, and waits at most 20 ms for earlier handlers. Its future is dropped when the
    /// caller cancels, times out or is gone. The other handlers run one after the other.
    /// An error or a panic costs only its event: it is logged and counted.
    ///
    /// To end the call, [`leave`](Self::leave) the group or the cluster. It then handles what still arrives,
    /// and waits for the requests in progress, up to `work_timeout_millis`. Dropping the future leaves the
    /// group, cancels the handlers, and rejects their requests. A last task then passes the remaining keys
    /// to `on_work` as removed. Exclusive keys stay with this node until that call has returned.
    ///
    /// ```no_run
    /// # async fn echo(group: seafoam::Group) -> seafoam::Result<()> {
    /// let handlers = seafoam::AsyncHandlers::new().on_request(async |_sender, bytes| Ok(bytes.to_vec()));
    /// group.serve_async(handlers).await
    /// # }
    /// ```
    ///
    /// # Errors
    /// `not_available` outside of a tokio runtime; those of [`serve`](Self::serve).
    pub async fn serve_async(&self, handlers: AsyncHandlers) -> Result<()> {
        let Ok(runtime) = Handle::try_current() else {
            let text =
                "serve_async needs a tokio runtime: without one, call serve or read the events";
            return Err(Error::not_available(text));
        };
        let overdue = self.dispatcher().begin(Concurrency::TASKS)?;
        let server = Arc::new(Server { group: self.clone(), handlers, keys: Mutex::default() });
        let mut ending = Ending { server: &server, runtime, has_failed: true };
        // Dropping a set cancels its tasks.
        let mut second_loop = JoinSet::new();
        let mut requests = JoinSet::new();
        second_loop.spawn(Arc::clone(&server).handle_overdue(overdue));
        let result = server.handle_all(&mut requests).await;
        ending.has_failed = result.is_err();
        drop(ending);
        second_loop.join_next().await;
        requests.shutdown().await;
        result
    }
}

/// Reports the end of the loop over the events, even if its future is dropped.
struct Ending<'server> {
    server: &'server Arc<Server>,
    runtime: Handle,
    has_failed: bool,
}

impl Drop for Ending<'_> {
    fn drop(&mut self) {
        let dispatcher = self.server.group.dispatcher();
        dispatcher.end_loop(self.has_failed);
        // The keys move to other members, so work that the handler has spawned must stop.
        let removed: Arc<[_]> = self.server.keys.lock().iter().cloned().collect();
        if removed.is_empty() {
            return dispatcher.note_work_stopped();
        }
        let event = GroupEvent::Work { id: 0, added: Arc::default(), removed };
        let server = Arc::clone(self.server);
        self.runtime.spawn(async move {
            let _logged = server.handle(&event).await;
            server.group.dispatcher().note_work_stopped();
        });
    }
}

struct Server {
    group: Group,
    handlers: AsyncHandlers,
    /// The keys on which the application may be working.
    keys: Mutex<BTreeSet<Arc<str>>>,
}

impl Server {
    async fn handle_all(self: &Arc<Self>, requests: &mut JoinSet<()>) -> Result<()> {
        let events = self.group.events();
        let mut batch = Vec::new();
        let mut last_yield = Instant::now();
        while let Ok(count) = events.drain(&mut batch, BATCH) {
            if count == 0 {
                poll_fn(|context| events.poll_readable(context.waker())).await;
            }
            for event in batch.drain(..) {
                if let GroupEvent::Closed { error } = &*event {
                    return error.as_deref().cloned().map_or(Ok(()), Err);
                }
                // Requests run in tasks of their own, and their failures never end `serve`.
                if !self.start_request(&event, requests)
                    && let Err(error) = self.handle(&event).await
                    && self.handlers.stop_on_error
                {
                    return Err(error);
                }
            }
            if count > 0 && last_yield.elapsed() >= TIME_SLICE {
                self.group.dispatcher().set_yielding(true);
                yield_now().await;
                self.group.dispatcher().set_yielding(false);
                last_yield = Instant::now();
            }
        }
        Ok(())
    }

    async fn handle_overdue(self: Arc<Self>, overdue: Events<GroupEvent>) {
        let mut requests = JoinSet::new();
        while let Some(event) = overdue.recv().await {
            self.start_request(&event, &mut requests);
        }
        requests.shutdown().await;
    }

    /// Starts the task of a request. Returns false for other events.
    fn start_request(self: &Arc<Self>, event: &Arc<GroupEvent>, tasks: &mut JoinSet<()>) -> bool {
        let (GroupEvent::Request { id, .. } | GroupEvent::SubjectRequest { id, .. }) = **event
        else {
            return false;
        };
        while tasks.try_join_next().is_some() {} // frees the finished tasks
        let request = OpenRequest { server: Arc::clone(self), id: Some(id), has_begun: false };
        tasks.spawn(request.respond(Arc::clone(event)));
        true
    }

    /// Runs the handler of an event, and responds. An added key counts from before its handler, and
    /// a removed one until after it, because the future can be dropped in between.
    async fn handle(&self, event: &GroupEvent) -> Result<()> {
        if let GroupEvent::Work { added, .. } = event {
            self.keys.lock().extend(added.iter().cloned());
        }
        let handled = self.handlers.handle(&self.group, event).await;
        if let GroupEvent::Work { added, removed, .. } = event {
            let mut keys = self.keys.lock();
            for key in removed.iter() {
                keys.remove(key);
            }
            keys.extend(added.iter().cloned());
        }
        complete(&self.group, event, handled)
    }
}

/// Rejects a request if its task or its handler is cancelled, so that the sender does not wait for its timeout.
struct OpenRequest {
    server: Arc<Server>,
    /// `None` after the response.
    id: Option<u64>,
    has_begun: bool,
}

impl OpenRequest {
    async fn respond(mut self, event: Arc<GroupEvent>) {
        let Some(id) = self.id else { return };
        self.has_begun = true;
        let mut handling = pin!(self.server.handle(&event));
        // A handler that never awaits does not pay for the check.
        let has_responded = poll_fn(|context| match handling.as_mut().poll(context) {
            Poll::Ready(_logged) => Poll::Ready(true),
            Poll::Pending => self
                .server
                .group
                .dispatcher()
                .poll_cancellation(id, context.waker())
                .map(|()| false),
        });
        if has_responded.await {
            self.id = None;
        }
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        let dispatcher = self.server.group.dispatcher();
        match self.id {
            Some(id) if self.has_begun => dispatcher.reject(id, Some("the handler was cancelled")),
            Some(id) => dispatcher.decline(id, STOPPED),
            None => {}
        }
    }
}

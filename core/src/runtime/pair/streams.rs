//! Maps the streams of one shared connection to the connections that the engine knows.

use std::io;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use super::batch::Batch;
use super::inflow::{Access, Inflow, TICK};
use super::mux::{Mux, Sink, Source};
use super::segment::{Hello, Segment, violation};
use crate::limits;
use crate::shared::buffers::Pool;
use crate::shared::connections::{Connect, Mailbox};
use seafoam_proto::unstable::{FramePath, Route};
use seafoam_proto::{Engine, SortedMap, StreamFailure};

pub(super) struct Streams<'a> {
    pub(super) access: Access<'a>,
    mailbox: &'a Arc<Mailbox>,
    mux: Mux,
    /// Instance id of this node.
    own: u64,
    /// The peer's hello.
    pub(super) hello: Option<Hello>,
    /// The route of the first stream.
    pub(super) route: Option<Route>,
    /// The engine's tokens by the ids of the streams, and the reverse.
    tokens: SortedMap<u32, u64>,
    ids: SortedMap<u64, u32>,
    /// For how long each new stream has waited for the peer's response.
    opening: SortedMap<u32, Duration>,
    inflows: SortedMap<u32, Box<Inflow<'a>>>,
    /// The streams whose inflows may be able to continue.
    due: Vec<u32>,
    /// Held while the connection is busy.
    pub(super) pool: Option<Arc<Pool>>,
}

struct Frames<'a, 'engine> {
    path: &'a mut FramePath<'engine>,
    tokens: &'a SortedMap<u32, u64>,
}

impl Source for Frames<'_, '_> {
    fn take(&mut self, stream: u32, sink: Sink<'_>) {
        if let Some(token) = self.tokens.get(&stream) {
            self.path.take_frames(*token, sink);
        }
    }

    fn written(&mut self, stream: u32) {
        if let Some(token) = self.tokens.get(&stream) {
            self.path.frames_written(*token);
        }
    }
}

impl<'a> Streams<'a> {
    pub(super) const fn new(
        access: Access<'a>,
        mailbox: &'a Arc<Mailbox>,
        mux: Mux,
        own: u64,
    ) -> Self {
        Self {
            access,
            mailbox,
            mux,
            own,
            hello: None,
            route: None,
            tokens: SortedMap::new(),
            ids: SortedMap::new(),
            opening: SortedMap::new(),
            inflows: SortedMap::new(),
            due: Vec::new(),
            pool: None,
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.tokens.is_empty()
    }

    /// Returns whether [`tick`](Self::tick) has something to watch.
    pub(super) fn has_deadlines(&self) -> bool {
        !self.opening.is_empty() || self.inflows.values().any(|inflow| !inflow.is_held())
    }

    /// Returns whether no stream waits for anything.
    pub(super) fn is_idle(&self) -> bool {
        let engine = self.access.shared.engine.lock();
        // The engine does not report an open incoming stream as idle. For those, the caller relies
        // on the time since the last use.
        let is_idle = |token: &u64| {
            engine.is_group_connection_idle(*token)
                || engine.group_route(*token).is_some_and(|route| route.is_incoming)
        };
        self.inflows.is_empty() && self.tokens.values().all(is_idle)
    }

    /// Directs the engine's actions for a token to this connection. This happens under the engine's lock,
    /// so that none is missed.
    fn register(&self, engine: &Engine, token: u64) -> Option<Route> {
        let route =
            engine.group_route(token).filter(|route| route.instance == self.mailbox.instance)?;
        self.access.shared.groups.add_stream(token, self.mailbox, route.is_incoming);
        Some(route)
    }

    fn add(&mut self, id: u32, token: u64, route: Route) {
        self.route.get_or_insert(route);
        self.tokens.insert(id, token);
        self.ids.insert(token, id);
    }

    /// Opens a stream, unless the engine no longer wants it.
    pub(super) fn open(&mut self, Connect { token, request, .. }: &Connect) -> io::Result<()> {
        let Some(route) = self.access.feed(|engine, _| self.register(engine, *token))? else {
            return Ok(());
        };
        let groups = &self.access.shared.groups;
        let id = self.mux.open(request).inspect_err(|_| groups.remove(*token))?;
        self.add(id, *token, route);
        self.opening.insert(id, Duration::ZERO);
        Ok(())
    }

    /// Handles the peer's request for a new stream: accepts it if the engine does, and closes it
    /// otherwise.
    fn accept(&mut self, id: u32, request: &[u8]) -> io::Result<()> {
        let accepted = self.access.feed(|engine, now| {
            self.mailbox.note_use(now);
            let (token, response) = engine.accept_group_connection(now, request)?;
            let is_bound = engine.bind_group_connection(token, self.access.identity());
            let route = is_bound.then(|| self.register(engine, token)).flatten();
            // The request names another process than the peer of this connection.
            if route.is_none() {
                engine.group_disconnected(now, token);
            }
            Some((token, response, route?))
        })?;
        match accepted {
            Some((token, response, route)) => {
                self.add(id, token, route);
                self.mux.accept(id, &response);
            }
            None => self.mux.close(id),
        }
        Ok(())
    }

    /// Passes the peer's response to a new stream on to the engine. Ends the stream if the engine rejects it.
    fn on_accepted(&mut self, id: u32, response: Vec<u8>) -> io::Result<()> {
        let Some(&token) = self.tokens.get(&id) else { return Ok(()) };
        let response = Ok(response);
        // Only now has the peer confirmed its instance id. An earlier binding could name another process at its address.
        let connect = |engine: &mut Engine, now| {
            engine.bind_group_connection(token, self.access.identity())
                && engine.group_connected(now, token, &response)
        };
        if !self.access.feed(connect)? {
            self.end(id);
        }
        self.opening.remove(&id);
        Ok(())
    }

    /// Closes a stream, and reports it to the engine as a failed connect or as a disconnect.
    fn end(&mut self, id: u32) {
        let Some(token) = self.tokens.remove(&id) else { return };
        self.ids.remove(&token);
        self.inflows.remove(&id);
        self.mux.close(id);
        let shared = self.access.shared;
        shared.groups.remove(token);
        if self.opening.remove(&id).is_some() {
            shared.feed(|engine, now| {
                engine.group_connected(now, token, &Err(StreamFailure::Broken))
            });
        } else {
            shared.feed(|engine, now| engine.group_disconnected(now, token));
        }
    }

    /// Notes that the engine has frames for the stream with this token.
    pub(super) fn write(&mut self, token: u64) {
        if let Some(&id) = self.ids.get(&token) {
            self.mux.wake(id);
        }
    }

    /// Resumes a stream whose frame was held, because the application has capacity again.
    pub(super) fn read(&mut self, token: u64) {
        if let Some(id) = self.ids.get(&token)
            && let Some(inflow) = self.inflows.get_mut(id)
        {
            inflow.resume();
            self.due.push(*id);
        }
    }

    /// Ends a stream for the engine. Returns whether the reason is that the peer acknowledged
    /// nothing.
    pub(super) fn close(&mut self, token: u64) -> bool {
        let Some(&id) = self.ids.get(&token) else { return false };
        self.end(id);
        self.access.shared.engine.lock().has_group_stalled(token)
    }

    /// Handles received bytes. [`deliver`](Self::deliver) passes their frames on.
    pub(super) fn receive(
        &mut self,
        context: &mut Context<'_>,
        mut input: &[u8],
    ) -> io::Result<()> {
        while let Some(segment) = self.mux.receive(&mut input)? {
            match segment {
                Segment::Hello(hello)
                    if (hello.from, hello.to) == (self.mailbox.instance, self.own) =>
                {
                    self.hello = Some(hello);
                }
                Segment::Hello(_) => return Err(violation("another process has responded")),
                Segment::Open { stream, request } => self.accept(stream, &request)?,
                Segment::Accept { stream, response } => self.on_accepted(stream, response)?,
                Segment::Data { stream, bytes, rest } => {
                    let Some(&token) = self.tokens.get(&stream) else { continue };
                    // A single complete message needs no buffer, unless earlier bytes of its stream
                    // are waiting.
                    let is_alone =
                        rest == 0 && input.is_empty() && self.inflows.get(&stream).is_none();
                    if is_alone && self.access.deliver_single(token, bytes)? {
                        self.mux.grant(stream);
                        continue;
                    }
                    let new = || Box::new(Inflow::new(self.access.shared, token));
                    self.inflows.get_or_insert_with(stream, new).push(bytes, rest, &mut self.pool);
                    if self.due.last() != Some(&stream) {
                        self.due.push(stream);
                    }
                }
                Segment::Credit { .. } => {}
                Segment::Close { stream } => {
                    self.deliver(context); // the end would discard the frames that precede it
                    self.end(stream);
                }
            }
        }
        Ok(())
    }

    /// Passes complete frames to the engine, and grants credit to the streams that can take more.
    pub(super) fn deliver(&mut self, context: &mut Context<'_>) {
        let mut due = std::mem::take(&mut self.due);
        due.sort_unstable();
        due.dedup();
        due.retain(|&id| {
            let Some(inflow) = self.inflows.get_mut(&id) else { return false };
            match inflow.poll_deliver(context, &self.access, self.pool.as_ref()) {
                Poll::Ready(Ok(())) => {
                    if inflow.is_empty() {
                        self.inflows.remove(&id);
                    }
                    self.mux.grant(id);
                }
                Poll::Ready(Err(error)) => {
                    // That error means that the engine has closed the stream, which is no failure.
                    if error.kind() != io::ErrorKind::ConnectionAborted {
                        self.access.shared.counters.streams_failed.one();
                    }
                    self.end(id);
                }
                Poll::Pending => {
                    self.mux.throttle(id);
                    // A wait for memory needs another poll. A held frame becomes due again through
                    // `read`.
                    return inflow.awaits_room();
                }
            }
            false
        });
        self.due = due;
    }

    pub(super) fn has_output(&self) -> bool {
        self.mux.has_output()
    }

    /// Fills a batch with the next segments to write.
    pub(super) fn fill(&mut self, batch: &mut Batch) -> io::Result<()> {
        self.access.feed_frames(|path| {
            self.mailbox.note_use(path.now());
            self.mux.fill(batch, &mut Frames { path, tokens: &self.tokens });
        })
    }

    /// Ends the streams whose time is up. Returns whether one of them got no response to its opening.
    pub(super) fn tick(&mut self) -> bool {
        self.opening.values_mut().for_each(|waited| *waited += TICK);
        let unanswered = self.opening.iter().filter(|(_, waited)| **waited >= limits::STREAM_TIME);
        let mut late: Vec<_> = unanswered.map(|(id, _)| *id).collect();
        let is_unanswered = !late.is_empty();
        let inflows = self.inflows.iter_mut();
        late.extend(
            inflows.filter_map(|(id, inflow)| inflow.tick(&self.access).is_err().then_some(*id)),
        );
        for id in late {
            self.access.shared.counters.streams_failed.one();
            self.end(id);
        }
        is_unanswered
    }

    /// Reports the end of all streams to the engine.
    pub(super) fn end_all(&mut self) {
        let all: Vec<_> = self.tokens.keys().rev().copied().collect();
        all.into_iter().for_each(|id| self.end(id));
    }
}

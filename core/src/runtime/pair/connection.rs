//! An open shared connection: reads, writes, and decides when it ends.

use std::cell::Cell;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep};

use super::batch::Batch;
use super::handshake::{Handshaker, Opened, count_forgery};
use super::inflow::{Access, TICK};
use super::mux::Mux;
use super::socket::Socket;
use super::streams::Streams;
use crate::limits;
use crate::log::logged;
use crate::runtime::slots::Slot;
use crate::shared::Shared;
use crate::shared::connections::{Command, Mailbox};

/// Time for which a connection stays open after its last stream.
const LINGER: Duration = Duration::from_secs(1);
/// Time without received bytes after which a stalled stream shows that the whole connection is dead.
const SILENCE: Duration = Duration::from_secs(2);

thread_local! {
    /// All connections of the thread share its memory.
    static BATCH: Cell<Batch> = Cell::default();
}

pub(super) struct Connection<'a> {
    socket: Socket,
    pub(super) streams: Streams<'a>,
    mailbox: &'a Mailbox,
    /// What the handshake has read.
    arrived: Vec<u8>,
    /// An accepted connection keeps its slot until the engine knows a stream of it.
    slot: Option<Slot>,
    /// Exists only while something has a deadline.
    timer: Option<Pin<Box<Sleep>>>,
    received_at: Instant,
    /// For how long the connection has had no stream.
    time_without_streams: Duration,
    /// Whether the process is short of file descriptors, so that the connection closes when it is idle.
    lacks_descriptors: bool,
}

impl<'a> Connection<'a> {
    pub(super) fn new(
        shared: &'a Shared,
        handshaker: &Handshaker,
        mailbox: &'a Arc<Mailbox>,
        Opened { socket, arrived, has_sent_hello }: Opened,
        slot: Option<Slot>,
    ) -> Self {
        if let Some(tls) = &socket.tls {
            logged!(
                Debug,
                "the connection with {} encrypts with TLS 1.3, {}",
                socket.peer,
                tls.cipher()
            );
        }
        let hello = (!has_sent_hello).then(|| handshaker.next_hello(mailbox.instance));
        let mux = Mux::new(handshaker.is_chooser(mailbox.instance), hello);
        let credential = socket.tls.as_ref().map(|tls| Arc::clone(&tls.credential));
        mailbox.note_use(shared.now());
        shared.groups.add_socket(mailbox);
        Self {
            socket,
            streams: Streams::new(
                Access { shared, credential },
                mailbox,
                mux,
                handshaker.instance(),
            ),
            mailbox,
            arrived,
            slot,
            timer: None,
            received_at: Instant::now(),
            time_without_streams: Duration::ZERO,
            lacks_descriptors: shared.groups.are_many(),
        }
    }

    /// Handles what the handshake has read.
    pub(super) fn begin(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        self.streams.receive(context, &std::mem::take(&mut self.arrived))
    }

    /// Counts a failure if the handshake was incomplete or the peer violated the protocol, and ends
    /// all streams.
    pub(super) fn close(mut self, reason: &io::Error) {
        let shared = self.streams.access.shared;
        logged!(Debug, "the connection with {} has ended: {reason}", self.socket.peer);
        count_forgery(shared, self.socket.peer, reason);
        if self.streams.hello.is_none() || reason.kind() == ErrorKind::InvalidData {
            shared.counters.streams_failed.one();
        }
        shared.groups.remove_socket(self.mailbox);
        self.streams.end_all();
    }

    /// Carries out a command from the mailbox. After an error, the caller closes the connection.
    pub(super) fn execute(&mut self, command: Command) -> io::Result<()> {
        match command {
            Command::Write(token) => self.streams.write(token),
            Command::Read(token) => self.streams.read(token),
            Command::Close(token) => {
                let has_stalled = self.streams.close(token);
                if has_stalled {
                    self.check_silence()?;
                }
            }
            Command::CheckKey => self.streams.access.check_key()?,
            Command::Release => return Err(io::Error::other("its file descriptor is needed")),
            Command::Collect => {}
        }
        Ok(())
    }

    /// Fails if nothing has arrived for [`SILENCE`]. If bytes still arrive, only the stalled stream
    /// is affected, and the other groups keep the connection.
    fn check_silence(&self) -> io::Result<()> {
        if self.received_at.elapsed() < SILENCE { Ok(()) } else { Err(ErrorKind::TimedOut.into()) }
    }

    /// Writes and reads once. Returns the number of bytes, or is pending if there is nothing to do.
    pub(super) fn poll_step(&mut self, context: &mut Context<'_>) -> Poll<io::Result<usize>> {
        // An application can send after the thread-locals of its thread are destroyed.
        let mut batch = BATCH.try_with(Cell::take).unwrap_or_default();
        let written = self.poll_write(context, &mut batch)?;
        let _destroyed = BATCH.try_with(|kept| kept.set(batch));
        let mut inner = Context::from_waker(context.waker());
        let read =
            self.socket.poll_read(context, &mut |bytes| self.streams.receive(&mut inner, bytes));
        if read.is_ready() {
            self.received_at = Instant::now();
        }
        self.streams.deliver(context);
        let read = read?;
        // The engine knows a stream, so the connection no longer counts against the slots for
        // accepted connections.
        if !self.streams.is_empty() {
            (self.slot, self.time_without_streams) = (None, Duration::ZERO);
        }
        self.poll_timer(context)?;
        // With output left and a free socket, nothing would wake the task, so it must take another
        // step by itself.
        let can_write = self.socket.poll_flush(context).is_ready() && self.streams.has_output();
        match (written, read) {
            (Poll::Ready(written), Poll::Ready(read)) => Poll::Ready(Ok(written + read)),
            (Poll::Ready(count), Poll::Pending) | (Poll::Pending, Poll::Ready(count)) => {
                Poll::Ready(Ok(count))
            }
            (Poll::Pending, Poll::Pending) if can_write => Poll::Ready(Ok(0)),
            (Poll::Pending, Poll::Pending) => Poll::Pending,
        }
    }

    /// Writes the frames of a stream. Returns whether nothing is left to write.
    pub(super) fn write_stream(
        &mut self,
        context: &mut Context<'_>,
        token: u64,
    ) -> io::Result<bool> {
        self.streams.write(token);
        let batch = &mut Batch::for_one_frame();
        // The second batch is usually empty, and tells the engine that the first was written.
        let has_more = self.poll_write(context, batch)?.is_ready()
            && self.poll_write(context, batch)?.is_ready();
        Ok(!has_more && !self.streams.has_output() && self.socket.poll_flush(context).is_ready())
    }

    /// Writes one batch, and returns its length. Is pending if there is no output, or the previous
    /// batch is not flushed yet.
    fn poll_write(
        &mut self,
        context: &mut Context<'_>,
        batch: &mut Batch,
    ) -> Poll<io::Result<usize>> {
        if !self.streams.has_output() || self.socket.poll_flush(context).is_pending() {
            return Poll::Pending;
        }
        self.streams.fill(batch)?;
        let length = batch.len();
        if length > 0 {
            self.socket.write(context, &mut batch.parts())?;
        }
        batch.clear();
        if length > 0 { Poll::Ready(Ok(length)) } else { Poll::Pending }
    }

    /// Returns whether `tick` has anything to end or free. Otherwise the connection needs no
    /// periodic wake-up.
    fn needs_timer(&self) -> bool {
        let streams = &self.streams;
        self.lacks_descriptors
            || streams.is_empty()
            || streams.pool.is_some()
            || streams.has_deadlines()
    }

    /// Runs the timer while it is needed. A pause of the process counts as one tick.
    fn poll_timer(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        while self.timer.is_some() || self.needs_timer() {
            let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(TICK)));
            if timer.as_mut().poll(context).is_pending() {
                break;
            }
            self.timer = None;
            self.tick()?;
        }
        Ok(())
    }

    /// Ends the streams whose time is up, and fails if the connection is dead or no longer needed.
    fn tick(&mut self) -> io::Result<()> {
        // The pool is freed unless a busy connection has it, or takes it again.
        self.streams.pool = None;
        if self.streams.tick() {
            self.check_silence()?;
        }
        if self.streams.is_empty() {
            self.time_without_streams += TICK;
        }
        // A connection that has never had a stream waits longer, for its first one.
        let idle_limit = if self.streams.route.is_some() { LINGER } else { limits::STREAM_TIME };
        let shared = self.streams.access.shared;
        // While file descriptors are scarce, a connection closes even if it has streams, provided
        // that they are idle.
        self.lacks_descriptors = self.lacks_descriptors && shared.groups.are_many();
        let is_unused = self.lacks_descriptors
            && self.mailbox.used() + limits::GROUP_BRIEFLY_IDLE <= shared.now()
            && self.streams.is_idle();
        if is_unused || self.time_without_streams >= idle_limit {
            return Err(io::Error::other("it is no longer needed"));
        }
        Ok(())
    }
}

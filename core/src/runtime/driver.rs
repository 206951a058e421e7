//! The task that connects an engine with its sockets and its clock.

use std::cell::Cell;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use seafoam_os::{Alarm, Datagrams, Inbox, NamedSocket, TIMER_DELAY, is_truncated};
use seafoam_proto::election::{ListFile, TermFile};
use seafoam_proto::{Engine, IoAction, StreamKind, Time, Transmit};
use tokio::sync::futures::Notified;

use super::dial::Dialer;
use super::exit_marks;
use super::follow::Follower;
use super::multicast::Multicast;
use super::pair::Pairs;
use super::state::StateDir;
use super::udp::CloseOnFork;
use super::watch::WatchConnections;
use super::will::OwnWill;
use super::writes::Writer;
use crate::limits;
use crate::log::LogLimiter;
use crate::shared::Shared;
use crate::system::address::{Scope, plain, scoped};

/// Number of received datagrams after which the resulting packets are sent.
const BATCH: usize = 32;
/// Maximum number of datagrams that are read before timers run. This is more than the kernel's
/// buffer holds, so after a process pause all waiting datagrams are handled first. The limit keeps
/// a flood from blocking the timers.
const MAX_DATAGRAMS_PER_READ: usize = 4096;
/// Size of a receive buffer. The extra byte reveals a datagram that is too long.
const RECEIVE_BYTES: usize = limits::DATAGRAM_BYTES + 1;
/// Maximum time between reading the engine's clock before and after the wall clock. A slower reading is ignored.
const MAX_CLOCK_READ_TIME: Duration = Duration::from_micros(200);

thread_local! {
    /// The receive buffers, which all clusters of the thread share.
    static INBOX: Cell<Option<Inbox>> = const { Cell::new(None) };
}

/// Reason why the driver continues.
#[derive(PartialEq, Eq)]
enum Woken {
    /// `Shared::wake` was notified, and must be awaited again.
    ByCommand,
    Otherwise,
}

pub(super) struct Driver {
    shared: Arc<Shared>,
    /// `None` without peers, or without UDP.
    udp: Option<CloseOnFork<Datagrams>>,
    scope: Scope,
    dialer: Arc<Dialer>,
    multicast: Option<Arc<Multicast>>,
    state: Option<Arc<StateDir>>,
    terms: Writer<TermFile>,
    lists: Writer<ListFile>,
    alarm: Alarm,
    /// The time at which the alarm goes off.
    alarm_time: Time,
    /// Outputs of the engine that `send` has yet to perform.
    out: VecDeque<IoAction>,
    /// Buffers of sent datagrams, which the engine reuses.
    free_buffers: Vec<Vec<u8>>,
    failing: LogLimiter,
    follower: Follower,
    will: OwnWill,
    pub(super) watches: Arc<WatchConnections>,
    pub(super) pairs: Arc<Pairs>,
    /// Shows other members on this host that the node is running.
    _exit_mark: Option<NamedSocket>,
}

/// The UDP socket of a node, and the alarm for its timers.
pub(super) struct Endpoint {
    pub(super) udp: Option<CloseOnFork<Datagrams>>,
    pub(super) scope: Scope,
    pub(super) alarm: Alarm,
}

impl Driver {
    pub(super) fn new(
        shared: Arc<Shared>,
        Endpoint { udp, scope, alarm }: Endpoint,
        dialer: Arc<Dialer>,
        multicast: Option<Arc<Multicast>>,
        state: Option<Arc<StateDir>>,
        follower: Follower,
        will: OwnWill,
    ) -> Self {
        let has_peers = shared.settings.read().peers_enabled;
        Self {
            pairs: Pairs::new(&shared, &dialer),
            _exit_mark: has_peers.then(|| exit_marks::take(&shared)).flatten(),
            shared,
            udp,
            scope,
            dialer,
            multicast,
            state,
            terms: Writer::new(
                StateDir::save_term,
                Engine::handle_persisted,
                "the term is not on disk, so this voter grants no new one",
            ),
            lists: Writer::new(
                StateDir::save_list,
                Engine::handle_list_persisted,
                "the list of lighthouses is not on disk",
            ),
            alarm,
            alarm_time: Time::NEVER,
            out: VecDeque::new(),
            free_buffers: Vec::new(),
            failing: LogLimiter::default(),
            follower,
            will,
            watches: Arc::default(),
        }
    }

    /// Runs until the cluster ends.
    pub(super) async fn run(mut self) {
        if let Some(udp) = &self.udp {
            udp.ready().await;
        }
        if let Some(users) = self.dialer.users.clone() {
            let shared = Arc::clone(&self.shared);
            super::spawn(&self.shared, async move { users.follow_split(&shared).await });
        }
        self.feed_and_send(|_, _| ());
        // The future is reused in each iteration, because registering it with the runtime costs more
        // than polling it.
        let shared = Arc::clone(&self.shared);
        let mut wake = pin!(shared.wake.notified());
        self.follow_wall_clock();
        loop {
            self.read();
            let (due, now) = (self.shared.engine.lock().next_deadline(), self.shared.now());
            if due <= now {
                // The clock decides, not the alarm. If the process was paused for long, handle the
                // datagrams that have arrived meanwhile before any timer runs. Datagrams that arrive
                // during the usual delay of a timer may be handled after it, which repeats a ping at
                // worst.
                if due + TIMER_DELAY <= now {
                    tokio::task::yield_now().await;
                    self.read();
                }
                self.follow_wall_clock();
                self.feed_and_send(|engine, now| engine.handle_timeout(now));
                self.pairs.follow_keys();
            }
            self.follow_host(now);
            if self.has_queued_output() {
                exit_marks::check(&self.shared);
                self.feed_and_send(|_, _| ());
            }
            for connect in self.shared.groups.take_connects() {
                self.pairs.connect(connect);
            }
            self.shared.check_waiters().deliver();
            if let Some(reason) = self.shared.waiters.close_due(self.shared.now()) {
                self.shared.shut(Some(reason));
                return;
            }
            if self.wait(wake.as_mut()).await == Woken::ByCommand {
                wake.set(shared.wake.notified());
            }
        }
    }

    /// Returns whether calls of the application have left messages, cancellations or packets for the driver.
    fn has_queued_output(&self) -> bool {
        self.shared.outbox.is_open()
            || self.shared.calls.cancellations.has_tickets()
            || self.shared.engine.lock().has_transmits()
    }

    /// Passes the wall clock to the engine, whose own clock ignores NTP. A timer is due in every probe
    /// interval, which is often enough.
    fn follow_wall_clock(&self) {
        let before = self.shared.now();
        let wall_micros = crate::system::wall_micros();
        // Read last, so that timestamps are never ahead of the wall clock.
        let now = self.shared.now();
        // A pause between the readings would set timestamps back.
        if now.since(before) < MAX_CLOCK_READ_TIME {
            self.shared.engine.lock().set_wall_clock(now, wall_micros);
        }
    }

    /// Advertises another address if the host's addresses have changed, and announces the node on
    /// new interfaces.
    fn follow_host(&mut self, now: Time) {
        let Some(change) = self.follower.check(now, &self.shared) else { return };
        if let Some(address) = change.address {
            *self.shared.address.lock() = address;
        }
        self.feed_and_send(|engine, now| {
            if let Some(address) = change.address {
                engine.move_to(now, address);
            }
            engine.announce_again(now);
        });
    }

    /// Sleeps until a datagram arrives, a deadline passes or the application gives a command.
    async fn wait(&mut self, mut wake: Pin<&mut Notified<'_>>) -> Woken {
        let engine_deadline = {
            let engine = self.shared.engine.lock();
            let deadline = engine.next_deadline();
            // Stored under the engine's lock, so that a call which creates an earlier deadline sees
            // it and wakes the driver.
            self.shared.sleeps_until.store(deadline.0, Ordering::Relaxed);
            deadline
        };
        let deadline = engine_deadline.min(self.shared.next_check());
        // The alarm is still set if the deadline has not changed.
        if deadline != self.alarm_time {
            self.alarm_time = deadline;
            let delay = deadline.since(self.shared.now());
            self.alarm.set((deadline != Time::NEVER).then_some(delay));
        }
        let woken = poll_fn(|context| {
            if self.udp.as_ref().is_some_and(|udp| udp.poll_arrived(context).is_ready()) {
                return Poll::Ready(Woken::Otherwise);
            }
            if wake.as_mut().poll(context).is_ready() {
                return Poll::Ready(Woken::ByCommand);
            }
            if self.will.poll(&self.shared, context).is_ready() {
                return Poll::Ready(Woken::Otherwise);
            }
            if self.alarm.poll(context).is_ready() {
                self.alarm_time = Time::NEVER;
                return Poll::Ready(Woken::Otherwise);
            }
            Poll::Pending
        })
        .await;
        self.shared.sleeps_until.store(0, Ordering::Relaxed);
        woken
    }

    /// Passes all waiting datagrams to the engine.
    fn read(&mut self) {
        let mut inbox = INBOX.take().unwrap_or_else(|| Inbox::new(RECEIVE_BYTES));
        let mut count = 0;
        while count < MAX_DATAGRAMS_PER_READ
            && let Some(udp) = &self.udp
        {
            match udp.receive(&mut inbox) {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if is_truncated(&error) => self.count(RECEIVE_BYTES),
                // The kernel reports errors of datagrams that were sent earlier. It does not report
                // their address.
                Err(error) => self.log_failure(&error, "received"),
            }
            let before = count;
            for (bytes, from) in inbox.datagrams() {
                self.handle(bytes, plain(from));
                count += 1;
            }
            count = count.max(before + 1); // errors count, too
            let has_completed_batch = count / BATCH > before / BATCH;
            if has_completed_batch {
                self.send();
            }
        }
        INBOX.set(Some(inbox));
        self.send();
    }

    /// Counts a datagram, and passes it to the engine unless it is too long or from another user.
    fn handle(&mut self, bytes: &[u8], from: SocketAddr) {
        self.count(bytes.len());
        if self.dialer.users.as_ref().is_some_and(|users| !users.admits_datagram(from)) {
            self.shared.counters.dropped_foreign_cluster.one();
        } else if bytes.len() <= limits::DATAGRAM_BYTES {
            self.feed(|engine, now| engine.handle_datagram(now, from, bytes));
        }
    }

    /// Counts a received datagram. If it is too long, `length` is [`RECEIVE_BYTES`].
    fn count(&self, length: usize) {
        let counters = &self.shared.counters;
        counters.datagrams_received.one();
        counters.bytes_received.add(length);
        if length > limits::DATAGRAM_BYTES {
            counters.dropped_oversized.one();
        }
    }

    /// Passes an input without a datagram to the engine, and sends the resulting packets.
    fn feed_and_send(&mut self, input: impl FnOnce(&mut Engine, Time)) {
        self.feed(input);
        self.send();
    }

    /// Passes an input to the engine, and collects its outputs.
    fn feed(&mut self, input: impl FnOnce(&mut Engine, Time)) {
        let Self { shared, out, free_buffers, .. } = self;
        shared.feed(|engine, now| {
            free_buffers.drain(..).for_each(|bytes| engine.recycle(bytes));
            input(engine, now);
            while let Some(action) = engine.poll_io(now) {
                out.push_back(action);
            }
        });
    }

    /// Performs the collected outputs of the engine.
    fn send(&mut self) {
        while let Some(action) = self.out.pop_front() {
            match action {
                IoAction::Will(action) => {
                    self.will.act(&self.shared, action);
                    self.feed(|_, _| ()); // a new custodian needs the will
                }
                IoAction::Watch(action) => self.watches.act(&self.shared, &self.dialer, action),
                IoAction::Transmit(_) | IoAction::Tunneled { .. }
                    if self.will.forbids_packets() => {}
                IoAction::Transmit(transmit) => self.transmit(transmit),
                IoAction::Tunneled { to, packet } => self.pairs.tunnels.send(to, &packet),
            }
        }
    }

    fn transmit(&mut self, transmit: Transmit) {
        match transmit {
            Transmit::Datagram { to, bytes } => {
                self.send_datagram(to, &bytes);
                self.free_buffers.push(bytes);
            }
            Transmit::Stream { to, token, request, kind } => {
                self.exchange(to, kind, token, request);
            }
            Transmit::TcpProbe { to, token, timeout } => self.tcp_probe(to, token, timeout),
            Transmit::Announce { bytes } => self.announce(bytes),
            Transmit::Persist { file } => {
                if let Some(dir) = &self.state {
                    self.terms.write(&self.shared, dir, file);
                }
            }
            Transmit::PersistList { file } => {
                if let Some(dir) = &self.state {
                    self.lists.write(&self.shared, dir, file);
                }
            }
        }
    }

    fn send_datagram(&self, to: SocketAddr, bytes: &[u8]) {
        let Some(udp) = &self.udp else { return };
        let counters = &self.shared.counters;
        if self.dialer.users.as_ref().is_some_and(|users| !users.allows_datagram(to)) {
            return counters.datagrams_failed.one();
        }
        let to = scoped(to, &self.scope);
        let mut sent = udp.try_send_to(bytes, to);
        if sent.as_ref().is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused) {
            sent = udp.try_send_to(bytes, to); // the error belonged to an earlier datagram
        }
        match sent {
            Ok(_) => {
                counters.datagrams_sent.one();
                counters.bytes_sent.add(bytes.len());
            }
            Err(error) => {
                counters.datagrams_failed.one();
                self.log_failure(&error, "sent");
            }
        }
    }

    fn log_failure(&self, error: &io::Error, what: &str) {
        let name = self.shared.local_name();
        self.failing.warn(format_args!("{name}: a datagram was not {what}: {error}"));
    }

    /// Starts a task for one TCP exchange, and passes its result to the engine.
    fn exchange(&self, to: SocketAddr, kind: StreamKind, token: u64, request: Vec<u8>) {
        let shared = Arc::clone(&self.shared);
        let dialer = Arc::clone(&self.dialer);
        shared.counters.streams_opened.one();
        let task = async move {
            let response = dialer.exchange(&shared, to, &request, kind).await;
            let is_table = kind == StreamKind::Tables;
            // The outcome is stored before the engine handles the response. Waiting calls are
            // notified afterwards, so that they find the new members.
            let failure = is_table.then(|| shared.seeds.note(to, &response)).flatten();
            if response.is_err() {
                shared.counters.streams_failed.one();
            }
            shared.feed(|engine, now| engine.handle_stream(now, token, response));
            if is_table {
                shared.seeds.report(to, failure);
            }
        };
        super::spawn(&self.shared, task);
    }

    /// Starts a task for one TCP probe. The engine decides whether an accepted connection is
    /// enough.
    fn tcp_probe(&self, to: SocketAddr, token: u64, timeout: Duration) {
        let shared = Arc::clone(&self.shared);
        let dialer = Arc::clone(&self.dialer);
        let task = async move {
            let accepted = || shared.feed(|engine, now| engine.tcp_probe_accepted(now, token));
            let response = dialer.check(&shared, to, timeout, || accepted() == Some(true)).await;
            shared.feed(|engine, now| engine.handle_tcp_probe(now, token, response));
        };
        super::spawn(&self.shared, task);
    }

    fn announce(&self, bytes: Vec<u8>) {
        let Some(multicast) = self.multicast.clone() else {
            return;
        };
        let shared = Arc::clone(&self.shared);
        super::spawn(&self.shared, async move { multicast.announce(&shared, &bytes).await });
    }
}

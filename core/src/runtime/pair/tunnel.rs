//! Tunnels: connections that carry datagrams where UDP does not pass (docs/internals/wire.md, "Tunnels").
//!
//! A tunnel does not share the connection of the groups. There, a probe would wait behind the megabytes of a long
//! message that the kernel and proxies have buffered. As with UDP, a datagram is dropped if it cannot be sent soon.
//!
//! Both directions carry frames, each a length u16 and a datagram. The client's first frame is its advertised address
//! as text instead.
//!
//! The receiver of a datagram sends a frame back within 0.5 s to show that the tunnel works; the frame is empty if it
//! has nothing to send. A tunnel closes if that frame is missing for 2.5 s, after 30 s without use, when the node's
//! address changes, when its certificate lapses, and at its first use after its key was removed. Datagrams are dropped if their tunnel fails, or
//! if 128 KiB wait for it.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::mem::take;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use seafoam_os::descriptor_limit;
use seafoam_proto::SortedMap;
use seafoam_proto::unstable::pair_limits::{TUNNEL_QUEUE_BYTES, TUNNELS};
use tokio::time::{Instant, sleep, timeout};

use super::handshake::{Opened, Purpose, count_forgery};
use super::inflow::Access;
use super::segment::violation;
use super::socket::Socket;
use crate::limits;
use crate::log::logged;
use crate::runtime::dial::Dialer;
use crate::runtime::task::spawn;
use crate::shared::Shared;
use crate::sync::Mutex;

/// Interval of a tunnel's timer. A pause of the process counts as one tick.
const TICK: Duration = Duration::from_millis(500);
/// Ticks without received bytes after which a tunnel that has sent a datagram is dead. TCP would retry for minutes.
const SILENT_TICKS: u32 = 5;
/// Ticks without received bytes after which an unused tunnel closes.
const IDLE_TICKS: u32 = 60;
/// Minimum interval between two dials of one address.
const DIAL_INTERVAL: Duration = Duration::from_millis(100);
/// Part of the file descriptors that the tunnels of a node may take: 1/4.
const DESCRIPTOR_PART: usize = 4;

/// What the task of a tunnel shares with the driver.
struct Entry {
    /// The address of the other node. `None` until an accepted tunnel has stated it.
    peer: Option<SocketAddr>,
    /// Frames that wait for the socket.
    queue: Vec<u8>,
    /// When the tunnel was added, or has last received a datagram.
    used_at: Instant,
    waker: Waker,
}

/// The tunnels of one cluster. Removing an entry ends its task.
#[derive(Default)]
struct Table {
    entries: SortedMap<u64, Entry>,
    last_id: u64,
}

impl Table {
    /// Adds a tunnel, and closes the least recently used one if there are too many.
    fn add(&mut self, peer: Option<SocketAddr>, queue: Vec<u8>) -> u64 {
        let most = (descriptor_limit().unwrap_or(usize::MAX) / DESCRIPTOR_PART).min(TUNNELS);
        if self.entries.len() >= most
            && let Some((&oldest, _)) = self.entries.iter().min_by_key(|(_, entry)| entry.used_at)
            && let Some(entry) = self.entries.remove(&oldest)
        {
            entry.waker.wake();
        }
        self.last_id += 1;
        let entry = Entry { peer, queue, used_at: Instant::now(), waker: Waker::noop().clone() };
        self.entries.insert(self.last_id, entry);
        self.last_id
    }
}

fn push_frame(queue: &mut Vec<u8>, body: &[u8]) {
    if let Ok(length) = u16::try_from(body.len()) {
        queue.extend_from_slice(&length.to_le_bytes());
        queue.extend_from_slice(body);
    }
}

/// Returns the body of the first frame and the bytes after it, or `None` if it is incomplete.
fn split_frame(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(usize::from(u16::from_le_bytes(*length)))
}

pub(crate) struct Tunnels {
    shared: Arc<Shared>,
    dialer: Arc<Dialer>,
    table: Mutex<Table>,
}

impl Tunnels {
    pub(super) fn new(shared: &Arc<Shared>, dialer: &Arc<Dialer>) -> Arc<Self> {
        let (shared, dialer) = (Arc::clone(shared), Arc::clone(dialer));
        Arc::new(Self { shared, dialer, table: Mutex::default() })
    }

    /// Sends a packet, and opens a tunnel if there is none. If both nodes have opened one, they converge on the one
    /// that was used last.
    pub(crate) fn send(self: &Arc<Self>, to: SocketAddr, packet: &[u8]) {
        let counters = &self.shared.counters;
        let mut table = self.table.lock();
        let candidates = table.entries.values_mut().filter(|entry| entry.peer == Some(to));
        match candidates.max_by_key(|entry| entry.used_at) {
            Some(entry) if entry.queue.len() + packet.len() > TUNNEL_QUEUE_BYTES => {
                return counters.datagrams_failed.one();
            }
            Some(entry) => {
                push_frame(&mut entry.queue, packet);
                entry.waker.wake_by_ref();
            }
            None => {
                let mut queue = Vec::new();
                push_frame(&mut queue, self.shared.advertised().to_string().as_bytes());
                push_frame(&mut queue, packet);
                let id = table.add(Some(to), queue);
                spawn(&self.shared, Arc::clone(self).dial(id, to));
            }
        }
        counters.datagrams_sent.one();
        counters.bytes_sent.add(packet.len());
    }

    pub(super) fn accept(self: &Arc<Self>, opened: Opened) {
        let id = self.table.lock().add(None, Vec::new());
        let tunnels = Arc::clone(self);
        spawn(&self.shared, async move {
            tunnels.carry(id, None, opened).await;
            tunnels.table.lock().entries.remove(&id);
        });
    }

    async fn dial(self: Arc<Self>, id: u64, to: SocketAddr) {
        let (shared, interval) = (&*self.shared, sleep(DIAL_INTERVAL));
        let handshaker = self.dialer.handshaker(shared);
        let handshake = |stream| handshaker.dial_address(shared, stream, to, Purpose::Tunnel);
        let open = Box::pin(self.dialer.open_with(shared, to, handshake));
        shared.counters.streams_opened.one();
        match timeout(limits::GREETING_TIME, open).await {
            Ok(Ok(opened)) => self.carry(id, Some(to), opened).await,
            Ok(Err(_)) | Err(_) => shared.counters.streams_failed.one(),
        }
        // While the entry exists, `send` dials no further tunnel to this address.
        if !interval.is_elapsed() {
            interval.await;
        }
        self.table.lock().entries.remove(&id);
    }

    /// Runs a tunnel until it ends.
    async fn carry(&self, id: u64, peer: Option<SocketAddr>, opened: Opened) {
        let Opened { socket, arrived, .. } = opened;
        let credential = socket.tls.as_ref().map(|tls| Arc::clone(&tls.credential));
        let mut tunnel = Tunnel {
            table: &self.table,
            access: Access { shared: &self.shared, credential },
            id,
            own: self.shared.advertised(),
            peer,
            socket,
            arrived,
            owes_frame: false,
            awaits_frame: false,
            silent_ticks: 0,
        };
        let mut timer = pin!(sleep(TICK));
        let ended: io::Result<()> = poll_fn(|context| {
            tunnel.transfer(context)?;
            while timer.as_mut().poll(context).is_ready() {
                timer.as_mut().reset(Instant::now() + TICK);
                tunnel.tick(context)?;
            }
            Poll::Pending
        })
        .await;
        if let Err(reason) = ended {
            logged!(Debug, "the tunnel with {} has ended: {reason}", tunnel.socket.peer);
            count_forgery(&self.shared, tunnel.socket.peer, &reason);
        }
    }
}

/// An open tunnel.
struct Tunnel<'a> {
    table: &'a Mutex<Table>,
    access: Access<'a>,
    id: u64,
    /// The address of this node when the tunnel was opened.
    own: SocketAddr,
    peer: Option<SocketAddr>,
    socket: Socket,
    /// Received plaintext, from the beginning of a frame.
    arrived: Vec<u8>,
    /// Whether a datagram has arrived since the last write.
    owes_frame: bool,
    /// Whether a datagram was written since the last bytes arrived.
    awaits_frame: bool,
    /// Ticks since bytes last arrived, or since the first datagram that awaits a frame.
    silent_ticks: u32,
}

impl Tunnel<'_> {
    fn with_entry<T>(&self, call: impl FnOnce(&mut Entry) -> T) -> io::Result<T> {
        let outcome = self.table.lock().entries.get_mut(&self.id).map(call);
        outcome.ok_or_else(|| io::Error::other("there are too many tunnels"))
    }

    /// Writes and reads once.
    fn transfer(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        self.deliver()?; // what the handshake has read
        let can_write = self.socket.poll_flush(context).is_ready();
        let frames = self.with_entry(|entry| {
            entry.waker.clone_from(context.waker());
            if can_write { take(&mut entry.queue) } else { Vec::new() }
        })?;
        if !frames.is_empty() {
            self.access.check_key()?;
            self.socket.write(context, &mut [IoSlice::new(&frames)])?;
            // The wait begins with the first unacknowledged datagram. Later ones must not prolong
            // it.
            if !self.awaits_frame {
                self.silent_ticks = 0;
            }
            (self.owes_frame, self.awaits_frame) = (false, true);
        }
        let reader = &mut |bytes: &[u8]| io::Write::write_all(&mut self.arrived, bytes);
        if self.socket.poll_read(context, reader)?.is_ready() {
            (self.awaits_frame, self.silent_ticks) = (false, 0);
            self.deliver()?;
            context.waker().wake_by_ref(); // reads again after the other tasks
        }
        Ok(())
    }

    /// Passes the complete frames to the engine.
    fn deliver(&mut self) -> io::Result<()> {
        let counters = &self.access.shared.counters;
        let mut rest = &self.arrived[..];
        while let Some((body, after)) = split_frame(rest) {
            rest = after;
            match self.peer {
                None => {
                    let stated = str::from_utf8(body).ok().and_then(|text| text.parse().ok());
                    self.peer = Some(
                        stated.ok_or_else(|| violation("a tunnel must begin with an address"))?,
                    );
                }
                // An empty frame only acknowledges datagrams.
                Some(_) if body.is_empty() => {}
                Some(from) => {
                    self.owes_frame = true;
                    self.with_entry(|entry| {
                        entry.peer = Some(from);
                        entry.used_at = Instant::now();
                    })?;
                    counters.datagrams_received.one();
                    counters.bytes_received.add(body.len());
                    let identity = self.access.identity();
                    self.access.feed(|engine, now| {
                        engine.handle_tunneled_from(now, from, identity, body);
                    })?;
                }
            }
        }
        if rest.len() < self.arrived.len() {
            self.arrived = rest.to_vec();
        }
        Ok(())
    }

    /// Fails if the tunnel is dead, unused or has an outdated address. Acknowledges received
    /// datagrams if nothing else was sent since.
    fn tick(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        self.silent_ticks += 1;
        // An accepted tunnel must also state its address soon.
        let is_waiting = self.awaits_frame || self.peer.is_none();
        let max_ticks = if is_waiting { SILENT_TICKS } else { IDLE_TICKS };
        if self.silent_ticks >= max_ticks {
            return Err(io::ErrorKind::TimedOut.into());
        }
        if self.socket.tls.as_ref().is_some_and(|tls| !tls.is_current(|_| true)) {
            return Err(io::Error::other("its certificate is no longer valid"));
        }
        if self.own != self.access.shared.advertised() {
            return Err(io::Error::other("an address has changed"));
        }
        if take(&mut self.owes_frame) && self.socket.poll_flush(context).is_ready() {
            self.socket.write(context, &mut [IoSlice::new(&[0; 2])])?; // an empty frame
        }
        Ok(())
    }
}

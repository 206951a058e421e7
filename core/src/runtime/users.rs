//! On loopback without a key, a node exchanges packets only with processes of its own user. The
//! kernel reports who owns the socket at the other end.
//!
//! Nodes of different users tell each other only the hash of their cluster name, so that both can
//! report a split: the caller sends an introduction, and the other node responds with its beginning.
//! macOS shows only the sockets of the own user, so there this exchange is what tells another user from a closed socket.
//!
//! TCP probes and announcements are not checked. Linux reports a socket's owner in about 5 µs, or without netlink in
//! up to 5 ms.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seafoam_os::{Owner, SocketOwners, SocketQuery, User, is_exhausted};
use seafoam_proto::release::RELEASE;
use seafoam_proto::wire::{FrameWriter, HEADER_BYTES, Message};
use seafoam_proto::{SortedMap, hash};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::channel::reject_as_busy;
use crate::limits::GREETING_TIME;
use crate::log::LogLimiter;
use crate::shared::Shared;
use crate::shared::seeds::other_users::REVISIT_INTERVAL;
use crate::sync::Mutex;
use crate::{Error, Result, Settings};

/// Time for which the owner of a UDP address is cached.
const CACHE_TIME: Duration = Duration::from_secs(1);
/// Time after its last check for which an address without a socket keeps its owner. The last
/// datagrams of a process can be read after it has exited.
const CLOSED_TIME: Duration = Duration::from_secs(5);
/// Maximum number of cached addresses.
const CACHED_ADDRESSES: usize = 4096;
/// The bytes of a stream that contain the hash of the cluster name: the first frame's header.
const HEADER: std::ops::Range<usize> = 4..4 + HEADER_BYTES;
/// Flags of the introduction: bits 3 and 4 of SYNC_REQUEST, which ask for no table.
const INTRODUCTION_FLAGS: u8 = 0b1_1000;
const UNKNOWN_REMEDY: &str = "set a key (SEAFOAM_KEYS), or set insecure = true (SEAFOAM_INSECURE) \
    to admit every user of this machine";

/// Returns whether the application has chosen to admit other users.
fn is_shared_on_purpose(settings: &Settings) -> bool {
    settings.insecure || settings.is_encrypted()
}

/// Returns the lookup of socket owners for the peers of `own`, which are sockets of this process.
///
/// # Errors
/// `invalid_config` if the system does not report owners: the caller could neither admit its own
/// user nor keep others out. `busy` without a free descriptor.
pub(crate) fn socket_owners(own: &[SocketQuery]) -> Result<SocketOwners> {
    SocketOwners::new(own).map_err(|error| {
        let cause = format!("the system does not report which user owns a socket ({error})");
        if is_exhausted(&error) {
            return Error::busy(cause);
        }
        Error::invalid(format!(
            "on loopback without a key, seafoam admits only its own user, but {cause}: {UNKNOWN_REMEDY}"
        ))
    })
}

/// The checks of one node.
pub(super) struct UserCheck {
    listen: SocketAddr,
    owners: Mutex<SocketOwners>,
    /// The owner of each UDP address, and the time of its check.
    cache: Mutex<SortedMap<SocketAddr, (Owner, Instant)>>,
    /// A table request without records.
    introduction: Vec<u8>,
    /// The last address of another user's process that was meant to be a member.
    split_at: Mutex<Option<SocketAddr>>,
    split_found: Notify,
    failing: LogLimiter,
}

impl UserCheck {
    /// Returns `None` if the node needs no checks. Call this after its sockets are bound to `listen`.
    pub(super) fn new(settings: &Settings, listen: SocketAddr) -> Result<Option<Self>> {
        // Beyond loopback, a node does not start without a key or `insecure`.
        if !settings.peers_enabled || is_shared_on_purpose(settings) {
            return Ok(None);
        }
        let mut own = vec![SocketQuery::listener(listen)];
        own.extend(settings.udp.then_some(SocketQuery::datagrams(listen, listen)));
        let (mut introduction, tag) = (Vec::new(), hash::cluster_tag(&settings.cluster_name));
        let request = Message::SyncRequest { from: 0, flags: INTRODUCTION_FLAGS, release: RELEASE };
        FrameWriter::new(&mut introduction, tag, &request, 0).finish();
        Ok(Some(Self {
            listen,
            owners: Mutex::new(socket_owners(&own)?),
            cache: Mutex::default(),
            introduction,
            split_at: Mutex::default(),
            split_found: Notify::new(),
            failing: LogLimiter::default(),
        }))
    }

    /// Returns whether a datagram from this address may be handled.
    pub(super) fn admits_datagram(&self, from: SocketAddr) -> bool {
        self.udp_owner(from) == Some(Owner::Same)
    }

    /// Returns whether a datagram may be sent to this address. Another user's node often takes
    /// the port of a member that has exited.
    pub(super) fn allows_datagram(&self, to: SocketAddr) -> bool {
        matches!(self.udp_owner(to), Some(Owner::Same | Owner::Nobody))
    }

    /// Returns the owner of a UDP address, from the cache if that is recent. Returns `None` if it cannot be known.
    fn udp_owner(&self, at: SocketAddr) -> Option<Owner> {
        let (mut cache, now) = (self.cache.lock(), Instant::now());
        let cached = cache.get(&at).map(|(owner, checked)| (*owner, now - *checked));
        let cached_within = |time| cached.filter(|(_, age)| *age < time).map(|(owner, _)| owner);
        if let Some(owner) = cached_within(CACHE_TIME) {
            return Some(owner);
        }
        match self.find(SocketQuery::datagrams(at, self.listen)) {
            // Not cached, so that the first datagram of a new process at this address passes.
            Ok(absent @ (Owner::Nobody | Owner::Hidden)) => {
                cached_within(CLOSED_TIME).or(Some(absent))
            }
            Ok(owner) => {
                if cache.len() >= CACHED_ADDRESSES && cached.is_none() {
                    cache.clear();
                }
                cache.insert(at, (owner, now));
                Some(owner)
            }
            // A shortage of descriptors must not cut the node off from its members.
            Err(error) => cached.filter(|_| is_exhausted(&error)).map(|(owner, _)| owner),
        }
    }

    /// Makes the next datagram check the owner of an address, because it may have changed.
    pub(super) fn expire(&self, at: SocketAddr) {
        if let Some((_, checked)) = self.cache.lock().get_mut(&at) {
            let expired = Instant::now().checked_sub(CACHE_TIME);
            *checked = expired.map_or(*checked, |expired| expired.min(*checked));
        }
    }

    fn find(&self, query: SocketQuery) -> io::Result<Owner> {
        let found = self.owners.lock().find(query);
        found.inspect_err(|error| self.warn_of_unknown(error))
    }

    fn warn_of_unknown(&self, why: &dyn std::fmt::Display) {
        self.failing.warn(format_args!(
            "a peer is rejected, because its user is unknown ({why}): {UNKNOWN_REMEDY}"
        ));
    }

    /// Returns whether an accepted connection may be served. Otherwise the caller must close it.
    pub(super) async fn admits_client(
        &self,
        shared: &Shared,
        stream: &mut TcpStream,
        from: SocketAddr,
    ) -> bool {
        match stream.local_addr().and_then(|to| self.find(SocketQuery::client(from, to))) {
            Ok(Owner::Same) => return true,
            // A TCP probe gets no response here, and so sees a process that is running.
            Ok(Owner::Other(user)) => {
                let first = timeout(GREETING_TIME, self.read_first(stream)).await;
                if first.is_ok_and(|first| self.has_same_name(&first)) {
                    self.respond_to_other_user(shared, stream, user).await;
                }
            }
            Ok(Owner::Hidden) => match timeout(GREETING_TIME, self.read_first(stream)).await {
                // Any other request can be from a process of this user that has closed its socket since.
                Ok(first) if first == self.introduction => {
                    self.respond_to_other_user(shared, stream, User::UNKNOWN).await;
                }
                Ok(_) | Err(_) => reject_as_busy(stream),
            },
            // Usually the peer has closed its socket. If not, it must not take this node for dead.
            Ok(Owner::Nobody) | Err(_) => reject_as_busy(stream),
        }
        false
    }

    /// Tells a node of another user that this one has the same cluster name.
    async fn respond_to_other_user(&self, shared: &Shared, stream: &mut TcpStream, user: User) {
        let _ = stream.write_all(&self.introduction[..HEADER.end]).await;
        shared.meet_other_user(user, None);
    }

    /// Returns whether a connection that this node has opened may be used. The caller needs a time
    /// limit, which a paused process of another user reaches like any other paused process.
    pub(super) async fn admits_server(
        &self,
        shared: &Shared,
        stream: &mut TcpStream,
        to: SocketAddr,
    ) -> bool {
        let Ok(owner) = self.find(SocketQuery::listener(to)) else { return false };
        if owner == Owner::Same {
            return true;
        }
        self.expire(to);
        let owner = match owner {
            // A node of this user that has closed its listener can still respond on a connection that it has accepted.
            Owner::Hidden if self.is_other_end_hidden(stream, to) => Owner::Other(User::UNKNOWN),
            Owner::Hidden => return false,
            Owner::Same | Owner::Other(_) | Owner::Nobody => owner,
        };
        let _ = stream.write_all(&self.introduction).await; // a peer that has closed sends nothing
        let response = self.read_first(stream).await;
        match owner {
            Owner::Other(user) if self.has_same_name(&response) => {
                shared.seeds.note_other_user(to, user);
                if shared.meet_other_user(user, Some(to)) {
                    *self.split_at.lock() = Some(to);
                    self.split_found.notify_one();
                }
            }
            // The listener has not just closed, but is elsewhere, as behind NAT.
            Owner::Nobody if !response.is_empty() => {
                self.warn_of_unknown(&format_args!("no socket of this machine listens at {to}"));
            }
            Owner::Same | Owner::Other(_) | Owner::Nobody | Owner::Hidden => {}
        }
        false
    }

    /// Returns whether no process of this user has the other end of an outgoing connection.
    fn is_other_end_hidden(&self, stream: &TcpStream, to: SocketAddr) -> bool {
        let owner = stream.local_addr().and_then(|own| self.find(SocketQuery::client(to, own)));
        owner.is_ok_and(|owner| owner == Owner::Hidden)
    }

    /// Reads up to the end of the first header, or of the connection.
    async fn read_first(&self, stream: &mut TcpStream) -> Vec<u8> {
        // Enough for a whole introduction: closing with unread data could destroy the response.
        let mut first = Vec::with_capacity(self.introduction.len());
        while first.len() < HEADER.end && matches!(stream.read_buf(&mut first).await, Ok(1..)) {}
        first
    }

    /// Returns whether a stream begins with a packet of a cluster that has this node's name.
    fn has_same_name(&self, first: &[u8]) -> bool {
        first.get(HEADER) == self.introduction.get(HEADER)
    }

    /// Contacts the process on the other side of a split for as long as it runs, so that both
    /// nodes keep reporting it. Nodes that have members do not announce themselves again.
    pub(super) async fn follow_split(&self, shared: &Arc<Shared>) {
        shared.await_establishment().await;
        loop {
            self.split_found.notified().await;
            sleep(REVISIT_INTERVAL).await;
            let at = self.split_at.lock().take().filter(|_| !shared.waiters.has_begun_leave());
            shared.feed(|engine, now| engine.contact(now, at.as_slice()));
        }
    }
}

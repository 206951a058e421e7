//! The beginning of a shared connection: preface, TLS and hello, and which of two connections stays.
//!
//! Both members can dial concurrently. The one with the lower instance id is the *chooser*: it uses the
//! first connection that is ready, and sends its hello only there. The other member uses a connection
//! only after that hello. It also names itself before TLS, so that a chooser that has dialed too can save the second
//! handshake.
//!
//! The field `serial` rises with each HELLO that a process sends. A new connection replaces the current one if its
//! serial is higher than the other member's serial on the current one. Otherwise the chooser responds with serial 0
//! and closes it. The ids of the chooser's streams are 2, 4, 6 and so on, and those of the other member 3, 5, 7.
//!
//! With keys, a member that dials the chooser begins with `SFC3`, and adds its instance id u64 after the cluster tag.
//! If the chooser has connected to that member within the last second, it responds with the byte 1 instead of TLS,
//! and closes the connection. The member dials again with `SFC2` unless the chooser's connection arrives within a
//! second.
//!
//! A node with a certificate and no key begins with `SFT2` or `SFT3` instead, and the key id 0. A node with both
//! begins with its key, because the peer may have no certificate. If the peer lacks that key but has a certificate,
//! it responds with the TLS alert `certificate_required`, and skips the client's first record. The client then begins
//! TLS again on the same connection, with its certificate.
//!
//! A HELLO with the receiver 0 is meant for any process at the address. It gets no HELLO in return, and no segments
//! follow. The serial 1 opens a tunnel, and 2 a stream with any sequences except GROUP_OPEN.

use std::fmt::Display;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::credential::{Credential, Proof};
use super::segment::Hello;
use super::socket::Socket;
use super::tls::{ENCRYPTED_BYTES, Tls};
use crate::certificates::explain;
use crate::runtime::channel::Channel;
use crate::shared::Shared;
use crate::sync::Mutex;
use seafoam_proto::secure::{Key, KeyId, StreamError};
use seafoam_proto::unstable::LocalEnd;

/// The first bytes of a shared connection. No greeting and no sequence of frames begins with them.
pub(crate) const MAGIC: [u8; 4] = *b"SFC2";
/// Replaces [`MAGIC`] if the client's instance id follows the preface. That id is not authenticated, so it can only
/// get its own connection declined.
const NAMED_MAGIC: [u8; 4] = *b"SFC3";
/// Replace [`MAGIC`] and [`NAMED_MAGIC`] if the client uses a certificate.
const CERTIFIED_MAGIC: [u8; 4] = *b"SFT2";
const NAMED_CERTIFIED_MAGIC: [u8; 4] = *b"SFT3";
/// The record of a fatal alert `certificate_required` (RFC 8446, section 6). It makes a client without one give up.
const CERTIFICATE_REQUIRED: [u8; 7] = [21, 3, 3, 0, 2, 2, 116];
/// The chooser's only response to a connection that it declines. No record of TLS begins with it.
const DECLINED: [u8; 1] = [1];
/// Length of the preface: [`MAGIC`], key id u16, cluster tag u32.
const PREFACE_BYTES: usize = 10;
/// Time for which a member waits for the connection that the chooser has preferred.
pub(super) const CROSSED_TIME: Duration = Duration::from_secs(1);

/// Returns whether these are the first bytes of a shared connection.
pub(crate) fn is_preface(bytes: &[u8]) -> bool {
    begins_with(bytes, [MAGIC, NAMED_MAGIC]) || is_certified(bytes)
}

fn is_certified(preface: &[u8]) -> bool {
    begins_with(preface, [CERTIFIED_MAGIC, NAMED_CERTIFIED_MAGIC])
}

fn begins_with(bytes: &[u8], magics: [[u8; 4]; 2]) -> bool {
    magics.iter().any(|magic| bytes.starts_with(magic))
}

/// Returns whether a new connection with the peer's hello `offered` replaces the one in use, on which the
/// peer has sent the serial `current`. Otherwise the peer had dialed before it learned of the one in use.
pub(super) fn replaces(offered: u64, current: Option<u64>) -> bool {
    current.is_some_and(|current| offered > current)
}

/// The receiver in the hello of a connection to any process at an address.
const ANY_INSTANCE: u64 = 0;

/// What a connection to [`ANY_INSTANCE`] carries. The number is the serial of its only hello.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Tunnel = 1,
    /// Requests and responses, as on a stream without TLS.
    Exchanges = 2,
}

impl Purpose {
    pub(super) fn of(hello: Hello) -> Option<Self> {
        let mut all = [Self::Tunnel, Self::Exchanges].into_iter();
        all.find(|purpose| hello.to == ANY_INSTANCE && hello.serial == *purpose as u64)
    }
}

/// A connection during or after its handshake.
pub(crate) struct Opened {
    pub(super) socket: Socket,
    /// The plaintext that was read, from the hello on.
    pub(super) arrived: Vec<u8>,
    pub(super) has_sent_hello: bool,
}

impl Opened {
    fn new(mut socket: Socket, read: &mut [u8]) -> io::Result<Self> {
        let mut arrived = Vec::new();
        socket.receive(read, &mut |bytes| io::Write::write_all(&mut arrived, bytes))?;
        Ok(Self { socket, arrived, has_sent_hello: false })
    }

    /// Continues a connection for [`Purpose::Exchanges`].
    pub(crate) fn into_channel(self) -> io::Result<Channel> {
        let peer = self.socket.peer;
        let (stream, tls) = self.socket.detach()?;
        Ok(Channel::begun(stream, peer, self.arrived).with_tls(tls))
    }

    /// Writes what is due, and reads once.
    async fn exchange(&mut self) -> io::Result<usize> {
        let Self { socket, arrived, .. } = self;
        poll_fn(|context| {
            ready!(socket.poll_flush(context));
            socket.poll_read(context, &mut |bytes| io::Write::write_all(arrived, bytes))
        })
        .await
        .inspect_err(|error| {
            if error.kind() == io::ErrorKind::PermissionDenied {
                socket.send_alert();
            }
        })
    }

    /// Completes the handshake of TLS, if the connection has it.
    async fn finish_tls(&mut self) -> io::Result<()> {
        while self.socket.tls.as_ref().is_some_and(Tls::is_handshaking) {
            self.exchange().await?;
        }
        self.socket.tls.as_ref().map_or(Ok(()), Tls::check_protocol)
    }

    pub(super) fn send_hello(&mut self, context: &mut Context<'_>, hello: Hello) -> io::Result<()> {
        self.has_sent_hello = true;
        self.socket.write(context, &mut [IoSlice::new(&hello.encode())])
    }

    async fn read_hello(&mut self) -> io::Result<Hello> {
        loop {
            if let Some(hello) = Hello::find(&self.arrived)? {
                return Ok(hello);
            }
            self.exchange().await?;
        }
    }
}

/// How an accepted connection is authenticated.
enum Method {
    /// With the key that the preface names. Without one, with certificates if this node has one.
    AsOffered(Option<Key>),
    /// The client has offered a key that this node lacks.
    CertificateInstead,
}

/// An authenticated connection that another member has opened.
pub(crate) struct Offer {
    pub(super) opened: Opened,
    pub(super) hello: Hello,
}

/// This node's side of all handshakes.
pub(crate) struct Handshaker {
    own: LocalEnd,
    serial: AtomicU64,
    /// At most one for each installed key.
    credentials: Mutex<Vec<Arc<Credential>>>,
}

impl Handshaker {
    pub(crate) fn new(shared: &Shared) -> Self {
        let own = shared.engine.lock().local_end();
        Self { own, serial: AtomicU64::new(Hello::CROSSED + 1), credentials: Mutex::default() }
    }

    pub(super) const fn instance(&self) -> u64 {
        self.own.instance
    }

    pub(super) const fn is_chooser(&self, peer: u64) -> bool {
        self.own.instance < peer
    }

    pub(super) fn next_hello(&self, to: u64) -> Hello {
        Hello { from: self.own.instance, to, serial: self.serial.fetch_add(1, Ordering::Relaxed) }
    }

    /// Drops the credentials of keys that were removed. Returns whether there was one.
    pub(super) fn forget_removed_keys(&self, shared: &Shared) -> bool {
        let mut all = self.credentials.lock();
        let before = all.len();
        all.retain(|credential| {
            credential.is_current(|key| shared.engine.lock().ring().get(key.id()) == Some(key))
        });
        all.len() < before
    }

    /// Returns the credential for a key, and derives it at first use. Without a key, returns that of the
    /// certificate, so that a node which has one never uses a connection without TLS.
    fn credential(&self, shared: &Shared, key: Option<Key>) -> io::Result<Option<Arc<Credential>>> {
        let Some(key) = key else {
            let certified = shared.certificates.get().map(Credential::of_certificate).transpose();
            return Ok(certified.map_err(io::Error::other)?.map(Arc::new));
        };
        let mut all = self.credentials.lock();
        let has_key =
            |known: &&Arc<Credential>| matches!(&known.proof, Proof::Key(own) if *own == key);
        if let Some(known) = all.iter().find(has_key) {
            return Ok(Some(Arc::clone(known)));
        }
        let derived = Credential::derive(key, &shared.settings.read().cluster_name);
        let derived = Arc::new(derived.map_err(io::Error::other)?);
        all.push(Arc::clone(&derived));
        Ok(Some(derived))
    }

    /// Sends the preface, and makes the handshake of TLS if the node has a key or a certificate.
    async fn secure(
        &self,
        shared: &Shared,
        stream: TcpStream,
        to: SocketAddr,
        may_be_declined: bool,
    ) -> io::Result<Opened> {
        let key = shared.engine.lock().ring().first().cloned();
        let id = key.as_ref().map(Key::id).unwrap_or_default();
        let client =
            |key| self.credential(shared, key)?.map(|own| Tls::client(own, to.ip())).transpose();
        let tls = client(key)?;
        let is_certified = tls.as_ref().is_some_and(|tls| tls.peer().is_some());
        // Sending the instance id saves a TLS handshake, so it is of no use without TLS.
        let sends_instance_id = may_be_declined && tls.is_some();
        let magic = match (is_certified, sends_instance_id) {
            (false, false) => MAGIC,
            (false, true) => NAMED_MAGIC,
            (true, false) => CERTIFIED_MAGIC,
            (true, true) => NAMED_CERTIFIED_MAGIC,
        };
        let mut preface =
            [&magic[..], &id.0.to_le_bytes(), &self.own.cluster_tag.to_le_bytes()].concat();
        if sends_instance_id {
            preface.extend(self.own.instance.to_le_bytes());
        }
        let mut opened = Opened::new(Socket::new(stream, to, tls, preface), &mut [])?;
        if opened.socket.tls.is_none() {
            return Ok(opened);
        }
        opened.socket.await_response().await?; // TLS would report a rejection as a forgery
        let first = opened.socket.peek_byte().await?;
        if sends_instance_id && first == DECLINED {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        if !is_certified
            && CERTIFICATE_REQUIRED.starts_with(&first)
            && let Some(tls) = client(None)?
            && opened.socket.restart(CERTIFICATE_REQUIRED.len(), tls).await? != CERTIFICATE_REQUIRED
        {
            return Err(io::ErrorKind::InvalidData.into());
        }
        opened.finish_tls().await?;
        Ok(opened)
    }

    /// Makes the handshake on a connection to any process at the address `to`.
    pub(crate) async fn dial_address(
        &self,
        shared: &Shared,
        stream: TcpStream,
        to: SocketAddr,
        purpose: Purpose,
    ) -> io::Result<Opened> {
        let opened = self.secure(shared, stream, to, false).await;
        let mut opened = opened.inspect_err(|error| count_forgery(shared, to, error))?;
        let hello = Hello { from: self.own.instance, to: ANY_INSTANCE, serial: purpose as u64 };
        poll_fn(|context| Poll::Ready(opened.send_hello(context, hello))).await?;
        poll_fn(|context| opened.socket.poll_flush(context)).await;
        Ok(opened)
    }

    /// Makes the handshake on a connection to the process with the instance id `peer`. Fails with `AlreadyExists` if
    /// that process declines it.
    pub(super) async fn dial(
        &self,
        shared: &Shared,
        stream: TcpStream,
        to: SocketAddr,
        peer: u64,
        may_be_declined: bool,
    ) -> io::Result<Opened> {
        let mut opened = self.secure(shared, stream, to, may_be_declined).await?;
        // The chooser sends its hello later, and only on the connection that it uses.
        if self.is_chooser(peer) {
            return Ok(opened);
        }
        poll_fn(|context| Poll::Ready(opened.send_hello(context, self.next_hello(peer)))).await?;
        if opened.read_hello().await?.serial != Hello::CROSSED {
            return Ok(opened);
        }
        // The chooser has preferred its own connection, whose arrival cancels this dial.
        drop(opened);
        tokio::time::sleep(CROSSED_TIME).await;
        Err(io::ErrorKind::TimedOut.into())
    }

    /// Makes the handshake on an accepted connection, from which the bytes `read` were taken. `has_dialed` returns
    /// whether this node has just connected to the member with an instance id.
    pub(super) async fn accept(
        &self,
        shared: &Shared,
        mut stream: TcpStream,
        from: SocketAddr,
        mut read: Vec<u8>,
        has_dialed: impl Fn(u64) -> bool,
    ) -> io::Result<Offer> {
        let is_named = begins_with(&read, [NAMED_MAGIC, NAMED_CERTIFIED_MAGIC]);
        let id_bytes = if is_named { size_of::<u64>() } else { 0 };
        let missing = (PREFACE_BYTES + id_bytes).saturating_sub(read.len());
        (&mut stream).take(missing as u64).read_to_end(&mut read).await?;
        let (preface, rest) = read.split_first_chunk_mut().ok_or(io::ErrorKind::UnexpectedEof)?;
        let method = self.method_of(shared, *preface, from).ok_or(io::ErrorKind::InvalidData)?;
        let (client_id, rest) =
            rest.split_at_mut_checked(id_bytes).ok_or(io::ErrorKind::UnexpectedEof)?;
        let client = client_id.first_chunk().copied().map(u64::from_le_bytes);
        // Both members have dialed, and this one chooses. It keeps its own connection.
        if client.is_some_and(|client| self.is_chooser(client) && has_dialed(client)) {
            let _ = stream.write_all(&DECLINED).await; // fails if the client has closed it already
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        let (key, rest) = match method {
            Method::AsOffered(key) => (key, rest),
            Method::CertificateInstead => {
                let asked = ask_for_certificate(&mut stream, rest).await;
                asked.inspect_err(|_| note_rejection(shared, from, &NO_CERTIFICATE))?;
                (None, &mut [][..])
            }
        };
        let tls = self.credential(shared, key)?.map(Tls::server).transpose()?;
        let mut opened = Opened::new(Socket::new(stream, from, tls, Vec::new()), rest)?;
        opened.finish_tls().await?;
        let hello = opened.read_hello().await?;
        // A tunnel or an exchange is for any process at this address, and its reader expects no
        // hello.
        if Purpose::of(hello).is_some() {
            opened.arrived.drain(..hello.encode().len());
            return Ok(Offer { opened, hello });
        }
        // The peer may want a process that had this address before.
        if hello.to != self.own.instance || hello.from == self.own.instance {
            return Err(io::ErrorKind::NotFound.into());
        }
        Ok(Offer { opened, hello })
    }

    /// Returns how to authenticate the sender of a preface. Returns `None` after it has counted a rejection.
    fn method_of(
        &self,
        shared: &Shared,
        preface @ [.., id_low, id_high, a, b, c, d]: [u8; PREFACE_BYTES],
        from: SocketAddr,
    ) -> Option<Method> {
        let (has_certificate, id) =
            (shared.certificates.get().is_some(), KeyId(u16::from_le_bytes([id_low, id_high])));
        let (has_keys, key) = {
            let engine = shared.engine.lock();
            (engine.is_sealed(), engine.ring().get(id).cloned())
        };
        let (error, cause) = if u32::from_le_bytes([a, b, c, d]) != self.own.cluster_tag {
            (StreamError::ForeignCluster, "it has another cluster_name")
        } else if is_certified(&preface) {
            if !has_certificate {
                note_rejection(shared, from, &"it uses a certificate, and this node has none");
            }
            return has_certificate.then_some(Method::AsOffered(None));
        } else if id == KeyId(0) {
            // The peer does not encrypt.
            if !has_keys && !has_certificate {
                return Some(Method::AsOffered(None));
            }
            (StreamError::BadVersion, NO_CERTIFICATE)
        } else if key.is_some() {
            return Some(Method::AsOffered(key));
        } else if has_certificate {
            return Some(Method::CertificateInstead);
        } else {
            (StreamError::WrongKey, NO_CERTIFICATE)
        };
        if has_certificate && !has_keys {
            note_rejection(shared, from, &cause);
        }
        shared.feed(|engine, now| engine.refuse_stream(now, from, error));
        None
    }
}

const NO_CERTIFICATE: &str = "it has no certificate, and no key that this node has";

/// Asks a client for its certificate, and skips the record with which it has begun TLS for its key. `read` is the part
/// of that record that was read.
async fn ask_for_certificate(stream: &mut TcpStream, read: &[u8]) -> io::Result<()> {
    let mut record = read.chain(&mut *stream);
    let mut head = [0; 5]; // type, version and length (RFC 8446, section 5.1)
    record.read_exact(&mut head).await?;
    let length = usize::from(u16::from_be_bytes([head[3], head[4]])).min(ENCRYPTED_BYTES);
    record.read_exact(&mut vec![0; length]).await?;
    stream.write_all(&CERTIFICATE_REQUIRED).await?;
    match stream.peek(&mut [0]).await? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(()),
    }
}

/// Counts and logs a connection without TLS, unless a key can authenticate it.
pub(crate) fn note_missing_certificate(shared: &Shared, from: SocketAddr) {
    if !shared.engine.lock().is_sealed() {
        note_rejection(shared, from, &NO_CERTIFICATE);
    }
}

fn note_rejection(shared: &Shared, peer: SocketAddr, cause: &dyn Display) {
    shared.counters.certificate_failures.one();
    shared.rejections.warn(format_args!("{}: no connection with {peer}: {cause}", shared.name));
}

/// Counts and logs a connection whose bytes TLS has rejected.
pub(crate) fn count_forgery(shared: &Shared, from: SocketAddr, error: &io::Error) {
    if error.kind() != io::ErrorKind::PermissionDenied {
        return;
    }
    let has_only_certificate =
        shared.certificates.get().is_some() && !shared.engine.lock().is_sealed();
    match explain(error) {
        Some(cause) => note_rejection(shared, from, &cause),
        None if has_only_certificate => note_rejection(shared, from, error),
        None => {
            shared.feed(|engine, now| engine.refuse_stream(now, from, StreamError::Forged));
        }
    }
}

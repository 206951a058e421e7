//! One TCP connection for each group and direction, with a reader and a writer for each.
//!
//! Only members of version 0.1.0 need this module. All others share one connection (`pair`).

mod incoming;
mod outgoing;

use std::io::{self, ErrorKind};
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::net::tcp::OwnedWriteHalf;
use tokio::time::timeout;

use super::channel::{Channel, Parts, keep_alive};
use super::dial::Dialer;
use super::task::first_of;
use crate::limits;
use crate::shared::Shared;
use crate::shared::connections::{Connect, Signals};
use crate::shared::room::Share;
use incoming::{Incoming, LARGE_BYTES};
use outgoing::Outgoing;
use seafoam_proto::secure::{Greeting, StreamSealer};
use seafoam_proto::{Engine, GroupFlow, GroupFrame, GroupFrameHead, GroupRun, StreamFailure, Time};

/// Idle time after which the kernel probes a connection. The probes keep the state of firewalls
/// alive, and end an incoming connection whose peer is gone.
const KEEPALIVE: Duration = Duration::from_secs(30);
/// Interval at which the engine learns that a frame is still arriving.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

/// Opens a connection and serves it until it ends.
pub(super) async fn connect(shared: Arc<Shared>, dialer: Arc<Dialer>, connect: Connect) {
    let Connect { token, to, request } = connect;
    let signals = shared.groups.opening(token);
    let open = async {
        let mut channel = dialer.open_channel(&shared, to).await?;
        let answer = async {
            channel.write(&request).await?;
            channel.read(&shared).await
        };
        let answer: io::Result<Option<Vec<u8>>> = answer.await;
        let answer = answer.ok().flatten().ok_or(StreamFailure::Broken)?;
        channel.choose_cipher(&shared, &answer);
        Ok((channel, answer))
    };
    shared.counters.streams_opened.one();
    let opened = timeout(limits::STREAM_TIME, open).await.unwrap_or(Err(StreamFailure::TimedOut));
    let (channel, answer) = match opened {
        Ok((channel, answer)) => (Some(channel), Ok(answer)),
        Err(failure) => (None, Err(failure)),
    };
    if answer.is_err() {
        shared.counters.streams_failed.one();
    }
    let is_open = shared.feed(|engine, now| engine.group_connected(now, token, &answer));
    if let Some(channel) = channel.filter(|_| is_open == Some(true)) {
        serve(&shared, token, &signals, channel).await;
    }
    shared.groups.remove(token);
}

/// Serves a connection that the engine has accepted, until it ends.
pub(super) async fn accepted(shared: &Shared, token: u64, channel: Channel) {
    let signals = shared.groups.accepted(token, shared.now());
    serve(shared, token, &signals, channel).await;
    shared.groups.remove(token);
}

/// Runs the reader and the writer until either fails or the engine closes the connection.
async fn serve(shared: &Shared, token: u64, signals: &Signals, channel: Channel) {
    let Parts { stream, seal, arrived } = channel.into_parts();
    let _ = stream.set_nodelay(true); // otherwise small messages are late
    keep_alive(&stream, KEEPALIVE);
    let (reading, writing) = stream.into_split();
    let greeting = seal.as_ref().map(|seal| seal.greeting);
    let (sealer, opener) = seal.map(|seal| (seal.sealer, seal.opener)).unzip();
    let connection = Connection { shared, token, signals, greeting };
    let incoming = Incoming::new(reading, opener, arrived);
    let reader = Reader { connection, incoming, reported_at: Instant::now() };
    let writer = Writer { connection, stream: writing, sealer };
    let ended = async {
        let closed = pin!(async {
            signals.close.notified().await;
            io::Error::from(ErrorKind::ConnectionAborted)
        });
        first_of(writer.run(), closed).await.err().unwrap_or_else(|| ErrorKind::Other.into())
    };
    let _end: io::Result<()> = first_of(reader.run(), ended).await;
    shared.feed(|engine, now| engine.group_disconnected(now, token));
}

/// What reader and writer of a connection share.
#[derive(Clone, Copy)]
struct Connection<'a> {
    shared: &'a Shared,
    token: u64,
    signals: &'a Signals,
    /// The greeting that names the key of an encrypted connection.
    greeting: Option<Greeting>,
}

impl Connection<'_> {
    /// Passes an input to the engine. Fails if the key of the connection was removed, so that the
    /// sender opens another one.
    fn feed<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> io::Result<T> {
        let outcome = self.shared.feed(|engine, now| {
            self.signals.note_use(now);
            let is_current =
                self.greeting.as_ref().is_none_or(|greeting| engine.has_key_of(greeting));
            is_current.then(|| input(engine, now))
        });
        outcome.flatten().ok_or_else(|| ErrorKind::ConnectionAborted.into())
    }
}

struct Writer<'a> {
    connection: Connection<'a>,
    stream: OwnedWriteHalf,
    sealer: Option<StreamSealer>,
}

impl Writer<'_> {
    async fn run(mut self) -> io::Result<()> {
        let Connection { token, .. } = self.connection;
        let mut outgoing = Outgoing::default();
        loop {
            self.connection.feed(|engine, now| {
                engine.take_group_frames(token, &mut |head, payload| outgoing.add(head, payload));
                // The previous batch has been written, and no frame is left.
                if outgoing.is_empty() {
                    engine.group_frames_written(now, token);
                }
            })?;
            if outgoing.is_empty() {
                self.wait(&mut outgoing).await?;
            } else {
                outgoing.write(&mut self.stream, self.sealer.as_mut()).await?;
            }
        }
    }

    /// Waits for frames to write. Fails if the connection is no longer needed.
    async fn wait(&self, outgoing: &mut Outgoing) -> io::Result<()> {
        let mut unused = Duration::ZERO;
        while timeout(limits::GROUP_BRIEFLY_IDLE, self.connection.signals.write.notified())
            .await
            .is_err()
        {
            *outgoing = Outgoing::default(); // frees its buffers
            unused += limits::GROUP_BRIEFLY_IDLE;
            // An idle connection closes early if file descriptors are scarce.
            let is_due = unused >= limits::GROUP_IDLE || self.connection.shared.groups.are_many();
            if is_due && self.is_idle()? {
                return Err(ErrorKind::TimedOut.into());
            }
        }
        Ok(())
    }

    fn is_idle(&self) -> io::Result<bool> {
        self.connection.feed(|engine, _| engine.is_group_connection_idle(self.connection.token))
    }
}

struct Reader<'a> {
    connection: Connection<'a>,
    incoming: Incoming,
    /// When the engine last learned that a frame is still arriving.
    reported_at: Instant,
}

impl<'a> Reader<'a> {
    async fn run(mut self) -> io::Result<()> {
        let mut frames = Vec::new();
        loop {
            self.pass_on_batch()?;
            let needed = self.take_frames(&mut frames)?;
            self.pass_on(&mut frames).await?;
            if needed < LARGE_BYTES {
                self.read(needed).await?;
                continue;
            }
            let _room = self.read_large(needed).await?;
            self.take_frames(&mut frames)?;
            self.pass_on(&mut frames).await?;
        }
    }

    /// Reads more bytes. A slow transfer must not look like a dead connection at either end.
    async fn read(&mut self, needed: usize) -> io::Result<()> {
        if self.incoming.has_bytes() && self.reported_at.elapsed() >= PROGRESS_INTERVAL {
            self.report_progress()?;
        }
        self.incoming.read(needed).await
    }

    fn report_progress(&mut self) -> io::Result<()> {
        self.reported_at = Instant::now();
        self.connection.feed(|engine, _| engine.group_frame_arriving(self.connection.token))
    }

    /// Reads until a large frame is complete, and returns its share of the memory for large
    /// messages.
    async fn read_large(&mut self, needed: usize) -> io::Result<Share<'a>> {
        let shared = self.connection.shared;
        let mut room = shared.groups.room.share();
        while self.incoming.bytes().len() < needed {
            // The first MiB needs no share.
            if self.incoming.bytes().len() >= LARGE_BYTES {
                let rest = (needed - self.incoming.bytes().len()).div_ceil(LARGE_BYTES);
                let rest = u32::try_from(rest).unwrap_or(limits::GROUP_RECEIVING_MIB);
                let mut grown = pin!(room.grow(rest));
                while timeout(PROGRESS_INTERVAL, &mut grown).await.is_err() {
                    self.report_progress()?;
                }
            }
            self.connection.signals.note_use(shared.now());
            let next = needed.min(self.incoming.bytes().len() + LARGE_BYTES);
            let part = async {
                while self.incoming.bytes().len() < next {
                    self.read(next).await?;
                }
                io::Result::Ok(())
            };
            // Other messages wait for the reserve, so a slow sender must not keep it.
            if room.is_reserved() {
                timeout(limits::GROUP_TURN, part).await??;
            } else {
                part.await?;
            }
        }
        Ok(room)
    }

    /// Passes the messages at the front of the received bytes on to the program, if the engine accepts
    /// them all at once.
    fn pass_on_batch(&mut self) -> io::Result<()> {
        let Some(batch) = GroupRun::find(self.incoming.bytes()) else { return Ok(()) };
        let Connection { shared, token, .. } = self.connection;
        // Under the engine's lock, so that no later event overtakes the messages.
        self.connection.feed(|engine, now| {
            let accepted = engine.handle_group_batch(now, token, batch, self.incoming.bytes());
            let Some((group, sender)) = accepted else { return };
            let events =
                batch.events(sender, self.incoming.take(batch.length(), &shared.groups.buffers));
            shared.inboxes.publish_batch(group, Box::new(events), batch.payload_bytes());
        })
    }

    /// Moves all complete frames out of the received bytes. Returns the length that these must have
    /// for the next frame.
    fn take_frames(&mut self, frames: &mut Vec<GroupFrame>) -> io::Result<usize> {
        let mut at = 0;
        let needed = loop {
            let rest = self.incoming.bytes().get(at..).unwrap_or_default();
            let head = GroupFrameHead::decode(rest).map_err(|_| ErrorKind::InvalidData)?;
            let Some(head) = head else { break GroupFrameHead::BYTES };
            let end = GroupFrameHead::BYTES + head.length;
            let Some(payload) = rest.get(GroupFrameHead::BYTES..end) else { break end };
            frames.push(head.with_payload(payload));
            at += end;
        };
        self.incoming.discard(at);
        Ok(needed)
    }

    /// Passes frames to the engine. Waits while the program has no room for them.
    async fn pass_on(&self, frames: &mut Vec<GroupFrame>) -> io::Result<()> {
        let mut waiting = std::mem::take(frames).into_iter();
        let mut next = waiting.next();
        while next.is_some() {
            let is_open = self.connection.feed(|engine, now| {
                while let Some(frame) = next.take() {
                    match engine.handle_group_frame(now, self.connection.token, frame) {
                        GroupFlow::Continue => next = waiting.next(),
                        GroupFlow::Full(frame) => {
                            next = Some(frame);
                            return true;
                        }
                        GroupFlow::Close => return false,
                    }
                }
                true
            })?;
            if !is_open {
                return Err(ErrorKind::ConnectionAborted.into());
            }
            if next.is_some() {
                self.connection.signals.read.notified().await;
            }
        }
        Ok(())
    }
}

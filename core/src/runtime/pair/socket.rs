//! A TCP connection, with or without TLS, that has no buffers while it is idle.

use std::cell::Cell;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::net::{Shutdown, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use seafoam_os::NO_SIGPIPE;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;

use super::tls::{ENCRYPTED_BYTES, RECORD_BYTES, Reader, Tls};
use crate::runtime::channel::{await_response, keep_alive};
use crate::system::executor::is_engine_thread;

/// Idle time after which the kernel probes a connection. The probes keep the state of firewalls alive.
const KEEPALIVE: Duration = Duration::from_secs(30);
/// Length of [`BUFFER`], and so of the longest read.
const BUFFER_BYTES: usize = 384 << 10;

thread_local! {
    /// Bytes that were just read or encrypted. All connections of the thread share this buffer.
    static BUFFER: Cell<Option<Vec<u8>>> = const { Cell::new(None) };
}

fn with_buffer<T>(work: impl FnOnce(&mut [u8]) -> T) -> T {
    let mut buffer =
        BUFFER.try_with(Cell::take).ok().flatten().unwrap_or_else(|| vec![0; BUFFER_BYTES]);
    let outcome = work(&mut buffer);
    let _destroyed = BUFFER.try_with(|kept| kept.set(Some(buffer)));
    outcome
}

/// The writing side. After an error it drops all bytes, and the reading side reports the end, because the
/// peer's last bytes may still be unread.
struct Output {
    stream: TcpStream,
    /// Bytes for which the kernel had no capacity.
    unsent: Vec<u8>,
    /// Whether the connection continues with another descriptor.
    is_detached: bool,
}

impl Output {
    /// Writes what the kernel accepts, and appends the rest to `unsent`. Nothing may overtake bytes
    /// that are already there.
    fn write(&mut self, context: &mut Context<'_>, mut parts: &mut [IoSlice<'_>]) {
        while self.unsent.is_empty() && !parts.is_empty() {
            match self.poll_send(context, parts) {
                Poll::Ready(Ok(count @ 1..)) => IoSlice::advance_slices(&mut parts, count),
                Poll::Ready(_) => return self.shut(),
                Poll::Pending => break,
            }
        }
        parts.iter().for_each(|part| self.unsent.extend_from_slice(part));
    }

    /// Unlike Tokio's `poll_write_vectored`, this raises no SIGPIPE in a thread of the application.
    fn poll_send(
        &self,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let socket = SockRef::from(&self.stream);
        let send = || match parts {
            [only] => socket.send_with_flags(only, NO_SIGPIPE),
            _ => socket.send_vectored_with_flags(parts, NO_SIGPIPE),
        };
        loop {
            ready!(self.stream.poll_write_ready(context))?;
            match self.stream.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return Poll::Ready(sent),
            }
        }
    }

    fn shut(&mut self) {
        self.unsent = Vec::new();
        let _ = SockRef::from(&self.stream).shutdown(Shutdown::Write); // fails after a reset
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        if !self.is_detached {
            self.shut(); // a forked child can have a copy of the descriptor
        }
    }
}

pub(super) struct Socket {
    output: Output,
    pub(super) peer: SocketAddr,
    pub(super) tls: Option<Tls>,
}

impl Socket {
    /// `preface` is sent first, without encryption.
    pub(super) fn new(
        stream: TcpStream,
        peer: SocketAddr,
        tls: Option<Tls>,
        preface: Vec<u8>,
    ) -> Self {
        let _ = stream.set_nodelay(true); // otherwise small messages are late
        keep_alive(&stream, KEEPALIVE);
        Self { output: Output { stream, unsent: preface, is_detached: false }, peer, tls }
    }

    /// Takes a flushed connection apart without ending it.
    pub(super) fn detach(mut self) -> io::Result<(TcpStream, Option<Tls>)> {
        let copy = SockRef::from(&self.output.stream).try_clone()?;
        copy.set_nonblocking(true)?;
        self.output.is_detached = true;
        Ok((TcpStream::from_std(copy.into())?, self.tls))
    }

    /// Waits for the first bytes of the peer, and fails with `ResourceBusy` if they are a rejection.
    pub(super) async fn await_response(&mut self) -> io::Result<()> {
        poll_fn(|context| self.poll_flush(context)).await;
        await_response(&self.output.stream, Ok(())).await
    }

    /// Returns the next byte without removing it, or zero at the end of the connection.
    pub(super) async fn peek_byte(&mut self) -> io::Result<[u8; 1]> {
        let mut byte = [0];
        self.output.stream.peek(&mut byte).await?;
        Ok(byte)
    }

    /// Replaces the TLS of a connection whose peer has responded with `length` bytes instead of a handshake.
    pub(super) async fn restart(&mut self, length: usize, tls: Tls) -> io::Result<Vec<u8>> {
        let mut response = vec![0; length];
        self.output.stream.read_exact(&mut response).await?;
        self.tls = Some(tls);
        self.receive(&mut [], &mut |_| Ok(())).map(|()| response)
    }

    /// Tells the peer why its certificate was rejected, if the kernel has capacity for that.
    pub(super) fn send_alert(&mut self) {
        if let Some(tls) = self.tls.as_mut().filter(|tls| tls.peer().is_some()) {
            tls.take_alert(&mut self.output.unsent);
            let _ =
                SockRef::from(&self.output.stream).send_with_flags(&self.output.unsent, NO_SIGPIPE);
        }
    }

    /// Handles bytes that were read from the stream.
    pub(super) fn receive(&mut self, bytes: &mut [u8], reader: Reader<'_>) -> io::Result<()> {
        match &mut self.tls {
            Some(tls) => tls.decrypt(bytes, &mut self.output.unsent, reader),
            None => reader(bytes),
        }
    }

    /// Reads once, and returns the number of bytes. The end of the connection is an error.
    pub(super) fn poll_read(
        &mut self,
        context: &mut Context<'_>,
        reader: Reader<'_>,
    ) -> Poll<io::Result<usize>> {
        with_buffer(|buffer| {
            let before = self.tls.as_ref().map(Tls::incomplete).unwrap_or_default();
            let (front, rest) = buffer.split_at_mut(before.len());
            let mut rest = ReadBuf::new(rest);
            ready!(Pin::new(&mut self.output.stream).poll_read(context, &mut rest))?;
            let count = rest.filled().len();
            if count == 0 {
                return Poll::Ready(Err(io::ErrorKind::UnexpectedEof.into()));
            }
            front.copy_from_slice(before);
            let end = before.len() + count;
            Poll::Ready(self.receive(&mut buffer[..end], reader).map(|()| count))
        })
    }

    /// Writes what the kernel accepts, and keeps the rest for [`poll_flush`](Self::poll_flush). `parts` has
    /// at least one byte.
    pub(super) fn write(
        &mut self,
        context: &mut Context<'_>,
        mut parts: &mut [IoSlice<'_>],
    ) -> io::Result<()> {
        let Some(tls) = &mut self.tls else {
            self.output.write(context, parts);
            return Ok(());
        };
        let record_bytes = parts.iter().map(|part| part.len()).sum::<usize>().min(RECORD_BYTES);
        let mut encrypt = |buffer: &mut [u8]| {
            let (joined, out) = buffer.split_at_mut(record_bytes);
            let mut length = 0;
            while !parts.is_empty() {
                let record = next_record(parts, joined);
                let taken = record.len();
                length += tls.encrypt(record, &mut out[length..])?;
                IoSlice::advance_slices(&mut parts, taken);
                if parts.is_empty() || out.len() - length < ENCRYPTED_BYTES {
                    self.output.write(context, &mut [IoSlice::new(&out[..length])]);
                    length = 0;
                }
            }
            Ok(())
        };
        if is_engine_thread() {
            return with_buffer(encrypt);
        }
        // The application can have thousands of threads, so they keep no buffer.
        encrypt(&mut vec![0; record_bytes + 2 * (record_bytes + ENCRYPTED_BYTES - RECORD_BYTES)])
    }

    /// Is ready when the kernel has all written bytes.
    pub(super) fn poll_flush(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let output = &mut self.output;
        while !output.unsent.is_empty() {
            match ready!(Pin::new(&mut output.stream).poll_write(context, &output.unsent)) {
                Ok(count @ 1..) => output.unsent = output.unsent.split_off(count),
                Ok(0) | Err(_) => output.shut(),
            }
        }
        Poll::Ready(())
    }
}

/// Returns the plaintext of the next record. It is copied to `joined` if it has several parts.
fn next_record<'a>(parts: &'a [IoSlice<'_>], joined: &'a mut [u8]) -> &'a [u8] {
    if let [first, others @ ..] = parts
        && (others.is_empty() || first.len() >= RECORD_BYTES)
    {
        return first.get(..RECORD_BYTES).unwrap_or(first);
    }
    let length = io::Write::write_vectored(&mut &mut *joined, parts).unwrap_or_default();
    &joined[..length]
}

//! TLS on bytes that the caller reads and writes. The unbuffered interface of rustls is used, because its
//! other one keeps a buffer for each idle connection and reads 4 KiB at a time.

use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::sync::Arc;

use rustls::client::UnbufferedClientConnection;
use rustls::server::UnbufferedServerConnection;
use rustls::unbuffered::{ConnectionState, EncodeError, UnbufferedStatus};
use rustls::{CipherSuite, CommonState, Error};
use seafoam_proto::secure::Key;

use super::credential::{Credential, PROTOCOL};
use super::segment::violation;
use crate::certificates::Peer;

/// Maximum length of the plaintext of a record.
pub(super) const RECORD_BYTES: usize = 16 << 10;
/// Capacity that [`Tls::encrypt`] needs for one record, which can follow key updates.
pub(super) const ENCRYPTED_BYTES: usize = RECORD_BYTES + 512;
/// Maximum length of an incomplete record or handshake message.
const INCOMPLETE_BYTES: usize = 2 * ENCRYPTED_BYTES;

/// Takes received plaintext.
pub(super) type Reader<'a> = &'a mut dyn FnMut(&[u8]) -> io::Result<()>;

enum End {
    Client(Box<UnbufferedClientConnection>),
    Server(Box<UnbufferedServerConnection>),
}

pub(crate) struct Tls {
    end: End,
    pub(super) credential: Arc<Credential>,
    /// Received bytes that rustls needs again.
    incomplete: Vec<u8>,
}

impl Tls {
    pub(super) fn client(credential: Arc<Credential>, to: IpAddr) -> io::Result<Self> {
        let end = UnbufferedClientConnection::new(Arc::clone(&credential.client), to.into());
        let end = End::Client(Box::new(end.map_err(io::Error::other)?));
        Ok(Self { end, credential, incomplete: Vec::new() })
    }

    pub(super) fn server(credential: Arc<Credential>) -> io::Result<Self> {
        let end = UnbufferedServerConnection::new(Arc::clone(&credential.server));
        let end = End::Server(Box::new(end.map_err(io::Error::other)?));
        Ok(Self { end, credential, incomplete: Vec::new() })
    }

    fn state(&self) -> &CommonState {
        match &self.end {
            End::Client(end) => end,
            End::Server(end) => end,
        }
    }

    pub(super) fn is_handshaking(&self) -> bool {
        self.state().is_handshaking()
    }

    pub(super) fn cipher(&self) -> &'static str {
        let suite = self.state().negotiated_cipher_suite().map(|suite| suite.suite());
        let is_aes = suite == Some(CipherSuite::TLS13_AES_256_GCM_SHA384);
        if is_aes { "AES-256-GCM" } else { "ChaCha20-Poly1305" }
    }

    /// Returns the bytes with which the next input of [`decrypt`](Self::decrypt) must begin.
    pub(super) fn incomplete(&self) -> &[u8] {
        &self.incomplete
    }

    /// Passes the plaintext in `input` to `reader`, and appends the messages of the handshake to `unsent`.
    /// Fails with `PermissionDenied` if rustls rejects the input.
    pub(super) fn decrypt(
        &mut self,
        mut input: &mut [u8],
        unsent: &mut Vec<u8>,
        reader: Reader<'_>,
    ) -> io::Result<()> {
        loop {
            let (used, has_more) = match &mut self.end {
                End::Client(end) => step(end.process_tls_records(input), unsent, reader),
                End::Server(end) => step(end.process_tls_records(input), unsent, reader),
            }?;
            input = &mut input[used..];
            if !has_more {
                break;
            }
        }
        if input.len() > INCOMPLETE_BYTES {
            return Err(violation("a message of the TLS handshake is too long"));
        }
        self.incomplete = input.to_vec();
        Ok(())
    }

    pub(crate) fn is_current(&self, has_key: impl FnOnce(&Key) -> bool) -> bool {
        self.credential.is_current(has_key)
    }

    pub(crate) fn peer(&self) -> Option<&Arc<Peer>> {
        self.credential.peer()
    }

    /// Fails after a handshake with certificates, if the peer has not agreed on [`PROTOCOL`].
    pub(super) fn check_protocol(&self) -> io::Result<()> {
        if self.peer().is_some() && self.state().alpn_protocol() != Some(PROTOCOL) {
            return Err(io::Error::new(ErrorKind::PermissionDenied, Error::NoApplicationProtocol));
        }
        Ok(())
    }

    /// Appends the alert with which rustls explains a failure to the peer.
    pub(super) fn take_alert(&mut self, unsent: &mut Vec<u8>) {
        // Without queued output, rustls would read on in the input that it has rejected, and panic because that is gone.
        while self.state().wants_write() {
            let taken = match &mut self.end {
                End::Client(end) => step(end.process_tls_records(&mut []), unsent, &mut |_| Ok(())),
                End::Server(end) => step(end.process_tls_records(&mut []), unsent, &mut |_| Ok(())),
            };
            if taken.is_err() {
                break;
            }
        }
    }

    /// Appends the plaintext of received bytes to `plain`, after the handshake.
    pub(crate) fn decrypt_all(&mut self, received: &[u8], plain: &mut Vec<u8>) -> io::Result<()> {
        if self.peer().is_some_and(|peer| peer.has_lapsed()) {
            return Err(ErrorKind::ConnectionAborted.into());
        }
        let mut input = [self.incomplete(), received].concat();
        self.decrypt(&mut input, &mut Vec::new(), &mut |bytes| io::Write::write_all(plain, bytes))
    }

    pub(crate) fn encrypt_all(&mut self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let (mut all, mut record) = (Vec::new(), vec![0; ENCRYPTED_BYTES]);
        for part in plain.chunks(RECORD_BYTES) {
            let length = self.encrypt(part, &mut record)?;
            all.extend_from_slice(&record[..length]);
        }
        Ok(all)
    }

    /// Encrypts up to [`RECORD_BYTES`], and returns the length of the result.
    pub(super) fn encrypt(&mut self, plain: &[u8], out: &mut [u8]) -> io::Result<usize> {
        match &mut self.end {
            End::Client(end) => encrypt(end.process_tls_records(&mut self.incomplete), plain, out),
            End::Server(end) => encrypt(end.process_tls_records(&mut self.incomplete), plain, out),
        }
    }
}

/// Returns the number of used bytes, and whether another step is possible.
#[expect(clippy::wildcard_enum_match_arm, reason = "all other states end the connection")]
fn step<Data>(
    UnbufferedStatus { mut discard, state }: UnbufferedStatus<'_, '_, Data>,
    unsent: &mut Vec<u8>,
    reader: Reader<'_>,
) -> io::Result<(usize, bool)> {
    let rejected = |error| io::Error::new(ErrorKind::PermissionDenied, error);
    match state.map_err(rejected)? {
        ConnectionState::ReadTraffic(mut traffic) => {
            while let Some(record) = traffic.next_record().transpose().map_err(rejected)? {
                discard += record.discard;
                reader(record.payload)?;
            }
        }
        ConnectionState::EncodeTlsData(mut message) => {
            if let Err(EncodeError::InsufficientSize(size)) = message.encode(&mut []) {
                let from = unsent.len();
                unsent.resize(from + size.required_size, 0);
                message.encode(&mut unsent[from..]).map_err(io::Error::other)?;
            }
        }
        ConnectionState::TransmitTlsData(messages) => messages.done(),
        ConnectionState::BlockedHandshake | ConnectionState::WriteTraffic(_) => {
            return Ok((discard, false));
        }
        _ => return Err(ErrorKind::UnexpectedEof.into()),
    }
    Ok((discard, true))
}

fn encrypt<Data>(
    status: UnbufferedStatus<'_, '_, Data>,
    plain: &[u8],
    out: &mut [u8],
) -> io::Result<usize> {
    let (0, Ok(ConnectionState::WriteTraffic(mut traffic))) = (status.discard, status.state) else {
        return Err(ErrorKind::NotConnected.into());
    };
    traffic.encrypt(plain, out).map_err(io::Error::other)
}

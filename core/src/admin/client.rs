//! What the connection of a client shows about it: its address, its user and its certificate.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use hyper::StatusCode;
use tokio::io::{AsyncBufReadExt, BufReader};

use super::answer::Failure;
use super::listener::Stream;
use super::places::Place;
use crate::certificates::{Certificates, Peer, accept_admin};
use crate::runtime::slots::Counted;

/// The first byte of TLS. No request of HTTP begins with it.
const HANDSHAKE: u8 = 22;

pub(super) struct Client {
    pub(super) place: Place,
    /// `None` on a Unix socket.
    address: Option<SocketAddr>,
    /// Why its user is not admitted.
    pub(super) refusal: Option<String>,
    /// Set after a handshake of TLS, even if the client has no certificate.
    pub(super) tls: Option<Arc<Peer>>,
    _counted: Counted,
}

impl Client {
    pub(super) fn new(place: Place, address: Option<SocketAddr>, refusal: Option<String>) -> Self {
        Self { place, address, refusal, tls: None, _counted: Counted::new() }
    }

    pub(super) fn origin(&self) -> String {
        self.address.map_or_else(|| "the Unix socket".to_owned(), |address| address.to_string())
    }

    /// Returns the identity in the client's certificate.
    pub(super) fn identity(&self) -> Option<&Arc<str>> {
        self.tls.as_ref().filter(|peer| !peer.has_lapsed())?.identity()
    }

    /// Makes the handshake if the client begins one. The same port serves plain HTTP, because many probes have no TLS.
    pub(super) async fn secure(
        &mut self,
        stream: Pin<Box<dyn Stream>>,
        certificates: Option<&Certificates>,
    ) -> io::Result<Pin<Box<dyn Stream>>> {
        let Some(certificates) = certificates else { return Ok(stream) };
        let mut stream = BufReader::new(stream);
        if stream.fill_buf().await?.first() != Some(&HANDSHAKE) {
            return Ok(Box::pin(stream));
        }
        let (stream, peer) = accept_admin(certificates, stream).await?;
        self.tls = Some(peer);
        Ok(Box::pin(stream))
    }

    /// Rejects a connection that crosses a network without TLS.
    pub(super) fn check_encrypted(&self) -> Result<(), Failure> {
        let is_local = self.address.is_none_or(|at| at.ip().to_canonical().is_loopback());
        if is_local || self.tls.is_some() {
            return Ok(());
        }
        let text = "this node has a certificate, so only /healthz and /readyz work without TLS: use https://, and \
                    replace any token that this request has revealed";
        Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_local_clients_may_omit_tls() {
        let passes = |address: Option<&str>| {
            let address = address.map(|text| text.parse().expect("an address"));
            Client::new(Place::Regular, address, None).check_encrypted().is_ok()
        };
        let all = [None, Some("127.0.0.1:1"), Some("[::ffff:127.0.0.1]:1"), Some("192.0.2.1:1")];
        assert_eq!(all.map(passes), [true, true, true, false]);
    }
}

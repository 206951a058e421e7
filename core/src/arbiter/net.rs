//! Connections to the server of a store.

use std::fmt;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::atomic::{AtomicUsize, Ordering};

use percent_encoding::percent_decode_str;
use tokio::net::TcpStream;

use crate::api::value::split_host;
use crate::system::executor::waiting_for_names;

/// A host and a port.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: u16,
}

impl Server {
    pub(super) fn parse(text: &str, default_port: u16) -> Option<Self> {
        let (host, port) = split_host(text)?;
        Some(Self { host: host.to_owned(), port: port.unwrap_or(default_port) })
    }

    /// Connects to any address of the host.
    pub(super) async fn connect(&self, rotation: &Rotation) -> io::Result<TcpStream> {
        let addresses: Vec<SocketAddr> = match self.host.parse() {
            Ok(ip) => vec![SocketAddr::new(ip, self.port)],
            Err(_) => {
                let host = (self.host.clone(), self.port);
                waiting_for_names(move || host.to_socket_addrs()).await?.collect()
            }
        };
        let mut failure = io::Error::other("the host has no address");
        for index in rotation.order(addresses.len()) {
            match TcpStream::connect(addresses[index]).await {
                Ok(stream) => {
                    rotation.prefer(index);
                    return stream.set_nodelay(true).map(|()| stream);
                }
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

/// The order in which to try several hosts or addresses. An attempt that times out is dropped, so the
/// next one begins after the entry that did not respond.
#[derive(Default)]
pub(super) struct Rotation(AtomicUsize);

impl Rotation {
    pub(super) fn order(&self, count: usize) -> impl Iterator<Item = usize> {
        let first = self.0.load(Ordering::Relaxed);
        (first..first + count).map(move |index| {
            self.prefer((index + 1) % count);
            index % count
        })
    }

    pub(super) fn prefer(&self, index: usize) {
        self.0.store(index, Ordering::Relaxed);
    }
}

/// Decodes a part of a URL. A plus sign stays, as in libpq.
pub(super) fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns the names and values of a URL's query, or `None` if it has another form.
pub(super) fn parameters(query: &str) -> Option<Vec<(&str, String)>> {
    let is_name =
        |name: &str| name.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-.".contains(&it));
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| is_name(name).then(|| (name, decoded(value)))).collect()
}

/// Shortens the text of a server, and keeps it on one line.
pub(super) fn one_line(text: &str) -> String {
    text.chars().take(400).map(|it| if it.is_control() { ' ' } else { it }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_abandoned_attempt_makes_the_next_one_begin_elsewhere() {
        let rotation = Rotation::default();
        assert_eq!(rotation.order(3).next(), Some(0));
        assert_eq!(Vec::from_iter(rotation.order(3)), [1, 2, 0]);
        rotation.prefer(2);
        assert_eq!(Vec::from_iter(rotation.order(2)), [0, 1]);
        assert_eq!(rotation.order(0).next(), None);
    }
}

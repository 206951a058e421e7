//! Connections to the server of a store.

use std::fmt;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};

use percent_encoding::percent_decode_str;
use seafoam_os::sync::Mutex;
use seafoam_proto::api::value::split_host;
use tokio::net::TcpStream;

use crate::host::waiting_for_names;

/// Maximum number of failed hosts or addresses that a [`Rotation`] remembers.
const REMEMBERED_FAILURES: usize = 64;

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

    pub(super) async fn addresses(&self) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = self.host.parse() {
            return Ok(vec![SocketAddr::new(ip, self.port)]);
        }
        let host = (self.host.clone(), self.port);
        let addresses: Vec<_> = waiting_for_names(move || host.to_socket_addrs()).await?.collect();
        if addresses.is_empty() {
            return Err(io::Error::other("the host has no address"));
        }
        Ok(addresses)
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

pub(super) async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// The order in which to try several hosts or addresses: those that have failed come last.
pub(super) struct Rotation<T = SocketAddr> {
    /// The latest failure is last. These are values and no indices, because DNS shuffles addresses.
    failed: Mutex<Vec<T>>,
}

impl<T> Default for Rotation<T> {
    fn default() -> Self {
        Self { failed: Mutex::default() }
    }
}

impl<T: Clone + PartialEq> Rotation<T> {
    /// Tries one candidate after the other. If the future is dropped, the running attempt has failed.
    pub(super) async fn first_success<Value, Outcome: Future<Output = io::Result<Value>>>(
        &self,
        candidates: Vec<T>,
        try_one: impl Fn(T) -> Outcome,
    ) -> io::Result<Value> {
        self.first_success_until(candidates, try_one, || false).await
    }

    /// Tries one candidate after the other, but stops after a failure if `gives_up` returns true.
    pub(super) async fn first_success_until<Value, Outcome: Future<Output = io::Result<Value>>>(
        &self,
        mut candidates: Vec<T>,
        try_one: impl Fn(T) -> Outcome,
        gives_up: impl Fn() -> bool,
    ) -> io::Result<Value> {
        // Each failed candidate moves to the end, so the latest failure is tried last.
        for failed in self.failed.lock().iter() {
            if let Some(index) = candidates.iter().position(|candidate| candidate == failed) {
                candidates[index..].rotate_left(1);
            }
        }
        let mut errors = Vec::new();
        for candidate in candidates {
            let mut attempt = Attempt { rotation: self, candidate, has_succeeded: false };
            let outcome = try_one(attempt.candidate.clone()).await;
            attempt.has_succeeded = outcome.is_ok();
            match outcome {
                Ok(value) => return Ok(value),
                Err(error) => errors.push(error.to_string()),
            }
            if gives_up() {
                break;
            }
        }
        errors.dedup();
        Err(io::Error::other(errors.join("; ")))
    }
}

/// Records its outcome when it is dropped.
struct Attempt<'a, T: Clone + PartialEq> {
    rotation: &'a Rotation<T>,
    candidate: T,
    has_succeeded: bool,
}

impl<T: Clone + PartialEq> Drop for Attempt<'_, T> {
    fn drop(&mut self) {
        let mut failed = self.rotation.failed.lock();
        failed.retain(|earlier| *earlier != self.candidate);
        if !self.has_succeeded {
            failed.push(self.candidate.clone());
        }
        if failed.len() > REMEMBERED_FAILURES {
            failed.remove(0);
        }
    }
}

/// Decodes a part of a URL. A plus sign stays, as in libpq.
pub(super) fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns the names and values of a URL's query, or `None` if it has another form.
#[cfg(feature = "kubernetes")]
pub(super) fn parameters(query: &str) -> Option<Vec<(&str, String)>> {
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    let pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| is_parameter_name(name).then(|| (name, decoded(value)))).collect()
}

pub(super) fn is_parameter_name(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte))
}

/// Shortens the text of a server, and keeps it on one line.
pub(super) fn one_line(text: &str) -> String {
    text.chars()
        .take(400)
        .map(|character| if character.is_control() { ' ' } else { character })
        .collect()
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Poll, Waker};

    use super::*;

    /// Candidates below 100 never respond. Returns the chosen one, or `None` after a timeout.
    fn choose(rotation: &Rotation<usize>, candidates: &[usize]) -> Option<usize> {
        let attempt = |candidate| async move {
            if candidate < 100 { std::future::pending().await } else { Ok(candidate) }
        };
        let future = std::pin::pin!(rotation.first_success(candidates.to_vec(), attempt));
        match future.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(chosen) => chosen.ok(),
            Poll::Pending => None,
        }
    }

    #[test]
    fn an_abandoned_attempt_makes_the_next_one_begin_elsewhere_in_any_order() {
        let rotation = Rotation::default();
        assert_eq!(choose(&rotation, &[1, 2, 100]), None);
        assert_eq!(choose(&rotation, &[1, 2, 100]), None);
        for shuffled in [[1, 2, 100], [2, 100, 1], [100, 1, 2]] {
            assert_eq!(choose(&rotation, &shuffled), Some(100));
        }
    }

    #[test]
    fn the_memory_of_failures_is_bounded() {
        let rotation = Rotation::default();
        assert!((0..100).all(|candidate| choose(&rotation, &[candidate]).is_none()));
        assert_eq!(rotation.failed.lock().len(), REMEMBERED_FAILURES);
    }
}

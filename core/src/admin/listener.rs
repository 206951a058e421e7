//! The socket of the endpoint: TCP, or a Unix socket.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;

use seafoam_os::{
    Inherited, LocalListener, SocketQuery, check_wildcard, inherited, is_port_in_use,
};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;

use crate::api::endpoint::Address;
use crate::api::error::{Cause, Error, ErrorCode, Result};

/// A connection of either kind.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + 'static> Stream for T {}

/// A listening socket. A forked child closes its copy.
pub(super) enum Listener {
    Tcp { _inherited: Inherited, listener: TcpListener, address: SocketAddr },
    Local { listener: LocalListener, address: String },
}

impl Listener {
    /// Takes the first free address of `admin_address`. Must be called within the runtime of the
    /// endpoint.
    pub(super) fn bind(text: &str) -> Result<Self> {
        let addresses = Address::parse_all(text).unwrap_or_default();
        let mut last = io::Error::from(ErrorKind::InvalidInput);
        for address in &addresses {
            match Self::bind_one(*address) {
                Ok(listener) => return Ok(listener),
                Err(error) if is_port_in_use(&error) => last = error,
                Err(error) => return Err(key_refused(text, &error, "")),
            }
        }
        let advice = match addresses[..] {
            [Address::Tcp(address)] => format!(
                "; if several processes share this setting, give them a range of ports such as {address}-{}",
                address.port().saturating_add(31)
            ),
            [Address::Unix(_)] => "; give each process a path of its own".to_owned(),
            [] => String::new(),
            _ => " on every port: set a wider range".to_owned(),
        };
        Err(key_refused(text, &last, &advice))
    }

    pub(super) fn bind_one(address: Address<'_>) -> io::Result<Self> {
        match address {
            Address::Tcp(address) => bind_tcp(address),
            Address::Unix(path) => LocalListener::bind(Path::new(path))
                .map(|listener| Self::Local { listener, address: format!("unix:{path}") }),
        }
    }

    /// Returns the link to the live page for a browser on this machine, or `None` for a Unix socket.
    pub(super) fn url(&self) -> Option<String> {
        let Self::Tcp { address, .. } = self else { return None };
        let ip = match address.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
            ip @ (IpAddr::V4(_) | IpAddr::V6(_)) => ip,
        };
        Some(format!("http://{}/", SocketAddr::new(ip, address.port())))
    }

    /// Returns the address in the form of `admin_address`.
    pub(super) fn address(&self) -> String {
        match self {
            Self::Tcp { address, .. } => address.to_string(),
            Self::Local { address, .. } => address.clone(),
        }
    }

    /// Returns the next connection, and for TCP the address and the socket of its client.
    pub(super) async fn accept(
        &self,
    ) -> io::Result<(Box<dyn Stream>, Option<(SocketAddr, SocketQuery)>)> {
        match self {
            Self::Tcp { listener, address, .. } => {
                let (stream, from) = listener.accept().await?;
                let _ = stream.set_nodelay(true); // a failure only delays responses slightly
                Ok((Box::new(stream), Some((from, SocketQuery::client(from, *address)))))
            }
            Self::Local { listener, .. } => Ok((Box::new(listener.accept().await?), None)),
        }
    }
}

/// Returns the error for an address that cannot be bound.
pub(super) fn refused(address: &str, error: &io::Error, advice: &str) -> Error {
    let in_use = error.kind() == ErrorKind::AddrInUse;
    let code = if in_use { ErrorCode::AddressInUse } else { ErrorCode::InvalidAddress };
    Error::new(code, format!("{address}: {error}{advice}"))
}

/// Returns the error for an address that cannot be bound, with `admin_address` as its cause.
fn key_refused(address: &str, error: &io::Error, advice: &str) -> Error {
    refused(&format!("admin_address = {address}"), error, advice)
        .with_cause(Cause::Key("admin_address"))
}

fn bind_tcp(address: SocketAddr) -> io::Result<Listener> {
    check_wildcard(address)?;
    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    let address = listener.local_addr()?;
    let listener = TcpListener::from_std(listener)?;
    Ok(Listener::Tcp { _inherited: inherited(&listener), listener, address })
}

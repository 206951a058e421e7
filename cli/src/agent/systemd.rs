//! The state of the service, for systemd (`Type=notify` or `Type=notify-reload`).

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use sd_notify::NotifyState;
use seafoam::{Cluster, LogLevel, log};

/// The member takes part in the cluster, with the present configuration.
pub fn ready(cluster: &Cluster) {
    let address = cluster.local_node().map(|node| node.address.to_string()).unwrap_or_default();
    tell(&[NotifyState::Ready, NotifyState::Status(&format!("member at {address}"))]);
}

/// The configuration is read again.
pub fn reloading() {
    let now = NotifyState::monotonic_usec_now().ok();
    tell(&now.into_iter().chain([NotifyState::Reloading]).collect::<Vec<_>>());
}

/// The member leaves the cluster.
pub fn stopping() {
    tell(&[NotifyState::Stopping]);
}

/// Does nothing without systemd.
fn tell(states: &[NotifyState<'_>]) {
    if let Err(error) = send(states) {
        log(LogLevel::Warn, &format!("cannot notify systemd: {error}"));
    }
}

/// The crate does not know the abstract sockets that sd_notify(3) allows, which begin with `@`.
fn send(states: &[NotifyState<'_>]) -> io::Result<()> {
    let socket = std::env::var_os("NOTIFY_SOCKET").unwrap_or_default();
    match socket.as_encoded_bytes() {
        [] => Ok(()),
        [b'@', name @ ..] => {
            let text: String = states.iter().map(|state| format!("{state}\n")).collect();
            let address = SocketAddr::from_abstract_name(name)?;
            UnixDatagram::unbound()?.send_to_addr(text.as_bytes(), &address).map(drop)
        }
        _ => sd_notify::notify(states),
    }
}

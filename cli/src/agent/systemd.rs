//! The state of the service, for systemd (`Type=notify` or `Type=notify-reload`).

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use sd_notify::NotifyState;
use seafoam::{Cluster, LogLevel, log};

/// Reports that the member runs with the present configuration.
pub fn ready(cluster: &Cluster) {
    let address = cluster.local_node().map(|node| node.address.to_string()).unwrap_or_default();
    notify_or_warn(&[NotifyState::Ready, NotifyState::Status(&format!("member at {address}"))]);
}

/// Reports that the configuration is being read again.
pub fn reloading() {
    let now = NotifyState::monotonic_usec_now().ok();
    notify_or_warn(&now.into_iter().chain([NotifyState::Reloading]).collect::<Vec<_>>());
}

/// Reports that the member leaves the cluster.
pub fn stopping() {
    notify_or_warn(&[NotifyState::Stopping]);
}

/// Does nothing without systemd.
fn notify_or_warn(states: &[NotifyState<'_>]) {
    if let Err(error) = send(states) {
        log(LogLevel::Warn, &format!("cannot notify systemd: {error}"));
    }
}

/// Sends the states. This function handles abstract sockets, whose names begin with `@`, because
/// sd_notify(3) allows them and the crate does not.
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

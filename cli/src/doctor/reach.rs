//! Checks of the way from this host to other members: the size of packets, and TCP.

use std::io::ErrorKind;
use std::net::{SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

use tokio::net::TcpStream;

use super::finding::{Finding, Verdict};
use super::subject::Subject;

/// Time for a TCP connection, within which its first packet is repeated once.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Checks addresses, and returns those that accept connections.
pub async fn check(addresses: &[SocketAddr], subject: &Subject) -> (Vec<Finding>, Vec<SocketAddr>) {
    let tasks: Vec<_> = addresses.iter().map(|at| (*at, tokio::spawn(connect(*at)))).collect();
    let (mut findings, mut reached) = (Vec::new(), Vec::new());
    for (at, task) in tasks {
        findings.extend(packet_size(at, subject));
        let Ok(finding) = task.await else { continue };
        if finding.result == Verdict::Ok {
            reached.push(at);
        }
        findings.push(finding);
    }
    (findings, reached)
}

async fn connect(at: SocketAddr) -> Finding {
    let check = "tcp";
    let begin = Instant::now();
    match tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(at)).await {
        Ok(Ok(_)) => {
            let millis = begin.elapsed().as_secs_f64() * 1000.0;
            Finding::ok(check, format!("{at} accepts TCP connections, in {millis:.1} ms"))
        }
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Finding::problem(
            check,
            format!("{at} refuses TCP connections: no node listens on this address and port"),
            "start the node there, or set its listen_ip and listen_port",
        ),
        Ok(Err(error)) => Finding::problem(
            check,
            format!("{at} cannot be reached: {error}"),
            "check the address, and the routes of this machine",
        ),
        Err(_) => Finding::problem(
            check,
            format!("no packet comes back from {at}"),
            "check that the host runs and that the address is right; open the port for TCP and UDP",
        ),
    }
}

/// Compares the size of datagrams with what the first network on the way carries. Sends nothing.
fn packet_size(at: SocketAddr, subject: &Subject) -> Option<Finding> {
    let any_address: SocketAddr =
        if at.is_ipv4() { ([0; 4], 0).into() } else { ([0; 16], 0).into() };
    let socket = UdpSocket::bind(any_address).ok()?;
    socket.connect(at).ok()?;
    let headers = if at.is_ipv4() { 28 } else { 48 }; // IP and UDP
    let (mtu, size) = (seafoam_os::path_mtu(&socket)?, subject.number("max_datagram_bytes")?);
    (size + headers > mtu).then(|| {
        Finding::problem(
            "mtu",
            format!("max_datagram_bytes = {size} does not fit the MTU of {mtu} on the way to {at}"),
            format!("set max_datagram_bytes to at most {}", mtu.saturating_sub(headers)),
        )
    })
}

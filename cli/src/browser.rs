//! Opens an address in the browser of the desktop.

use std::io;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::Duration;

use seafoam_os::{Owner, SocketOwners, SocketQuery};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::client::encoded;

/// Time for a browser to start and to send its request.
const START_TIME: Duration = Duration::from_secs(30);
/// Maximum size of the head of that request.
const HEAD_BYTES: u64 = 64 << 10;

/// Starts the browser, and returns false if there is none. Every user can see `url` in the list of processes.
pub fn open(url: &str) -> bool {
    let has_display =
        ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
    let program = match std::env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ if has_display => "xdg-open",
        _ => return false,
    };
    let quiet = Stdio::null;
    Command::new(program).arg(url).stdin(quiet()).stdout(quiet()).stderr(quiet()).spawn().is_ok()
}

/// Opens an address that contains a secret, if there is a browser.
///
/// The browser is started with the address of a temporary server, which redirects one request. Other users can see
/// that address, so the server checks the user of each client. Web pages in this user's browser pass that check, but
/// do not know the random path. A private file would not do, because a browser in a sandbox cannot read it.
pub async fn open_privately(url: &str) -> io::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    let mut owners = SocketOwners::new(&[SocketQuery::listener(address)])?;
    let path = format!("/{}", encoded(&seafoam::generate_key().map_err(io::Error::other)?));
    if !open(&format!("http://{address}{path}")) {
        return Ok(());
    }
    // A browser also opens connections on which it sends nothing.
    let mut connections = JoinSet::new();
    let serve = async {
        loop {
            tokio::select! {
                accepted = listener.accept() => {
                    let (stream, client) = accepted?;
                    if owners.find(SocketQuery::client(client, address)).is_ok_and(is_trusted) {
                        connections.spawn(redirect(stream, path.clone(), url.to_owned()));
                    }
                }
                Some(ended) = connections.join_next() => {
                    if matches!(ended, Ok(Ok(()))) {
                        return Ok(());
                    }
                }
            }
        }
    };
    tokio::time::timeout(START_TIME, serve).await.map_err(|_| {
        io::Error::other(format!("it has sent no request within {} s", START_TIME.as_secs()))
    })?
}

/// Root can read this process's memory anyway, and forwards the connections of some sandboxes.
const fn is_trusted(owner: Owner) -> bool {
    match owner {
        Owner::Same => true,
        Owner::Other(user) => user.is_root(),
        Owner::Nobody | Owner::Hidden => false,
    }
}

/// Responds to a request for `path` with a redirection to `url`. Fails for any other request.
async fn redirect(mut stream: TcpStream, path: String, url: String) -> io::Result<()> {
    let mut lines = BufReader::new((&mut stream).take(HEAD_BYTES)).lines();
    let first = lines.next_line().await?.unwrap_or_default();
    if !first.starts_with(&format!("GET {path} ")) {
        return Err(io::ErrorKind::NotFound.into());
    }
    // Closing a socket with unread data sends a reset, which can overtake the response.
    while lines.next_line().await?.is_some_and(|line| !line.is_empty()) {}
    let response = format!(
        "HTTP/1.1 303 See Other\r\nLocation: {url}\r\nCache-Control: no-store\r\nContent-Length: 0\r\n\
         Connection: close\r\n\r\n"
    );
    stream.write_all(response.as_bytes()).await?;
    stream.shutdown().await
}

//! One HTTP exchange on a new connection.

use std::error::Error;

use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, AUTHORIZATION, HOST};
use hyper::{Request as HttpRequest, Response};
use hyper_util::rt::TokioIo;
use seafoam::unstable::AdminConnector;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::{Address, Request};

type Sent = Result<Response<Incoming>, Box<dyn Error + Send + Sync>>;

/// Connects, sends the request and returns the head of the response. On TCP, the response has the
/// peer's `SocketAddr` as an extension.
pub(super) async fn send(
    address: &Address,
    tls: Option<&AdminConnector>,
    token: Option<&str>,
    request: &Request,
) -> Sent {
    match address {
        Address::Tcp { host, port } => {
            let stream = TcpStream::connect((host.as_str(), *port)).await?;
            // On loopback, the endpoint refuses other names than localhost (DNS rebinding).
            let peer = stream.peer_addr()?;
            let authority =
                if peer.ip().is_loopback() { peer.to_string() } else { address.to_string() };
            let mut response = match tls {
                Some(tls) => {
                    exchange(tls.connect(host, stream).await?, &authority, token, request).await?
                }
                None => exchange(stream, &authority, token, request).await?,
            };
            response.extensions_mut().insert(peer);
            Ok(response)
        }
        Address::Unix(path) => {
            exchange(seafoam_os::connect_local(path).await?, "localhost", token, request).await
        }
    }
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    authority: &str,
    token: Option<&str>,
    request: &Request,
) -> Sent {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // Its errors also reach the request or the body of the answer.
    tokio::spawn(connection);
    let mut head = HttpRequest::builder()
        .method(&request.method)
        .uri(&request.path)
        .header(HOST, authority)
        .header(ACCEPT, "application/json, text/event-stream");
    if let Some(token) = token {
        head = head.header(AUTHORIZATION, format!("Bearer {token}"));
    }
    let body = Full::new(request.body.clone());
    Ok(sender.send_request(head.body(body)?).await?)
}

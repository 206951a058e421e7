//! One connection to PostgreSQL. `postgres-protocol` encodes the messages and does the authentication.
//!
//! Nothing outlives a transaction: there are no named statements and no session settings. A pooler in
//! transaction mode therefore works.

use std::fmt;
use std::io;
use std::pin::Pin;
use std::task::{Context, Waker};

use bytes::BytesMut;
use fallible_iterator::FallibleIterator;
use postgres_protocol::IsNull;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::backend::{DataRowBody, ErrorResponseBody, Message};
use postgres_protocol::message::frontend;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use super::binding::server_end_point;
use super::url::{Host, Need, Options};
use crate::arbiter::net::{Rotation, Server, one_line};
use crate::system::executor::waiting_for_disk;

/// Maximum size of a message from the server. A record has a tenth of this.
const MESSAGE_BYTES: usize = 1 << 20;

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

/// A row as texts. NULL is the empty text.
pub(super) type Row = Vec<String>;

pub(super) enum Failure {
    /// The connection cannot be used any more.
    Connection(io::Error),
    /// The server has rejected a statement, with this SQLSTATE and this message.
    Statement(String, String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Connection(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connection(error) => error.fmt(f),
            Self::Statement(code, message) => write!(f, "{message} (SQLSTATE {code})"),
        }
    }
}

pub(super) struct Connection {
    stream: Box<dyn Stream>,
    input: BytesMut,
    output: BytesMut,
}

impl Connection {
    /// Connects and logs in.
    pub(super) async fn open(host: &Host, options: &Options, order: &Rotation) -> io::Result<Self> {
        let (stream, binding) = match host {
            Host::Tcp(server) => connect(server, options, order).await?,
            #[cfg(unix)]
            Host::Socket(path) => {
                (Box::new(tokio::net::UnixStream::connect(path).await?) as _, None)
            }
            #[cfg(not(unix))]
            Host::Socket(_) => return Err(io::Error::other("this system has no Unix sockets")),
        };
        let mut connection = Self { stream, input: BytesMut::new(), output: BytesMut::new() };
        let parameters = [
            ("user", &*options.user),
            ("database", &options.database),
            ("application_name", "seafoam"),
            ("client_encoding", "UTF8"),
        ];
        let more = options.options.as_deref().map(|text| ("options", text));
        frontend::startup_message(parameters.into_iter().chain(more), &mut connection.output)?;
        connection.log_in(options, binding).await?;
        while !matches!(connection.expect().await?, Message::ReadyForQuery(_)) {}
        Ok(connection)
    }

    /// `binding` identifies the server's certificate.
    async fn log_in(&mut self, options: &Options, binding: Option<Vec<u8>>) -> io::Result<()> {
        let password = options.password.as_ref().map(|it| it.as_bytes());
        let password = password.ok_or_else(|| io::Error::other("the URL has no password"));
        let request = self.expect().await?;
        let mut mechanisms = Vec::new();
        if let Message::AuthenticationSasl(body) = &request {
            mechanisms = body.mechanisms().collect()?;
        }
        let binding = binding.filter(|_| options.channel_binding != Need::Disable);
        let (mechanism, binding) = match binding {
            Some(hash) if mechanisms.contains(&SCRAM_SHA_256_PLUS) => {
                (SCRAM_SHA_256_PLUS, ChannelBinding::tls_server_end_point(hash))
            }
            _ if options.channel_binding == Need::Require => {
                return Err(io::Error::other("channel_binding is required, but not available"));
            }
            Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
            None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
        };
        if mechanisms.contains(&mechanism) {
            self.scram(mechanism, ScramSha256::new(password?, binding)).await?;
        } else if let Message::AuthenticationMd5Password(body) = &request {
            let hash = md5_hash(options.user.as_bytes(), password?, body.salt());
            frontend::password_message(hash.as_bytes(), &mut self.output)?;
        } else if matches!(request, Message::AuthenticationCleartextPassword) {
            frontend::password_message(password?, &mut self.output)?;
        } else if matches!(request, Message::AuthenticationOk) {
            return Ok(());
        } else {
            return Err(io::Error::other("the server demands another method than a password"));
        }
        matches!(self.expect().await?, Message::AuthenticationOk)
            .then_some(())
            .ok_or_else(unexpected)
    }

    async fn scram(&mut self, mechanism: &str, mut scram: ScramSha256) -> io::Result<()> {
        frontend::sasl_initial_response(mechanism, scram.message(), &mut self.output)?;
        let Message::AuthenticationSaslContinue(challenge) = self.expect().await? else {
            return Err(unexpected());
        };
        // The key derivation takes milliseconds, which the engine's thread cannot spare.
        let derive = move || scram.update(challenge.data()).map(|()| scram);
        let mut scram = waiting_for_disk(derive).await?;
        frontend::sasl_response(scram.message(), &mut self.output)?;
        let Message::AuthenticationSaslFinal(proof) = self.expect().await? else {
            return Err(unexpected());
        };
        scram.finish(proof.data())
    }

    /// Runs statements as one transaction, in one round trip. Returns the row of the last one, if any.
    pub(super) async fn run(
        &mut self,
        statements: &[(&str, &[&str])],
    ) -> Result<Option<Row>, Failure> {
        for (statement, values) in statements {
            frontend::parse("", statement, [], &mut self.output)?;
            let encode = |value: &&str, bytes: &mut BytesMut| {
                bytes.extend_from_slice(value.as_bytes());
                Ok(IsNull::No)
            };
            frontend::bind("", "", [], *values, encode, [], &mut self.output)
                .map_err(|_| io::Error::other("a parameter is too large"))?;
            frontend::execute("", 0, &mut self.output)?;
        }
        frontend::sync(&mut self.output);
        let mut result = Ok(None);
        loop {
            // After a fatal error, the server closes the connection.
            let message = self.receive().await.map_err(|error| match &result {
                Err(failure) => io::Error::other(format!("{failure}")),
                Ok(_) => error,
            })?;
            if let Message::DataRow(row) = &message {
                result = Ok(Some(texts(row)?));
            } else if let Message::ErrorResponse(error) = &message {
                result = Err(rejection(error));
            } else if matches!(message, Message::BindComplete) {
                result = Ok(None);
            } else if matches!(message, Message::ReadyForQuery(_)) {
                return result;
            }
        }
    }

    /// Like [`receive`](Self::receive), while any error of the server ends the connection.
    async fn expect(&mut self) -> io::Result<Message> {
        let message = self.receive().await?;
        if let Message::ErrorResponse(error) = &message {
            return Err(io::Error::other(rejection(error).to_string()));
        }
        Ok(message)
    }

    /// Sends what is queued, and returns the next message.
    async fn receive(&mut self) -> io::Result<Message> {
        self.stream.write_all(&std::mem::take(&mut self.output)).await?;
        self.stream.flush().await?;
        loop {
            // Check the length first, because the parser allocates as much as the header states.
            let length = self.input.get(1..).and_then(<[u8]>::first_chunk).copied();
            if length.is_some_and(|it| u32::from_be_bytes(it) as usize > MESSAGE_BYTES) {
                return Err(unexpected());
            }
            match Message::parse(&mut self.input)? {
                Some(Message::NoticeResponse(_)) => {}
                Some(message) => return Ok(message),
                None => {
                    self.input.reserve(1024);
                    if self.stream.read_buf(&mut self.input).await? == 0 {
                        return Err(io::Error::other("the server has closed the connection"));
                    }
                }
            }
        }
    }
}

impl Drop for Connection {
    /// Says goodbye if that is possible without waiting. Otherwise the server logs an error.
    fn drop(&mut self) {
        let mut message = BytesMut::new();
        frontend::terminate(&mut message);
        let _ = Pin::new(&mut self.stream)
            .poll_write(&mut Context::from_waker(Waker::noop()), &message);
    }
}

/// Returns the stream, and with TLS the data for channel binding.
async fn connect(
    server: &Server,
    options: &Options,
    order: &Rotation,
) -> io::Result<(Box<dyn Stream>, Option<Vec<u8>>)> {
    let mut stream = server.connect(order).await?;
    if options.encryption == Need::Disable || !accepts_tls(&mut stream).await? {
        return match options.encryption {
            Need::Require => Err(io::Error::other("the server has no TLS, which sslmode requires")),
            Need::Disable | Need::Prefer => Ok((Box::new(stream), None)),
        };
    }
    let stream = options.tls.connect(&server.host, stream).await?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let binding = certificate.and_then(|certificate| server_end_point(certificate));
    Ok((Box::new(stream), binding))
}

async fn accepts_tls(stream: &mut TcpStream) -> io::Result<bool> {
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    stream.write_all(&request).await?;
    match stream.read_u8().await? {
        b'S' => Ok(true),
        b'N' => Ok(false),
        _ => Err(unexpected()),
    }
}

fn texts(row: &DataRowBody) -> io::Result<Row> {
    let text = |range: Option<std::ops::Range<usize>>| {
        let bytes = range.and_then(|range| row.buffer().get(range)).unwrap_or_default();
        Ok(String::from_utf8_lossy(bytes).into_owned())
    };
    row.ranges().map(text).collect()
}

fn rejection(error: &ErrorResponseBody) -> Failure {
    let field = |kind| {
        let found = error.fields().find(|field| Ok(field.type_() == kind)).ok().flatten();
        found.map(|field| one_line(&String::from_utf8_lossy(field.value_bytes())))
    };
    Failure::Statement(field(b'C').unwrap_or_default(), field(b'M').unwrap_or_default())
}

fn unexpected() -> io::Error {
    io::Error::other("the server does not speak the protocol of PostgreSQL")
}

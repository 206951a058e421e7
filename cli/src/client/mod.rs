//! Client of a node's endpoint: JSON over HTTP, on TCP or a Unix socket.

mod address;
mod connection;
mod key_token;
mod stream;
mod target;
mod tls;

pub use address::{Address, DEFAULT, Endpoints};
pub use key_token::{KEYS_FILE_VARIABLE, KEYS_VARIABLE};
pub use seafoam::unstable::model::*;
pub use stream::EventStream;
pub use target::{
    ADDRESS_VARIABLE, AGENT_ADDRESS_VARIABLE, AGENT_TOKEN_VARIABLE, TOKEN_VARIABLE, Target,
    variable,
};
pub use tls::TLS_KEY_VARIABLE;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::{Method, Response, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use seafoam::unstable::{AdminConnector, KeySource};
use serde::de::DeserializeOwned;

use crate::outcome::{Failure, Outcome, REFUSED, UNREACHABLE, exit_of};
use crate::show::print_json;

/// Timeout of a request, in addition to the time that the node itself may take for it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum size of an answer. A full table of members with the longest tags takes about half of it.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// Bytes of a path segment or a query value that stand for themselves (RFC 3986, 2.3).
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Sends requests to one endpoint, each on a connection of its own.
#[derive(Clone)]
pub struct Client {
    pub address: Address,
    token: Option<String>,
    /// Keys from the options of the command, for a node that requires one.
    keys: Option<KeySource>,
    /// Set if TCP connections use TLS. An error is kept for the request, so that it never falls back to plain HTTP.
    tls: Option<seafoam::Result<AdminConnector>>,
}

/// A request without its connection.
pub struct Request {
    method: Method,
    path: String,
    body: Bytes,
    time_limit: Duration,
}

impl Request {
    pub fn get(path: impl Into<String>) -> Self {
        Self::new(Method::GET, path)
    }

    /// Asks for one member and its troubles.
    pub fn member(name: &str) -> Self {
        Self::get(format!("/members/{}", encoded(name)))
    }

    pub fn post(path: impl Into<String>) -> Self {
        Self::new(Method::POST, path)
    }

    pub fn delete(path: impl Into<String>) -> Self {
        Self::new(Method::DELETE, path)
    }

    pub fn new(method: Method, path: impl Into<String>) -> Self {
        Self { method, path: path.into(), body: Bytes::new(), time_limit: RESPONSE_TIMEOUT }
    }

    pub fn body(mut self, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into().into();
        self
    }

    /// Adds a parameter once for each of the values.
    pub fn query(mut self, name: &str, values: impl IntoIterator<Item = impl Display>) -> Self {
        for value in values {
            let separator = if self.path.contains('?') { '&' } else { '?' };
            self.path += &format!("{separator}{name}={}", encoded(&value.to_string()));
        }
        self
    }

    /// Sends this timeout to the node, and waits that much longer for the response.
    pub fn timeout(self, time: Duration) -> Self {
        self.query("timeout", [time.as_secs_f64()]).takes(time)
    }

    /// Waits longer for the answer, because the node itself may take this time.
    pub fn takes(mut self, time: Duration) -> Self {
        self.time_limit = RESPONSE_TIMEOUT.saturating_add(time);
        self
    }
}

/// Encodes a name for a path or a query.
pub fn encoded(text: &str) -> String {
    utf8_percent_encode(text, PLAIN).to_string()
}

impl Client {
    /// Sends a request and returns the body of the answer.
    ///
    /// # Errors
    /// `UNREACHABLE` without an answer; otherwise by the code of the error in the answer.
    pub async fn ask(&self, request: Request) -> Outcome<Bytes> {
        let time_limit = request.time_limit;
        let answer = async { self.body(self.respond(request).await?).await };
        tokio::time::timeout(time_limit, answer).await.map_err(|_| self.timed_out(time_limit))?
    }

    /// Sends a request and reads the answer as JSON.
    pub async fn read<T: DeserializeOwned>(&self, request: Request) -> Outcome<T> {
        self.parse(&self.ask(request).await?)
    }

    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Outcome<T> {
        self.read(Request::get(path)).await
    }

    /// Returns the value of each configuration key of the node.
    pub async fn config(&self) -> Outcome<BTreeMap<String, String>> {
        self.get("/config").await
    }

    /// Returns the whole member table of the node.
    pub async fn members(&self) -> Outcome<Members> {
        self.get("/members").await
    }

    /// Returns the member table once the node has the details of failing jobs, for which only `/status` waits.
    pub async fn members_with_health(&self) -> Outcome<Members> {
        let members = self.members().await?;
        if !members.is_health_pending {
            return Ok(members);
        }
        self.ask(Request::get("/status")).await?;
        self.members().await
    }

    /// Sends a request, and prints the response as it is or with `for_people`. Returns the response.
    pub async fn show<T: DeserializeOwned>(
        &self,
        request: Request,
        as_json: bool,
        for_people: impl FnOnce(&T) -> Outcome<()>,
    ) -> Outcome<T> {
        let json = self.ask(request).await?;
        let response = self.parse(&json)?;
        if as_json {
            print_json(&json)?;
        } else {
            for_people(&response)?;
        }
        Ok(response)
    }

    /// Sends a request, and prints the response unparsed as JSON, or with `for_people`.
    pub async fn print<T: DeserializeOwned>(
        &self,
        request: Request,
        as_json: bool,
        for_people: impl FnOnce(&T) -> Outcome<()>,
    ) -> Outcome<()> {
        let json = self.ask(request).await?;
        if as_json { print_json(&json) } else { for_people(&self.parse(&json)?) }
    }

    /// Reads an answer as JSON.
    pub fn parse<T: DeserializeOwned>(&self, answer: &[u8]) -> Outcome<T> {
        serde_json::from_slice(answer).map_err(|error| {
            let text = format!("{} is not the endpoint of a seafoam node: {error}", self.address);
            Failure::new(UNREACHABLE, text)
        })
    }

    /// Opens a stream of events.
    pub async fn events(&self, request: Request) -> Outcome<EventStream> {
        match tokio::time::timeout(RESPONSE_TIMEOUT, self.respond(request)).await {
            Ok(response) => Ok(EventStream::new(response?.into_body())),
            Err(_) => Err(self.timed_out(RESPONSE_TIMEOUT)),
        }
    }

    /// Sends a request, and again with a token if the node asks for a key. Returns a successful
    /// response, whose body may still be arriving.
    async fn respond(&self, request: Request) -> Outcome<Response<Incoming>> {
        let mut response = self.send(&request).await?;
        if let Some(proved) = self.with_key_token(&response).await? {
            response = proved.send(&request).await?;
        }
        self.successful(response).await
    }

    async fn send(&self, request: &Request) -> Outcome<Response<Incoming>> {
        let tls = self.tls.as_ref().filter(|_| self.uses_tls()).map(Result::as_ref).transpose();
        let tls = tls.map_err(|error| Failure::usage(error.message()))?;
        let sent = connection::send(&self.address, tls, self.token.as_deref(), request);
        sent.await.map_err(|error| match tls.and_then(|_| AdminConnector::rejection(&*error)) {
            // The node runs, so a caller must not decide without it.
            Some(cause) => {
                Failure::new(REFUSED, format!("no TLS connection with {}: {cause}", self.address))
            }
            None => unreachable(&self.address, &error),
        })
    }

    /// Returns whether requests use TLS.
    pub const fn uses_tls(&self) -> bool {
        self.tls.is_some() && matches!(self.address, Address::Tcp { .. })
    }

    /// Converts a response with an error status to a failure.
    async fn successful(&self, response: Response<Incoming>) -> Outcome<Response<Incoming>> {
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        Err(self.refused(status, &self.body(response).await?))
    }

    async fn body(&self, response: Response<Incoming>) -> Outcome<Bytes> {
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await;
        body.map(|body| body.to_bytes()).map_err(|error| {
            let what = if error.is::<LengthLimitError>() {
                format!(
                    "answers with more than {} MiB: is it a seafoam node?",
                    MAX_RESPONSE_BYTES >> 20
                )
            } else {
                format!("broke the connection: {error}")
            };
            Failure::new(UNREACHABLE, format!("{} {what}", self.address))
        })
    }

    /// Returns the failure for an error response, with advice if the cause is known.
    fn refused(&self, status: StatusCode, body: &[u8]) -> Failure {
        let Ok(Refusal { error }) = serde_json::from_slice(body) else {
            let text = format!("{} answers {status}: is it a seafoam node?", self.address);
            return Failure::new(REFUSED, text);
        };
        let advice = match (status, &self.token) {
            (StatusCode::UNAUTHORIZED, None) => "; name the file with its token in --token-file",
            (StatusCode::UNAUTHORIZED, Some(_)) => "; the token in --token-file is not the node's",
            _ if error.code == "not_found" => "; the node may be older than this command",
            _ => "",
        };
        Failure::new(exit_of(&error.code), format!("{}{advice}", error.message))
    }

    fn timed_out(&self, time_limit: Duration) -> Failure {
        let text = format!("{} did not answer within {} s", self.address, time_limit.as_secs());
        Failure::new(UNREACHABLE, text)
    }
}

fn unreachable(address: &impl Display, why: &impl Display) -> Failure {
    let text = format!(
        "no node answers at {address}: {why}\n`seafoam agent` starts one; other programs open an \
         endpoint if admin_address is set; --admin names another address"
    );
    Failure::new(UNREACHABLE, text)
}

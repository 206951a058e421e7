//! The Kubernetes API as the arbiter: one Lease for each record, with the pod's service account.
//!
//! <https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/#directly-accessing-the-rest-api>

mod lease;
mod retry_after;

use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::{Duration, SystemTime};

use http_body_util::{BodyExt, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use seafoam_os::sync::Mutex;
use seafoam_proto::hash::checksum;
use tokio::time::Instant;
use zeroize::Zeroizing;

use super::net::{Rotation, Server, one_line, parameters};
use super::tls::{TlsOptions, Verification};
use super::{Record, RecordWrite, Snapshot, Store, StoreFuture};
use crate::host::waiting_for_disk;
use crate::logins::{Backoff, LoginCheck, Purpose, is_rejection};
use lease::Metadata;
use retry_after::Pauses;

/// The directory with the files `token`, `ca.crt` and `namespace`.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
/// Time after which the token is read again. The kubelet replaces it two minutes before it expires, or
/// earlier.
const TOKEN_AGE: Duration = Duration::from_secs(30);
/// Time for which a rejection is retried like an outage, so that a short one ends no lease. An API server rejects
/// valid tokens while it cannot look them up, and it blocks no client for failures.
const REJECTION_GRACE: Duration = Duration::from_secs(10);
/// Maximum size of a response. The annotations of an object have at most 256 KiB.
const RESPONSE_BYTES: usize = 1 << 20;
const FORM: &str = "it takes kubernetes, or kubernetes://HOST:PORT?namespace=NAME&account=DIRECTORY, \
    in which each part is optional";

type Failure = Box<dyn Error + Send + Sync>;

pub(super) struct Kubernetes {
    pub(super) server: Server,
    addresses: Rotation,
    account: String,
    /// `None` for that of the service account.
    namespace: Option<String>,
    prefix: String,
    credentials: Mutex<Option<Credentials>>,
    pauses: Pauses,
    rejected_token: Backoff,
    rejected_certificate: Backoff,
    login_check: LoginCheck,
    /// Whether the server only validates the writes.
    is_dry_run: bool,
    /// The last version of each record that the server has sent, with the metadata of its Lease.
    seen: Mutex<BTreeMap<String, (String, Metadata)>>,
    idle: Mutex<Vec<Connection>>,
}

#[derive(Clone)]
struct Credentials {
    authorization: HeaderValue,
    namespace: String,
    read_at: Instant,
}

struct Connection {
    sender: SendRequest<String>,
    /// Does the input and output. It is polled only during a request.
    driver: Pin<Box<dyn Future<Output = hyper::Result<()>> + Send>>,
}

impl Kubernetes {
    pub(super) fn new(text: &str, cluster: &str) -> Result<Self, String> {
        let rest = text.split_once("://").map_or("", |(_, rest)| rest);
        let (host, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (mut account, mut namespace) = (ACCOUNT.to_owned(), None);
        for (name, value) in parameters(query).ok_or(FORM)? {
            match name {
                "account" => account = value,
                "namespace" if is_label(&value) => namespace = Some(value),
                _ => return Err(FORM.to_owned()),
            }
        }
        let server = match host.trim_end_matches('/') {
            "" => own_server().ok_or(
                "`kubernetes` works in a pod, but the environment variable KUBERNETES_SERVICE_HOST is \
                 not set",
            )?,
            host => Server::parse(host, 443).ok_or(FORM)?,
        };
        Ok(Self {
            server,
            addresses: Rotation::default(),
            account,
            namespace,
            prefix: lease::prefix_of(cluster),
            credentials: Mutex::default(),
            pauses: Pauses::default(),
            rejected_token: Backoff::with_grace(REJECTION_GRACE),
            rejected_certificate: Backoff::with_grace(REJECTION_GRACE),
            login_check: LoginCheck::default(),
            is_dry_run: false,
            seen: Mutex::default(),
            idle: Mutex::default(),
        })
    }

    /// Returns the token and the namespace, from the files of the service account if they are due.
    async fn credentials(&self) -> Result<Credentials, Failure> {
        let known = self.credentials.lock().clone();
        if let Some(known) = known.filter(|known| known.read_at.elapsed() < TOKEN_AGE) {
            return Ok(known);
        }
        let (account, namespace) = (self.account.clone(), self.namespace.clone());
        let (token, namespace) = waiting_for_disk(move || {
            let token = Zeroizing::new(read(&account, "token")?);
            Ok((token, namespace.map_or_else(|| read(&account, "namespace"), Ok)?))
        })
        .await?;
        if !is_label(&namespace) {
            return Err(format!("{}/namespace does not name a namespace", self.account).into());
        }
        let mut authorization = HeaderValue::try_from(format!("Bearer {}", *token))?;
        authorization.set_sensitive(true);
        let credentials = Credentials { authorization, namespace, read_at: Instant::now() };
        Ok(self.credentials.lock().insert(credentials).clone())
    }

    /// Opens a TLS connection to the API server, unless a rejected certificate has caused a backoff.
    async fn connect(&self, purpose: Purpose) -> io::Result<Connection> {
        let roots = Some(format!("{}/ca.crt", self.account));
        let tls = TlsOptions {
            verification: Verification::IssuerAndName,
            roots,
            ..TlsOptions::default()
        };
        let (backoff, files) = (&self.rejected_certificate, tls.version_of_files().await?);
        backoff.admit(Instant::now(), files, purpose)?;
        let stream = tls.connect(&self.server, &self.addresses).await.inspect_err(|error| {
            if is_rejection(&error.to_string()) {
                backoff.on_rejection(Instant::now(), files, error);
            }
        })?;
        backoff.on_success();
        self.login_check.on_success(Instant::now());
        let (sender, driver) =
            http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        Ok(Connection { sender, driver: Box::pin(driver) })
    }

    /// Sends a request about the Lease of a record. Fails without sending while a pause or a rejected token
    /// forbids that.
    async fn call(
        &self,
        method: Method,
        name: &str,
        body: String,
    ) -> Result<Response<Vec<u8>>, Failure> {
        self.pauses.check(name)?;
        let path =
            if method == Method::POST { String::new() } else { format!("/{}{name}", self.prefix) };
        let query = if self.is_dry_run { "?dryRun=All" } else { "" };
        let Credentials { authorization, namespace, .. } = self.credentials().await?;
        let token = checksum(authorization.as_bytes());
        if let Err(error) = self.rejected_token.admit(Instant::now(), token, Purpose::Request) {
            *self.credentials.lock() = None; // the next request reads the file, which may change
            return Err(error.into());
        }
        let request = Request::builder()
            .method(method)
            .uri(format!("/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases{path}{query}"))
            .header(header::HOST, self.server.to_string())
            .header(header::USER_AGENT, concat!("seafoam/", env!("CARGO_PKG_VERSION")))
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::AUTHORIZATION, authorization)
            .body(body)?;
        let response = self.send(request).await?;
        if response.status() == StatusCode::UNAUTHORIZED {
            *self.credentials.lock() = None;
            self.rejected_token.on_rejection(Instant::now(), token, &rejection(&response));
        } else {
            self.rejected_token.on_success();
        }
        self.pauses.note(name, &response)?;
        Ok(response)
    }

    /// Sends a request on an idle connection, or on a new one if that fails. The retry is safe because each write is
    /// conditional.
    async fn send(&self, request: Request<String>) -> Result<Response<Vec<u8>>, Failure> {
        let idle = self.idle.lock().pop();
        let exchanged = match idle {
            Some(connection) => connection.exchange(request.clone()).await.ok(),
            None => None,
        };
        let (response, connection) = match exchanged {
            Some(exchanged) => exchanged,
            None => self.connect(Purpose::Request).await?.exchange(request).await?,
        };
        // After a server error, the connection is dropped: behind a load balancer, a new one may
        // reach a healthy server.
        self.idle.lock().extend(connection.filter(|_| !response.status().is_server_error()));
        Ok(response)
    }

    /// Reads a record, with the server's clock from the header `Date`.
    async fn get(&self, name: &str) -> Result<Snapshot, Failure> {
        let response = self.call(Method::GET, name, String::new()).await?;
        let record = match response.status() {
            StatusCode::NOT_FOUND => None,
            StatusCode::OK => Some(self.record_in(name, &response)?),
            _ => return Err(rejection(&response)),
        };
        let date = text_of(&response, &header::DATE).ok_or("the response has no header Date")?;
        let clock = httpdate::parse_http_date(date)?.duration_since(SystemTime::UNIX_EPOCH)?;
        let mut snapshot = Snapshot::new(record, clock, Duration::from_secs(1));
        // A Lease that is copied to another namespace or cluster gets another uid.
        let version = snapshot.record.as_ref().and_then(|record| record.version.split_once('/'));
        snapshot.store_id = version.map_or(0, |(uid, _)| checksum(uid.as_bytes()));
        Ok(snapshot)
    }

    /// Tries each kind of request that a node makes, and changes nothing.
    pub(super) async fn check(mut self) -> Result<(), String> {
        self.is_dry_run = true;
        self.try_requests("leader").await.map_err(|failure| self.explain(&failure))
    }

    async fn try_requests(&self, name: &str) -> Result<(), Failure> {
        self.get(name).await?;
        // The server checks the permission before it finds that the Lease exists, or has another version.
        for (method, version) in [(Method::POST, ""), (Method::PUT, "1")] {
            let prefix = &self.prefix;
            let body = format!(
                r#"{{"metadata":{{"name":"{prefix}{name}","resourceVersion":"{version}"}}}}"#
            );
            let response = self.call(method, name, body).await?;
            if !response.status().is_success() && response.status() != StatusCode::CONFLICT {
                return Err(rejection(&response));
            }
        }
        Ok(())
    }

    /// Creates or replaces a Lease. Returns its new version, or `None` after a conflict.
    async fn swap(&self, name: &str, write: &RecordWrite) -> Result<Option<String>, Failure> {
        let (method, metadata) = match &write.expected {
            Some(version) => (Method::PUT, self.metadata_of(name, version).await?),
            None => (Method::POST, Some(Metadata::default())),
        };
        let Some(metadata) = metadata else { return Ok(None) };
        let body = lease::encode(&format!("{}{name}", self.prefix), write, metadata);
        let response = self.call(method, name, body).await?;
        match response.status() {
            StatusCode::CONFLICT => Ok(None),
            // The Lease was deleted, so it no longer has the expected version.
            StatusCode::NOT_FOUND if write.expected.is_some() => Ok(None),
            status if status.is_success() => Ok(Some(self.record_in(name, &response)?.version)),
            _ => Err(rejection(&response)),
        }
    }

    /// Returns the record in a response, and remembers its metadata for the next write.
    fn record_in(&self, name: &str, response: &Response<Vec<u8>>) -> Result<Record, Failure> {
        let (record, metadata) =
            lease::decode(response.body()).ok_or("the response is no Lease")?;
        self.seen.lock().insert(name.to_owned(), (record.version.clone(), metadata));
        Ok(record)
    }

    /// Returns the metadata of a version of a record, or `None` if that version was replaced.
    async fn metadata_of(&self, name: &str, version: &str) -> Result<Option<Metadata>, Failure> {
        let remembered = || {
            let (seen, metadata) = self.seen.lock().get(name).cloned()?;
            (seen == version).then_some(metadata)
        };
        if let Some(metadata) = remembered() {
            return Ok(Some(metadata));
        }
        self.get(name).await?;
        Ok(remembered())
    }

    fn explain(&self, failure: &Failure) -> String {
        format!("Kubernetes at {}: {failure}", self.server)
    }
}

impl Connection {
    /// Returns the response, and the connection unless it has ended.
    async fn exchange(
        self,
        request: Request<String>,
    ) -> Result<(Response<Vec<u8>>, Option<Self>), Failure> {
        let Self { mut sender, driver } = self;
        let mut driver = Some(driver);
        let response = {
            let mut exchange = pin!(async {
                sender.ready().await?;
                let (head, body) = sender.send_request(request).await?.into_parts();
                let body = Limited::new(body, RESPONSE_BYTES).collect().await?.to_bytes();
                Ok::<_, Failure>(Response::from_parts(head, body.to_vec()))
            });
            // Dropping a driver that has ended fails the request, unless its response is complete.
            std::future::poll_fn(|context| -> Poll<_> {
                driver.take_if(|driver| driver.as_mut().poll(context).is_ready());
                exchange.as_mut().poll(context)
            })
            .await?
        };
        Ok((response, driver.map(|driver| Self { sender, driver })))
    }
}

impl Store for Kubernetes {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(async move { self.get(name).await.map_err(|failure| self.explain(&failure)) })
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        Box::pin(
            async move { self.swap(name, write).await.map_err(|failure| self.explain(&failure)) },
        )
    }

    fn close_idle(&self) {
        self.idle.lock().clear();
    }

    fn login_failure(&self) -> Option<String> {
        self.login_check.failure(Instant::now())
    }

    /// Each request shows whether the token is valid, but only a new connection checks the certificate.
    fn maintain(&self, _: Duration, has_failed: bool, _: bool) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            if !has_failed
                && let Some(error) = self.login_check.run(false, self.connect(Purpose::Check)).await
            {
                let is_rejected = self.rejected_certificate.is_rejected();
                self.login_check.on_failure(
                    Instant::now(),
                    self.explain(&error.into()),
                    is_rejected,
                );
            }
            Ok(())
        })
    }
}

/// Returns the address of the API server that the kubelet passes to each container.
fn own_server() -> Option<Server> {
    let port = std::env::var("KUBERNETES_SERVICE_PORT").ok().and_then(|port| port.parse().ok());
    Server::parse(&std::env::var("KUBERNETES_SERVICE_HOST").ok()?, port.unwrap_or(443))
}

fn is_label(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

fn read(account: &str, name: &str) -> std::io::Result<String> {
    let text = std::fs::read_to_string(format!("{account}/{name}")).map_err(|error| {
        let hint = "the pod needs automountServiceAccountToken";
        std::io::Error::other(format!("{account}/{name}: {error}; {hint}"))
    })?;
    Ok(Zeroizing::new(text).trim_start_matches('\u{feff}').trim().to_owned())
}

fn text_of<'a>(response: &'a Response<Vec<u8>>, name: &header::HeaderName) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

fn rejection(response: &Response<Vec<u8>>) -> Failure {
    let message = lease::message_of(response.body()).map(|text| format!(": {}", one_line(&text)));
    let is_quota = message.as_ref().is_some_and(|text| text.contains("exceeded quota"));
    let hint = match response.status() {
        StatusCode::FORBIDDEN if !is_quota => {
            ". The service account needs get, create and update on leases"
        }
        _ => "",
    };
    format!("{}{}{hint}", response.status(), message.unwrap_or_default()).into()
}

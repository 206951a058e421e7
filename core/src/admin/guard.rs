//! Decides who may send requests.
//!
//! A browser sends requests of any web page to loopback addresses, also under a name of the attacker
//! that resolves to one (DNS rebinding). The checks of `Host` and `Origin` reject both.
//!
//! A proxy may replace `Host`, as nginx does by default. `Origin` then differs from it, and a request
//! needs other proof that it comes from the endpoint's own page.

use std::net::IpAddr;
use std::sync::Arc;

use hyper::header::{AUTHORIZATION, HOST, HeaderName, ORIGIN, WWW_AUTHENTICATE};
use hyper::{Request, StatusCode, Version};
use seafoam_os::{Owner, SocketOwners, SocketQuery};
use seafoam_proto::secure::KeyList;

use super::answer::Failure;
use super::client::Client;
use super::key_access::{PublicSettings, Realm};
use super::routes::Route;
use super::source::Member;
use super::token::Token;
use crate::api::endpoint::Address;
use crate::certificates::Certificates;
use crate::sync::Mutex;
use crate::{Error, Result, Settings};

/// Set by browsers, but only for HTTPS and loopback, where DNS rebinding does not work.
const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// Set by the live page. A page of another origin needs permission for it (CORS), and gets none.
const REQUESTED_WITH: HeaderName = HeaderName::from_static("x-requested-with");

/// Why a client may use a route.
pub(super) enum Access {
    /// The identity in its certificate is in `tls_admins`.
    Admin(Arc<str>),
    /// It has the token for the metrics.
    Monitoring,
    /// It has the admin token, or the endpoint asks for none. Its key may still have to be checked.
    Usual,
}

/// The checks of one endpoint.
#[derive(Default)]
pub(super) struct Guard {
    token: Option<Arc<Token>>,
    metrics_token: Option<Arc<Token>>,
    pub(super) certificates: Option<Arc<Certificates>>,
    /// Whether other hosts can connect. Each client then needs a token or a certificate.
    is_exposed: bool,
    /// Whether clients on other hosts must use TLS. A node that still has a key accepts what it did before.
    requires_tls: bool,
    /// Whether `Host` must name this machine. Not needed with a token, which a browser of another
    /// site does not have.
    local_hosts_only: bool,
    /// Set if clients need a token that is derived from a key.
    realm: Option<Realm>,
    /// Set if only the user of this process and root are admitted.
    owners: Option<Mutex<SocketOwners>>,
}

impl Guard {
    /// Returns the checks for the configured address and token.
    ///
    /// # Errors
    /// `invalid_config` if the file of the token cannot be read, or if the token is too short.
    pub(super) fn new(
        settings: &Settings,
        certificates: Option<Arc<Certificates>>,
    ) -> Result<Self> {
        let read =
            |setting, path: Option<&str>| path.map(|path| Token::read(setting, path)).transpose();
        let token = read("admin_token_file", settings.admin_token_file.as_deref())?;
        let metrics_token = read("metrics_token_file", settings.metrics_token_file.as_deref())?;
        if token
            .as_ref()
            .zip(metrics_token.as_ref())
            .is_some_and(|(one, other)| one.value() == other.value())
        {
            return Err(Error::invalid(
                "metrics_token_file and admin_token_file have the same token, so the monitoring system could \
                 change the cluster: create another one with `openssl rand -hex 32`",
            ));
        }
        let address = settings.admin_address.as_deref().and_then(Address::parse);
        let is_exposed = address.is_some_and(|address| !address.is_local());
        let local_hosts_only =
            token.is_none() && !is_exposed && matches!(address, Some(Address::Tcp(_)));
        let requires_tls = settings.has_only_certificate();
        Ok(Self {
            token,
            metrics_token,
            certificates,
            is_exposed,
            requires_tls,
            local_hosts_only,
            realm: None,
            owners: None,
        })
    }

    pub(super) fn tokens(&self) -> Vec<Arc<Token>> {
        self.token.iter().chain(&self.metrics_token).cloned().collect()
    }

    /// Returns whether every user of the machine can send all requests.
    pub(super) const fn is_open(&self) -> bool {
        self.local_hosts_only && self.realm.is_none() && self.owners.is_none()
    }

    /// Returns whether a client needs a token to use the live page.
    pub(super) const fn needs_token(&self) -> bool {
        self.token.is_some() || self.realm.is_some()
    }

    /// Returns a token that the endpoint accepts while the node has these keys, or `None` if it asks for none.
    pub(super) fn accepted_token(&self, keys: &KeyList) -> Option<String> {
        match &self.token {
            Some(token) => Some(String::from_utf8_lossy(&token.value()).into_owned()),
            None => Some(self.realm.as_ref()?.token_of(keys.0.first()?).to_string()),
        }
    }

    /// Makes [`check_key`](Self::check_key) require a token for this realm.
    pub(super) fn require_key(&mut self, realm: Realm) {
        self.realm = Some(realm);
    }

    /// Makes [`user_refusal`](Self::user_refusal) reject other users.
    pub(super) fn require_own_user(&mut self, owners: SocketOwners) {
        self.owners = Some(Mutex::new(owners));
    }

    /// Returns why the user of a client is not admitted. Root is, because it can read this process's
    /// memory anyway, and forwards ports for `kubectl port-forward` and similar tools.
    pub(super) fn user_refusal(&self, client: SocketQuery) -> Option<String> {
        let who = match self.owners.as_ref()?.lock().find(client) {
            Ok(Owner::Same) => return None,
            Ok(Owner::Other(user)) if user.is_root() => return None,
            Ok(Owner::Other(user)) => format!("this request is from {user}"),
            Ok(Owner::Nobody) => "no process of this machine owns the client's socket".to_owned(),
            Ok(Owner::Hidden) => "no process of that user owns the client's socket".to_owned(),
            Err(error) => format!("the user of the client is unknown ({error})"),
        };
        Some(format!(
            "without a key, this endpoint admits only the user of its node, but {who}: run the \
             client as that user, or give the node admin_token_file, a key, or insecure = true"
        ))
    }

    /// Returns the checks of an endpoint on loopback without a token.
    pub(super) fn of_this_machine() -> Self {
        Self { local_hosts_only: true, ..Self::default() }
    }

    /// Rejects requests that a browser sends for another site.
    pub(super) fn check<B>(&self, request: &Request<B>) -> Result<(), Failure> {
        let forbidden = |why: String| Failure::new(StatusCode::FORBIDDEN, "forbidden", why);
        let host = text(request, &HOST);
        match host {
            _ if !self.local_hosts_only => {}
            Some(host) if !is_local(host) => {
                return Err(forbidden(format!(
                    "the header `Host: {host}` does not name this machine: use localhost or a \
                     loopback address, or set admin_token_file, which allows any name"
                )));
            }
            None if request.version() > Version::HTTP_10 => {
                return Err(Failure::bad_request("the header `Host` is missing"));
            }
            Some(_) | None => {}
        }
        // Without `Origin`, there is no web page to compare with `Host`.
        let (Some(origin), host) = (text(request, &ORIGIN), host.unwrap_or_default()) else {
            return Ok(());
        };
        // The files of the page are public, and a browser loads its scripts with `Origin`.
        let is_public = request.uri().path().starts_with("/page/");
        if is_public || is_origin_of(origin, host) || self.is_own_page(request) {
            return Ok(());
        }
        Err(forbidden(format!(
            "requests of the web page {origin} are not accepted for `Host: {host}`; behind a proxy, \
             set admin_token_file, or use localhost and let the proxy keep the header (nginx: \
             `proxy_set_header Host $http_host;`)"
        )))
    }

    /// Returns whether a request comes from the live page, behind a proxy that replaces `Host`.
    fn is_own_page<B>(&self, request: &Request<B>) -> bool {
        match text(request, &FETCH_SITE) {
            Some(site) => site == "same-origin",
            // After DNS rebinding, another site can set this header too, but it has no token.
            None => self.token.is_some() && request.headers().contains_key(REQUESTED_WITH),
        }
    }

    /// Returns the identity of a client whose certificate makes it an administrator.
    pub(super) fn admin<'a>(&self, client: &'a Client) -> Option<&'a Arc<str>> {
        let certificates = self.certificates.as_ref()?;
        client.identity().filter(|identity| certificates.is_admin(identity))
    }

    /// Rejects a request from another host that could have used TLS.
    pub(super) fn check_transport(&self, client: &Client) -> Result<(), Failure> {
        if self.requires_tls { client.check_encrypted() } else { Ok(()) }
    }

    /// Rejects a request that lacks the certificate, the token or the user for its route.
    pub(super) fn admit<B>(
        &self,
        client: &Client,
        route: &Route,
        request: &Request<B>,
    ) -> Result<Access, Failure> {
        let forbidden = |why: &str| Err(Failure::new(StatusCode::FORBIDDEN, "forbidden", why));
        let is_metrics = route.path == "/metrics";
        let mut tokens = bearer(request).zip(self.metrics_token.as_ref()).into_iter();
        // This comes first, so that a scraper gains nothing from its user or from the certificate of its host.
        if !route.open && tokens.any(|(given, token)| is_equal(given.as_bytes(), &token.value())) {
            let why = "the token of metrics_token_file opens only GET /metrics";
            return if is_metrics { Ok(Access::Monitoring) } else { forbidden(why) };
        }
        if let Some(identity) = self.admin(client) {
            return Ok(Access::Admin(Arc::clone(identity)));
        }
        if route.open {
            return Ok(Access::Usual);
        }
        match (self.check_token(request), client.identity()) {
            (Err(_), Some(identity)) if bearer(request).is_none() => {
                return forbidden(&format!(
                    "{identity} is not in tls_admins, and the request has no token"
                ));
            }
            (checked, _) => checked?,
        }
        // A monitoring system usually runs as a user of its own. It gets the metrics without names.
        client
            .refusal
            .as_ref()
            .filter(|_| !is_metrics)
            .map_or(Ok(Access::Usual), |why| forbidden(why))
    }

    /// Names what an admitted client has proved, for the log.
    pub(super) fn proof<'a>(&self, access: &'a Access) -> &'a str {
        if let Access::Admin(identity) = access {
            identity
        } else if self.token.is_some() {
            "a holder of the admin token"
        } else if self.realm.is_some() {
            "a holder of a cluster key"
        } else if self.is_open() {
            "any local user"
        } else {
            "the node's user or root"
        }
    }

    /// Returns whether a request only asks for the realm, as each client with a key does first.
    pub(super) fn asks_for_realm<B>(&self, request: &Request<B>) -> bool {
        self.realm.is_some() && bearer(request).is_none() && self.check(request).is_ok()
    }

    /// Returns whether the endpoint has a token, and the request has it too.
    pub(super) fn has_token<B>(&self, request: &Request<B>) -> bool {
        self.token.is_some() && self.check_token(request).is_ok()
    }

    /// Rejects requests without the admin token, if there is one or other hosts can connect.
    pub(super) fn check_token<B>(&self, request: &Request<B>) -> Result<(), Failure> {
        let Some(token) = &self.token else {
            let why = "this node has no admin_token_file, so it admits only the certificates in tls_admins, and \
                       the token of metrics_token_file for GET /metrics";
            return if self.is_exposed { Err(unauthorized(why)) } else { Ok(()) };
        };
        match bearer(request) {
            Some(given) if is_equal(given.as_bytes(), &token.value()) => Ok(()),
            Some(_) => Err(unauthorized("the token is wrong")),
            None => Err(unauthorized("send the token as `Authorization: Bearer TOKEN`")),
        }
    }

    /// Rejects requests without the token for one of the member's present keys, if the endpoint requires one.
    pub(super) fn check_key<B>(
        &self,
        request: &Request<B>,
        member: &dyn Member,
    ) -> Result<(), Failure> {
        let Some(realm) = &self.realm else { return Ok(()) };
        let settings = member.settings()?;
        let is_token = |given: &str| {
            let mut tokens = settings.keys.0.iter().map(|key| realm.token_of(key));
            tokens.any(|token| is_equal(given.as_bytes(), token.as_bytes()))
        };
        let why = match bearer(request) {
            Some(given) if is_token(given) => return Ok(()),
            Some(_) => {
                "the token is wrong, or the node has restarted or retired its key: `seafoam keys token` \
                 prints a new one, and `seafoam page` opens the live page with it"
            }
            None => {
                "this request needs a key of the cluster: give the command `seafoam` the node's \
                 SEAFOAM_KEYS or SEAFOAM_KEYS_FILE. Other clients send the token that `seafoam keys token` \
                 prints as `Authorization: Bearer TOKEN`, and `seafoam page` opens the live page"
            }
        };
        Err(unauthorized(why)
            .with_header(WWW_AUTHENTICATE, &realm.challenge())
            .with_header(PublicSettings::HEADER, &PublicSettings::render(&settings)?))
    }
}

/// Returns the token in the header `Authorization`.
fn bearer<B>(request: &Request<B>) -> Option<&str> {
    let (scheme, given) = text(request, &AUTHORIZATION)?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(given.trim())
}

/// Rejects a request with several headers `Host` (RFC 9112, 3.2).
pub(super) fn check_one_host<B>(request: &Request<B>) -> Result<(), Failure> {
    match request.headers().get_all(HOST).iter().count() {
        0 | 1 => Ok(()),
        count => {
            Err(Failure::bad_request(format!("the request has {count} headers `Host`: send one")))
        }
    }
}

/// Returns whether a page of `host` has this origin. A proxy in front of the endpoint may use TLS.
fn is_origin_of(origin: &str, host: &str) -> bool {
    let page = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
    page == Some(host)
}

fn unauthorized(why: &str) -> Failure {
    Failure::new(StatusCode::UNAUTHORIZED, "unauthorized", why)
        .with_header(WWW_AUTHENTICATE, "Bearer")
}

/// Returns the value of a header. One that is not ASCII becomes `?`, so that it still counts as
/// present.
fn text<'a, B>(request: &'a Request<B>, name: &HeaderName) -> Option<&'a str> {
    request.headers().get(name).map(|value| value.to_str().unwrap_or("?"))
}

/// Returns whether the value of a header `Host` is `localhost` or a loopback address.
fn is_local(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    let ip = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or(name);
    name.eq_ignore_ascii_case("localhost")
        || ip.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

/// Compares two texts in a time that depends on their lengths only.
fn is_equal(one: &[u8], other: &[u8]) -> bool {
    ctutils::CtEq::ct_eq(one, other).to_bool()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::{Guard, Token, is_local};

    fn request(headers: &[(&str, &str)]) -> Request<()> {
        let mut builder = Request::builder();
        for (name, value) in headers {
            builder = builder.header(*name, *value);
        }
        builder.body(()).expect("a request")
    }

    #[test]
    fn only_names_of_this_machine_are_local() {
        for host in
            ["localhost", "LOCALHOST:7373", "127.0.0.1:80", "127.9.9.9", "[::1]:7373", "[::1]"]
        {
            assert!(is_local(host), "{host}");
        }
        for host in [
            "",
            "example.com",
            "127.0.0.1.example.com",
            "localhost.example.com:80",
            "10.0.0.1",
            "[::2]:1",
        ] {
            assert!(!is_local(host), "{host}");
        }
    }

    #[test]
    fn requests_of_other_sites_are_rejected() {
        let guard = Guard::of_this_machine();
        let accepted = |headers: &[(&str, &str)]| guard.check(&request(headers)).is_ok();
        assert!(accepted(&[("host", "localhost:1")]));
        assert!(accepted(&[("host", "localhost:1"), ("origin", "http://localhost:1")]));
        assert!(accepted(&[("host", "localhost:1"), ("origin", "https://localhost:1")]));
        assert!(!accepted(&[("host", "localhost:1"), ("origin", "http://localhost:2")]));
        assert!(!accepted(&[("host", "localhost:1"), ("origin", "https://example.com")]));
        assert!(!accepted(&[("host", "localhost:1"), ("origin", "null")]));
        assert!(!accepted(&[("host", "example.com"), ("origin", "http://example.com")]));
        assert!(!accepted(&[]));
    }

    #[test]
    fn only_the_own_page_passes_a_proxy_that_replaces_the_host() {
        let accepted = |token: Option<&[u8]>, more: &[(&str, &str)]| {
            let token = token.map(Token::fixed);
            let guard = Guard { local_hosts_only: token.is_none(), token, ..Guard::default() };
            let proxied = [("host", "127.0.0.1:1"), ("origin", "http://ops.example")];
            guard.check(&request(&[&proxied, more].concat())).is_ok()
        };
        let (token, marked) = (Some(&b"0123456789abcdef"[..]), ("x-requested-with", "seafoam"));
        assert!(accepted(None, &[("sec-fetch-site", "same-origin")]));
        assert!(accepted(token, &[marked]));
        assert!(!accepted(None, &[marked]));
        assert!(!accepted(token, &[("authorization", "Bearer 0123456789abcdef")]));
        assert!(!accepted(token, &[marked, ("sec-fetch-site", "same-site")]));
    }

    #[test]
    fn the_token_must_be_right() {
        let token = Some(Token::fixed(b"0123456789abcdef"));
        let guard = Guard { token, ..Guard::default() };
        let accepted = |headers: &[(&str, &str)]| guard.check_token(&request(headers)).is_ok();
        assert!(accepted(&[("authorization", "Bearer 0123456789abcdef")]));
        assert!(accepted(&[("authorization", "bearer  0123456789abcdef")]));
        assert!(!accepted(&[("authorization", "Bearer 0123456789abcdeF")]));
        assert!(!accepted(&[("authorization", "Basic 0123456789abcdef")]));
        assert!(!accepted(&[]));
    }
}

//! Tokens with which a client proves that it can read a key of the cluster.
//!
//! A response with status 401 names a realm: the address of the endpoint, and a random number that it
//! drew at start. The token is derived from a key and that realm. A client checks that the realm has
//! the address to which it connected, so another process that occupies the port learns no token that
//! is valid anywhere else, or after a restart.
//!
//! A client without a token gets the probes, the ids of the keys, the metrics with pseudonyms instead of names,
//! and the [`PublicSettings`].

use std::collections::BTreeMap;
use std::net::SocketAddr;

use base64ct::{Base64UrlUnpadded, Encoding};
use hyper::Method;
use hyper::header::HeaderName;
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use seafoam_proto::secure::{Key, KeyList};
use zeroize::Zeroizing;

use super::routes::Route;
use crate::{Error, ErrorCode, Result, Settings};

/// The scope of the tokens of one endpoint.
#[derive(Clone, Debug)]
pub struct Realm {
    address: SocketAddr,
    random: u128,
}

impl Realm {
    pub(super) fn new(address: SocketAddr) -> Result<Self> {
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(|error| {
            let text = format!("the system provides no random bytes for the endpoint: {error}");
            Error::internal(text)
        })?;
        Ok(Self { address, random: u128::from_le_bytes(random) })
    }

    /// Parses the header `WWW-Authenticate`. Returns `None` if the endpoint asks for another token.
    #[must_use]
    pub fn of_challenge(header: &str) -> Option<Self> {
        let realm = header.strip_prefix("Bearer realm=\"")?.strip_suffix('"')?;
        let (address, random) = realm.split_once(' ')?;
        Some(Self {
            address: address.parse().ok()?,
            random: u128::from_str_radix(random, 16).ok()?,
        })
    }

    /// Returns the header `WWW-Authenticate`.
    pub(super) fn challenge(&self) -> String {
        format!("Bearer realm=\"{}\"", self.name())
    }

    /// Returns the address on which the endpoint listens.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the token for the first key in `source` that has one of the `ids`.
    ///
    /// # Errors
    /// `bad_key` if there is no such key, and the errors of `keys` and `keys_file`.
    pub fn token(&self, source: &KeySource, ids: &[&str]) -> Result<Zeroizing<String>> {
        let (keys, place) = match source {
            KeySource::List(keys) => (keys.clone(), "`keys`"),
            KeySource::File(path) => (crate::runtime::read_keys(path)?, &**path),
        };
        let key = keys.0.iter().find(|key| ids.contains(&&*key.id().to_string()));
        key.map(|key| self.token_of(key)).ok_or_else(|| {
            let text =
                format!("{place} has none of the node's keys, whose ids are {}", ids.join(", "));
            Error::new(ErrorCode::BadKey, text)
        })
    }

    /// Derives the token of this realm from a key.
    pub(super) fn token_of(&self, key: &Key) -> Zeroizing<String> {
        let secret = key.derive(&format!("seafoam admin 1 {}", self.name()));
        Zeroizing::new(Base64UrlUnpadded::encode_string(&*secret))
    }

    fn name(&self) -> String {
        format!("{} {:032x}", self.address, self.random)
    }
}

/// Where a client finds its keys.
#[derive(Clone)]
pub enum KeySource {
    /// The value of `keys`.
    List(KeyList),
    /// The value of `keys_file`. The file is read only when a token is needed.
    File(String),
}

impl KeySource {
    /// Parses a value of `keys`.
    ///
    /// # Errors
    /// `bad_key` if a key is malformed.
    pub fn parse(keys: &str) -> Result<Self> {
        KeyList::parse(keys).map(Self::List)
    }
}

/// The settings that a node sends with its challenge. A client needs them before it has a token: to find the key,
/// and to tell the node of an unrelated cluster from one that it must not bypass.
pub struct PublicSettings;

impl PublicSettings {
    /// The header, whose value has the form of a URL's query.
    pub const HEADER: HeaderName = HeaderName::from_static("seafoam-settings");
    const NAMES: [&str; 3] = ["cluster_name", "listen_ip", "keys_file"];

    pub(super) fn render(settings: &Settings) -> Result<String> {
        let pair = |name| {
            Ok(format!("{name}={}", utf8_percent_encode(&settings.get(name)?, NON_ALPHANUMERIC)))
        };
        Ok(Self::NAMES.into_iter().map(pair).collect::<Result<Vec<_>>>()?.join("&"))
    }

    /// Returns the values in the header, as `GET /config` has them.
    #[must_use]
    pub fn parse(header: &str) -> BTreeMap<String, String> {
        let pairs = header.split('&').filter_map(|pair| pair.split_once('='));
        let decoded = |value| percent_decode_str(value).decode_utf8_lossy().into_owned();
        pairs.map(|(name, value)| (name.to_owned(), decoded(value))).collect()
    }
}

/// Returns whether a client needs a key for a route. It selects its key by the ids in `/keys`, which each
/// packet also has in plain text.
pub(super) fn needs_key(route: &Route) -> bool {
    let is_public = route.method == Method::GET && matches!(route.path, "/metrics" | "/keys");
    !route.open && !is_public
}

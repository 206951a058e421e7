//! Proves to a node with keys that this user can read one of them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hyper::body::Incoming;
use hyper::header::WWW_AUTHENTICATE;
use hyper::{Response, StatusCode};
use seafoam::Settings;
use seafoam::unstable::{KeySource, PublicSettings, Realm};

use super::{Address, Client, Key, RESPONSE_TIMEOUT, Request, tls, variable};
use crate::outcome::{Failure, NO, Outcome, REFUSED, UNREACHABLE};

/// Variable with the keys of the cluster.
pub const KEYS_VARIABLE: &str = "SEAFOAM_KEYS";
/// Variable that names the file with the keys of the cluster.
pub const KEYS_FILE_VARIABLE: &str = "SEAFOAM_KEYS_FILE";

impl Client {
    /// Prefers the keys and the certificates of a configuration, if it has any.
    pub fn use_keys(&mut self, settings: &Settings) {
        let list = Some(settings.keys.clone()).filter(|keys| !keys.0.is_empty());
        self.keys = list.map(KeySource::List).or(settings.keys_file.clone().map(KeySource::File));
        self.tls = tls::of_settings(settings).or(self.tls.take());
    }

    /// Returns a token that other clients can send.
    pub async fn key_token(&self) -> Outcome<String> {
        self.prove_key().await?.and_then(|client| client.token).ok_or_else(|| {
            let text = format!(
                "{} asks for no such token: it has no key, or it has an admin_token_file or a \
                 Unix socket",
                self.address
            );
            Failure::new(NO, text)
        })
    }

    /// Returns the node's settings. If this user lacks its key, returns only `cluster_name`, `listen_ip` and
    /// `keys_file`, so that a caller does not mistake such a node for none.
    pub async fn visible_config(&self) -> Outcome<BTreeMap<String, String>> {
        let failure = match self.config().await {
            Err(failure) if failure.exit != UNREACHABLE => failure,
            outcome => return outcome,
        };
        let request = Request::get("/config");
        let response = self.in_time(self.send(&request)).await?;
        public_settings(&response).ok_or(failure)
    }

    /// Returns the address and the token with which the endpoint admits this user, for a browser.
    pub async fn admission(&self) -> Outcome<(Address, Option<String>)> {
        let admitted = async {
            let request = Request::get("/tags");
            let response = self.send(&request).await?;
            let client = self.with_key_token(&response).await?.unwrap_or_else(|| self.clone());
            client.successful(client.send(&request).await?).await?;
            Ok((client.address, client.token))
        };
        self.in_time(admitted).await
    }

    async fn in_time<T>(&self, step: impl Future<Output = Outcome<T>>) -> Outcome<T> {
        let outcome = tokio::time::timeout(RESPONSE_TIMEOUT, step).await;
        outcome.map_err(|_| self.timed_out(RESPONSE_TIMEOUT))?
    }

    /// Returns a client that sends the token for a key, or `None` if the endpoint asks for none.
    async fn prove_key(&self) -> Outcome<Option<Self>> {
        let anonymous = Self { token: None, ..self.clone() };
        let proved = async {
            let response = anonymous.send(&Request::get("/tags")).await?;
            anonymous.with_key_token(&response).await
        };
        self.in_time(proved).await
    }

    /// Returns the client with which to retry a request, if its response asks for a key.
    pub(super) async fn with_key_token(
        &self,
        response: &Response<Incoming>,
    ) -> Outcome<Option<Self>> {
        let challenge =
            response.headers().get(WWW_AUTHENTICATE).and_then(|value| value.to_str().ok());
        let realm = challenge.and_then(Realm::of_challenge);
        let Some(realm) = realm.filter(|_| response.status() == StatusCode::UNAUTHORIZED) else {
            return Ok(None);
        };
        let rejected = |why: &str| {
            let text = format!("{} requires a key of the cluster, but {why}", self.address);
            Failure::new(REFUSED, text)
        };
        let node = realm.address();
        // The token is valid for the address in the challenge. Another process could relay the
        // challenge of a node to obtain its token, so only that address may get it.
        if response.extensions().get::<SocketAddr>() != Some(&node) {
            return Err(rejected(&format!(
                "the node listens on {node}. Through a tunnel or a proxy, run `seafoam keys token` \
                 on the node's machine, and pass the token with --token-file"
            )));
        }
        let remedy = format!(
            "Set {KEYS_VARIABLE} or {KEYS_FILE_VARIABLE} as for the node, or run this command as a user who \
             can read the node's keys_file. Under `seafoam lead` or `seafoam once`, add --pass-keys"
        );
        let source = self.key_source(response)?.ok_or_else(|| {
            rejected(&format!("neither {KEYS_VARIABLE} nor {KEYS_FILE_VARIABLE} is set. {remedy}"))
        })?;
        // The ids of the keys need no token.
        let listed = self.successful(self.send(&Request::get("/keys")).await?).await?;
        let keys: Vec<Key> = self.parse(&self.body(listed).await?)?;
        let ids: Vec<_> = keys.iter().map(|key| &*key.id).collect();
        let token = realm
            .token(&source, &ids)
            .map_err(|error| rejected(&format!("{}. {remedy}", error.message())))?;
        // A host name could resolve to another process next time.
        let address = Address::Tcp { host: node.ip().to_string(), port: node.port() };
        Ok(Some(Self {
            address,
            token: Some(token.to_string()),
            keys: None,
            tls: self.tls.clone(),
        }))
    }

    /// Returns the keys of the options or of the environment, or else the node's own `keys_file`.
    fn key_source(&self, challenge: &Response<Incoming>) -> Outcome<Option<KeySource>> {
        if let Some(keys) = &self.keys {
            return Ok(Some(keys.clone()));
        }
        if let Some(keys) = variable(KEYS_VARIABLE) {
            let wrong = |error: seafoam::Error| format!("{KEYS_VARIABLE}: {}", error.message());
            return KeySource::parse(&keys).map(Some).map_err(|error| Failure::usage(wrong(error)));
        }
        if let Some(path) = variable(KEYS_FILE_VARIABLE) {
            return Ok(Some(KeySource::File(path)));
        }
        let path = public_settings(challenge).and_then(|mut settings| settings.remove("keys_file"));
        let path = path.filter(|path| !path.is_empty());
        // The path is one on the node's machine.
        Ok(path.filter(|_| self.address.is_here()).map(KeySource::File))
    }
}

/// Returns the settings that come with a challenge.
fn public_settings(response: &Response<Incoming>) -> Option<BTreeMap<String, String>> {
    Some(PublicSettings::parse(response.headers().get(PublicSettings::HEADER)?.to_str().ok()?))
}

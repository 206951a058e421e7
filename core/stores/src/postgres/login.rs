//! The start of a session. `postgres-protocol` does the cryptography.

use std::io;

use fallible_iterator::FallibleIterator;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;

use super::connection::{Connection, rejection, unexpected};
use super::url::{Method, Need, Options};
use crate::host::waiting_for_disk;

/// The SQLSTATE if `pg_hba.conf` does not admit a connection.
const INVALID_AUTHORIZATION: &str = "28000";

/// The password, or why there is none. The reason matters only if the server asks for one.
pub(super) type Password<'a> = Result<&'a str, &'a io::Error>;

/// A failed login, by what another attempt could change.
pub(super) enum LoginFailure {
    /// The TLS handshake has failed.
    Handshake(io::Error),
    /// The server has completed the handshake, but does not admit this login with TLS. No password was sent.
    TlsNotAdmitted(io::Error),
    Password(io::Error),
    /// The settings of this node cannot satisfy the server, or forbid what it offers.
    Mismatch(io::Error),
    Other(io::Error),
}

impl From<io::Error> for LoginFailure {
    fn from(error: io::Error) -> Self {
        Self::Other(error)
    }
}

impl From<LoginFailure> for io::Error {
    fn from(failure: LoginFailure) -> Self {
        let (LoginFailure::Handshake(error)
        | LoginFailure::TlsNotAdmitted(error)
        | LoginFailure::Password(error)
        | LoginFailure::Mismatch(error)
        | LoginFailure::Other(error)) = failure;
        error
    }
}

pub(super) fn mismatch(text: &str) -> LoginFailure {
    LoginFailure::Mismatch(io::Error::other(text.to_owned()))
}

pub(super) struct Login<'a> {
    pub(super) connection: &'a mut Connection,
    pub(super) options: &'a Options,
    pub(super) password: Password<'a>,
    pub(super) is_encrypted: bool,
    /// The hash of the server's certificate.
    pub(super) binding: Option<Vec<u8>>,
}

impl Login<'_> {
    pub(super) async fn run(mut self) -> Result<(), LoginFailure> {
        let request = self.start().await?;
        self.authenticate(&request).await?;
        loop {
            let message = self.receive(LoginFailure::Other).await?;
            if let Message::BackendKeyData(key) = &message {
                self.connection.server_process = key.process_id();
            } else if matches!(message, Message::ReadyForQuery(_)) {
                return Ok(());
            }
        }
    }

    /// Returns the server's request for authentication.
    async fn start(&mut self) -> Result<Message, LoginFailure> {
        let destination = &self.options.destination;
        let parameters = [
            ("user", &*destination.user),
            ("database", &destination.database),
            ("application_name", "seafoam"),
            ("client_encoding", "UTF8"),
        ];
        let more = destination.options.as_deref().map(|text| ("options", text));
        frontend::startup_message(parameters.into_iter().chain(more), &mut self.connection.output)?;
        let message = self.connection.receive().await?;
        let Message::ErrorResponse(response) = &message else { return Ok(message) };
        let failure = rejection(response);
        let error = io::Error::other(failure.to_string());
        let is_excluded = failure.has_code(INVALID_AUTHORIZATION);
        // `pg_hba.conf` may admit the same login without TLS.
        Err(if is_excluded && self.is_encrypted {
            LoginFailure::TlsNotAdmitted(error)
        } else {
            error.into()
        })
    }

    async fn authenticate(&mut self, request: &Message) -> Result<(), LoginFailure> {
        let mut mechanisms = Vec::new();
        if let Message::AuthenticationSasl(body) = request {
            mechanisms = body.mechanisms().collect()?;
        }
        let need = self.options.protection.channel_binding;
        let (mechanism, binding) = match self.binding.take().filter(|_| need != Need::Disable) {
            Some(hash) if mechanisms.contains(&SCRAM_SHA_256_PLUS) => {
                (SCRAM_SHA_256_PLUS, ChannelBinding::tls_server_end_point(hash))
            }
            _ if need == Need::Require => {
                Err(mismatch("channel_binding is required, but not available"))?
            }
            // This tells the server that the client could bind, so it detects a removed offer.
            Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
            None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
        };
        let password = self.password.map(str::as_bytes);
        let password = password.map_err(|why| mismatch(&why.to_string()));
        if mechanisms.contains(&mechanism) {
            self.check_accepted(Method::Scram)?;
            self.scram(mechanism, ScramSha256::new(password?, binding)).await?;
        } else if let Message::AuthenticationMd5Password(body) = request {
            self.check_accepted(Method::Md5)?;
            let hash = md5_hash(self.options.destination.user.as_bytes(), password?, body.salt());
            frontend::password_message(hash.as_bytes(), &mut self.connection.output)?;
        } else if matches!(request, Message::AuthenticationCleartextPassword) {
            self.check_accepted(Method::Password)?;
            frontend::password_message(password?, &mut self.connection.output)?;
        } else if matches!(request, Message::AuthenticationOk) {
            return self.check_accepted(Method::None);
        } else {
            Err(mismatch("the server demands another method than a password"))?;
        }
        let verdict = self.receive(LoginFailure::Password).await?;
        if matches!(verdict, Message::AuthenticationOk) { Ok(()) } else { Err(unexpected().into()) }
    }

    fn check_accepted(&self, method: Method) -> Result<(), LoginFailure> {
        if self.options.protection.methods.contains(&method) {
            return Ok(());
        }
        let word = method.word();
        Err(mismatch(&format!("the server's method is `{word}`, which require_auth excludes")))
    }

    async fn scram(&mut self, mechanism: &str, mut scram: ScramSha256) -> Result<(), LoginFailure> {
        frontend::sasl_initial_response(mechanism, scram.message(), &mut self.connection.output)?;
        let response = self.receive(LoginFailure::Other).await?;
        let Message::AuthenticationSaslContinue(challenge) = response else {
            return Err(unexpected().into());
        };
        // The key derivation takes milliseconds, which the engine's thread cannot spare.
        let derive = move || scram.update(challenge.data()).map(|()| scram);
        let mut scram = waiting_for_disk(derive).await?;
        frontend::sasl_response(scram.message(), &mut self.connection.output)?;
        let response = self.receive(LoginFailure::Password).await?;
        let Message::AuthenticationSaslFinal(proof) = response else {
            return Err(unexpected().into());
        };
        Ok(scram.finish(proof.data())?)
    }

    /// Returns the next message. An error of the server becomes a failure of this `kind`.
    async fn receive(
        &mut self,
        kind: fn(io::Error) -> LoginFailure,
    ) -> Result<Message, LoginFailure> {
        let message = self.connection.receive().await?;
        if let Message::ErrorResponse(error) = &message {
            return Err(kind(io::Error::other(rejection(error).to_string())));
        }
        Ok(message)
    }
}

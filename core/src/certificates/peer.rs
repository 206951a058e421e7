//! The other end of one TLS connection: verifies its certificate in the handshake, and again while the connection lasts.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::{fmt, io};

use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{NoServerSessionStorage, ParsedCertificate};
use rustls::sign::SingleCertAndKey;
use rustls::version::TLS13;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName,
    Error, OtherError, PeerIncompatible, ServerConfig, SignatureScheme,
};
use tokio::sync::Notify;

use super::trust::{ALGORITHMS, Side, Trust, Verified, is_listed};
use crate::sync::Mutex;

/// What the other end is expected to be.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Member,
    /// A client of the admin endpoint. It can send a token instead of a certificate, so each request is checked.
    Client,
    /// The admin endpoint of a member. Without a list of members, its certificate must have the host's name.
    Endpoint,
}

struct Presented {
    chain: Vec<CertificateDer<'static>>,
    side: Side,
    identity: Arc<str>,
}

pub(crate) struct Peer {
    role: Role,
    /// The trust of the last check, and its result.
    checked: Mutex<(Arc<Trust>, Option<Verified>)>,
    presented: OnceLock<Presented>,
    has_lapsed: AtomicBool,
    lapse: Notify,
}

impl Peer {
    pub(super) fn new(role: Role, trust: Arc<Trust>) -> Self {
        Self {
            role,
            checked: Mutex::new((trust, None)),
            presented: OnceLock::new(),
            has_lapsed: AtomicBool::new(false),
            lapse: Notify::new(),
        }
    }

    /// Returns the identity in the certificate. The peer has proved it only when the handshake is complete.
    pub(crate) fn identity(&self) -> Option<&Arc<str>> {
        self.presented.get().map(|presented| &presented.identity)
    }

    pub(crate) fn has_lapsed(&self) -> bool {
        self.has_lapsed.load(Ordering::Acquire)
    }

    /// Waits until a certificate is no longer accepted. Never ends without one.
    pub(crate) async fn lapse_of(peer: Option<&Self>) {
        let Some(peer) = peer else { return std::future::pending().await };
        let notified = peer.lapse.notified();
        if !peer.has_lapsed() {
            notified.await;
        }
    }

    /// Checks the certificate again, and returns true the first time that it fails.
    pub(super) fn lapses(&self, trust: &Arc<Trust>, now: UnixTime) -> bool {
        let (before, verified) = &mut *self.checked.lock();
        let before = std::mem::replace(before, Arc::clone(trust));
        let Some(Presented { chain, side, identity }) = self.presented.get() else { return false };
        if !Arc::ptr_eq(&before, trust) && verified.is_some() {
            // An open event stream makes no further request that could be rejected.
            let is_demoted = self.role == Role::Client
                && is_listed(&before.admins, identity)
                && !is_listed(&trust.admins, identity);
            *verified = self.verify(trust, chain, *side, now).ok().filter(|_| !is_demoted);
        }
        verified.take_if(|verified| verified.has_expired(now));
        let is_new = verified.is_none() && !self.has_lapsed.swap(true, Ordering::AcqRel);
        if is_new {
            self.lapse.notify_waiters();
        }
        is_new
    }

    fn verify(
        &self,
        trust: &Trust,
        chain: &[CertificateDer<'_>],
        side: Side,
        now: UnixTime,
    ) -> Result<Verified, String> {
        let verified = trust.authorities.verify(chain, side, now)?;
        if self.role == Role::Member || (self.role == Role::Endpoint && !trust.members.is_empty()) {
            trust.check_member(&verified.identity)?;
        }
        Ok(verified)
    }

    fn accept(
        &self,
        first: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        side: Side,
        now: UnixTime,
    ) -> Result<(), Error> {
        let chain: Vec<_> =
            [first].into_iter().chain(others).map(|each| each.clone().into_owned()).collect();
        let (trust, result) = &mut *self.checked.lock();
        let verified = self.verify(trust, &chain, side, now).map_err(rejection)?;
        let presented = Presented { chain, side, identity: Arc::clone(&verified.identity) };
        // The first identity would otherwise stand for a second connection too.
        self.presented
            .set(presented)
            .map_err(|_| Error::General("a verifier serves one connection".to_owned()))?;
        *result = Some(verified);
        Ok(())
    }

    /// Neither end resumes a session, because that would skip the verification.
    pub(crate) fn client_config(
        self: &Arc<Self>,
        provider: Arc<CryptoProvider>,
        own: Option<Arc<SingleCertAndKey>>,
    ) -> Result<ClientConfig, Error> {
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(self.clone());
        let mut config = match own {
            Some(own) => builder.with_client_cert_resolver(own),
            None => builder.with_no_client_auth(),
        };
        config.resumption = Resumption::disabled();
        Ok(config)
    }

    pub(crate) fn server_config(
        self: &Arc<Self>,
        provider: Arc<CryptoProvider>,
        own: Arc<SingleCertAndKey>,
    ) -> Result<ServerConfig, Error> {
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(self.clone())
            .with_cert_resolver(own);
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }
}

impl fmt::Debug for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Peer").field(&self.role).field(&self.identity()).finish()
    }
}

fn rejection(cause: String) -> Error {
    CertificateError::Other(OtherError(Arc::new(io::Error::other(cause)))).into()
}

/// Returns the cause of a TLS error, if it is a certificate of either end.
pub(crate) fn explain(error: &io::Error) -> Option<String> {
    let error: &Error = error.get_ref()?.downcast_ref()?;
    Some(if let Error::InvalidCertificate(CertificateError::Other(cause)) = error {
        format!("its certificate {cause}")
    } else if *error == Error::NoCertificatesPresented {
        "it has no certificate".to_owned()
    } else if *error == Error::AlertReceived(AlertDescription::CertificateRequired) {
        "it requires a certificate: set tls_cert_file".to_owned()
    } else if *error == Error::AlertReceived(AlertDescription::CertificateUnknown) {
        "it rejects the certificate in tls_cert_file, and its log has the reason".to_owned()
    } else {
        return None;
    })
}

/// The methods that the verifiers of clients and of servers have in common.
macro_rules! verify_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            _: &[u8],
            _: &CertificateDer<'_>,
            _: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            Err(PeerIncompatible::Tls12NotOfferedOrEnabled.into())
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            crypto::verify_tls13_signature(message, certificate, signature, &ALGORITHMS)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            ALGORITHMS.supported_schemes()
        }
    };
}

impl ServerCertVerifier for Peer {
    fn verify_server_cert(
        &self,
        first: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.accept(first, others, Side::Server, now)?;
        // Any service with a certificate of the authority could otherwise collect a token.
        if self.checked.lock().0.members.is_empty() {
            rustls::client::verify_server_name(&ParsedCertificate::try_from(first)?, host)
                .map_err(|_| {
                    let (identity, host) = (self.identity().map_or("", |it| it), host.to_str());
                    rejection(format!(
                        "of {identity} is not for {host}: set tls_members (SEAFOAM_TLS_MEMBERS)"
                    ))
                })?;
        }
        Ok(ServerCertVerified::assertion())
    }

    verify_signatures!();
}

impl ClientCertVerifier for Peer {
    fn client_auth_mandatory(&self) -> bool {
        self.role != Role::Client
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        first: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.accept(first, others, Side::Client, now).map(|()| ClientCertVerified::assertion())
    }

    verify_signatures!();
}

//! The verifier of rustls, with the exceptions that PostgreSQL's clients make.

use std::io;
use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{WebPkiServerVerifier, verify_server_name};
use tokio_rustls::rustls::crypto::{self, CryptoProvider, WebPkiSupportedAlgorithms};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use super::certificate::{Certificate, date_of_list};
use super::{TlsOptions, Verification, is_valid_now, pem_or_der};

#[derive(Debug)]
pub(super) struct Verifier {
    options: TlsOptions,
    trusted: Vec<CertificateDer<'static>>,
    /// The trusted certificates in which a chain must not end.
    intermediates: Vec<CertificateDer<'static>>,
    /// Checks a chain, and then the name. `None` if no trusted certificate is valid.
    standard: Option<Arc<WebPkiServerVerifier>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Reads the files that the options name.
    pub(super) fn new(options: &TlsOptions, provider: &Arc<CryptoProvider>) -> io::Result<Self> {
        let trusted = options.trusted()?;
        // Unlike OpenSSL, rustls checks neither the dates of a trusted certificate nor anything above it,
        // although its issuer in the same file may have expired, or revoked it.
        let checks_issuers = options.revocations.is_some()
            || (options.roots.is_some() && !trusted.iter().all(is_valid_now));
        let (intermediates, anchors): (Vec<_>, Vec<_>) = (trusted.iter().cloned())
            .partition(|certificate| checks_issuers && has_issuer_in(certificate, &trusted));
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(anchors.into_iter().filter(is_valid_now));
        let mut standard = None;
        if !roots.is_empty() {
            let mut builder =
                WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider));
            if let Some(path) = &options.revocations {
                let mut lists: Vec<CertificateRevocationListDer<'_>> =
                    pem_or_der(path, "revocation lists")?;
                // rustls reads only the first list of each issuer, so that must be the newest.
                lists.sort_by_key(|list| date_of_list(list));
                lists.reverse();
                builder = builder.with_crls(lists).enforce_revocation_expiration();
            }
            standard = Some(builder.build().map_err(|error| {
                io::Error::other(format!("sslcrl takes revocation lists of version 2: {error}"))
            })?);
        }
        let algorithms = provider.signature_verification_algorithms;
        Ok(Self { options: options.clone(), trusted, intermediates, standard, algorithms })
    }

    /// Checks that the server's certificate is trusted, or has a valid chain to a trusted one.
    fn check_issuer(
        &self,
        server: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = Certificate::parse(server).ok_or(CertificateError::BadEncoding);
        // OpenSSL marks a self-signed certificate as an authority, which a chain must not end in.
        if self.trusted.contains(server) && self.options.revocations.is_none() {
            parsed?.check_validity(now)?;
            return Ok(());
        }
        if parsed.is_ok_and(|parsed| parsed.is_version_1) {
            return Err(Error::General(
                "the issuer of a certificate of X.509 version 1 cannot be checked: issue it with a \
                 subjectAltName, or add the certificate itself to the trusted ones"
                    .to_owned(),
            ));
        }
        let standard = self.standard.as_ref().ok_or_else(|| {
            Error::General("each trusted certificate has expired, or is invalid".to_owned())
        })?;
        let intermediates = [intermediates, &self.intermediates].concat();
        // The standard verifier checks the name last. The caller does that, if the options demand
        // it.
        match standard.verify_server_cert(server, &intermediates, name, &[], now) {
            Ok(_)
            | Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { .. })) => {
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Returns whether the common name may identify the server. rustls applies the name constraints
    /// of an authority only to alternative names, so any constraint rules the common name out.
    fn accepts_common_name(&self, intermediates: &[CertificateDer<'_>]) -> bool {
        self.options.accepts_common_name
            && intermediates.iter().chain(&self.trusted).all(|authority| {
                Certificate::parse(authority).is_some_and(|parsed| !parsed.has_name_constraints())
            })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        server: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.options.verification >= Verification::Issuer {
            self.check_issuer(server, intermediates, name, now)?;
        }
        if self.options.verification == Verification::IssuerAndName
            && !(has_common_name(server, name) && self.accepts_common_name(intermediates))
        {
            verify_server_name(&ParsedCertificate::try_from(server)?, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    /// Verifies with the public key alone, so that certificates of X.509 version 1 work. rustls has
    /// no such function for this version of TLS.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(server)?;
        let key = webpki::RawPublicKeyEntity::try_from(&key)
            .map_err(|_| CertificateError::BadEncoding)?;
        let schemes =
            self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        for algorithm in schemes.flat_map(|(_, algorithms)| *algorithms) {
            if key.verify_signature(*algorithm, message, signature.signature()).is_ok() {
                return Ok(HandshakeSignatureValid::assertion());
            }
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(server)?;
        crypto::verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn has_issuer_in(certificate: &[u8], all: &[CertificateDer<'_>]) -> bool {
    let Some(parsed) = Certificate::parse(certificate) else { return false };
    all.iter()
        .filter_map(|other| Certificate::parse(other))
        .any(|other| parsed.is_issued_by(&other))
}

/// Returns the key of a certificate, even if rustls rejects that, as for X.509 version 1.
fn public_key(server: &CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'static>, Error> {
    match ParsedCertificate::try_from(server) {
        Ok(parsed) => Ok(parsed.subject_public_key_info()),
        Err(error) => {
            Certificate::parse(server).and_then(|parsed| parsed.public_key()).ok_or(error)
        }
    }
}

/// Returns whether the common name matches the host. As in libpq, `*` stands for the first label of
/// a host name.
fn has_common_name(server: &CertificateDer<'_>, host: &ServerName<'_>) -> bool {
    let is_ip_address = matches!(host, ServerName::IpAddress(_));
    let name = Certificate::parse(server).and_then(|parsed| parsed.common_name(is_ip_address));
    let host = host.to_str();
    name.is_some_and(|name| match (name.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, own))) if !is_ip_address => domain.eq_ignore_ascii_case(own),
        _ => name.eq_ignore_ascii_case(&host),
    })
}

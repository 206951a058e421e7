//! TLS for the connections to a store, by rustls.

use std::io;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{self, WebPkiSupportedAlgorithms};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    self, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};

use crate::system::executor::waiting_for_disk;

/// What is checked of the server's certificate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Verification {
    /// The connection is encrypted, but the server can be anybody.
    #[default]
    Nothing,
    Issuer,
    IssuerAndName,
}

/// The files are read for each connection, because certificates are renewed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct TlsOptions {
    pub(super) verification: Verification,
    /// PEM file with the trusted certificates, or `None` for those of the system.
    pub(super) roots: Option<String>,
    /// PEM files with the client's certificate and its key.
    pub(super) client: Option<(String, String)>,
}

impl TlsOptions {
    pub(super) async fn connect(
        &self,
        host: &str,
        stream: TcpStream,
    ) -> io::Result<TlsStream<TcpStream>> {
        let options = self.clone();
        let config = waiting_for_disk(move || options.load()).await?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        TlsConnector::from(Arc::new(config)).connect(name, stream).await
    }

    fn load(&self) -> io::Result<ClientConfig> {
        let trusted = match &self.roots {
            _ if self.verification == Verification::Nothing => Vec::new(),
            Some(path) => certificates(path)?,
            None => system_roots()?,
        };
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        // The provider with post-quantum algorithms is a second large library, which needs CMake.
        #[allow(deprecated)]
        let provider = Arc::new(crypto::ring::default_provider());
        let algorithms = provider.signature_verification_algorithms;
        let verifier = Verifier { verification: self.verification, trusted, roots, algorithms };
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(io::Error::other)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let Some((chain, key)) = &self.client else { return Ok(builder.with_no_client_auth()) };
        // The parser's error can quote a line of the file.
        let key = PrivateKeyDer::from_pem_slice(&zeroize::Zeroizing::new(read(key)?))
            .map_err(|_| io::Error::other(format!("{key} has no unencrypted key in PEM format")))?;
        builder.with_client_auth_cert(certificates(chain)?, key).map_err(io::Error::other)
    }
}

/// Reads a file without its byte-order mark.
fn read(path: &str) -> io::Result<Vec<u8>> {
    let bytes = std::fs::read(path);
    let mut bytes = bytes.map_err(|error| io::Error::other(format!("{path}: {error}")))?;
    if bytes.starts_with("\u{feff}".as_bytes()) {
        bytes.drain(..3);
    }
    Ok(bytes)
}

fn certificates(path: &str) -> io::Result<Vec<CertificateDer<'static>>> {
    let all = CertificateDer::pem_slice_iter(&read(path)?).collect::<Result<Vec<_>, _>>();
    let all = all.ok().filter(|all| !all.is_empty());
    all.ok_or_else(|| io::Error::other(format!("{path} has no certificates in PEM format")))
}

#[cfg(all(feature = "postgres", not(target_os = "macos")))]
fn system_roots() -> io::Result<Vec<CertificateDer<'static>>> {
    Some(rustls_native_certs::load_native_certs().certs).filter(|all| !all.is_empty()).ok_or_else(
        || {
            io::Error::other(
                "the system has no root certificates: install them, or set sslrootcert",
            )
        },
    )
}

#[cfg(not(all(feature = "postgres", not(target_os = "macos"))))]
fn system_roots() -> io::Result<Vec<CertificateDer<'static>>> {
    certificates(std::env::var("SSL_CERT_FILE").as_deref().unwrap_or("/etc/ssl/cert.pem"))
}

/// Applies those checks of rustls that the options ask for.
#[derive(Debug)]
struct Verifier {
    verification: Verification,
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        server: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(server)?;
        // OpenSSL marks a self-signed certificate as an authority, which a chain must not end in.
        if self.verification >= Verification::Issuer && !self.trusted.contains(server) {
            let all = self.algorithms.all;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &self.roots,
                intermediates,
                now,
                all,
            )?;
        }
        if self.verification == Verification::IssuerAndName {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls12_signature(message, server, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        server: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        crypto::verify_tls13_signature(message, server, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

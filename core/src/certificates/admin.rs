//! TLS at both ends of the admin endpoint.

use std::io;
use std::sync::Arc;

use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::ServerName;
use rustls::sign::SingleCertAndKey;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::{TlsAcceptor, TlsConnector, client, server};

use super::files;
use super::node::Certificates;
use super::peer::{Peer, Role, explain};
use super::trust::Trust;
use crate::{Error, Result};

/// All algorithms of `ring`, because the clients are other programs.
fn provider() -> Arc<CryptoProvider> {
    #[allow(deprecated)] // see `ALGORITHMS`
    Arc::new(crypto::ring::default_provider())
}

fn explained(error: io::Error) -> io::Error {
    explain(&error).map_or(error, |cause| io::Error::new(io::ErrorKind::PermissionDenied, cause))
}

/// Makes the handshake with a client. Fails with `PermissionDenied` if either end rejects a certificate.
pub(crate) async fn accept_admin<S: AsyncRead + AsyncWrite + Unpin>(
    certificates: &Certificates,
    stream: S,
) -> io::Result<(server::TlsStream<S>, Arc<Peer>)> {
    let peer = certificates.expect(Role::Client);
    let config =
        peer.server_config(provider(), certificates.resolver()).map_err(io::Error::other)?;
    let stream = TlsAcceptor::from(Arc::new(config)).accept(stream).await.map_err(explained)?;
    Ok((stream, peer))
}

/// Opens TLS connections to the admin endpoints of a cluster.
#[derive(Clone, Debug)]
pub struct AdminConnector {
    trust: Arc<Trust>,
    own: Option<Arc<SingleCertAndKey>>,
}

impl AdminConnector {
    /// Reads the files. `own` names those of the client's certificate and key. An endpoint must have an identity that
    /// `members` admits, or else, if that is empty, the name of its host.
    ///
    /// # Errors
    /// `invalid_config` with the file and the cause.
    pub fn new(authorities: &str, members: &[String], own: Option<(&str, &str)>) -> Result<Self> {
        let read = || {
            let authorities = Arc::new(files::authorities(authorities)?);
            let members = files::patterns("tls_members", members)?;
            let pair =
                own.map(|(chain, key)| files::with_key(files::chain(chain)?, key)).transpose()?;
            let trust = Arc::new(Trust { authorities, members, admins: Vec::new() });
            Ok::<_, String>(Self { trust, own: pair.map(|pair| Arc::new(pair.into())) })
        };
        read().map_err(Error::invalid)
    }

    /// Returns the cause of a failed request, if it is a certificate. In TLS 1.3, the rejection of a client's
    /// certificate arrives only after its handshake.
    #[must_use]
    pub fn rejection(error: &(dyn std::error::Error + 'static)) -> Option<String> {
        let causes = std::iter::successors(Some(error), |error| error.source());
        causes.filter_map(|cause| cause.downcast_ref::<io::Error>()).find_map(|cause| {
            let is_explained = cause.kind() == io::ErrorKind::PermissionDenied;
            explain(cause).or_else(|| is_explained.then(|| cause.to_string()))
        })
    }

    /// Makes the handshake on a connection to `host`.
    ///
    /// # Errors
    /// Those of the connection, and the reason why the certificate of the endpoint is rejected.
    pub async fn connect<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: S,
    ) -> io::Result<client::TlsStream<S>> {
        let peer = Arc::new(Peer::new(Role::Endpoint, Arc::clone(&self.trust)));
        let config = peer.client_config(provider(), self.own.clone()).map_err(io::Error::other)?;
        let host = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        TlsConnector::from(Arc::new(config)).connect(host, stream).await.map_err(explained)
    }
}

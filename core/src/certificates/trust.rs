//! Which certificates a node accepts: those of a trusted authority whose identity is on a list.

use std::sync::{Arc, LazyLock};
use std::time::{Duration, UNIX_EPOCH};

use ring::digest::{SHA256, digest};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage, VerifiedPath};

use crate::api::identity::{admits, is_identity, is_uri};
use crate::limits::IDENTITY_BYTES;

/// Interval between two readings of the files, and between two checks of the open connections.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
    // The provider with post-quantum algorithms is a second large library, which needs CMake.
    #[allow(deprecated)]
    crypto::ring::default_provider().signature_verification_algorithms
});

/// The side of a TLS connection on which a certificate is presented.
#[derive(Clone, Copy, Debug)]
pub(super) enum Side {
    Client,
    Server,
}

/// What a valid certificate proves.
#[derive(Clone, Debug)]
pub(super) struct Verified {
    pub(super) identity: Arc<str>,
    /// The earliest expiry on the path to the authority.
    pub(super) expiry: UnixTime,
    /// The place of the authority in [`Authorities`].
    authority: usize,
}

impl Verified {
    /// A certificate that expires before the next check counts as expired, so that no connection outlasts it.
    pub(super) fn has_expired(&self, now: UnixTime) -> bool {
        self.expiry.as_secs() <= now.as_secs() + CHECK_INTERVAL.as_secs()
    }
}

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Authorities {
    anchors: Vec<TrustAnchor<'static>>,
    /// webpki ignores the expiry of an anchor. It is unknown for X.509 version 1.
    expiries: Vec<Option<UnixTime>>,
}

impl Authorities {
    pub(super) fn new(all: &[CertificateDer<'_>]) -> Result<Self, String> {
        let mut all: Vec<_> = all.iter().enumerate().collect();
        // The first authority that fits is used, and a renewed one has the same key as its predecessor.
        all.sort_by_key(|(_, each)| std::cmp::Reverse(expiry_of(each).unwrap_or(never())));
        let anchor = |&(index, each): &(usize, &CertificateDer<'_>)| {
            let anchor = webpki::anchor_from_trusted_cert(each);
            let malformed = |error| format!("certificate {} is malformed ({error})", index + 1);
            anchor.map(|anchor| anchor.to_owned()).map_err(malformed)
        };
        Ok(Self {
            anchors: all.iter().map(anchor).collect::<Result<_, _>>()?,
            expiries: all.iter().map(|(_, each)| expiry_of(each)).collect(),
        })
    }

    /// Returns a hash of each authority's public key. That of `own` is first, because a reader may take only some.
    pub(super) fn ids(&self, own: Option<&Verified>) -> Vec<u16> {
        let id = |anchor: &TrustAnchor<'_>| {
            let hash = digest(&SHA256, &anchor.subject_public_key_info);
            u16::from_le_bytes(hash.as_ref().first_chunk().copied().unwrap_or_default())
        };
        let first = own.and_then(|own| self.anchors.get(own.authority)).map(id);
        let mut ids: Vec<_> = self.anchors.iter().map(id).collect();
        ids.sort_unstable_by_key(|id| (Some(*id) != first, *id));
        ids.dedup();
        ids
    }

    /// Verifies a certificate, which its intermediate ones follow. An error continues "the certificate".
    pub(super) fn verify(
        &self,
        chain: &[CertificateDer<'_>],
        side: Side,
        now: UnixTime,
    ) -> Result<Verified, String> {
        let (first, intermediates) = chain.split_first().ok_or("is missing")?;
        let certificate = EndEntityCert::try_from(first).map_err(|error| describe(&error))?;
        let identity = identity_of(&certificate)?;
        let place = |path: &VerifiedPath<'_>| {
            self.anchors.iter().position(|anchor| std::ptr::eq(anchor, path.anchor()))
        };
        // The search continues after this error, and can find a renewed certificate of the same authority.
        let check_anchor = |path: &VerifiedPath<'_>| match place(path)
            .and_then(|at| self.expiries[at])
        {
            Some(not_after) if not_after < now => Err(Error::CertExpired { time: now, not_after }),
            Some(_) | None => Ok(()),
        };
        let usage = match side {
            Side::Client => KeyUsage::client_auth(),
            Side::Server => KeyUsage::server_auth(),
        };
        let rejected = |error: Error| format!("of {identity} {}", describe(&error));
        let path = certificate
            .verify_for_usage(
                ALGORITHMS.all,
                &self.anchors,
                intermediates,
                now,
                usage,
                None,
                Some(&check_anchor),
            )
            .map_err(rejected)?;
        let authority = place(&path).ok_or_else(|| rejected(Error::UnknownIssuer))?;
        let mut expiry = self.expiries[authority].unwrap_or(never());
        for each in path.intermediate_certificates().map(|each| each.der()).chain([first.clone()]) {
            expiry = expiry.min(expiry_of(&each).ok_or_else(|| rejected(Error::BadDerTime))?);
        }
        let verified = Verified { identity: Arc::clone(&identity), expiry, authority };
        if verified.has_expired(now) {
            return Err(rejected(Error::CertExpired { time: now, not_after: expiry }));
        }
        Ok(verified)
    }
}

/// The authorities and the lists at one time.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Trust {
    pub(super) authorities: Arc<Authorities>,
    pub(super) members: Vec<String>,
    pub(super) admins: Vec<String>,
}

impl Trust {
    pub(super) fn check_member(&self, identity: &str) -> Result<(), String> {
        match is_listed(&self.members, identity) {
            true => Ok(()),
            false => Err(format!("has the identity {identity}, which is not in tls_members")),
        }
    }
}

pub(super) fn is_listed(patterns: &[String], identity: &str) -> bool {
    patterns.iter().any(|pattern| admits(pattern, identity))
}

/// A certificate has one identity, whatever a list says, so that all members report the same one. The common name is
/// none, because the name constraints of an authority do not apply to it.
fn identity_of(certificate: &EndEntityCert<'_>) -> Result<Arc<str>, String> {
    let identity = match (
        certificate.valid_uri_names().next(),
        certificate.valid_dns_names().next(),
    ) {
        (Some(uri), _) => is_uri(uri).then(|| uri.to_owned()),
        (None, Some(name)) => Some(name.to_ascii_lowercase()),
        (None, None) => {
            return Err("has no identity: issue it with a URI or a DNS name as subjectAltName, and put it before its issuers"
                    .to_owned());
        }
    };
    let identity = identity.filter(|identity| is_identity(identity)).map(Arc::from);
    identity.ok_or_else(|| {
        format!("has a name that is no URI or DNS name of up to {IDENTITY_BYTES} ASCII characters")
    })
}

const fn never() -> UnixTime {
    UnixTime::since_unix_epoch(Duration::MAX)
}

/// webpki has no accessor for the expiry, but states it in the error for a later time. It checks that first.
fn expiry_of(certificate: &CertificateDer<'_>) -> Option<UnixTime> {
    let parsed = EndEntityCert::try_from(certificate).ok()?;
    let outcome =
        parsed.verify_for_usage(&[], &[], &[], never(), KeyUsage::server_auth(), None, None);
    let Err(Error::CertExpired { not_after, .. }) = outcome else { return None };
    Some(not_after)
}

pub(super) fn date(time: UnixTime) -> humantime::Rfc3339Timestamp {
    const END_OF_9999_SECONDS: u64 = 253_402_300_799; // humantime fails beyond it
    humantime::format_rfc3339_seconds(
        UNIX_EPOCH + Duration::from_secs(time.as_secs().min(END_OF_9999_SECONDS)),
    )
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the other errors have no usual remedy")]
fn describe(error: &Error) -> String {
    match error {
        Error::CertExpired { not_after, .. } => {
            format!("has expired, or one of its issuers has: the end was {}", date(*not_after))
        }
        Error::CertNotValidYet { not_before, .. } => {
            format!("is not valid before {}: check the clock", date(*not_before))
        }
        Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => {
            "is not signed by an authority in tls_ca_file, or lacks its intermediate certificates"
                .to_owned()
        }
        Error::CaUsedAsEndEntity => {
            "is that of an authority (CA:TRUE): the node's own certificate must come first"
                .to_owned()
        }
        Error::RequiredEkuNotFoundContext(_) => {
            "lacks an extended key usage: a member needs both serverAuth and clientAuth".to_owned()
        }
        Error::UnsupportedCertVersion => {
            "has X.509 version 1: issue it with a URI or a DNS name as subjectAltName".to_owned()
        }
        Error::UnsupportedSignatureAlgorithmContext(_) | Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            "has a signature that is not supported: use RSA with PKCS #1, Ed25519, or P-256 or P-384 with SHA-256 or \
             SHA-384".to_owned()
        }
        Error::NameConstraintViolation => {
            "violates a name constraint of an issuer, or has a URI under a constraint for URIs, which is not \
             supported".to_owned()
        }
        other => format!("is not accepted ({other})"),
    }
}

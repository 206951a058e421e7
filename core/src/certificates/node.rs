//! The certificate of a running node, what it trusts, and the peers of its open connections.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use rustls::pki_types::UnixTime;
use rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::files::{self, Sources};
use super::peer::{Peer, Role};
use super::trust::{Authorities, Side, Trust, Verified, date, is_listed};
use crate::sync::Mutex;
use crate::{Error, Result, Settings, Stats};

/// What a node's own certificate states.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnCertificate {
    /// The first URI or DNS name.
    pub identity: Arc<str>,
    /// When the certificate or one of its issuers expires, in seconds since the epoch.
    pub expiry_seconds: u64,
}

impl fmt::Display for OwnCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let expiry =
            UnixTime::since_unix_epoch(std::time::Duration::from_secs(self.expiry_seconds));
        write!(f, "the certificate of {}, valid until {}", self.identity, date(expiry))
    }
}

/// Reads and checks the files as a start does. Returns `None` for settings without a certificate.
///
/// # Errors
/// `invalid_config` with the file and the cause.
pub fn examine_certificate(settings: &Settings) -> Result<Option<OwnCertificate>> {
    Sources::of(settings).map(|sources| Ok(Certificates::load(&sources)?.own())).transpose()
}

/// A certificate with its key, which was valid under these authorities.
#[derive(Clone)]
struct Own {
    pair: Arc<CertifiedKey>,
    verified: Verified,
    authorities: Arc<Authorities>,
}

impl Own {
    /// Returns `before` if nothing has changed, which saves the signature checks.
    fn read(
        sources: &Sources,
        authorities: &Arc<Authorities>,
        before: Option<&Self>,
    ) -> Result<Self, String> {
        let (chain, now) = (files::chain(&sources.certificate)?, UnixTime::now());
        if let Some(own) =
            before.filter(|own| own.pair.cert == chain && own.authorities == *authorities)
            && !own.verified.has_expired(now)
        {
            return Ok(own.clone());
        }
        let rejected = |cause: String| {
            files::failure(
                "tls_cert_file",
                &sources.certificate,
                &format!("the certificate {cause}"),
            )
        };
        authorities.verify(&chain, Side::Client, now).map_err(rejected)?;
        let verified = authorities.verify(&chain, Side::Server, now).map_err(rejected)?;
        // The members have bound this process to its identity, and would reject its messages.
        if let Some(own) = before.filter(|own| own.verified.identity != verified.identity) {
            let (old, new) = (&own.verified.identity, &verified.identity);
            return Err(rejected(format!(
                "has the identity {new} instead of {old}, which needs a restart"
            )));
        }
        let pair = Arc::new(files::with_key(chain, &sources.key)?);
        Ok(Self { pair, verified, authorities: Arc::clone(authorities) })
    }
}

/// An empty list is what a reader sees while a file is rewritten, and would end all connections.
fn members(sources: &Sources) -> Result<Vec<String>, String> {
    let members = files::patterns("tls_members", &sources.members)?;
    if members.is_empty() {
        return Err("the files in tls_members list no identity".to_owned());
    }
    Ok(members)
}

fn check_membership(trust: &Trust, own: &Own) -> Result<(), String> {
    trust
        .check_member(&own.verified.identity)
        .map_err(|cause| format!("this node's certificate {cause}"))
}

pub(crate) struct Certificates {
    own: Mutex<Own>,
    /// Replaced only if its content changes.
    trust: Mutex<Arc<Trust>>,
    peers: Mutex<Vec<Weak<Peer>>>,
    has_lapses: AtomicBool,
    is_failing: AtomicBool,
}

impl Certificates {
    /// Reads the files. Blocks.
    pub(crate) fn load(sources: &Sources) -> Result<Arc<Self>> {
        let load = || {
            let authorities = Arc::new(files::authorities(&sources.authorities)?);
            let own = Own::read(sources, &authorities, None)?;
            let admins = files::patterns("tls_admins", &sources.admins)?;
            let trust = Trust { authorities, members: members(sources)?, admins };
            check_membership(&trust, &own).map(|()| (own, trust))
        };
        let (own, trust) = load().map_err(Error::invalid)?;
        Ok(Arc::new(Self {
            own: Mutex::new(own),
            trust: Mutex::new(Arc::new(trust)),
            peers: Mutex::default(),
            has_lapses: AtomicBool::new(false),
            is_failing: AtomicBool::new(false),
        }))
    }

    /// Reads the files again, and returns the first failure. Blocks. Each part applies by itself, so that a wrong
    /// certificate cannot delay the removal of an identity or an authority.
    pub(crate) fn reload(&self, sources: &Sources) -> Result<(), String> {
        fn or_previous<T: Clone>(
            read: Result<T, String>,
            previous: &T,
            failures: &mut Vec<String>,
        ) -> T {
            read.unwrap_or_else(|cause| {
                failures.push(format!("{cause}. The previous content stays in use"));
                previous.clone()
            })
        }
        let (before, own, failures) = (self.trust(), self.own.lock().clone(), &mut Vec::new());
        let authorities = files::authorities(&sources.authorities).map(Arc::new);
        let trust = Trust {
            authorities: or_previous(authorities, &before.authorities, failures),
            members: or_previous(members(sources), &before.members, failures),
            admins: or_previous(
                files::patterns("tls_admins", &sources.admins),
                &before.admins,
                failures,
            ),
        };
        let own = or_previous(Own::read(sources, &trust.authorities, Some(&own)), &own, failures);
        failures.extend(check_membership(&trust, &own).err());
        if trust != *before {
            *self.trust.lock() = Arc::new(trust);
        }
        *self.own.lock() = own;
        failures.drain(..).next().map_or(Ok(()), Err)
    }

    fn trust(&self) -> Arc<Trust> {
        Arc::clone(&self.trust.lock())
    }

    pub(crate) fn own(&self) -> OwnCertificate {
        let Verified { identity, expiry, .. } = self.own.lock().verified.clone();
        OwnCertificate { identity, expiry_seconds: expiry.as_secs() }
    }

    pub(crate) fn authority_ids(&self) -> Vec<u16> {
        let own = self.own.lock().clone();
        own.authorities.ids(Some(&own.verified))
    }

    /// Returns what presents this node's certificate on a new connection.
    pub(crate) fn resolver(&self) -> Arc<SingleCertAndKey> {
        Arc::new(Arc::clone(&self.own.lock().pair).into())
    }

    /// Returns the verifier for one connection with a member.
    pub(crate) fn expect_member(&self) -> Arc<Peer> {
        self.expect(Role::Member)
    }

    pub(super) fn expect(&self, role: Role) -> Arc<Peer> {
        let peer = Arc::new(Peer::new(role, self.trust()));
        self.peers.lock().push(Arc::downgrade(&peer));
        peer
    }

    pub(crate) fn is_admin(&self, identity: &str) -> bool {
        is_listed(&self.trust().admins, identity)
    }

    /// Marks the peers whose certificates are no longer accepted, and forgets those of closed connections.
    pub(crate) fn check_peers(&self) {
        let mut open = Vec::new();
        self.peers.lock().retain(|peer| peer.upgrade().map(|peer| open.push(peer)).is_some());
        let (trust, now) = (self.trust(), UnixTime::now());
        if open.iter().filter(|peer| peer.lapses(&trust, now)).count() > 0 {
            self.has_lapses.store(true, Ordering::Release);
        }
    }

    /// Returns whether a peer has lapsed since the last call.
    pub(crate) fn take_lapses(&self) -> bool {
        self.has_lapses.swap(false, Ordering::Acquire)
    }

    pub(crate) fn set_failing(&self, is_failing: bool) {
        self.is_failing.store(is_failing, Ordering::Relaxed);
    }

    pub(crate) fn add_to(&self, stats: &mut Stats) {
        stats.certificate_expiry_timestamp_seconds = self.own().expiry_seconds;
        stats.certificate_files_failing = self.is_failing.load(Ordering::Relaxed).into();
    }
}

//! Distinguishes an outage, which a caller can wait out, from a server that is up but does not
//! serve this node.

use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};

use super::login::LoginFailure;
use crate::logins::is_rejection;

/// Parts of the errors of a server that starts or stops, and of PgBouncer without its server. The latter has the
/// same SQLSTATE for a wrong password.
const OUTAGES: [&str; 2] = ["(SQLSTATE 57P0", "server_login_retry"];
/// Parts of the errors of a server and of PgBouncer that have no free connection.
const FULL: [&str; 2] = ["(SQLSTATE 53300", "max_client_conn"];

#[derive(Default)]
pub(super) struct Liveness {
    /// What the login in progress has shown so far.
    seems_up: AtomicBool,
    is_up: AtomicBool,
}

/// A login, whose result counts when it ends or is given up.
pub(super) struct Attempt<'a>(&'a Liveness);

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        self.0.is_up.store(self.0.seems_up.load(Ordering::Relaxed), Ordering::Relaxed);
    }
}

impl Liveness {
    pub(super) fn is_up(&self) -> bool {
        self.is_up.load(Ordering::Relaxed)
    }

    pub(super) fn begin(&self, seems_up: bool) -> Attempt<'_> {
        self.note(seems_up);
        Attempt(self)
    }

    pub(super) fn note(&self, seems_up: bool) {
        self.seems_up.store(seems_up, Ordering::Relaxed);
    }
}

/// Returns whether a login has failed because of the network, or of a server that is down.
pub(super) fn is_outage(error: &io::Error) -> bool {
    let text = error.to_string();
    !matches!(error.kind(), ErrorKind::Other | ErrorKind::InvalidData | ErrorKind::InvalidInput)
        || OUTAGES.iter().any(|part| text.contains(part))
}

pub(super) fn is_full(error: &io::Error) -> bool {
    let text = error.to_string();
    FULL.iter().any(|part| text.contains(part))
}

/// Returns the error if the same login will fail until somebody changes a password, a certificate or a grant.
pub(super) fn as_rejection(failure: &LoginFailure) -> Option<&io::Error> {
    match failure {
        LoginFailure::Mismatch(error) => Some(error),
        LoginFailure::Handshake(error) | LoginFailure::TlsNotAdmitted(error) => {
            Some(error).filter(|error| !is_outage(error))
        }
        // After a fallback to plain text, the second attempt decides.
        LoginFailure::Password(error) | LoginFailure::Other(error) => Some(error).filter(|error| {
            error.to_string().rsplit("; without TLS: ").next().is_some_and(is_rejection)
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_failure_is_a_rejection() {
        for (text, is_rejected) in [
            ("password authentication failed for user \"shop\" (SQLSTATE 28P01)", true),
            ("database \"shop\" does not exist (SQLSTATE 3D000)", true),
            ("SASL authentication failed (SQLSTATE 08P01)", true),
            ("sorry, too many clients already (SQLSTATE 53300)", false),
            ("the database system is starting up (SQLSTATE 57P03)", false),
            ("no more connections allowed (max_client_conn) (SQLSTATE 08P01)", false),
            ("cached error: password authentication failed (server_login_retry)", true),
            ("server login has been failing, try again later (server_login_retry)", false),
            (
                "no entry (SQLSTATE 28000); without TLS: too many connections (SQLSTATE 53300)",
                false,
            ),
        ] {
            let failure = LoginFailure::from(io::Error::other(text));
            assert_eq!(as_rejection(&failure).is_some(), is_rejected, "{text}");
        }
        assert!(as_rejection(&LoginFailure::Handshake(ErrorKind::InvalidData.into())).is_some());
        assert!(
            as_rejection(&LoginFailure::Handshake(ErrorKind::ConnectionReset.into())).is_none()
        );
    }
}

//! Tells an outage, which a caller can wait out, from a server that is up but does not serve this node.

use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};

/// Parts of the errors of a server that starts or stops, and of PgBouncer without its server. The latter has the
/// same SQLSTATE for a wrong password.
const OUTAGES: [&str; 2] = ["(SQLSTATE 57P0", "server_login_retry"];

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

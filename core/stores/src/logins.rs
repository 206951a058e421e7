//! Logins that fail: the pause after a rejection, and the check that a node could connect again.

use std::fmt::Display;
use std::io;
use std::time::Duration;

use seafoam_os::sync::Mutex;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, timeout};

use crate::host::{Reminder, logged};

/// Bounds of the pause after a rejected login. The longer one allows at most two logins per minute, and leaves
/// time to lead again within a minute of the repair.
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(40);

/// Longest time between two logins of a node that uses the store.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// Replaces [`CHECK_INTERVAL`] while the result is likely to change.
const URGENT_INTERVAL: Duration = Duration::from_millis(500);
const CHECK_TIMEOUT: Duration = Duration::from_secs(15);
/// Age at which a failed check is no longer reported. A node that has become idle makes no checks.
const REPORT_AGE: Duration = Duration::from_secs(75);

/// Parts of the errors that only another password, certificate or grant can end. Any other error counts as an outage,
/// because a pause would prolong one. Poolers and drivers do not pass the server's SQLSTATE on.
/// Behind a pooler, a node thus pauses only if the pooler's error quotes the rejection. PgBouncer 1.18 does not, and
/// limits the logins itself.
const REJECTIONS: [&str; 10] = [
    "(SQLSTATE 28",
    "(SQLSTATE 3D000",
    "(SQLSTATE 42501",
    "authentication failed",
    "no such user",
    "no such database",
    "user not found",
    "invalid peer certificate",
    "received fatal alert",
    "PKIX path",
];

/// Returns whether the server has rejected this node, or this node the certificate of the server.
pub(crate) fn is_rejection(error: &str) -> bool {
    REJECTIONS.iter().any(|part| error.contains(part))
}

/// Why a node logs in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Work depends on the login.
    Request,
    /// The open connection works, so a retry can wait.
    Check,
}

struct Rejection {
    error: String,
    /// A checksum of the password and the certificates that were used.
    credentials: u64,
    first: Instant,
    latest: Instant,
    /// The last time at which a login was admitted or rejected.
    retried: Instant,
}

/// Limits the logins at a server that rejects them. A pooler can block the whole application for a few failures.
#[derive(Default)]
pub(crate) struct Backoff {
    /// Time for which rejections cause no pause.
    grace: Duration,
    rejection: Mutex<Option<Rejection>>,
}

impl Backoff {
    #[cfg(feature = "kubernetes")]
    pub(crate) fn with_grace(grace: Duration) -> Self {
        Self { grace, rejection: Mutex::default() }
    }

    /// Admits a login, or fails with the last rejection. The pause is as long as the rejections have lasted, so it
    /// doubles. Other credentials end it.
    pub(crate) fn admit(&self, now: Instant, credentials: u64, purpose: Purpose) -> io::Result<()> {
        let mut rejection = self.rejection.lock();
        let Some(rejection) = rejection.as_mut().filter(|last| last.credentials == credentials)
        else {
            return Ok(());
        };
        let Some(lasted) = (rejection.latest - rejection.first).checked_sub(self.grace) else {
            return Ok(());
        };
        let pause = lasted.clamp(SHORTEST_PAUSE, LONGEST_PAUSE);
        let retry_at = match purpose {
            Purpose::Request => (rejection.latest + pause).max(rejection.retried + SHORTEST_PAUSE),
            Purpose::Check => rejection.latest.max(rejection.retried) + LONGEST_PAUSE,
        };
        if now < retry_at {
            let seconds = (retry_at - now).as_millis().div_ceil(1000);
            let text = format!("{}; the next login is due in {seconds} s", rejection.error);
            return Err(io::Error::other(text));
        }
        rejection.retried = now;
        Ok(())
    }

    pub(crate) fn on_rejection(&self, now: Instant, credentials: u64, error: &dyn Display) {
        let mut rejection = self.rejection.lock();
        let (first, error) = (rejection.as_ref().map_or(now, |last| last.first), error.to_string());
        *rejection = Some(Rejection { error, credentials, first, latest: now, retried: now });
    }

    pub(crate) fn on_success(&self) {
        *self.rejection.lock() = None;
    }

    /// Returns whether a login was rejected since the last success.
    pub(crate) fn is_rejected(&self) -> bool {
        self.rejection.lock().is_some()
    }
}

/// The periodic login of a node whose open connection works. Without it, an outdated password or certificate would
/// show only at the next failover, in all replicas together.
#[derive(Default)]
pub(crate) struct LoginCheck {
    running: AsyncMutex<()>,
    state: Mutex<CheckState>,
}

#[derive(Default)]
struct CheckState {
    /// The last login or check, or `None` before the first success.
    checked_at: Option<Instant>,
    /// When the last check has failed, if it has.
    failed_at: Option<Instant>,
    report: Option<String>,
    reminder: Reminder,
}

impl LoginCheck {
    /// Runs `login` if a check is due, and returns its error.
    pub(crate) async fn run<T>(
        &self,
        is_urgent: bool,
        login: impl Future<Output = io::Result<T>>,
    ) -> Option<io::Error> {
        let _only_check = self.running.try_lock().ok()?;
        let interval = if is_urgent { URGENT_INTERVAL } else { CHECK_INTERVAL };
        {
            let mut state = self.state.lock();
            // Checks begin after the first successful login.
            if state.checked_at?.elapsed() < interval {
                return None;
            }
            state.checked_at = Some(Instant::now());
        }
        let silent = || format!("no response within {} s", CHECK_TIMEOUT.as_secs());
        timeout(CHECK_TIMEOUT, login)
            .await
            .unwrap_or_else(|_| Err(io::Error::other(silent())))
            .err()
    }

    /// Reports a rejection immediately, and any other failure if the check before it has failed too.
    pub(crate) fn on_failure(&self, now: Instant, error: String, is_rejected: bool) {
        let mut state = self.state.lock();
        let is_repeated = state.failed_at.replace(now).is_some_and(|at| now < at + REPORT_AGE);
        if !is_rejected && !is_repeated {
            state.report = None;
            logged!(Info, "arbiter: a new connection has failed, but the open one works: {error}");
            return;
        }
        if state.reminder.is_due(now) {
            logged!(
                Warn,
                "arbiter: this node cannot log in again, so its work stops when the open connection ends: {error}"
            );
        }
        state.report = Some(error);
    }

    /// Handles a successful login, which ends the report and postpones the next check.
    pub(crate) fn on_success(&self, now: Instant) {
        let fresh = CheckState { checked_at: Some(now), ..CheckState::default() };
        if std::mem::replace(&mut *self.state.lock(), fresh).report.is_some() {
            logged!(Info, "arbiter: resolved: this node can log in again");
        }
    }

    /// Returns why the recent checks have failed.
    pub(crate) fn failure(&self, now: Instant) -> Option<String> {
        let state = self.state.lock();
        state.report.clone().filter(|_| state.failed_at.is_some_and(|at| now < at + REPORT_AGE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: u64 = 1;

    /// Tries ten times per second for five minutes. Returns the seconds at which the server rejects a login.
    fn rejected_at(backoff: &Backoff, began: Instant, purpose: Purpose) -> Vec<u64> {
        let times = (0..3000).map(|step| Duration::from_millis(100 * step));
        let admitted = times.filter(|time| {
            let now = began + *time;
            let login = backoff.admit(now, OLD, purpose);
            login.map(|()| backoff.on_rejection(now, OLD, &"wrong password")).is_ok()
        });
        admitted.map(|time| time.as_secs()).collect()
    }

    #[test]
    fn the_pause_doubles_until_a_minute_has_at_most_two_logins() {
        let times = |purpose| rejected_at(&Backoff::default(), Instant::now(), purpose);
        assert_eq!(times(Purpose::Request), [0, 1, 2, 4, 8, 16, 32, 64, 104, 144, 184, 224, 264]);
        assert_eq!(times(Purpose::Check), [0, 40, 80, 120, 160, 200, 240, 280]);
    }

    #[test]
    fn other_credentials_or_a_success_end_the_pause() {
        let (backoff, began) = (Backoff::default(), Instant::now());
        rejected_at(&backoff, began, Purpose::Request);
        let now = began + Duration::from_secs(300);
        let error = backoff.admit(now, OLD, Purpose::Request).unwrap_err();
        assert_eq!(error.to_string(), "wrong password; the next login is due in 4 s");
        assert!(backoff.admit(now, OLD + 1, Purpose::Check).is_ok());
        backoff.on_success();
        assert_eq!(rejected_at(&backoff, now, Purpose::Request)[..4], [0, 1, 2, 4]);
    }

    #[test]
    fn one_rejected_check_hardly_delays_a_request() {
        let (backoff, now) = (Backoff::default(), Instant::now());
        backoff.on_rejection(now, OLD, &"wrong password");
        assert!(backoff.admit(now + SHORTEST_PAUSE, OLD, Purpose::Request).is_ok());
    }

    #[test]
    fn an_outage_is_reported_at_the_second_check_and_a_report_expires() {
        let (check, began) = (LoginCheck::default(), Instant::now());
        check.on_failure(began, "refused".into(), false);
        assert_eq!(check.failure(began), None);
        let now = began + CHECK_INTERVAL;
        check.on_failure(now, "refused".into(), false);
        assert_eq!(check.failure(now).as_deref(), Some("refused"));
        assert_eq!(check.failure(now + REPORT_AGE), None);
        check.on_success(now);
        assert_eq!(check.failure(now), None);
        check.on_failure(now, "wrong password".into(), true);
        assert_eq!(check.failure(now).as_deref(), Some("wrong password"));
    }
}

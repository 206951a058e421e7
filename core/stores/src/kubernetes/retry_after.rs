//! The pauses that the API server demands with `Retry-After` (RFC 9110, section 10.2.3).

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use hyper::{Response, header};
use seafoam_os::sync::Mutex;
use tokio::time::Instant;

use super::{rejection, text_of};

/// The longest pause. One wrong header must not leave a cluster without a leader for hours.
const LONGEST: Duration = Duration::from_secs(120);

struct Pause {
    until: Instant,
    reason: String,
}

/// The last pause of each kind of record: `leader`, `claims` and `tasks`. A rejected claim thus ends no lease.
#[derive(Default)]
pub(super) struct Pauses(Mutex<BTreeMap<String, Pause>>);

impl Pauses {
    /// Fails during a pause. Waiting instead would hide the reason behind a timeout.
    pub(super) fn check(&self, record: &str) -> Result<(), String> {
        match self.0.lock().get(kind_of(record)) {
            Some(pause) if Instant::now() < pause.until => Err(pause.reason.clone()),
            Some(_) | None => Ok(()),
        }
    }

    /// Begins a pause, and fails, if the response is a rejection that demands one.
    pub(super) fn note(&self, record: &str, response: &Response<Vec<u8>>) -> Result<(), String> {
        let Some(length) = demanded(response).filter(|_| !response.status().is_success()) else {
            return Ok(());
        };
        let (rejection, length) = (rejection(response), length.min(LONGEST));
        let reason =
            format!("{rejection} (pausing for {} s because of Retry-After)", length.as_secs());
        let pause = Pause { until: Instant::now() + length, reason: reason.clone() };
        self.0.lock().insert(kind_of(record).to_owned(), pause);
        Err(reason)
    }
}

fn kind_of(record: &str) -> &str {
    record.split_once('-').map_or(record, |(kind, _)| kind)
}

/// Reads the header, which has seconds or a date by the server's clock.
fn demanded(response: &Response<Vec<u8>>) -> Option<Duration> {
    if let Ok(seconds) = text_of(response, &header::RETRY_AFTER)?.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = |name| httpdate::parse_http_date(text_of(response, &name)?).ok();
    let now = date(header::DATE).unwrap_or_else(SystemTime::now);
    date(header::RETRY_AFTER)?.duration_since(now).ok()
}

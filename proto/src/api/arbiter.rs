//! The value of the setting `arbiter`.

use std::fmt;

use zeroize::Zeroizing;

use super::value::{Accepts, Setting};

/// Maximum length of the value. It has room for an access token as the password.
pub(crate) const MAX_BYTES: usize = 8192;
/// The values that the setting accepts, for its error message.
pub(crate) const ACCEPTED: &str = "a PostgreSQL URL such as postgres://user:password@host/database, a connection string such as \
    `host=db dbname=shop`, kubernetes, in-process, or the absolute path of a directory";
/// The start of a URL of pgjdbc, which needs no slashes.
const JDBC: &str = "jdbc:postgresql:";

/// The kinds of stores that can be the arbiter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ArbiterKind {
    /// A table of a PostgreSQL database.
    Postgres,
    /// Leases of the Kubernetes API.
    Kubernetes,
    /// The memory of this process, for tests.
    InProcess,
    /// A store that the application implements.
    Custom,
}

/// The value of the setting `arbiter`. It can contain a password, so `Debug` shows only its kind.
#[derive(Clone, PartialEq, Eq)]
pub struct ArbiterAddress {
    kind: ArbiterKind,
    text: Zeroizing<String>,
}

impl ArbiterAddress {
    /// Returns the kind of the store.
    #[must_use]
    pub const fn kind(&self) -> ArbiterKind {
        self.kind
    }

    /// Returns the whole value, with its credentials.
    #[must_use]
    pub fn secret_text(&self) -> &str {
        &self.text
    }
}

impl ArbiterKind {
    /// Returns the kind that a value of the setting names.
    pub(crate) fn of(text: &str) -> Option<Self> {
        if is_on_machine(text) {
            return None;
        }
        let is_jdbc = text.get(..JDBC.len()).is_some_and(|start| start.eq_ignore_ascii_case(JDBC));
        if is_jdbc || has_libpq_keywords(text) {
            return Some(Self::Postgres);
        }
        let Some((scheme, _)) = text.split_once("://") else {
            let named = [Self::Kubernetes, Self::InProcess, Self::Custom];
            return named.into_iter().find(|kind| text.eq_ignore_ascii_case(kind.word()));
        };
        // JDBC adds a prefix, and SQLAlchemy the name of its driver.
        let scheme = scheme.to_ascii_lowercase();
        match scheme.trim_start_matches("jdbc:").split('+').next()? {
            "postgres" | "postgresql" | "postgis" => Some(Self::Postgres),
            "pgsql" | "psql" | "timescale" | "timescalegis" => Some(Self::Postgres), // of Django
            "kubernetes" => Some(Self::Kubernetes),
            _ => None,
        }
    }

    /// Returns the name of the kind.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Kubernetes => "kubernetes",
            Self::InProcess => "in-process",
            Self::Custom => "custom",
        }
    }

    /// Returns the default of another setting, if it differs with this arbiter.
    pub(crate) fn default_of(self, key: &str) -> Option<&'static str> {
        match (key, self) {
            ("multicast_enabled", _) => Some("false"),
            (_, Self::InProcess) => None,
            ("listen_ip", _) => Some("0.0.0.0"),
            // Replicas do not return under their names, and the arbiter reunites a divided cluster.
            ("forget_dead_after_seconds", _) => Some("600"),
            ("leader_lease_millis", Self::Kubernetes) => Some("10000"),
            ("leader_lease_millis", _) => Some("5000"),
            _ => None,
        }
    }
}

/// Returns whether a value of the setting leaves the decisions to this machine. Such a value is no secret.
#[doc(hidden)]
#[must_use]
pub fn is_on_machine(text: &str) -> bool {
    // `None` is not accepted, because templates produce it for a missing value.
    text == "none" || is_directory(text)
}

/// Returns whether a value of the setting is the directory of the machine's store.
pub(super) fn is_directory(text: &str) -> bool {
    let has_drive = matches!(text.as_bytes(), [b'A'..=b'Z' | b'a'..=b'z', b':', b'\\' | b'/', ..]);
    // A relative path would select another store in each working directory.
    let is_path = has_drive || text.starts_with('/');
    // This is a URL that has lost its scheme or its host.
    let is_broken_url = text.starts_with("//") || text.contains("://") || text.contains('?');
    is_path && !is_broken_url
}

/// Returns whether a text has the form `host=db dbname=shop`. A pasted `DATABASE_URL=...` has not.
fn has_libpq_keywords(text: &str) -> bool {
    let Some((before_last_value, _)) = text.rsplit_once('=') else { return false };
    let is_url = text.split('=').next().is_some_and(|start| start.contains(':'));
    // A keyword is the last word before an `=`.
    let mut names =
        before_last_value.split('=').filter_map(|part| part.split_whitespace().next_back());
    !is_url && names.any(|name| matches!(name, "host" | "hostaddr" | "dbname" | "user" | "service"))
}

impl fmt::Debug for ArbiterAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind.word())
    }
}

/// The text of an address contains its credentials.
impl Setting for ArbiterAddress {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let text = Zeroizing::new(String::parse(text, accepts)?);
        Some(Self { kind: ArbiterKind::of(&text)?, text })
    }

    fn render(&self) -> String {
        self.secret_text().to_owned()
    }
}

//! When a table that rejects new entries at its limit is reported in the log, the status and the metrics.

use std::fmt;
use std::sync::Arc;

const REPORTED_PERCENT: u64 = 80;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum FilledTable {
    Claims,
    /// The tasks and locks that the members store.
    Registers,
    Map(Arc<str>),
}

/// How full a table is. It is displayed as the name of the table.
#[derive(Clone, Debug)]
pub struct Fill {
    pub(crate) table: FilledTable,
    pub(crate) used: u64,
    pub(crate) limit: u64,
}

impl Fill {
    /// Returns at most 100.
    #[must_use]
    pub fn percent(&self) -> u64 {
        self.used.saturating_mul(100).checked_div(self.limit).unwrap_or(0).min(100)
    }

    /// Returns whether the operator should know.
    #[must_use]
    pub fn is_nearly_full(&self) -> bool {
        self.percent() >= REPORTED_PERCENT
    }

    /// Returns its subject as one word, what happens at the limit, and the remedy.
    #[must_use]
    pub fn explain(&self) -> (&'static str, String, &'static str) {
        let Self { used, limit, .. } = self;
        let (subject, what, fix) = match self.table {
            FilledTable::Claims => {
                ("claims", "claims", "give frequent claims a shorter `remember`")
            }
            FilledTable::Registers => {
                ("tasks", "tasks and locks", "use `claim` for names that occur only once")
            }
            FilledTable::Map(_) => (
                "maps",
                "bytes of entries",
                "raise max_bytes, shorten the ttl of entries, or set evict",
            ),
        };
        (subject, format!("This node stores {used} {what}, and rejects new ones from {limit}"), fix)
    }
}

impl fmt::Display for Fill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.table {
            FilledTable::Claims => f.write_str("claim table"),
            FilledTable::Registers => f.write_str("table of tasks and locks"),
            FilledTable::Map(name) => write!(f, "map {name}"),
        }
    }
}

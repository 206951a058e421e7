//! What the engine asks of the table of names. The store compares and writes; it knows no rule of a task or lock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::coordination::arbiter::recovery::token_above_lost;
use crate::coordination::arbiter::shelf::LONGEST_OUTAGE;
use crate::coordination::register::{Content, LINGER};
use crate::coordination::tasks::encoding::{is_vacant, token_of};
use crate::coordination::tasks::entry::LockEntry;
use crate::coordination::tasks::summary::Summary;
use crate::wire::ClaimKey;

/// A request that takes one round trip.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RowRequest {
    /// Writes or reads each row, independently of the others.
    Exchange(Exchange),
    /// Replaces the header if it still has this version, and makes it intact.
    Recover(Header),
    /// Reads a part of the tasks or locks.
    List(Page),
}

/// A record and a key, in the order of the table.
pub type RowPosition = (Arc<str>, ClaimKey);

/// A part of a list. It is small, because renewals wait behind it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// The store examines the rows that follow this one.
    pub after: RowPosition,
    /// Maximum number of rows that it examines.
    pub examined: usize,
    /// It returns only rows of these records that are not vacant.
    pub records: Vec<Arc<str>>,
    /// Whether it returns held locks, or else tasks.
    pub has_locks: bool,
}

/// Rows, and the conditions that their writes share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exchange {
    /// Each key occurs once.
    pub rows: Vec<RowAccess>,
    /// Nothing is written after this time of the store's clock.
    pub deadline: Duration,
    /// `None` for claims, which have neither tokens nor a recovery.
    pub premise: Option<Premise>,
}

/// What the writes of tasks and locks assume. The header must also be intact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Premise {
    /// A write without a version needs lower tokens in its row and in the header.
    pub least_token: u64,
    /// Whether the recovery of the header has time left.
    pub is_recovering: bool,
}

/// One row of an exchange.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RowAccess {
    /// The record that must have the marker.
    pub record: Arc<str>,
    /// The hash of the name.
    pub key: ClaimKey,
    /// The version to replace. With `None`, the row must be *vacant*: missing, expired, or with an empty value.
    pub expected: Option<String>,
    /// `None` for a read.
    pub write: Option<NewRow>,
}

/// A row to write. Its texts are only for people, and an empty one keeps the stored text.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NewRow {
    /// `lock`, `task` or `claim`.
    pub kind: &'static str,
    /// The name that the application has used.
    pub name: Arc<str>,
    /// The name of a member.
    pub holder: Arc<str>,
    /// The store keeps a higher token.
    pub token: u64,
    /// The times count from the moment at which the store writes them.
    pub content: Content,
}

impl NewRow {
    /// Returns the row of a task or lock. A free lock keeps only its token, so the next caller need not read it.
    pub(super) fn of_register(mut content: Content) -> Self {
        let Summary { kind, name, member, has_lease } = Summary::of(&content.value);
        let token = token_of(&content.value).unwrap_or(0);
        let is_lock = LockEntry::is_kind_of(&content.value);
        if is_lock || is_vacant(&content.value) {
            // An expired lease stays for as long as an outage can last, so that its holder gets a
            // reprieve.
            content.kept = content.held + if has_lease { LONGEST_OUTAGE } else { LINGER };
        }
        if is_lock && is_vacant(&content.value) {
            content.value = Arc::default();
        }
        content.kept = content.kept.max(content.held);
        Self { kind, name, holder: member, token, content }
    }
}

/// A row that was read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredRow {
    /// Changes with each write, and whenever the store may have lost writes.
    pub version: String,
    /// The highest token that was written.
    pub token: u64,
    /// The value, and the times that remain.
    pub content: Content,
    /// Time since the end of the hold.
    pub expired_for: Duration,
}

/// What the rows of a cluster share.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Header {
    /// Changes like the version of a row. A missing header has one too.
    pub version: String,
    /// Whether the table may have lost writes since the header was written.
    pub integrity: Integrity,
    /// No removed or lost row had a higher token.
    pub token: u64,
    /// Time for which nothing is granted, and holders write their lost rows again.
    pub recovery: Duration,
}

impl Header {
    /// Returns the header of a table that grants nothing for at least the time `needed`.
    pub(super) fn recovering(mut self, needed: Duration, wall_micros: u64) -> Self {
        self.token = token_above_lost(self.token, needed, wall_micros);
        self.recovery = match self.integrity {
            Integrity::Intact | Integrity::OtherServer => self.recovery.max(needed),
            // The stored time is unreliable: the header is missing or restored, or the clock was set back.
            Integrity::Lost => needed,
        };
        self
    }
}

/// Whether the table may have lost writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Integrity {
    /// It has not.
    #[default]
    Intact,
    /// After a restart or a failover. The record `leader` shows how long ago that was.
    OtherServer,
    /// The header is missing or was restored, or the clock is behind the start of its recovery.
    Lost,
}

/// What has happened to one row.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RowOutcome {
    /// It has this new version.
    Written(String),
    /// It was only read, or a condition of its write has failed.
    Found(Option<StoredRow>),
    /// Its record has no marker.
    NotMoved,
    /// Its write was skipped, because another transaction keeps the row locked.
    Locked,
}

/// The result of a request. A list has only `rows` and `last`, and a recovery has nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RowResponse {
    /// The store's clock, as the time since the Unix epoch.
    pub clock: Duration,
    /// The header at the same instant.
    pub header: Header,
    /// A row is left out if a concurrent write has prevented its own.
    pub rows: BTreeMap<ClaimKey, RowOutcome>,
    /// The last row that a list has examined, if more can follow.
    pub last: Option<RowPosition>,
}

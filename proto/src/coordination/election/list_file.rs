//! The file in which a node stores a voter list that was changed at run time.

use std::sync::Arc;

use super::term_file::{DAMAGED, checked_lines, with_checksum};
use crate::api::config::Settings;
use crate::api::lighthouses::LighthouseEntry;

/// The first line: the kind of file and the version of its format.
const TITLE: &str = "seafoam list 1";

/// A list that a voter accepted. It follows the present one if a majority accepts it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcceptedList {
    /// The term of the leader that proposed it.
    pub term: u64,
    /// The entries, in the format of the setting `lighthouses`, separated by commas.
    pub list: Arc<str>,
}

/// The list in force, and the accepted list that may follow it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListFile {
    /// Number of changes of the list; 0 for the configured one.
    pub version: u32,
    /// The entries, in the format of the setting `lighthouses`, separated by commas.
    pub list: Arc<str>,
    /// Digest of the election's configuration with the previous list.
    pub before: u64,
    /// The accepted list, if there is one.
    pub accepted: Option<AcceptedList>,
}

impl ListFile {
    /// Returns the text of the file. It has the name of the cluster, so that a node rejects the
    /// directory of another one.
    #[must_use]
    pub fn render(&self, cluster: &str) -> String {
        let Self { version, list, before, accepted } = self;
        let (term, next) =
            accepted.as_ref().map_or((0, ""), |accepted| (accepted.term, &*accepted.list));
        with_checksum(&format!(
            "{TITLE}\ncluster {cluster:?}\nversion {version}\nlist {list}\nbefore {before:016x}\nterm \
             {term}\nnext {next}\n"
        ))
    }

    /// Parses the text of a file.
    ///
    /// # Errors
    /// The reason why the file cannot be used.
    pub fn parse(text: &str, cluster: &str) -> Result<Self, &'static str> {
        let mut lines = checked_lines(text, TITLE)?;
        if lines.next() != Some(&*format!("cluster {cluster:?}")) {
            return Err("the file is of another cluster");
        }
        let mut field = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix(' ');
        let mut read = || {
            let version = field("version")?.parse().ok()?;
            let list: Arc<str> = field("list")?.into();
            let before = u64::from_str_radix(field("before")?, 16).ok()?;
            let term = field("term")?.parse().ok()?;
            let next: Arc<str> = field("next")?.into();
            // The lists are kept as text. They are parsed here only to detect a damaged file.
            parse(&list)?;
            let accepted = (term > 0).then_some(AcceptedList { term, list: next });
            if let Some(accepted) = &accepted {
                parse(&accepted.list)?;
            }
            Some(Self { version, list, before, accepted })
        };
        read().ok_or(DAMAGED)
    }

    /// Replaces the configured list with the one in force.
    pub fn apply(&self, settings: &mut Settings) {
        if self.version > 0 {
            settings.lighthouses = self.list.split(',').map(str::to_owned).collect();
        }
    }
}

/// Returns the text of a list.
pub(super) fn render(entries: &[LighthouseEntry]) -> Arc<str> {
    let entries: Vec<_> = entries.iter().map(LighthouseEntry::render).collect();
    entries.join(",").into()
}

/// Parses the text of a list. Returns `None` if it is malformed or too long.
pub(super) fn parse(text: &str) -> Option<Vec<LighthouseEntry>> {
    let items: Vec<_> = text.split(',').collect();
    if items.len() > crate::limits::LIGHTHOUSES {
        return None;
    }
    LighthouseEntry::parse_all(&items)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(accepted: bool) -> ListFile {
        let next = AcceptedList { term: 7, list: "a=h:1,b=h:2".into() };
        ListFile {
            version: 3,
            list: "a=h:1,b=h:2,c=h:3".into(),
            before: u64::MAX,
            accepted: accepted.then_some(next),
        }
    }

    #[test]
    fn a_written_file_can_be_read() {
        for accepted in [true, false] {
            assert_eq!(ListFile::parse(&file(accepted).render("it"), "it"), Ok(file(accepted)));
            assert!(ListFile::parse(&file(accepted).render("it"), "other").is_err());
        }
    }

    #[test]
    fn every_damaged_byte_and_every_cut_is_detected() {
        let good = file(true).render("it");
        for at in 0..good.len() {
            let mut bytes = good.clone().into_bytes();
            bytes[at] ^= 1;
            let damaged = String::from_utf8(bytes).expect("text");
            assert!(ListFile::parse(&damaged, "it").is_err(), "byte {at}");
            assert!(ListFile::parse(&good[..at], "it").is_err(), "cut at {at}");
        }
    }
}

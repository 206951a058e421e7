//! The file in which a voter stores the highest term. It changes once for each term.

use std::str::Lines;
use std::time::Duration;

use super::rules::{HighestTerm, Owner};
use crate::hash;

/// The first line: the kind of file and the version of its format.
const TITLE: &str = "seafoam term 1";

/// A file whose silence exceeds that of the voter's lease makes new leaders wait for earlier permits. The file has
/// whole milliseconds, so this is the least excess that survives the rounding.
pub(super) const SILENCE_EXCESS: Duration = Duration::from_millis(2);

pub(super) const DAMAGED: &str = "the file is damaged";

/// Appends the last line of a voter's file, which has the checksum of the others.
pub(super) fn with_checksum(text: &str) -> String {
    format!("{text}end {:016x}\n", hash::checksum(text.as_bytes()))
}

/// Checks the checksum and the title of a voter's file, and returns the lines between them.
pub(super) fn checked_lines<'a>(text: &'a str, title: &str) -> Result<Lines<'a>, &'static str> {
    let body = text.rfind("end ").and_then(|at| text.get(..at));
    let mut lines = body.filter(|body| with_checksum(body) == text).ok_or(DAMAGED)?.lines();
    if lines.next() != Some(title) {
        return Err("the file has a format that this version does not know");
    }
    Ok(lines)
}

/// The highest term that a voter knows, and the configuration in which it was used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TermFile {
    /// Digest of the configuration of the election.
    pub configuration: u64,
    /// Time for which a voter with that configuration does not respond after it lost its state.
    pub silence: Duration,
    /// The highest term and its owner.
    pub floor: HighestTerm,
}

/// The content of a voter's disk at its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredTerm {
    /// This voter has no disk. New terms follow the wall clock.
    NoDisk,
    /// There is no file: this is the first start, or the file was lost.
    Missing,
    /// There is no file in the directory that the voter uses without a `state_dir`. It votes immediately, as it
    /// would without a disk, so that a majority suffices for the first leader.
    Unused,
    /// The file.
    Found(TermFile),
}

impl TermFile {
    /// Returns the text of the file.
    #[must_use]
    pub fn render(&self) -> String {
        let HighestTerm { term, owner } = self.floor;
        let (configuration, silence) = (self.configuration, self.silence.as_millis());
        let owner = match owner {
            Some(Owner { generation, instance, name }) => {
                format!("{generation} {instance:016x} {name:016x}")
            }
            None => "unknown".to_owned(),
        };
        with_checksum(&format!(
            "{TITLE}\nconfiguration {configuration:016x}\nsilence {silence}\nterm {term}\n\
             owner {owner}\n"
        ))
    }

    /// Parses the text of a file.
    ///
    /// # Errors
    /// The reason why the file cannot be used.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let mut lines = checked_lines(text, TITLE)?;
        let mut field = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix(' ');
        let mut read = || {
            let configuration = u64::from_str_radix(field("configuration")?, 16).ok()?;
            let silence = Duration::from_millis(field("silence")?.parse().ok()?);
            let term = field("term")?.parse().ok()?;
            let owner = match field("owner")? {
                "unknown" => None,
                text => Some(parse_owner(text)?),
            };
            Some(Self { configuration, silence, floor: HighestTerm { term, owner } })
        };
        read().ok_or(DAMAGED)
    }
}

fn parse_owner(text: &str) -> Option<Owner> {
    let mut words = text.split(' ');
    let generation = words.next()?.parse().ok()?;
    let instance = u64::from_str_radix(words.next()?, 16).ok()?;
    let name = u64::from_str_radix(words.next()?, 16).ok()?;
    words.next().is_none().then_some(Owner { generation, instance, name })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(owner: Option<Owner>) -> TermFile {
        let floor = HighestTerm { term: 28_768_000_000_001, owner };
        TermFile { configuration: 7, silence: Duration::from_millis(3027), floor }
    }

    #[test]
    fn a_written_file_can_be_read() {
        let owner = Owner { generation: 1_798_000_000_000, instance: u64::MAX, name: 3 };
        for owner in [None, Some(owner)] {
            assert_eq!(TermFile::parse(&file(owner).render()), Ok(file(owner)));
        }
    }

    #[test]
    fn every_damaged_byte_and_every_cut_is_detected() {
        let good = file(Some(Owner::default())).render();
        for at in 0..good.len() {
            let mut bytes = good.clone().into_bytes();
            bytes[at] ^= 1;
            let damaged = String::from_utf8(bytes).expect("text");
            assert!(TermFile::parse(&damaged).is_err(), "byte {at}");
            assert!(TermFile::parse(&good[..at]).is_err(), "cut at {at}");
        }
    }
}

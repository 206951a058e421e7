//! A change of the voter list that a member forwards to the leader. It is the payload of a
//! `REPORT_ASK`, and the progress is that of the `REPORT_TELL` ([`super::report`]).
//!
//! | payload | fields |
//! | --- | --- |
//! | add a voter | 2 as u8, its entry of `lighthouses` as text |
//! | remove a voter | 3 as u8, its name as text |
//! | progress | state u8 (0 complete, 1 pending, 2 rejected), a message for the operator as text |
//!
//! Receivers ignore further bytes.

use super::DecodeError;
use super::fields::{Reader, Sink};
use crate::api::error::{Result, invalid};
use crate::api::lighthouses::LighthouseEntry;

const ADD: u8 = 2;
const REMOVE: u8 = 3;

/// Maximum length of a text, in bytes. A message can quote two voter lists.
const TEXT_BYTES: usize = 8 << 10;

/// A change of the voter list. Applying it twice has the same result as applying it once.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum VoterChange {
    /// Adds a voter.
    Add(LighthouseEntry),
    /// Removes the voter with this name.
    Remove(String),
}

/// The progress of a [`VoterChange`] that was not rejected.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct VoterProgress {
    /// Whether the new list is in force and its voters have the claims. If not, the caller retries the change.
    pub is_complete: bool,
    /// The new list, or what the change waits for.
    pub message: String,
}

impl VoterProgress {
    pub(crate) fn pending(message: impl Into<String>) -> Self {
        Self { is_complete: false, message: message.into() }
    }
}

impl VoterChange {
    /// Returns whether the payload of a `REPORT_ASK` is a change, and not a question about work.
    pub(crate) fn is_one(payload: &[u8]) -> bool {
        matches!(payload.first(), Some(&(ADD | REMOVE)))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        match self {
            Self::Add(entry) => encode(ADD, &entry.render()),
            Self::Remove(name) => encode(REMOVE, name),
        }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let change = match decode(bytes)? {
            (ADD, entry) => LighthouseEntry::parse(entry).map(Self::Add),
            (REMOVE, name) => Some(Self::Remove(name.to_owned())),
            _ => None,
        };
        change.ok_or(DecodeError::BadField("voter change"))
    }
}

pub(crate) fn encode_progress(progress: &Result<VoterProgress>) -> Vec<u8> {
    match progress {
        Ok(progress) => encode((!progress.is_complete).into(), &progress.message),
        Err(error) => encode(2, error.message()),
    }
}

/// Decodes the leader's response. An unknown state counts as a rejection.
pub(crate) fn decode_progress(bytes: &[u8]) -> Result<Result<VoterProgress>, DecodeError> {
    Ok(match decode(bytes)? {
        (state @ (0 | 1), text) => {
            Ok(VoterProgress { is_complete: state == 0, message: text.to_owned() })
        }
        (_, text) => Err(invalid(text)),
    })
}

fn encode(kind: u8, text: &str) -> Vec<u8> {
    let mut bytes = vec![kind];
    bytes.put_text(text, TEXT_BYTES);
    bytes
}

fn decode(bytes: &[u8]) -> Result<(u8, &str), DecodeError> {
    let mut reader = Reader::new(bytes);
    Ok((reader.u8()?, reader.text(TEXT_BYTES)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_have_the_documented_bytes() {
        let add = VoterChange::Add(LighthouseEntry::parse("d=h:1").unwrap());
        let remove = VoterChange::Remove("c".to_owned());
        for (change, bytes) in [(add, &b"\x02\x05d=h:1"[..]), (remove, b"\x03\x01c")] {
            assert_eq!(change.encode(), bytes);
            assert_eq!(VoterChange::decode(&[bytes, b"later"].concat()), Ok(change));
        }
        for malformed in [&b""[..], b"\x02\x02d=", b"\x03\x02c", b"\x03\x01\xff", b"\x04\x00"] {
            assert!(VoterChange::decode(malformed).is_err(), "{malformed:?}");
        }
    }

    #[test]
    fn progress_survives_a_round_trip_and_long_messages_are_cut() {
        let complete = VoterProgress { is_complete: true, message: "a, b".to_owned() };
        let rejected = invalid("no");
        for progress in [Ok(complete), Ok(VoterProgress::pending("wait")), Err(rejected)] {
            assert_eq!(decode_progress(&encode_progress(&progress)), Ok(progress));
        }
        let long = encode_progress(&Ok(VoterProgress::pending("€".repeat(TEXT_BYTES))));
        assert_eq!(decode_progress(&long).unwrap().unwrap().message, "€".repeat(TEXT_BYTES / 3));
    }
}

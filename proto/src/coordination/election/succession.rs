//! Carries the handover note of exclusive work from one leader to the next.
//!
//! A leader attaches the note to its release. The voters attach it to their promises, so each
//! majority that elects a successor has it. The election does not interpret the note, apart from its
//! first 8 bytes: the term of the tenure that it describes.

use std::sync::Arc;
use std::time::Duration;

use super::rules::Promise;
use crate::time::Time;

/// Returns the term of the tenure that a note describes, or `None` for an empty note.
fn term_of(note: &[u8]) -> Option<u64> {
    note.first_chunk().map(|term| u64::from_le_bytes(*term))
}

/// What a voter tells candidates about the permits of earlier leaders.
#[derive(Default)]
pub(super) struct EarlierPermits {
    note: Arc<[u8]>,
    /// When the permits have expired that a leader with a longer lease may have given.
    pub(super) longer_permits: Time,
}

impl EarlierPermits {
    /// Keeps a note, unless it has one of a later tenure.
    pub(super) fn keep(&mut self, note: &[u8]) {
        if term_of(note) > term_of(&self.note) {
            self.note = note.into();
        }
    }

    /// Returns what to attach to a promise: the remaining milliseconds of the longer permits as u32, and
    /// the note, unless a later term than its own was proposed. Empty if there is neither.
    pub(super) fn attachment(&self, now: Time, highest_term: u64) -> Arc<[u8]> {
        let millis = self.longer_permits.since(now).as_micros().div_ceil(1000);
        let note = if term_of(&self.note) >= Some(highest_term) { &*self.note } else { &[] };
        if millis == 0 && note.is_empty() {
            return Arc::default();
        }
        [&u32::try_from(millis).unwrap_or(u32::MAX).to_le_bytes(), note].concat().into()
    }
}

/// What a new leader takes over.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Inheritance {
    /// The note of the last leader, if no other node can have led since.
    pub(crate) note: Option<Arc<[u8]>>,
    /// Time for which the permits of a leader with a longer lease can be valid.
    pub(crate) longer_permits: Duration,
}

/// What a candidate has learned about earlier leaders.
#[derive(Default)]
pub(super) struct Succession {
    /// The highest term in which a node may have led.
    highest: u64,
    earlier_permits: EarlierPermits,
    /// For each response in the open round: the voter, and the last tenure that it knows.
    reports: Vec<(u8, u64)>,
}

impl Succession {
    pub(super) fn begin_round(&mut self) {
        self.reports.clear();
    }

    /// Notes the response of the voter at `index` in the open round.
    pub(super) fn on_promise(&mut self, now: Time, index: u8, promise: &Promise, attached: &[u8]) {
        // This node cannot have led in a term that it has only proposed. `inherit` records those in which it
        // led.
        if !promise.term_is_yours {
            self.highest = self.highest.max(promise.term);
        }
        let (millis, note) = attached.split_first_chunk().unwrap_or((&[0; 4], &[]));
        let longer = now + Duration::from_millis(u32::from_le_bytes(*millis).into());
        self.earlier_permits.longer_permits = self.earlier_permits.longer_permits.max(longer);
        self.earlier_permits.keep(note);
        // A voter counts once, even if its response is retransmitted.
        self.reports.retain(|(other, _)| *other != index);
        self.reports.push((index, term_of(note).unwrap_or(promise.term)));
    }

    /// Returns what this node takes over as the leader in `term`.
    ///
    /// A majority must know the tenure of the note and no later term. A voter without a disk forgets
    /// terms when it restarts, so it is not enough that none reports a later one.
    pub(super) fn inherit(&mut self, now: Time, term: u64, quorum: usize) -> Inheritance {
        let note = std::mem::take(&mut self.earlier_permits.note);
        // After a later term, another leader may have given permits that the note does not list.
        let last = term_of(&note).filter(|last| *last >= self.highest);
        let reporters = self.reports.iter().filter(|(_, known)| Some(*known) == last).count();
        self.highest = term;
        let longer_permits = self.earlier_permits.longer_permits.since(now);
        Inheritance { note: (reporters >= quorum).then_some(note), longer_permits }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordination::election::rules::{Answer, Ballot};

    const NOW: Time = Time(1_000_000);

    /// Returns whether a candidate uses the note of term 5 after these responses: the highest term of each
    /// voter, and whether it has the note.
    fn inherits(answers: &[(u64, bool)]) -> bool {
        let mut succession = Succession::default();
        for (index, (term, has_note)) in (0..).zip(answers) {
            let mut earlier_permits = EarlierPermits::default();
            earlier_permits.keep(if *has_note { &[5, 0, 0, 0, 0, 0, 0, 0, 42] } else { &[] });
            let (ballot, answer) = (Ballot::default(), Answer::Free { own: None });
            let promise =
                Promise { ballot, pre_vote: false, answer, term: *term, term_is_yours: false };
            succession.on_promise(NOW, index, &promise, &earlier_permits.attachment(NOW, *term));
        }
        succession.inherit(NOW, 9000, 2).note.is_some()
    }

    #[test]
    fn a_note_counts_only_if_nobody_can_have_led_since() {
        assert!(inherits(&[(5, true), (5, false)]));
        assert!(inherits(&[(5, true), (0, true)]), "the release came after the restart");
        assert!(!inherits(&[(5, false), (5, false)]));
        assert!(!inherits(&[(5, true), (5, true), (6, false)]));
        assert!(!inherits(&[(5, true), (0, false)]), "the second one may have forgotten a leader");
    }

    #[test]
    fn a_candidate_learns_of_the_permits_of_a_longer_lease() {
        let longer = Duration::from_secs(9);
        let earlier_permits =
            EarlierPermits { longer_permits: NOW + longer, ..EarlierPermits::default() };
        let (ballot, answer) = (Ballot::default(), Answer::Free { own: None });
        let promise = Promise { ballot, pre_vote: false, answer, term: 5, term_is_yours: false };
        let mut succession = Succession::default();
        succession.on_promise(NOW, 0, &promise, &earlier_permits.attachment(NOW, 5));
        assert_eq!(
            succession.inherit(NOW, 9000, 1),
            Inheritance { note: None, longer_permits: longer }
        );
        assert!(earlier_permits.attachment(NOW + longer, 5).is_empty());
    }
}

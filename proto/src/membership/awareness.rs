//! The node's health score, which stretches its timeouts while it seems to be slow itself
//! (Lifeguard, local health multiplier; section IV-A).

/// The highest score.
const WORST: u32 = 8;

/// A score from 0 (healthy) to 8. Timeouts are multiplied by the score plus one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Awareness {
    score: u32,
}

impl Awareness {
    /// Raises the score: a result suggests a problem of this node itself.
    pub(super) fn worse(&mut self) {
        self.score = (self.score + 1).min(WORST);
    }

    /// Raises the score to 1. If pauses added up, a process that is paused regularly would detect no death.
    pub(super) fn note_pause(&mut self) {
        self.score = self.score.max(1);
    }

    /// Lowers the score after an answered probe.
    pub(super) fn better(&mut self) {
        self.score = self.score.saturating_sub(1);
    }

    pub(super) const fn score(self) -> u32 {
        self.score
    }

    /// Returns the factor for timeouts.
    pub(super) const fn factor(self) -> u32 {
        self.score + 1
    }
}

//! When an idle voter writes its file `term` again, so that a full or hanging disk shows before an election needs it.

use std::time::Duration;

use super::term_file::TermFile;
use crate::time::Time;

const INTERVAL: Duration = Duration::from_secs(60);

/// A check writes the term that the disk holds, so it cannot change the outcome of an election.
#[derive(Clone, Copy, Default)]
pub(super) enum DiskCheck {
    /// The voter has no file of its present list.
    #[default]
    Off,
    Scheduled(TermFile, Time),
    Running(TermFile),
}

impl DiskCheck {
    /// Returns the next check of a file that the disk holds.
    pub(super) fn after(now: Time, file: TermFile) -> Self {
        Self::Scheduled(file, now + INTERVAL)
    }

    /// Makes the check due, and lets it write this silence, if the file has this configuration and a longer one.
    pub(super) fn shorten_silence(&mut self, now: Time, configuration: u64, silence: Duration) {
        if let Self::Scheduled(file, _) = *self
            && file.configuration == configuration
            && file.silence > silence
        {
            *self = Self::Scheduled(TermFile { silence, ..file }, now);
        }
    }

    /// Returns the file to write if the check is due.
    pub(super) fn begin(&mut self, now: Time) -> Option<TermFile> {
        let Self::Scheduled(file, due) = *self else { return None };
        if now < due {
            return None;
        }
        *self = Self::Running(file);
        Some(file)
    }

    pub(super) const fn is_running(self) -> bool {
        matches!(self, Self::Running(_))
    }

    /// Handles the result of a write. Returns whether that was the check.
    pub(super) fn end(&mut self, now: Time, file: &TermFile) -> bool {
        let is_check = matches!(self, Self::Running(checked) if checked == file);
        if is_check {
            *self = Self::after(now, *file);
        }
        is_check
    }
}

//! What a caller reports about a request that it has sent: how many parts it has read, or that it wants nothing more.
//!
//! Feedback must pass a connection that is held because the receiver's queue of events is full: the handler that waits
//! for it may be what keeps the queue full. So it takes no number, and also travels in datagrams, as a frame `Want`
//! with a u64. A release is sent as a numbered extension as well, because nothing else confirms it.
//! A release of the number 0, which no request has, is a keepalive.

use std::collections::BTreeMap;

use super::datagram::Copies;
use super::frame::{GroupFrame, GroupFrameKind};
use crate::support::retransmit::Retransmit;
use crate::time::Time;

/// The number whose release is a keepalive.
pub(super) const KEEPALIVE: u64 = 0;
/// Number of datagrams that carry a release past a held connection.
const RELEASE_COPIES: u8 = 3;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Feedback {
    /// The application has read this many parts in total.
    Read(u64),
    Release,
}

impl Feedback {
    pub(crate) fn of(frame: &GroupFrame) -> Option<Self> {
        let bytes = (*frame.payload).try_into().ok().filter(|_| frame.kind == GroupFrameKind::Want);
        Some(match u64::from_le_bytes(bytes?) {
            u64::MAX => Self::Release,
            read => Self::Read(read),
        })
    }

    pub(super) fn frame(self, request: u64) -> GroupFrame {
        let value = match self {
            Self::Read(read) => read,
            Self::Release => u64::MAX,
        };
        GroupFrame::new(GroupFrameKind::Want, request, value.to_le_bytes().into())
    }
}

struct Release {
    request: u64,
    resend: Retransmit,
    copies_left: u8,
}

/// The unacknowledged releases, by the numbers of their frames.
#[derive(Default)]
pub(super) struct Releases(BTreeMap<u64, Release>);

impl Releases {
    pub(super) fn add(&mut self, number: u64, request: u64, resend: Retransmit) {
        self.0.insert(number, Release { request, resend, copies_left: RELEASE_COPIES });
    }

    pub(super) fn acknowledge(&mut self, number: u64) {
        while let Some(first) = self.0.first_entry().filter(|first| *first.key() <= number) {
            first.remove();
        }
    }

    pub(super) fn next_copy(&self) -> Option<Time> {
        self.0.values().map(|release| release.resend.deadline()).min()
    }

    /// Adds the copies that are due to `frames`, as far as there is `capacity`.
    pub(super) fn copy(&mut self, now: Time, capacity: &mut usize, frames: &mut Vec<GroupFrame>) {
        for release in self.0.values_mut().filter(|release| release.resend.is_due(now)) {
            let frame = Feedback::Release.frame(release.request);
            if !frame.take_capacity(capacity) {
                break;
            }
            frames.push(frame);
            release.resend.on_sent(now);
            release.copies_left -= 1;
        }
        self.0.retain(|_, release| release.copies_left > 0);
    }
}

impl Copies<'_> {
    /// Removes the feedback, and returns it with the numbers of its requests if they count in this epoch.
    pub(crate) fn take_feedback(&mut self, epoch: Option<u64>) -> Vec<(u64, Feedback)> {
        let mut taken = Vec::new();
        self.frames.retain(|frame| {
            let feedback = Feedback::of(frame);
            taken.extend(feedback.map(|feedback| (frame.number, feedback)));
            feedback.is_none()
        });
        if epoch == Some(self.epoch) { taken } else { Vec::new() }
    }
}

//! The last responses of this node's application, in case their datagrams or connections are lost.
//!
//! Responses have no acknowledgement. A member asks for those that it lacks (`copies`), and gets short ones as a
//! datagram and long ones on its next connection.

use std::collections::{BTreeSet, VecDeque};

use super::Numbering;
use super::datagram::is_small;
use super::frame::GroupFrame;
use super::receiving::Receiving;
use crate::context::Context;
use crate::limits;
use crate::time::Time;
use crate::timers::MessagingTimer;

struct Kept {
    until: Time,
    to: Numbering,
    /// The value of [`Receiving::connection_serial`] when the response was last queued.
    connection_serial: u64,
    answer: GroupFrame,
}

/// Responses in the order in which the application gave them.
#[derive(Default)]
struct History {
    kept: VecDeque<Kept>,
    bytes: usize,
}

impl History {
    /// Adds a response, and drops the oldest ones at a limit. The new one stays even if it is too
    /// long.
    fn push(&mut self, kept: Kept) {
        self.bytes += kept.answer.payload.len();
        while self.kept.len() >= limits::GROUP_ANSWERS_KEPT
            || (self.bytes > limits::GROUP_ANSWERS_KEPT_BYTES && !self.kept.is_empty())
        {
            self.drop_oldest();
        }
        self.kept.push_back(kept);
    }

    fn drop_oldest(&mut self) {
        self.bytes -= self.kept.pop_front().map_or(0, |kept| kept.answer.payload.len());
    }

    fn expire(&mut self, ctx: &mut Context, now: Time) {
        while self.kept.front().is_some_and(|kept| kept.until <= now) {
            self.drop_oldest();
        }
        match self.kept.front() {
            Some(kept) => ctx.timers.arm_by(kept.until, MessagingTimer::GroupAnswers),
            None => self.kept = VecDeque::new(),
        }
    }
}

/// Long responses have their own limits, so that they do not displace the short ones.
#[derive(Default)]
pub(crate) struct KeptAnswers {
    short: History,
    long: History,
}

impl KeptAnswers {
    /// Keeps a response for [`limits::GROUP_ANSWER_KEPT`].
    pub(super) fn add(
        &mut self,
        ctx: &mut Context,
        now: Time,
        to: Numbering,
        connection_serial: u64,
        answer: GroupFrame,
    ) {
        let until = now + limits::GROUP_ANSWER_KEPT;
        if self.len() == 0 {
            ctx.timers.arm(until, MessagingTimer::GroupAnswers);
        }
        let history = if is_small(ctx, &answer.payload) { &mut self.short } else { &mut self.long };
        history.push(Kept { until, to, connection_serial, answer });
    }

    /// Returns the short responses to the requests with these numbers, as far as they are kept.
    pub(super) fn find(&self, to: Numbering, numbers: &BTreeSet<u64>) -> Vec<GroupFrame> {
        if numbers.is_empty() {
            return Vec::new();
        }
        let of_member =
            self.short.kept.iter().filter(|kept| kept.to == to).map(|kept| &kept.answer);
        of_member.filter(|answer| numbers.contains(&answer.number)).cloned().collect()
    }

    /// Returns the numbers of a member's requests whose responses are kept.
    pub(super) fn numbers(&self, to: Numbering) -> impl Iterator<Item = u64> {
        let all = self.short.kept.iter().chain(&self.long.kept);
        all.filter(move |kept| kept.to == to).map(|kept| kept.answer.number)
    }

    /// Queues the long responses to these requests again if they were written to an earlier connection. Returns
    /// whether there was one.
    pub(super) fn requeue(
        &mut self,
        now: Time,
        to: Numbering,
        numbers: &BTreeSet<u64>,
        receiving: &mut Receiving,
    ) -> bool {
        let (current, mut has_queued) = (receiving.connection_serial(), false);
        for kept in &mut self.long.kept {
            let number = kept.answer.number;
            let is_lost =
                kept.to == to && kept.connection_serial != current && numbers.contains(&number);
            if is_lost
                && (receiving.has_response(number) || receiving.answer(now, kept.answer.clone()))
            {
                kept.connection_serial = current;
                has_queued = true;
            }
        }
        has_queued
    }

    /// Returns the short responses that the application gave after `since`, the last one first.
    pub(super) fn last(&self, to: Numbering, since: Time) -> Vec<GroupFrame> {
        let kept = self.short.kept.iter().rev();
        let recent = kept.take_while(|kept| kept.until > since + limits::GROUP_ANSWER_KEPT);
        recent.filter(|kept| kept.to == to).map(|kept| kept.answer.clone()).collect()
    }

    /// Removes the responses whose time is up.
    pub(crate) fn expire(&mut self, ctx: &mut Context, now: Time) {
        self.short.expire(ctx, now);
        self.long.expire(ctx, now);
    }

    pub(crate) fn len(&self) -> usize {
        self.short.kept.len() + self.long.kept.len()
    }
}

//! Asks the marked members for their failures, and the leader for the holders of jobs.

use std::sync::Arc;
use std::time::Duration;

use super::verdict::{Evidence, FailureReport};
use crate::context::Context;
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::report::{Question, decode_answer};
use crate::wire::{DecodeError, Message};

/// Time that a member has to respond.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Time for which a response also serves later callers.
const REUSED_FOR: Duration = Duration::from_millis(500);
/// Time after which a response is removed. A scrape of the metrics shows the responses to the previous one.
const KEPT_FOR: Duration = Duration::from_secs(330);

struct AskedMember {
    short_id: u32,
    /// Token of the request in flight.
    request: Option<u64>,
    /// When the last request has ended, and its result.
    response: Option<(Time, Option<Evidence>)>,
}

impl AskedMember {
    fn is_pending_or_recent(&self, now: Time, limit: Duration) -> bool {
        self.request.is_some()
            || self.response.as_ref().is_some_and(|(at, _)| now.since(*at) < limit)
    }
}

/// The members that were asked recently: the leader, and at most [`limits::FAILING_MEMBERS`] others.
#[derive(Default)]
pub(crate) struct Inquiry(SortedMap<MemberId, AskedMember>);

/// Returns the healthy members that have failures, including this node.
fn marked(ctx: &Context) -> impl Iterator<Item = (MemberId, &Member)> {
    ctx.members
        .iter()
        .filter(|(_, member)| member.is_healthy() && member.tags.groups().has_failures)
}

impl Inquiry {
    pub(super) fn remove_old_responses(&mut self, now: Time) {
        self.0.retain(|_, asked| asked.is_pending_or_recent(now, KEPT_FOR));
    }

    /// Sends the requests for which there is no fresh response.
    pub(crate) fn ask_marked(&mut self, ctx: &mut Context, now: Time, leader: Option<MemberId>) {
        let marked = marked(ctx).map(|(id, _)| id).take(limits::FAILING_MEMBERS);
        let mut wanted: Vec<_> = marked.collect();
        // The leader knows the holders of jobs, which matter only if a function fails.
        wanted.extend(leader.filter(|_| !wanted.is_empty()));
        self.0.retain(|id, asked| {
            let is_same = ctx.members.instance(*id, asked.short_id).is_some();
            // A request in flight keeps its entry, so that its response is recognized.
            asked.request.is_some() || (is_same && wanted.contains(id))
        });
        self.remove_old_responses(now);
        for id in wanted.into_iter().filter(|id| *id != SELF) {
            let Some(member) = ctx.members.get(id).filter(|member| member.is_healthy()) else {
                continue;
            };
            let (address, short_id) = (member.address(), member.short_id);
            let new = || AskedMember { short_id, request: None, response: None };
            let asked = self.0.get_or_insert_with(id, new);
            if !asked.is_pending_or_recent(now, REUSED_FOR) {
                let message = Message::ReportAsk { from: ctx.short_id(), to: short_id };
                let token = *asked.request.insert(ctx.next_token());
                ctx.start_exchange(address, token, &message, &Question::Jobs.encode(), TIMEOUT);
            }
        }
    }

    pub(crate) fn has_open_requests(&self) -> bool {
        self.0.values().any(|asked| asked.request.is_some())
    }

    pub(crate) fn has_sent(&self, token: u64) -> bool {
        self.0.values().any(|asked| asked.request == Some(token))
    }

    /// Handles the payload of a response, or `None` if there is none.
    ///
    /// # Errors
    /// The response is malformed. The member counts as unanswered.
    pub(crate) fn on_failure_response(
        &mut self,
        now: Time,
        token: u64,
        payload: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        let asked = self.0.values_mut().find(|asked| asked.request == Some(token));
        let Some(asked) = asked else { return Ok(()) };
        // This is stored first, so that a malformed response also ends the request.
        (asked.request, asked.response) = (None, Some((now, None)));
        let statements = payload.map(decode_answer).transpose()?;
        asked.response = Some((now, statements.map(Evidence::of_statements)));
        Ok(())
    }

    /// Judges the last responses. `own` returns the response of this node, and is only called if a member is marked.
    pub(crate) fn judge_responses(
        &self,
        ctx: &Context,
        leader: Option<MemberId>,
        own: &dyn Fn() -> Vec<u8>,
    ) -> FailureReport {
        if marked(ctx).next().is_none() {
            return FailureReport::default();
        }
        let name = |member: &Member| Arc::clone(&member.identity.name);
        let own = Evidence::of_statements(decode_answer(&own()).unwrap_or_default());
        let mut responses = vec![(ctx.name(), &own)];
        responses.extend(self.0.iter().filter_map(|(id, asked)| {
            let member =
                ctx.members.instance(*id, asked.short_id).filter(|member| member.is_healthy())?;
            Some((name(member), asked.response.as_ref()?.1.as_ref()?))
        }));
        let is_missing = |member: &Arc<str>| responses.iter().all(|(name, _)| name != member);
        let unanswered = marked(ctx).map(|(_, member)| name(member)).filter(is_missing).collect();
        // A leader that does not seek the lead, such as an agent, runs no function.
        let leader = leader.and_then(|id| ctx.members.get(id));
        let leader =
            leader.filter(|member| member.is_healthy() && member.candidacy.seeks).map(name);
        FailureReport::of_responses(&responses, leader, unanswered)
    }
}

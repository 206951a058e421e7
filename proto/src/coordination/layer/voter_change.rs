//! Changes of the voter list that an operator requests on any member.
//!
//! The member forwards the change to the leader, which applies it to its own list, so a member with
//! an outdated list cannot undo another change. The leader keeps no state for a request: the caller
//! retries until a leader reports that the new list is in force and its voters have the claims.

use std::sync::Arc;

use super::Coordination;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::lighthouses::LighthouseEntry;
use crate::context::Context;
use crate::coordination::election::refused;
use crate::limits;
use crate::membership::Membership;
use crate::membership::members::Member;
use crate::output::StreamFailure;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::report::from_stream;
use crate::wire::voter_change::{VoterChange, VoterProgress, decode_progress, encode_progress};
use crate::wire::{DecodeError, Message};

/// The requests whose outcome has not been taken, by token, at most [`limits::SURVEYS`].
#[derive(Default)]
pub(super) struct VoterRequests(SortedMap<u64, ChangeRequest>);

struct ChangeRequest {
    began: Time,
    leader: Arc<str>,
    /// `None` until the leader has responded.
    outcome: Option<Result<VoterProgress>>,
}

impl Coordination {
    /// Asks the leader for a change of the voter list, and returns the token for
    /// [`take_voter_progress`](Self::take_voter_progress).
    ///
    /// # Errors
    /// `invalid_config` if this node has no voter list; `busy` if too many requests are waiting.
    pub(crate) fn request_voter_change(
        &mut self,
        membership: &mut Membership,
        now: Time,
        change: &VoterChange,
    ) -> Result<u64> {
        if self.election.is_none() {
            return Err(refused("this node was started without voters; restart it with a list"));
        }
        let requests = &mut self.voter_requests.0;
        requests.retain(|_, request| now.since(request.began) < 2 * limits::STREAM_TIME); // abandoned
        if requests.len() >= limits::SURVEYS {
            let most = limits::SURVEYS;
            let text = format!("{most} changes of voters wait for the leader, which is the limit");
            return Err(Error::busy(text));
        }
        let ctx = &mut membership.ctx;
        let token = ctx.next_token();
        let leader = self.leader(ctx).map(|(name, _)| name).unwrap_or_default();
        let outcome = match ctx.members.with_name(&leader) {
            _ if leader == ctx.name() => Some(self.apply_voter_change(membership, now, change)),
            Some(member) if member.is_healthy() => {
                let message = Message::ReportAsk { from: ctx.short_id(), to: member.short_id };
                ctx.start_exchange(
                    member.address(),
                    token,
                    &message,
                    &change.encode(),
                    limits::STREAM_TIME,
                );
                None
            }
            Some(_) | None => Some(Ok(no_leader())),
        };
        self.voter_requests.0.insert(token, ChangeRequest { began: now, leader, outcome });
        Ok(token)
    }

    /// Returns the outcome of a request, once. Returns `None` while the leader's response is due.
    ///
    /// # Errors
    /// `invalid_config` if the leader has rejected the change.
    pub(crate) fn take_voter_progress(&mut self, token: u64) -> Result<Option<VoterProgress>> {
        let outcome = match self.voter_requests.0.get_mut(&token) {
            Some(request) => request.outcome.take(),
            None => Some(Ok(VoterProgress::pending("the request to the leader has expired"))),
        };
        if outcome.is_some() {
            self.voter_requests.0.remove(&token);
        }
        outcome.transpose()
    }

    /// Handles the end of a TCP exchange. Returns false if it belongs to no request.
    pub(super) fn on_voter_change_stream(
        &mut self,
        ctx: &mut Context,
        token: u64,
        response: &Result<Vec<u8>, StreamFailure>,
    ) -> bool {
        let Some(request) = self.voter_requests.0.get_mut(&token) else { return false };
        let leader = &request.leader;
        let pending = |text: String| Ok(VoterProgress::pending(text));
        let decode = |bytes| match from_stream(ctx.cluster_tag, bytes)? {
            (Message::ReportTell { .. }, payload) => decode_progress(&payload),
            _ => Err(DecodeError::BadField("message kind")),
        };
        request.outcome = Some(match response.as_deref() {
            Err(_) => pending(format!("the leader {leader} does not respond on TCP")),
            Ok([]) => pending(format!("the leader {leader} closed the connection")),
            Ok(bytes) => decode(bytes).unwrap_or_else(|error| {
                pending(format!("the response of the leader {leader} is malformed: {error}"))
            }),
        });
        true
    }

    /// Applies a change that a member has forwarded, and returns the payload of the response.
    pub(super) fn serve_voter_change(
        &mut self,
        membership: &mut Membership,
        now: Time,
        payload: &[u8],
    ) -> Result<Vec<u8>, DecodeError> {
        let change = VoterChange::decode(payload)?;
        Ok(encode_progress(&self.apply_voter_change(membership, now, &change)))
    }

    /// Proposes the changed list if this node leads, and returns the progress. A retry of the same change is
    /// harmless.
    fn apply_voter_change(
        &mut self,
        membership: &mut Membership,
        now: Time,
        change: &VoterChange,
    ) -> Result<VoterProgress> {
        if self.leader(&membership.ctx).is_none_or(|(name, _)| name != membership.ctx.name()) {
            return Ok(no_leader());
        }
        let present = membership.ctx.settings.lighthouse_entries();
        let wanted = changed(&present, change)?;
        if wanted.len() < present.len() {
            check_majority_is_healthy(&membership.ctx, &wanted)?;
        }
        let entries: Vec<_> = wanted.iter().map(LighthouseEntry::render).collect();
        let names = names(&wanted);
        // The first request only proposes the list. A retry finds it in force, and completes once
        // the voters have the claims.
        let is_in_force = wanted == present;
        let mut outcome = self.change_lighthouses(membership, now, &entries);
        if outcome.is_ok() && is_in_force {
            outcome = self.list_settled(membership);
        }
        match outcome {
            Ok(()) if is_in_force => {
                Ok(VoterProgress { is_complete: true, message: format!("the voters are {names}") })
            }
            Ok(()) => Ok(VoterProgress::pending(format!("the leader has proposed {names}"))),
            Err(error) if error.code() == ErrorCode::NotLeader => Ok(no_leader()),
            Err(error) if error.code() == ErrorCode::Busy => {
                Ok(VoterProgress::pending(error.message()))
            }
            Err(error) => Err(error),
        }
    }
}

/// Rejects a list that could elect no leader, because no later change could repair it.
fn check_majority_is_healthy(ctx: &Context, list: &[LighthouseEntry]) -> Result<()> {
    let is_down = |entry: &&LighthouseEntry| {
        !ctx.members.with_name(&entry.name).is_some_and(Member::is_healthy)
    };
    let down: Vec<_> = list.iter().filter(is_down).cloned().collect();
    if down.is_empty() || 2 * down.len() < list.len() {
        return Ok(());
    }
    let (list, down) = (names(list), names(&down));
    Err(refused(format!(
        "the voters {list} would have no majority without {down}; remove or restart a lost \
             voter first"
    )))
}

/// Returns the list with a change, sorted.
fn changed(list: &[LighthouseEntry], change: &VoterChange) -> Result<Vec<LighthouseEntry>> {
    let mut list = list.to_vec();
    match change {
        VoterChange::Remove(name) => list.retain(|entry| entry.name != *name),
        VoterChange::Add(new) => match list.iter().find(|entry| entry.name == new.name) {
            None => list.push(new.clone()),
            Some(entry) if entry == new => {}
            Some(entry) => {
                let (name, entry) = (&entry.name, entry.render());
                return Err(refused(format!("{name} is already a voter, as {entry}; replace it")));
            }
        },
    }
    list.sort_unstable();
    Ok(list)
}

fn names(list: &[LighthouseEntry]) -> String {
    list.iter().map(|entry| entry.name.as_str()).collect::<Vec<_>>().join(", ")
}

fn no_leader() -> VoterProgress {
    VoterProgress::pending("waiting for a leader")
}

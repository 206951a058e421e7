//! One survey: which member is asked what, and when. The caller carries the questions and answers.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::WorkQuery;
use super::tally::{Selection, WorkTally};
use crate::api::work::WorkReport;
use crate::limits;
use crate::membership::roles::MemberRoles;
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::DecodeError;
use crate::wire::report::{Fact, Question, decode_answer};

/// A healthy member, as the table had it when the survey began.
pub(crate) struct SurveyedMember {
    pub(crate) name: Arc<str>,
    pub(crate) roles: MemberRoles,
}

/// A question that is ready to be sent.
pub(crate) struct SurveyRequest {
    pub(crate) member: Arc<str>,
    pub(crate) question: Question,
    /// Time after which the caller must report that there is no response.
    pub(crate) within: Duration,
}

pub(crate) struct Survey {
    query: WorkQuery,
    began: Time,
    timeout: Duration,
    /// The member that the asking node regards as the leader.
    leader: Option<Arc<str>>,
    /// Members that are asked only if they may want a job.
    others: PagedSet<Arc<str>>,
    /// Members to ask for their facts, each with the name after which the facts begin.
    waiting: VecDeque<(Arc<str>, Arc<str>)>,
    /// Questions of the second round that have not been sent.
    waiting_keys: Vec<(Arc<str>, Question)>,
    /// The members that are being asked, by the token of the exchange.
    asked: SortedMap<u64, Arc<str>>,
    received_bytes: usize,
    tally: WorkTally,
    /// The result of the first round.
    selection: Option<Selection>,
}

impl Survey {
    /// Begins a survey. Of the members that list a key, the first one in `peers` is asked for its name.
    pub(crate) fn new(
        query: WorkQuery,
        began: Time,
        timeout: Duration,
        leader: Option<Arc<str>>,
        peers: Vec<SurveyedMember>,
    ) -> Self {
        let is_wanted = |group: &str| query.name.as_deref().is_none_or(|name| name == group);
        let (mut waiting, mut others) = (VecDeque::new(), PagedSet::new());
        // Roles do not show who wants a job. The leader names those members, so it is asked first. Without a
        // leader, all members are asked.
        for SurveyedMember { name, roles } in &peers {
            if leader.as_ref() == Some(name) {
                waiting.push_front((Arc::clone(name), Arc::default()));
            } else if leader.is_none() || roles.names().any(|name| is_wanted(name)) {
                waiting.push_back((Arc::clone(name), Arc::default()));
            } else {
                others.insert(Arc::clone(name));
            }
        }
        let tally = WorkTally::new(leader.clone(), peers);
        let (waiting_keys, asked) = (Vec::new(), SortedMap::new());
        Self {
            query,
            began,
            timeout,
            leader,
            others,
            waiting,
            waiting_keys,
            asked,
            received_bytes: 0,
            tally,
            selection: None,
        }
    }

    /// Also asks the members that are in no group.
    pub(crate) fn ask_all(&mut self) {
        let others = std::mem::take(&mut self.others);
        self.waiting.extend(others.into_iter().map(|name| (name, Arc::default())));
    }

    /// Returns the next question, or `None` if none can be sent now. The caller passes its outcome to
    /// [`on_answer`](Self::on_answer) with the same token.
    ///
    /// An exchange takes at most a third of the timeout, and the first round begins none after half of
    /// it. Members that do not respond therefore leave time for the second round.
    pub(crate) fn next_request(&mut self, now: Time, token: u64) -> Option<SurveyRequest> {
        if self.asked.len() >= limits::WORK_SURVEY_STREAMS {
            return None;
        }
        let elapsed = now.since(self.began);
        if elapsed > self.timeout / 2 {
            self.waiting.drain(..).for_each(|(member, _)| self.tally.add_silence(member));
        }
        // The first round is complete. The second one asks for the names of the selected keys.
        if self.selection.is_none() && self.waiting.is_empty() && self.asked.is_empty() {
            let selection = self.tally.select(&self.query);
            self.waiting_keys = selection.questions();
            self.selection = Some(selection);
        }
        if elapsed > self.timeout {
            self.waiting_keys.clear();
        }
        let (member, question) = match self.waiting_keys.pop() {
            Some(request) => request,
            None => {
                let (member, after) = self.waiting.pop_front()?;
                let (name, known) = (self.query.name.clone(), self.tally.digests());
                (member, Question::Work { name, after, known })
            }
        };
        self.asked.insert(token, Arc::clone(&member));
        let within = (self.timeout / 3).min(self.timeout.saturating_sub(elapsed));
        Some(SurveyRequest { member, question, within })
    }

    /// Returns whether the exchange with this token belongs to this survey.
    pub(crate) fn awaits(&self, token: u64) -> bool {
        self.asked.contains_key(&token)
    }

    /// Handles the payload of a response, or `None` if there is none.
    ///
    /// # Errors
    /// The response is malformed, or exceeds the size limit. The member counts as unanswered.
    pub(crate) fn on_answer(
        &mut self,
        token: u64,
        payload: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        let Some(member) = self.asked.remove(&token) else { return Ok(()) };
        let taken = payload.map(|payload| self.add_response(&member, payload));
        // Only the first round counts silent members. A missing response of the second one costs only the
        // names of keys.
        if self.selection.is_none() {
            if taken != Some(Ok(())) {
                self.tally.add_silence(Arc::clone(&member));
            }
            // Only the leader can name the members that want a job.
            if self.leader == Some(member) && !self.tally.has_leader() {
                self.ask_all();
            }
        }
        taken.unwrap_or(Ok(()))
    }

    /// Adds the facts of a response to the tally, or in the second round its keys to the selection.
    fn add_response(&mut self, member: &Arc<str>, payload: &[u8]) -> Result<(), DecodeError> {
        if self.received_bytes + payload.len() > limits::WORK_SURVEY_BYTES {
            return Err(DecodeError::Oversized);
        }
        self.received_bytes += payload.len();
        for (name, fact) in decode_answer(payload)? {
            if let Some(selection) = &mut self.selection {
                if let Fact::Key(key) = fact {
                    selection.add_key(key);
                }
                continue;
            }
            if let Fact::Candidates(job) = &fact {
                let candidates =
                    job.permits.iter().filter_map(|permit| self.others.take(&permit.member));
                self.waiting.extend(candidates.map(|name| (name, Arc::default())));
            }
            // The response was full. The member is asked again, for the facts after this name.
            if fact == Fact::More {
                self.waiting.push_front((Arc::clone(member), name));
                break;
            }
            self.tally.add(member, name, fact);
        }
        Ok(())
    }

    /// Returns the report once all responses are in. Call it after
    /// [`next_request`](Self::next_request) has returned `None`.
    pub(crate) fn finish(&mut self) -> Option<WorkReport> {
        let selection = self.selection.take_if(|_| self.asked.is_empty())?;
        Some(selection.into_report())
    }
}

//! Requests of an operator: the list of tasks or locks, and the lookup or release of a claim. Each asks all keepers over
//! streams.

use std::time::Duration;

use super::io::{ClaimIo, request};
use super::keeper::Keeper;
use super::keepers::healthy;
use super::registers::next_page;
use crate::api::error::{Error, Result};
use crate::api::task::Finding;
use crate::context::Context;
use crate::coordination::register::Register;
use crate::coordination::tasks::registers::{Inspection, Inventory};
use crate::ids::Ticket;
use crate::limits;
use crate::output::Notice;
use crate::support::invariant::Invariant;
use crate::support::paged::PagedMap;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::claims::RowsRequest;
use crate::wire::registers::RegisterRow;

/// Time for one response.
const RESPONSE_TIME: Duration = Duration::from_secs(2);

struct KeeperSurvey {
    inspection: Inspection,
    /// Short ids of the members that were not asked yet, each with the first register to request.
    unasked: Vec<(u32, ClaimKey)>,
    /// The member that each exchange asks, by its token.
    exchanges: SortedMap<u64, u32>,
    responses: usize,
    /// Number of responses that a result needs.
    needed: usize,
    /// Names of the keepers that have not responded.
    silent: Vec<String>,
    registers: PagedMap<ClaimKey, Register>,
    remaining: Duration,
}

#[derive(Default)]
pub(super) struct Surveys {
    /// By ticket.
    open: SortedMap<Ticket, KeeperSurvey>,
}

impl Surveys {
    pub(super) const fn len(&self) -> usize {
        self.open.len()
    }

    pub(super) fn ticket_of(&self, token: u64) -> Option<Ticket> {
        self.open
            .iter()
            .find(|(_, survey)| survey.exchanges.contains_key(&token))
            .map(|(ticket, _)| *ticket)
    }

    pub(super) fn begin_survey(
        &mut self,
        io: &mut ClaimIo<'_>,
        keeper: &mut Keeper,
        ticket: Ticket,
        inspection: Inspection,
    ) {
        let voters = io.voters;
        let asked = healthy(io.ctx, |member| voters.names.contains(&member.identity.name));
        let is_asked =
            |name: &str| asked.iter().any(|member| *io.ctx.members.name_of(*member) == *name);
        let silent = voters.names.iter().filter(|name| !is_asked(name)).map(ToString::to_string);
        let needed = match inspection {
            // A keeper that still has the row would copy it back.
            Inspection::Claim { releases: true, .. } => voters.names.len(),
            Inspection::Claim { .. } | Inspection::List(_) => voters.majority(),
        };
        let mut survey = KeeperSurvey {
            inspection,
            unasked: asked.iter().map(|member| (*member, ClaimKey::default())).collect(),
            exchanges: SortedMap::new(),
            responses: 0,
            needed,
            silent: silent.collect(),
            registers: PagedMap::new(),
            remaining: Duration::ZERO,
        };
        if asked.len() < needed {
            survey.unasked.clear(); // a release that cannot succeed changes nothing
        }
        self.continue_survey(io, keeper, ticket, survey);
    }

    /// Handles the end of an exchange. `payload` is `None` if it has failed.
    pub(super) fn on_survey_response(
        &mut self,
        io: &mut ClaimIo<'_>,
        keeper: &mut Keeper,
        ticket: Ticket,
        token: u64,
        payload: Option<&[u8]>,
    ) {
        let Some(mut survey) = self.open.remove(&ticket).invariant("a stream has a survey") else {
            return;
        };
        if let Some(member) = survey.exchanges.remove(&token) {
            survey.add(io.ctx, io.now, member, payload);
        }
        self.continue_survey(io, keeper, ticket, survey);
    }

    fn continue_survey(
        &mut self,
        io: &mut ClaimIo<'_>,
        keeper: &mut Keeper,
        ticket: Ticket,
        mut survey: KeeperSurvey,
    ) {
        while survey.exchanges.len() < limits::WORK_SURVEY_STREAMS
            && let Some((member, start)) = survey.unasked.pop()
        {
            let question = match survey.inspection {
                Inspection::List(_) => RowsRequest::Registers { voters: None, start },
                Inspection::Claim { key, releases } => RowsRequest::Claim { key, releases },
            };
            if member == io.ctx.short_id() {
                let payload = keeper.respond(io, member, question);
                survey.add(io.ctx, io.now, member, payload.as_deref());
            } else if let Some(token) = request(io.ctx, member, &question, RESPONSE_TIME) {
                survey.exchanges.insert(token, member);
            } else {
                survey.add(io.ctx, io.now, member, None);
            }
        }
        if survey.exchanges.is_empty() {
            io.ctx.notices.push_back(Notice::found(ticket, survey.finding(io.ctx, io.now)));
        } else {
            self.open.insert(ticket, survey);
        }
    }
}

impl KeeperSurvey {
    /// Adds the response of a member, or notes that it has sent no valid one.
    fn add(&mut self, ctx: &Context, now: Time, member: u32, payload: Option<&[u8]>) {
        if !payload.is_some_and(|payload| self.read(now, member, payload)) {
            self.silent.push(ctx.members.name_of(member).to_string());
        }
    }

    /// Returns false if the response is malformed, or the list has reached its limit.
    fn read(&mut self, now: Time, member: u32, payload: &[u8]) -> bool {
        if matches!(self.inspection, Inspection::List(_)) {
            let Ok(rows) = RegisterRow::take_all(payload) else { return false };
            for row in &rows {
                self.registers.get_or_default(row.key).merge(now, &row.state);
            }
            if let Some(start) = next_page(&rows) {
                self.unasked.push((member, start));
                return self.registers.len() < limits::CLAIMS;
            }
        } else {
            let Some(bytes) = payload.first_chunk() else { return false };
            let millis = u64::from_le_bytes(*bytes);
            self.remaining = self.remaining.max(Duration::from_millis(millis));
        }
        self.responses += 1;
        true
    }

    fn finding(self, ctx: &Context, now: Time) -> Result<Finding> {
        if self.responses < self.needed {
            let text = format!(
                "this needs the responses of {} voters; these are unreachable: {}",
                self.needed,
                self.silent.join(", ")
            );
            return Err(Error::timeout(text));
        }
        let Inspection::List(listed) = self.inspection else {
            return Ok(Finding::Claim(Some(self.remaining).filter(|time| !time.is_zero())));
        };
        let contents =
            self.registers.iter().map(|(key, register)| (*key, register.state(now).content));
        Ok(Inventory(contents.collect()).finding(ctx, listed))
    }
}

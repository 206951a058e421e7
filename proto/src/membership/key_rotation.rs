//! Key rotation: finds out which member has which keys, and switches all members to a new key.
//!
//! Keys never travel over the network; the operator installs them on each node. Members exchange
//! only the ids of their keys. A node that rotates to a key asks all members for their ids. Once
//! every member has the new key, the node asks all of them to encrypt with it.

use std::sync::Arc;
use std::time::Duration;

use super::members::{Member, MemberId, SELF};
use crate::api::error::{Error, Result};
use crate::api::keys::MemberKeys;
use crate::context::Context;
use crate::ids::Ticket;
use crate::limits;
use crate::output::Notice;
use crate::secure::{KeyId, KeyRing};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{KeyIds, Message};

/// Maximum number of members that are asked concurrently.
const BATCH: usize = 64;
/// Interval between two batches.
const BATCH_INTERVAL: Duration = Duration::from_millis(50);
/// Interval after which a member is asked again if its response is missing or not the expected one.
const RESEND: Duration = Duration::from_millis(400);
/// Maximum number of member names in one part of an error text.
const NAMES_SHOWN: usize = 8;

/// The purpose of a survey of the members' keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goal {
    /// List the keys of each member.
    Report,
    /// Encrypt with this key on every member, as soon as all ALIVE and SUSPECTED members have it.
    Rotate(KeyId),
}

/// The surveys of this node that are not finished.
#[derive(Default)]
pub(crate) struct KeyRotation {
    /// By the ticket that the caller chose.
    surveys: SortedMap<Ticket, RunningSurvey>,
    last_sequence: u32,
}

struct RunningSurvey {
    goal: Goal,
    /// Whether every member has the key of [`Goal::Rotate`] and is asked to encrypt with it.
    is_switching: bool,
    deadline: Time,
    /// The sequence number of the queries. Answers to earlier queries are ignored.
    sequence: u32,
    /// Members that were asked, by short id: another instance of a member is asked again.
    asked: SortedMap<u32, Asked>,
}

struct Asked {
    /// When the member is asked again.
    due: Time,
    /// The last response.
    ids: Option<KeyIds>,
}

impl KeyRotation {
    /// The number of surveys that are not finished.
    pub(crate) fn len(&self) -> usize {
        self.surveys.len()
    }

    /// Adds a survey. [`advance`](Self::advance) sends its first queries.
    ///
    /// # Errors
    /// `busy` if too many surveys are not finished.
    pub(crate) fn start(
        &mut self,
        now: Time,
        ticket: Ticket,
        goal: Goal,
        timeout: Duration,
    ) -> Result<()> {
        if self.surveys.len() >= limits::SURVEYS {
            let text = format!(
                "{} keyring calls wait for answers of members, which is the limit",
                limits::SURVEYS
            );
            return Err(Error::busy(text));
        }
        let deadline = now + timeout.min(limits::WAIT);
        let (sequence, asked) = (self.next_sequence(), SortedMap::new());
        let survey = RunningSurvey { goal, is_switching: false, deadline, sequence, asked };
        self.surveys.insert(ticket, survey);
        Ok(())
    }

    /// Ends a survey that only lists keys. A rotation continues.
    pub(crate) fn cancel(&mut self, ctx: &mut Context, ticket: Ticket) {
        if self.surveys.get(&ticket).is_some_and(|survey| survey.goal == Goal::Report) {
            self.surveys.remove(&ticket);
            ctx.timers.disarm(MembershipTimer::KeySurvey(ticket));
        }
    }

    fn next_sequence(&mut self) -> u32 {
        self.last_sequence = self.last_sequence.wrapping_add(1);
        self.last_sequence
    }

    /// Asks the members whose response is missing. Reports the outcome as [`Notice::Keys`] if the
    /// survey is complete or its time has passed.
    ///
    /// Returns a key if every member has it and this node must encrypt with it now. The caller then
    /// passes the result of that change to [`on_key_used`](Self::on_key_used), and calls this
    /// method again.
    pub(crate) fn advance(
        &mut self,
        ctx: &mut Context,
        now: Time,
        ticket: Ticket,
        ring: &KeyRing,
    ) -> Option<KeyId> {
        let survey = self.surveys.get_mut(&ticket)?;
        let missing = survey.missing(ctx);
        let outcome = if missing.is_empty() {
            match survey.goal {
                Goal::Rotate(key) if !survey.is_switching => return Some(key),
                Goal::Rotate(_) | Goal::Report => Ok(survey.report(ctx, ring)),
            }
        } else if now >= survey.deadline {
            survey.timed_out(ctx, ring, &missing)
        } else {
            survey.ask(ctx, now, &missing);
            let next = (now + BATCH_INTERVAL).min(survey.deadline);
            ctx.timers.arm(next, MembershipTimer::KeySurvey(ticket));
            return None;
        };
        self.finish(ctx, ticket, outcome);
        None
    }

    /// Continues a rotation after this node changed its key. An error ends the rotation: the key
    /// was removed from this node in the meantime.
    pub(crate) fn on_key_used(&mut self, ctx: &mut Context, ticket: Ticket, outcome: Result<()>) {
        if let Err(error) = outcome {
            self.finish(ctx, ticket, Err(error));
            return;
        }
        let sequence = self.next_sequence();
        if let Some(survey) = self.surveys.get_mut(&ticket) {
            survey.is_switching = true;
            survey.sequence = sequence;
            survey.asked.clear();
        }
    }

    /// Stores the response of a member. Returns the ticket of the survey if that was the last missing
    /// answer; the caller then calls [`advance`](Self::advance).
    pub(crate) fn on_answer(
        &mut self,
        ctx: &Context,
        sequence: u32,
        member: Option<MemberId>,
        ids: KeyIds,
    ) -> Option<Ticket> {
        let short_id = ctx.members.get(member?)?.short_id;
        let mut surveys = self.surveys.iter_mut();
        let (ticket, survey) = surveys.find(|(_, survey)| survey.sequence == sequence)?;
        survey.asked.get_mut(&short_id)?.ids = Some(ids);
        survey.missing(ctx).is_empty().then_some(*ticket)
    }

    fn finish(&mut self, ctx: &mut Context, ticket: Ticket, outcome: Result<Vec<MemberKeys>>) {
        self.surveys.remove(&ticket);
        ctx.notices.push_back(Notice::Keys { ticket: ticket.0, outcome });
    }
}

impl RunningSurvey {
    /// Returns the members that have not given the expected response.
    ///
    /// This includes SUSPECTED members. Such a member may recover at any time, and it could not
    /// read the packets of the others if they had switched to a key that it does not have.
    fn missing(&self, ctx: &Context) -> Vec<MemberId> {
        let members =
            ctx.members.healthy_others().filter(|(_, member)| !self.is_satisfied_by(member));
        members.map(|(id, _)| id).collect()
    }

    /// Returns whether a member's last response is what this phase of the survey waits for.
    fn is_satisfied_by(&self, member: &Member) -> bool {
        self.answer_of(member).is_some_and(|ids| match self.goal {
            Goal::Report => true,
            // The first key of a member is the one that encrypts.
            Goal::Rotate(key) if self.is_switching => ids.as_slice().first() == Some(&key.0),
            Goal::Rotate(key) => ids.as_slice().contains(&key.0),
        })
    }

    fn answer_of(&self, member: &Member) -> Option<KeyIds> {
        self.asked.get(&member.short_id)?.ids
    }

    /// Sends queries to the next batch of these members.
    fn ask(&mut self, ctx: &mut Context, now: Time, members: &[MemberId]) {
        // The key with which the member must encrypt from now on, or 0 for a mere query.
        let first = match self.goal {
            Goal::Rotate(key) if self.is_switching => key.0,
            Goal::Rotate(_) | Goal::Report => 0,
        };
        let message = Message::KeysAsk { sequence: self.sequence, from: ctx.short_id(), first };
        let mut count = 0;
        for id in members {
            let Some(member) = ctx.members.existing(*id) else { continue };
            let (short_id, to) = (member.short_id, member.address());
            let asked = self.asked.get(&short_id);
            if asked.is_some_and(|asked| now < asked.due) {
                continue;
            }
            let ids = asked.and_then(|asked| asked.ids);
            self.asked.insert(short_id, Asked { due: now + RESEND, ids });
            ctx.send(to, &message);
            count += 1;
            if count == BATCH {
                break;
            }
        }
    }

    /// Returns the keys of all healthy members, sorted by name. `ring` has the keys of this node.
    fn report(&self, ctx: &Context, ring: &KeyRing) -> Vec<MemberKeys> {
        let healthy = ctx.members.iter().filter(|(_, member)| member.is_healthy());
        let mut report: Vec<_> = healthy
            .map(|(id, member)| {
                let ids = match id {
                    SELF => Some(ring.ids()),
                    _ => self
                        .answer_of(member)
                        .map(|ids| ids.as_slice().iter().copied().map(KeyId).collect()),
                };
                MemberKeys {
                    name: Arc::clone(&member.identity.name),
                    answered: ids.is_some(),
                    keys: ids.iter().flatten().map(KeyId::to_string).collect(),
                }
            })
            .collect();
        report.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        report
    }

    /// Returns the outcome of a survey that ends while responses are missing.
    fn timed_out(
        &self,
        ctx: &Context,
        ring: &KeyRing,
        missing: &[MemberId],
    ) -> Result<Vec<MemberKeys>> {
        let Goal::Rotate(key) = self.goal else {
            return Ok(self.report(ctx, ring));
        };
        let (mut without_key, mut silent) = (Vec::new(), Vec::new());
        for member in missing.iter().filter_map(|id| ctx.members.get(*id)) {
            let names =
                if self.answer_of(member).is_some() { &mut without_key } else { &mut silent };
            names.push(&*member.identity.name);
        }
        let parts = [("it is missing on", without_key), ("no answer from", silent)];
        let parts = parts.iter().filter(|(_, names)| !names.is_empty());
        let parts = parts.map(|(what, names)| format!("{what} {}", listed(names)));
        let members = parts.collect::<Vec<_>>().join("; ");
        let text = if self.is_switching {
            format!(
                "some members do not encrypt with key {key} yet: {members}; rotate again before \
                 you retire the old key"
            )
        } else {
            format!("not every member has key {key}, and nothing was changed: {members}")
        };
        Err(Error::timeout(text))
    }
}

/// Joins names for an error text, and counts those beyond [`NAMES_SHOWN`].
fn listed(names: &[&str]) -> String {
    match names.split_at_checked(NAMES_SHOWN) {
        Some((shown, more)) if !more.is_empty() => {
            format!("{} and {} more", shown.join(", "), more.len())
        }
        _ => names.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::{Key, KeyList, Seeded};

    const TICKET: Ticket = Ticket(7);

    fn key(seed: u64) -> Key {
        Key::generate(&mut Seeded::new(seed)).expect("a seeded source always has bytes")
    }

    /// A rotation to the second key that has asked "a" and "b".
    fn rotation() -> (Context, KeyRotation, KeyRing) {
        let mut ctx = Context::for_test(&["a", "b"]);
        let mut rotation = KeyRotation::default();
        let ring = KeyRing::new(&KeyList(vec![key(1), key(2)]));
        let goal = Goal::Rotate(key(2).id());
        rotation.start(Time::ZERO, TICKET, goal, Duration::from_secs(5)).expect("there is room");
        assert_eq!(rotation.advance(&mut ctx, Time::ZERO, TICKET, &ring), None);
        assert_eq!(ctx.transmits.len(), 2);
        (ctx, rotation, ring)
    }

    /// The member responds with these keys. Returns true if that was the last missing response.
    fn answer(ctx: &Context, rotation: &mut KeyRotation, name: &str, keys: &[Key]) -> bool {
        let (sequence, member) = (rotation.last_sequence, ctx.members.by_name(name));
        let ids = keys.iter().map(|key| key.id().0).collect();
        rotation.on_answer(ctx, sequence, member, ids) == Some(TICKET)
    }

    #[test]
    fn the_key_changes_after_every_member_has_the_new_one() {
        let (mut ctx, mut rotation, ring) = rotation();
        assert!(!answer(&ctx, &mut rotation, "a", &[key(1)]));
        assert!(!answer(&ctx, &mut rotation, "b", &[key(1), key(2)]));
        assert!(answer(&ctx, &mut rotation, "a", &[key(1), key(2)]));
        let used = rotation.advance(&mut ctx, Time::ZERO, TICKET, &ring);
        assert_eq!(used, Some(key(2).id()));
        rotation.on_key_used(&mut ctx, TICKET, Ok(()));
        assert_eq!(rotation.advance(&mut ctx, Time::ZERO, TICKET, &ring), None);
        assert_eq!(ctx.transmits.len(), 4, "both are asked to encrypt with it");
        assert!(!answer(&ctx, &mut rotation, "a", &[key(2), key(1)]));
        assert!(answer(&ctx, &mut rotation, "b", &[key(2), key(1)]));
        assert_eq!(rotation.advance(&mut ctx, Time::ZERO, TICKET, &ring), None);
        assert!(matches!(ctx.notices.pop_front(), Some(Notice::Keys { outcome: Ok(_), .. })));
        assert_eq!(rotation.len(), 0);
    }

    #[test]
    fn a_timeout_names_the_members_that_lack_the_key_or_do_not_answer() {
        let (mut ctx, mut rotation, ring) = rotation();
        assert!(!answer(&ctx, &mut rotation, "a", &[key(1)]));
        let late = Time::ZERO + Duration::from_secs(5);
        assert_eq!(rotation.advance(&mut ctx, late, TICKET, &ring), None);
        let Some(Notice::Keys { outcome: Err(error), .. }) = ctx.notices.pop_front() else {
            panic!("the outcome is an error");
        };
        let text = error.message();
        assert!(
            text.ends_with("nothing was changed: it is missing on a; no answer from b"),
            "{text}"
        );
    }

    #[test]
    fn long_lists_of_names_are_cut() {
        assert_eq!(listed(&["a", "b"]), "a, b");
        assert_eq!(listed(&["a"; NAMES_SHOWN]), "a, a, a, a, a, a, a, a");
        assert_eq!(listed(&["a"; NAMES_SHOWN + 2]), "a, a, a, a, a, a, a, a and 2 more");
    }
}

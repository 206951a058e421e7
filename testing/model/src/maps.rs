//! A model of a shared map with three members. It restates the rules of `docs/internals/maps.md`.
//!
//! Any member can be suspected at any time. A packet and its acknowledgement are one step. Their delays appear as
//! a primary that commits late, and as members that learn of a record late, even of their own. The register loses no write.
//!
//! The record changes at most twice, and entries do not expire.

use stateright::{Model, Property};

const MEMBERS: usize = 3;

/// A rule of maps that the model breaks. Each comment begins with the number of the rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenMapRule {
    /// 1: One backup's acknowledgement commits a change.
    CommitsWithOneBackup,
    /// 1: A read waits for no acknowledgements.
    ReadsWithoutRound,
    /// 1: A read counts as its caller's acknowledgement, even if the caller knows of a higher epoch.
    TrustsAnyCaller,
    /// 1: A new primary reads before it has committed its log.
    ReadsBeforeCommit,
    /// 2: A member of an undecided proposal is not required.
    ForgetsProposal,
    /// 2: A new backup needs only the changes that the primary knows to be committed.
    ListsEarly,
    /// 3: A member acknowledges the rounds of a lower epoch.
    AcknowledgesOldEpoch,
    /// 3: A takeover can list any member.
    TakesOverWithUnlisted,
    /// 4: A new primary keeps only the changes that it knows to be committed.
    PrimaryTruncates,
    /// 4: A member does that when a session starts.
    MemberTruncates,
    /// 4: A member commits changes that it has not compared.
    CommitsUncompared,
    /// 5: A member discards its copy when a snapshot begins.
    LoadsInPlace,
    /// 5: A snapshot also replaces the changes that follow it.
    SnapshotDropsLog,
    /// 6: A primary does not look for the result of a call.
    ForgetsResults,
    /// 6: A caller sends its open writes to the next generation.
    RetriesAfterReset,
    /// 7: A member that is not listed continues the generation with its own copy.
    UnlistedContinues,
    /// 7: A member takes the listed processes for exited without a proof.
    ResetsWithoutProof,
    /// 7: The primary executes calls for as long as its backups respond.
    ServesBeyondLease,
    /// 7: A takeover can shorten the lease.
    ShortensLease,
    /// 7: The primary executes calls until it learns that its release has succeeded.
    ServesDuringRelease,
    /// 8: A member that has resigned leads if its earlier takeover succeeds.
    LeadsAfterResigning,
    /// 8: A backup resigns during a takeover that removes a copy.
    ResignsDuringRemoval,
    /// 8: A primary executes calls after it has resigned.
    ServesAfterResigning,
    /// 8: A member succeeds such a primary with a part of its log.
    SucceedsWithPartialLog,
    /// 8: A handover drops the other backup.
    HandsOverToOne,
    /// 8: A primary hands over while its own change is undecided.
    HandsOverDuringChange,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Maps {
    /// Number of calls that write.
    pub writes: u8,
    /// Number of changes of the record.
    pub serials: u8,
    /// Whether leases expire, processes exit, and primaries release the record.
    pub has_resets: bool,
    /// Number of members that can resign.
    pub resignations: usize,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenMapRule>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Record {
    serial: u8,
    epoch: u8,
    generation: u8,
    primary: usize,
    /// The listed members, as bits. A released record has none.
    copies: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Change {
    epoch: u8,
    /// `None` in the first change of an epoch.
    call: Option<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Primary {
    /// For each member with a session, the number of changes that it has compared and acknowledged.
    acknowledged: [Option<usize>; MEMBERS],
    /// The new backup of an undecided proposal.
    proposed: Option<usize>,
    /// The members that have acknowledged the round of a read, as bits. Only reads with a stale result are modelled.
    stale_read: Option<u8>,
    /// The members that have reported their resignation, as bits.
    resigned: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Member {
    record: Record,
    log: Vec<Change>,
    committed: usize,
    primary: Option<Primary>,
    has_lease: bool,
    has_resigned: bool,
    /// Whether it has removed a listed copy, and does not know the result yet.
    removes_copy: bool,
    has_final_log: bool,
}

/// A state of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct MapsState {
    register: Record,
    is_expired: bool,
    members: [Member; MEMBERS],
    /// The members that have exited, as bits.
    exited: u8,
    /// For each generation, the longest log that a primary has committed.
    committed: Vec<Vec<Change>>,
    /// For each call so far, the generation to which it was sent first.
    calls: Vec<u8>,
    has_stale_result: bool,
}

/// What a member does in a step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MapsStep {
    /// It appends the write with this number, which may be a retry.
    Write(u8),
    /// It begins a read of this member.
    Read(usize),
    /// It commits what is acknowledged, and completes its read.
    Commit,
    /// It sends a member its record, its commit, and the next change if there is one.
    Feed(usize),
    /// It sends a member a snapshot.
    Snapshot(usize),
    /// It proposes a new backup.
    Propose(usize),
    /// That proposal reaches the register.
    List,
    /// It removes a backup from the record.
    Unlist(usize),
    /// It takes over with these members, as bits.
    TakeOver(u8),
    /// It reads the register.
    Learn,
    /// It renews its lease.
    Renew,
    /// The lease of its record expires.
    Expire,
    /// It releases the record.
    Release,
    /// It resigns. A later takeover stands for one that it had sent before.
    Resign,
    /// It resigns, and makes this backup the primary without the register.
    HandOver(usize),
    /// It starts the next generation.
    Reset,
    /// It starts the next generation after these members, as bits, have exited. An earlier exit looks like a pause.
    ResetAfterExit(u8),
}

const fn bit(member: usize) -> u8 {
    1 << member
}

fn members_in(bits: u8) -> impl Iterator<Item = usize> {
    (0..MEMBERS).filter(move |member| bits & bit(*member) != 0)
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

impl MapsState {
    /// Writes the register, if its serial is the one that the member knows. The member learns the result later.
    fn change_record(&mut self, actor: usize, copies: u8) -> Option<()> {
        let (known, record) = (self.members[actor].record, &mut self.register);
        require(known.serial == record.serial)?;
        if known.epoch > record.epoch {
            *record = known;
        }
        record.serial += 1;
        if record.primary != actor || record.copies == 0 {
            record.epoch = record.serial * MEMBERS as u8;
        }
        (record.primary, record.copies) = (actor, copies);
        (self.is_expired, self.members[actor].has_lease) = (false, true);
        self.members[actor].removes_copy = known.copies & !copies != 0;
        Some(())
    }

    fn committed_in(&self, record: Record) -> &[Change] {
        &self.committed[usize::from(record.generation)]
    }
}

impl Maps {
    /// The invariant of the protocol.
    pub const NOTHING_LOST: &str = "each listed copy that can lead has every committed change";
    /// The property that local reads and watches need.
    pub const ONLY_COMMITTED: &str = "copies apply only committed changes";
    /// The property of reads.
    pub const NO_STALE_READ: &str = "a read returns all earlier writes";
    /// The property of retries.
    pub const ONCE: &str = "a call takes effect once";

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        crate::explore::violated(self, crate::explore::enough(self.broken.is_some()))
    }

    fn breaks(self, rule: BrokenMapRule) -> bool {
        self.broken == Some(rule)
    }

    fn serves(self, member: &Member) -> bool {
        member.primary.is_some()
            && (member.has_lease || self.breaks(BrokenMapRule::ServesBeyondLease))
            && (!member.has_resigned || self.breaks(BrokenMapRule::ServesAfterResigning))
    }

    fn can_lead(self, member: &Member) -> bool {
        !member.has_resigned || self.breaks(BrokenMapRule::LeadsAfterResigning)
    }

    fn take_over(self, state: &mut MapsState, actor: usize, copies: u8) -> Option<()> {
        state.change_record(actor, copies)?;
        let member = &mut state.members[actor];
        member.removes_copy &= !self.breaks(BrokenMapRule::ResignsDuringRemoval);
        require(!(member.has_resigned && member.removes_copy))
    }

    fn hand_over(self, state: &mut MapsState, actor: usize, to: usize) -> Option<()> {
        let member = &mut state.members[actor];
        let (primary, has_lease) = (member.primary.as_ref()?, member.has_lease);
        let is_undecided = primary.proposed.is_some() || member.removes_copy;
        require(!is_undecided || self.breaks(BrokenMapRule::HandsOverDuringChange))?;
        let mut record = Record { epoch: member.record.epoch + 1, primary: to, ..member.record };
        record.copies &= !(bit(actor) | primary.resigned);
        if self.breaks(BrokenMapRule::HandsOverToOne) {
            record.copies &= bit(to);
        }
        require(
            !std::mem::replace(&mut member.has_resigned, true) && record.copies & bit(to) != 0,
        )?;
        self.adopt(state, actor, record);
        self.adopt(state, to, record);
        state.members[to].has_lease |= has_lease && state.members[to].record == record;
        Some(())
    }

    fn adopt(self, state: &mut MapsState, actor: usize, record: Record) {
        let member = &mut state.members[actor];
        if (record.serial, record.epoch) <= (member.record.serial, member.record.epoch) {
            return;
        }
        let old = std::mem::replace(&mut member.record, record);
        if record.generation != old.generation {
            (member.log, member.committed) = (Vec::new(), 0);
        }
        member.removes_copy &= record.serial == old.serial;
        member.has_final_log &= record.epoch == old.epoch && record.copies != 0;
        let declines = record.epoch != old.epoch && !self.can_lead(member);
        if record.primary != actor || record.copies == 0 || declines {
            (member.primary, member.has_lease) = (None, false);
        } else if record.epoch != old.epoch {
            if self.breaks(BrokenMapRule::PrimaryTruncates) {
                member.log.truncate(member.committed);
            }
            member.log.push(Change { epoch: record.epoch, call: None });
            member.primary = Some(Primary::default());
        } else if let Some(primary) = &mut member.primary {
            primary.proposed = None;
        }
    }

    fn write(self, state: &mut MapsState, actor: usize, call: u8) -> Option<()> {
        let member = &mut state.members[actor];
        require(self.serves(member))?;
        if usize::from(call) == state.calls.len() {
            state.calls.push(member.record.generation);
        }
        let is_same_generation = *state.calls.get(usize::from(call))? == member.record.generation;
        require(is_same_generation || self.breaks(BrokenMapRule::RetriesAfterReset))?;
        let change = Change { epoch: member.record.epoch, call: Some(call) };
        let has_result = match self.breaks(BrokenMapRule::ForgetsResults) {
            true => member.log.contains(&change),
            false => member.log.iter().any(|earlier| earlier.call == change.call),
        };
        (!has_result).then(|| member.log.push(change))
    }

    fn read(self, state: &mut MapsState, actor: usize, caller: usize) -> Option<()> {
        let member = &state.members[actor];
        let is_early = self.breaks(BrokenMapRule::ReadsBeforeCommit);
        let result = if is_early { &member.log[..member.committed] } else { &member.log };
        let latest = state.committed.iter().rfind(|log| !log.is_empty())?;
        let is_newer = state.committed_in(member.record).is_empty()
            && latest.iter().all(|change| change.epoch < member.record.epoch);
        require(self.serves(member) && !is_newer && !result.starts_with(latest))?;
        // A caller sends only to the primary of the highest epoch that it knows.
        let follows = state.members[caller].record.epoch == member.record.epoch;
        require(follows || self.breaks(BrokenMapRule::TrustsAnyCaller))?;
        state.members[actor].primary.as_mut()?.stale_read.get_or_insert(bit(caller));
        Some(())
    }

    fn commit(self, state: &mut MapsState, actor: usize) -> Option<()> {
        let member = &mut state.members[actor];
        let primary = member.primary.as_ref()?;
        let proposed = primary.proposed.filter(|_| !self.breaks(BrokenMapRule::ForgetsProposal));
        let required =
            (member.record.copies | proposed.map_or(0, bit)) & !(bit(actor) | primary.resigned);
        let counts = members_in(required).map(|other| primary.acknowledged[other].unwrap_or(0));
        let count = if self.breaks(BrokenMapRule::CommitsWithOneBackup) {
            counts.max()
        } else {
            counts.min()
        };
        member.committed = member.committed.max(count.unwrap_or(member.log.len()));
        let longest = &mut state.committed[usize::from(member.record.generation)];
        longest.extend(member.log[..member.committed].iter().skip(longest.len()));
        state.has_stale_result |= primary.stale_read.is_some_and(|round| {
            required & !round == 0 || self.breaks(BrokenMapRule::ReadsWithoutRound)
        });
        Some(())
    }

    fn feed(self, state: &mut MapsState, actor: usize, to: usize, is_snapshot: bool) -> Option<()> {
        self.adopt(state, to, state.members[actor].record);
        let [sender, member] = state.members.get_disjoint_mut([actor, to]).ok()?;
        let primary = sender.primary.as_mut()?;
        primary.stale_read = primary.stale_read.map(|round| round | bit(to));
        if member.record.epoch > sender.record.epoch {
            return require(self.breaks(BrokenMapRule::AcknowledgesOldEpoch));
        }
        if member.has_resigned && !member.removes_copy {
            primary.resigned |= bit(to);
        }
        if primary.acknowledged[to].is_none() && self.breaks(BrokenMapRule::MemberTruncates) {
            member.log.truncate(member.committed);
        }
        let compared =
            primary.acknowledged[to].get_or_insert(member.committed.min(sender.log.len()));
        if is_snapshot {
            require(*compared < sender.committed)?;
            if self.breaks(BrokenMapRule::LoadsInPlace) {
                (member.log, member.committed, *compared) = (Vec::new(), 0, 0);
                return Some(());
            }
            let snapshot = &sender.log[..sender.committed];
            let continues = member.log.get(snapshot.len() - 1) == snapshot.last();
            if !continues || self.breaks(BrokenMapRule::SnapshotDropsLog) {
                member.log = snapshot.to_vec();
            }
            *compared = snapshot.len();
        } else if let Some(change) = sender.log.get(*compared) {
            if member.log.get(*compared).is_none_or(|own| own.epoch != change.epoch) {
                member.log.truncate(*compared);
                member.log.push(*change);
            }
            *compared += 1;
        }
        member.has_final_log |= sender.has_resigned
            && (*compared == sender.log.len()
                || self.breaks(BrokenMapRule::SucceedsWithPartialLog));
        let limit = if self.breaks(BrokenMapRule::CommitsUncompared) {
            member.log.len()
        } else {
            *compared
        };
        member.committed = member.committed.max(sender.committed.min(limit));
        Some(())
    }

    fn propose(self, member: &mut Member, backup: usize) -> Option<()> {
        let primary = member.primary.as_mut().filter(|primary| primary.proposed.is_none())?;
        let count = primary.acknowledged[backup].filter(|count| *count >= member.committed)?;
        let inherited =
            member.log.iter().filter(|change| change.epoch < member.record.epoch).count();
        primary.proposed = Some(backup);
        require(count > inherited || self.breaks(BrokenMapRule::ListsEarly))
    }

    fn expire(self, state: &mut MapsState) {
        state.is_expired = true;
        for (index, member) in state.members.iter_mut().enumerate() {
            member.has_lease &=
                index != state.register.primary && self.breaks(BrokenMapRule::ShortensLease);
        }
    }

    fn reset(self, state: &mut MapsState, actor: usize) -> Option<()> {
        state.change_record(actor, bit(actor))?;
        if !self.breaks(BrokenMapRule::UnlistedContinues) {
            state.register.generation += 1;
            state.committed.push(Vec::new());
        }
        Some(())
    }

    fn steps_of(self, state: &MapsState, actor: usize) -> Vec<MapsStep> {
        let Member { record, primary, has_final_log, .. } = &state.members[actor];
        let others = !bit(actor) & !state.exited;
        let mut steps = vec![MapsStep::Learn];
        let resigned = state.members.iter().filter(|member| member.has_resigned).count();
        let may_resign = resigned < self.resignations && record.copies & bit(actor) != 0;
        steps.extend(may_resign.then_some(MapsStep::Resign));
        if primary.is_some() {
            steps.push(MapsStep::Commit);
            steps.extend(members_in(!state.exited).map(MapsStep::Read));
            steps.extend(members_in(others).filter(|_| may_resign).map(MapsStep::HandOver));
            steps.extend((0..self.writes).map(MapsStep::Write));
            steps.extend(
                members_in(others).flat_map(|to| [MapsStep::Feed(to), MapsStep::Snapshot(to)]),
            );
        }
        if state.register.serial == self.serials {
            return steps;
        }
        if self.has_resets && state.register.primary == actor {
            steps.push(MapsStep::Expire);
        }
        if record.serial != state.register.serial {
            return steps;
        }
        if primary.is_some() {
            steps.extend([MapsStep::List, MapsStep::Renew]);
            steps.extend(members_in(others & !record.copies).map(MapsStep::Propose));
            steps.extend(members_in(others & record.copies).map(MapsStep::Unlist));
            steps.extend(self.has_resets.then_some(MapsStep::Release));
        } else if record.copies & bit(actor) != 0 || *has_final_log {
            let allowed = if self.breaks(BrokenMapRule::TakesOverWithUnlisted) {
                u8::MAX
            } else {
                record.copies | bit(actor)
            };
            let lists =
                (0..bit(MEMBERS)).filter(|list| list & bit(actor) != 0 && list & !allowed == 0);
            steps.extend(lists.map(MapsStep::TakeOver));
        } else if state.is_expired
            || record.copies == 0
            || self.breaks(BrokenMapRule::ResetsWithoutProof)
        {
            steps.push(MapsStep::Reset);
        } else if self.has_resets {
            steps.push(MapsStep::ResetAfterExit(record.copies));
        }
        steps
    }
}

impl Model for Maps {
    type State = MapsState;
    type Action = (usize, MapsStep);

    /// Member 0 is the primary, with up to two backups.
    fn init_states(&self) -> Vec<MapsState> {
        Vec::from([0b001, 0b011, 0b111].map(|copies| {
            let record = Record { copies, ..Record::default() };
            let mut members = std::array::from_fn(|_| Member { record, ..Member::default() });
            members[0] = Member {
                record,
                primary: Some(Primary::default()),
                has_lease: true,
                ..Member::default()
            };
            MapsState {
                register: record,
                members,
                committed: vec![Vec::new()],
                ..MapsState::default()
            }
        }))
    }

    fn actions(&self, state: &MapsState, steps: &mut Vec<Self::Action>) {
        for actor in members_in(!state.exited) {
            steps.extend(self.steps_of(state, actor).into_iter().map(|step| (actor, step)));
        }
    }

    fn next_state(&self, last: &MapsState, (actor, step): Self::Action) -> Option<MapsState> {
        let (mut state, copies) = (last.clone(), last.members[actor].record.copies);
        match step {
            MapsStep::Write(call) => self.write(&mut state, actor, call)?,
            MapsStep::Read(caller) => self.read(&mut state, actor, caller)?,
            MapsStep::Commit => self.commit(&mut state, actor)?,
            MapsStep::Feed(to) => self.feed(&mut state, actor, to, false)?,
            MapsStep::Snapshot(to) => self.feed(&mut state, actor, to, true)?,
            MapsStep::Propose(backup) => self.propose(&mut state.members[actor], backup)?,
            MapsStep::List => {
                let backup = last.members[actor].primary.as_ref()?.proposed?;
                state.change_record(actor, copies | bit(backup))?;
            }
            MapsStep::Unlist(backup) => state.change_record(actor, copies & !bit(backup))?,
            MapsStep::TakeOver(list) => self.take_over(&mut state, actor, list)?,
            MapsStep::Resign => state.members[actor].has_resigned = true,
            MapsStep::HandOver(to) => self.hand_over(&mut state, actor, to)?,
            MapsStep::Learn => self.adopt(&mut state, actor, last.register),
            MapsStep::Renew => (state.is_expired, state.members[actor].has_lease) = (false, true),
            MapsStep::Expire => self.expire(&mut state),
            MapsStep::Release => {
                state.change_record(actor, 0)?;
                state.members[actor].has_lease = self.breaks(BrokenMapRule::ServesDuringRelease);
            }
            MapsStep::Reset => self.reset(&mut state, actor)?,
            MapsStep::ResetAfterExit(exited) => {
                state.exited |= exited;
                members_in(exited).for_each(|member| state.members[member] = Member::default());
                self.reset(&mut state, actor)?;
            }
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(Self::NOTHING_LOST, |model: &Self, state: &MapsState| {
                let committed = state.committed_in(state.register);
                members_in(state.register.copies)
                    .filter(|copy| model.can_lead(&state.members[*copy]))
                    .all(|copy| state.members[copy].log.starts_with(committed))
            }),
            Property::always(Self::ONLY_COMMITTED, |_, state: &MapsState| {
                state.members.iter().all(|member| {
                    let applied = member.log.get(..member.committed);
                    applied.is_some_and(|applied| {
                        state.committed_in(member.record).starts_with(applied)
                    })
                })
            }),
            Property::always(Self::NO_STALE_READ, |_, state: &MapsState| !state.has_stale_result),
            Property::always(Self::ONCE, |model: &Self, state: &MapsState| {
                let calls = state.committed.iter().flatten().filter_map(|change| change.call);
                (0..model.writes)
                    .all(|call| calls.clone().filter(|other| *other == call).count() <= 1)
            }),
            // Without this, a model in which nothing happens would pass.
            Property::sometimes(
                "all writes survive each takeover",
                |model: &Self, state: &MapsState| {
                    state.committed[0].len() == usize::from(model.writes + model.serials)
                },
            ),
        ]
    }
}

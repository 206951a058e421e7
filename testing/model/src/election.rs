//! The steps of the model and their effects. Each step calls the actual rules of the election.
//!
//! A candidate can start a round at any time, even without a quorum. The results therefore hold whichever voters a
//! node must reach before it campaigns: a majority of the cluster's, or only of its datacenter's.

use seafoam_proto::election::rules::{
    Accept, AcceptOutcome, Acceptor, Ballot, Candidate, HighestTerm, Next, Prepare, Record,
    Verdict, majority,
};
use stateright::{Model, Property};

use crate::bounds::Bounds;
use crate::small::Few;
use crate::state::{Fault, NOW, Site, State, members, owner, place_in_list};

/// What happens to the answer to an accept message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The lighthouse stores the term on disk if necessary, and its answer arrives.
    Answered,
    /// The lighthouse stores the term on disk if necessary, but its answer is lost.
    Lost,
    /// The lighthouse has the term only in memory and sends no answer.
    Unwritten,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Time passes.
    Tick,
    /// A candidate starts a round.
    Stand(usize),
    /// A prepare message arrives at a lighthouse. The last field is true if the promise is lost.
    Prepare(Prepare, u8, usize, bool),
    /// An accept message arrives at a lighthouse.
    Accept(Accept, u8, usize, Fate),
    /// A leader gives up its lease.
    StepDown(usize),
    /// A release arrives at a lighthouse.
    Release(Ballot, usize),
    /// A candidate restarts.
    RestartCandidate(usize),
    /// A lighthouse restarts. The second field is true if it returns to the previous list, because
    /// the current one is not on its disk yet.
    RestartLighthouse(usize, bool),
    /// A lighthouse restarts with an empty disk. It must ask the others for the highest term.
    LoseDisk(usize),
    /// A lighthouse is paused. Its clock advances by the length of a record, and the others by this number of ticks.
    Pause(usize, u32),
    /// A candidate switches to the next list.
    ChangeCandidate(usize),
    /// A lighthouse switches to the next list.
    ChangeLighthouse(usize),
    /// A lighthouse has stored its current list on disk.
    WriteList(usize),
    /// A lighthouse has learned the highest term from a set of others, given as bits. From now on
    /// it votes.
    Settle(usize, u8),
}

/// A model with its parameters.
#[derive(Clone, Debug)]
pub struct Election(pub Bounds);

impl Model for Election {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State::first(&self.0)]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        if state.fault.is_some() {
            return;
        }
        if self.0.wall_ticks.is_none_or(|most| state.wall < most) {
            steps.push(Step::Tick);
        }
        self.steps_of_nodes(state, steps);
        for (poll, version) in state.polls.iter() {
            for site in 0..state.sites.len() {
                steps.push(Step::Prepare(*poll, *version, site, false));
                if self.0.late_polls {
                    steps.push(Step::Prepare(*poll, *version, site, true));
                }
            }
        }
        for (claim, version) in state.claims.iter() {
            for site in 0..state.sites.len() {
                steps.push(Step::Accept(*claim, *version, site, Fate::Answered));
                if state.left[4] == 0 {
                    continue;
                }
                steps.push(Step::Accept(*claim, *version, site, Fate::Lost));
                if self.0.durable {
                    steps.push(Step::Accept(*claim, *version, site, Fate::Unwritten));
                }
            }
        }
        for ballot in state.releases.iter() {
            steps.extend((0..state.sites.len()).map(|site| Step::Release(*ballot, site)));
        }
        for site in 0..state.sites.len() {
            if state.left[3] > 0 {
                steps.push(Step::RestartLighthouse(site, false));
                if !state.sites[site].written {
                    steps.push(Step::RestartLighthouse(site, true));
                }
            }
            if state.left[6] > 0 {
                steps.extend((0..=self.0.spans.1).map(|ticks| Step::Pause(site, ticks)));
            }
            if self.may_lose_disk(state, site) {
                steps.push(Step::LoseDisk(site));
            }
            self.steps_of_change(state, site, steps);
        }
    }

    fn next_state(&self, last: &State, step: Step) -> Option<State> {
        let mut state = *last;
        self.apply(&mut state, step);
        state.normalise(&self.0);
        if state == *last {
            return None;
        }
        self.look(&mut state);
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("nothing goes wrong", |_, state: &State| state.fault.is_none())]
    }
}

impl Election {
    fn steps_of_nodes(&self, state: &State, steps: &mut Vec<Step>) {
        let timing = self.0.timing();
        let [ballots, releases, restarts, ..] = state.left;
        for (place, node) in state.nodes.iter().enumerate() {
            let free = node.candidate.round(NOW).is_none() || node.candidate.is_refused();
            if ballots > 0 && free {
                steps.push(Step::Stand(place));
            }
            if releases > 0 && node.candidate.leads(NOW, &timing).is_some() {
                steps.push(Step::StepDown(place));
            }
            if restarts > 0 {
                steps.push(Step::RestartCandidate(place));
            }
            let changes = self.0.change.is_some_and(|change| change.nodes & (1 << place) != 0);
            if changes && self.may_follow(state, node.version) {
                steps.push(Step::ChangeCandidate(place));
            }
        }
    }

    fn apply(&self, state: &mut State, step: Step) {
        let timing = self.0.timing();
        match step {
            Step::Tick => state.tick(&self.0),
            Step::Stand(place) => {
                let node = &mut state.nodes[place];
                let poll = node.candidate.prepare(NOW, &timing);
                state.polls.insert((poll, node.version));
                state.left[0] -= 1;
            }
            Step::Prepare(poll, version, site, lost) => self.poll(state, poll, version, site, lost),
            Step::Accept(claim, version, site, fate) => {
                self.claim(state, claim, version, site, fate);
            }
            Step::StepDown(place) => {
                state.nodes[place].tenure = None;
                if let Some(ballot) = state.nodes[place].candidate.step_down() {
                    state.releases.insert(ballot);
                }
                state.left[1] -= 1;
            }
            Step::Release(ballot, site) => {
                let before = state.sites[site].lighthouse.live_record(NOW);
                state.sites[site].lighthouse.on_release(NOW, ballot, self.0.flaws);
                let after = state.sites[site].lighthouse.live_record(NOW);
                let newer =
                    |record: Record| record.ballot.owner != ballot.owner || record.ballot > ballot;
                let wrong = before.is_some_and(newer) && after.is_none();
                if wrong && !self.0.flaws.release_by_owner {
                    state.fault = Some(Fault::WrongRelease);
                }
            }
            Step::RestartCandidate(place) => {
                state.left[2] -= 1;
                let node = &mut state.nodes[place];
                node.run += 1;
                node.tenure = None;
                let count = members(&self.0, node.version).count_ones() as u8;
                node.candidate = Candidate::new(owner(place, node.run), count);
            }
            Step::ChangeCandidate(place) => {
                let node = &mut state.nodes[place];
                node.version += 1;
                node.tenure = None;
                node.candidate.change_list(members(&self.0, node.version).count_ones() as u8);
            }
            Step::RestartLighthouse(site, back) => {
                state.left[3] -= 1;
                let site = &mut state.sites[site];
                site.lighthouse = Acceptor::new(NOW, &timing, site.lighthouse.persisted_term());
                if back {
                    site.version -= 1;
                    (site.written, site.settled) = (true, true); // as before the switch
                }
            }
            Step::LoseDisk(site) => {
                state.left[5] -= 1;
                let site = &mut state.sites[site];
                site.lighthouse = Acceptor::new(NOW, &timing, Some(HighestTerm::default()));
                site.settled = false;
            }
            Step::Pause(site, ticks) => self.pause(state, site, ticks),
            Step::ChangeLighthouse(site) => self.change_lighthouse(state, site),
            Step::WriteList(site) => state.sites[site].written = true,
            Step::Settle(site, asked) => self.settle(state, site, asked),
        }
    }

    fn pause(&self, state: &mut State, site: usize, ticks: u32) {
        state.left[6] -= 1;
        let (mut paused, jump) = (state.sites[site].lighthouse, self.0.timing().record);
        if !self.0.trusts_jumps {
            seafoam_proto::unstable::discount_pause(&mut paused, NOW, jump);
        }
        paused.age(NOW, jump);
        (0..ticks).for_each(|_| state.tick(&self.0));
        state.sites[site].lighthouse = paused;
    }

    /// Returns true if a lighthouse may lose its disk. Only one may do so at a time.
    ///
    /// Normally its silence lasts longer than all rounds that it has accepted. With wrong clocks
    /// this is not certain, so there must be no such round.
    fn may_lose_disk(&self, state: &State, site: usize) -> bool {
        let place = u8::try_from(site).unwrap_or(u8::MAX);
        let granted = |node: &crate::state::Node| node.candidate.bits_of(place) & 2 != 0;
        state.left[5] > 0
            && state.sites.iter().all(|site| site.settled)
            && !(self.0.broken_clocks && state.nodes.iter().any(granted))
    }

    /// Returns the candidate that sent a ballot, if this instance of it is still running.
    fn sender(state: &State, ballot: Ballot, version: u8) -> Option<usize> {
        let alive = |(place, node): (usize, &crate::state::Node)| {
            (owner(place, node.run) == ballot.owner && node.version == version).then_some(place)
        };
        state.nodes.iter().enumerate().find_map(alive)
    }

    fn poll(&self, state: &mut State, poll: Prepare, version: u8, site: usize, lost: bool) {
        let Some(place) = self.place(state, version, site) else { return };
        let vote = state.sites[site].lighthouse.on_prepare(NOW, &poll, self.0.flaws);
        let Some(vote) = vote.filter(|_| !lost) else { return };
        let Some(sender) = Self::sender(state, poll.ballot, version) else { return };
        let (timing, flaws) = (self.0.timing(), self.0.flaws);
        let wall_term = u64::from(state.wall) * 16;
        let candidate = &mut state.nodes[sender].candidate;
        let count = members(&self.0, version).count_ones();
        let voted = |other: &u8| *other == place || candidate.bits_of(*other) & 1 != 0;
        let voters = (0..8).filter(voted).count();
        let next = candidate.on_promise(NOW, place, &vote, wall_term, &timing, flaws);
        if let Next::Accept(claim) = next {
            state.claims.insert((claim, version));
            if voters < majority(count as usize) {
                state.fault = Some(Fault::ClaimedWithoutMajority);
            }
        }
    }

    fn place(&self, state: &State, version: u8, site: usize) -> Option<u8> {
        // Messages of another list are ignored.
        let Site { version: own, settled, .. } = state.sites[site];
        place_in_list(&self.0, version, site).filter(|_| own == version && settled)
    }

    fn claim(&self, state: &mut State, claim: Accept, version: u8, site: usize, fate: Fate) {
        let Some(place) = self.place(state, version, site) else { return };
        let (timing, flaws) = (self.0.timing(), self.0.flaws);
        let lighthouse = &mut state.sites[site].lighthouse;
        let before = lighthouse.live_record(NOW);
        let ruling = lighthouse.on_accept(NOW, &claim, &timing, flaws);
        let after = lighthouse.live_record(NOW);
        let owner_of = |record: Option<Record>| record.map(|record| record.ballot.owner);
        if before.is_some() && owner_of(before) != owner_of(after) && !flaws.accept_replaces_foreign
        {
            state.fault = Some(Fault::RecordReplaced);
        }
        state.left[4] -= u8::from(ruling.is_some() && fate != Fate::Answered);
        let grant = match ruling {
            Some(AcceptOutcome::Reply(grant)) => Some(grant),
            Some(AcceptOutcome::Persist(floor)) if fate != Fate::Unwritten => {
                lighthouse.on_persisted(NOW, floor)
            }
            Some(AcceptOutcome::Persist(_)) | None => None,
        };
        let Some(grant) = grant.filter(|_| fate == Fate::Answered) else { return };
        let Some(sender) = Self::sender(state, grant.ballot, version) else { return };
        let candidate = &mut state.nodes[sender].candidate;
        let led_until = candidate.led_until(&timing);
        match candidate.on_accepted(NOW, place, &grant, &timing, flaws) {
            Next::Elected { term } | Next::Renewed { term } => {
                state.note_lease(&self.0, sender, term);
            }
            Next::Wait | Next::Campaign | Next::Accept(_) | Next::Abandoned { .. } => {
                if state.nodes[sender].candidate.led_until(&timing) != led_until {
                    state.fault = Some(Fault::Stretched);
                }
            }
        }
    }

    /// Checks the rules that concern the state as a whole.
    fn look(&self, state: &mut State) {
        if state.fault.is_some() || self.0.broken_clocks {
            return;
        }
        let timing = self.0.timing();
        if state.leaders(&self.0) > 1 {
            state.fault = Some(Fault::TwoLeaders);
            return;
        }
        for place in 0..state.nodes.len() {
            let node = &state.nodes[place];
            if self.0.age > 0 && !self.can_succeed(state, place) {
                state.fault = Some(Fault::LockedOut);
            }
            if node.candidate.leads(NOW, &timing).is_none() {
                continue;
            }
            if self.0.renewal && !self.can_renew(state, place) {
                state.fault = Some(Fault::LockedOut);
            }
        }
    }

    /// Returns true if the candidate at `place` wins within two rounds, or if a lighthouse is silent or
    /// has a record.
    fn can_succeed(&self, state: &State, place: usize) -> bool {
        let is_busy = |Site { lighthouse, .. }: &Site| {
            lighthouse.is_silent(NOW) || lighthouse.live_record(NOW).is_some()
        };
        state.sites.iter().any(is_busy)
            || self.renews_with(state, place, &(0..state.sites.len()).collect())
    }

    /// Returns true if the leader at `place` can renew its lease with every majority, provided that
    /// no more messages are lost.
    ///
    /// Lighthouses that are silent, have lost their disk or hold another candidate's record are
    /// left out. If no majority remains, the result is true as well.
    fn can_renew(&self, state: &State, place: usize) -> bool {
        let me = owner(place, state.nodes[place].run);
        let helps = |site: &usize| {
            let lighthouse = &state.sites[*site].lighthouse;
            let foreign =
                lighthouse.live_record(NOW).is_some_and(|record| record.ballot.owner != me);
            state.sites[*site].settled && !lighthouse.is_silent(NOW) && !foreign
        };
        let needed = majority(state.sites.len());
        let helpers: Few<usize, 4> = (0..state.sites.len()).filter(helps).collect();
        let renews = |down: Option<usize>| {
            let some = helpers.iter().copied().filter(|site| Some(*site) != down);
            let some: Few<usize, 4> = some.collect();
            some.len() < needed || self.renews_with(state, place, &some)
        };
        renews(None) && helpers.iter().all(|down| renews(Some(*down)))
    }

    /// Tries to renew a lease with these lighthouses. This can take two rounds, because a
    /// lighthouse may have promised a higher ballot.
    fn renews_with(&self, state: &State, place: usize, some: &Few<usize, 4>) -> bool {
        let (timing, flaws) = (self.0.timing(), self.0.flaws);
        let mut state = *state;
        for _ in 0..2 {
            let poll = state.nodes[place].candidate.prepare(NOW, &timing);
            for site in some.iter() {
                self.poll(&mut state, poll, 0, *site, false);
            }
            let Some((_, Some(claim))) = state.nodes[place].candidate.round(NOW) else { continue };
            let granted = some.iter().filter(|site| {
                let lighthouse = &mut state.sites[**site].lighthouse;
                match lighthouse.on_accept(NOW, &claim, &timing, flaws) {
                    Some(AcceptOutcome::Reply(grant)) => grant.verdict == Verdict::Granted,
                    Some(AcceptOutcome::Persist(_)) => true,
                    None => false,
                }
            });
            if granted.count() >= majority(state.sites.len()) {
                return true;
            }
        }
        false
    }
}

//! Changes of the list of lighthouses, and lighthouses that must learn the highest term.

use seafoam_proto::election::rules::{HighestTerm, majority};

use crate::election::{Election, Step};
use crate::state::{NOW, State, members};

impl Election {
    /// Adds the possible next steps of a lighthouse that concern the list.
    pub(crate) fn steps_of_change(&self, state: &State, site: usize, steps: &mut Vec<Step>) {
        let here = state.sites[site];
        let changes = self.0.change.is_some_and(|change| change.sites & (1 << site) != 0);
        if changes && self.may_follow(state, here.version) {
            steps.push(Step::ChangeLighthouse(site));
        }
        if !here.written {
            steps.push(Step::WriteList(site));
            return;
        }
        if here.settled || here.lighthouse.is_silent(NOW) {
            return;
        }
        let needed = self.answers_needed(here.version, site);
        let tell = (0..state.sites.len()).filter(|other| {
            let there = state.sites[*other];
            // A lighthouse that has lost its disk or is new in the list cannot report a term.
            let knew = there.version > 0 && !self.is_new(there.version, *other);
            *other != site
                && there.version == here.version
                && members(&self.0, here.version) & (1 << *other) != 0
                && (there.settled || knew)
                && (there.written || self.0.change.is_some_and(|change| change.answers_early))
        });
        let tell = tell.fold(0_u8, |bits, other| bits | 1 << other);
        // Try only sets of the minimum size. Larger sets know more, so they reveal no further
        // faults.
        let sets = (0..=tell).filter(|set| set & !tell == 0 && set.count_ones() == needed);
        steps.extend(sets.map(|set| Step::Settle(site, set)));
    }

    /// Returns true if a node with this version of the list may switch to the next one.
    pub(crate) fn may_follow(&self, state: &State, version: u8) -> bool {
        let Some(change) = self.0.change else { return false };
        let listed = members(&self.0, version);
        let works = |site: usize| {
            let there = state.sites[site];
            there.version > version || (there.version == version && there.settled)
        };
        let mut all = (0..state.sites.len()).filter(|site| listed & (1 << site) != 0);
        let there = usize::from(version) + 1 < change.lists.len();
        there && (version == 0 || !change.one_by_one || all.all(works))
    }

    /// Returns true if a lighthouse was not in the previous list.
    fn is_new(&self, version: u8, site: usize) -> bool {
        version > 0 && members(&self.0, version - 1) & (1 << site) == 0
    }

    /// Returns the number of other lighthouses that must report their highest term.
    ///
    /// Together with this lighthouse they are a majority. If this lighthouse has no term of its
    /// own, every majority must include one of the others.
    fn answers_needed(&self, version: u8, site: usize) -> u32 {
        let count = members(&self.0, version).count_ones();
        let all = majority(count as usize) as u32;
        if version == 0 {
            return all.min(count - 1).max(1); // after the loss of its disk
        }
        if self.is_new(version, site) { count.div_ceil(2).min(count - 1) } else { all - 1 }
    }

    pub(crate) fn change_lighthouse(&self, state: &mut State, site: usize) {
        let Some(change) = self.0.change else { return };
        let there = &mut state.sites[site];
        there.version += 1;
        there.lighthouse.reset(NOW, &self.0.timing());
        let version = there.version;
        let listed = members(&self.0, version) & (1 << site) != 0;
        let asks =
            if self.is_new(version, site) { change.newcomer_asks } else { change.asks_again };
        let there = &mut state.sites[site];
        // The time at which the list is written matters only if a lighthouse can restart.
        there.written = self.0.lighthouse_restarts == 0;
        there.settled = !(listed && asks);
    }

    pub(crate) fn settle(&self, state: &mut State, site: usize, asked: u8) {
        let own = state.sites[site].lighthouse.highest_term();
        let others = (0..state.sites.len()).filter(|other| asked & (1 << *other) != 0);
        let reports = others.map(|other| state.sites[other].lighthouse.highest_term());
        let highest = HighestTerm::from_reports(reports, self.0.flaws);
        let floor = if highest.term > own.term { highest } else { own };
        let there = &mut state.sites[site];
        there.lighthouse.recover(floor);
        there.lighthouse.on_persisted(NOW, floor);
        there.settled = true;
    }
}

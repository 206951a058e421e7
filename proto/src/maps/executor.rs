//! Turns calls, expiry and eviction into changes. It sees the map as it will be when the whole log is committed.

use std::time::Duration;

use super::change::{CallHead, CallOutcome, EntryChange, LoggedChange, MapOperation, WriteResult};
use super::replica::Replica;
use super::row::Row;
use super::table::RemovalOrder;
use crate::api::map::MapOptions;
use crate::limits::map::{ENTRY_BYTES, SLICE, UNCOMMITTED_BYTES};
use crate::support::paged::PagedMap;
use crate::time::Time;

/// What the uncommitted changes of this primary do to the table.
#[derive(Default)]
pub(super) struct Uncommitted {
    /// The last effect on each key.
    effects: PagedMap<Row, EntryChange>,
    /// The cost of all entries after these effects, if there are any.
    total_cost: Option<u64>,
    /// For each [`RemovalOrder`], the row at which the search for a victim continues. All earlier
    /// rows have an uncommitted effect, but stay in the table until that is committed.
    next_victim: [Option<Row>; 3],
}

impl Uncommitted {
    /// Forgets the effects up to this version, which the table now has.
    pub(super) fn on_commit(&mut self, version: u64) {
        self.effects.retain(|_, effect| effect.row.version() > version);
        self.next_victim = Default::default();
    }
}

/// One step of the primary. The changes of earlier epochs must be committed.
pub(super) struct Executor<'a> {
    pub(super) replica: &'a mut Replica,
    pub(super) uncommitted: &'a mut Uncommitted,
    pub(super) options: &'a MapOptions,
    /// Whether each call for an entry protects it from eviction, and not only a write.
    pub(super) is_cache: bool,
    pub(super) evictions: &'a mut u64,
    pub(super) epoch: u64,
    pub(super) clock: Time,
    /// Number of calls and removals so far.
    pub(super) work: usize,
}

impl Executor<'_> {
    /// Returns whether this step is still within its limits for work and for uncommitted bytes.
    pub(super) const fn can_continue(&self) -> bool {
        self.work < SLICE && self.replica.uncommitted_bytes() < UNCOMMITTED_BYTES
    }

    /// Returns the outcome of a call that was executed before, which a retry must not apply again.
    fn earlier_outcome(&self, call: CallHead) -> Option<CallOutcome> {
        let (results, id) = (&self.replica.results, (call.caller, call.number));
        let (_, latest) = results.range(id..=(call.caller, u64::MAX)).next_back()?;
        if let Some(result) = results.get(&id) {
            return Some(result.outcome.clone());
        }
        // A relay can deliver a call after its retry has completed and its result was dropped. The
        // caller no longer waits for it, and it must not be executed a second time.
        (call.number < latest.call.oldest_open).then_some(CallOutcome::Nothing)
    }

    /// Executes a call. Returns `None` if it must wait for a later step, which evicts more.
    pub(super) fn execute(
        &mut self,
        call: CallHead,
        key: &[u8],
        operation: MapOperation<'_>,
    ) -> Option<CallOutcome> {
        self.work += 1;
        if let Some(outcome) = self.earlier_outcome(call) {
            return Some(outcome);
        }
        let (clock, stored) = (self.clock, self.stored(key).cloned());
        if self.is_cache && stored.is_some() {
            let version = self.replica.last_version();
            self.replica.table.note_use(key, version);
            // The row has moved to the end of its order, so a search from it would skip the others.
            self.uncommitted.next_victim[RemovalOrder::Use as usize]
                .take_if(|row| row.key() == key);
        }
        // An expired entry is absent for the call, but takes capacity until it is removed.
        let replaced = stored.as_ref().map_or(0, Row::cost);
        let present = stored.filter(|row| clock < row.expires());
        let version = present.as_ref().map_or(0, Row::version);
        let expiry = |ttl: Option<Duration>| ttl.map_or(Time::NEVER, |ttl| clock + ttl);
        let written = |row: Row| CallOutcome::Written { version: row.version() };
        let (effect, outcome) = match operation {
            MapOperation::Get => {
                return Some(present.map_or(CallOutcome::Nothing, CallOutcome::Entry));
            }
            MapOperation::Set { if_version: Some(expected), .. }
            | MapOperation::Delete { if_version: Some(expected) }
                if expected != version =>
            {
                (None, CallOutcome::Nothing)
            }
            MapOperation::Delete { .. } => present.map_or((None, CallOutcome::Nothing), |row| {
                (Some(self.removal(key)), CallOutcome::Entry(row))
            }),
            MapOperation::Set { value, ttl, .. } => {
                self.write(key, value, expiry(ttl), replaced, written)?
            }
            MapOperation::Touch { ttl } => match present {
                Some(row) => self.write(key, row.value(), expiry(ttl), replaced, written)?,
                None => (None, CallOutcome::Nothing),
            },
            MapOperation::Add { amount, ttl } => {
                let count = present.as_ref().map_or(Some(0), Row::count);
                let expires = present.as_ref().map_or(expiry(ttl), Row::expires);
                match count.and_then(|count| count.checked_add(amount)) {
                    Some(sum) => self.write(
                        key,
                        sum.to_string().as_bytes(),
                        expires,
                        replaced,
                        CallOutcome::Entry,
                    )?,
                    None => (None, CallOutcome::NotCounter),
                }
            }
        };
        // A rejection is stored too, or a retry could succeed after the caller has seen it.
        self.append(effect, replaced, Some(WriteResult { call, outcome: outcome.clone() }));
        Some(outcome)
    }

    /// Removes expired entries. Returns whether more may remain.
    pub(super) fn remove_expired(&mut self) -> bool {
        while self.can_continue() {
            match self.expired(&[]) {
                Some(row) => self.evict(&row),
                None => return false,
            }
        }
        true
    }

    /// Returns the row of a key after all uncommitted changes, even if it has expired.
    fn stored(&self, key: &[u8]) -> Option<&Row> {
        match self.uncommitted.effects.get(key) {
            Some(effect) => (!effect.is_removal).then_some(&effect.row),
            None => self.replica.table.get(key),
        }
    }

    /// Returns the cost of all entries after the uncommitted changes.
    fn total_cost(&self) -> u64 {
        self.uncommitted.total_cost.unwrap_or(self.replica.table.total_cost())
    }

    /// Frees the capacity for an entry that replaces one of the cost `replaced`, and returns its
    /// effect and outcome. Returns `None` if the rest of the evictions must wait for a later step.
    fn write(
        &mut self,
        key: &[u8],
        value: &[u8],
        expires: Time,
        replaced: usize,
        outcome: fn(Row) -> CallOutcome,
    ) -> Option<(Option<EntryChange>, CallOutcome)> {
        let cost = key.len() + value.len() + ENTRY_BYTES;
        if cost as u64 > self.options.max_bytes {
            return Some((None, CallOutcome::TooLarge));
        }
        // A write that does not grow the map needs no capacity, even if the map is over its limit.
        while cost > replaced
            && self.total_cost() + (cost - replaced) as u64 > self.options.max_bytes
        {
            let victim =
                self.expired(key).or_else(|| self.least_recent(key).filter(|_| self.options.evict));
            match victim {
                Some(row) if self.can_continue() => self.evict(&row),
                None if !self.options.evict => return Some((None, CallOutcome::Full)),
                // The step has used up its work, or all other entries are still uncommitted.
                Some(_) | None => return None,
            }
        }
        let row = Row::new(key, value, self.replica.last_version() + 1, expires);
        Some((Some(EntryChange { row: row.clone(), is_removal: false }), outcome(row)))
    }

    /// Returns the committed row that has expired first, other than that of the key `spared`.
    fn expired(&mut self, spared: &[u8]) -> Option<Row> {
        self.victim(RemovalOrder::Expiry, spared).filter(|row| row.expires() <= self.clock)
    }

    /// Returns the least recently used committed row, other than that of the key `spared`.
    fn least_recent(&mut self, spared: &[u8]) -> Option<Row> {
        let firsts = [RemovalOrder::Age, RemovalOrder::Use].map(|order| self.victim(order, spared));
        firsts.into_iter().flatten().min_by_key(|row| self.replica.table.last_use(row))
    }

    /// Returns the first committed row in an order, other than that of `spared`.
    fn victim(&mut self, order: RemovalOrder, spared: &[u8]) -> Option<Row> {
        let Uncommitted { effects, next_victim, .. } = &mut *self.uncommitted;
        let next_victim = &mut next_victim[order as usize];
        let rows = self.replica.table.in_order(order, next_victim.clone());
        let mut unchanged = rows.filter(|row| !effects.contains_key(row.key())).peekable();
        *next_victim = Some(Row::clone(unchanged.peek()?));
        unchanged.find(|row| row.key() != spared).cloned()
    }

    /// Appends the removal of an expired or evicted row to the log.
    fn evict(&mut self, row: &Row) {
        self.work += 1;
        *self.evictions += u64::from(self.clock < row.expires()); // an expiry is no eviction
        self.append(Some(self.removal(row.key())), row.cost(), None);
    }

    fn removal(&self, key: &[u8]) -> EntryChange {
        EntryChange {
            row: Row::new(key, &[], self.replica.last_version() + 1, Time::NEVER),
            is_removal: true,
        }
    }

    /// Appends a change to the log, and notes its effect as uncommitted. `replaced` is the cost of
    /// the row that it overwrites or removes.
    fn append(
        &mut self,
        effect: Option<EntryChange>,
        replaced: usize,
        result: Option<WriteResult>,
    ) {
        if let Some(effect) = &effect {
            let added = if effect.is_removal { 0 } else { effect.row.cost() };
            self.uncommitted.total_cost = Some(self.total_cost() + added as u64 - replaced as u64);
            self.uncommitted.effects.insert(effect.row.clone(), effect.clone());
        }
        self.replica.append_change(LoggedChange { epoch: self.epoch, effect, result });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_that_arrives_after_its_result_was_forgotten_changes_nothing() {
        let (replica, options) = (&mut Replica::default(), &MapOptions::default());
        for number in [1, 2, 1] {
            let call = CallHead { caller: 7, number, oldest_open: number, deadline: Time::NEVER };
            let uncommitted = &mut Uncommitted::default();
            let mut executor = Executor {
                replica,
                uncommitted,
                options,
                is_cache: false,
                evictions: &mut 0,
                epoch: 1,
                clock: Time::ZERO,
                work: 0,
            };
            executor.execute(call, b"count", MapOperation::Add { amount: 1, ttl: None });
            replica.commit_up_to(replica.last_version());
        }
        assert_eq!(replica.table.get(b"count").and_then(Row::count), Some(2));
    }
}

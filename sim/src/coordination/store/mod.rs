//! The store of a world whose nodes have an arbiter, or share a machine.

mod rows;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::rows::{Conversion, EMPTY_RECORD, MARKER, record_names};
use seafoam_proto::unstable::{Access, Record, RecordWrite, Snapshot, StoreRequest, StoreResponse};
use seafoam_proto::unstable::{LEADER_RECORD as LEADER, first_record};

use crate::host::Arrival;
use crate::world::World;
use rows::Rows;

/// Number of exits that the store of a machine remembers. It matches the runtime.
const EXITS: usize = 64;
/// Number of earlier values of the record `leader` to which a failover can return.
const HISTORY: usize = 8;
/// The lease that a conversion assumes: the default with PostgreSQL.
const LEASE: Duration = Duration::from_secs(5);

/// A store and its faults. Any release can change it.
#[derive(Debug, Default)]
pub struct Store {
    /// Requests fail immediately until this time.
    pub down_until: Time,
    /// Requests wait until this time, and take effect even after their timeout.
    pub stalls_until: Time,
    /// Time that each write takes. The requests of one node wait for each other, as on one connection.
    pub commit_time: Duration,
    busy_until: BTreeMap<usize, Time>,
    /// The nodes whose requests never arrive.
    pub unreachable_from: BTreeSet<usize>,
    /// The nodes whose writes fail.
    pub read_only_for: BTreeSet<usize>,
    /// Time by which the requests of a node arrive later.
    pub distances: BTreeMap<usize, Duration>,
    /// Share of the responses that are lost.
    pub loss_permille: u64,
    /// Number of requests that have arrived.
    pub requests: u64,
    /// Number of requests about rows that it has served.
    pub row_requests: u64,
    /// Size of all values that were written.
    pub written_bytes: usize,
    /// Whether writes of claims, tasks and locks fail.
    pub rejects_work: bool,
    /// Milliseconds by which the store's clock is ahead in its responses to a node.
    pub clock_offsets: BTreeMap<usize, i64>,
    /// Milliseconds by which its clock is ahead in all responses.
    pub clock_step_millis: i64,
    /// Whether it rounds its clock down to seconds, as Kubernetes does.
    pub has_whole_seconds: bool,
    /// Fields that it removes from each write of the record `leader`, as if an earlier release had written it.
    pub dropped_fields: &'static [&'static str],
    records: BTreeMap<Arc<str>, Record>,
    /// The records at the last call of [`replicate`](Self::replicate).
    standby: BTreeMap<Arc<str>, Record>,
    rows: Rows,
    standby_rows: Rows,
    history: VecDeque<String>,
    versions: u64,
    /// Changes with each failover, as that of PostgreSQL does.
    id: u64,
    /// With the store of a machine, the instance ids and short ids of the processes that have exited last.
    exits: Option<VecDeque<(u64, u32)>>,
    /// A second store, and the nodes that use it.
    copy: Option<(Box<Self>, BTreeSet<usize>)>,
}

impl Store {
    /// Makes this the store of a machine, which begins with its first record and shows exits.
    pub(crate) fn create_for_machine(&mut self) {
        let (name, value) = first_record(0);
        self.put(name.into(), value, false);
        self.exits = Some(VecDeque::new());
    }

    pub(crate) const fn is_of_machine(&self) -> bool {
        self.exits.is_some()
    }

    pub(crate) fn note_exit(&mut self, process_ids: (u64, u32)) {
        if let Some(exits) = &mut self.exits {
            exits.push_back(process_ids);
            exits.drain(..exits.len().saturating_sub(EXITS));
        }
    }

    /// Deletes the record whose holder leads.
    pub fn delete_leader(&mut self) {
        self.records.remove(LEADER);
    }

    /// Deletes all records.
    pub fn delete_all(&mut self) {
        self.records.clear();
    }

    /// Empties the table of the row format.
    pub fn delete_rows(&mut self) {
        self.rows.delete_all();
    }

    /// Lets another transaction lock the rows that the table has now, or ends that transaction.
    pub fn lock_rows(&mut self, are_locked: bool) {
        self.rows.set_locked(are_locked);
    }

    /// Returns the number of names in that table.
    #[must_use]
    pub fn row_count(&self) -> usize {
        self.rows.len()
    }

    /// Returns the size of the largest record, in bytes.
    #[must_use]
    pub fn largest_record(&self) -> usize {
        self.records.values().map(|record| record.value.len()).max().unwrap_or(0)
    }

    /// Copies the records to the standby, which receives no later writes.
    pub fn replicate(&mut self) {
        self.standby = self.records.clone();
        self.standby_rows = self.rows.clone();
    }

    /// Fails over to the standby.
    pub fn promote(&mut self) {
        self.records = self.standby.clone();
        self.rows = self.standby_rows.clone();
        self.id += 1;
        self.restart();
    }

    /// Marks all records as possibly stale, because a client cannot distinguish a restart of PostgreSQL
    /// from a failover.
    pub fn restart(&mut self) {
        for (name, record) in std::mem::take(&mut self.records) {
            self.put(name, record.value, true);
        }
        self.rows.restart(self.versions);
    }

    /// Restores a dump of the records into a second store, which these nodes use from now on.
    pub fn copy_for(&mut self, nodes: &[usize]) {
        let mut copy = Self { versions: self.versions, id: !self.id, ..Self::default() };
        for (name, record) in &self.records {
            copy.put(Arc::clone(name), record.value.clone(), true);
        }
        self.copy = Some((Box::new(copy), nodes.iter().copied().collect()));
    }

    /// Returns whether the store responds, and has the record `leader`.
    #[cfg(feature = "command")]
    pub(crate) fn is_in_use(&self, now: Time) -> bool {
        now >= self.down_until.max(self.stalls_until) && self.records.contains_key(LEADER)
    }

    fn copy_of(&mut self, node: usize) -> Option<&mut Self> {
        let (copy, nodes) = self.copy.as_mut()?;
        nodes.contains(&node).then_some(copy)
    }

    /// Loses the last writes of that record, as an asynchronous replica does. A store that `admits` it
    /// marks the record as possibly stale.
    pub fn fail_over(&mut self, lost_writes: usize, admits: bool) {
        self.history.truncate(self.history.len().saturating_sub(lost_writes).max(1));
        if let Some(value) = self.history.back().cloned() {
            self.put(LEADER.into(), value, admits);
            self.id += u64::from(admits);
        }
    }

    /// Replaces a record by a text that no version can read.
    pub fn damage(&mut self, name: &str) {
        self.put(name.into(), "damaged".to_owned(), false);
    }

    fn put(&mut self, name: Arc<str>, value: String, may_be_stale: bool) -> String {
        self.versions += 1;
        let version = self.versions.to_string();
        let mut record = Record::new(version.clone(), value);
        record.may_be_stale = may_be_stale;
        self.records.insert(name, record);
        version
    }

    fn serve(&mut self, access: Access, clock: Duration) -> StoreResponse {
        let is_rejected = self.rejects_work && access.is_write();
        match access {
            Access::Record { name, write } => self.serve_record(name, write, clock),
            Access::ReadEach(names) => {
                let read = |name| self.serve_record(name, None, clock);
                StoreResponse::Each(names.into_iter().map(read).collect())
            }
            Access::WriteEach(writes) => {
                let write = |(name, write)| self.serve_record(name, Some(write), clock);
                StoreResponse::Each(writes.into_iter().map(write).collect())
            }
            Access::Rows(_) if is_rejected => StoreResponse::Failed("disk full".to_owned()),
            Access::Rows(request) => {
                self.row_requests += 1;
                StoreResponse::Rows(self.rows.serve(&self.records, request, clock))
            }
        }
    }

    fn serve_record(
        &mut self,
        name: Arc<str>,
        write: Option<RecordWrite>,
        clock: Duration,
    ) -> StoreResponse {
        let record = self.records.get(&name);
        let Some(mut write) = write else {
            let (clock, clock_resolution) = match self.has_whole_seconds {
                true => (Duration::from_secs(clock.as_secs()), Duration::from_secs(1)),
                false => (clock, Duration::from_millis(1)),
            };
            let mut snapshot = Snapshot::new(record.cloned(), clock, clock_resolution);
            snapshot.store_id = self.id;
            return StoreResponse::Read(snapshot);
        };
        if self.rejects_work && *name != *LEADER {
            return StoreResponse::Failed("disk full".to_owned());
        }
        if record.map(|record| &record.version) != write.expected.as_ref() {
            return StoreResponse::Conflict;
        }
        if *name == *LEADER {
            let is_dropped = |pair: &&str| {
                pair.split_once('=').is_some_and(|(name, _)| self.dropped_fields.contains(&name))
            };
            write.value = write
                .value
                .split(' ')
                .filter(|pair| !is_dropped(pair))
                .collect::<Vec<_>>()
                .join(" ");
            self.history.drain(..self.history.len().saturating_sub(HISTORY));
            self.history.push_back(write.value.clone());
        }
        self.written_bytes += write.value.len();
        StoreResponse::Written(self.put(name, write.value, false))
    }
}

impl World {
    /// Returns the store that the nodes use if the setting `arbiter` has any value.
    #[doc(hidden)]
    pub const fn store(&mut self) -> &mut Store {
        &mut self.store
    }

    /// Puts all nodes on one machine: they get loopback addresses, and its store. Call this before any node starts.
    #[doc(hidden)]
    pub fn use_one_machine(&mut self) {
        self.is_one_machine = true;
        self.store.create_for_machine();
    }

    /// Moves a share of the records to rows, or back, as `seafoam store` does.
    ///
    /// # Errors
    /// A record is damaged, or too small for its rows.
    #[doc(hidden)]
    pub fn convert_store(&mut self, to_rows: bool, permille: u64) -> Result<(), String> {
        let millis = self.wall_millis().saturating_add_signed(self.store.clock_step_millis);
        let (store, clock) = (&mut self.store, Duration::from_millis(millis));
        for name in record_names() {
            if !store.records.contains_key(&name) {
                store.put(Arc::clone(&name), EMPTY_RECORD.to_owned(), true);
            }
            let (record, leader) = (&store.records[&name], store.records.get(LEADER));
            if record.value.starts_with(MARKER) != to_rows && self.network.random.chance(permille) {
                let header = store.rows.header(clock);
                let conversion =
                    Conversion { name: &name, record, leader, header, clock, lease: LEASE };
                let value = store.rows.convert(conversion)?;
                store.put(name, value, false);
            }
        }
        Ok(())
    }

    /// Sends the requests of a node to the store.
    pub(crate) fn send_store_requests(&mut self, node: usize) {
        while let Some(host) = self.hosts.get_mut(node)
            && let Some(request) = host.engine.as_mut().and_then(seafoam_proto::Engine::poll_store)
        {
            self.trace.output("store", &request);
            let (run, token, response) = (host.runs, request.token, StoreResponse::TimedOut);
            host.exchanges.insert(token);
            self.post(
                self.now + request.timeout,
                node,
                Arrival::FromStore { run, token, response, exits: Vec::new() },
            );
            if !self.store.unreachable_from.contains(&node) {
                let distance = self.store.distances.get(&node).copied().unwrap_or_default();
                let mut at =
                    self.now.max(self.store.stalls_until) + distance + self.network.delay();
                if !self.store.commit_time.is_zero() {
                    let busy_until = self.store.busy_until.entry(node).or_default();
                    at = at.max(*busy_until)
                        + self.store.commit_time * request.access.is_write().into();
                    *busy_until = at;
                }
                self.post(at, node, Arrival::AtStore { run, request });
            }
        }
    }

    /// Handles a request at the store. Its sender may have exited.
    pub(crate) fn serve_store(&mut self, node: usize, run: u64, request: StoreRequest) {
        let offset = self.store.clock_offsets.get(&node).copied().unwrap_or(0)
            + self.store.clock_step_millis;
        let (token, clock) = (
            request.token,
            Duration::from_millis(self.wall_millis().saturating_add_signed(offset)),
        );
        self.store.requests += 1;
        let reads_leader =
            matches!(&request.access, Access::Record { name, write: None } if **name == *LEADER);
        let exits = self.store.exits.iter().flatten().filter(|_| reads_leader).copied().collect();
        let response = match self.now < self.store.down_until {
            true => StoreResponse::Failed("connection refused".to_owned()),
            false if request.access.is_write() && self.store.read_only_for.contains(&node) => {
                StoreResponse::Failed("permission denied".to_owned())
            }
            false => match self.store.copy_of(node) {
                Some(copy) => copy.serve(request.access, clock),
                None => self.store.serve(request.access, clock),
            },
        };
        if !self.network.random.chance(self.store.loss_permille) {
            let at = self.now + self.network.delay();
            self.post(at, node, Arrival::FromStore { run, token, response, exits });
        }
    }
}

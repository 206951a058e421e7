//! A cluster whose nodes have opened one map.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::api::map::{MapChanges, MapEntry, MapInfo, MapOptions};
use seafoam_proto::unstable::{MapCall, MapId, MapOperation, MapReply};
use seafoam_proto::{Config, Result};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{millis, node_named, seconds};
use crate::task_calls::{running, store};

pub const INCREMENT: MapOperation<'_> = MapOperation::Add { amount: 1, ttl: None };

pub struct Shared {
    pub world: World,
    pub options: MapOptions,
    id: Option<MapId>,
    last_ticket: u64,
    results: BTreeMap<u64, Result<MapReply>>,
}

impl Shared {
    /// Node 0 is the primary.
    pub fn new(config: Config, count: usize, options: MapOptions) -> Self {
        Self::in_world(running(config, count), options)
    }

    pub fn unopened(world: World, options: MapOptions) -> Self {
        Self { world, options, id: None, last_ticket: 0, results: BTreeMap::new() }
    }

    /// Opens a map in each node of a running cluster.
    pub fn in_world(world: World, options: MapOptions) -> Self {
        let count = world.nodes();
        let mut map = Self::unopened(world, options);
        for node in 0..count {
            map.open(node, options).unwrap();
            map.ready(node).unwrap();
        }
        map.world.run(seconds(2));
        map
    }

    /// Returns a map with the default options, for which a store decides.
    pub fn with_store(count: usize) -> Self {
        Self::new(store(), count, MapOptions::default())
    }

    pub fn open(&mut self, node: usize, options: MapOptions) -> Result<()> {
        self.open_named(node, "logins", options)
    }

    /// Opens a map, which the following calls use.
    pub fn open_named(&mut self, node: usize, name: &str, options: MapOptions) -> Result<()> {
        self.id = Some(
            self.world
                .command(node, |engine, now| engine.open_map(now, name, options, 0))
                .unwrap()?,
        );
        Ok(())
    }

    /// Starts a node, which opens the map.
    pub fn start(&mut self) -> usize {
        let seeds: Vec<_> = self.world.running().collect();
        let node = self.world.start(&seeds);
        self.open(node, self.options).unwrap();
        node
    }

    pub fn leave(&mut self, node: usize) {
        self.world.leave(node);
        self.world.wait_until_left(node, seconds(1));
        self.collect();
        self.world.crash(node);
    }

    /// Lets nodes leave together, which may take their whole timeout.
    pub fn leave_slowly(&mut self, nodes: &[usize]) {
        for &node in nodes {
            self.world.leave_within(node, seconds(5));
        }
        self.world.wait_until(seconds(10), |world| nodes.iter().all(|node| world.has_left(*node)));
        nodes.iter().for_each(|node| self.world.crash(*node));
    }

    fn begin_call(&mut self, node: usize, call: MapCall<'_>) -> u64 {
        self.last_ticket += 1;
        let (id, ticket) = (self.id.unwrap(), self.last_ticket);
        if let Err(error) =
            self.world.command(node, |engine, now| engine.map_call(now, id, ticket, call)).unwrap()
        {
            self.results.insert(ticket, Err(error));
        }
        ticket
    }

    pub fn begin(&mut self, node: usize, key: &str, operation: MapOperation<'_>) -> u64 {
        self.begin_call(node, MapCall::Operate { key, operation, timeout: self.options.timeout })
    }

    fn collect(&mut self) {
        let results = self.world.map_results.drain(..);
        self.results.extend(results.map(|(_, ticket, result)| (ticket, result)));
    }

    #[track_caller]
    pub fn result(&mut self, ticket: u64) -> Result<MapReply> {
        let began = self.world.now;
        while !self.results.contains_key(&ticket) {
            assert!(self.world.now < began + seconds(130), "no result");
            self.world.run(millis(1) + self.world.now.since(began) / 50);
            self.collect();
        }
        self.results.remove(&ticket).unwrap()
    }

    pub fn call(
        &mut self,
        node: usize,
        key: &str,
        operation: MapOperation<'_>,
    ) -> Result<MapReply> {
        let ticket = self.begin(node, key, operation);
        self.result(ticket)
    }

    /// Returns the time that it took.
    pub fn ready(&mut self, node: usize) -> Result<Duration> {
        let (began, ticket) =
            (self.world.now, self.begin_call(node, MapCall::Ready { timeout: seconds(120) }));
        self.result(ticket).map(|_| self.world.now.since(began))
    }

    pub fn count(&mut self, node: usize) -> Result<i64> {
        let MapReply::Counter(counter) = self.call(node, "count", INCREMENT)? else {
            panic!("no counter")
        };
        Ok(counter.value)
    }

    pub fn get(&mut self, node: usize, key: &str) -> Option<MapEntry> {
        let MapReply::Entry(entry) = self.call(node, key, MapOperation::Get).unwrap() else {
            panic!("no entry")
        };
        entry
    }

    /// Writes the keys `k00000` and so on concurrently.
    pub fn fill(&mut self, node: usize, count: usize, operation: MapOperation<'_>) {
        let tickets: Vec<_> = (0..count)
            .map(|number| self.begin(node, &format!("k{number:05}"), operation))
            .collect();
        for ticket in tickets {
            self.result(ticket).unwrap();
        }
    }

    pub fn changes(&mut self, node: usize, prefix: &str, cursor: &[u8]) -> Result<MapChanges> {
        let ticket = self.begin_call(node, MapCall::Changes { prefix, cursor });
        let MapReply::Changes(changes) = self.result(ticket)? else { panic!("no changes") };
        Ok(changes)
    }

    /// Returns the version of each local entry.
    pub fn local(&mut self, node: usize, prefix: &str) -> Result<BTreeMap<String, u64>> {
        let (id, mut versions, mut after) =
            (self.id.unwrap(), BTreeMap::new(), Some(String::new()));
        while let Some(key) = after {
            let page = self
                .world
                .command(node, |engine, now| engine.list_map(now, id, prefix, &key))
                .unwrap()?;
            after = page.continues_after.clone();
            versions.extend(page.into_entries().map(|entry| (entry.key, entry.version)));
        }
        Ok(versions)
    }

    pub fn scan(&mut self, node: usize) -> Result<BTreeMap<String, u64>> {
        let ticket = self.begin_call(node, MapCall::CatchUp { prefix: "", timeout: seconds(10) });
        self.result(ticket).and_then(|_| self.local(node, ""))
    }

    pub fn serve_as_cache(&mut self, node: usize, has_terminal: bool) {
        self.world
            .command(node, |engine, _| engine.serve_map_as_cache(self.id.unwrap(), has_terminal));
    }

    pub fn info(&mut self, node: usize) -> MapInfo {
        self.world.command(node, |engine, now| engine.map_infos(now)).unwrap().remove(0)
    }

    /// Returns the nodes of the listed copies.
    pub fn copies(&mut self, by: usize) -> Vec<usize> {
        self.info(by).copies.iter().map(|name| node_named(name)).collect()
    }
}

pub const fn set(value: &[u8]) -> MapOperation<'_> {
    MapOperation::Set { value, ttl: None, if_version: None }
}

pub const fn expiring(value: &[u8], ttl: Duration) -> MapOperation<'_> {
    MapOperation::Set { value, ttl: Some(ttl), if_version: None }
}

//! The configuration and the cluster. Each method converts its arguments, calls [`Cluster`] and
//! converts the result.

use std::collections::BTreeMap;
use std::mem;
use std::sync::Arc;

use napi::bindgen_prelude::{Buffer, Float64Array};
use napi_derive::napi;
use seafoam::{Cluster, Config, GroupOptions, NodeRank, NodeStatus, Prepared};

use crate::caches::NativeCache;
use crate::error::{Result, guard};
use crate::event::{EventArguments, NativeEvents};
use crate::group::NativeGroup;
use crate::job::NativeJob;
use crate::keyring::NativeKeyring;
use crate::known_nodes::KnownNodes;
use crate::log::NativeClusterLogLines;
use crate::map::{MapArguments, NativeMap, NativeMapInfo};
use crate::pack::nodes;
use crate::parse;
use crate::pending::NativePending;
use crate::runner::{NativeRunner, RunOptions};
use crate::snapshot::{NativeLease, NativeValidity, NativeWhy};
use crate::wake::{Bell, NativeLoop};

/// The configuration of a cluster. Values are set as text, by the names of the configuration table.
#[napi(js_name = "Config")]
#[derive(Default)]
pub struct NativeConfig {
    config: Config,
}

#[napi]
impl NativeConfig {
    #[napi(constructor)]
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[napi]
    pub fn set(&mut self, name: String, value: String) -> Result<()> {
        guard(|| self.config.set(&name, &value))
    }

    #[napi]
    pub fn set_meta(&mut self, bytes: &[u8]) {
        self.config = mem::take(&mut self.config).meta(bytes);
    }

    /// Passes `process.env`, after all values are set.
    #[napi]
    pub fn set_environment(&mut self, variables: BTreeMap<String, String>) {
        let variables = variables.into_iter().collect();
        self.config = mem::take(&mut self.config).with_environment_copy(variables);
    }

    /// Selects the default ports for the workers of a server.
    #[napi]
    pub fn for_workers(&mut self) {
        self.config = mem::take(&mut self.config).for_workers();
    }

    /// Returns a cluster that has not started yet. Its subscriptions and results wake the event
    /// loop `host`.
    #[napi]
    pub fn prepare(&self, host: &NativeLoop) -> Result<NativePrepared> {
        let bell = host.bell();
        guard(|| Ok(NativePrepared { prepared: Cluster::prepare(self.config.clone()), bell }))
    }
}

/// A cluster that has not started yet. Subscriptions that are opened on it miss no event.
#[napi(js_name = "Prepared")]
pub struct NativePrepared {
    prepared: Prepared,
    bell: Arc<Bell>,
}

#[napi]
impl NativePrepared {
    #[napi]
    pub fn events(&self, arguments: EventArguments) -> Result<NativeEvents> {
        guard(|| Ok(NativeEvents::new(self.prepared.events(arguments.options()?)?, &self.bell)))
    }

    #[napi]
    pub fn log_lines(&self) -> Result<NativeClusterLogLines> {
        guard(|| Ok(NativeClusterLogLines::new(self.prepared.log_lines()?, &self.bell)))
    }

    #[napi]
    pub fn start(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::cluster(self.prepared.start(), &self.bell)))
    }
}

/// A started cluster. JavaScript receives nodes as packed batches (`pack`) or as references (`known_nodes`).
#[napi(js_name = "Cluster")]
pub struct NativeCluster {
    pub(crate) cluster: Cluster,
    pub(crate) bell: Arc<Bell>,
    nodes: KnownNodes,
}

impl NativeCluster {
    pub fn new(cluster: Cluster, bell: &Arc<Bell>) -> Self {
        Self { cluster, bell: Arc::clone(bell), nodes: KnownNodes::default() }
    }
}

#[napi]
impl NativeCluster {
    #[napi]
    pub fn check_shared(&self, wanted: &NativeConfig, others: Vec<String>) -> Result<()> {
        guard(|| self.cluster.check_shared(&wanted.config, &others))
    }

    #[napi]
    pub fn ready(&self, min_members: f64, valid: bool, timeout: f64) -> Result<NativePending> {
        guard(|| {
            let least = parse::whole("minMembers", min_members, 0, u32::MAX)? as usize;
            let pending = self.cluster.ready(least, valid, parse::timeout(timeout)?);
            Ok(NativePending::done(pending, &self.bell))
        })
    }

    #[napi]
    pub fn settled(&self, timeout: f64) -> Result<NativePending> {
        guard(|| {
            let pending = self.cluster.settled(parse::timeout(timeout)?);
            Ok(NativePending::done(pending, &self.bell))
        })
    }

    #[napi]
    pub fn leave(&self, timeout: f64) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.leave(parse::timeout(timeout)?), &self.bell)))
    }

    #[napi]
    pub fn check_delivery(&self) -> Result<()> {
        guard(|| self.cluster.check_delivery())
    }

    #[napi]
    pub fn leave_at_exit(&self, timeout: f64) -> Result<NativePending> {
        guard(|| {
            Ok(NativePending::done(
                self.cluster.leave_at_exit(parse::timeout(timeout)?),
                &self.bell,
            ))
        })
    }

    #[napi]
    pub fn close(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.close(), &self.bell)))
    }

    #[napi]
    pub fn abort(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.abort(), &self.bell)))
    }

    #[napi]
    pub fn log_lines(&self) -> Result<NativeClusterLogLines> {
        guard(|| Ok(NativeClusterLogLines::new(self.cluster.log_lines()?, &self.bell)))
    }

    #[napi]
    pub fn is_closed(&self) -> bool {
        self.cluster.is_closed()
    }

    // Wrappers: generated by `make bless`.
    #[napi]
    pub fn all_nodes(&self) -> Result<Float64Array> {
        guard(|| Ok(self.nodes.list(&self.cluster.all_nodes()?)))
    }

    #[napi]
    pub fn healthy_nodes(&self) -> Result<Float64Array> {
        guard(|| Ok(self.nodes.list(&self.cluster.healthy_nodes()?)))
    }

    #[napi]
    pub fn add_node(&self, address: String) -> Result<Buffer> {
        guard(|| Ok(nodes(&[self.cluster.add_node(&address)?])))
    }

    #[napi]
    pub fn remove_node(&self, node: String) -> Result<Buffer> {
        guard(|| Ok(nodes(&[self.cluster.remove_node(&node)?])))
    }

    #[napi]
    pub fn forget(&self, node: String) -> Result<Buffer> {
        guard(|| Ok(nodes(&[self.cluster.forget(&node)?])))
    }

    #[napi]
    pub fn ping_node(&self, node: String) -> Result<NativePending> {
        guard(|| Ok(NativePending::millis(self.cluster.ping_node(&node), &self.bell)))
    }

    #[napi]
    pub fn touch_node(&self, node: String) -> Result<()> {
        guard(|| self.cluster.touch_node(&node))
    }

    #[napi]
    pub fn resign(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.resign(), &self.bell)))
    }

    #[napi]
    pub fn transfer_leadership(&self, node: String) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.transfer_leadership(&node), &self.bell)))
    }

    #[napi]
    pub fn set_tag(&self, name: String, value: String) -> Result<()> {
        guard(|| self.cluster.set_tag(&name, &value))
    }

    #[napi]
    pub fn remove_tag(&self, name: String) -> Result<()> {
        guard(|| self.cluster.remove_tag(&name))
    }

    #[napi]
    pub fn set_meta(&self, bytes: &[u8]) -> Result<()> {
        guard(|| self.cluster.set_meta(bytes))
    }

    #[napi]
    pub fn send(&self, node: String, bytes: &[u8]) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.send(&node, bytes), &self.bell)))
    }

    // End of wrappers.

    #[napi]
    pub fn table_revision(&self) -> Result<f64> {
        guard(|| Ok(self.cluster.table_revision()? as f64))
    }

    #[napi]
    pub fn packed_node(&self, slot: u32) -> Option<Buffer> {
        self.nodes.packed(slot)
    }

    #[napi]
    pub fn local_node(&self) -> Result<Option<f64>> {
        guard(|| Ok(self.nodes.one(Some(self.cluster.local_node()?))))
    }

    #[napi]
    pub fn node(&self, name_or_address: String) -> Result<Option<f64>> {
        guard(|| Ok(self.nodes.one(self.cluster.node(&name_or_address)?)))
    }

    #[napi]
    pub fn join(&self, addresses: Vec<String>, timeout: f64) -> Result<NativePending> {
        guard(|| {
            Ok(NativePending::joined(
                self.cluster.join(&addresses, parse::timeout(timeout)?),
                &self.bell,
            ))
        })
    }

    #[napi]
    pub fn update_node_status(
        &self,
        name: String,
        status: String,
        rank: Option<String>,
        datacenter: Option<f64>,
    ) -> Result<()> {
        guard(|| {
            let status = parse::word("status", &status, NodeStatus::ALL, NodeStatus::number)?;
            let rank = rank
                .map(|rank| parse::word("rank", &rank, NodeRank::ALL, NodeRank::number))
                .transpose()?;
            let datacenter =
                datacenter.map(|number| parse::whole("datacenter", number, 0, 255)).transpose()?;
            let datacenter = datacenter.map(|number| number as u8);
            self.cluster.update_node_status(&name, status, rank, datacenter)
        })
    }

    #[napi]
    pub fn broadcast(&self, bytes: &[u8]) -> Result<String> {
        guard(|| self.cluster.broadcast(bytes))
    }

    #[napi]
    pub fn broadcast_with_receipt(&self, bytes: &[u8], timeout: f64) -> Result<NativePending> {
        guard(|| {
            let pending = self.cluster.broadcast_with_receipt(bytes, parse::timeout(timeout)?);
            Ok(NativePending::receipt(pending, &self.bell))
        })
    }

    #[napi]
    pub fn leader(&self) -> Result<Option<f64>> {
        guard(|| Ok(self.nodes.one(self.cluster.leader()?)))
    }

    #[napi]
    pub fn is_leader(&self) -> bool {
        self.cluster.is_leader()
    }

    #[napi]
    pub fn lease(&self) -> Result<Option<NativeLease>> {
        guard(|| Ok(self.cluster.lease()?.map(NativeLease::from)))
    }

    /// Waits until this node leads in a term above `after_term`. The result is the lease.
    #[napi]
    pub fn elected(&self, after_term: f64) -> Result<NativePending> {
        guard(|| {
            Ok(NativePending::lease(self.cluster.elected_or_late(after_term as u64), &self.bell))
        })
    }

    #[napi]
    pub fn deposed(&self, term: f64) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.cluster.deposed(term as u64), &self.bell)))
    }

    #[napi]
    pub fn end_tenure(&self, term: f64, was_working: bool) -> Result<NativePending> {
        let end = || self.cluster.end_tenure(None, term as u64, was_working);
        guard(|| Ok(NativePending::done(end(), &self.bell)))
    }

    #[napi]
    pub fn work_returned(&self, term: f64) {
        self.cluster.work_returned(None, term as u64);
    }

    #[napi]
    pub fn job(&self, name: String) -> Result<NativeJob> {
        guard(|| NativeJob::new(&self.cluster, &name, &self.bell))
    }

    #[napi]
    pub fn claim(
        &self,
        name: String,
        remember: Option<f64>,
        timeout: Option<f64>,
    ) -> Result<NativePending> {
        guard(|| {
            let remember = remember.map(parse::remember).transpose()?;
            let timeout = parse::optional_millis("timeoutMillis", timeout)?;
            Ok(NativePending::flag(self.cluster.claim_with(&name, remember, timeout), &self.bell))
        })
    }

    #[napi]
    pub fn task_runner(
        &self,
        name: String,
        scheduled: Option<f64>,
        options: RunOptions,
    ) -> Result<NativeRunner> {
        guard(|| Ok(NativeRunner::new(options.task(&self.cluster, &name, scheduled)?, &self.bell)))
    }

    #[napi]
    pub fn tasks(&self) -> NativePending {
        NativePending::tasks(self.cluster.tasks(), &self.bell)
    }

    #[napi]
    pub fn waiting_lock_runner(&self, name: String, options: RunOptions) -> Result<NativeRunner> {
        guard(|| Ok(NativeRunner::new(options.waiting_lock(&self.cluster, &name)?, &self.bell)))
    }

    #[napi]
    pub fn lock_runner(&self, name: String, options: RunOptions) -> Result<NativeRunner> {
        guard(|| Ok(NativeRunner::new(options.lock(&self.cluster, &name)?, &self.bell)))
    }

    #[napi]
    pub fn leader_runner(&self, job: Option<String>, options: RunOptions) -> Result<NativeRunner> {
        guard(|| Ok(NativeRunner::new(options.leader(&self.cluster, job.as_deref())?, &self.bell)))
    }

    #[napi]
    pub fn group(&self, name: String, shares_state: bool, weight: f64) -> Result<NativeGroup> {
        guard(|| {
            let group = self.cluster.group_with_weight(
                &name,
                GroupOptions { shares_state },
                parse::weight(weight)?,
            )?;
            Ok(NativeGroup::new(group, &self.bell))
        })
    }

    #[napi]
    pub fn group_with_all_subjects(&self, name: String) -> Result<NativeGroup> {
        guard(|| {
            let group = self.cluster.group_with_all_subjects(&name)?;
            Ok(NativeGroup::new(group, &self.bell))
        })
    }

    #[napi]
    pub fn group_for_sending(&self, name: String) -> Result<NativeGroup> {
        guard(|| {
            let group = self.cluster.group_for_sending(&name)?;
            Ok(NativeGroup::new(group, &self.bell))
        })
    }

    #[napi]
    pub fn cache(&self, name: String) -> Result<NativeCache> {
        guard(|| NativeCache::new(&self.cluster, name, &self.bell))
    }

    #[napi]
    pub fn map(&self, name: String, arguments: MapArguments) -> Result<NativeMap> {
        guard(|| NativeMap::open(&self.cluster, &name, &arguments, &self.bell))
    }

    #[napi]
    pub fn maps(&self) -> Result<Vec<NativeMapInfo>> {
        guard(|| Ok(self.cluster.maps()?.into_iter().map(From::from).collect()))
    }

    #[napi]
    pub fn keyring(&self) -> NativeKeyring {
        NativeKeyring { keyring: self.cluster.keyring(), bell: Arc::clone(&self.bell) }
    }

    #[napi]
    pub fn validity(&self) -> Result<NativeValidity> {
        guard(|| Ok(NativeValidity::from(&*self.cluster.validity()?)))
    }

    #[napi]
    pub fn is_valid(&self) -> bool {
        self.cluster.is_valid()
    }

    #[napi]
    pub fn events(&self, arguments: EventArguments) -> Result<NativeEvents> {
        guard(|| Ok(NativeEvents::new(self.cluster.events(arguments.options()?)?, &self.bell)))
    }

    /// Appends events for the present state to the queue of `feed`. Returns the number of events
    /// that were queued before, and the number of appended ones.
    #[napi]
    pub fn insert_initial(
        &self,
        feed: &NativeEvents,
        arguments: EventArguments,
    ) -> Result<Vec<u32>> {
        guard(|| {
            let kinds = arguments.options()?.kinds;
            let counts = feed.of_cluster().map(|feed| self.cluster.insert_initial(feed, kinds));
            let (earlier, initial) = counts.unwrap_or_default();
            Ok(vec![earlier as u32, initial as u32])
        })
    }

    /// Returns the values in the order of `stat_names`.
    #[napi]
    pub fn stats(&self) -> Result<Vec<f64>> {
        guard(|| {
            let values = self.cluster.stats()?.values();
            Ok(values.into_iter().map(|value| value as f64).collect())
        })
    }

    #[napi]
    pub fn set_tags(&self, tags: BTreeMap<String, String>) -> Result<()> {
        guard(|| self.cluster.set_tags(&tags))
    }

    #[napi]
    pub fn why(&self, name: String) -> Result<NativeWhy> {
        guard(|| Ok(NativeWhy::from(self.cluster.why(&name)?)))
    }

    #[napi]
    pub fn owners(
        &self,
        key: &[u8],
        count: f64,
        tags: Option<BTreeMap<String, String>>,
    ) -> Result<Float64Array> {
        guard(|| {
            let count = parse::whole("count", count, 0, u32::MAX)? as usize;
            Ok(self.nodes.list(&self.cluster.owners(key, count, &tags.unwrap_or_default())?))
        })
    }

    #[napi]
    pub fn owner(&self, key: &[u8], tags: Option<BTreeMap<String, String>>) -> Result<Option<f64>> {
        guard(|| Ok(self.nodes.one(self.cluster.owner(key, &tags.unwrap_or_default())?)))
    }

    #[napi]
    pub fn get(&self, key: String) -> Result<String> {
        guard(|| self.cluster.get(&key))
    }

    #[napi]
    pub fn set(&self, key: String, value: String) -> Result<()> {
        guard(|| self.cluster.set(&key, &value))
    }
}

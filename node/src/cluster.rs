//! The facade's calls, one by one.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use napi::bindgen_prelude::Buffer;
use napi_derive::napi;
use seafoam::{Cluster, Config, GroupOptions, NodeRank, NodeStatus, Prepared};

use crate::caches::NativeCache;
use crate::error::{Failure, guard};
use crate::event::{EventArguments, NativeEvents};
use crate::group::NativeGroup;
use crate::job::NativeJob;
use crate::keyring::NativeKeyring;
use crate::log::NativeClusterLogLines;
use crate::map::{MapArguments, NativeMap, NativeMapInfo};
use crate::pack::nodes;
use crate::parse;
use crate::pending::NativePending;
use crate::runner::{NativeRunner, RunOptions};
use crate::snapshot::{NativeLease, NativeValidity, NativeWhy, node};
use crate::wake::{Bell, NativeLoop};

/// What a cluster is started with: texts by the names of the configuration table.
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
    pub fn set(&mut self, name: String, value: String) -> Result<(), Failure> {
        guard(|| self.config.set(&name, &value))
    }

    #[napi]
    pub fn set_meta(&mut self, bytes: &[u8]) {
        self.config = std::mem::take(&mut self.config).meta(bytes);
    }

    /// Passes `process.env`, after all values are set.
    #[napi]
    pub fn set_environment(&mut self, variables: HashMap<String, String>) {
        let variables = variables.into_iter().collect();
        self.config = std::mem::take(&mut self.config).with_environment_copy(variables);
    }

    /// Selects the default ports for the workers of a server.
    #[napi]
    pub fn for_workers(&mut self) {
        self.config = std::mem::take(&mut self.config).for_workers();
    }

    /// A cluster to start later, whose subscriptions and results ring the bell of `host`.
    #[napi]
    pub fn prepare(&self, host: &NativeLoop) -> Result<NativePrepared, Failure> {
        let bell = host.bell();
        guard(|| Ok(NativePrepared { prepared: Cluster::prepare(self.config.clone()), bell }))
    }
}

/// A cluster that has not started yet: its subscriptions miss nothing.
#[napi(js_name = "Prepared")]
pub struct NativePrepared {
    prepared: Prepared,
    bell: Arc<Bell>,
}

#[napi]
impl NativePrepared {
    #[napi]
    pub fn events(&self, arguments: EventArguments) -> Result<NativeEvents, Failure> {
        guard(|| {
            let events = self.prepared.events(arguments.options()?)?;
            Ok(NativeEvents::new(events, &self.bell))
        })
    }

    #[napi]
    pub fn log_lines(&self) -> Result<NativeClusterLogLines, Failure> {
        guard(|| Ok(NativeClusterLogLines::new(self.prepared.log_lines()?, &self.bell)))
    }

    #[napi]
    pub fn start(&self) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::cluster(self.prepared.start(), &self.bell)))
    }
}

/// One membership. Nodes cross as packed batches, see `pack`.
#[napi(js_name = "Cluster")]
pub struct NativeCluster {
    cluster: Cluster,
    bell: Arc<Bell>,
}

impl NativeCluster {
    pub fn new(cluster: Cluster, bell: Arc<Bell>) -> Self {
        Self { cluster, bell }
    }

    #[cfg(feature = "bench")]
    pub const fn cluster(&self) -> &Cluster {
        &self.cluster
    }
}

#[napi]
impl NativeCluster {
    #[napi]
    pub fn check_shared(&self, wanted: &NativeConfig, others: Vec<String>) -> Result<(), Failure> {
        guard(|| self.cluster.check_shared(&wanted.config, &others))
    }

    #[napi]
    pub fn ready(
        &self,
        min_members: f64,
        valid: bool,
        timeout: f64,
    ) -> Result<NativePending, Failure> {
        guard(|| {
            let least = parse::whole("minMembers", min_members, 0, u32::MAX)? as usize;
            let timeout = parse::millis("timeoutMillis", timeout)?;
            let pending = self.cluster.ready(least, valid, timeout);
            Ok(NativePending::done(pending, &self.bell))
        })
    }

    #[napi]
    pub fn settled(&self, timeout: f64) -> Result<NativePending, Failure> {
        guard(|| {
            let pending = self.cluster.settled(parse::millis("timeoutMillis", timeout)?);
            Ok(NativePending::done(pending, &self.bell))
        })
    }

    #[napi]
    pub fn leave(&self, timeout: f64) -> Result<NativePending, Failure> {
        guard(|| {
            let timeout = parse::millis("timeoutMillis", timeout)?;
            Ok(NativePending::done(self.cluster.leave(timeout), &self.bell))
        })
    }

    #[napi]
    pub fn leave_at_exit(&self, timeout: f64) -> Result<NativePending, Failure> {
        guard(|| {
            let timeout = parse::millis("timeoutMillis", timeout)?;
            Ok(NativePending::done(self.cluster.leave_at_exit(timeout), &self.bell))
        })
    }

    #[napi]
    pub fn close(&self) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.close(), &self.bell)))
    }

    #[napi]
    pub fn log_lines(&self) -> Result<NativeClusterLogLines, Failure> {
        guard(|| Ok(NativeClusterLogLines::new(self.cluster.log_lines()?, &self.bell)))
    }

    #[napi]
    pub fn is_closed(&self) -> bool {
        self.cluster.is_closed()
    }

    // Wrappers: generated by `make bless`.
    #[napi]
    pub fn all_nodes(&self) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&self.cluster.all_nodes()?)))
    }

    #[napi]
    pub fn healthy_nodes(&self) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&self.cluster.healthy_nodes()?)))
    }

    #[napi]
    pub fn add_node(&self, address: String) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&[self.cluster.add_node(&address)?])))
    }

    #[napi]
    pub fn remove_node(&self, node: String) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&[self.cluster.remove_node(&node)?])))
    }

    #[napi]
    pub fn forget(&self, node: String) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&[self.cluster.forget(&node)?])))
    }

    #[napi]
    pub fn ping_node(&self, node: String) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::millis(self.cluster.ping_node(&node), &self.bell)))
    }

    #[napi]
    pub fn touch_node(&self, node: String) -> Result<(), Failure> {
        guard(|| self.cluster.touch_node(&node))
    }

    #[napi]
    pub fn resign(&self) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.resign(), &self.bell)))
    }

    #[napi]
    pub fn transfer_leadership(&self, node: String) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.transfer_leadership(&node), &self.bell)))
    }

    #[napi]
    pub fn set_tag(&self, name: String, value: String) -> Result<(), Failure> {
        guard(|| self.cluster.set_tag(&name, &value))
    }

    #[napi]
    pub fn remove_tag(&self, name: String) -> Result<(), Failure> {
        guard(|| self.cluster.remove_tag(&name))
    }

    #[napi]
    pub fn set_meta(&self, bytes: &[u8]) -> Result<(), Failure> {
        guard(|| self.cluster.set_meta(bytes))
    }

    #[napi]
    pub fn send(&self, node: String, bytes: &[u8]) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.send(&node, bytes), &self.bell)))
    }

    // End of wrappers.

    #[napi]
    pub fn local_node(&self) -> Result<Buffer, Failure> {
        guard(|| Ok(nodes(&[self.cluster.local_node()?])))
    }

    #[napi]
    pub fn node(&self, name_or_address: String) -> Result<Option<Buffer>, Failure> {
        guard(|| Ok(node(self.cluster.node(&name_or_address)?)))
    }

    #[napi]
    pub fn join(&self, addresses: Vec<String>, timeout: f64) -> Result<NativePending, Failure> {
        guard(|| {
            let timeout = parse::millis("timeoutMillis", timeout)?;
            Ok(NativePending::joined(self.cluster.join(&addresses, timeout), &self.bell))
        })
    }

    #[napi]
    pub fn update_node_status(
        &self,
        name: String,
        status: String,
        rank: Option<String>,
        datacenter: Option<f64>,
    ) -> Result<(), Failure> {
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
    pub fn broadcast(&self, bytes: &[u8]) -> Result<String, Failure> {
        guard(|| self.cluster.broadcast(bytes))
    }

    #[napi]
    pub fn broadcast_with_receipt(
        &self,
        bytes: &[u8],
        timeout: f64,
    ) -> Result<NativePending, Failure> {
        guard(|| {
            let timeout = parse::millis("timeoutMillis", timeout)?;
            let pending = self.cluster.broadcast_with_receipt(bytes, timeout);
            Ok(NativePending::receipt(pending, &self.bell))
        })
    }

    #[napi]
    pub fn leader(&self) -> Result<Option<Buffer>, Failure> {
        guard(|| Ok(node(self.cluster.leader()?)))
    }

    #[napi]
    pub fn is_leader(&self) -> bool {
        self.cluster.is_leader()
    }

    #[napi]
    pub fn lease(&self) -> Result<Option<NativeLease>, Failure> {
        guard(|| Ok(self.cluster.lease()?.map(NativeLease::from)))
    }

    /// The lease of the next tenure in a term above `after_term`.
    #[napi]
    pub fn elected(&self, after_term: f64) -> Result<NativePending, Failure> {
        guard(|| {
            let pending = self.cluster.elected(after_term as u64);
            Ok(NativePending::lease(pending, &self.bell))
        })
    }

    #[napi]
    pub fn deposed(&self, term: f64) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.deposed(term as u64), &self.bell)))
    }

    #[napi]
    pub fn step_down(&self, term: f64) -> Result<NativePending, Failure> {
        guard(|| Ok(NativePending::done(self.cluster.step_down(term as u64), &self.bell)))
    }

    #[napi]
    pub fn work_returned(&self, term: f64) {
        self.cluster.work_returned(None, term as u64);
    }

    #[napi]
    pub fn job(&self, name: String) -> Result<NativeJob, Failure> {
        guard(|| NativeJob::new(&self.cluster, &name, &self.bell))
    }

    #[napi]
    pub fn claim(
        &self,
        name: String,
        remember: Option<f64>,
        timeout: Option<f64>,
    ) -> Result<NativePending, Failure> {
        guard(|| {
            let remember = remember.map(|it| parse::millis("rememberMillis", it)).transpose()?;
            let timeout = timeout.map(|it| parse::millis("timeoutMillis", it)).transpose()?;
            Ok(NativePending::flag(self.cluster.claim_with(&name, remember, timeout), &self.bell))
        })
    }

    #[napi]
    pub fn task_runner(
        &self,
        name: String,
        scheduled: Option<f64>,
        options: RunOptions,
    ) -> Result<NativeRunner, Failure> {
        guard(|| Ok(NativeRunner::new(options.task(&self.cluster, &name, scheduled)?, &self.bell)))
    }

    #[napi]
    pub fn tasks(&self) -> NativePending {
        NativePending::tasks(self.cluster.tasks(), &self.bell)
    }

    #[napi]
    pub fn waiting_lock_runner(
        &self,
        name: String,
        options: RunOptions,
    ) -> Result<NativeRunner, Failure> {
        guard(|| Ok(NativeRunner::new(options.waiting_lock(&self.cluster, &name)?, &self.bell)))
    }

    #[napi]
    pub fn lock_runner(&self, name: String, options: RunOptions) -> Result<NativeRunner, Failure> {
        guard(|| Ok(NativeRunner::new(options.lock(&self.cluster, &name)?, &self.bell)))
    }

    #[napi]
    pub fn leader_runner(
        &self,
        job: Option<String>,
        options: RunOptions,
    ) -> Result<NativeRunner, Failure> {
        guard(|| Ok(NativeRunner::new(options.leader(&self.cluster, job.as_deref())?, &self.bell)))
    }

    #[napi]
    pub fn group(&self, name: String, shares_state: bool) -> Result<NativeGroup, Failure> {
        guard(|| {
            let group = self.cluster.group_with(&name, GroupOptions { shares_state })?;
            Ok(NativeGroup::new(group, Arc::clone(&self.bell)))
        })
    }

    #[napi]
    pub fn group_with_all_subjects(&self, name: String) -> Result<NativeGroup, Failure> {
        guard(|| {
            let group = self.cluster.group_with_all_subjects(&name)?;
            Ok(NativeGroup::new(group, Arc::clone(&self.bell)))
        })
    }

    #[napi]
    pub fn group_for_sending(&self, name: String) -> Result<NativeGroup, Failure> {
        guard(|| {
            let group = self.cluster.group_for_sending(&name)?;
            Ok(NativeGroup::new(group, Arc::clone(&self.bell)))
        })
    }

    #[napi]
    pub fn cache(&self, name: String) -> Result<NativeCache, Failure> {
        guard(|| NativeCache::new(&self.cluster, name, &self.bell))
    }

    /// For each group of the cluster: its name, followed by the names of its members.
    #[napi]
    pub fn groups(&self) -> Result<Vec<Vec<String>>, Failure> {
        let row = |(group, names): (String, Vec<Arc<str>>)| {
            std::iter::once(group).chain(names.iter().map(ToString::to_string)).collect()
        };
        guard(|| Ok(self.cluster.groups()?.into_iter().map(row).collect()))
    }

    #[napi]
    pub fn map(&self, name: String, arguments: MapArguments) -> Result<NativeMap, Failure> {
        guard(|| NativeMap::open(&self.cluster, &name, &arguments, &self.bell))
    }

    #[napi]
    pub fn maps(&self) -> Result<Vec<NativeMapInfo>, Failure> {
        guard(|| Ok(self.cluster.maps()?.into_iter().map(From::from).collect()))
    }

    #[napi]
    pub fn keyring(&self) -> NativeKeyring {
        NativeKeyring::new(self.cluster.keyring(), Arc::clone(&self.bell))
    }

    #[napi]
    pub fn validity(&self) -> Result<NativeValidity, Failure> {
        guard(|| Ok(NativeValidity::from(&*self.cluster.validity()?)))
    }

    #[napi]
    pub fn is_valid(&self) -> bool {
        self.cluster.is_valid()
    }

    #[napi]
    pub fn events(&self, arguments: EventArguments) -> Result<NativeEvents, Failure> {
        guard(|| {
            let events = self.cluster.events(arguments.options()?)?;
            Ok(NativeEvents::new(events, &self.bell))
        })
    }

    /// The values in the order of the statistics table.
    #[napi]
    pub fn stats(&self) -> Result<Vec<f64>, Failure> {
        guard(|| {
            let values = self.cluster.all_stats()?.values();
            Ok(values.into_iter().map(|value| value as f64).collect())
        })
    }

    #[napi]
    pub fn set_tags(&self, tags: HashMap<String, String>) -> Result<(), Failure> {
        let tags: BTreeMap<_, _> = tags.into_iter().collect();
        guard(|| self.cluster.set_tags(&tags))
    }

    #[napi]
    pub fn why(&self, name: String) -> Result<NativeWhy, Failure> {
        guard(|| Ok(NativeWhy::from(self.cluster.why(&name)?)))
    }

    #[napi]
    pub fn owners(
        &self,
        key: &[u8],
        count: f64,
        tags: HashMap<String, String>,
    ) -> Result<Buffer, Failure> {
        let tags: BTreeMap<_, _> = tags.into_iter().collect();
        guard(|| {
            let count = parse::whole("count", count, 0, u32::MAX)? as usize;
            Ok(nodes(&self.cluster.owners(key, count, &tags)?))
        })
    }

    #[napi]
    pub fn owner(
        &self,
        key: &[u8],
        tags: HashMap<String, String>,
    ) -> Result<Option<Buffer>, Failure> {
        let tags: BTreeMap<_, _> = tags.into_iter().collect();
        guard(|| Ok(node(self.cluster.owner(key, &tags)?)))
    }

    #[napi]
    pub fn get(&self, key: String) -> Result<String, Failure> {
        guard(|| self.cluster.get(&key))
    }

    #[napi]
    pub fn set(&self, key: String, value: String) -> Result<(), Failure> {
        guard(|| self.cluster.set(&key, &value))
    }
}

//! A member that runs in this process for one call.
//!
//! Only a voter needs its configured port and `state_dir`. Another process of this host can have them: a second job that
//! cron has started at the same time, or a service. Then this one joins as a *guest*, with any port and no disk, and
//! tries the configured member again whenever a request has failed.

use std::collections::BTreeSet;
use std::time::Duration;

use seafoam::api::error::Cause;
use seafoam::unstable::{RecordRequest, check_store_name, import_state_dir, once_dir};
use seafoam::{Cluster, Config, Error, ErrorCode, LogLevel, Node, Settings};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

use super::decider::{LOOKUP_TIME, is_claimed};
use crate::client::encoded;
use crate::member::{self, with_any_port};
use crate::outcome::{Failure, NO, Outcome, REFUSED};

const COMMAND: &str = "once";
/// Tag of each member that this command starts, with one of the following values.
const TAG: &str = "seafoam.once";
/// The member needs the voters for a decision or an outcome, or is a voter that has yet to copy their claims.
const WAITING: &str = "waiting";
/// The member runs a command, and needs the voters to renew its lease and to record its end.
const RUNNING: &str = "running";
const DECIDED: &str = "decided";
/// Interval at which the members are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Maximum time for which a voter stays for undecided callers, after it has stayed for late voters.
const LAST_CALLERS_TIMEOUT: Duration = Duration::from_secs(5);

pub struct OwnMember {
    pub cluster: Cluster,
    started: Instant,
    /// For a voter: completes when all voters have appeared. It is a task, because they come and go while the command runs.
    all_voters: Option<JoinHandle<()>>,
    /// For a guest: the configuration of the member whose port or directory was in use.
    wanted: Option<Config>,
}

/// Selects the directory in which this command has stored its votes up to 0.6.0, if it exists and none is configured.
fn with_earlier_state(mut config: Config, settings: &Settings) -> Outcome<Config> {
    let node = match &settings.name {
        Some(name) => format!("node-{}", encoded(name)),
        None => format!("port-{}", settings.listen_port),
    };
    let dir = once_dir(&settings.cluster_name).map(|dir| dir.join(node));
    if let Some(dir) = dir.filter(|dir| settings.state_dir.is_none() && dir.exists()) {
        config.set("state_dir", &dir.to_string_lossy())?;
    }
    Ok(config)
}

/// Returns whether the configuration alone determines where claims are stored. On one machine, a node that is down
/// could have had another user, and so another store.
pub fn names_decider(config: &Config) -> bool {
    config.resolve().is_ok_and(|settings| settings.arbiter.is_some() || has_voters(&settings))
}

fn has_voters(settings: &Settings) -> bool {
    !settings.lighthouses.is_empty() && !settings.fallback
}

fn is_in_use(error: &Error) -> bool {
    error.code() == ErrorCode::AddressInUse || error.is_caused_by(Cause::StateDirInUse)
}

/// Returns the configuration of a member that neither leads nor has an endpoint.
fn short_lived(mut config: Config, settings: &Settings) -> Outcome<Config> {
    if !config.is_given("log_level") {
        // Cron sends all output by mail, and voters that come and go cause warnings every night.
        config = config.log_level(LogLevel::Error);
    }
    let tags = settings.get("tags")?;
    let tags = [&*tags, &format!("{TAG}={WAITING}")].join(",");
    config.set("tags", tags.trim_start_matches(','))?;
    Ok(config.unlisted().leader_eligible(false).admin_address("").admin_token_file(""))
}

fn has_state(node: &Node, state: &str) -> bool {
    node.is_healthy() && node.tags.get(TAG).is_some_and(|value| value == state)
}

fn set_state(cluster: &Cluster, state: &str) {
    // An error must not keep a winner from its command. Each value fits, because none is longer than
    // `WAITING`, so this fails only if the member has closed.
    let _ = cluster.set_tag(TAG, state);
}

impl OwnMember {
    fn new(cluster: Cluster) -> Self {
        let started = Instant::now();
        let mut member = Self { cluster, started, all_voters: None, wanted: None };
        if member.is_voter() {
            member.all_voters = Some(tokio::spawn(all_voters_decided(member.cluster.clone())));
        }
        member
    }

    /// Starts the member for a claim or a task.
    pub async fn start(config: Config) -> Outcome<Self> {
        let settings = config.resolve()?;
        if settings.has_machine_store() {
            check_store_name(&settings, "the names of this command")?;
            return Self::start_on_machine(config, settings).await;
        }
        if settings.arbiter.is_some() || !has_voters(&settings) {
            return Self::start_guest(config).await;
        }
        let config = with_earlier_state(short_lived(config, &settings)?, &settings)?;
        match Cluster::start(config.clone()).await {
            Ok(cluster) => Ok(Self::new(cluster)),
            Err(error) if is_in_use(&error) => {
                let guest = with_any_port(COMMAND, config.clone(), &settings)?.state_dir("");
                Ok(Self { wanted: Some(config), ..Self::new(member::start(guest).await?) })
            }
            Err(error) => Err(error.into()),
        }
    }

    async fn start_on_machine(mut config: Config, settings: Settings) -> Outcome<Self> {
        // The member does without `state_dir`, because another node may have it.
        if settings.state_dir.is_some()
            && let Some(store_dir) = import_state_dir(settings).await?
        {
            config.set("store_dir", &store_dir.to_string_lossy())?;
        }
        Self::start_guest(config).await
    }

    /// Starts a member that has no disk and does not vote.
    pub async fn start_guest(config: Config) -> Outcome<Self> {
        let settings = config.resolve()?;
        let config = with_any_port(COMMAND, short_lived(config, &settings)?, &settings)?;
        let config = config.initial_hosts(settings.initial_hosts).state_dir("");
        Ok(Self::new(member::start(config).await?))
    }

    /// Replaces a guest by the configured member if the other process has exited, because a majority can need that voter.
    /// Returns whether this is or was such a guest.
    pub async fn recover(&mut self) -> bool {
        let Some(config) = self.wanted.clone() else { return false };
        if let Ok(cluster) = Cluster::start(config).await {
            if self.cluster.local_node().is_ok_and(|node| has_state(&node, RUNNING)) {
                set_state(&cluster, RUNNING);
            }
            let guest = std::mem::replace(self, Self::new(cluster));
            member::stop(&guest.cluster).await;
        }
        true
    }

    /// Keeps voters that are calls of this command from exiting, until [`release_voters`](Self::release_voters).
    pub fn keep_voters(&self) {
        set_state(&self.cluster, RUNNING);
    }

    /// Lets such voters exit soon after the last run has ended.
    pub fn await_outcome(&self) {
        set_state(&self.cluster, WAITING);
    }

    /// Lets the voters exit, when this member has its outcome.
    ///
    /// A voter with an empty directory first copies their claims. The others can decide without it, so
    /// it would otherwise exit too early each time, and be missing when one of them is down.
    pub fn release_voters(&self) {
        if !self.is_voter() {
            return set_state(&self.cluster, DECIDED);
        }
        let cluster = self.cluster.clone();
        set_state(&cluster, WAITING);
        tokio::spawn(async move {
            while cluster.votes_on_claims().is_ok_and(|votes| !votes) {
                sleep(POLL_INTERVAL).await;
            }
            set_state(&cluster, DECIDED);
        });
    }

    pub async fn is_claimed(&self, name: &str) -> Outcome<bool> {
        self.inspect(RecordRequest::Claim(name)).await
    }

    /// Looks up or releases a claim, and returns whether it was claimed.
    pub async fn inspect(&self, request: RecordRequest<'_>) -> Outcome<bool> {
        let json = tokio::time::timeout(LOOKUP_TIME, request.json(&self.cluster)).await;
        let json = json.map_err(|_| {
            Failure::new(NO, format!("the store has not responded within {LOOKUP_TIME:?}"))
        })?;
        let state = serde_json::from_str(&json?);
        Ok(is_claimed(&state.map_err(|error| Failure::new(REFUSED, error.to_string()))?))
    }

    pub fn lease(&self) -> Outcome<Duration> {
        Ok(self.cluster.settings()?.leader_lease())
    }

    fn is_voter(&self) -> bool {
        let is_listed = self.cluster.local_node().is_ok_and(|node| node.is_lighthouse);
        is_listed && self.cluster.settings().is_ok_and(|settings| has_voters(&settings))
    }

    /// Waits until no caller needs this member as a voter any more: all voters have appeared, or `time` has passed
    /// since its start, and no member waits for a decision or runs a command.
    pub async fn linger(&mut self, time: Duration) {
        let Some(all_voters) = self.all_voters.take() else { return };
        let _either_way = timeout_at(self.started + time, all_voters).await;
        let mut deadline = Instant::now() + LAST_CALLERS_TIMEOUT;
        while let Ok(nodes) = self.cluster.all_nodes() {
            let is_any = |state| nodes.iter().any(|node| has_state(node, state));
            if is_any(RUNNING) {
                deadline = Instant::now() + LAST_CALLERS_TIMEOUT;
            } else if !is_any(WAITING) || Instant::now() >= deadline {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    pub async fn stop(&self) {
        member::stop(&self.cluster).await;
    }
}

/// Waits until each voter has been a member that waits for no decision.
async fn all_voters_decided(cluster: Cluster) {
    let entries = cluster.settings().map(|settings| settings.lighthouse_entries());
    let mut missing: BTreeSet<_> = entries.into_iter().flatten().map(|entry| entry.name).collect();
    while let Ok(nodes) = cluster.all_nodes() {
        for node in nodes.iter().filter(|node| node.is_lighthouse && !has_state(node, WAITING)) {
            missing.remove(&*node.name);
        }
        if missing.is_empty() {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

//! Claims a name through a member that runs in this process.
//!
//! Only a voter needs its configured port and `state_dir`. Another process of this host can have them: a second job that
//! cron has started at the same time, or a service. Then this one joins as a *guest*, with any port and no disk, and
//! tries the configured member again from time to time.

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::time::Duration;

use seafoam::api::error::Cause;
use seafoam::unstable::{import_state_dir, once_dir};
use seafoam::{Cluster, Config, Error, ErrorCode, LogLevel, Node, Runner, Settings};
use tokio::time::{Instant, sleep};

use super::Claim;
use crate::client::encoded;
use crate::member::{self, with_any_port};
use crate::outcome::{Failure, NO, Outcome};

const COMMAND: &str = "once";
/// Tag of each member that this command starts, with one of the following values.
const TAG: &str = "seafoam.once";
/// The member needs the voters for its decision, or is a voter that has yet to copy their claims.
const WAITING: &str = "waiting";
/// The member has a run of a task, and needs the voters to renew its lease and to record its end.
const RUNNING: &str = "running";
const DECIDED: &str = "decided";
/// Interval at which the members or a lock are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Time after which a guest tries the configured member again.
const GUEST_TIME: Duration = Duration::from_secs(4);
/// Maximum time for which a voter stays for undecided callers, after it has stayed for late voters.
const LAST_CALLERS_TIMEOUT: Duration = Duration::from_secs(5);

pub struct OwnMember {
    cluster: Cluster,
    /// The runs of a task, once this member has got one.
    pub runner: Option<Runner>,
    /// See [`exclude_old_command`].
    old_lock: Option<File>,
}

/// Claims a name. The member stays in `member`, even if the call is cancelled.
pub async fn claim(
    config: Config,
    claim: &Claim<'_>,
    member: &mut Option<OwnMember>,
) -> Outcome<bool> {
    let settings = config.resolve()?;
    if settings.has_machine_store() {
        return claim_on_machine(config, &settings, claim, member).await;
    }
    if !has_voters(&settings) {
        return claim_as_guest(config, claim, member).await;
    }
    let config = with_earlier_state(short_lived(config, &settings)?, &settings)?;
    loop {
        match Cluster::start(config.clone()).await {
            Ok(cluster) => {
                return member
                    .insert(OwnMember::new(cluster))
                    .claim(claim, claim.time_left())
                    .await;
            }
            Err(error) if !is_in_use(&error) => return Err(error.into()),
            Err(error) if claim.time_left().is_zero() => {
                return Err(Failure::new(NO, error.message()));
            }
            Err(_) => {}
        }
        let guest = with_any_port(COMMAND, config.clone(), &settings)?.state_dir("");
        let guest = member.insert(OwnMember::new(member::start(guest).await?));
        match guest.claim(claim, claim.time_left().min(GUEST_TIME)).await {
            Err(failure) if failure.exit == NO && !claim.time_left().is_zero() => {}
            outcome => return outcome,
        }
        // The other process may have exited, and a voter can be needed for a majority.
        guest.stop().await;
        *member = None;
    }
}

/// Claims a name in the store of this machine.
async fn claim_on_machine(
    mut config: Config,
    settings: &Settings,
    claim: &Claim<'_>,
    member: &mut Option<OwnMember>,
) -> Outcome<bool> {
    if settings.check_identity("a claim").is_err() {
        // The nodes that it would find belong to applications that have nothing to do with this command.
        config = config.multicast_enabled(false);
        // Calls with one `state_dir` share their claims, even across users, and those with another one do not.
        if let (Some(dir), None) = (&settings.state_dir, &settings.store_dir) {
            config.set("store_dir", dir)?;
        }
    }
    let old_lock = exclude_old_command(settings, claim).await?;
    // The member does without `state_dir`, because another node may have it.
    if settings.state_dir.is_some() {
        let store_dir = import_state_dir(config.resolve()?).await?;
        config.set("store_dir", &store_dir.to_string_lossy())?;
    }
    let own = member.insert(OwnMember { old_lock, ..start_guest(config).await? });
    own.claim(claim, claim.time_left()).await
}

/// Waits until no `seafoam once` of 0.6.0 decides claims or runs this task. Returns a lock that keeps the next one from
/// starting. That version holds the lock of its own directory meanwhile, and has no other sign of life.
async fn exclude_old_command(settings: &Settings, claim: &Claim<'_>) -> Outcome<Option<File>> {
    let own =
        claim.task.map_or_else(|| "local".to_owned(), |_| format!("task-{}", encoded(claim.name)));
    let Some(path) = once_dir(&settings.cluster_name).map(|dir| dir.join(own).join("lock")) else {
        return Ok(None);
    };
    let Ok(lock) = File::open(&path) else { return Ok(None) }; // that version has never run here
    while matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        if claim.time_left().is_zero() {
            let text = format!(
                "a `seafoam once` of 0.6.0 holds {}: stop the processes of 0.6.0 first",
                path.display()
            );
            return Err(Failure::new(NO, text));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(Some(lock))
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

/// Claims a name at the arbiter or the voters, through a member that has no disk and does not vote.
pub async fn claim_as_guest(
    config: Config,
    claim: &Claim<'_>,
    member: &mut Option<OwnMember>,
) -> Outcome<bool> {
    member.insert(start_guest(config).await?).claim(claim, claim.time_left()).await
}

async fn start_guest(config: Config) -> Outcome<OwnMember> {
    let settings = config.resolve()?;
    let config = with_any_port(COMMAND, short_lived(config, &settings)?, &settings)?;
    let config = config.initial_hosts(settings.initial_hosts).state_dir("");
    Ok(OwnMember::new(member::start(config).await?))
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
    Ok(config.unnamed().leader_eligible(false).admin_address("").admin_token_file(""))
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
    const fn new(cluster: Cluster) -> Self {
        Self { cluster, runner: None, old_lock: None }
    }

    async fn claim(&mut self, claim: &Claim<'_>, time: Duration) -> Outcome<bool> {
        let has_won = if let Some(task) = claim.task {
            self.runner = task.seek(&self.cluster, claim.name).await?;
            self.runner.is_some()
        } else {
            self.cluster.claim_with(claim.name, claim.remember, Some(time)).await?
        };
        if self.runner.is_some() {
            set_state(&self.cluster, RUNNING);
        } else {
            self.release_voters();
        }
        Ok(has_won)
    }

    /// Lets the voters exit, after the decision or the last attempt of this member.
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

    pub fn lease(&self) -> Outcome<Duration> {
        Ok(self.cluster.settings()?.leader_lease())
    }

    pub fn is_voter(&self) -> bool {
        let is_listed = self.cluster.local_node().is_ok_and(|node| node.is_lighthouse);
        is_listed && self.cluster.settings().is_ok_and(|settings| has_voters(&settings))
    }

    /// Returns a future that completes when no caller needs this voter any more: all voters have
    /// appeared, or `time` has passed from now, and no member waits for a decision or runs a task.
    pub fn linger(&self, time: Duration) -> impl Future<Output = ()> + use<> {
        let cluster = self.cluster.clone();
        // A task, because voters come and go while the command runs.
        let voters = tokio::spawn(tokio::time::timeout(time, all_voters_decided(cluster.clone())));
        async move {
            let _either_way = voters.await;
            let mut deadline = Instant::now() + LAST_CALLERS_TIMEOUT;
            while let Ok(nodes) = cluster.all_nodes() {
                let is_any = |state| nodes.iter().any(|node| has_state(node, state));
                if is_any(RUNNING) {
                    deadline = Instant::now() + LAST_CALLERS_TIMEOUT;
                } else if !is_any(WAITING) || Instant::now() >= deadline {
                    return;
                }
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    pub async fn stop(&mut self) {
        member::stop(&self.cluster).await;
        self.old_lock = None;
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

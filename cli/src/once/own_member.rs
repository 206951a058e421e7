//! Claims a name through a member that runs in this process.
//!
//! Another process of this host can have the configured port or `state_dir`: a second job that cron
//! has started at the same time, or a service. Then this one joins as a *guest*, with any port and
//! no disk, and tries the configured member again from time to time.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use seafoam::api::error::Cause;
use seafoam::{Cluster, Config, Error, ErrorCode, LogLevel, Node, Runner, Settings};
use tokio::time::{Instant, sleep};

use super::{Claim, endpoint};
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
/// File of `state_dir` with the addresses that a member contacts at its start.
const PEERS_FILE: &str = "peers";
/// Interval at which the members or the lock of `state_dir` are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Time after which a guest tries the configured member again.
const GUEST_TIME: Duration = Duration::from_secs(4);
/// Maximum time for which a voter stays for undecided callers, after it has stayed for late voters.
const LAST_CALLERS_TIMEOUT: Duration = Duration::from_secs(5);

pub struct OwnMember {
    cluster: Cluster,
    /// The runs of a task, once this member has got one.
    pub runner: Option<Runner>,
}

/// Claims a name. The member stays in `member`, even if the call is cancelled.
pub async fn claim(
    config: Config,
    claim: &Claim<'_>,
    member: &mut Option<OwnMember>,
) -> Outcome<bool> {
    let has_default_directory = config.resolve()?.state_dir.is_none();
    let is_private = is_private(&config)?;
    let (mut config, settings) = prepare(config, claim)?;
    let has_voters = has_voters(&settings);
    // Without voters, only members that stay can remember a claim for other hosts.
    let is_local = settings.listen_ip.is_loopback() && settings.initial_hosts.is_empty();
    loop {
        let own = if is_private {
            isolated(config.clone(), has_default_directory)?
        } else {
            config.clone()
        };
        let error = match Cluster::start(own).await {
            Ok(cluster) => {
                let own = member.insert(OwnMember { cluster, runner: None });
                return own.claim(claim, claim.time_left(), !has_voters && !is_local).await;
            }
            Err(error) if !is_in_use(&error) => return Err(error.into()),
            Err(error) if claim.time_left().is_zero() => {
                return Err(Failure::new(NO, error.message()));
            }
            Err(error) => error,
        };
        if !has_voters && error.code() == ErrorCode::AddressInUse {
            // Only a voter needs its configured address.
            config = with_any_port(COMMAND, config, &settings)?;
        } else if !has_voters && has_default_directory {
            sleep(POLL_INTERVAL).await; // another call has the directory until its claim is decided
        } else {
            let guest = with_any_port(COMMAND, config.clone(), &settings)?.state_dir("");
            let guest =
                member.insert(OwnMember { cluster: member::start(guest).await?, runner: None });
            match guest.claim(claim, claim.time_left().min(GUEST_TIME), !has_voters).await {
                Err(failure) if failure.exit == NO && !claim.time_left().is_zero() => {}
                outcome => return outcome,
            }
            // The other process may have exited, and a voter can be needed for a majority.
            guest.stop().await;
            *member = None;
        }
    }
}

/// Returns whether the configuration alone determines where claims are stored. With the default
/// `cluster_name`, a node that is down could have used another part of the same arbiter.
pub fn names_decider(config: &Config) -> bool {
    config.resolve().is_ok_and(|settings| match settings.arbiter {
        Some(_) => config.is_given("cluster_name"),
        None => has_voters(&settings),
    })
}

/// Claims a name at the arbiter or the voters, through a member that has no disk and does not vote.
pub async fn claim_as_guest(
    config: Config,
    claim: &Claim<'_>,
    member: &mut Option<OwnMember>,
) -> Outcome<bool> {
    let settings = config.resolve()?;
    let config = with_any_port(COMMAND, short_lived(config, &settings)?, &settings)?;
    let config = config.initial_hosts(settings.initial_hosts).state_dir("");
    let own = member.insert(OwnMember { cluster: member::start(config).await?, runner: None });
    own.claim(claim, claim.time_left(), false).await
}

/// Returns whether nothing in the configuration asks to meet other members.
fn is_private(config: &Config) -> Outcome<bool> {
    const KEYS: [&str; 4] = ["keys", "keys_file", "multicast_address", "multicast_port"];
    let settings = config.resolve()?;
    let wants_multicast = config.is_given("multicast_enabled") && settings.multicast_enabled;
    Ok(!endpoint::is_configured(config, &settings)
        && !wants_multicast
        && !KEYS.iter().any(|key| config.is_given(key)))
}

/// Returns the configuration of a member that meets nobody, so that its directory alone decides.
fn isolated(mut config: Config, has_default_directory: bool) -> Outcome<Config> {
    if let Some(folder) = config.resolve()?.state_dir.filter(|_| has_default_directory) {
        // It lists members that earlier calls have met by multicast, and usually does not exist.
        let _ = std::fs::remove_file(Path::new(&folder).join(PEERS_FILE));
    }
    if !config.is_given("heartbeat_millis") {
        config = config.heartbeat_millis(10_u32); // a claim first looks for members for two intervals
    }
    Ok(config.multicast_enabled(false))
}

fn has_voters(settings: &Settings) -> bool {
    !settings.lighthouses.is_empty() && !settings.fallback
}

fn is_in_use(error: &Error) -> bool {
    error.code() == ErrorCode::AddressInUse || error.is_caused_by(Cause::StateDirInUse)
}

/// Adapts the configuration to a member that lives for one claim.
fn prepare(mut config: Config, claim: &Claim<'_>) -> Outcome<(Config, Settings)> {
    let settings = config.resolve()?;
    if settings.state_dir.is_none() {
        let node = match (has_voters(&settings), &settings.name) {
            (true, Some(name)) => format!("node-{}", encoded(name)),
            (true, None) => format!("port-{}", settings.listen_port),
            // The member of a task has its directory for as long as the command runs.
            (false, _) if claim.task.is_some() => format!("task-{}", encoded(claim.name)),
            (false, _) => "local".to_owned(),
        };
        let folder = endpoint::folder_of(&settings.cluster_name).map(|folder| folder.join(node));
        let missing =
            || Failure::usage("this user has no home in which to remember claims: set --state-dir");
        config.set(
            "state_dir",
            folder.as_deref().and_then(|path| path.to_str()).ok_or_else(missing)?,
        )?;
    }
    if !has_voters(&settings) && settings.listen_ip.is_loopback() && !config.is_given("listen_port")
    {
        config = config.listen_port(0_u16); // leaves the default port to programs that stay
    }
    Ok((short_lived(config, &settings)?, settings))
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
    Ok(config.leader_eligible(false).admin_address("").admin_token_file(""))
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
    /// Claims a name. With `needs_service`, first waits for a member that is not such a command.
    async fn claim(
        &mut self,
        claim: &Claim<'_>,
        time: Duration,
        needs_service: bool,
    ) -> Outcome<bool> {
        let deadline = Instant::now() + time;
        let is_service = |node: &Arc<Node>| !node.tags.contains_key(TAG);
        while needs_service && !self.cluster.healthy_nodes()?.iter().any(is_service) {
            if Instant::now() >= deadline {
                let text = "found no member that stays and could remember the claim: start `seafoam \
                            agent` on the hosts, or list the hosts in lighthouses";
                return Err(Failure::new(NO, text));
            }
            sleep(POLL_INTERVAL).await;
        }
        let left = deadline.saturating_duration_since(Instant::now());
        let has_won = if let Some(task) = claim.task {
            self.runner = task.seek(&self.cluster, claim.name).await?;
            self.runner.is_some()
        } else {
            self.cluster.claim_with(claim.name, claim.remember, Some(left)).await?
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

//! What `defaults = "0.3"` and `defaults = "0.6"` change. A row must be safe in a cluster whose nodes switch one by one.
//! `docs/reference/upgrading.md` describes the rows, and the options that do not qualify.

use super::arbiter::ArbiterKind;
use super::config::AllSettings;
use super::rules::has_keys;
use super::value::LeaderScope;

/// The behaviours that the key `defaults` selects. No other code asks for a version.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Policy {
    /// A copy of the environment, such as `process.env` in Jest, takes precedence.
    pub prefer_environment_copy: bool,
    /// An unsafe setup is an error instead of a warning.
    pub reject_unsafe_setups: bool,
    /// Commands that seafoam starts inherit neither the keys nor the arbiter.
    pub hide_secrets: bool,
    /// `seafoam doctor` writes nothing to the store.
    pub read_only_doctor: bool,
    /// The advertised address follows the route to the store.
    pub route_by_store: bool,
    /// Calls fail if their messages cannot be delivered.
    pub fail_undelivered: bool,
    /// A new member clears no cache.
    pub keep_caches_at_joins: bool,
    /// A tenure expires early, and a resignation waits for its work.
    pub give_work_time_to_stop: bool,
    /// A run has a long lease, and `leave` waits until its end is stored.
    pub tasks_outlast_outages: bool,
    /// A call that waits for a retry fails when its node leaves.
    pub fail_abandoned_retries: bool,
    /// A voter with an empty disk decides nothing while absent voters may store claims.
    pub await_absent_voters: bool,
    /// A node decides nothing while a cluster with other keys uses its records.
    pub respect_incumbent: bool,
    /// An application's own store gets concurrent operations.
    pub concurrent_store: bool,
    /// A job is a lock in the store.
    pub jobs_in_store: bool,
    /// Calls wait for the write budget of Kubernetes.
    pub enforce_write_budget: bool,
    /// A database URL means what it means to its driver.
    pub follow_driver_url: bool,
    /// Only the owner can write to a new table.
    pub private_tables: bool,
    /// A new cluster in PostgreSQL has one row per name.
    pub start_with_rows: bool,
    /// A hold lasts until its work has ended, even beyond `work_timeout_millis`, `leave` and `close`.
    pub keep_holds_for_work: bool,
    /// A run fails if its function returns after it could see that it must stop.
    pub fail_stopped_runs: bool,
    /// A second call for a job waits for the first one of its process.
    pub run_jobs_once: bool,
    /// A leader's function is retried after a panic, instead of passing the panic to its caller.
    pub retry_after_panic: bool,
    /// New tables in PostgreSQL do not depend on other logins, and belong to the role that the login inherits from.
    pub suit_hosted_servers: bool,
    /// The status of a node that cannot reach any seed is a warning.
    pub warn_of_unreached_seeds: bool,
    /// Replicas that add a cron job with a `next_run_time` at their start perform that run only once.
    pub share_startup_runs: bool,
    /// `seafoam once` starts a member if no node responds at the endpoint that its environment names.
    pub claim_without_endpoint: bool,
    /// Broadcasts and messages to groups fail while the node waits for its name.
    pub fail_sends_without_name: bool,
    /// A node with `wait_for_name` lets running members respond before it admits other new processes.
    pub hear_members_first: bool,
    /// A node decides no claims while only suspended processes of its machine store them.
    pub await_suspended_keepers: bool,
    /// A voter whose exit ends the majority waits until the maps are released, as it does for locks.
    pub stay_for_maps: bool,
    /// The leader of a datacenter needs only a majority of that datacenter's voters, not the cluster's quorum.
    pub elect_within_datacenter: bool,
    /// Failing jobs and failing logins affect the health, and thereby the exit codes of commands.
    pub count_failures_in_health: bool,
    /// A cancellation in asyncio also reaches a cleanup, a function of `to_thread`, and a job of `APScheduler`.
    pub forward_cancellations: bool,
    /// A cancel scope of `AnyIO` does not interrupt the end of an `async with` block.
    pub shield_exits: bool,
    /// A node that was cut off takes the members of its datacenter back without a higher incarnation.
    pub restore_without_refutation: bool,
}

/// The values of `defaults` that differ from the one before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Generation {
    V0_2,
    V0_3,
    V0_6,
}

impl Generation {
    /// Returns the generation of a value of `defaults`. The key's own check rejects an unknown value.
    pub(super) fn of(version: &[u8]) -> Self {
        match version {
            b"0.2" => Self::V0_2,
            b"0.6" => Self::V0_6,
            _ => Self::V0_3,
        }
    }
}

impl Policy {
    pub(super) fn new(generation: Generation) -> Self {
        let since_0_3 = generation >= Generation::V0_3;
        let since_0_6 = generation >= Generation::V0_6;
        Self {
            prefer_environment_copy: since_0_3,
            reject_unsafe_setups: since_0_3,
            hide_secrets: since_0_3,
            read_only_doctor: since_0_3,
            route_by_store: since_0_3,
            fail_undelivered: since_0_3,
            keep_caches_at_joins: since_0_3,
            give_work_time_to_stop: since_0_3,
            tasks_outlast_outages: since_0_3,
            fail_abandoned_retries: since_0_3,
            await_absent_voters: since_0_3,
            respect_incumbent: since_0_3,
            concurrent_store: since_0_3,
            jobs_in_store: since_0_3,
            enforce_write_budget: since_0_3,
            follow_driver_url: since_0_3,
            private_tables: since_0_3,
            start_with_rows: since_0_3,
            keep_holds_for_work: since_0_6,
            fail_stopped_runs: since_0_6,
            run_jobs_once: since_0_6,
            retry_after_panic: since_0_6,
            suit_hosted_servers: since_0_6,
            warn_of_unreached_seeds: since_0_6,
            share_startup_runs: since_0_6,
            claim_without_endpoint: since_0_6,
            fail_sends_without_name: since_0_6,
            hear_members_first: since_0_6,
            await_suspended_keepers: since_0_6,
            stay_for_maps: since_0_6,
            elect_within_datacenter: since_0_6,
            count_failures_in_health: since_0_6,
            forward_cancellations: since_0_6,
            shield_exits: since_0_6,
            restore_without_refutation: since_0_6,
        }
    }
}

/// One difference from the defaults of version 0.2.
struct DefaultsChange {
    /// Whether it concerns a node with these settings.
    applies: fn(&AllSettings) -> bool,
    effect: DefaultsEffect,
    text: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum DefaultsEffect {
    /// The key has another default.
    Default { key: &'static str, value: &'static str },
    /// The text is an error at the start, instead of a warning.
    Rejection,
    /// A field of [`Policy`] is set.
    Behaviour,
}

const fn behaviour(applies: fn(&AllSettings) -> bool, text: &'static str) -> DefaultsChange {
    DefaultsChange { applies, effect: DefaultsEffect::Behaviour, text }
}

const CHANGES: &[DefaultsChange] = &[
    DefaultsChange {
        applies: |settings| has_keys(settings),
        effect: DefaultsEffect::Default { key: "admin_requires_key", value: "true" },
        text: "only users who can read a key control the node through an endpoint on loopback",
    },
    DefaultsChange {
        // A sole voter whose entry does not work from inside, as behind NAT, would never vote.
        applies: |settings| settings.is_given("name") && !is_sole_voter(settings),
        effect: DefaultsEffect::Default { key: "wait_for_name", value: "true" },
        text: "a new process waits for its predecessor instead of closing with `conflict`",
    },
    DefaultsChange {
        // Only seeds reunite the sides of a partition that have forgotten each other.
        applies: |settings| settings.arbiter.is_none() && has_seeds(settings),
        effect: DefaultsEffect::Default { key: "forget_dead_after_seconds", value: "86400" },
        text: "dead members are removed after a day",
    },
    behaviour(
        |settings| settings.environment().differences().any(|(_, text)| text.is_some()),
        "the variables of process.env apply also in Bun, Jest and worker threads",
    ),
    behaviour(
        has_arbiter_or_seeds,
        "`leave` fails with `timeout` if members lack messages of a group, instead of logging a warning",
    ),
    behaviour(
        has_arbiter_or_seeds,
        "`send` and requests in groups fail with `timeout` after 10 s behind a broken link",
    ),
    DefaultsChange {
        applies: AllSettings::has_empty_arbiter,
        effect: DefaultsEffect::Rejection,
        text: "arbiter (SEAFOAM_ARBITER) is set but empty, so this node has no arbiter, and each \
               replica may lead by itself: set it to the store, or to none if that is intended",
    },
    DefaultsChange {
        applies: |settings| {
            let is_announced = settings.multicast_enabled && !settings.listen_ip.is_loopback();
            let is_open = settings.insecure && !has_keys(settings);
            is_announced && is_open && !settings.is_given("cluster_name")
        },
        effect: DefaultsEffect::Rejection,
        text: "cluster_name is not set and there is no key, so multicast merges unrelated \
               applications on this network: choose a name for a new cluster, or set \
               cluster_name = \"seafoam\" to stay in a running one",
    },
    behaviour(
        has_arbiter_or_voters,
        "the leader's work has work_timeout_millis to stop after `resign`, and a fifth of the \
               lease before that expires",
    ),
    behaviour(
        has_postgres,
        "each protection that the database URL demands is obeyed, or the URL is rejected",
    ),
    behaviour(
        has_postgres,
        "a new table gives no other role write access through default privileges",
    ),
    behaviour(has_postgres, "the node does not start a second set of records in another schema"),
    behaviour(
        has_arbiter_or_voters,
        "the run of a task outlasts an outage of 60 s, and blocks its task for 85 s longer after a crash",
    ),
    behaviour(
        has_arbiter_or_voters,
        "a task's call that waits for a retry fails with `closed` when its node leaves",
    ),
    behaviour(
        has_arbiter_or_voters,
        "during an outage, `leave` waits until the end of a task's run, or of a long lock or job, is stored",
    ),
    behaviour(
        |settings| settings.arbiter.is_some() && settings.peers_enabled,
        "a job is a lock in the store, which its holder keeps without a path to the leader",
    ),
    behaviour(
        |settings| has_store(settings, ArbiterKind::Kubernetes),
        "claims, tasks and locks slow down before their writes endanger etcd",
    ),
    behaviour(
        |settings| has_store(settings, ArbiterKind::Custom),
        "the store gets up to ten concurrent operations instead of three",
    ),
    behaviour(
        has_arbiter,
        "the node decides nothing while an earlier cluster with other keys uses its records",
    ),
    behaviour(
        has_postgres,
        "a configuration file with the database's password is rejected if others can read it",
    ),
    behaviour(
        |settings| {
            let chooses =
                settings.listen_ip.is_unspecified() && !settings.is_given("advertise_address");
            settings.arbiter.is_some() && chooses
        },
        "the advertised address follows the route to the store instead of the default route",
    ),
    behaviour(has_arbiter, "`seafoam doctor` writes nothing to the store"),
    behaviour(
        |settings| {
            let has_decider = settings.is_given("arbiter") || !settings.lighthouses.is_empty();
            settings.listen_ip.is_loopback() && !has_decider
        },
        "inside a container, leaders, claims, tasks and locks fail with `not_valid` unless \
               arbiter is set, if only to none",
    ),
    behaviour(
        |settings| settings.state_dir.is_some() && !settings.lighthouses.is_empty(),
        "a voter with an empty state_dir decides no claims while absent voters may store some",
    ),
    behaviour(
        |settings| {
            has_keys(settings) || settings.arbiter.is_some() || settings.admin_token_file.is_some()
        },
        "`seafoam lead` and `seafoam once` imply --hide-keys, unless --pass-keys is given",
    ),
];

/// The differences of 0.6 from 0.3. They are listed for each node, because most depend on its application.
const CHANGES_OF_0_6: &[&str] = &[
    "a job, task or lock stays held until its work has ended, even after `leave` and `close`",
    "a task fails if its function returns after it could see that it must stop",
    "a second call for a job waits for the first one of its process",
    "a job is retried after a panic in Rust or Go, any exception in C++, or `sys.exit` in Python",
    "a cancelled `to_thread` makes `held()` false, and APScheduler's coroutine jobs are cancelled when their lease is lost",
    "the end of a cluster's `with` block closes it, even for a running function of `to_thread`",
    "a second cancellation by asyncio interrupts the cleanup of a task or job",
    "a cancel scope of AnyIO does not interrupt the end of an `async with` block",
    "`seafoam status`, `work` and `doctor` exit with 1 if they report a failing job or login",
    "a new cluster in PostgreSQL has rows beside other logins, in tables of the role that its login inherits from",
    "`seafoam status` warns if the node is alone because no seed resolves or responds",
    "replicas share the `next_run_time` of a cron job that they add to APScheduler at their start",
    "`seafoam once` starts a member if no node responds at SEAFOAM_ADMIN_ADDRESS",
    "broadcasts and messages to groups fail with `conflict` while the node waits for its name",
    "new processes with `wait_for_name` look for running members for up to 1 s before they meet each other",
    "after a partition, a dead member can return with the same `incarnation`",
    "a voter whose exit ends the majority waits until the maps are released",
    "without an arbiter or voters, claims, tasks and locks wait for suspended processes of this machine",
];

const fn has_arbiter(settings: &AllSettings) -> bool {
    settings.arbiter.is_some()
}

fn has_arbiter_or_seeds(settings: &AllSettings) -> bool {
    has_arbiter(settings) || has_seeds(settings)
}

fn has_seeds(settings: &AllSettings) -> bool {
    !settings.initial_hosts.is_empty() || !settings.lighthouses.is_empty()
}

pub(crate) fn has_arbiter_or_voters(settings: &AllSettings) -> bool {
    settings.arbiter.is_some() || !settings.lighthouses.is_empty()
}

fn has_postgres(settings: &AllSettings) -> bool {
    has_store(settings, ArbiterKind::Postgres)
}

fn has_store(settings: &AllSettings, kind: ArbiterKind) -> bool {
    settings.arbiter.as_ref().is_some_and(|arbiter| arbiter.kind() == kind)
}

fn is_sole_voter(settings: &AllSettings) -> bool {
    let mut voters = settings.lighthouse_entries();
    if settings.leader_scope == LeaderScope::Datacenter {
        voters.retain(|voter| voter.datacenter == Some(settings.datacenter));
    }
    matches!(&*voters, [voter] if settings.name.as_deref() == Some(&*voter.name))
}

fn applicable(settings: &AllSettings) -> impl Iterator<Item = &'static DefaultsChange> {
    CHANGES.iter().filter(|change| (change.applies)(settings))
}

/// Returns the new default of a key, if it has one with these settings.
pub(super) fn default_of(settings: &AllSettings, name: &str) -> Option<&'static str> {
    CHANGES.iter().find_map(|change| match change.effect {
        DefaultsEffect::Default { key, value } => {
            (key == name && (change.applies)(settings)).then_some(value)
        }
        DefaultsEffect::Rejection | DefaultsEffect::Behaviour => None,
    })
}

/// Returns the reasons for which the new defaults reject these settings.
pub fn objections(settings: &AllSettings) -> impl Iterator<Item = &'static str> {
    applicable(settings)
        .filter(|change| change.effect == DefaultsEffect::Rejection)
        .map(|change| change.text)
}

/// Describes what later defaults would change for a node, one sentence for each change.
pub fn pending_changes(settings: &AllSettings) -> impl Iterator<Item = String> {
    let generation = Generation::of(settings.defaults.as_bytes());
    let pending = applicable(settings).filter(move |_| generation < Generation::V0_3);
    let of_0_3 = pending.filter_map(|DefaultsChange { effect, text, .. }| match effect {
        DefaultsEffect::Default { key, .. } if settings.is_given(key) => None,
        DefaultsEffect::Default { key, value } => Some(format!("{key} = {value}: {text}")),
        DefaultsEffect::Rejection => Some(format!("the node does not start: {text}")),
        DefaultsEffect::Behaviour => Some((*text).to_owned()),
    });
    let by_datacenter = (settings.leader_scope == LeaderScope::Datacenter)
        .then_some(&"a datacenter that has a majority of its voters keeps its leader during a cut");
    let of_0_6 = CHANGES_OF_0_6.iter().chain(by_datacenter);
    let of_0_6 = of_0_6.filter(move |_| generation < Generation::V0_6);
    let of_0_3 = of_0_3.map(|change| format!("with defaults = \"0.3\", {change}"));
    of_0_3.chain(of_0_6.map(|change| format!("with defaults = \"0.6\", {change}")))
}

//! The statistics in the text format of Prometheus.

use std::fmt::Display;

use seafoam_proto::SortedMap;
use seafoam_proto::secure::Key;
use seafoam_proto::unstable::{FailureReport, Severity, VoterReport};

use super::tasks::Records;
use super::{failures, problems, voters};
use crate::cluster::{Cluster, now_millis};
use crate::{LockRecord, MapInfo, Result, Stats, TaskRecord, ValidityState};

/// Media type of the format.
pub(super) const KIND: &str = "text/plain; version=0.0.4; charset=utf-8";
/// Maximum number of locks that have samples of their own.
const NAMED_LOCKS: usize = 100;
/// Minimum age of such a lock. A lock for each order would otherwise create new series at each scrape.
const NAMED_LOCK_AGE_MILLIS: u64 = 10_000;

/// How labels show the names of members, hosts, groups, jobs, maps, tasks and locks.
pub(super) enum Names {
    Shown,
    /// For a client without the key. Leaving the samples out would silence its alerts. Nodes that encrypt with
    /// the same key have the same pseudonyms, so rules can still combine their series.
    Pseudonyms(Key),
}

impl Names {
    /// Returns the value of a label for a name. The empty name, which stands for the leader's function, stays empty.
    pub(super) fn label(&self, name: &str) -> String {
        match self {
            Self::Pseudonyms(key) if !name.is_empty() => {
                let digest = key.derive(&format!("seafoam label 1 {name}"));
                let number = u64::from_be_bytes(digest.first_chunk().copied().unwrap_or_default());
                format!("hidden-{number:016x}")
            }
            Self::Shown | Self::Pseudonyms(_) => escaped(name),
        }
    }
}

/// Renders all statistics of a node. Names of counters end in `_total`, as Prometheus recommends.
pub(super) fn render(cluster: &Cluster, records: &Records, names: &Names) -> Result<String> {
    let node = cluster.local_node()?;
    let settings = cluster.settings()?;
    let mut text = String::with_capacity(16 << 10);
    if matches!(names, Names::Pseudonyms(_)) {
        text.push_str(
            "# Labels have pseudonyms. Names need a token, such as that of metrics_token_file.\n",
        );
    }
    let labels = [
        ("cluster", escaped(&settings.cluster_name)),
        ("name", names.label(&node.name)),
        ("version", escaped(crate::VERSION)),
    ];
    let labels = labels.map(|(name, value)| format!("{name}=\"{value}\"")).join(",");
    let about = "Constant 1, with the name of the node and the version of the library.";
    put(&mut text, "info", "gauge", about, &format!("{{{labels}}} 1"));
    put_unlabelled(&mut text, cluster)?;
    put_latency(&mut text, &cluster.stats()?);
    super::group_metrics::put(&mut text, cluster, names)?;
    put_work(&mut text, cluster, names)?;
    put_failures(&mut text, &failures::report(cluster)?, names);
    put_maps(&mut text, &cluster.maps()?, names);
    let fills = cluster.shared.read_engine(|engine, _| Ok(engine.fills()))?;
    let samples = fills.iter().map(|fill| {
        // The title of a map's table contains its name.
        format!(
            "{{table=\"{}\"}} {}",
            names.label(&fill.to_string()),
            fill.percent() as f64 / 100.0
        )
    });
    let about = "How full a table is that rejects new entries at 1.";
    put_all(&mut text, ("table_fill_ratio", "gauge", about), samples);
    put_tasks(&mut text, &records.tasks, names);
    if let Some(locks) = &records.locks {
        put_locks(&mut text, locks, now_millis(), names);
    }
    if let Some(report) = voters::report(cluster)? {
        put_voters(&mut text, &report, names);
    }
    Ok(text)
}

/// Renders the statistics that another user may read from a node without a key.
pub(super) fn render_unlabelled(cluster: &Cluster) -> Result<String> {
    let mut text =
        "# Metrics with labels need the user of the node, or metrics_token_file.\n".to_owned();
    put_unlabelled(&mut text, cluster)?;
    Ok(text)
}

fn put_unlabelled(text: &mut String, cluster: &Cluster) -> Result<()> {
    let stats = cluster.stats()?;
    // Without voters there is neither a quorum nor a leader whose absence could be reported.
    if cluster.validity()?.state != ValidityState::Fallback {
        let (leads, valid) = (u8::from(cluster.is_leader()), u8::from(cluster.is_valid()));
        put(text, "leader", "gauge", "Whether this node leads.", &format!(" {leads}"));
        put(text, "valid", "gauge", "Whether this node has a quorum.", &format!(" {valid}"));
    }
    let rows = Stats::ROWS.iter().zip(stats.values());
    for ((name, kind, about), value) in rows.filter(|((name, ..), _)| !is_in_histogram(name)) {
        let ending = if *kind == "counter" { "_total" } else { "" };
        put(text, &format!("{name}{ending}"), kind, about, &format!(" {value}"));
    }
    let about = "1 while a new connection to the arbiter fails, although the open one works.";
    let is_failing = u8::from(problems::login_failure(cluster)?.is_some());
    put(text, "arbiter_login_failing", "gauge", about, &format!(" {is_failing}"));
    Ok(())
}

fn is_in_histogram(stat: &str) -> bool {
    stat == "request_micros" || Stats::LATENCY_BUCKETS.iter().any(|(name, _)| *name == stat)
}

/// Renders the durations of successful requests as a histogram.
fn put_latency(text: &mut String, stats: &Stats) {
    let buckets = Stats::ROWS.iter().zip(stats.values()).filter_map(|((stat, ..), count)| {
        let (_, bound) = Stats::LATENCY_BUCKETS.iter().find(|(name, _)| name == stat)?;
        Some(format!("_bucket{{le=\"{}\"}} {count}", bound.as_secs_f64()))
    });
    let totals = [
        format!("_bucket{{le=\"+Inf\"}} {}", stats.requests_succeeded),
        format!("_sum {}", stats.request_micros as f64 / 1e6),
        format!("_count {}", stats.requests_succeeded),
    ];
    let about = "Time from a request of this node to its response, or to the end of its stream.";
    put_all(text, ("request_duration_seconds", "histogram", about), buckets.chain(totals));
}

/// Renders a sample for each voter that cannot vote, and for each other voter list.
fn put_voters(text: &mut String, report: &VoterReport, names: &Names) {
    let unable = report.voters.iter().filter(|voter| !voter.state.can_vote());
    let samples = unable.map(|voter| {
        format!("{{voter=\"{}\",state=\"{}\"}} 1", names.label(&voter.name), voter.state.word())
    });
    put_all(text, ("voter_unable", "gauge", "1 for each voter that cannot vote."), samples);
    let own_names: Vec<_> = report.voters.iter().map(|voter| &*voter.name).collect();
    let own = names.label(&own_names.join(","));
    let samples = report.other_lists.iter().map(|list| {
        let (other, members) = (names.label(&list.names.join(",")), list.members.len());
        format!("{{own=\"{own}\",other=\"{other}\"}} {members}")
    });
    let about = "Healthy members that are known to have another voter list than this node.";
    put_all(text, ("voter_list_differs", "gauge", about), samples);
}

/// Renders the gauges about work. Prometheus reserves the label `job`, so that of a job is `name`.
fn put_work(text: &mut String, cluster: &Cluster, names: &Names) -> Result<()> {
    let work = cluster.shared.with_engine(|engine, now| Ok(engine.work_gauges(now)))?;
    let gauges = [
        ("keys_listed", "group", "Keys of a group that this node lists.", work.keys_listed),
        ("keys_held", "group", "Keys of a group on which this node works.", work.keys_held),
        ("keys_idle", "group", "On the leader: keys that stay without a worker.", work.keys_idle),
        ("slots_idle", "group", "On the leader: hash slots without a worker.", work.slots_idle),
        ("job_held", "name", "Whether this node holds a job that it wants.", work.jobs_held),
        ("job_idle", "name", "On the leader: whether a job has no worker.", work.jobs_idle),
    ];
    for (name, label, about, values) in gauges {
        let samples = values
            .iter()
            .map(|(subject, value)| format!("{{{label}=\"{}\"}} {value}", names.label(subject)));
        put_all(text, (name, "gauge", about), samples);
    }
    Ok(())
}

/// Renders a sample for each function with recent failures. The name is empty for that of the leader.
fn put_failures(text: &mut String, report: &FailureReport, names: &Names) {
    let (mut states, mut counts) = (Vec::new(), Vec::new());
    for function in &report.functions {
        let name = names.label(function.job.as_deref().unwrap_or_default());
        let is_failing = u8::from(function.severity == Severity::Problem);
        states.push(format!("{{name=\"{name}\"}} {is_failing}"));
        // A member can have several functions for one job, and a series must not repeat.
        let mut by_member = SortedMap::<&str, u64>::new();
        for (member, failure) in &function.failures {
            *by_member.get_or_insert_with(member, || 0) += u64::from(failure.count);
        }
        counts.extend(by_member.iter().map(|(member, count)| {
            format!("{{name=\"{name}\",member=\"{}\"}} {count}", names.label(member))
        }));
    }
    let about = "Whether a job keeps failing, hangs or does not start, and no member runs it well.";
    put_all(text, ("job_failing", "gauge", about), states);
    put_all(text, ("job_failures", "gauge", "Recent failures of a job in a member."), counts);
}

fn put_maps(text: &mut String, maps: &[MapInfo], names: &Names) {
    type Number = fn(&MapInfo) -> u64;
    let metrics: [(&str, &str, &str, Number); 6] = [
        ("map_entries", "gauge", "Entries of a shared map.", |map| map.entries),
        ("map_bytes", "gauge", "What they count against the capacity.", |map| map.bytes),
        ("map_max_bytes", "gauge", "Capacity of the map.", |map| map.max_bytes),
        ("map_copies", "gauge", "Its primary and backups.", |map| map.copies.len() as u64),
        ("map_available", "gauge", "Whether calls complete.", |map| map.problem.is_none().into()),
        ("map_resets_total", "counter", "Losses of all its copies.", |map| map.resets),
    ];
    for (name, kind, about, number) in metrics {
        let samples = maps
            .iter()
            .map(|map| format!("{{map=\"{}\"}} {}", names.label(&map.name), number(map)));
        put_all(text, (name, kind, about), samples);
    }
}

fn put_tasks(text: &mut String, tasks: &[TaskRecord], names: &Names) {
    type Millis = fn(&TaskRecord) -> Option<u64>;
    let gauges: [(&str, &str, Millis); 5] = [
        ("start_timestamp", "Start of the last run.", |task| {
            Some(task.last_run.as_ref()?.started_millis)
        }),
        ("duration", "Duration of the last run, if it has ended.", |task| {
            task.last_run.as_ref()?.duration_millis
        }),
        ("success_timestamp", "Scheduled time of the last success, or 0.", |task| {
            task.last_success_millis.or(Some(0))
        }),
        ("failure_timestamp", "Scheduled time of the last failed or lost run, or 0.", |task| {
            task.last_failure_millis.or(Some(0))
        }),
        ("missed_timestamp", "Scheduled time of the last missed run, or 0.", |task| {
            task.last_missed_millis.or(Some(0))
        }),
    ];
    for (name, about, millis) in gauges {
        let sample = |task: &TaskRecord| {
            Some(format!(
                "{{task=\"{}\"}} {}",
                names.label(&task.name),
                millis(task)? as f64 / 1000.0
            ))
        };
        put_all(
            text,
            (&format!("task_last_{name}_seconds"), "gauge", about),
            tasks.iter().filter_map(sample),
        );
    }
    let samples = tasks.iter().filter_map(|task| {
        let run = task.last_run.as_ref()?;
        let [name, member, host] =
            [&task.name, &run.member, &run.host].map(|label| names.label(label));
        let outcome = run.outcome;
        Some(format!(
            "{{task=\"{name}\",outcome=\"{outcome}\",member=\"{member}\",host=\"{host}\"}} 1"
        ))
    });
    put_all(
        text,
        ("task_last_run", "gauge", "Constant 1, with the state and the place of the last run."),
        samples,
    );
}

/// Renders the numbers of locks and waiters, and the ages of the oldest locks. The locks of jobs
/// have no age, because they are meant to last.
fn put_locks(text: &mut String, locks: &[LockRecord], now_millis: u64, names: &Names) {
    let waiters: u64 = locks.iter().map(|lock| u64::from(lock.waiters)).sum();
    put(text, "locks_held", "gauge", "Locks that are held.", &format!(" {}", locks.len()));
    put(text, "lock_waiters", "gauge", "Nodes that wait for these locks.", &format!(" {waiters}"));
    let age =
        |lock: &LockRecord| now_millis.saturating_sub(lock.acquired_millis.unwrap_or(now_millis));
    let mut oldest: Vec<_> = locks
        .iter()
        .filter(|lock| age(lock) >= NAMED_LOCK_AGE_MILLIS && !lock.is_of_job())
        .collect();
    oldest.sort_by_key(|lock| lock.acquired_millis);
    // Long names are cut, so only the id makes the labels unique.
    let samples = oldest.into_iter().take(NAMED_LOCKS).map(|lock| {
        let (name, holder) = (names.label(&lock.name), names.label(&lock.holder));
        // The id is a hash of the name, against which a guess could be tested.
        let id = names.label(&lock.id);
        format!("{{lock=\"{name}\",id=\"{id}\",holder=\"{holder}\"}} {}", age(lock) / 1000)
    });
    put_all(text, ("lock_age_seconds", "gauge", "Ages of the oldest locks."), samples);
}

/// Appends a metric with a single sample.
fn put(text: &mut String, name: &str, kind: &str, about: &str, value: &str) {
    put_all(text, (name, kind, about), [value]);
}

/// Appends a metric. Each sample is the rest of a line after the name: labels and value.
pub(super) fn put_all(
    text: &mut String,
    (name, kind, about): (&str, &str, &str),
    samples: impl IntoIterator<Item = impl Display>,
) {
    let about = about.replace('\\', "\\\\").replace('\n', "\\n");
    text.push_str(&format!("# HELP seafoam_{name} {about}\n# TYPE seafoam_{name} {kind}\n"));
    text.extend(samples.into_iter().map(|sample| format!("seafoam_{name}{sample}\n")));
}

/// Escapes the value of a label.
fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

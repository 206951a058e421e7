//! The report on work: who works on which keys and jobs, why some have no worker, and the leader's log.

use std::collections::BTreeSet;

use seafoam_proto::api::work::{GroupWork, IdleReason, WorkerState};
use seafoam_proto::{ErrorCode, GroupEvent, LogLevel, WorkQuery, WorkReport, limits};
use seafoam_sim::cluster::Group;
use seafoam_sim::{Cluster, Options};

use crate::support::{millis, seconds, wait_for_leader};

/// Three voters that do no work, and three workers.
const WORKERS: [&str; 3] = ["n3", "n4", "n5"];

fn keys(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("feed {number:02}")).collect()
}

fn start() -> (Cluster, [Group; 3]) {
    let mut options = Options::new(6).seed(1).lighthouses(3);
    for name in WORKERS {
        options = options.node(name, seafoam_proto::Config::new().leader_eligible(false));
    }
    let mut cluster = Cluster::start(options).unwrap();
    wait_for_leader(&mut cluster, seconds(20));
    let groups = WORKERS.map(|node| cluster.join_group(node, "feeds", false).unwrap());
    (cluster, groups)
}

/// Returns a cluster in which 30 exclusive keys and a job have workers.
fn working() -> (Cluster, [Group; 3]) {
    let (mut cluster, groups) = start();
    for (node, group) in WORKERS.into_iter().zip(groups) {
        cluster.share_exclusively(group, &keys(30), 1).unwrap();
        cluster.want_job(node, "mailer", true).unwrap();
    }
    cluster.advance(seconds(9));
    assert_eq!(cluster.work_report(None).idle_count(), 0);
    (cluster, groups)
}

fn survey_with(cluster: &mut Cluster, node: &str, query: WorkQuery) -> WorkReport {
    let ticket = cluster.survey_work(node, query, seconds(3)).unwrap();
    cluster.run_until(seconds(3), |cluster| cluster.outcome(ticket).is_some()).unwrap();
    cluster.surveyed_work(ticket).unwrap().clone()
}

fn follower(cluster: &Cluster) -> String {
    cluster.running().find(|node| Some(*node) != cluster.leader()).unwrap().to_owned()
}

/// Asks a voter that does not lead and is in no group.
fn survey(cluster: &mut Cluster) -> WorkReport {
    survey_with(cluster, &follower(cluster), WorkQuery::default())
}

/// Returns the one reason that all idle keys of a group have, and one of its messages.
#[track_caller]
fn reason(group: &GroupWork) -> (IdleReason, &str) {
    let idle: Vec<_> = group.keys.iter().map_while(|key| key.idle.as_ref()).collect();
    assert_eq!(idle.len() as u64, group.idle_count, "idle keys come first");
    assert!(!idle.is_empty() && idle.iter().all(|it| it.reason == idle[0].reason), "{idle:?}");
    (idle[0].reason, &idle[0].message)
}

/// Lets the program of a node report that it cannot do its work.
fn fail(cluster: &mut Cluster, group: Group) {
    let id = cluster.group_events(group, seconds(0)).iter().rev().find_map(|event| match event {
        GroupEvent::Work { id, .. } => Some(*id),
        _ => None,
    });
    cluster.reply(group, id.unwrap(), Err("no database")).unwrap();
}

#[test]
fn a_node_in_no_group_reports_each_key_and_job_with_its_worker() {
    let (mut cluster, groups) = working();
    let streams = cluster.world().streams;
    cluster.advance(seconds(100));
    assert_eq!(cluster.world().streams, streams, "nothing is sent at rest");
    let report = survey(&mut cluster);
    assert_eq!((report.leader.as_deref(), report.unanswered.len()), (cluster.leader(), 0));
    let feeds = &report.groups[0];
    assert!(feeds.keys.iter().map(|key| &*key.key).eq(keys(30)));
    for key in &feeds.keys {
        let [holder] = &key.holders[..] else { panic!("{key:?}") };
        let group = groups[WORKERS.iter().position(|node| **node == *holder.name).unwrap()];
        assert_eq!(Some(holder.token.unwrap()), cluster.token(group, &key.key).unwrap());
        assert!((100_000..110_000).contains(&holder.since_millis), "{holder:?}");
    }
    for (worker, group) in feeds.workers.iter().zip(groups) {
        assert_eq!(
            (worker.listed_count, worker.held_count),
            (30, cluster.work(group).len() as u64)
        );
    }
    let (job, holder) = (&report.jobs[0], cluster.job_holder("mailer").unwrap());
    assert!(job.candidates.iter().map(|name| &**name).eq(WORKERS));
    let term = cluster.job_term(holder, "mailer").unwrap();
    assert_eq!((&*job.holders[0].name, job.holders[0].token), (holder, term));

    let only = |name: &str| WorkQuery { name: Some(name.into()), limit: 2 };
    let report = survey_with(&mut cluster, "n3", only("mailer"));
    assert_eq!((report.groups.len(), report.jobs[0].holders[0].token), (0, term));
    let report = survey_with(&mut cluster, "n3", only("feeds"));
    assert_eq!(
        (report.jobs.len(), report.groups[0].key_count, report.groups[0].keys.len()),
        (0, 30, 2)
    );
    let refused = cluster.survey_work("n3", only("no name"), seconds(1));
    assert_eq!(refused.unwrap_err().code(), ErrorCode::InvalidConfig);
    let mut begin = || cluster.survey_work("n3", only("feeds"), seconds(1));
    assert!((0..limits::WORK_SURVEYS).all(|_| begin().is_ok()));
    assert_eq!(begin().unwrap_err().code(), ErrorCode::Busy);
}

#[test]
fn a_lost_worker_is_first_unanswered_and_then_silent() {
    let (mut cluster, groups) = working();
    let lost = cluster.job_holder("mailer").unwrap().to_owned();
    let count = cluster.work(groups[WORKERS.iter().position(|it| **it == lost).unwrap()]).len();
    cluster.vanish(&lost).unwrap();
    let report = survey(&mut cluster);
    assert_eq!(report.unanswered, [lost.as_str().into()]);
    assert_eq!(report.idle_count(), count as u64 + 1);
    let unknown = format!("{lost} did not answer and may work on it");
    assert_eq!(reason(&report.groups[0]), (IdleReason::Unknown, &*unknown));
    cluster.advance(seconds(1));
    let report = survey(&mut cluster);
    let (kind, message) = reason(&report.groups[0]);
    assert!(
        kind == IdleReason::Silent
            && message.starts_with(&format!("{lost} has been silent for 2."))
    );
    // The leader has nominated a successor, which waits for the lease of the lost worker.
    assert_eq!(report.jobs[0].idle.as_ref().unwrap().reason, IdleReason::Moving);
    let leader = cluster.leader().unwrap().to_owned();
    let gauges = cluster.work_gauges(&leader).unwrap();
    assert!((250..450).contains(&gauges.slots_idle[0].1), "{gauges:?}");
    cluster.advance(seconds(30));
    assert_eq!(survey(&mut cluster).idle_count(), 0);
    assert_eq!(cluster.work_gauges(&leader).unwrap().slots_idle, [("feeds".into(), 0)]);
    assert_eq!(lines(&cluster), [], "a normal failover is not logged");
}

#[test]
fn the_job_of_a_silent_holder_is_idle_until_a_successor_is_nominated() {
    let (mut cluster, _) = working();
    let lost = cluster.job_holder("mailer").unwrap().to_owned();
    let leader = cluster.leader().unwrap().to_owned();
    cluster.vanish(&lost).unwrap();
    let mut values = Vec::new();
    for _ in 0..40 {
        cluster.advance(seconds(1) / 10);
        values.push(cluster.work_gauges(&leader).unwrap().jobs_idle[0].1);
    }
    values.dedup();
    assert_eq!(values, [0, 1, 0]);
}

#[test]
fn a_job_stays_visible_only_if_its_last_worker_has_died() {
    for ending in ["crash", "vanish", "restart", "leave", "withdraw"] {
        let (mut cluster, _) = start();
        cluster.want_job("n3", "mailer", true).unwrap();
        cluster.advance(seconds(9));
        match ending {
            "crash" => cluster.crash("n3"),
            "vanish" => cluster.vanish("n3"),
            "restart" => cluster.crash("n3").and_then(|()| cluster.restart("n3", None)),
            "leave" => cluster.leave("n3"),
            _ => cluster.want_job("n3", "mailer", false),
        }
        .unwrap();
        cluster.advance(seconds(120));
        let leader = cluster.leader().unwrap().to_owned();
        let jobs = survey(&mut cluster).jobs;
        let idle = cluster.work_gauges(&leader).unwrap().jobs_idle;
        if matches!(ending, "leave" | "withdraw") {
            assert!(jobs.is_empty() && idle.is_empty(), "{ending}: {jobs:?}");
            continue;
        }
        assert_eq!(idle, [("mailer".into(), 1)], "{ending}");
        let message = &jobs[0].idle.as_ref().unwrap().message;
        assert!(message.starts_with("its last worker n3 was lost"), "{ending}: {message}");
        cluster.want_job("n4", "mailer", true).unwrap();
        cluster.advance(seconds(9));
        assert_eq!(survey(&mut cluster).idle_count(), 0, "{ending}");
        assert_eq!(cluster.work_gauges(&leader).unwrap().jobs_idle, [("mailer".into(), 0)]);
    }
}

#[test]
fn work_waits_for_a_leader_and_for_the_permits_of_its_predecessor() {
    let (mut cluster, _) = working();
    for voter in ["n0", "n1", "n2"] {
        cluster.crash(voter).unwrap();
    }
    cluster.advance(seconds(15));
    let report = survey(&mut cluster);
    assert_eq!((reason(&report.groups[0]).0, report.idle_count()), (IdleReason::NoLeader, 31));
    assert_eq!(report.jobs[0].candidates.len(), 3);
    for voter in ["n0", "n1", "n2"] {
        cluster.restart(voter, None).unwrap();
    }
    wait_for_leader(&mut cluster, seconds(30));
    cluster.advance(seconds(2));
    let report = survey(&mut cluster);
    let (kind, message) = reason(&report.groups[0]);
    assert!(kind == IdleReason::NewLeader && message.contains("waits up to 5.0 s"), "{message}");
}

#[test]
fn a_key_waits_until_its_last_worker_has_stopped() {
    let (mut cluster, groups) = working();
    let held = cluster.work(groups[0]).len() as u64;
    cluster.world().leave_reading_to_caller();
    cluster.share_exclusively::<&str>(groups[0], &[], 1).unwrap();
    cluster.advance(seconds(3));
    let feeds = &survey(&mut cluster).groups[0];
    assert_eq!(reason(feeds), (IdleReason::Stopping, "its last worker n3 is still stopping it"));
    assert_eq!((feeds.idle_count, feeds.workers[0].state), (held, WorkerState::Leaving));
}

/// Returns the lines of the leader's watch.
fn lines(cluster: &Cluster) -> Vec<(LogLevel, &str)> {
    let lines = cluster.names().flat_map(|node| cluster.log(node).unwrap());
    lines.filter(|(_, text)| text.contains(" no worker") || text.contains("worker again")).collect()
}

#[test]
fn the_leader_logs_keys_that_stay_without_a_worker_once_a_minute() {
    let (mut cluster, groups) = working();
    let more = [keys(30), vec!["only\tn3".to_owned()]].concat();
    cluster.share_exclusively(groups[0], &more, 1).unwrap();
    let has_failed = |cluster: &Cluster| cluster.work(groups[0]).is_empty();
    let end = cluster.now() + seconds(130); // pauses of 5, 10, 20, 40 and 60 s
    while cluster.now() < end {
        cluster.advance(millis(100));
        if !has_failed(&cluster) {
            fail(&mut cluster, groups[0]);
        }
    }
    let feeds = &survey(&mut cluster).groups[0];
    let why = "no process that lists it can work: n3 pauses after a failure";
    assert_eq!(reason(feeds), (IdleReason::Unable, why));
    let leader = cluster.leader().unwrap().to_owned();
    assert_eq!(cluster.work_gauges(&leader).unwrap().keys_idle, [("feeds".into(), 1)]);
    cluster.advance(seconds(15));
    assert_eq!(cluster.work_gauges(&leader).unwrap().keys_idle, [("feeds".into(), 0)]);
    let warning = format!(
        "1 of 31 keys of the group \"feeds\" have no worker, such as \"only\\tn3\" ({why}); \
         `seafoam work feeds` lists them"
    );
    let lines = lines(&cluster);
    let warnings: Vec<_> = lines.iter().filter(|(level, _)| *level == LogLevel::Warn).collect();
    assert_eq!(warnings, [&(LogLevel::Warn, &*warning); 3], "after 10, 70 and 130 s");
    let again = "all keys of the group \"feeds\" have a worker again";
    assert_eq!(lines.last(), Some(&(LogLevel::Info, again)));
}

#[test]
fn shared_keys_have_no_token_and_can_have_two_workers() {
    let (mut cluster, groups) = start();
    groups.iter().for_each(|group| cluster.share(*group, &keys(30), 1).unwrap());
    cluster.advance(seconds(5));
    let feeds = &survey(&mut cluster).groups[0];
    assert_eq!((feeds.is_exclusive, feeds.idle_count, feeds.duplicate_count), (false, 0, 0));
    let holder = &feeds.keys[0].holders[0];
    assert!(holder.token.is_none() && (3000..5000).contains(&holder.since_millis), "{holder:?}");
    cluster.cut(&["n3"], &["n0", "n1", "n2", "n4", "n5"]).unwrap();
    cluster.advance(seconds(20));
    let feeds = &cluster.work_report(None).groups[0];
    let twice = cluster.work(groups[0]).len() as u64; // the others have taken all keys
    assert_eq!((feeds.duplicate_count, feeds.keys[0].holders.len()), (twice, 2));
}

#[test]
fn a_key_that_only_a_sharing_member_lists_has_no_worker_in_an_exclusive_group() {
    let (mut cluster, groups) = start();
    cluster.share(groups[0], &keys(31), 1).unwrap();
    cluster.share_exclusively(groups[1], &keys(30), 1).unwrap();
    cluster.advance(seconds(25));
    let feeds = &survey(&mut cluster).groups[0];
    let why = "the group uses `share` on n3 and `share_exclusively` on n4";
    assert_eq!((reason(feeds), feeds.idle_count), ((IdleReason::Mixed, why), 1));
}

#[test]
fn lists_that_differ_too_much_are_named_as_the_reason() {
    let (mut cluster, groups) = start();
    let all = keys(1000);
    cluster.share_exclusively(groups[0], &all[..500], 1).unwrap();
    cluster.share_exclusively(groups[1], &all[500..], 1).unwrap();
    cluster.advance(seconds(25));
    let feeds = &survey(&mut cluster).groups[0];
    assert_eq!(reason(feeds).0, IdleReason::Lists);
    let held = cluster.work(groups[0]).len() + cluster.work(groups[1]).len();
    assert_eq!(feeds.idle_count, 1000 - held as u64);
    assert_eq!(lines(&cluster).len(), 1);
}

#[test]
fn counts_are_complete_if_the_answers_exceed_a_stream() {
    let mut cluster = Cluster::start(Options::new(2)).unwrap();
    let many: Vec<_> = (0..limits::GROUP_KEYS).map(|number| format!("{number:050}")).collect();
    for name in ["a", "b", "c"] {
        let group = cluster.join_group("n1", name, false).unwrap();
        cluster.share(group, &many[usize::from(name == "b")..], 1).unwrap();
    }
    cluster.advance(seconds(3));
    let report = survey_with(&mut cluster, "n0", WorkQuery { name: None, limit: 5 });
    let counts = report.groups.iter().map(|it| (it.key_count, it.idle_count, it.keys.len()));
    assert_eq!(counts.collect::<Vec<_>>(), [(100_000, 0, 5), (99_999, 0, 5), (100_000, 0, 5)]);
    let query = WorkQuery { name: Some("a".into()), limit: limits::GROUP_KEYS };
    let group = &survey_with(&mut cluster, "n0", query).groups[0];
    let listed: BTreeSet<_> = group.keys.iter().map(|key| &key.key).collect();
    assert!((70_000..100_000).contains(&listed.len()) && group.key_count == 100_000);
}

#[test]
fn a_span_of_no_whole_microseconds_ends() {
    let mut cluster = Cluster::start(Options::new(2)).unwrap();
    cluster.advance(seconds(1) / 3);
    assert_eq!(cluster.now().as_nanos(), 333_334_000);
    assert_eq!(
        cluster.run_until(seconds(1) / 3, |_| false).unwrap_err().code(),
        ErrorCode::Timeout
    );
}

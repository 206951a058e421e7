//! Work that calls `leave` or `resign` itself. Its hold moves only when it is given back.

// Safety tests: never retried.

use std::sync::mpsc::channel;
use std::time::Duration;

use seafoam::{
    Cluster, Error, ErrorCode, Handlers, Lease, Lock, LockOptions, Pending, Run, TaskOptions,
    TryLock,
};

use crate::net_support::{LONG, cluster_name, config, eventually, ready, start};

/// A call that waits for its own caller does not end within `LONG`.
const ENDLESS_MILLIS: u32 = 600_000;
/// Ample time for a hold that was released to reach the other node.
const HANDOVER: Duration = Duration::from_secs(1);

fn pair(work_timeout_millis: u32) -> (Cluster, Cluster) {
    let name = cluster_name();
    // With this lease, only a release moves a hold, and no renewal wakes the node.
    let config = || config(&name).arbiter("in-process").leader_lease_millis(ENDLESS_MILLIS);
    let config = || config().work_timeout_millis(work_timeout_millis);
    let first = start(config());
    let address = first.local_node().unwrap().address.to_string();
    let second = start(config().initial_hosts(vec![address]));
    ready(&[&first, &second], 2);
    (first, second)
}

fn leave(cluster: &Cluster) {
    assert_eq!(cluster.leave(LONG).wait_for(LONG), Some(Ok(())));
}

fn assert_kept(successor: &Pending<Lease>) {
    assert_eq!(successor.wait_for(HANDOVER), None, "the hold has moved during its work");
}

fn assert_moves(successor: &Pending<Lease>) {
    successor.wait_for(LONG).expect("a tenure in time").unwrap();
}

#[test]
fn a_tenure_that_is_not_given_back_outlasts_leave_whichever_thread_took_it() {
    let (node, other) = pair(200);
    let take =
        |name: &str| node.job(name).unwrap().leadership().next_timeout(LONG).unwrap().unwrap();
    let of_exited_thread =
        std::thread::scope(|scope| scope.spawn(|| take("exited")).join().unwrap());
    let tenures = [take("own"), of_exited_thread];
    let successors = ["own", "exited"].map(|name| other.job(name).unwrap().elected(0));
    leave(&node);
    successors.iter().for_each(assert_kept);
    drop(tenures);
    successors.iter().for_each(assert_moves);
}

#[tokio::test]
async fn a_function_that_leaves_keeps_its_job_until_it_returns() {
    let (node, other) = pair(ENDLESS_MILLIS);
    let (sender, successors) = channel();
    // `leave` must wait neither for this lock nor for the job around it.
    let block = async |_: &Lock| {
        let successor = other.job("mailer")?.elected(0);
        leave(&node);
        assert_kept(&successor);
        sender.send(successor).unwrap();
        Ok::<_, Error>(())
    };
    let function = |run: Run| {
        run.runner().cancel();
        node.lock("inner", None, LockOptions::default(), &block)
    };
    node.run_as_leader(Some("mailer"), None, function).await.unwrap();
    assert_moves(&successors.try_recv().expect("the block has completed"));
}

#[test]
fn a_callback_that_resigns_keeps_the_lead_until_lost_returns() {
    let (node, other) = pair(ENDLESS_MILLIS);
    let ((report, reports), (finish, finishes)) = (channel(), channel::<()>());
    let own = node.clone();
    let elected = move |_: &Lease| drop(report.send(own.resign().wait_for(LONG)));
    let _handle = node.on_leadership(elected, move |_| _ = finishes.recv()).unwrap();
    assert_eq!(reports.recv_timeout(LONG), Ok(Some(Ok(()))));
    let successor = other.elected(0);
    assert_kept(&successor);
    drop(finish);
    assert_moves(&successor);
}

#[test]
fn the_lead_moves_when_the_last_of_its_tenures_is_dropped() {
    let (node, other) = pair(ENDLESS_MILLIS);
    let [first, second] = [(); 2].map(|()| node.leadership().next_timeout(LONG).unwrap().unwrap());
    let successor = other.elected(0);
    drop(first);
    assert!(!second.is_held());
    assert_kept(&successor);
    drop(second);
    assert_moves(&successor);
}

#[test]
fn a_call_that_takes_the_lead_after_another_has_ended_it_still_counts() {
    let (node, other) = pair(ENDLESS_MILLIS);
    let first = node.leadership().next_timeout(LONG).unwrap().unwrap();
    let (late, successor) = (node.elected(0), other.elected(0));
    drop(first);
    let term = late.wait().unwrap().term;
    assert_kept(&successor);
    node.end_tenure(None, term, true).wait().unwrap();
    assert_moves(&successor);
}

#[test]
fn a_resignation_beside_a_tenure_fails_and_takes_effect_when_that_is_dropped() {
    let (node, other) = pair(200);
    let tenure = node.leadership().next_timeout(LONG).unwrap().unwrap();
    let successor = other.elected(0);
    assert_eq!(node.resign().wait().unwrap_err().code(), ErrorCode::Timeout);
    assert_kept(&successor);
    drop(tenure);
    assert_moves(&successor);
}

#[test]
fn a_handler_that_leaves_keeps_its_keys_until_it_has_handled_their_removal() {
    let (node, other) = pair(ENDLESS_MILLIS);
    let [old, new] = [&node, &other].map(|cluster| cluster.group("feeds").unwrap());
    let has_moved = || new.token("feed").unwrap().is_some();
    let (report, reports) = channel();
    let handlers = || {
        Handlers::new().on_work(|added, _| {
            if !added.is_empty() {
                new.share_exclusively(["feed"], 1)?;
                let left = node.leave(Duration::from_secs(1)).wait_for(LONG);
                std::thread::sleep(HANDOVER);
                report.send((left.is_some(), has_moved()))?;
            }
            Ok(())
        })
    };
    old.share_exclusively(["feed"], 1).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| old.serve(handlers()));
        assert_eq!(reports.recv_timeout(LONG), Ok((true, false)));
        eventually("the key moves", has_moved);
    });
}

#[tokio::test]
async fn a_task_fails_only_if_it_has_seen_the_end_of_an_earlier_hold() {
    let (node, _other) = pair(ENDLESS_MILLIS);
    let outcome = async |task: &dyn Fn()| {
        let function = async |_: Run| {
            task();
            Ok::<_, Error>(())
        };
        node.run_task("report", None, TaskOptions::default(), function)
            .await
            .map_err(|it| it.code())
    };
    let lock = |name, options| match node.try_lock(name, options).wait().unwrap() {
        TryLock::Acquired(lock) => lock,
        other => panic!("{other:?}"),
    };
    let brief = LockOptions::default().at_most(Duration::from_millis(50));
    let (lost, kept) = (lock("lost", brief), lock("kept", LockOptions::default()));
    let job = node.job("mailer").unwrap().leadership().next().await.unwrap();
    let harmless: [&dyn Fn(); 3] = [
        &|| assert!(job.is_held() && kept.is_held()),
        &|| assert!(!node.job("other").unwrap().is_leader()),
        &|| assert!(lock("own", brief).lost().wait().unwrap()),
    ];
    for task in harmless {
        assert_eq!(outcome(task).await, Ok(true));
    }

    node.end_tenure(Some("mailer"), job.term(), false).wait().unwrap();
    let stopped: [&dyn Fn(); 4] = [
        &|| assert!(!job.is_held()),
        &|| job.lost().wait().unwrap(),
        &|| assert!(lost.lost().wait().unwrap()),
        &|| assert!(!lost.is_held()),
    ];
    for task in stopped {
        assert_eq!(outcome(task).await, Err(ErrorCode::NotLeader));
    }
    assert_eq!(outcome(&|| {}).await, Ok(true));
}

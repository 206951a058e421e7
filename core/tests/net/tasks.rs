//! The Rust interface of tasks, locks and the functions of leaders, over real sockets.

// Safety tests: never retried.

use std::cell::RefCell;
use std::net::UdpSocket;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, SystemTime};

use crate::net_support::{LONG, cluster_name, config, crash, free_ports, ready, start};
use seafoam::{Cluster, Error, ErrorCode, Lock, LockOptions, RunOutcome, TaskOptions, TryLock};

const HOUR: Duration = Duration::from_secs(3600);

/// Starts a voter and another node.
fn pair() -> (Cluster, Cluster) {
    let (cluster, port) = (cluster_name(), free_ports(1)[0]);
    let list = [format!("127.0.0.1:{port}")];
    let config = || config(&cluster).lighthouses(list.to_vec());
    let (first, second) = (start(config().listen_port(port)), start(config()));
    ready(&[&first, &second], 2);
    (first, second)
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { tokio::time::timeout(LONG, future).await }).unwrap()
}

fn try_lock(cluster: &Cluster, options: LockOptions) -> Option<Lock> {
    match cluster.try_lock("lock", options).wait().unwrap() {
        TryLock::Acquired(lock) => Some(lock),
        _ => None,
    }
}

#[test]
fn a_job_is_retried_after_a_panic() {
    let cluster = start(config(&cluster_name()).arbiter("in-process"));
    let mut seen = 0;
    let job = cluster.run_as_leader(Some("mailer"), None, |run| {
        seen = run.attempt();
        assert!(seen > 1, "intended");
        drop(cluster.close());
        std::future::ready(Ok::<_, Error>(()))
    });
    let ended = catch_unwind(AssertUnwindSafe(|| block_on(job)));
    assert_eq!((seen, ended.is_ok()), (2, true));
}

#[test]
fn a_closed_node_keeps_its_lock_and_its_port_until_the_release() {
    let name = cluster_name();
    let config = || config(&name).arbiter("in-process");
    let first = start(config());
    let me = first.local_node().unwrap();
    let second = start(config().initial_hosts(vec![me.address.to_string()]));
    ready(&[&first, &second], 2);
    let lock = try_lock(&first, LockOptions::default().timeout(LONG)).unwrap();
    first.close().wait().unwrap();
    assert!(first.is_closed() && !lock.is_held());
    assert!(try_lock(&second, LockOptions::default().timeout(LONG)).is_none());
    assert!(UdpSocket::bind(me.address.to_string()).is_err());
    // The work has seen its stop, so it may be incomplete.
    assert_eq!(lock.release().wait().unwrap_err().code(), ErrorCode::NotLeader);
    assert!(!first.is_node_running());
    assert!(try_lock(&second, LockOptions::default().timeout(LONG)).is_some());
}

#[test]
fn close_delivers_a_release_that_nobody_has_waited_for() {
    for leaves in [false, true] {
        let name = cluster_name();
        let config = || config(&name).arbiter("in-process");
        let (first, second) = (start(config()), start(config()));
        let lock = try_lock(&first, LockOptions::default().at_most(HOUR).timeout(LONG)).unwrap();
        if leaves {
            first.leave(LONG).wait().unwrap();
        }
        drop(lock);
        first.close().wait().unwrap();
        assert!(try_lock(&second, LockOptions::default().timeout(LONG)).is_some(), "{leaves}");
    }
}

#[test]
fn close_delivers_such_a_release_to_the_voters() {
    for leaves in [false, true] {
        let (voter, member) = pair();
        let lock = try_lock(&member, LockOptions::default().at_most(HOUR).timeout(LONG)).unwrap();
        if leaves {
            member.leave(LONG).wait().unwrap();
        }
        drop(lock);
        member.close().wait().unwrap();
        assert!(try_lock(&voter, LockOptions::default().timeout(LONG)).is_some(), "{leaves}");
    }
}

#[test]
fn the_release_of_a_lost_lock_fails() {
    let cluster = start(config(&cluster_name()).arbiter("in-process"));
    let lock = try_lock(&cluster, LockOptions::default().at_most(HOUR).timeout(LONG)).unwrap();
    lock.extend(Duration::ZERO, Duration::from_millis(50)).wait().unwrap();
    lock.lost().wait().unwrap();
    assert_eq!(lock.release().wait().unwrap_err().code(), ErrorCode::NotLeader);
}

#[test]
fn a_failed_run_is_retried_by_another_node_and_recorded() {
    let ((first, second), scheduled) = (pair(), Some(SystemTime::now()));
    let runs = RefCell::new(Vec::new());
    let call = |cluster: &Cluster| {
        let (cluster, runs) = (cluster.clone(), &runs);
        async move {
            let name = cluster.local_node().unwrap().name.clone();
            let function = |run: seafoam::Run| {
                runs.borrow_mut().push((name.clone(), run.token()));
                let failure = Error::new(ErrorCode::Busy, "intended");
                std::future::ready(if run.attempt() == 1 { Err(failure) } else { Ok(()) })
            };
            cluster.run_task("report", scheduled, TaskOptions::default().retries(1), function).await
        }
    };
    let results = block_on(async { tokio::join!(call(&first), call(&second)) });
    let mut results = <[_; 2]>::from(results).map(|result| result.ok());
    results.sort_unstable();
    assert_eq!(results, [None, Some(true)]);
    assert!(!block_on(call(&first)).unwrap());
    let [(failed, low), (succeeded, high)] = <[_; 2]>::try_from(runs.take()).unwrap();
    assert!(failed != succeeded && low < high);
    let last = first.tasks().wait().unwrap().remove(0).last_run.unwrap();
    assert_eq!((last.outcome, last.attempt), (RunOutcome::Done, 2));
}

#[test]
fn a_close_after_a_run_changes_the_result_only_of_one_that_has_failed() {
    for (failure, expected) in [(None, Ok(false)), (Some("intended"), Err(ErrorCode::Closed))] {
        let (_voter, cluster) = pair();
        let runner =
            cluster.task_runner("report", None, TaskOptions::default().retries(1)).unwrap();
        while runner.ready().wait().unwrap() && runner.start().unwrap().is_none() {}
        runner.end(failure).wait().unwrap();
        cluster.close().wait().unwrap();
        assert_eq!(runner.ready().wait().map_err(|error| error.code()), expected);
    }
}

#[test]
fn an_extension_replaces_both_hold_times() {
    let (first, second) = pair();
    let lock = try_lock(&second, LockOptions::default().at_least(HOUR).at_most(HOUR)).unwrap();
    let rejected = lock.extend(2 * HOUR, HOUR).wait().unwrap_err();
    assert_eq!(rejected.code(), ErrorCode::InvalidConfig);
    assert!(lock.extend(Duration::ZERO, 2 * HOUR).wait().unwrap() && lock.is_held());
    assert!(try_lock(&first, LockOptions::default()).is_none());
    lock.release().wait().unwrap();

    let leased = try_lock(&first, LockOptions::default()).unwrap();
    assert_eq!(leased.extend(HOUR, HOUR).wait().unwrap_err().code(), ErrorCode::InvalidConfig);
}

#[test]
fn a_lock_is_lost_if_nobody_can_decide_its_extension_and_its_release_still_waits() {
    let (voter, member) = pair();
    let options = LockOptions::default().at_most(HOUR).timeout(Duration::from_secs(3));
    let lock = try_lock(&member, options).unwrap();
    crash(voter);
    assert!(!lock.extend(Duration::ZERO, 2 * HOUR).wait().unwrap() && !lock.is_held());
    let began = std::time::Instant::now();
    assert_eq!(lock.release().wait().unwrap_err().code(), ErrorCode::NotLeader);
    assert!(began.elapsed() > Duration::from_secs(1), "no voter has recorded the release");
}

#[test]
fn the_function_of_a_leader_runs_again_after_an_error_and_ends_with_the_leave() {
    let ((first, _second), terms) = (pair(), RefCell::new(Vec::new()));
    let function = |run: seafoam::Run| {
        terms.borrow_mut().push(run.token());
        let (is_first, cluster) = (terms.borrow().len() == 1, first.clone());
        async move {
            if is_first {
                return Err(Error::new(ErrorCode::Busy, "intended"));
            }
            std::thread::spawn(move || crate::net_support::leave(&cluster));
            std::future::pending().await
        }
    };
    block_on(first.run_as_leader(None, None, function)).unwrap();
    assert!(matches!(terms.take()[..], [low, high] if low < high));
}

// Safety test: never retried.
#[test]
fn a_block_runs_only_with_its_lock_and_is_dropped_at_a_loss() {
    let (first, second) = pair();
    let story = async move {
        let options = LockOptions::default();
        let lose = async |lock: &Lock| {
            let rival =
                second.lock("lock", Some(Duration::ZERO), options, async |_| Ok::<_, Error>(()));
            assert_eq!(rival.await.unwrap_err().code(), ErrorCode::Timeout);
            lock.extend(Duration::ZERO, Duration::from_millis(50)).await?;
            std::future::pending::<Result<(), Error>>().await
        };
        let lost = first.lock("lock", None, options.at_most(HOUR), lose).await;
        assert_eq!(lost.unwrap_err().code(), ErrorCode::NotLeader);
        second.lock("lock", None, options, async |lock| Ok::<_, Error>(lock.is_held())).await
    };
    // Spawning it also shows that the future is `Send`.
    assert!(block_on(async { tokio::spawn(story).await }).unwrap().unwrap());
}

#[test]
fn a_leave_keeps_the_group_that_the_holder_of_a_lock_reads() {
    let (voter, member) = pair();
    let (here, there) = (member.group("orders").unwrap(), voter.group("orders").unwrap());
    here.ready(2, LONG).wait().unwrap();
    there.ready(2, LONG).wait().unwrap();
    let (began, has_begun) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let lock = try_lock(&member, LockOptions::default()).unwrap();
            assert!(lock.is_held());
            began.send(()).unwrap();
            let mut events = std::iter::from_fn(|| here.events().next_timeout(LONG).unwrap());
            assert!(events.any(|event| event.payload() == Some(b"result")));
        });
        has_begun.recv_timeout(LONG).unwrap();
        scope.spawn(|| member.leave(LONG).wait().unwrap());
        // A leave of the group would show here within milliseconds.
        let until = std::time::Instant::now() + Duration::from_millis(500);
        while there
            .events()
            .next_timeout(until.saturating_duration_since(std::time::Instant::now()))
            .unwrap()
            .is_some()
        {}
        assert_eq!(there.publish(b"result").wait().unwrap().confirmed.len(), 1);
    });
}

#[test]
fn a_job_can_be_boxed_as_a_future_that_is_sync() {
    let cluster = start(config(&cluster_name()));
    let (ran, has_run) = std::sync::mpsc::channel();
    let job: std::pin::Pin<Box<dyn Future<Output = _> + Send + Sync>> =
        Box::pin(cluster.run_as_leader(Some("job"), None, |_| async {
            ran.send(()).unwrap();
            drop(cluster.close());
            Ok::<_, Error>(())
        }));
    drop(block_on(job));
    assert_eq!(has_run.try_recv(), Ok(()));
}

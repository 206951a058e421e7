//! Jobs over real sockets: each has one leader, and only a program that waits gets one.

// Safety tests: never retried.

use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, LONG_LEASE_MILLIS, Pauses, address, cluster_name, config, eventually, free_ports, ready,
    skip, start,
};
use seafoam::{Cluster, ErrorCode, Job, Leadership, Tenure, limits};

/// Starts a lighthouse and another node.
fn pair() -> (Cluster, Cluster) {
    pair_with_lease(600)
}

fn pair_with_lease(millis: u32) -> (Cluster, Cluster) {
    let (cluster, port) = (cluster_name(), free_ports(1)[0]);
    let list = [format!("127.0.0.1:{port}")];
    let config = || config(&cluster).lighthouses(list.to_vec()).leader_lease_millis(millis);
    // A leave that waits for the wrong work does not end within `LONG`.
    let config = || config().work_timeout_millis(600_000_u32);
    let (first, second) = (start(config().listen_port(port)), start(config()));
    ready(&[&first, &second], 2);
    (first, second)
}

fn tenure(job: &Job) -> Tenure {
    job.leadership().next_timeout(LONG).unwrap().expect("a tenure")
}

/// A pause of the process can end a tenure early, which does not affect the assertions.
#[test]
fn a_job_has_one_holder_and_rising_terms() {
    let (first, second) = pair();
    let jobs = [first.job("mailer").unwrap(), second.job("mailer").unwrap()];
    let mut held = tenure(&jobs[0]);
    for other in [&jobs[1], &jobs[0]] {
        let term = held.term();
        held = std::thread::scope(|scope| {
            let next = scope.spawn(|| tenure(other));
            for _ in 0..30 {
                // A tenure that is held after the first check was also held during it.
                assert!(!(other.is_leader() && held.is_held()), "two nodes hold the job");
                std::thread::park_timeout(Duration::from_millis(10));
            }
            drop(held);
            next.join().unwrap()
        });
        assert!(held.term() > term, "term {} follows term {term}", held.term());
    }
}

#[test]
fn jobs_are_independent_and_move_when_a_tenure_ends() {
    let (first, second) = pair_with_lease(LONG_LEASE_MILLIS);
    let (here, there) = (first.job("mailer").unwrap(), second.job("mailer").unwrap());
    let (mailer, reports) = (tenure(&here), tenure(&second.job("reports").unwrap()));
    let (term, lost, next) = (mailer.term(), mailer.lost(), there.elected(0));
    assert!(term < 1 << 53 && here.lease().unwrap().is_some_and(|lease| lease.term == term));
    let has_moved = next.wait_for(Duration::from_millis(300)).is_some() || there.is_leader();
    assert!(!has_moved);

    drop(mailer);
    assert!(!here.is_leader());
    assert_eq!(lost.wait_for(LONG), Some(Ok(())));
    let later = next.wait_for(LONG).expect("a tenure").unwrap().term;
    assert!(later > term);
    assert!(there.is_leader() && reports.is_held());

    let back = here.elected(term);
    let left = second.leave(LONG);
    assert!(!there.is_leader() && !reports.is_held());
    assert_eq!(reports.lost().wait_for(LONG), Some(Ok(())));
    drop((reports, there.step_down(later)));
    left.wait().unwrap();
    assert!(back.wait_for(LONG).expect("a tenure").unwrap().term > later);
}

#[test]
fn a_job_moves_to_the_next_node_if_no_program_takes_the_result() {
    let (first, second) = pair_with_lease(LONG_LEASE_MILLIS);
    let here = first.job("mailer").unwrap();
    let ignored = here.elected(0);
    eventually("a grant", || here.is_leader());
    drop(ignored);
    assert!(!here.is_leader());
    let taken = tenure(&second.job("mailer").unwrap());

    // Another leader of the cluster does not end the tenure.
    let (leader, other) = if first.is_leader() { (first, second) } else { (second, first) };
    leader.transfer_leadership(&address(&other)).wait().unwrap();
    let end = taken.lease().expect("it is held").remaining_millis;
    assert_eq!(taken.lost().wait_for(Duration::from_millis(end + 100)), None);
}

#[test]
fn the_first_job_in_a_new_store_waits_for_no_lease() {
    // Any wait for a part of this lease would exceed `LONG`.
    let config = config(&cluster_name()).arbiter("in-process").leader_lease_millis(600_000_u32);
    let node = start(config);
    assert!(tenure(&node.job("mailer").unwrap()).is_held());
}

#[test]
fn callbacks_report_the_end_of_a_lease_that_is_not_renewed() {
    let (lighthouse, worker) = pair_with_lease(LONG_LEASE_MILLIS);
    let job = worker.job("mailer").unwrap();
    let (begins, calls) = channel();
    let ends = begins.clone();
    let elected = move |lease: &seafoam::Lease| begins.send((true, lease.term)).unwrap();
    let _handle = job.on_leadership(elected, move |term| ends.send((false, term)).unwrap());
    let (is_elected, term) = calls.recv_timeout(LONG).unwrap();
    assert!(is_elected && job.is_leader());
    lighthouse.close().wait().unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok((false, term)));
    assert!(!job.is_leader());
}

/// The time that the work in these tests needs to stop: more than a permit of 2 s and its margin.
const STOP: Duration = Duration::from_millis(3300);

/// Returns the tenures of the job, or of the cluster's lead.
fn tenures(cluster: &Cluster, job: Option<&str>) -> Leadership {
    job.map_or_else(|| cluster.leadership(), |name| cluster.job(name).unwrap().leadership())
}

#[test]
fn a_leave_waits_for_the_work_of_the_leader_beyond_its_timeout() {
    leave_during_work(None);
}

#[test]
fn a_leave_waits_for_the_work_of_a_job_beyond_its_timeout() {
    leave_during_work(Some("mailer"));
}

/// The order is guaranteed only while the lease is renewed. If a pause of the process lets it
/// expire, the run proves nothing and is reported as skipped.
fn leave_during_work(job: Option<&str>) {
    let (voter, node) = pair_with_lease(1000);
    let pauses = Pauses::watch();
    let tenure = tenures(&node, job).next_timeout(LONG).unwrap().expect("a tenure");
    let (watches, watching) = channel();
    let observed = std::thread::scope(|scope| {
        let work = scope.spawn(move || {
            watches.send(tenure.is_held()).unwrap();
            tenure.lost().wait().unwrap();
            std::thread::sleep(STOP);
            Instant::now()
        });
        let was_held = watching.recv().unwrap();
        let successor = scope.spawn(|| {
            let _tenure = tenures(&voter, job).next_timeout(LONG).unwrap().expect("a tenure");
            Instant::now()
        });
        let outcome = node.leave(STOP / 2).wait();
        let (left, stopped) = (Instant::now(), work.join().unwrap());
        (was_held, outcome, stopped < left, stopped < successor.join().unwrap())
    });
    let expected = (true, Ok(()), true, true);
    if observed != expected && pauses.occurred() {
        return skip("a pause of the process let the lease expire");
    }
    assert_eq!(observed, expected);
}

#[test]
fn a_leave_waits_for_the_lost_callback() {
    let (_voter, node) = pair();
    let (begins, calls) = channel();
    let ends = begins.clone();
    let lost = move |_| {
        std::thread::sleep(Duration::from_millis(300));
        ends.send("stopped").unwrap();
    };
    let elected = move |_: &seafoam::Lease| begins.send("began").unwrap();
    let _handle = node.job("mailer").unwrap().on_leadership(elected, lost).unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok("began"));
    assert_eq!(node.leave(LONG).wait_for(LONG), Some(Ok(())));
    assert_eq!(calls.try_recv(), Ok("stopped"));
}

#[test]
fn a_leave_does_not_wait_for_work_that_cannot_be_running() {
    let (_voter, node) = pair_with_lease(3000);
    tenure(&node.job("kept").unwrap()).keep();
    let untaken = node.job("untaken").unwrap();
    let result = untaken.elected(0);
    eventually("a grant", || untaken.is_leader());
    assert_eq!(node.leave(LONG).wait_for(LONG), Some(Ok(())));
    assert_eq!(result.wait().map_err(|error| error.code()), Err(ErrorCode::Closed));
}

#[test]
fn wrong_names_and_too_many_jobs_are_refused() {
    let (node, _other) = pair();
    let refused = node.job("two words").unwrap_err();
    assert_eq!(refused.code(), ErrorCode::InvalidConfig);
    assert!(refused.message().contains("\"two words\""), "{refused}");

    let wait = |number: usize| node.job(&format!("job-{number}")).unwrap().elected(0);
    let code = |number| wait(number).try_take().and_then(Result::err).map(|error| error.code());
    let all: Vec<_> = (0..limits::JOBS).map(wait).collect();
    assert_eq!(code(limits::JOBS), Some(ErrorCode::Busy));
    drop(all);
    eventually("room for another job", || code(limits::JOBS).is_none());

    let fallback = start(config(&cluster_name()).fallback(true));
    let never = fallback.job("mailer").unwrap().elected(0).wait().unwrap_err();
    assert_eq!(never.code(), ErrorCode::NotValid);
}

/// Handlers of `atexit` and destructors of statics run in the same state.
#[test]
fn a_thread_can_send_and_leave_after_its_thread_locals_are_destroyed() {
    struct AtExit(Box<dyn Fn()>);
    impl Drop for AtExit {
        fn drop(&mut self) {
            self.0();
        }
    }
    thread_local!(static AT_EXIT: std::cell::Cell<Option<AtExit>> = const { std::cell::Cell::new(None) });

    let (first, second) = pair();
    let (here, _there) = (second.group("orders").unwrap(), first.group("orders").unwrap());
    here.ready(2, LONG).wait().unwrap();
    let (result, results) = channel();
    std::thread::spawn(move || {
        let publish = move || here.publish(&[0; 5000]).wait().map(drop);
        let publish_last = publish.clone();
        // Destructors run in the reverse order of the first uses.
        AT_EXIT.set(Some(AtExit(Box::new(move || {
            result
                .send([publish_last(), second.leave(LONG).wait(), second.close().wait()])
                .unwrap();
        }))));
        (0..3).for_each(|_| publish().unwrap());
    });
    assert_eq!(results.recv_timeout(LONG), Ok([Ok(()), Ok(()), Ok(())]));
}

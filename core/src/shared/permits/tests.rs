use super::*;
use crate::api::error::ErrorCode;

const JOB: &str = "mailer";
const WORK_TIMEOUT: Duration = Duration::from_secs(20);

const fn millis(count: u64) -> Time {
    Time(count * 1000)
}

fn elected(jobs: &JobTracker, name: &str, after: u64) -> Result<Pending<Lease>> {
    let (promise, pending) = pending();
    jobs.wait_elected(&name.into(), after, promise, || Ok(())).map(|()| pending)
}

fn grant(jobs: &JobTracker, now: u64, term: u64) {
    jobs.update(millis(now), JOB, Some((term, millis(now + 6000))));
}

/// Runs a check, and returns what the engine learns from it.
fn news(jobs: &JobTracker, now: u64) -> Vec<News> {
    let mut all = Vec::new();
    if jobs.check(millis(now)) {
        jobs.take_news(millis(now), |_, news| all.push(news));
    }
    all
}

fn term(pending: &Pending<Lease>) -> Option<u64> {
    pending.try_take().and_then(Result::ok).map(|lease| lease.term)
}

/// Returns a tracker whose program has held the job in term 5 since time 0.
fn holding() -> JobTracker {
    let jobs = JobTracker::new(WORK_TIMEOUT);
    let first = elected(&jobs, JOB, 0).expect("room");
    grant(&jobs, 0, 5);
    assert_eq!((news(&jobs, 0), term(&first)), (vec![], Some(5)));
    jobs
}

#[test]
fn a_job_is_kept_until_the_program_steps_down() {
    let jobs = holding();
    grant(&jobs, 5000, 5);
    jobs.step_down(JOB, 4);
    assert_eq!(news(&jobs, 10_000), []);
    assert_eq!(jobs.current(JOB, millis(10_000)).map(|it| it.remaining_millis), Some(1000));
    let end = jobs.wait_deposed(JOB, 5);
    jobs.step_down(JOB, 5);
    assert_eq!(news(&jobs, 10_000), [News::Unwanted, News::Stopped(5)]);
    assert_eq!((end.try_take(), jobs.next_deadline()), (Some(Ok(())), Time::NEVER));
}

#[test]
fn a_node_goes_on_asking_if_another_call_waits() {
    let jobs = holding();
    let _next = elected(&jobs, JOB, 5);
    jobs.step_down(JOB, 5);
    assert_eq!(news(&jobs, 1), [News::Stopped(5)]);
    assert_eq!(news(&jobs, 60_000), []);
}

#[test]
fn a_job_goes_back_if_its_result_is_dropped() {
    for is_delivered in [false, true] {
        let jobs = JobTracker::new(WORK_TIMEOUT);
        let waiting = elected(&jobs, JOB, 0);
        grant(&jobs, 0, 5);
        if is_delivered {
            assert_eq!(news(&jobs, 0), []);
        }
        drop(waiting);
        assert_eq!((news(&jobs, 10), jobs.current(JOB, millis(10))), (vec![], None));
        assert_eq!(jobs.next_deadline(), millis(60));
        assert_eq!(news(&jobs, 60), [News::Unwanted, News::Stopped(5)]);
    }
}

#[test]
fn a_program_that_waits_in_short_intervals_gets_the_job() {
    let jobs = JobTracker::new(WORK_TIMEOUT);
    drop(elected(&jobs, JOB, 0));
    assert_eq!(news(&jobs, 0), []);
    grant(&jobs, 1, 5);
    let again = elected(&jobs, JOB, 0).expect("room");
    assert_eq!((news(&jobs, 2), term(&again)), (vec![], Some(5)));
    assert_eq!(news(&jobs, 1000), []);
}

#[test]
fn an_expired_tenure_never_continues_and_the_program_has_time_to_stop() {
    let jobs = holding();
    let end = jobs.wait_deposed(JOB, 5);
    assert_eq!((news(&jobs, 5999), end.try_take()), (vec![], None));
    assert_eq!((news(&jobs, 6000), end.try_take()), (vec![], Some(Ok(()))));
    let next = elected(&jobs, JOB, 5).expect("room");
    grant(&jobs, 6001, 5);
    assert_eq!((news(&jobs, 6999), term(&next)), (vec![], None));
    assert_eq!(news(&jobs, 7000), [News::Stopped(5)]);
    grant(&jobs, 7001, 5);
    assert_eq!((news(&jobs, 7001), term(&next)), (vec![News::Stopped(5)], None));
    grant(&jobs, 7002, 6);
    assert_eq!((news(&jobs, 7002), term(&next)), (vec![], Some(6)));
}

#[test]
fn a_lost_job_stays_until_its_work_has_stopped_or_the_work_timeout_has_passed() {
    for steps_down in [false, true] {
        let jobs = holding();
        let _other_loop = elected(&jobs, JOB, 0);
        jobs.update(millis(6000), JOB, None);
        assert_eq!((news(&jobs, 25_999), jobs.next_deadline()), (vec![], millis(26_000)));
        if steps_down {
            jobs.step_down(JOB, 5);
        }
        assert_eq!(news(&jobs, if steps_down { 25_999 } else { 26_000 }), [News::Stopped(5)]);
    }
}

#[test]
fn a_node_that_leaves_keeps_a_job_only_while_its_work_runs() {
    let jobs = holding();
    let (end, next) = (jobs.wait_deposed(JOB, 5), elected(&jobs, JOB, 5).expect("room"));
    jobs.leave(millis(100));
    assert_eq!((news(&jobs, 100), end.try_take()), (vec![], Some(Ok(()))));
    grant(&jobs, 9000, 5);
    assert_eq!((news(&jobs, 9000), jobs.current(JOB, millis(9000))), (vec![], None));
    assert!(jobs.is_stopping(millis(9000), &[]));
    assert!(!jobs.is_stopping(millis(9000), &[ThreadMark::current()]), "the work itself leaves");
    assert_eq!((news(&jobs, 9000), term(&next)), (vec![News::Unwanted, News::Stopped(5)], None));
}

#[test]
fn closing_ends_every_tenure_and_every_wait() {
    let jobs = holding();
    let (end, next) = (jobs.wait_deposed(JOB, 5), elected(&jobs, JOB, 5).expect("room"));
    jobs.fail(&Error::closed());
    assert_eq!((end.try_take(), next.try_take()), (Some(Ok(())), Some(Err(Error::closed()))));
    assert_eq!(elected(&jobs, JOB, 0).err(), Some(Error::closed()));
    assert_eq!(jobs.current(JOB, millis(1)), None);
}

#[test]
fn waiting_calls_and_remembered_jobs_are_limited() {
    let jobs = JobTracker::new(WORK_TIMEOUT);
    let all: Vec<_> = (0..limits::TENURE_WAITERS).map(|_| elected(&jobs, JOB, 0)).collect();
    assert_eq!(elected(&jobs, JOB, 0).err().map(|error| error.code()), Some(ErrorCode::Busy));
    drop(all);
    for number in 0..3 * REMEMBERED as u64 {
        drop(elected(&jobs, &format!("job-{number}"), 0));
        assert_eq!(news(&jobs, number * 100), []);
        assert!(news(&jobs, number * 100 + 50).contains(&News::Unwanted));
    }
    assert!(jobs.state.lock().jobs.len() <= REMEMBERED);
}

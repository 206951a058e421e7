use super::*;

const NOTHING: [&str; 0] = [];

const fn at(millis: u64) -> Time {
    Time(millis * 1000)
}

fn job() -> HoldKey {
    HoldKey::Job("mailer".into())
}

/// One hold with the default times: 1 s to stop after a loss, and a work timeout of 20 s.
struct Fixture {
    ctx: Context,
    holds: Holds,
    key: HoldKey,
}

impl Fixture {
    /// The application has worked under token 5 since time 0. The lease ends after 6 s.
    fn working(key: HoldKey) -> Self {
        let mut node = Self { ctx: Context::for_test(&[]), holds: Holds::default(), key };
        node.want(true);
        node.grant(0, 5, 6000);
        node.work(WorkState::Running);
        node.want(false);
        node
    }

    fn want(&mut self, is_wanted: bool) {
        self.holds.set_wanted(&self.key, is_wanted);
    }

    fn grant(&mut self, now: u64, token: u64, until: u64) {
        let lease = GrantedLease { token, until: at(until), quality: TermQuality::Durable };
        self.holds.on_lease(&mut self.ctx, at(now), &self.key, Some(lease));
    }

    fn work(&mut self, work: WorkState) {
        self.holds.set_work(&self.key, 5, work);
    }

    fn token(&self, now: u64) -> Option<u64> {
        self.holds.lease(at(now), &self.key).map(|lease| lease.token)
    }

    fn orders(&mut self, now: u64) -> Vec<&'static str> {
        if self.ctx.timers.pop_due(at(now)).is_some() {
            self.holds.mark_all_due();
        }
        let steps = std::iter::from_fn(|| self.holds.advance(&mut self.ctx, at(now)));
        let name = |order| match order {
            HoldAction::Withdraw(_) => "withdraw",
            HoldAction::ReleaseJob { .. } | HoldAction::Resign(_) => "release",
        };
        let mut orders: Vec<_> = steps.flat_map(|(_, orders)| orders).map(name).collect();
        orders.extend(self.holds.has_stopped().then_some("leave"));
        orders
    }
}

#[test]
fn a_voluntary_end_waits_for_the_work_and_warns_after_the_work_timeout() {
    for key in [HoldKey::Lead, job()] {
        for ending in ["release", "leave"] {
            for is_late in [false, true] {
                let mut node = Fixture::working(key.clone());
                match ending {
                    "release" => node.holds.release(&node.ctx, at(100), &key, 5),
                    _ => node.holds.shut_down(&node.ctx, at(100)),
                }
                assert_eq!(node.orders(100), NOTHING);
                node.grant(5000, 5, 60_000);
                assert_eq!(node.token(5000), None, "a renewal does not resume the tenure");
                assert_eq!(node.orders(20_099), NOTHING);
                let end = if is_late { 50_000 } else { 20_099 };
                assert!(!node.orders(end).contains(&"release"));
                assert_eq!(node.holds.has_overdue_work(), is_late);
                node.work(WorkState::Returned);
                assert_eq!(node.orders(end).last(), Some(&ending), "{key}");
                assert_eq!(
                    node.ctx.notices.len(),
                    usize::from(is_late),
                    "only late work is logged"
                );
            }
        }
    }
}

#[test]
fn an_expired_token_never_continues() {
    for key in [HoldKey::Lead, job()] {
        let mut node = Fixture::working(key);
        node.want(true);
        assert_eq!([node.token(5999), node.token(6000)], [Some(5), None]);
        node.grant(6001, 5, 12_000);
        assert_eq!(node.token(6001), None);
        assert_eq!(node.orders(6999), NOTHING);
        node.work(WorkState::Returned);
        assert_eq!(node.orders(7000), ["release"]);
        node.grant(7001, 6, 12_000);
        assert_eq!(node.token(7001), Some(6));
    }
}

#[test]
fn a_lost_job_stays_for_the_stop_time_unless_it_is_released() {
    let mut node = Fixture::working(job());
    node.work(WorkState::Returned);
    node.holds.release(&node.ctx, at(10), &job(), 4);
    assert_eq!(node.orders(6999), NOTHING);
    node.holds.release(&node.ctx, at(6999), &job(), 5);
    assert_eq!(node.orders(6999), ["withdraw", "release"]);
}

#[test]
fn a_job_that_expired_while_the_machine_slept_stays_until_its_work_has_returned() {
    let mut node = Fixture::working(job());
    assert_eq!([node.orders(3_600_000), node.orders(3_619_999)], [NOTHING; 2]);
    assert!(!node.holds.has_overdue_work(), "the work gets the whole work timeout");
    assert_eq!(node.orders(3_620_000), NOTHING);
    node.work(WorkState::Returned);
    assert_eq!(node.orders(3_620_000), ["release"]);
}

#[test]
fn a_node_asks_for_a_while_after_the_last_use() {
    for (key, millis) in [(HoldKey::Lead, 3000), (job(), 50)] {
        let mut node = Fixture::working(key);
        assert_eq!(node.orders(0), NOTHING);
        node.work(WorkState::NotStarted);
        assert_eq!([node.orders(100), node.orders(99 + millis)], [NOTHING, NOTHING]);
        assert_eq!(node.orders(100 + millis), ["withdraw"]);
    }
}

#[test]
fn no_tenure_begins_during_a_resignation() {
    let mut node = Fixture::working(HoldKey::Lead);
    node.holds.resign(at(10), Time::NEVER);
    node.grant(20, 6, 6000);
    assert_eq!(node.token(20), None);
    assert_eq!(node.orders(20), NOTHING);
    node.work(WorkState::Returned);
    assert_eq!(node.orders(30), ["release"]);
}

#[test]
fn remembered_jobs_are_limited() {
    let mut node = Fixture::working(HoldKey::Lead);
    for number in 0..2 * MAX_REMEMBERED_HOLDS as u64 {
        node.key = HoldKey::Job(format!("job-{number}").into());
        node.want(true);
        node.want(false);
        node.orders(number * 100);
    }
    assert!(node.holds.holds.len() <= MAX_REMEMBERED_HOLDS);
}

#[test]
fn the_margin_of_the_lead_is_left_for_stopping() {
    let mut node = Fixture::working(HoldKey::Lead);
    node.holds.lead_margin = Duration::from_millis(600);
    node.grant(5000, 5, 8000);
    assert_eq!([node.token(7399), node.token(7400)], [Some(5), None]);
    assert_eq!(node.orders(7999), NOTHING);
    assert_eq!(node.holds.lead_work_until(), Some(at(8000)));
}

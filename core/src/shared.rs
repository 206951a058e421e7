//! The state that the public API and the driver of one cluster share.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore};

use crate::api::config::Settings;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::event::{Event, GroupEvent};
use crate::api::label::Label;
use crate::api::lighthouses::ValidityRule;
use crate::api::node::Node;
use crate::api::receipt::Receipt;
use crate::api::rules::{check_meta, tags_text};
use crate::api::stats::Stats;
use crate::api::validity::Lease;
use crate::api::work::WorkReport;
use crate::callbacks::Callbacks;
use crate::claims::ClaimCalls;
use crate::clock::Clock;
use crate::events::{EventOptions, Events};
use crate::fork::Home;
use crate::group::Inboxes;
use crate::hub::Hub;
use crate::leadership::{JobTracker, LeadershipCallbacks, LeaseTracker};
use crate::limits;
use crate::log::{ClusterLog, is_logged, logged};
use crate::pending::{Pending, pending};
use crate::runtime::{
    Counters, Found, GroupConnections, MachineSockets, PeerAddresses, Search, Tasks,
};
use crate::sync::{Mutex, RwLock};
use crate::view::View;
use crate::waiters::{Deliveries, Readiness, Report, Waiters, Wanted};
use seafoam_proto::{Engine, GroupAction, LocalNode, Notice, Time, WorkNotice, WorkQuery};

/// A call of the engine. It is behind a pointer, so that the code around it is compiled once and not
/// for each closure. [`Shared::run`] calls it once.
type Input<'a> = &'a mut dyn FnMut(&mut Engine, Time);

/// Time for which a member continues after another process has taken its name.
const CONFLICT_GRACE: Duration = Duration::from_secs(5);
/// Time for which a node that has just joined stays open after its name turned out to be taken. It
/// sends nothing any more, but the program that started it can still subscribe and read the reason.
const REFUSAL_GRACE: Duration = Duration::from_millis(250);
/// Time for which `ready` names the node that refused this one. It refuses again within a second if
/// its table is still full, and reports that once a minute.
const REFUSAL_AGE: Duration = Duration::from_secs(70);

/// State of one cluster: the engine behind its lock, and copies of its state for readers.
///
/// Lock order: engine, settings, waiters, view, hub. The engine's lock is held for one input or
/// command at a time, which takes microseconds. No code of the program runs under any of these
/// locks, except the wake functions of subscriptions.
pub(crate) struct Shared {
    home: Home,
    clock: Clock,
    name: Arc<str>,
    /// The address that other members use. It changes if the host gets another address.
    pub(crate) address: Mutex<SocketAddr>,
    /// Port of addresses that are given without one.
    pub(crate) default_port: u16,
    pub(crate) engine: Mutex<Engine>,
    pub(crate) settings: RwLock<Settings>,
    pub(crate) view: RwLock<View>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) callbacks: Arc<Callbacks>,
    pub(crate) log: Arc<ClusterLog>,
    pub(crate) waiters: Waiters,
    pub(crate) claims: ClaimCalls,
    pub(crate) leases: LeaseTracker,
    pub(crate) jobs: JobTracker,
    pub(crate) leadership_callbacks: LeadershipCallbacks,
    pub(crate) machine: MachineSockets,
    pub(crate) counters: Counters,
    pub(crate) tasks: Tasks,
    /// Wakes the driver, because there is something to send or an earlier deadline.
    pub(crate) wake: Notify,
    /// Time until which the driver sleeps unless it is woken, in microseconds; 0 while it runs.
    /// Written under the engine's lock.
    pub(crate) sleeps_until: AtomicU64,
    /// Notified when the cluster must stop.
    pub(crate) stop: Notify,
    /// Notified when enough members know that this node leaves.
    pub(crate) left: Notify,
    /// Time until which this side of a partition is valid, in microseconds. Read without a lock.
    valid_until: AtomicU64,
    closed: AtomicBool,
    reason: Mutex<Option<Error>>,
    next_ticket: AtomicU64,
    /// Limits the number of host names that are looked up for calls of the program.
    pub(crate) lookups: Arc<Semaphore>,
    /// Addresses of peers, from this process and from earlier ones.
    pub(crate) peers: PeerAddresses,
    pub(crate) seeds: crate::runtime::Seeds,
    pub(crate) search: Search,
    pub(crate) groups: GroupConnections,
    pub(crate) inboxes: Inboxes,
}

/// The part of a [`crate::Cluster`] that its clones share. Dropping the last clone closes the
/// cluster, although the tasks of the cluster hold references to [`Shared`].
pub(crate) struct Handle(pub(crate) Arc<Shared>);

impl Deref for Handle {
    type Target = Arc<Shared>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.home.is_here() {
            self.shut(None);
        }
    }
}

/// Outputs of the engine that are delivered after its lock is released.
#[derive(Default)]
struct EngineOutput {
    changed: bool,
    /// Whether the driver has packets to send, or must wake up earlier than it planned.
    concerns_driver: bool,
    pongs: Vec<(u64, Option<f64>)>,
    sent: Vec<(u64, bool)>,
    claims: Vec<(u64, Result<bool>)>,
    reports: Vec<(u64, Result<Report>)>,
    work: Vec<(u64, WorkReport)>,
    receipts: Vec<(u64, Receipt)>,
    resigned: Vec<(u64, bool)>,
    /// Receipts of messages to members of groups.
    group_sent: Vec<(u64, Receipt)>,
    /// Answers of members of groups, and whether each is the last one.
    answers: Vec<(u64, Option<GroupEvent>, bool)>,
    group_actions: Vec<GroupAction>,
    /// Whether a lease was renewed after it had been reported as expired.
    late: bool,
    left: bool,
    /// The process that keeps this node's name, and the time until this cluster closes.
    name_taken: Option<(SocketAddr, Duration)>,
    lighthouses: Option<Vec<String>>,
}

impl Shared {
    pub(crate) fn new(
        settings: Settings,
        me: LocalNode,
        default_port: u16,
        tasks: Tasks,
        disk: &crate::runtime::Disk,
        attempt: &crate::prepared::Attempt,
    ) -> Self {
        let wall_millis = crate::runtime::wall_millis();
        let entropy = Box::new(crate::runtime::System);
        let mut engine =
            Engine::with_entropy(Time::ZERO, wall_millis, &settings, me.clone(), entropy);
        engine.set_about(&crate::about::of_this_process(&settings, wall_millis));
        if let Some(claims) = &disk.claims {
            engine.restore_claims(Time::ZERO, claims);
        }
        engine.restore_list(disk.exists, disk.list.as_ref());
        engine.restore_terms(Time::ZERO, disk.kept);
        let shared = Self {
            home: Home::here(),
            clock: Clock::start(),
            leases: LeaseTracker::default(),
            jobs: JobTracker::default(),
            leadership_callbacks: LeadershipCallbacks::default(),
            name: me.name,
            address: Mutex::new(me.address),
            default_port,
            engine: Mutex::new(engine),
            settings: RwLock::new(settings),
            view: RwLock::default(),
            hub: attempt.hub(),
            callbacks: attempt.callbacks(),
            log: attempt.log(),
            waiters: Waiters::default(),
            claims: ClaimCalls::default(),
            machine: MachineSockets::default(),
            counters: Counters::default(),
            tasks,
            wake: Notify::new(),
            sleeps_until: AtomicU64::new(0),
            stop: Notify::new(),
            left: Notify::new(),
            valid_until: AtomicU64::new(0),
            closed: AtomicBool::new(false),
            reason: Mutex::default(),
            next_ticket: AtomicU64::new(0),
            lookups: Arc::new(Semaphore::new(limits::LOOKUPS)),
            peers: PeerAddresses::default(),
            seeds: crate::runtime::Seeds::default(),
            search: Search::default(),
            groups: GroupConnections::default(),
            inboxes: Inboxes::default(),
        };
        shared.feed(|_, _| ()); // publishes what the engine reports before its first input
        attempt.succeed(&shared);
        shared
    }

    /// Fails with `forked` in a forked child process, and with `closed` after the cluster has
    /// closed.
    pub(crate) fn check(&self) -> Result<()> {
        self.home.check()?;
        if !self.closed.load(Ordering::Acquire) {
            return Ok(());
        }
        Err(match &*self.reason.lock() {
            None => Error::closed(),
            Some(reason) => Error::new(
                ErrorCode::Closed,
                format!("the cluster closed itself ({reason}): start a new one to continue"),
            ),
        })
    }

    /// Returns the reason if the cluster closed itself.
    pub(crate) fn reason(&self) -> Option<Error> {
        self.reason.lock().clone()
    }

    /// Fails with `forked` in a forked child process.
    pub(crate) fn check_home(&self) -> Result<()> {
        self.home.check()
    }

    pub(crate) fn now(&self) -> Time {
        self.clock.now()
    }

    /// Returns the local node. This works after `close` until everything is released, because
    /// callbacks run until then.
    pub(crate) fn local_node(&self) -> Result<Option<Arc<Node>>> {
        self.home.check()?;
        if self.waiters.is_released() {
            self.check()?;
        }
        Ok(self.view.read().find(&self.name, self.now()))
    }

    pub(crate) fn local_name(&self) -> Arc<str> {
        Arc::clone(&self.name)
    }

    /// Returns the address that other members use.
    pub(crate) fn advertised(&self) -> SocketAddr {
        *self.address.lock()
    }

    /// Runs a command of the program on the engine, publishes its results and wakes the driver to
    /// send packets. When this function returns, the caller sees the effects of its command.
    pub(crate) fn with_engine<T>(
        &self,
        command: impl FnOnce(&mut Engine, Time) -> Result<T>,
    ) -> Result<T> {
        self.check()?;
        let outcome = self.marked_turn(command);
        self.wake.notify_one();
        outcome.unwrap_or_else(|| Err(defect()))
    }

    /// Runs a command about messages of a group, as [`with_engine`](Self::with_engine) does. The
    /// tasks of the group's connections send them, so the driver is woken only for what it has to do.
    pub(crate) fn with_group<T>(
        &self,
        command: impl FnOnce(&mut Engine, Time) -> Result<T>,
    ) -> Result<T> {
        self.check()?;
        self.marked_turn(command).unwrap_or_else(|| Err(defect()))
    }

    /// Passes an input to the engine and wakes the driver. Returns `None` if the engine panicked.
    pub(crate) fn feed<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> Option<T> {
        let outcome = self.marked_turn(input);
        self.wake.notify_one();
        outcome
    }

    /// Passes an input to the engine, whose log lines then belong to this cluster.
    fn marked_turn<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> Option<T> {
        self.once(input, Self::run_marked)
    }

    /// Lets `run` pass an input to the engine, and returns the result of the input if `run` returns
    /// true.
    fn once<T>(
        &self,
        input: impl FnOnce(&mut Engine, Time) -> T,
        run: fn(&Self, Input<'_>) -> bool,
    ) -> Option<T> {
        let (mut input, mut outcome) = (Some(input), None);
        let is_done = run(self, &mut |engine, now| {
            outcome = input.take().map(|input| input(engine, now));
        });
        outcome.filter(|_| is_done)
    }

    /// Passes an input to the engine, as [`feed`](Self::feed) does, but wakes the driver only if it
    /// sleeps too long for what the engine wants to do next. The driver itself uses it.
    ///
    /// The clock is read under the lock, so that the engine's time never goes back. If the engine
    /// panics, the cluster closes and the panic ends here.
    pub(crate) fn turn<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> Option<T> {
        self.once(input, Self::run)
    }

    fn run_marked(&self, input: Input<'_>) -> bool {
        self.log.mark(|| self.run(input))
    }

    /// Runs an input of [`turn`](Self::turn). Returns whether the engine did not panic.
    fn run(&self, input: Input<'_>) -> bool {
        let guarded = catch_unwind(AssertUnwindSafe(|| {
            let mut engine = self.engine.lock();
            engine.set_tracing(is_logged(crate::LogLevel::Trace));
            input(&mut engine, self.now());
            let mut output = self.publish(&mut engine);
            self.search.set_exchanging(engine.awaits_seed());
            output.claims.extend(std::iter::from_fn(|| engine.poll_claim()));
            if engine.has_claim_write() {
                self.claims.changed.notify_one();
            }
            if engine.take_machine_change() {
                self.machine.wake.notify_one();
            }
            let sleeps_until = Time(self.sleeps_until.load(Ordering::Relaxed));
            output.concerns_driver =
                engine.has_transmits() || engine.next_deadline() < sleeps_until;
            if let Some(lighthouses) = output.lighthouses.take() {
                // Still under the engine's lock, so that an older list cannot replace a newer one.
                self.store_lighthouses(lighthouses);
            }
            output
        }));
        let Ok(output) = guarded else {
            self.shut(Some(defect()));
            return false;
        };
        if output.concerns_driver {
            self.wake.notify_one();
        }
        self.deliver(output);
        true
    }

    /// Updates the view and the subscriptions to the state of the engine, and returns its other
    /// outputs.
    ///
    /// The view stays locked while events are published, so that a subscription with `initial`
    /// neither misses an event nor receives one twice.
    fn publish(&self, engine: &mut Engine) -> EngineOutput {
        self.valid_until.store(engine.valid_until().0, Ordering::Release);
        let mut output = EngineOutput::default();
        output.group_actions.extend(std::iter::from_fn(|| engine.poll_group_action()));
        while let Some(notice) = engine.poll_work_notice() {
            self.apply_work_notice(notice, &mut output);
        }
        let mut change = engine.poll_change();
        let mut notice = engine.poll_notice();
        if change.is_none() && notice.is_none() {
            return output;
        }
        let mut view = self.view.write();
        while let Some(next) = change {
            view.apply(next);
            output.changed = true;
            change = engine.poll_change();
        }
        let mut events = Vec::new();
        while let Some(next) = notice {
            if let Some(event) = self.apply_notice(next, &mut output) {
                output.changed |= view.note(&event);
                events.push(event);
            }
            notice = engine.poll_notice();
        }
        view.refusal = engine.refusal();
        if output.changed {
            self.inboxes.count_members(|group| engine.group_others(group));
        }
        if !events.is_empty() {
            crate::log::log_statuses(&self.name, &events, || view.healthy_count());
            self.hub.publish(events);
        }
        output
    }

    fn apply_work_notice(&self, notice: WorkNotice, output: &mut EngineOutput) {
        match notice {
            WorkNotice::Report { ticket, report } => output.work.push((ticket, *report)),
            WorkNotice::GroupProbe { group } => self.inboxes.probe(group),
            WorkNotice::JobLease { job, lease } => {
                self.jobs.update(self.now(), &job, lease);
                output.changed = true;
            }
        }
    }

    /// Applies a notice of the engine, or adds it to `output`. Returns it if it is an event of the cluster.
    fn apply_notice(&self, notice: Notice, output: &mut EngineOutput) -> Option<Event> {
        match notice {
            Notice::Event(event) => return Some(event),
            Notice::Pong { ticket, millis } => output.pongs.push((ticket, millis)),
            Notice::Sent { ticket, acknowledged } => output.sent.push((ticket, acknowledged)),
            Notice::Keys { ticket, outcome } => output.reports.push((ticket, outcome)),
            Notice::Receipt { ticket, index, confirmed, missing } => {
                let label = Label::new(self.advertised(), index);
                output.receipts.push((ticket, Receipt { label, confirmed, missing }));
            }
            Notice::Group { group, event } => {
                output.changed |= matches!(event, GroupEvent::Member { .. });
                self.inboxes.publish(group, event);
            }
            Notice::GroupCurrent { group } => {
                self.inboxes.note_current(group);
                output.changed = true;
            }
            Notice::GroupSent { ticket, number, confirmed, missing } => {
                let label = Label::new(self.advertised(), number);
                output.group_sent.push((ticket, Receipt { label, confirmed, missing }));
            }
            Notice::GroupAnswer { ticket, event, is_last } => {
                output.answers.push((ticket, event, is_last));
            }
            Notice::Lease(lease) => {
                output.late |= !self.leases.update(lease);
                output.changed = true;
            }
            Notice::Resigned { ticket, done } => output.resigned.push((ticket, done)),
            Notice::Left => output.left = true,
            Notice::Lighthouses { lighthouses } => output.lighthouses = Some(lighthouses),
            Notice::NameTaken { other, at_once } => {
                let grace = if at_once { REFUSAL_GRACE } else { CONFLICT_GRACE };
                output.name_taken = Some((other, grace));
            }
            Notice::Log(level, text) if is_logged(level) => crate::log::write(level, text),
            Notice::Log(..) => {}
        }
        None
    }

    /// Delivers results to waiting calls. Must run without the engine's lock.
    fn deliver(&self, output: EngineOutput) {
        for (ticket, millis) in output.pongs {
            self.waiters.pong(ticket, millis).deliver();
        }
        for (ticket, acknowledged) in output.sent {
            self.waiters.sent(ticket, acknowledged).deliver();
        }
        for (ticket, result) in output.claims {
            self.claims.complete(ticket, result);
        }
        for (ticket, outcome) in output.reports {
            self.waiters.report(ticket, outcome).deliver();
        }
        for (ticket, report) in output.work {
            self.waiters.work(ticket, Ok(report)).deliver();
        }
        for (ticket, receipt) in output.receipts {
            self.waiters.receipt(ticket, Ok(receipt)).deliver();
        }
        for (ticket, receipt) in output.group_sent {
            self.waiters.group_sent(ticket, receipt).deliver();
        }
        for (ticket, event, is_last) in output.answers {
            self.deliver_answer(ticket, event, is_last);
        }
        for action in output.group_actions {
            if self.groups.act(action) {
                self.wake.notify_one();
            }
        }
        for (ticket, done) in output.resigned {
            self.leases.resigned(ticket, done);
        }
        if output.late {
            self.resign_expired_lease();
        }
        if output.left {
            self.left.notify_one();
            self.waiters.left().deliver();
        }
        if let Some((other, grace)) = output.name_taken {
            self.waiters.schedule_close(self.now() + grace, &self.name, other);
        }
        if output.changed {
            self.check_waiters().deliver();
        }
    }

    /// Wakes calls that wait for a tenure, and returns the results of other waiting calls for the
    /// caller to deliver.
    pub(crate) fn check_waiters(&self) -> Deliveries {
        self.check_tenures();
        self.waiters.check(self.now(), || self.readiness(), || crate::runtime::explain_seeds(self))
    }

    /// Returns whether this side of a partition is valid. Reads the clock, because the engine's
    /// result expires.
    pub(crate) fn is_valid(&self) -> bool {
        self.check().is_ok() && self.now().0 < self.valid_until.load(Ordering::Acquire)
    }

    pub(crate) fn next_ticket(&self) -> u64 {
        self.next_ticket.fetch_add(1, Ordering::Relaxed)
    }

    /// Asks the members for their work.
    pub(crate) fn survey_work(&self, query: WorkQuery, timeout: Duration) -> Pending<WorkReport> {
        let (promise, pending) = pending();
        let ticket = self.next_ticket();
        self.waiters.add_work(ticket, promise).deliver();
        let asked = self.with_engine(|engine, now| engine.survey_work(now, ticket, query, timeout));
        if let Err(error) = asked {
            self.waiters.work(ticket, Err(error)).deliver();
        }
        pending
    }

    pub(crate) fn leave(&self, timeout: Duration) -> Pending<()> {
        if let Err(error) = self.check() {
            return Pending::ready(Err(error));
        }
        let (promise, pending) = pending();
        let (first, deliveries) = self.waiters.add_leave(promise, self.now(), timeout);
        deliveries.deliver();
        if first {
            self.feed(|engine, now| engine.leave_within(now, timeout));
        } else {
            self.wake.notify_one();
        }
        pending
    }

    pub(crate) fn close(&self) -> Pending<()> {
        if let Err(error) = self.home.check() {
            return Pending::ready(Err(error));
        }
        let inside = self.callbacks.is_own_thread() || self.leadership_callbacks.is_own_thread();
        if inside {
            self.callbacks.detach(); // the thread that runs them cannot wait for later calls
        }
        let (promise, pending) = pending();
        self.waiters.add_close(promise, inside).deliver();
        self.shut(None);
        pending
    }

    /// Closes the cluster: calls fail, and waiting calls and subscriptions wake up. The driver
    /// releases sockets and tasks later. If this is called again, the first reason applies.
    pub(crate) fn shut(&self, error: Option<Error>) {
        {
            let mut reason = self.reason.lock();
            if self.closed.load(Ordering::Acquire) {
                return;
            }
            reason.clone_from(&error);
            self.closed.store(true, Ordering::Release);
        }
        if let Some(error) = &error {
            self.log.mark(|| {
                logged!(Error, "{}: the cluster closes itself: {error}", self.name);
            });
        }
        self.stop.notify_one();
        let reason = error.clone().unwrap_or_else(Error::closed);
        self.leases.fail(&reason);
        self.claims.fail(&reason);
        self.jobs.fail(&reason);
        self.waiters.fail(&reason).deliver();
        self.inboxes.end(error.as_ref());
        self.hub.close(error);
    }

    pub(crate) fn broadcast(&self, bytes: &[u8]) -> Result<String> {
        let index = self.with_engine(|engine, now| engine.broadcast(now, bytes))?;
        Ok(format!("{}:{index}", self.advertised()))
    }

    pub(crate) fn broadcast_with_receipt(
        &self,
        bytes: &[u8],
        timeout: Duration,
    ) -> Pending<Receipt> {
        let (promise, pending) = pending();
        let ticket = self.next_ticket();
        self.waiters.add_receipt(ticket, promise).deliver();
        let timeout = timeout.min(limits::WAIT);
        let begun = self
            .with_engine(|engine, now| engine.broadcast_with_receipt(now, bytes, ticket, timeout));
        if let Err(error) = begun {
            self.waiters.receipt(ticket, Err(error)).deliver();
        }
        pending
    }

    pub(crate) fn subscribe(&self, options: &EventOptions) -> Result<Events> {
        self.check()?;
        let capacity = self.settings.read().event_capacity as usize;
        let view = self.view.read();
        let initial = if options.initial { view.initial(self.now()) } else { Vec::new() };
        self.hub.subscribe(options, capacity, initial)
    }

    /// Returns this node's lease at this instant, or `None` if it does not lead.
    pub(crate) fn lease(&self) -> Option<Lease> {
        let here = self.home.is_here() && !self.closed.load(Ordering::Acquire);
        here.then(|| self.leases.current(self.now())).flatten()
    }

    /// Runs a command that ends this node's lease. The result is delivered when the engine reports
    /// the ticket of the command.
    pub(crate) fn end_lease(
        &self,
        command: impl FnOnce(&mut Engine, Time, u64) -> Result<()>,
    ) -> Pending<()> {
        let (promise, pending) = pending();
        let ticket = self.next_ticket();
        self.leases.wait_resignation(ticket, promise);
        if let Err(error) = self.with_engine(|engine, now| command(engine, now, ticket)) {
            self.leases.complete_resignation(ticket, Err(error));
        }
        pending
    }

    pub(crate) fn stats(&self) -> Stats {
        let engine = self.engine.lock().stats();
        let own = Stats {
            events_lost: self.hub.lost(),
            log_lines_lost: crate::log::lost(),
            subscriptions: self.hub.count() as u64,
            ..Stats::default()
        };
        engine.plus(&own).plus(&self.counters.stats())
    }

    /// Changes one configuration key.
    pub(crate) fn set(&self, key: &str, value: &str) -> Result<()> {
        self.check()?;
        if key == "lighthouses" {
            let mut wanted = self.settings.read().clone();
            wanted.set_live(key, value)?;
            // The engine reports the new list when a majority has accepted it.
            return self
                .with_engine(|engine, now| engine.change_lighthouses(now, &wanted.lighthouses));
        }
        self.change_settings(key, value)?;
        let changed = self.apply_settings()?;
        if key == "log_level" {
            crate::log::set_log_level(changed.log_level);
        }
        Ok(())
    }

    /// Changes single tags of this node, or removes those without a value. The others stay, also
    /// those that another thread changes at the same time. Returns all tags.
    pub(crate) fn change_tags<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    ) -> Result<BTreeMap<String, String>> {
        self.check()?;
        {
            let mut settings = self.settings.write();
            let mut tags = settings.tags.clone();
            for (name, value) in changes {
                let pair = (name.to_owned(), value.unwrap_or_default().to_owned());
                tags_text(&BTreeMap::from([pair.clone()]))?; // names the pair if it is refused
                match value {
                    Some(_) => drop(tags.insert(pair.0, pair.1)),
                    None => drop(tags.remove(name)),
                }
            }
            let mut changed = settings.clone();
            changed.set_live("tags", &tags_text(&tags)?)?;
            check_meta(&changed, &changed.meta.0)?;
            *settings = changed;
        }
        self.apply_settings().map(|settings| settings.tags)
    }

    fn change_settings(&self, key: &str, value: &str) -> Result<()> {
        let mut settings = self.settings.write();
        let mut changed = settings.clone();
        changed.set_live(key, value)?;
        check_meta(&changed, &changed.meta.0)?;
        *settings = changed;
        Ok(())
    }

    /// Changes the metadata of this node.
    pub(crate) fn set_meta(&self, bytes: &[u8]) -> Result<()> {
        self.check()?;
        {
            let mut settings = self.settings.write();
            check_meta(&settings, bytes)?;
            settings.meta.0 = bytes.into();
        }
        self.apply_settings().map(drop)
    }

    /// Passes the settings and the metadata to the engine, as they are under its lock. If two calls
    /// change different keys at the same time, both changes reach it.
    fn apply_settings(&self) -> Result<Settings> {
        self.with_engine(|engine, now| {
            let settings = self.settings.read().clone();
            engine.apply_settings(now, &settings);
            engine.set_meta(now, &settings.meta.0);
            Ok(settings)
        })
    }

    /// Stores a new list of lighthouses that the cluster has accepted.
    fn store_lighthouses(&self, lighthouses: Vec<String>) {
        let mut settings = self.settings.write();
        settings.lighthouses = lighthouses;
        let entries = settings.lighthouse_entries();
        settings.is_lighthouse = entries.iter().any(|entry| *entry.name == *self.local_name());
    }

    /// Returns what `ready` compares with its conditions.
    fn readiness(&self) -> Readiness {
        let is_settled = self.is_settled();
        let view = self.view.read();
        let validity = Arc::clone(&view.validity);
        let (members, groups) = (view.healthy_count(), self.inboxes.members());
        let refusal = view.refusal.as_ref();
        let refusal = refusal.filter(|(at, _)| self.now().since(*at) < REFUSAL_AGE);
        let refusal = refusal.map(|(_, reason)| Arc::clone(reason));
        Readiness { members, groups, is_valid: self.is_valid(), validity, refusal, is_settled }
    }

    /// Returns whether the first search for other members has ended.
    fn is_settled(&self) -> bool {
        let (now, awaits_seeds) = (self.now(), self.search.awaits_seeds());
        let view = self.view.read();
        let Some(me) = view.find(&self.name, now) else { return false };
        let (age, generation) = (now.since(Time::ZERO), me.generation);
        let oldest =
            &|| view.healthy(now).iter().map(|it| it.generation).fold(generation, u64::min);
        let found = Found { age, generation, members: view.healthy_count(), oldest };
        self.search.is_over(awaits_seeds, &found)
    }

    /// Fails with `not_valid` if `is_valid` can never return true with this configuration.
    fn can_be_valid(&self) -> Result<()> {
        let settings = self.settings.read();
        let listed = !settings.lighthouses.is_empty();
        let text = match settings.rule() {
            _ if settings.fallback => "fallback is set",
            ValidityRule::Majority | ValidityRule::All | ValidityRule::Any if !listed => {
                "none are listed in lighthouses, and validity_rule is no number"
            }
            ValidityRule::Majority
            | ValidityRule::All
            | ValidityRule::Any
            | ValidityRule::Number(_) => return Ok(()),
        };
        let text = format!("this cluster can never be valid: {text}");
        Err(Error::new(ErrorCode::NotValid, text))
    }

    pub(crate) fn ready(&self, wanted: Wanted, timeout: Duration) -> Pending<()> {
        // If the cluster closed itself, return the reason, as a call that was waiting would.
        let open = self.check().map_err(|error| self.reason().unwrap_or(error));
        let possible = open.and_then(|()| match wanted.valid {
            true => self.can_be_valid(),
            false => Ok(()),
        });
        if let Err(error) = possible {
            return Pending::ready(Err(error));
        }
        let (promise, pending) = pending();
        let current = || self.readiness();
        self.waiters.add_ready(promise, wanted, self.now(), timeout, current).deliver();
        self.wake.notify_one();
        pending
    }
}

/// Returns the error for a panic that was caught. The panic hook of the program has already
/// reported its message.
pub(crate) fn defect() -> Error {
    Error::new(
        ErrorCode::Internal,
        "a defect in seafoam closed this cluster; the rest of the program is not affected",
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::api::error::ErrorCode;
    use crate::api::event::Event;
    use crate::{Cluster, Config, EventOptions};

    const LONG: Duration = Duration::from_secs(20);

    fn start() -> Cluster {
        let config = Config::new().without_env().listen_port(0_u16).multicast_enabled(false);
        Cluster::start(config).wait().expect("it starts")
    }

    /// The engine panics on the thread of the program, or on its own. A new cluster can start
    /// afterwards.
    #[test]
    fn a_panic_closes_the_cluster_and_wakes_all_waiting_calls() {
        for on_own_thread in [false, true] {
            let cluster = start();
            let events = cluster.events(EventOptions::default()).expect("a subscription");
            let waiting = cluster.ready(9, false, LONG);
            if on_own_thread {
                let shared = std::sync::Arc::clone(&cluster.shared);
                let task = async move {
                    let _: Option<()> = shared.feed(|_, _| panic!("intended"));
                };
                cluster.shared.tasks.spawn(Box::pin(task));
            } else {
                let outcome =
                    cluster.shared.with_engine(|_, _| -> crate::Result<()> { panic!("intended") });
                assert_eq!(outcome.map_err(|error| error.code()), Err(ErrorCode::Internal));
            }
            assert_eq!(waiting.wait().map_err(|error| error.code()), Err(ErrorCode::Internal));
            let end = std::iter::from_fn(|| events.next_timeout(LONG).ok().flatten()).last();
            let Some(Event::Closed { error: Some(error) }) = end.as_deref() else {
                panic!("{end:?}")
            };
            assert_eq!(error.code(), ErrorCode::Internal);
            assert_eq!(cluster.all_nodes().map_err(|error| error.code()), Err(ErrorCode::Closed));
            assert_eq!(cluster.close().wait(), Ok(()));
        }
        assert!(start().all_nodes().is_ok());
    }

    #[test]
    fn a_wake_function_that_panics_does_not_affect_others() {
        let cluster = start();
        let (bad, good) = (EventOptions::default(), EventOptions::default());
        let bad = cluster.events(bad).expect("a subscription");
        let good = cluster.events(good).expect("a subscription");
        bad.set_wake(Some(Box::new(|| panic!("intended"))));
        let waiting = cluster.ready(9, false, LONG);
        waiting.set_wake(Box::new(|| panic!("intended")));
        assert_eq!(cluster.close().wait(), Ok(()));
        let end = good.next_timeout(LONG).expect("an end").expect("an end");
        assert_eq!(*end, Event::Closed { error: None });
    }
}

//! The state that the public API and the tasks of one cluster share.
//!
//! This module does not import the runtime or the facade. They are built on top of it.

mod backlog;
mod batching;
pub(crate) mod buffers;
pub(crate) mod calls;
pub(crate) mod cancellation;
mod closing;
pub(crate) mod connections;
mod counters;
pub(crate) mod dispatch;
mod expiry;
mod flush;
pub(crate) mod holders;
pub(crate) mod holds;
mod inboxes;
mod leaving;
mod loss;
pub(crate) mod machine;
mod outbox;
pub(crate) mod outgoing;
mod output;
mod peers;
pub(crate) mod pending;
pub(crate) mod room;
mod search;
pub(crate) mod seeds;
mod sending;
mod settings;
pub(crate) mod stop_signal;
pub(crate) mod waiters;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use seafoam_proto::secure::KeyList;
use seafoam_proto::unstable::{FramePath, GroupCall, GroupMessage, HoldKey};
use seafoam_proto::{Engine, LocalNode, Time};
use tokio::sync::{Notify, Semaphore};

use crate::api::lighthouses::ValidityRule;
use crate::certificates::Certificates;
use crate::events::callbacks::Callbacks;
use crate::events::hub::Hub;
use crate::events::{EventOptions, Events};
use crate::log::{ClusterLog, LogLimiter, is_logged};
use crate::membership::view::View;
use crate::shared::pending::{Pending, Promise, pending};
use crate::sync::{Mutex, RwLock};
use crate::system::clock::Clock;
use crate::system::executor::Tasks;
use crate::system::fork::Home;
use crate::{Error, EventKinds, Node, Receipt, Result, Settings, Stats, limits};
use backlog::Backlog;
use batching::Batching;
use calls::{Call, Calls, Reply};
use closing::Closing;
use connections::GroupConnections;
use counters::Counters;
use holds::{HoldCalls, Waiter};
use inboxes::Inboxes;
use leaving::Leaving;
use machine::Machine;
use outbox::{Burst, Outbox};
use outgoing::Outgoing;
use peers::PeerAddresses;
use search::Search;
use seeds::Seeds;
use waiters::{Deliveries, Met, Readiness, Waiters, Wanted};

/// A call of the engine. It is behind a pointer, so that the code around it is compiled once and not
/// for each closure. `Shared::run` calls it once.
type Input<'a> = &'a mut dyn FnMut(&mut Engine, Time);

/// Time for which `ready` names the node that refused this one. It refuses again within a second if
/// its table is still full, and reports that once a minute.
const REFUSAL_AGE: Duration = Duration::from_secs(70);

/// State of one cluster: the engine behind its lock, and copies of its state for readers.
///
/// Lock order: engine, backlog, outbox, settings, waiters, view, hub. The engine's lock is held for one input or
/// command at a time, which takes microseconds. No code of the application runs under any of these
/// locks, except the wake functions of subscriptions.
pub(crate) struct Shared {
    /// The process that has started the cluster, by which a forked child is detected.
    home: Home,
    clock: Clock,
    pub(crate) name: Arc<str>,
    /// The address that other members use. It changes if the host gets another address.
    pub(crate) address: Mutex<SocketAddr>,
    /// Port of addresses that are given without one.
    pub(crate) default_port: u16,
    pub(crate) engine: Mutex<Engine>,
    /// Without `keys` and `advertise_address`, see `settings.rs`.
    pub(crate) settings: RwLock<Settings>,
    pub(crate) view: RwLock<View>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) callbacks: Arc<Callbacks>,
    pub(crate) log: Arc<ClusterLog>,
    pub(crate) waiters: Waiters,
    pub(crate) calls: Calls,
    /// Notified when the engine has claims to write to disk.
    pub(crate) claims_changed: Notify,
    /// Notified when the engine has a request for the arbiter.
    pub(crate) store_requested: Notify,
    /// The arbiter's store. Its task owns it, so that its connections close with the cluster.
    pub(crate) store: OnceLock<Weak<dyn seafoam_stores::Store>>,
    /// Set before the first task runs, if the node has a certificate.
    pub(crate) certificates: OnceLock<Arc<Certificates>>,
    /// For the connections that fail because of certificates.
    pub(crate) rejections: LogLimiter,
    pub(crate) holds: Mutex<HoldCalls>,
    pub(crate) leaving: Leaving,
    pub(crate) machine: Machine,
    pub(crate) counters: Counters,
    pub(crate) tasks: Tasks,
    /// Wakes the driver, because there is something to send or an earlier deadline.
    pub(crate) wake: Arc<Notify>,
    /// Time until which the driver sleeps unless it is woken, in microseconds; 0 while it runs.
    /// Written under the engine's lock.
    pub(crate) sleeps_until: AtomicU64,
    /// Time until which this node has a quorum, in microseconds. Read without a lock.
    valid_until: AtomicU64,
    /// A copy of [`Engine::is_name_contested`]. Written under the engine's lock.
    is_name_contested: AtomicBool,
    /// The time from which a queued request may have expired, in microseconds. Written under the engine's lock.
    next_expiry: Arc<AtomicU64>,
    pub(crate) closing: Closing,
    /// Limits the number of host names that are looked up for calls of the application.
    pub(crate) lookups: Arc<Semaphore>,
    /// Addresses of peers, from this process and from earlier ones.
    pub(crate) peers: PeerAddresses,
    pub(crate) seeds: Seeds,
    pub(crate) search: Search,
    pub(crate) groups: GroupConnections,
    pub(crate) inboxes: Inboxes,
    pub(crate) backlog: Backlog,
    pub(crate) outbox: Outbox,
    pub(crate) batching: Batching,
}

/// The subscriptions, the callbacks and the log of a cluster. They exist before the cluster starts.
#[derive(Clone)]
pub(crate) struct Outlets {
    pub(crate) hub: Arc<Hub>,
    pub(crate) callbacks: Arc<Callbacks>,
    pub(crate) log: Arc<ClusterLog>,
}

impl Shared {
    /// `engine` was created from `settings` and `me` at [`Time::ZERO`], which is now.
    pub(crate) fn new(
        engine: Engine,
        mut settings: Settings,
        me: LocalNode,
        default_port: u16,
        tasks: Tasks,
        Outlets { hub, callbacks, log }: Outlets,
    ) -> Self {
        // These two have other owners, see `settings.rs`.
        (settings.keys, settings.advertise_address) = (KeyList::default(), None);
        let calls = Calls::default();
        let shared = Self {
            home: Home::here(),
            clock: Clock::start(),
            holds: Mutex::default(),
            leaving: Leaving::default(),
            name: me.name,
            address: Mutex::new(me.address),
            default_port,
            engine: Mutex::new(engine),
            settings: RwLock::new(settings),
            view: RwLock::default(),
            hub,
            callbacks,
            log,
            waiters: Waiters::default(),
            wake: Arc::clone(&calls.cancellations.wake),
            calls,
            claims_changed: Notify::new(),
            store_requested: Notify::new(),
            store: OnceLock::new(),
            certificates: OnceLock::new(),
            rejections: LogLimiter::default(),
            machine: Machine::default(),
            counters: Counters::default(),
            tasks,
            sleeps_until: AtomicU64::new(0),
            valid_until: AtomicU64::new(0),
            is_name_contested: AtomicBool::new(false),
            next_expiry: Arc::default(),
            closing: Closing::default(),
            lookups: Arc::new(Semaphore::new(limits::LOOKUPS)),
            peers: PeerAddresses::default(),
            seeds: Seeds::default(),
            search: Search::default(),
            groups: GroupConnections::default(),
            inboxes: Inboxes::default(),
            backlog: Backlog::default(),
            outbox: Outbox::default(),
            batching: Batching::default(),
        };
        // This publishes what the engine reports before its first input.
        shared.feed(|_, _| ());
        let capacity = shared.settings.read().event_capacity as usize;
        let initial = shared.view.read().initial(shared.now());
        shared.hub.begin(capacity, &initial);
        shared.callbacks.begin(&|feed, kinds| shared.insert_initial(feed, kinds));
        shared
    }

    /// Fails with `forked` in a forked child process.
    pub(crate) fn check_not_forked(&self) -> Result<()> {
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

    /// Returns the addresses of the healthy members, including this node.
    pub(crate) fn healthy_addresses(&self) -> BTreeSet<SocketAddr> {
        let view = self.view.read();
        let healthy = view.nodes().filter(|node| node.is_healthy());
        healthy.filter_map(|node| Some(SocketAddr::new(node.ip?, node.port))).collect()
    }

    /// Runs a command of the application, as [`feed`](Self::feed) does. Fails if the cluster is closed.
    pub(crate) fn with_engine<T>(
        &self,
        command: impl FnOnce(&mut Engine, Time) -> Result<T>,
    ) -> Result<T> {
        self.check()?;
        self.feed(command).unwrap_or_else(|| Err(defect()))
    }

    /// Runs a command that reports the end of work. It also works while a closed cluster stays for that work.
    pub(crate) fn with_kept_engine<T>(
        &self,
        command: impl FnOnce(&mut Engine, Time) -> T,
    ) -> Result<T> {
        self.check_engine()?;
        self.feed(command).ok_or_else(defect)
    }

    /// Reads the engine, which then has no outputs to poll. Fails if the cluster is closed.
    pub(crate) fn read_engine<T>(
        &self,
        read: impl FnOnce(&Engine, Time) -> Result<T>,
    ) -> Result<T> {
        self.check()?;
        read(&self.engine.lock(), self.now())
    }

    /// Passes an input to the engine, publishes its effects, and wakes the driver if it has something
    /// to do. When this function returns, the caller sees the effects of the input.
    ///
    /// If the engine panics, the cluster closes and this function returns `None`.
    pub(crate) fn feed<T>(&self, input: impl FnOnce(&mut Engine, Time) -> T) -> Option<T> {
        // The options turn the `FnOnce` into the `FnMut` that `run` takes.
        let (mut input, mut outcome) = (Some(input), None);
        let is_done =
            self.run(&mut |engine, now| outcome = input.take().map(|input| input(engine, now)));
        outcome.filter(|_| is_done)
    }

    /// The part of [`feed`](Self::feed) that is not generic. Returns false if the engine panicked.
    fn run(&self, input: Input<'_>) -> bool {
        let locked = AssertUnwindSafe(|| {
            let cancelled = self.calls.remove_cancelled();
            let mut engine = self.engine.lock();
            engine.set_tracing(is_logged(crate::LogLevel::Trace));
            // The clock is read under the lock, so that the engine's time never goes back.
            let now = self.now();
            // Earlier calls take effect first: the messages of the outbox, and then the
            // cancellations.
            let rejection = self.empty_outbox(&mut engine, now);
            cancelled.into_iter().for_each(|ticket| engine.cancel_call(now, ticket));
            input(&mut engine, now);
            self.take_output(&mut engine, now, rejection)
        });
        self.log.mark(|| {
            let output = catch_unwind(locked).map_err(|_| self.shut(Some(defect())));
            output.map(|output| self.deliver(output)).is_ok()
        })
    }

    /// Passes an input that only moves frames to the engine. This costs a fraction of
    /// [`feed`](Self::feed), because it polls only the actions of groups.
    pub(crate) fn feed_frames<T>(&self, input: impl FnOnce(&mut FramePath<'_>) -> T) -> Option<T> {
        let (mut input, mut outcome) = (Some(input), None);
        let is_done = self.run_frames(&mut |path| outcome = input.take().map(|input| input(path)));
        outcome.filter(|_| is_done)
    }

    /// The part of [`feed_frames`](Self::feed_frames) that is not generic. Returns false if the
    /// engine panicked.
    fn run_frames(&self, input: &mut dyn FnMut(&mut FramePath<'_>)) -> bool {
        let run = AssertUnwindSafe(|| {
            let mut engine = self.engine.lock();
            let now = self.now();
            FramePath::run(&mut engine, now, input);
            let actions: Vec<_> = std::iter::from_fn(|| engine.poll_group_action()).collect();
            let mut wakes_driver = self.sleeps_too_long(&engine, now);
            drop(engine);
            for action in actions {
                wakes_driver |= self.groups.act(action);
            }
            if wakes_driver {
                self.wake.notify_one();
            }
        });
        catch_unwind(run).map_err(|_| self.shut(Some(defect()))).is_ok()
    }

    /// Runs a command whose outcome the engine reports later, with the ticket that `command` gets.
    pub(crate) fn call<T>(
        &self,
        kind: impl FnOnce(Promise<T>) -> Call,
        command: impl FnOnce(&mut Engine, Time, u64) -> Result<()>,
    ) -> Pending<T> {
        if let Err(forked) = self.home.check() {
            return Pending::ready(Err(forked));
        }
        let (promise, pending) = pending();
        let call = kind(promise);
        let is_request = call.is_request();
        let ticket = self.calls.add(call);
        if let Err(error) = self.with_engine(|engine, now| command(engine, now, ticket)) {
            self.calls.complete(ticket, Reply::Failed(error));
        }
        let canceller = self.calls.canceller(ticket);
        pending.cancel_on_drop(if is_request { canceller.urgent() } else { canceller })
    }

    /// Publishes a message to all members of a group, through the [`Outbox`] during a burst. Returns `None` if the
    /// message is too long for that.
    pub(crate) fn publish_short(&self, group: u64, bytes: &[u8]) -> Option<Pending<Receipt>> {
        if bytes.len() > limits::OUTBOX_MESSAGE_BYTES || self.check().is_err() {
            return None;
        }
        // The outbox has not taken the message, so it goes to the engine directly.
        let send_directly = |payload| {
            self.call(Call::Receipt, |engine, now, ticket| {
                let payloads = [payload];
                let outgoing = Outgoing::InGroup(group, GroupMessage::batch(None, &payloads)?);
                self.submit(engine, now, outgoing, Some(ticket), None)?;
                // The outbox would overtake the backlog.
                let may_open = self.batching.is_burst(now) && !self.backlog.is_open();
                if may_open && engine.group_others(group) > 0 {
                    self.outbox.open(group);
                }
                Ok(())
            })
        };
        Some(self.outbox.add(group, bytes.into(), &self.wake).unwrap_or_else(send_directly))
    }

    /// Fails if this node has no peers. `what` names the call.
    pub(crate) fn check_peers(&self, what: &str) -> Result<()> {
        self.check()?;
        if self.settings.read().peers_enabled {
            return Ok(());
        }
        let text = format!(
            "{what} needs other members, but this node has peers_enabled = false (SEAFOAM_PEERS_ENABLED): only leaders, \
             jobs, tasks, locks and claims work without them"
        );
        Err(Error::not_available(text))
    }

    /// Passes the messages of the outbox to the engine. Returns the reply to them if it refuses them.
    fn empty_outbox(&self, engine: &mut Engine, now: Time) -> Option<(u64, Reply)> {
        let Burst { group, payloads, promises } = self.outbox.take()?;
        let ticket = self.calls.add(Call::Receipts(promises));
        let call = Some(GroupCall { ticket, timeout: None });
        let sent = GroupMessage::batch(None, &payloads)
            .and_then(|messages| engine.send_in_group(now, group, &messages, call));
        Some((ticket, Reply::Failed(sent.err()?)))
    }

    /// Wakes the calls that wait for a hold. Returns the results of `ready` and `leave` that are
    /// due, for the caller to deliver.
    pub(crate) fn check_waiters(&self) -> Deliveries {
        self.continue_leaving();
        self.check_holds();
        let has_arbiter = self.settings.read().arbiter.is_some();
        let explain = || self.explain_missing_members(has_arbiter);
        let mut met = Vec::new();
        let deliveries = self.waiters.check(self.now(), || self.readiness(), explain, &mut met);
        self.become_ready(met);
        deliveries
    }

    /// Returns the explanation for a `ready` that has found too few members.
    fn explain_missing_members(&self, has_arbiter: bool) -> String {
        if self.lacks_cluster() || self.is_name_contested() {
            return self.explain_search();
        }
        // A wait for the name takes precedence over the arbiter, and `explain_seeds` reports it.
        if has_arbiter && self.name_wait().is_none() {
            return "the arbiter lists no other member that responds, or has failed".to_owned();
        }
        self.explain_seeds()
    }

    /// Passes the calls of `ready` whose conditions are met to the engine. Must run without locks.
    fn become_ready(&self, met: Vec<Met>) {
        for Met { promise, group, deadline, counts_others } in met {
            // The application has said which cluster it needs, and expects to send immediately.
            if counts_others {
                self.end_search();
            }
            let ticket = self.calls.add(Call::Change(promise));
            self.feed(|engine, now| engine.become_ready(now, group, ticket, deadline.since(now)));
        }
    }

    /// Adds a call that waits for a change of a hold.
    pub(crate) fn await_hold<T>(
        &self,
        key: &HoldKey,
        waiter: impl FnOnce(Promise<T>) -> Waiter,
    ) -> Pending<T> {
        if let Err(forked) = self.check_not_forked() {
            return Pending::ready(Err(forked));
        }
        let (promise, pending) = pending();
        self.feed(|engine, now| self.holds.lock().add(engine, now, key, waiter(promise)));
        pending
    }

    /// Reports to the engine what the application's threads have done without calling it. Must run
    /// without locks.
    pub(crate) fn check_holds(&self) {
        let is_stale = self.holds.lock().needs_settling(self.now());
        if is_stale {
            self.feed(|_, _| ());
        }
    }

    /// Returns whether this node has a quorum. Reads the clock, because the engine's
    /// result expires.
    pub(crate) fn is_valid(&self) -> bool {
        self.check().is_ok() && self.now().0 < self.valid_until.load(Ordering::Acquire)
    }

    /// Queues a broadcast, and returns its label.
    pub(crate) fn broadcast(&self, bytes: &[u8]) -> Result<String> {
        let index = self.with_engine(|engine, now| {
            let index = self.backlog.next_broadcast_index(engine);
            self.submit(engine, now, Outgoing::Broadcast(bytes.into()), None, None).map(|()| index)
        })?;
        Ok(format!("{}:{index}", self.advertised()))
    }

    pub(crate) fn broadcast_with_receipt(
        &self,
        bytes: &[u8],
        timeout: Duration,
    ) -> Pending<Receipt> {
        self.send_call(Call::Receipt, Outgoing::Broadcast(bytes.into()), Some(timeout))
    }

    pub(crate) fn subscribe(&self, options: &EventOptions) -> Result<Events> {
        self.check()?;
        let capacity = self.settings.read().event_capacity as usize;
        // The view stays locked until the subscription exists, so that no event is missed or
        // delivered twice.
        let view = self.view.read();
        let initial = if options.initial { view.initial(self.now()) } else { Vec::new() };
        self.hub.subscribe(options, capacity, initial)
    }

    /// Implements [`InsertInitial`](crate::events::callbacks::InsertInitial).
    pub(crate) fn insert_initial(&self, feed: &Events, kinds: EventKinds) -> (usize, usize) {
        // No event is published while the view is locked.
        let (view, mut events) = (self.view.read(), Vec::new());
        let earlier = feed.drain(&mut events, usize::MAX).unwrap_or(0);
        let present = view.initial(self.now()).into_iter();
        events.extend(present.filter(|event| kinds.contains(event.kind())).map(Arc::new));
        let initial = events.len() - earlier;
        feed.queue.unread(events.into_iter());
        feed.add_kinds(kinds);
        (earlier, initial)
    }

    pub(crate) fn stats(&self) -> Stats {
        if self.outbox.is_open() {
            self.feed(|_, _| ()); // the engine counts the messages when it takes them
        }
        let mut stats = self.engine.lock().stats();
        stats.events_lost = self.hub.lost();
        stats.log_lines_lost = crate::log::lost();
        stats.subscriptions = self.hub.count() as u64;
        self.counters.add_to(&mut stats);
        if let Some(certificates) = self.certificates.get() {
            certificates.add_to(&mut stats);
        }
        stats
    }

    /// Returns what `ready` compares with its conditions.
    fn readiness(&self) -> Readiness {
        let (has_waited, lacks_cluster) = (self.has_waited_for_members(), self.lacks_cluster());
        let own_address = lacks_cluster.then(|| self.advertised().to_string());
        let view = self.view.read();
        let knows_only_own_address =
            own_address.is_some_and(|own| view.nodes().all(|node| *node.address == own));
        let validity = Arc::clone(&view.validity);
        let (members, groups) = (view.healthy_count(), self.inboxes.members());
        let recent = view.refusal.as_ref().filter(|(at, _)| self.now().since(*at) < REFUSAL_AGE);
        let refusal = recent.map(|(_, reason)| Arc::clone(reason));
        let is_valid = self.is_valid();
        let is_name_contested = self.is_name_contested();
        Readiness {
            members,
            groups,
            is_valid,
            validity,
            refusal,
            has_waited,
            lacks_cluster,
            knows_only_own_address,
            is_name_contested,
        }
    }

    /// Returns whether the first search has not ended. A node that waits for its name has found its cluster, and a
    /// rollout may wait for its `ready` before it frees that name.
    fn lacks_cluster(&self) -> bool {
        !self.search.has_ended() && self.name_wait().is_none()
    }

    /// Fails with `not_valid` if `is_valid` can never return true with this configuration.
    fn can_be_valid(&self) -> Result<()> {
        let settings = self.settings.read();
        let listed = !settings.lighthouses.is_empty() || settings.arbiter.is_some();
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
        Err(Error::not_valid(text))
    }

    /// Waits until the conditions are met. Fails immediately if the configuration rules them out.
    pub(crate) fn ready(&self, wanted: Wanted, timeout: Duration) -> Pending<()> {
        // A node counts itself, so this number alone would also be met by one that cannot find its cluster.
        let wanted = Wanted { settled: wanted.settled || wanted.min_members <= 1, ..wanted };
        let open = self.check_with_reason().and_then(|()| match wanted.min_members {
            0 | 1 => Ok(()),
            _ => self.check_peers("ready with min_members above 1"),
        });
        let possible = open.and_then(|()| match wanted.valid {
            true => self.can_be_valid(),
            false => Ok(()),
        });
        if let Err(error) = possible {
            return Pending::ready(Err(error));
        }
        let (promise, pending) = pending();
        let (current, mut met) = (|| self.readiness(), Vec::new());
        self.waiters.add_ready(promise, wanted, self.now(), timeout, current, &mut met).deliver();
        self.become_ready(met);
        self.wake.notify_one();
        pending
    }
}

/// Returns the error for a panic that was caught. The panic hook of the application has already
/// reported its message.
pub(crate) fn defect() -> Error {
    Error::internal(
        "a defect in seafoam closed this cluster; the rest of the program is not affected",
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::ErrorCode;
    use crate::Event;
    use crate::{Cluster, Config, EventOptions};

    const LONG: Duration = Duration::from_secs(20);

    fn start() -> Cluster {
        let config = Config::new().without_env().listen_port(0_u16).multicast_enabled(false);
        Cluster::start(config).wait().expect("it starts")
    }

    /// The engine panics on the thread of the application, or on its own. A new cluster can start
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

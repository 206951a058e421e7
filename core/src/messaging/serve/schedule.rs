//! Decides which events of a group the application gets next, and when a request overtakes the others.
//!
//! Events leave the group's queue in batches, because a native call costs more than an event. A reader asks for
//! the next batch when it has handled the last one, which is all that this module sees of its progress. So a
//! request stays in the queue until everything before it is handled, and a batch has only as many events as
//! the handlers finish in [`BATCH_TIME`].

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::running::Running;
use crate::api::event::GroupEvent;
use crate::events::queue::{EventType, Inner};
use crate::limits;

const BATCH_TIME: Duration = Duration::from_millis(2);
/// Approximate size of a batch of long messages. It is handled while its copies are in the processor's cache, and the
/// next one reuses their memory.
const BATCH_BYTES: usize = 128 << 10;
/// Maximum ratio between the sizes of two batches. A few quick events say little about the next ones.
const BATCH_GROWTH: usize = 8;
/// Interval between two checks of the handlers' progress. Timers round up by as much as 1 ms.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(4);
/// Handlers are slow if they take no more than this number of events between two checks.
const SLOW_EVENTS: usize = 2;
/// Number of checks in a row that must find slow handlers before a request overtakes them.
const SLOW_CHECKS: usize = 3;
/// Number of requests in progress from which blocked handlers are replaced only while no handler finishes. The
/// awaited responses may be unrelated to the handlers, and each request can have a thread.
const MANY_REQUESTS: usize = 1024;

/// How a language runs the handlers of requests.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Concurrency {
    /// Whether the loop over the events waits for the handler of a request.
    pub is_inline: bool,
    /// Maximum number of requests in progress. Each request of this node that awaits its response, and each
    /// handler that waits for the reader of its stream, allows one more.
    pub requests: usize,
    /// Total size of the requests in progress from which no further one starts.
    pub bytes: usize,
}

impl Concurrency {
    /// The serving thread handles requests itself, and each overdue one gets a thread.
    pub const THREADS: Self = Self { is_inline: true, requests: 64, ..Self::TASKS };
    /// Each request gets a lightweight task.
    pub const TASKS: Self =
        Self { is_inline: false, requests: limits::GROUP_REQUESTS, bytes: 1 << 30 };
}

/// The events that the application is handling.
struct Batch {
    since: Instant,
    /// The number of events other than requests.
    ordered: usize,
}

pub(super) struct Schedule {
    concurrency: Concurrency,
    batch: Option<Batch>,
    /// Maximum number of events other than requests in the next batch.
    batch_limit: usize,
    /// Number of events that were handed out since the last check.
    progress: usize,
    /// The end of the queue at each of the last checks that found slow handlers.
    slow_checks: VecDeque<u64>,
    pub(super) running: Running,
    /// Whether a request has finished since blocked handlers were last replaced.
    has_finished: bool,
    /// The requests that must not run inline, because other events cannot wait for them.
    aside: HashSet<u64>,
    /// Requests that wait only for the limits of `concurrency`. The engine counts them as unread, which
    /// applies backpressure to their senders.
    due: VecDeque<Arc<GroupEvent>>,
}

impl Schedule {
    pub(super) fn new(concurrency: Concurrency, now: Instant) -> Self {
        Self {
            concurrency,
            // A binding first handles the events that it had read before `serve`.
            batch: Some(Batch { since: now, ordered: 0 }),
            batch_limit: 1,
            progress: 0,
            slow_checks: VecDeque::new(),
            running: Running::default(),
            has_finished: false,
            aside: HashSet::new(),
            due: VecDeque::new(),
        }
    }

    /// Ends the last batch, and returns the size of the next one. Requests are only at its beginning.
    pub(super) fn next_batch(
        &mut self,
        queue: &mut Inner<GroupEvent>,
        most: usize,
        now: Instant,
    ) -> usize {
        self.end_batch(now);
        if queue.is_empty() {
            return 0;
        }
        let most_by_size = BATCH_BYTES.saturating_mul(queue.len()) / queue.cost().max(1);
        let most = most.min(most_by_size.max(1));
        // An inline handler would delay the other requests of its batch, which could no longer
        // overtake it.
        let most_requests = if self.concurrency.is_inline { 1 } else { most };
        while !queue.is_empty() {
            let leading = queue.leading_requests().take(most_requests);
            // Requests start in order, so none may pass those that wait for the limits.
            let requests = leading
                .take_while(|request| {
                    self.due.is_empty() && !self.is_aside(request) && self.start(request)
                })
                .count();
            let count = queue.count_before_request(requests, most.min(requests + self.batch_limit));
            if count > 0 {
                self.batch = Some(Batch { since: now, ordered: count - requests });
                self.progress = self.progress.saturating_add(count);
                return count;
            }
            // The first event is a request that cannot start here. It must not hold up the others.
            self.due.extend(queue.remove_leading_request());
        }
        0
    }

    /// Ends the current batch, and limits the next one to the events that fit into [`BATCH_TIME`] at the same speed.
    fn end_batch(&mut self, now: Instant) {
        if let Some(Batch { since, ordered: count @ 1.. }) = self.batch.take() {
            let fitting = BATCH_TIME.as_nanos() * count as u128 / (now - since).as_nanos().max(1);
            self.batch_limit = fitting.clamp(1, (BATCH_GROWTH * count) as u128) as usize;
        }
    }

    /// Notes that a request which is about to be queued must not run inline.
    pub(super) fn set_aside(&mut self, id: u64) {
        if self.concurrency.is_inline {
            self.aside.insert(id);
        }
    }

    fn is_aside(&self, request: &GroupEvent) -> bool {
        request.request_id().is_some_and(|id| self.aside.contains(&id))
    }

    /// Takes a request that no event precedes, if waking the loop over the events would only pass it on.
    pub(super) fn take_directly(&mut self, request: &Arc<GroupEvent>) -> bool {
        let is_taken = self.batch.is_none() && self.is_aside(request);
        if is_taken {
            self.due.push_back(Arc::clone(request));
        }
        is_taken
    }

    /// Returns whether the limits allow another request. Those that replace blocked handlers count only by size.
    fn has_capacity(&self) -> bool {
        let Concurrency { requests, bytes, .. } = self.concurrency;
        let regular = self.running.len() - self.running.replacements();
        regular < requests && self.running.bytes() < bytes
    }

    /// Returns whether the handlers hang: those that were told to stop hold all places. Fewer prove nothing,
    /// because an idle generator notices its stop only at its next part.
    pub(super) fn hangs(&self) -> bool {
        self.running.is_all_stopped() && !self.has_capacity()
    }

    /// Counts a request as in progress. Returns false if the limits do not allow that.
    fn start(&mut self, request: &GroupEvent) -> bool {
        let fits = self.has_capacity();
        if fits {
            self.add_running(request, false);
        }
        fits
    }

    fn add_running(&mut self, request: &GroupEvent, is_replacement: bool) {
        if let Some(id) = request.request_id() {
            self.running.add(id, request.payload_bytes(), is_replacement);
        }
    }

    /// Forgets a request that has ended or was dropped. Does nothing for other ids.
    pub(super) fn finish(&mut self, id: u64) {
        self.has_finished |= self.running.remove(id);
        if !self.aside.is_empty() {
            self.aside.remove(&id);
        }
    }

    /// Returns a request that can start beside the loop over the events.
    pub(super) fn next_overdue(&mut self) -> Option<Arc<GroupEvent>> {
        let request = Arc::clone(self.due.front()?);
        if self.start(&request) { self.due.pop_front() } else { None }
    }

    /// Starts requests in place of the handlers that may be blocked, and returns them.
    ///
    /// `awaited` is the number of this node's requests that have no response yet. Each can block a handler, and
    /// its response can depend on a request that waits here, so no fixed limit would be safe. The newest requests
    /// start, because those that blocked handlers have sent are newer than the backlog. That keeps the number of
    /// threads low, while the regular places go to the oldest requests.
    pub(super) fn replace_blocked(&mut self, awaited: usize) -> Vec<Arc<GroupEvent>> {
        let blocked = (awaited + self.running.count_stalled()).min(self.running.len());
        let mut count = blocked.saturating_sub(self.running.replacements()).min(self.due.len());
        if std::mem::take(&mut self.has_finished) {
            count = count.min(MANY_REQUESTS.saturating_sub(self.running.len()));
        }
        let started: Vec<_> = self.due.drain(self.due.len() - count..).collect();
        started.iter().for_each(|request| self.add_running(request, true));
        started
    }

    /// Returns whether a request waits only for the limits.
    pub(super) fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Removes a request that waits only for the limits.
    pub(super) fn remove_due(&mut self, id: u64) -> Option<Arc<GroupEvent>> {
        // Ids rise in the order of arrival.
        let index = self.due.binary_search_by_key(&Some(id), |request| request.request_id());
        self.due.remove(index.ok()?)
    }

    pub(super) fn take_due(&mut self) -> impl Iterator<Item = Arc<GroupEvent>> {
        self.due.drain(..)
    }

    pub(super) fn has_requests(&self) -> bool {
        self.running.len() > 0 || self.has_due()
    }

    /// Forgets the earlier checks and the progress since then, after a time in which nothing waited for the handlers.
    pub(super) fn restart_checks(&mut self) {
        self.progress = 0;
        self.slow_checks.clear();
    }

    /// Checks the progress of the handlers, and takes the requests that have waited too long out of the queue.
    pub(super) fn check(&mut self, queue: &mut Inner<GroupEvent>) -> Pace {
        // Without a batch, the handlers are idle, so their lack of progress does not make them
        // slow.
        if std::mem::take(&mut self.progress) > SLOW_EVENTS || self.batch.is_none() {
            self.slow_checks.clear();
            return Pace::Quick;
        }
        self.slow_checks.push_back(queue.end());
        if self.slow_checks.len() < SLOW_CHECKS {
            return Pace::Slow;
        }
        // Only the requests that have waited through all of these checks overtake.
        let end = self.slow_checks.pop_front().unwrap_or_default();
        self.due.extend(queue.remove_requests_before(end));
        Pace::Overtaken
    }
}

/// The speed of the handlers, as a check has found it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Pace {
    Quick,
    Slow,
    /// [`SLOW_CHECKS`] consecutive checks found slow handlers. Queued requests now run before earlier events.
    Overtaken,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::node::NodeStatus;
    use crate::events::queue::Queue;
    use crate::events::tests::node;

    /// Events are characters: `m` is a message, `j` a member that joins, and a digit a request with that id.
    struct Served {
        queue: Queue<GroupEvent>,
        schedule: Schedule,
        now: Instant,
    }

    fn letter(event: &Arc<GroupEvent>) -> String {
        if let GroupEvent::Request { id, .. } = **event {
            return id.to_string();
        }
        if event.state_key().is_some() { "j" } else { "m" }.to_owned()
    }

    impl Served {
        fn new(concurrency: Concurrency, events: &str) -> Self {
            let (queue, now) = (Queue::lossless(None), Instant::now());
            let served = Self { queue, schedule: Schedule::new(concurrency, now), now };
            served.push(events);
            served
        }

        fn push(&self, events: &str) {
            self.queue.push(events.chars().map(|letter| {
                let (sender, bytes) = (node("a", NodeStatus::Alive), [0; 10].into());
                Arc::new(match letter.to_digit(10) {
                    Some(id) => GroupEvent::Request { sender, id: id.into(), bytes },
                    None if letter == 'j' => GroupEvent::Member { node: sender, joined: true },
                    None => GroupEvent::Message { sender, bytes },
                })
            }));
        }

        fn read(&mut self) -> String {
            let (mut inner, mut batch) = (self.queue.inner.lock(), Vec::new());
            let count = self.schedule.next_batch(&mut inner, 100, self.now);
            assert_eq!(inner.drain(&mut batch, count), Ok(count));
            batch.iter().map(letter).collect()
        }

        fn overdue(&mut self) -> String {
            std::iter::from_fn(|| self.schedule.next_overdue().as_ref().map(letter)).collect()
        }

        fn check(&mut self) -> String {
            self.schedule.check(&mut self.queue.inner.lock());
            self.overdue()
        }
    }

    #[test]
    fn a_request_is_handed_out_after_everything_before_it_was_handled() {
        let mut tasks = Served::new(Concurrency::TASKS, "mmjm12j3m");
        assert_eq!([(); 5].map(|()| tasks.read()), ["m", "mjm", "12j", "3m", ""]);
        let mut threads = Served::new(Concurrency::THREADS, "12m");
        assert_eq!([(); 3].map(|()| threads.read()), ["1", "2m", ""]);
    }

    #[test]
    fn each_request_waits_three_checks_for_a_slow_handler() {
        let mut served = Served::new(Concurrency::TASKS, "mm1m");
        assert_eq!([served.read(), served.check()], ["m", ""]);
        served.push("2");
        assert_eq!([(); 3].map(|()| served.check()), ["", "1", "2"]);
        assert_eq!([served.read(), served.read()], ["mm", ""]);
    }

    #[test]
    fn a_request_overtakes_neither_quick_handlers_nor_a_reader_that_has_not_woken() {
        let mut served = Served::new(Concurrency::TASKS, "");
        assert_eq!(served.read(), "");
        served.push(&("m".repeat(1000) + "1"));
        assert_eq!([(); 9].map(|()| served.check()).concat(), "");
        let mut handled = String::new();
        while !handled.ends_with('1') {
            handled += &served.read();
            assert_eq!(served.check(), "");
        }
        assert_eq!(handled.len(), 1001);
    }

    #[test]
    fn the_size_of_a_batch_follows_the_speed_of_the_handlers() {
        let mut served = Served::new(Concurrency::TASKS, &"m".repeat(1000));
        let sizes = [0, 0, 0, 0, 50, 1000].map(|millis| {
            served.now += Duration::from_millis(millis);
            served.read().len()
        });
        assert_eq!(sizes, [1, 8, 64, 100, 4, 1]);
    }

    #[test]
    fn batches_of_long_messages_are_short() {
        for (length, size) in [(BATCH_BYTES / 4, 3), (2 * BATCH_BYTES, 1)] {
            let mut served = Served::new(Concurrency::TASKS, "");
            let (sender, bytes) = (node("a", NodeStatus::Alive), vec![0; length].into());
            served
                .queue
                .push(std::iter::repeat_n(Arc::new(GroupEvent::Message { sender, bytes }), 9));
            assert_eq!([(); 3].map(|()| served.read().len()), [1, size, size]);
        }
    }

    fn with_backlog(count: u64) -> Schedule {
        let mut schedule = Schedule::new(Concurrency::THREADS, Instant::now());
        let sender = node("a", NodeStatus::Alive);
        schedule.due.extend((1..=count).map(|id| {
            Arc::new(GroupEvent::Request { sender: Arc::clone(&sender), id, bytes: [].into() })
        }));
        while schedule.next_overdue().is_some() {}
        schedule
    }

    #[test]
    fn each_awaited_response_starts_the_newest_request() {
        let mut schedule = with_backlog(200);
        let mut replace = |awaited| {
            schedule.replace_blocked(awaited).iter().map(letter).collect::<Vec<_>>().join(" ")
        };
        assert_eq!([0, 2, 2, 3].map(&mut replace), ["", "199 200", "", "198"]);
        schedule.finish(200);
        assert_eq!(schedule.next_overdue(), None);
        schedule.finish(1);
        assert_eq!(schedule.next_overdue().and_then(|request| request.request_id()), Some(65));
    }

    #[test]
    fn many_blocked_handlers_are_replaced_only_while_none_finishes() {
        let mut schedule = with_backlog(5000);
        while schedule.running.len() < 2 * MANY_REQUESTS {
            assert_eq!(schedule.replace_blocked(5000).len(), 64);
        }
        schedule.finish(5000);
        assert_eq!([(); 2].map(|()| schedule.replace_blocked(5000).len()), [0, 64]);
    }

    #[test]
    fn a_request_that_is_set_aside_never_runs_on_the_serving_thread() {
        let mut served = Served::new(Concurrency::THREADS, "1m2");
        served.schedule.set_aside(1);
        assert_eq!([served.read(), served.overdue(), served.read()], ["m", "1", "2"]);
    }

    #[test]
    fn handlers_hang_only_if_those_in_all_places_ignore_their_stop() {
        for concurrency in [Concurrency::THREADS, Concurrency::TASKS] {
            let mut schedule = Schedule::new(concurrency, Instant::now());
            let places = concurrency.requests as u64;
            let first_hang = (1..=places).find(|id| {
                schedule.running.add(*id, 0, false);
                schedule.running.cancel(*id);
                schedule.hangs()
            });
            assert_eq!(first_hang, Some(places));
            schedule.finish(1);
            assert!(!schedule.hangs());
        }
    }

    #[test]
    fn requests_beyond_a_limit_wait_in_order_and_delay_no_message() {
        let tasks = Concurrency::TASKS;
        for limited in [Concurrency { requests: 2, ..tasks }, Concurrency { bytes: 11, ..tasks }] {
            let mut served = Served::new(limited, "1234m");
            assert_eq!([served.read(), served.read(), served.overdue()], ["12", "m", ""]);
            let started = [2, 2, 1, 3].map(|id| {
                served.schedule.finish(id);
                served.overdue()
            });
            assert_eq!(started, ["3", "", "4", ""]);
            assert!(served.schedule.has_requests());
            served.schedule.finish(4);
            assert!(!served.schedule.has_requests());
        }
    }
}

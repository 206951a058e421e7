//! Threads and event loops that read and call as the bindings do.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::history::History;
use super::{Fault, Millis, World};
use crate::events::tests::all;
use crate::events::turns::STEP;
use crate::events::{EventOptions, Events};
use crate::{Event, EventKind, EventKinds};

/// Time after which a callback returns to its event loop.
const SLICE: Millis = 5;

pub(super) struct Call {
    pub(super) callback: usize,
    pub(super) event: Arc<Event>,
}

pub(super) struct Callback {
    pub(super) number: usize,
    pub(super) kinds: EventKinds,
    /// Duration of its slow calls.
    pub(super) slowest: Millis,
    /// The step of the history before which it subscribes. It may begin to read one step later.
    pub(super) first_step: usize,
    /// The number of events that preceded its subscription.
    pub(super) earlier: usize,
    /// Reads that returned no event although its queue had some.
    pub(super) futile_reads: u64,
    pub(super) events: Option<Events>,
    ready: VecDeque<Arc<Event>>,
    is_woken: Arc<AtomicBool>,
    retry_at: Option<Millis>,
}

impl Callback {
    pub(super) fn new(number: usize, kinds: &[EventKind], slowest: Millis, step: usize) -> Self {
        Self {
            number,
            kinds: EventKinds::of(kinds),
            slowest,
            first_step: step,
            earlier: 0,
            futile_reads: 0,
            events: None,
            ready: VecDeque::new(),
            is_woken: Arc::default(),
            retry_at: None,
        }
    }

    /// Subscribes, and declares the callback. A binding needs two calls for that, between which others can run.
    pub(super) fn install(&mut self, world: &World, history: &History, step: usize) {
        if step == self.first_step {
            let options = EventOptions { kinds: self.kinds, capacity: Some(1024), initial: true };
            self.events = world.hub.subscribe(&options, 1, history.present()).ok();
            self.earlier = history.events.len();
        }
        let Some(events) = &self.events else { return };
        if step == self.first_step + self.first_step % 2 {
            if world.fault != Fault::NoTurns {
                events.feed_callbacks(false);
            }
            let is_woken = Arc::clone(&self.is_woken);
            events.set_wake(Some(Box::new(move || is_woken.store(true, Ordering::Relaxed))));
        }
    }

    fn due(&self) -> Option<Millis> {
        if self.is_woken.load(Ordering::Relaxed) { Some(0) } else { self.retry_at }
    }

    /// Returns the next event, or plans the next read.
    fn next(&mut self, world: &World) -> Option<Arc<Event>> {
        let events = self.events.as_ref()?;
        if self.ready.is_empty() {
            let mut read = Vec::new();
            if world.fault == Fault::NoTurns {
                read = all(events);
            } else {
                let count =
                    world.hub.drain_in_turn(&events.queue, &mut read, 64, || world.instant());
                count.expect("an open subscription");
            }
            self.ready = read.into();
        }
        if self.ready.is_empty() && events.has_events() {
            let pause = if world.fault == Fault::Polling { 1 } else { STEP.as_millis() as Millis };
            self.retry_at = Some(world.now + pause);
            self.futile_reads += 1;
        }
        self.ready.pop_front()
    }

    fn set_paused(&self, world: &World, is_paused: bool) {
        let Some(events) = self.events.as_ref().filter(|_| world.fault != Fault::NoPauses) else {
            return;
        };
        if is_paused && self.ready.is_empty() {
            world.hub.end_turn(&events.queue, world.instant());
        } else {
            world.hub.set_paused(&events.queue, is_paused, world.instant());
        }
    }
}

/// A thread with one callback, or an event loop with any number.
pub(super) struct Host {
    pub(super) callbacks: Vec<Callback>,
    /// Duration of the other work in each iteration of an event loop. `None` for a thread.
    pub(super) other_work: Option<Millis>,
    /// The callbacks that run in this iteration. The first one runs now.
    round: VecDeque<usize>,
    /// The end of that callback's time slice, once it has begun.
    slice_end: Option<Millis>,
    /// The running call, if it changes the application's state only at its end.
    running: Option<Call>,
    busy_until: Millis,
}

impl Host {
    pub(super) fn event_loop(other_work: Millis) -> Self {
        Self {
            callbacks: Vec::new(),
            other_work: Some(other_work),
            round: VecDeque::new(),
            slice_end: None,
            running: None,
            busy_until: 0,
        }
    }

    pub(super) fn thread(callback: Callback) -> Self {
        Self { callbacks: vec![callback], other_work: None, ..Self::event_loop(0) }
    }

    /// Returns the time of the next step, or `None` if only a wake-up causes one.
    pub(super) fn due(&self) -> Option<Millis> {
        if !self.round.is_empty() {
            return Some(self.busy_until);
        }
        self.callbacks.iter().filter_map(Callback::due).min()
    }

    pub(super) fn step(&mut self, world: &mut World) {
        world.calls.extend(self.running.take());
        let Some(&index) = self.round.front() else {
            let is_due =
                |index: &usize| self.callbacks[*index].due().is_some_and(|at| at <= world.now);
            self.round = (0..self.callbacks.len()).filter(is_due).collect();
            self.busy_until = world.now + self.other_work.unwrap_or(0);
            return;
        };
        let callback = &mut self.callbacks[index];
        if self.slice_end.is_none() {
            callback.is_woken.store(false, Ordering::Relaxed);
            callback.retry_at = None;
            callback.set_paused(world, false);
        }
        let slice_end = *self.slice_end.get_or_insert(world.now + SLICE);
        if self.other_work.is_some() && world.now >= slice_end {
            callback.set_paused(world, true);
            callback.retry_at = Some(world.now);
        } else if let Some(event) = callback.next(world) {
            self.busy_until =
                world.now + world.random.pick(&[0, callback.slowest, callback.slowest]);
            self.running = Some(Call { callback: callback.number, event });
            if world.random.below(2) == 0 {
                world.calls.extend(self.running.take());
            }
            return;
        }
        self.round.pop_front();
        self.slice_end = None;
    }
}

//! The streams of one simulated program: the handlers that send parts, and the readers of its own calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, Target};
use seafoam_proto::{ErrorCode, GroupEvent, Notice, Time, limits};

use super::deeds::{Step, What};
use super::scene::{Message, Scene, Task};
use crate::Sending;

/// Timeout of a stream. It is far longer than a stream takes, so that it cannot stand in for a lost cancellation.
const TIMEOUT: Duration = Duration::from_secs(40);
/// Maximum length of a part.
const PART_BYTES: usize = 200_000;

#[derive(Debug)]
struct Handler {
    number: u64,
    sent: u64,
    parts: u64,
    /// When it continues. [`Time::NEVER`] while it has no credit.
    next: Time,
}

#[derive(Debug)]
struct Reader {
    /// The number of unread parts, and their cost.
    unread: (usize, usize),
    reads_at: Time,
    cancels_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct Streams {
    /// By the ids of their requests.
    handlers: BTreeMap<u64, Handler>,
    /// The ids of requests that were cancelled while no handler ran for them.
    cancelled: BTreeSet<u64>,
    /// By the numbers of their requests.
    readers: BTreeMap<u64, Reader>,
    /// The numbers of all its calls. A result can still be reported after a cancellation.
    calls: BTreeSet<u64>,
}

fn note(scene: &mut Scene, node: usize, number: u64, step: Step) {
    scene.note(node, What::Streams { number, step });
}

/// Returns a random time within `millis` from now.
fn soon(scene: &mut Scene, millis: u64) -> Time {
    scene.world.now + Duration::from_millis(scene.random.below(millis))
}

impl Streams {
    pub(super) fn has_handlers(&self) -> bool {
        !self.handlers.is_empty()
    }

    /// Returns when there is something to do.
    pub(super) fn next(&self) -> Option<Time> {
        let readers = self.readers.values().map(|reader| reader.reads_at.min(reader.cancels_at));
        self.handlers.values().map(|handler| handler.next).chain(readers).min()
    }

    /// Calls a member, which can be this one. A third of the calls are cancelled unless they end before.
    pub(super) fn open(&mut self, scene: &mut Scene, (node, group): (usize, u64), other: usize) {
        let number = scene.next_number();
        let request = Message { number, task: Task::Stream, ..Message::default() }.write(0);
        let name = crate::World::name(other);
        let sent = scene.world.command(node, |engine, now| {
            let request = GroupMessage::new(Target::of(Some(&name)), &request, Response::Parts);
            engine.send_message(now, group, request, Some((number, Some(TIMEOUT))))
        });
        if sent == Some(Ok(())) {
            self.calls.insert(number);
            let cancels_at = if scene.random.chance(333) { soon(scene, 1000) } else { Time::NEVER };
            self.readers
                .insert(number, Reader { unread: (0, 0), reads_at: Time::NEVER, cancels_at });
            note(scene, node, number, Step::Opens { to: scene.process(other) });
        }
    }

    /// Starts the handler of a request, unless it is cancelled, or the program declines it.
    pub(super) fn start(&mut self, scene: &mut Scene, node: usize, id: u64, number: u64) {
        if self.cancelled.remove(&id) || scene.random.chance(50) {
            note(scene, node, number, Step::Declines);
            scene.world.command(node, |engine, now| engine.decline(now, id, "it is not wanted"));
        } else {
            note(scene, node, number, Step::Starts);
            let (parts, next) = (scene.random.below(60), scene.world.now);
            self.handlers.insert(id, Handler { number, sent: 0, parts, next });
        }
    }

    /// Handles a notice. Returns whether it belongs to a stream.
    pub(super) fn take(&mut self, scene: &mut Scene, node: usize, notice: &Notice) -> bool {
        if let Notice::StreamRoom { id, .. } = notice {
            self.handlers.entry(*id).and_modify(|handler| handler.next = scene.world.now);
        } else if let Notice::RequestCancelled { id, .. } = *notice {
            self.stop(scene, node, id);
        } else if let Notice::GroupAnswer { ticket, event: Some(event), .. } = notice
            && self.calls.contains(ticket)
        {
            self.receive(scene, node, *ticket, event);
        } else {
            return false;
        }
        true
    }

    fn stop(&mut self, scene: &mut Scene, node: usize, id: u64) {
        let Some(handler) = self.handlers.remove(&id) else {
            self.cancelled.insert(id);
            return;
        };
        note(scene, node, handler.number, Step::Stops);
        // A handler that is stopped can return as if it had finished.
        scene.world.command(node, |engine, now| engine.reply(now, id, Ok(Arc::default())));
    }

    fn receive(&mut self, scene: &mut Scene, node: usize, number: u64, event: &GroupEvent) {
        if let GroupEvent::Closed { error } = event
            && self.readers.remove(&number).is_some()
        {
            let error = error.as_ref().map(|error| (error.code(), error.to_string()));
            note(scene, node, number, Step::Ends { error });
        } else if let Some((part, reader)) = event.payload().zip(self.readers.get_mut(&number)) {
            reader.unread.0 += 1;
            reader.unread.1 += part.len() + limits::GROUP_ITEM_BYTES;
            if reader.reads_at == Time::NEVER {
                reader.reads_at = soon(scene, if number.is_multiple_of(2) { 5 } else { 1000 });
            }
            note(scene, node, number, Step::GetsPart { index: Message::read(part).number });
            let most = limits::STREAM_WINDOW_BYTES + PART_BYTES + limits::GROUP_ITEM_BYTES;
            scene.note(
                node,
                What::Holds { what: "unread bytes of a stream", now: reader.unread.1, most },
            );
        }
    }

    /// Does what is due.
    pub(super) fn advance(&mut self, scene: &mut Scene, node: usize) {
        let now = scene.world.now;
        self.handlers.retain(|id, handler| handler.next > now || handler.advance(scene, node, *id));
        self.readers.retain(|&number, reader| {
            if reader.reads_at <= now {
                let (parts, _) = std::mem::take(&mut reader.unread);
                reader.reads_at = Time::NEVER;
                scene.world.command(node, |engine, now| engine.stream_read(now, number, parts));
            }
            if reader.cancels_at <= now {
                note(scene, node, number, Step::Cancels);
                scene.world.command(node, |engine, now| engine.cancel_call(now, number));
            }
            reader.cancels_at > now
        });
    }
}

impl Handler {
    /// Sends the next part or the end. Returns whether the handler continues.
    fn advance(&mut self, scene: &mut Scene, node: usize, id: u64) -> bool {
        if self.sent == self.parts {
            let has_failed = scene.random.chance(100);
            let step = if has_failed { Step::Fails } else { Step::Completes { parts: self.sent } };
            note(scene, node, self.number, step);
            let reply = if has_failed { Err("it has failed") } else { Ok(Arc::default()) };
            scene.world.command(node, |engine, now| engine.reply(now, id, reply));
            return false;
        }
        let length = if self.number.is_multiple_of(3) { scene.random.place(PART_BYTES) } else { 0 };
        let part = [Message { number: self.sent, ..Message::default() }.write(length)];
        let credit = scene.world.command(node, |engine, now| engine.reply_parts(now, id, &part));
        // Without credit, and after an error, a notice follows.
        self.next = Time::NEVER;
        match credit {
            Some(Ok(credit)) => {
                self.sent += 1;
                if credit > 0 {
                    self.next = soon(scene, 50);
                }
            }
            Some(Err(error)) => assert_eq!(error.code(), ErrorCode::NotAvailable, "{error}"),
            None => {}
        }
        true
    }
}

//! The lasting TCP connections of groups: frames arrive in order, and late if segments are lost.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{
    GroupAction, GroupFlow, GroupFrame, GroupFrameHead, GroupFrameKind, GroupRun, Notice,
    StreamFailure, Time, limits,
};

use crate::host::Arrival;
use crate::world::World;

/// Interval between attempts to send over a link that is cut.
const REPEAT: Duration = Duration::from_secs(1);
/// Delay by retransmissions from which a connection counts as stalled.
const STALL: Duration = Duration::from_secs(1);

/// Time without a frame after which the stall of one stream ends the shared connection.
const SILENCE: Duration = Duration::from_secs(2);
/// Limits of the payloads in a batch and of their number. They bound the copying, as the runtime's buffer does.
const RUN_BYTES: usize = 16 << 10;
const RUN_FRAMES: usize = 16;

/// The two ends of a connection: the node that has opened it, and the other one.
const CLIENT: usize = 0;
const SERVER: usize = 1;

/// What arrives at one end of a connection.
#[derive(Debug)]
pub(crate) enum AtEnd {
    /// The request to open the connection.
    Request(Vec<u8>),
    /// The answer to the request.
    Answer(Result<Vec<u8>, StreamFailure>),
    /// Frames that one read returns.
    Frames(Vec<GroupFrame>),
    /// The other end has closed the connection, or its process has ended.
    Closed,
    /// It is time to try again to send.
    Repeat,
}

#[derive(Debug)]
struct End {
    node: usize,
    run: u64,
    /// Id of the connection in the engine of this node.
    token: Option<u64>,
    /// Frames that the network did not transport yet.
    unsent: VecDeque<GroupFrame>,
    /// Frames for which the program has no room.
    held: VecDeque<GroupFrame>,
    /// When the last frame arrives here.
    last: Time,
}

impl End {
    /// Frees the frames of an end that is closed. They share their payloads with the sender's engine.
    fn discard(&mut self) {
        self.unsent.clear();
        self.held.clear();
    }
}

/// All connections of a world, by number.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    all: BTreeMap<u64, [End; 2]>,
    numbers: BTreeMap<(usize, u64), (u64, usize)>,
    last: u64,
    /// Until when packet loss stalls a connection from one node to another.
    pub(crate) stalls: BTreeMap<(usize, usize), Time>,
}

impl Connections {
    fn end(&mut self, (number, end): (u64, usize)) -> Option<&mut End> {
        self.all.get_mut(&number)?.get_mut(end)
    }

    fn remove(&mut self, number: u64) -> Option<[End; 2]> {
        let ends = self.all.remove(&number)?;
        for end in &ends {
            // A later process on this node can have the same token for another connection.
            let is_own = |key: &_| self.numbers.get(key).is_some_and(|(it, _)| *it == number);
            if let Some(key) = end.token.map(|token| (end.node, token)).filter(is_own) {
                self.numbers.remove(&key);
            }
        }
        Some(ends)
    }
}

impl World {
    /// Carries out what the engine of a node wants to do with its connections.
    pub(crate) fn act_on_connections(&mut self, node: usize) {
        let mut has_written = false;
        while let Some(action) = self.engine_mut(node).and_then(|it| it.poll_group_action()) {
            self.trace.output("group_action", &action);
            match action {
                GroupAction::Connect { token, to, request } => {
                    self.open_connection(node, token, self.host_at(to), request);
                }
                GroupAction::Write { token } => {
                    self.flush(node, token);
                    has_written = true;
                }
                GroupAction::Read { token } => self.read_again(node, token),
                GroupAction::Close { token } => {
                    let others = self.streams_that_stall_with(node, token);
                    self.close_end(node, token);
                    for other in others {
                        self.close_end(node, other);
                        self.command(node, |engine, now| engine.group_disconnected(now, other));
                    }
                }
            }
        }
        if has_written {
            self.settle(node); // the node may have waited for this to leave
        }
    }

    /// Returns the other streams of a pair of nodes if this one has stalled and all are silent. They share one
    /// connection in the runtime, which then closes it.
    fn streams_that_stall_with(&self, node: usize, token: u64) -> Vec<u64> {
        if !self.engine(node).is_some_and(|engine| engine.has_group_stalled(token)) {
            return Vec::new();
        }
        let Connections { all, numbers, .. } = &self.connections;
        let peer_of = |(number, end): &(u64, usize)| Some(all.get(number)?.get(1 - end)?.node);
        let peer = numbers.get(&(node, token)).and_then(peer_of);
        let own = numbers.range((node, 0)..=(node, u64::MAX));
        let others = own.filter(|((_, other), at)| *other != token && peer_of(at) == peer);
        let is_silent = others.clone().all(|(_, (number, end))| {
            all.get(number)
                .and_then(|ends| ends.get(*end))
                .is_none_or(|end| end.last + SILENCE <= self.now)
        });
        others.filter(|_| is_silent).map(|((_, other), _)| *other).collect()
    }

    /// Returns how long bytes take on a connection, or `None` if they do not arrive in time.
    fn carry(&mut self, from: usize, to: usize, bytes: usize, opens: bool) -> Option<Duration> {
        let delay = self.network.stream(self.now, from, to, bytes, opens);
        let lasts = delay.unwrap_or(limits::STREAM_TIME);
        if lasts >= STALL && self.network.reaches(from, to) {
            let until = self.connections.stalls.entry((from, to)).or_default();
            *until = (self.now + lasts).max(*until);
        }
        delay
    }

    fn open_connection(&mut self, node: usize, token: u64, to: Option<usize>, request: Vec<u8>) {
        self.connections.last += 1;
        let number = self.connections.last;
        let run_of = |node: usize| self.hosts.get(node).map_or(0, |host| host.runs);
        let end = |node, token| {
            let (unsent, held) = (VecDeque::new(), VecDeque::new());
            End { node, run: run_of(node), token, unsent, held, last: Time::ZERO }
        };
        let ends = [end(node, Some(token)), end(to.unwrap_or(node), None)];
        self.connections.all.insert(number, ends);
        self.connections.numbers.insert((node, token), (number, CLIENT));
        let way = to.and_then(|to| self.carry(node, to, request.len(), true));
        match (to, way) {
            (Some(to), Some(delay)) => {
                self.streams += 1;
                self.stream_bytes += request.len() as u64;
                self.arrive_at(self.now + delay, (to, number, SERVER), AtEnd::Request(request));
            }
            _ => {
                let answer = AtEnd::Answer(Err(StreamFailure::TimedOut));
                let patience = self.now + limits::STREAM_TIME;
                self.arrive_at(patience, (node, number, CLIENT), answer);
            }
        }
    }

    fn arrive_at(&mut self, at: Time, (node, number, end): (usize, u64, usize), what: AtEnd) {
        self.post(at, node, Arrival::Connection { number, end, what });
    }

    /// Returns whether frames take the paths for batches. The runtime uses both.
    const fn batches_frames(&self) -> bool {
        self.seed % 2 == 1
    }

    /// Sends all frames that an end has, in their order.
    fn flush(&mut self, node: usize, token: u64) {
        let Some(&(number, end)) = self.connections.numbers.get(&(node, token)) else { return };
        let (is_batched, mut frames) = (self.batches_frames(), Vec::new());
        match self.engine_mut(node) {
            Some(engine) if is_batched => {
                engine.take_group_frames(token, &mut |head, payload| {
                    let head = GroupFrameHead::decode(head).ok().flatten().into_iter();
                    frames.extend(head.map(|head| match head.with_payload(&[]) {
                        // The runtime decodes every frame. That changes only extensions, so the others need no copy.
                        GroupFrame { kind: GroupFrameKind::Keys, .. } => head.with_payload(payload),
                        empty => GroupFrame { payload: Arc::clone(payload), ..empty },
                    }));
                    true
                });
            }
            Some(engine) => frames.extend(std::iter::from_fn(|| engine.next_group_frame(token))),
            None => {}
        }
        frames.iter().for_each(|frame| self.trace.group_frame(frame));
        if let Some(end) = self.connections.end((number, end)) {
            end.unsent.extend(frames);
        }
        self.transport(number, end);
        let now = self.clock_of(node);
        if let Some(engine) = self.engine_mut(node) {
            engine.group_frames_written(now, token);
        }
    }

    fn transport(&mut self, number: u64, end: usize) {
        let other = 1 - end;
        let Some(ends) = self.connections.all.get(&number) else { return };
        let [from, to] = [ends[end].node, ends[other].node];
        let run = ends[other].run;
        let lives = self.hosts.get(to).is_some_and(|it| it.runs == run && it.engine.is_some());
        let mut reads: Vec<(Time, Vec<GroupFrame>)> = Vec::new();
        while let Some(frame) =
            self.connections.end((number, end)).and_then(|it| it.unsent.pop_front())
        {
            let length = frame.payload.len() + 13;
            let Some(delay) = self.carry(from, to, length, false) else {
                if let Some(end) = self.connections.end((number, end)) {
                    end.unsent.push_front(frame);
                }
                self.arrive_at(self.now + REPEAT, (from, number, end), AtEnd::Repeat);
                break;
            };
            if !lives {
                // The kernel there resets the connection.
                self.arrive_at(self.now + delay * 2, (from, number, end), AtEnd::Closed);
                break;
            }
            self.stream_bytes += length as u64;
            let at = self.now + delay;
            let Some(receiver) = self.connections.end((number, other)) else { return };
            receiver.last = receiver.last.max(at);
            let at = receiver.last;
            match reads.last_mut().filter(|(last, _)| *last == at && self.batches_frames()) {
                Some((_, frames)) => frames.push(frame),
                None => reads.push((at, vec![frame])),
            }
        }
        for (at, frames) in reads {
            self.arrive_at(at, (to, number, other), AtEnd::Frames(frames));
        }
    }

    /// Handles what arrives at the end of a connection. The process of `node` is running.
    pub(crate) fn handle_at_end(&mut self, node: usize, number: u64, end: usize, what: AtEnd) {
        let run = self.hosts[node].runs;
        let now = self.clock_of(node);
        let Some(own) = self.connections.end((number, end)) else { return };
        if own.run != run {
            return self.close_connection(number, None);
        }
        let token = own.token;
        match what {
            AtEnd::Request(request) => {
                let engine = self.engine_mut(node);
                let accepted = engine.and_then(|it| it.accept_group_connection(now, &request));
                let client = self.connections.end((number, CLIENT)).map_or(0, |end| end.node);
                let answer = match accepted {
                    Some((token, answer)) => {
                        if let Some(end) = self.connections.end((number, SERVER)) {
                            end.token = Some(token);
                        }
                        self.connections.numbers.insert((node, token), (number, SERVER));
                        Ok(answer)
                    }
                    None => Err(StreamFailure::Broken),
                };
                // If the way back is cut, the client gives up after its time limit.
                let way = self.carry(node, client, 64, false);
                let way = way.unwrap_or(limits::STREAM_TIME);
                let is_answered = answer.is_ok();
                self.arrive_at(self.now + way, (client, number, CLIENT), AtEnd::Answer(answer));
                let token = self.connections.end((number, SERVER)).and_then(|end| end.token);
                if let Some(token) = token.filter(|_| is_answered) {
                    self.flush(node, token);
                }
            }
            AtEnd::Answer(answer) => {
                let Some(token) = token else { return };
                let engine = self.engine_mut(node);
                if engine.is_some_and(|it| it.group_connected(now, token, &answer)) {
                    self.flush(node, token);
                } else {
                    self.close_connection(number, Some(node));
                }
            }
            // The engine has closed this end, so the kernel resets the connection.
            AtEnd::Frames(_) | AtEnd::Repeat if token.is_none() => self.tell_end(number, 1 - end),
            AtEnd::Frames(frames) => {
                let is_reading = own.held.is_empty();
                own.held.extend(frames);
                if is_reading {
                    self.read_on(node, number, end);
                }
            }
            AtEnd::Closed => self.close_connection(number, None),
            AtEnd::Repeat => self.transport(number, end),
        }
    }

    /// The program has room again.
    fn read_again(&mut self, node: usize, token: u64) {
        if let Some(&(number, end)) = self.connections.numbers.get(&(node, token)) {
            self.read_on(node, number, end);
        }
    }

    fn read_on(&mut self, node: usize, number: u64, end: usize) {
        let now = self.clock_of(node);
        loop {
            if self.batches_frames() {
                self.read_batch(node, number, end);
            }
            let own = self.connections.end((number, end));
            let Some((token, frame)) = own.and_then(|it| Some((it.token?, it.held.pop_front()?)))
            else {
                return;
            };
            let flow = self.engine_mut(node).map(|it| it.handle_group_frame(now, token, frame));
            match flow {
                Some(GroupFlow::Continue) => {}
                Some(GroupFlow::Full(frame)) => {
                    if let Some(end) = self.connections.end((number, end)) {
                        end.held.push_front(frame);
                    }
                    return;
                }
                Some(GroupFlow::Close) | None => return self.close_connection(number, None),
            }
        }
    }

    /// Passes the messages at the front of the received frames to the engine as a batch, if it accepts them.
    fn read_batch(&mut self, node: usize, number: u64, end: usize) -> Option<()> {
        let own = self.connections.end((number, end))?;
        let is_short_message = |it: &&GroupFrame| {
            matches!(it.kind, GroupFrameKind::Message | GroupFrameKind::Keys)
                && it.payload.len() <= RUN_BYTES
        };
        let mut bytes = Vec::new();
        for frame in own.held.iter().take_while(is_short_message).take(RUN_FRAMES) {
            bytes.extend_from_slice(&frame.head());
            bytes.extend_from_slice(&frame.payload);
        }
        let (batch, host) = (GroupRun::find(&bytes)?, self.hosts.get_mut(node)?);
        let now = host.clock.at(self.now);
        let (group, sender) =
            host.engine.as_mut()?.handle_group_batch(now, own.token?, batch, &bytes)?;
        let events = batch.events(sender, bytes);
        own.held.drain(..events.len());
        host.notices.extend(events.map(|event| Notice::Group { group, event }));
        Some(())
    }

    /// Closes one end of a connection, whose engine knows it. The other end first gets what was sent.
    fn close_end(&mut self, node: usize, token: u64) {
        let Some((number, end)) = self.connections.numbers.remove(&(node, token)) else { return };
        if let Some(own) = self.connections.end((number, end)) {
            own.token = None;
            own.discard();
        }
        self.tell_end(number, 1 - end);
    }

    /// Tells one end of a connection that the other one is closed, after all that was sent. Tries again
    /// if the network is cut.
    fn tell_end(&mut self, number: u64, end: usize) {
        let Some(ends) = self.connections.all.get(&number) else { return };
        let [from, to] = [ends[1 - end].node, ends[end].node];
        let last = ends[end].last;
        if let Some(delay) = self.network.stream(self.now, from, to, 0, false) {
            self.arrive_at(last.max(self.now + delay), (to, number, end), AtEnd::Closed);
        } else {
            self.arrive_at(self.now + REPEAT, (from, number, 1 - end), AtEnd::Repeat);
        }
    }

    /// Removes a connection. The engine of `by` knows it already, and the others learn it.
    fn close_connection(&mut self, number: u64, by: Option<usize>) {
        let Some(ends) = self.connections.remove(number) else { return };
        for end in ends.into_iter().filter(|end| Some(end.node) != by) {
            let Some(token) = end.token else { continue };
            let Some(host) = self.hosts.get_mut(end.node).filter(|host| host.runs == end.run)
            else {
                continue;
            };
            let now = host.clock.at(self.now);
            if let Some(engine) = &mut host.engine {
                engine.group_disconnected(now, token);
                self.settle(end.node);
            }
        }
    }

    /// Refuses a connection to a process that does not run, as the kernel does.
    pub(crate) fn refuse_connection(&mut self, node: usize, number: u64) {
        let Some(client) = self.connections.end((number, CLIENT)).map(|end| end.node) else {
            return;
        };
        let way = self.network.stream(self.now, node, client, 0, false);
        let (way, failure) = match way {
            Some(way) => (way, StreamFailure::Refused),
            None => (limits::STREAM_TIME, StreamFailure::TimedOut),
        };
        self.arrive_at(self.now + way, (client, number, CLIENT), AtEnd::Answer(Err(failure)));
    }

    /// Closes all connections of a process that has ended, if its kernel can tell the other ends.
    pub(crate) fn close_connections_of(&mut self, node: usize) {
        let of_node = |(number, ends): (&u64, &[End; 2])| {
            ends.iter().any(|end| end.node == node).then_some(*number)
        };
        let numbers: Vec<_> = self.connections.all.iter().filter_map(of_node).collect();
        for number in numbers {
            let Some(ends) = self.connections.all.get_mut(&number) else { continue };
            ends.iter_mut().filter(|end| end.node == node).for_each(End::discard);
            if let Some(other) = ends.iter().position(|end| end.node != node) {
                self.tell_end(number, other);
            }
        }
    }
}

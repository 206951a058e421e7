//! The event loop of a world: delivers packets, runs timers and sends what the engines put out.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::api::validity::TermQuality;
use seafoam_proto::election::StoredTerm;
use seafoam_proto::unstable::HoldKey;
use seafoam_proto::{Change, IoAction, Notice, Report, StreamFailure, StreamKind, Time, Transmit};
use seafoam_proto::{Event, GroupEvent, WatchAction, limits};

use crate::happening::{Happened, Happening, Seen, SeenInGroup};
use crate::host::{Arrival, Host, SOCKET_DATAGRAMS};
use crate::messaging::connections::AtEnd;
use crate::world::World;

/// Maximum delay before the seeds are contacted again. It matches the runtime.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// What the outputs of one engine leave to do.
#[derive(Default)]
struct Taken {
    transmits: Vec<Transmit>,
    tunneled: Vec<(SocketAddr, Vec<u8>)>,
    watches: Vec<WatchAction>,
    told: Vec<Happening>,
    leases: Vec<Option<(u64, Time, TermQuality)>>,
    /// The scope and the term of each leader that was reported.
    told_terms: Vec<(Option<u8>, u64)>,
    /// The group and the cost of each event that the application must read.
    read: Vec<(u64, usize)>,
    /// The ids of the events that remove or add work.
    stopped: Vec<u64>,
    /// The groups whose backlog is due for a review.
    reviews: Vec<u64>,
}

impl World {
    /// Advances the time until `done` returns true, but by at most `span`. Returns false if `span`
    /// has passed first.
    pub fn run_until(&mut self, span: Duration, mut done: impl FnMut(&Self) -> bool) -> bool {
        let end = self.now + span;
        loop {
            if done(self) {
                return true;
            }
            let next = self.next_moment();
            if next > end {
                self.now = end;
                return false;
            }
            self.step(next);
        }
    }

    /// Advances the time by `span`.
    pub fn run(&mut self, span: Duration) {
        self.run_until(span, |_| false);
    }

    /// Advances to the next moment at which something happens, but not beyond `end`. Returns false
    /// if nothing happens until `end`.
    pub fn step_until(&mut self, end: Time) -> bool {
        let next = self.next_moment();
        if next > end {
            self.now = end;
            return false;
        }
        self.step(next);
        true
    }

    fn next_moment(&mut self) -> Time {
        let arrival = self.queue.first_key_value().map_or(Time::NEVER, |((at, _), _)| *at);
        while let Some(Reverse((at, node))) = self.deadlines.peek().copied() {
            if self.hosts.get(node).is_some_and(|host| host.entered == at) {
                return at.min(arrival).max(self.now);
            }
            self.deadlines.pop(); // outdated: the host has a newer entry
        }
        arrival.max(self.now)
    }

    /// Updates a host's entry in the list of deadlines.
    pub(crate) fn enter(&mut self, node: usize) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        let next = host.next();
        if next != host.entered {
            host.entered = next;
            if next != Time::NEVER {
                self.deadlines.push(Reverse((next, node)));
            }
        }
    }

    /// Processes everything that happens at one moment.
    ///
    /// Packets are delivered before timers run, because a resumed process reads its socket before
    /// it looks at its clock.
    fn step(&mut self, at: Time) {
        self.now = at;
        let mut due = Vec::new();
        while let Some(Reverse((moment, node))) = self.deadlines.peek().copied() {
            if moment > at {
                break;
            }
            self.deadlines.pop();
            if let Some(host) = self.hosts.get_mut(node).filter(|host| host.entered == moment) {
                host.entered = Time::NEVER;
                due.push(node);
            }
        }
        for node in &due {
            self.wake(*node);
        }
        while let Some(entry) = self.queue.first_entry() {
            if entry.key().0 > at {
                break;
            }
            let (node, read, arrival) = entry.remove();
            self.arrive(node, read, arrival);
        }
        for node in due {
            let Some(host) = self.hosts.get_mut(node) else { continue };
            let stopped = host.paused_until.is_some() || host.busy_until > at;
            let local = host.clock.at(at);
            if let Some(engine) = host.engine.as_mut().filter(|_| !stopped)
                && engine.next_deadline() <= local
            {
                engine.handle_timeout(local);
                self.settle(node);
            }
            self.enter(node);
        }
    }

    /// Ends a pause or block that has expired: sends the packets that were held back and delivers
    /// the buffered ones.
    fn wake(&mut self, node: usize) {
        let now = self.now;
        let Some(host) = self.hosts.get_mut(node) else { return };
        let over = |until: &mut Option<Time>| until.take_if(|until| *until <= now).is_some();
        let (resumed, unblocked) = (over(&mut host.paused_until), over(&mut host.blocked_until));
        if !(resumed || unblocked) || host.unresponsive_until().is_some() {
            return;
        }
        let held = std::mem::take(&mut host.held);
        let waiting = std::mem::take(&mut host.waiting);
        host.datagrams_waiting = 0;
        for transmit in held {
            self.pass_on(node, transmit);
        }
        for arrival in waiting {
            self.arrive(node, false, arrival);
        }
    }

    fn arrive(&mut self, node: usize, read: bool, arrival: Arrival) {
        let now = self.now;
        let Some(host) = self.hosts.get_mut(node) else { return };
        if let Arrival::TcpProbe { from, run, token } = arrival {
            self.answer_check(node, from, run, token); // by the kernel, even during a pause
            return;
        }
        if let Arrival::AtStore { run, request } = arrival {
            return self.serve_store(node, run, request);
        }
        if let Arrival::Persisted { file, .. } = &arrival
            && !host.disk.is_full
        {
            host.disk.kept = StoredTerm::Found(*file); // even if the process has ended
        }
        if let Arrival::ListPersisted { file, .. } = &arrival {
            host.disk.list = Some(file.clone());
        }
        if host.unresponsive_until().is_some() {
            if !host.keep(now, arrival) {
                self.network.lost += 1;
            }
            return;
        }
        if host.engine.is_none() {
            self.refuse(node, &arrival);
            return;
        }
        if !read && host.slowness > Duration::ZERO {
            // The socket buffer holds a limited number of datagrams. The rest is lost.
            let most = host.slowness * u32::try_from(SOCKET_DATAGRAMS).unwrap_or(u32::MAX);
            if host.busy_until > now + most && matches!(arrival, Arrival::Datagram { .. }) {
                self.network.lost += 1;
                return;
            }
            host.busy_until = host.busy_until.max(now) + host.slowness;
            let at = host.busy_until;
            self.queue_up(at, node, true, arrival);
            return;
        }
        self.handle(node, arrival);
    }

    fn handle(&mut self, node: usize, arrival: Arrival) {
        let whose = if let Arrival::Datagram { from, .. } | Arrival::Tunneled { from, .. } = arrival
        {
            from
        } else {
            node
        };
        let address = self.current_address(whose);
        let Some(host) = self.hosts.get_mut(node) else { return };
        let now = host.clock.at(self.now);
        let runs = host.runs;
        let Some(engine) = host.engine.as_mut() else { return };
        match arrival {
            Arrival::Datagram { bytes, .. } => {
                engine.handle_datagram(now, address, &bytes);
            }
            Arrival::Tunneled { packet, .. } => engine.handle_tunneled(now, address, &packet),
            Arrival::Request { from, run, token, bytes } => {
                let answer = self.exchange(from, node, &bytes);
                self.answer(node, from, run, token, answer.ok_or(StreamFailure::Broken));
            }
            Arrival::Answer { run, token, answer } => {
                // An exchange ends only once, with its answer or its timeout.
                if run == runs && host.exchanges.remove(&token) {
                    engine.handle_stream(now, token, answer);
                }
            }
            Arrival::TcpProbeEnded { run, token, answer } => {
                if run == runs && host.exchanges.remove(&token) {
                    engine.handle_tcp_probe(now, token, answer);
                }
            }
            Arrival::TcpProbeAccepted { run, token } => {
                if run == runs && host.exchanges.contains(&token) {
                    engine.tcp_probe_accepted(now, token);
                }
            }
            Arrival::Persisted { run, file } => {
                if run == runs {
                    engine.handle_persisted(now, &file, !host.disk.is_full);
                }
            }
            Arrival::ListPersisted { run, file } => {
                if run == runs {
                    engine.handle_list_persisted(now, &file, true);
                }
            }
            Arrival::ClaimsWritten { run, write } if run == runs => {
                engine.handle_claims_written(now, host.disk.write_claims(self.now, &write));
            }
            Arrival::ClaimsWritten { .. } => {}
            Arrival::FromStore { run, token, response, exits } => {
                if run == runs && host.exchanges.remove(&token) {
                    exits.iter().for_each(|(instance, id)| engine.handle_exit(now, *instance, *id));
                    engine.handle_store(now, token, response);
                }
            }
            // Handled by the kernel, or by the store.
            Arrival::TcpProbe { .. } | Arrival::Unreachable | Arrival::AtStore { .. } => {}
            Arrival::Moved { run } => {
                if run == runs {
                    engine.move_to(now, address);
                }
            }
            Arrival::Connection { number, end, what } => {
                self.handle_at_end(node, number, end, what);
            }
            Arrival::Local { number, what } => self.handle_local(node, number, what),
            Arrival::Watch(what) => self.handle_watch(node, what),
            Arrival::Contact { run, pause } => self.contact(node, run, pause),
        }
        self.settle(node);
    }

    /// Answers a packet for a process that is not running, as the kernel does.
    fn refuse(&mut self, node: usize, arrival: &Arrival) {
        match arrival {
            Arrival::Datagram { from, .. } if self.network.reaches(node, *from) => {
                let at = self.now + self.network.delay();
                self.post(at, *from, Arrival::Unreachable);
            }
            Arrival::Request { from, run, token, .. } => {
                self.answer(node, *from, *run, *token, Err(StreamFailure::Refused));
            }
            Arrival::Connection { number, what: AtEnd::Request(_), .. } => {
                self.refuse_connection(node, *number);
            }
            Arrival::Watch(what) => self.refuse_watch(node, what),
            Arrival::Datagram { .. }
            | Arrival::Tunneled { .. }
            | Arrival::Connection { .. }
            | Arrival::Local { .. }
            | Arrival::Answer { .. }
            | Arrival::TcpProbe { .. }
            | Arrival::TcpProbeAccepted { .. }
            | Arrival::TcpProbeEnded { .. }
            | Arrival::Unreachable
            | Arrival::Persisted { .. }
            | Arrival::ListPersisted { .. }
            | Arrival::ClaimsWritten { .. }
            | Arrival::AtStore { .. }
            | Arrival::FromStore { .. }
            | Arrival::Moved { .. }
            | Arrival::Contact { .. } => {}
        }
    }

    /// Contacts a node's seeds and schedules the next attempt, as the runtime does.
    pub(crate) fn contact(&mut self, node: usize, run: u64, pause: Duration) {
        let Some(host) = self.hosts.get(node).filter(|host| host.runs == run) else { return };
        // Look the addresses up each time, as the runtime does with host names.
        let addresses: Vec<_> = host.seeds.iter().map(|seed| self.current_address(*seed)).collect();
        let Some(host) = self.hosts.get_mut(node) else { return };
        let now = host.clock.at(self.now);
        let Some(engine) = host.engine.as_mut().filter(|_| !addresses.is_empty()) else { return };
        let known = engine.contact(now, &addresses);
        let at = self.now + if known { LONGEST_PAUSE } else { pause };
        let pause = if known { pause } else { (pause * 2).min(LONGEST_PAUSE) };
        self.post(at, node, Arrival::Contact { run, pause });
    }

    fn answer(
        &mut self,
        from: usize,
        to: usize,
        run: u64,
        token: u64,
        answer: Result<Vec<u8>, StreamFailure>,
    ) {
        let bytes = answer.as_ref().map_or(0, Vec::len);
        self.stream_bytes += bytes as u64;
        if self.network.is_far(from, to) {
            self.far_bytes += bytes as u64;
        }
        // If the answer is lost, the client's timeout ends the exchange.
        if let Some(delay) = self.network.stream(self.now, from, to, bytes, false) {
            self.post(self.now + delay, to, Arrival::Answer { run, token, answer });
        }
    }

    pub(crate) fn post(&mut self, at: Time, to: usize, arrival: Arrival) {
        if let Arrival::Request { .. }
        | Arrival::TcpProbe { .. }
        | Arrival::Connection { what: AtEnd::Request(_), .. } = arrival
            && let Some(host) = self.hosts.get_mut(to)
        {
            host.accepted += 1;
        }
        self.queue_up(at, to, false, arrival);
    }

    fn queue_up(&mut self, at: Time, to: usize, read: bool, arrival: Arrival) {
        self.serial += 1;
        self.queue.insert((at, self.serial), (to, read, arrival));
    }

    pub(crate) fn tell(&mut self, by: usize, what: Happening) {
        if let Some(happened) = &mut self.happened {
            happened.push(Happened { at: self.now, by, what });
        }
    }

    fn advance_maps(&mut self, node: usize) {
        let Some(Host { engine: Some(engine), clock, .. }) = self.hosts.get_mut(node) else {
            return;
        };
        engine.advance_maps(clock.at(self.now));
    }

    /// An engine looks only for the marks of members on its own machine.
    fn check_exit_marks(&mut self, node: usize) {
        while let Some(mark) = self.engine_mut(node).and_then(|engine| engine.poll_exit_mark()) {
            self.trace.output("exit_mark", &mark);
            let name = Some(mark.name());
            let exists = self.hosts.iter().any(|host| host.exit_mark == name);
            if let Some(Host { engine: Some(engine), clock, .. }) = self.hosts.get_mut(node) {
                engine.handle_exit_mark(clock.at(self.now), mark, exists);
            }
        }
    }

    /// Processes all outputs of an engine.
    pub(crate) fn settle(&mut self, node: usize) {
        self.check_exit_marks(node);
        self.advance_maps(node);
        self.advance_holds(node);
        if self.engine(node).is_none() {
            return;
        }
        let mut taken = self.take_io(node);
        self.trace.begin(self.now, node);
        taken.transmits.iter().for_each(|transmit| self.trace.transmit(transmit));
        self.take_reports(node, &mut taken);
        self.take_notices(node, &mut taken);
        let Taken {
            transmits,
            tunneled,
            watches,
            told,
            leases,
            told_terms,
            read,
            stopped,
            reviews,
        } = taken;
        self.note_configuration(node);
        self.overhear(node, &transmits);
        self.note_leases(node, &leases);
        self.check_leader(node, &told_terms);
        told.into_iter().for_each(|what| self.tell(node, what));
        transmits.into_iter().for_each(|transmit| self.send(node, transmit));
        if self.reads_at_once {
            self.act_for_program(node, &read, &stopped, &reviews);
        }
        self.settle_claims(node);
        tunneled.into_iter().for_each(|(to, packet)| self.send_tunneled(node, to, packet));
        self.send_store_requests(node);
        self.act_on_connections(node);
        watches.into_iter().for_each(|action| self.act_on_watch(node, action));
        self.enter(node);
    }

    /// Completes the actions of an engine for its will, and returns the others.
    fn take_io(&mut self, node: usize) -> Taken {
        let mut taken = Taken::default();
        while let Some(Host { engine: Some(engine), clock, .. }) = self.hosts.get_mut(node)
            && let Some(action) = engine.poll_io(clock.at(self.now))
        {
            match action {
                IoAction::Will(action) => self.act_on_will(node, action),
                IoAction::Watch(action) => taken.watches.push(action),
                IoAction::Transmit(transmit) => taken.transmits.push(transmit),
                IoAction::Tunneled { to, packet } => taken.tunneled.push((to, packet)),
            }
        }
        taken
    }

    /// Stores the notices of a host, or adds them to `taken`.
    fn take_notices(&mut self, node: usize, taken: &mut Taken) {
        while let Some(notice) = self.hosts.get_mut(node).and_then(|it| it.notices.pop_front()) {
            self.trace.notice(&notice);
            if self.happened.is_some() {
                taken.told.push(Happening::Told(notice.clone()));
            }
            match notice {
                Notice::Event(event) => {
                    if let Event::Leader { term, scope, .. } = &event {
                        taken.told_terms.push((*scope, *term));
                    }
                    self.seen.push(Seen { at: self.now, by: node, event });
                }
                Notice::Group { group, event } => {
                    if event.payload().is_some() {
                        taken.read.push((group, event.size() + limits::GROUP_ITEM_BYTES));
                    }
                    if let GroupEvent::Work { id, .. } = event {
                        taken.stopped.push(id);
                    }
                    self.seen_in_groups.push(SeenInGroup { at: self.now, by: node, group, event });
                }
                Notice::Lease(lease) => taken.leases.push(lease),
                Notice::Left => self.hosts[node].left = true,
                Notice::GroupSize { .. } => {}
                Notice::GroupReview { group } => taken.reviews.push(group),
                Notice::GroupProbe { group } => taken.read.push((group, 0)),
                Notice::FunctionGivenUp { job, term, .. } => {
                    self.given_up.push((node, job.map_or(HoldKey::Lead, HoldKey::Job), term));
                }
                Notice::Claimed { ticket, result } => self.claimed.push((ticket, result)),
                Notice::Found { result, .. } => self.findings.push(result),
                Notice::MapResult { ticket, result } => {
                    self.map_results.push((node, ticket, result));
                }
                Notice::WorkReport { ticket, report } => self.work_reports.push((ticket, *report)),
                outcome @ (Notice::Pong { .. }
                | Notice::Sent { .. }
                | Notice::Keys { .. }
                | Notice::Resigned { .. }
                | Notice::Receipt { .. }
                | Notice::GroupSent { .. }
                | Notice::GroupCurrent { .. }
                | Notice::GroupAnswer { .. }
                | Notice::RequestCancelled { .. }
                | Notice::StreamRoom { .. }
                | Notice::Lighthouses { .. }
                | Notice::NameTaken { .. }) => self.notices.push((node, outcome)),
                Notice::OutdatedCluster { reason } => {
                    debug_assert!(false, "all simulated nodes have this version, but: {reason}");
                }
                Notice::Log(level, text) => keep_line(self.log.as_mut(), (node, level, text)),
            }
        }
    }

    fn note_configuration(&mut self, node: usize) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        if let Some(configuration) = host.engine.as_ref().and_then(|it| it.election_configuration())
        {
            host.note_configuration(configuration, self.now);
        }
    }

    fn advance_holds(&mut self, node: usize) {
        let Some(Host { engine: Some(engine), clock, .. }) = self.hosts.get_mut(node) else {
            return;
        };
        while let Some(key) = engine.advance_holds(clock.at(self.now)) {
            self.trace.output("hold_change", &key);
            self.changed_holds.insert((node, key));
        }
    }

    /// Programs read the messages of their groups at once, and stop to work on keys that they lose.
    fn act_for_program(
        &mut self,
        node: usize,
        read: &[(u64, usize)],
        stopped: &[u64],
        reviews: &[u64],
    ) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        let now = host.clock.at(self.now);
        let Some(engine) = &mut host.engine else { return };
        for (group, cost) in read {
            engine.group_alive(now, *group);
            if *cost > 0 {
                engine.group_read(*group, *cost);
            }
        }
        for group in reviews {
            seafoam_proto::unstable::review_group(engine, now, *group, false);
        }
        for id in stopped {
            let answered = engine.reply(now, *id, Ok(std::sync::Arc::default()));
            debug_assert!(answered.is_ok(), "an empty answer always fits");
        }
    }

    /// Applies what an engine changed in its member table, and queues its notices at the host.
    fn take_reports(&mut self, node: usize, taken: &mut Taken) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        while let Some(report) = host.engine.as_mut().and_then(|engine| engine.poll_report()) {
            if let Report::Change(change) = &report {
                self.trace.change(change);
            }
            match report {
                Report::MessageSent => {} // the simulator does not batch messages
                Report::Change(Change::Put { node, heard }) => {
                    if self.happened.is_some() {
                        taken.told.push(Happening::Put(Box::new(node.clone())));
                    }
                    if self.keeps_ages {
                        host.heard.insert(std::sync::Arc::clone(&node.name), heard);
                    }
                    host.put(node);
                }
                Report::Change(Change::Remove { name }) => {
                    host.remove(&name);
                    taken.told.push(Happening::Removed(name));
                }
                Report::Notice(notice) => host.notices.push_back(notice),
            }
        }
    }

    fn send(&mut self, from: usize, transmit: Transmit) {
        // The rate of an engine does not depend on when its blocked sockets pass the datagrams on.
        if let Transmit::Datagram { bytes, .. } = &transmit {
            self.tell(from, Happening::Sent { bytes: bytes.len() });
        }
        self.pass_on(from, transmit);
    }

    fn pass_on(&mut self, from: usize, transmit: Transmit) {
        let Some(host) = self.hosts.get_mut(from) else { return };
        if host.blocked_until.is_some() {
            host.held.push(transmit);
            return;
        }
        match transmit {
            Transmit::Datagram { to, bytes } => {
                self.datagrams += 1;
                self.bytes += bytes.len() as u64;
                if let Some(to) = self.host_at(to) {
                    self.send_datagram(from, to, bytes);
                }
            }
            Transmit::Stream { to, token, request, kind } => {
                host.exchanges.insert(token);
                let run = host.runs;
                self.streams += 1;
                self.stream_bytes += request.len() as u64;
                let answer = Err(StreamFailure::TimedOut);
                let patience = match kind {
                    StreamKind::Tables => limits::STREAM_TIME,
                    StreamKind::Message { within } => within,
                };
                let patience = self.now + patience;
                self.post(patience, from, Arrival::Answer { run, token, answer });
                let to = self.server_at(to);
                let length = request.len();
                if to.is_some_and(|to| self.network.is_far(from, to)) {
                    self.far_bytes += length as u64;
                }
                let way = to.and_then(|to| {
                    Some((to, self.network.stream(self.now, from, to, length, true)?))
                });
                if let Some((to, delay)) = way {
                    let arrival = Arrival::Request { from, run, token, bytes: request };
                    self.post(self.now + delay, to, arrival);
                }
            }
            Transmit::TcpProbe { to, token, timeout } => self.check(from, to, token, timeout),
            Transmit::Persist { file } => {
                let run = host.runs;
                self.post(
                    self.now + self.leaders.disk_time,
                    from,
                    Arrival::Persisted { run, file },
                );
            }
            Transmit::PersistList { file } => {
                let run = host.runs;
                self.post(
                    self.now + self.leaders.disk_time,
                    from,
                    Arrival::ListPersisted { run, file },
                );
            }
            Transmit::Announce { .. } => {}
        }
    }

    /// Returns whether two nodes can have a tunnel: the runtime closes a connection unless both have its key.
    fn share_key(&self, from: usize, to: usize) -> bool {
        let (Some(own), Some(other)) = (self.engine(from), self.engine(to)) else {
            return true; // a process can start before the packet arrives
        };
        let (own, other) = (own.ring(), other.ring());
        (own.is_empty() && other.is_empty())
            || own.ids().into_iter().any(|id| other.get(id).is_some())
    }

    /// Sends a packet through a tunnel, whose handshake is not simulated.
    fn send_tunneled(&mut self, from: usize, to: SocketAddr, packet: Vec<u8>) {
        self.trace.output("tunneled", &(to, &packet));
        self.stream_bytes += packet.len() as u64;
        if let Some(to) = self.host_at(to)
            && let Some(delay) = self.network.stream(self.now, from, to, packet.len(), false)
            && self.share_key(from, to)
            && !self.network.drops_tunnels
        {
            self.post(self.now + delay, to, Arrival::Tunneled { from, packet });
        }
    }

    fn send_datagram(&mut self, from: usize, to: usize, bytes: Vec<u8>) {
        if let Some(recorded) = &mut self.recorded {
            recorded.push((from, to, bytes.clone()));
        }
        if self.network.is_far(from, to) {
            self.far_datagrams += 1;
            self.far_bytes += bytes.len() as u64 + 28;
        }
        let fate = self.network.fate(self.now, from, to, bytes.len());
        let [first, second] = fate.copies;
        if let Some(delay) = second {
            self.post(self.now + delay, to, Arrival::Datagram { from, bytes: bytes.clone() });
        }
        if let Some(delay) = first {
            let mut bytes = bytes;
            if let Some(turn) = fate.corrupt {
                corrupt(&mut bytes, turn);
            }
            self.post(self.now + delay, to, Arrival::Datagram { from, bytes });
        }
    }
}

/// Flips up to four bits or truncates the datagram.
fn corrupt(bytes: &mut Vec<u8>, turn: u64) {
    let [kind, .., a, b] = turn.to_le_bytes();
    let bits = bytes.len() * 8;
    if bits == 0 {
        return;
    }
    let place = |part: u64| usize::try_from(part % bits as u64).unwrap_or(0);
    if kind < 32 {
        bytes.truncate(place(turn >> 8) / 8);
        return;
    }
    for part in 0..u64::from(1 + (a ^ b) % 4) {
        let bit = place(turn.rotate_left(u32::try_from(part * 13 + 8).unwrap_or(8)));
        if let Some(byte) = bytes.get_mut(bit / 8) {
            *byte ^= 1 << (bit % 8);
        }
    }
}

/// Adds a line to a log that is kept. The oldest line makes room.
fn keep_line<T>(log: Option<&mut VecDeque<T>>, line: T) {
    let Some(log) = log else { return };
    if log.len() >= limits::LOG_LINES {
        log.pop_front();
    }
    log.push_back(line);
}

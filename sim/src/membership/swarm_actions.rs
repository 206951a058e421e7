//! The actions that the swarm performs on a cluster.

use std::time::Duration;

use seafoam_proto::unstable::HoldKey;

use crate::checkers::payload;
use crate::swarm::Swarm;
use crate::swarm_options::Action;

/// Maximum number of hosts, including those whose process has ended.
const MOST_HOSTS: usize = 90;

impl Swarm {
    /// Performs one random action.
    pub(crate) fn act(&mut self) {
        self.end_leavers();
        let total: u64 = self.options.actions.iter().map(|(_, weight)| weight).sum();
        let mut place = self.random.below(total);
        let drawn = self.options.actions.iter().find(|(_, weight)| {
            let here = place < *weight;
            place = place.saturating_sub(*weight);
            here
        });
        let Some(action) = drawn.map(|(action, _)| *action) else { return };
        // Draw both nodes even if the action needs none, so that the random numbers depend on as
        // little as possible.
        let (one, other) = (self.any_running(), self.any_running());
        if let (Some(one), Some(other)) = (one, other) {
            self.do_it(action, one, other);
        }
        self.watch();
    }

    fn do_it(&mut self, action: Action, one: usize, other: usize) {
        let few = self.world.running().count() <= 2;
        let span = self.random.span(Duration::from_millis(10), self.options.longest_pause());
        let number = self.random.bits();
        match action {
            Action::Crash if !few => self.world.crash(one),
            Action::Vanish if !few => self.world.vanish(one),
            Action::Leave if !few && one != 0 => {
                self.leaving.push(one);
                self.world.begin_shutdown(one);
            }
            Action::Crash | Action::Vanish | Action::Leave => {}
            Action::Restart => self.restart(false),
            Action::Rename => self.restart(true),
            Action::Join => self.join(),
            Action::Pause => self.world.pause(one, span),
            Action::Block => self.world.block(one, span),
            Action::Slow => self.world.slow(one, Duration::from_micros(number % 20_000)),
            Action::Clock => {
                // Real clocks are off by up to 100 ppm. The guarantees cover ten times as much.
                let ppm = i64::try_from(number % 2001).unwrap_or(0) - 1000;
                let ahead = if number.is_multiple_of(5) { span } else { Duration::ZERO };
                self.world.set_clock(one, ahead, ppm);
            }
            Action::Wall => {
                let hours = i64::try_from(number % 7_200_000).unwrap_or(0) - 3_600_000;
                self.world.set_wall(one, hours);
            }
            Action::Partition => self.partition(),
            Action::OneWay => self.world.network.cut_one_way(one, other),
            Action::Clog => self.world.network.clog(one, other, self.world.now + span),
            Action::Heal => self.world.network.heal(),
            // Two nodes that removed each other do not find each other again by themselves.
            Action::Remove if self.removed.contains(&(other, one)) => {}
            Action::Remove => {
                self.removed.insert((one, other));
                let name = self.name_of(other);
                self.world.command(one, |engine, now| drop(engine.remove_node(now, &name)));
            }
            Action::Accuse => {
                let name = self.name_of(other);
                let accused = seafoam_proto::NodeStatus::Suspected;
                self.world.command(one, |engine, now| {
                    drop(engine.update_node_status(now, &name, accused));
                });
            }
            Action::Tags => self.tag(one, !number.is_multiple_of(4)),
            Action::Broadcast => self.broadcast(one, false),
            Action::Message => self.message(one, other, false),
            Action::Receipt => self.receipt(one, false),
            Action::Move => self.move_one(),
            Action::Readdress => {
                // Delay until a node checks the addresses of its host.
                let after = Duration::from_millis(number % 3000);
                self.world.move_host(one, after);
            }
            Action::Reset => self.world.reset_watches(one),
            Action::Live => self.live(one, number),
            Action::Flood => self.flood(one, other, number),
            Action::Call => self.call(one, other, number),
        }
    }

    fn any_running(&mut self) -> Option<usize> {
        let leaving = &self.leaving;
        let running: Vec<_> = self.world.running().filter(|node| !leaving.contains(node)).collect();
        self.random.pick(&running).copied()
    }

    fn name_of(&self, node: usize) -> String {
        self.checkers.facts.life(node).map_or_else(String::new, |life| life.name.to_string())
    }

    /// Adds a host and starts a node on it, with node 0 and a random node as seeds.
    pub(crate) fn join(&mut self) {
        if self.world.nodes() >= MOST_HOSTS {
            return;
        }
        let other = self.random.place(self.world.nodes().max(1));
        let node = self.world.add_host();
        self.start_as(node, &self.options.name_of(node), &[0, other]);
        self.watch();
    }

    pub(crate) fn start_as(&mut self, node: usize, name: &str, seeds: &[usize]) {
        self.world.configure(self.options.config(node));
        self.world.start_as(node, name, seeds);
    }

    /// Sends up to 299 messages or broadcasts at once.
    fn flood(&mut self, one: usize, other: usize, number: u64) {
        for _ in 0..number % 300 {
            match number & 1024 {
                0 => self.broadcast(one, false),
                _ => self.message(one, other, false),
            }
        }
    }

    /// Makes a call that reads or changes what one node knows about another.
    fn call(&mut self, one: usize, other: usize, number: u64) {
        let (name, address) = (self.name_of(other), self.world.current_address(other));
        let text = format!("host-{other}:7000");
        self.world.command(one, |engine, now| match number % 4 {
            0 => drop(engine.ping(now, address, 1, Duration::from_secs(2))),
            1 => drop(engine.add_node(now, &text, &[address])),
            2 => drop(engine.touch_node(now, &name)),
            _ => drop(engine.why(now, &name)),
        });
    }

    /// Returns true if a running process on any host has this name.
    pub(crate) fn is_taken(&self, name: &str) -> bool {
        self.options.has_names() && self.checkers.facts.named(name).is_some()
    }

    /// Starts the node of an ended process on another host.
    fn move_one(&mut self) {
        let down = self.world.stopped();
        let (Some(node), Some(of)) =
            (self.random.pick(&down).copied(), self.random.pick(&down).copied())
        else {
            return;
        };
        let name = self.options.name_of(of);
        if !self.options.has_names() || self.is_taken(&name) {
            return;
        }
        let other = self.random.place(self.world.nodes());
        self.start_as(node, &name, &[0, other]);
    }

    fn restart(&mut self, rename: bool) {
        let down = self.world.stopped();
        let Some(node) = self.random.pick(&down).copied() else { return };
        let other = self.random.place(self.world.nodes());
        let own = self.options.name_of(node);
        let name = if rename || self.is_taken(&own) {
            format!("again-{}-{node}", self.random.below(1_000_000))
        } else {
            own
        };
        self.start_as(node, &name, &[0, other]);
    }

    fn partition(&mut self) {
        let mut nodes: Vec<_> = (0..self.world.nodes()).collect();
        self.random.shuffle(&mut nodes);
        let mut place = 1 + self.random.place(nodes.len().saturating_sub(1));
        let datacenters = usize::from(self.options.datacenters);
        if datacenters > 1 && self.random.chance(500) {
            let one = self.random.place(datacenters); // the datacenter to cut off
            nodes.sort_by_key(|node| node % datacenters != one);
            place = nodes.partition_point(|node| node % datacenters == one);
        }
        let (left, right) = nodes.split_at(place.min(nodes.len()));
        self.world.network.heal();
        self.world.network.partition(left, right);
    }

    /// Ends the processes that have finished leaving.
    fn end_leavers(&mut self) {
        let left: Vec<_> = self.leaving.extract_if(.., |node| self.world.has_left(*node)).collect();
        for node in left {
            self.world.crash(node);
        }
    }

    /// Returns the processes on all other nodes.
    fn others(&self, node: usize) -> Vec<(usize, u64)> {
        let others = self.checkers.facts.lives().filter(|(other, _)| *other != node);
        others.map(|(other, life)| (other, life.run)).collect()
    }

    /// Sends a broadcast. With `to_all`, every running node must receive it.
    pub(crate) fn broadcast(&mut self, node: usize, to_all: bool) {
        self.number += 1;
        let (number, length) = (self.number, self.random.between(8, 256));
        let bytes = payload(number, usize::try_from(length).unwrap_or(8));
        let sent = self.world.command(node, |engine, now| engine.broadcast(now, &bytes));
        if sent.is_none_or(|sent| sent.is_err()) {
            return;
        }
        let wanted = if to_all { self.others(node) } else { Vec::new() };
        self.note(node, number, bytes, wanted, true);
    }

    /// Sends a message to one node. With `surely`, it must arrive.
    pub(crate) fn message(&mut self, from: usize, to: usize, surely: bool) {
        self.number += 1;
        let (number, kind) = (self.number, self.random.below(4));
        let most = if kind == 0 { 20_000 } else { 1000 };
        let length = usize::try_from(self.random.between(8, most)).unwrap_or(8);
        let bytes = payload(number, length);
        let Some(process) = self.checkers.facts.process(to) else { return };
        let wanted = if surely { vec![process] } else { Vec::new() };
        // Record the message first, because a message to the node itself arrives at once.
        self.note(from, number, bytes.clone(), wanted, false);
        let address = self.world.current_address(to);
        let sent =
            self.world.command(from, |engine, now| engine.send(now, address, &bytes, number));
        if sent.is_none_or(|sent| sent.is_err()) {
            self.checkers.facts.messages.remove(&number);
        }
    }

    fn note(
        &mut self,
        from: usize,
        number: u64,
        bytes: Vec<u8>,
        wanted: Vec<(usize, u64)>,
        to_all: bool,
    ) {
        let facts = &mut self.checkers.facts;
        let Some(from) = facts.process(from) else { return };
        let sent = crate::checkers::Sent { at: self.world.now, from, wanted, bytes };
        let sent_so_far = if to_all { &mut facts.broadcasts } else { &mut facts.messages };
        sent_so_far.insert(number, sent);
    }

    /// Sends a broadcast with a receipt. With `to_all`, every running node must confirm it.
    pub(crate) fn receipt(&mut self, node: usize, to_all: bool) {
        self.number += 1;
        let number = self.number;
        let bytes = payload(number, 40);
        let timeout = Duration::from_secs(5);
        let sent = self.world.command(node, |engine, now| {
            engine.broadcast_with_receipt(now, &bytes, number, timeout)
        });
        if sent.is_none_or(|sent| sent.is_err()) {
            return;
        }
        let wanted = if to_all { self.others(node) } else { Vec::new() };
        self.note(node, number, bytes, wanted, true);
        let process = self.checkers.facts.process(node);
        if let Some(process) = process {
            self.checkers.facts.receipts.insert(number, (self.world.now, process, to_all));
        }
    }

    /// Changes settings that can be changed at run time.
    fn live(&mut self, node: usize, number: u64) {
        self.lives.insert(node, number);
        self.apply(node);
    }

    fn apply(&mut self, node: usize) {
        let tags = self.checkers.facts.tags.get(&node).cloned().unwrap_or_default();
        let number = self.lives.get(&node).copied().unwrap_or(0);
        let part = |shift: u32, most: u64| u32::try_from((number >> shift) % most).unwrap_or(0);
        let mut config = self.options.config(node).without_env().multicast_enabled(false);
        if number != 0 {
            config = config
                .leader_priority(u8::try_from(part(0, 5)).unwrap_or(0))
                .leader_eligible(part(5, 3) != 0)
                .min_ping_time_millis(100 + part(10, 300))
                .ping_history_frontload_millis(part(20, 1000))
                .max_broadcast_bytes(256 - part(30, 100));
        }
        let Ok(settings) = config.tags(tags.as_str()).resolve() else { return };
        self.world.command(node, |engine, now| {
            engine.apply_settings(now, &settings);
            _ = engine.want_hold(now, &HoldKey::Lead, part(40, 3) == 1);
        });
    }

    /// Sets the tags of a node, or removes them.
    pub(crate) fn tag(&mut self, node: usize, any: bool) {
        self.number += 1;
        let mut tags = if any { format!("number={}", self.number) } else { String::new() };
        if any {
            let rest = self.options.tags_of(node).saturating_sub(tags.len());
            tags.extend(std::iter::repeat_n('x', rest));
        }
        if self.world.runs(node) {
            self.checkers.facts.tags.insert(node, tags);
            self.apply(node);
        }
    }
}

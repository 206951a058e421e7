//! What happens in a run: programs speak, faults occur, and then the group heals and comes to rest.

use std::time::Duration;

use seafoam_proto::Time;

use super::Swarm;
use super::deeds::What;
use super::drawn::{Drawn, Fault};
use super::scene::Task;
use crate::checkers::payload;
use crate::driver::Workload;

/// Maximum number of hosts, with those whose process has ended.
const MOST_HOSTS: usize = 30;
/// Maximum number of running processes.
const MOST_RUNNING: usize = 12;
/// Time for the members to find each other, and to divide their work.
const SETTLING: Duration = Duration::from_secs(20);
/// Maximum time in which programs handle what they have received.
const WORKING_OFF: Duration = Duration::from_secs(60);

impl Workload for Swarm {
    fn now(&self) -> Time {
        self.scene.world.now
    }

    fn has_failed(&self) -> bool {
        !self.promises.violations.is_empty()
    }

    fn begin(&mut self) {
        for node in 0..self.drawn.nodes {
            self.scene.world.add_host();
            self.start(node);
        }
        self.pass(SETTLING);
        self.scene.world.network.loss_permille = self.drawn.loss_permille;
        self.scene.world.network.stream_loss_permille = self.drawn.loss_permille;
        self.promises.facts.is_lossy = self.drawn.loss_permille > 0;
    }

    fn play_round(&mut self, _: usize) {
        let pause = self.random.exponential(self.drawn.pause);
        self.pass(pause);
        self.speak();
        if self.scene.world.now >= self.next_fault {
            self.next_fault = self.scene.world.now + self.random.exponential(self.drawn.calm);
            let fault = self.random.pick(&self.drawn.faults).copied();
            fault.into_iter().for_each(|fault| self.fail(fault));
        }
    }

    /// Ends the faults. Programs that hang go on hanging for a while, and then are killed. In the end,
    /// the checkers judge the group at rest.
    fn recover(&mut self) {
        self.reconnect();
        self.scene.world.wake_all();
        self.scene.world.network.loss_permille = 0;
        self.scene.world.network.stream_loss_permille = 0;
        self.pass(SETTLING);
        self.promises.facts.is_lossy = false;
        self.speak_in_turn();
        for node in self.nodes(|_| true) {
            let program = self.programs.get(&node);
            if program.is_some_and(|it| it.next() == Time::NEVER && it.hangs(self.scene.world.now))
            {
                self.stop(node, false);
            }
        }
        if self.programs.is_empty() {
            self.start(0);
        }
        self.pass(SETTLING * 2);
        self.speak_in_turn();
        let began = self.scene.world.now;
        while !self.has_failed()
            && self.scene.world.now.since(began) < WORKING_OFF
            && !self.programs.values().all(super::Program::is_idle)
        {
            self.pass(Duration::from_secs(1));
        }
        self.pass(Duration::from_secs(10));
        if !self.has_failed() {
            self.promises.conclude();
        }
    }
}

impl Swarm {
    /// Lets each program send some messages and a broadcast.
    fn speak_in_turn(&mut self) {
        for _ in 0..3 {
            for node in self.nodes(|_| true) {
                let length = Drawn::length(&mut self.random);
                if let Some(program) = self.programs.get_mut(&node).filter(|it| it.is_serving()) {
                    program.publish(&mut self.scene, Task::Store, length);
                }
                self.broadcast(node);
                self.settle();
                self.pass(Duration::from_millis(100));
            }
        }
        self.pass(Duration::from_secs(5));
    }

    fn nodes(&self, is_meant: impl Fn(&super::Program) -> bool) -> Vec<usize> {
        let chosen = self.programs.iter().filter(|(_, program)| is_meant(program));
        chosen.map(|(node, _)| *node).collect()
    }

    fn broadcast(&mut self, node: usize) {
        let number = self.scene.next_number();
        let bytes = payload(number, 30);
        let sent = self.scene.world.command(node, |engine, now| engine.broadcast(now, &bytes));
        if sent.is_some_and(|sent| sent.is_ok()) {
            self.scene.note(node, What::Broadcasts(number));
        }
    }

    /// Lets a program that can act send something.
    fn speak(&mut self) {
        let now = self.scene.world.now;
        let speakers = self.nodes(|program| program.is_serving() && !program.hangs(now));
        let (speaker, other) =
            (self.random.pick(&speakers).copied(), self.random.pick(&speakers).copied());
        let (Some(node), Some(other)) = (speaker, other) else { return };
        if self.scene.world.is_held(node) {
            return;
        }
        let Some(program) = self.programs.get_mut(&node) else { return };
        let (own, name) = ((node, program.group()), crate::World::name(other));
        if self.scene.random.chance(200) {
            program.streams.open(&mut self.scene, own, other);
        }
        match self.random.below(10) {
            0 => self.broadcast(node),
            1 | 2 if node != other => _ = self.scene.ask(own, &name),
            3 if node != other => {
                let length = Drawn::length(&mut self.random);
                self.scene.send(own, Some(&name), Task::Store, length);
            }
            _ => {
                let waits = self.random.chance(700);
                for _ in 0..self.random.between(1, self.drawn.burst) {
                    let task = self.random.pick(&self.drawn.tasks).copied();
                    let task = task.filter(|_| self.random.chance(200)).unwrap_or_default();
                    let length = Drawn::length(&mut self.random);
                    match waits {
                        true => program.publish(&mut self.scene, task, length),
                        false => program.post(&mut self.scene, task, length),
                    }
                }
            }
        }
        self.settle();
    }

    /// Lets a fault occur.
    fn fail(&mut self, fault: Fault) {
        let all = self.nodes(|_| true);
        let Some(node) = self.random.pick(&all).copied() else { return };
        let now = self.scene.world.now;
        let span = self.random.span(Duration::from_millis(50), Duration::from_secs(20));
        let is_whole = self.random.chance(500);
        let until = if self.random.chance(300) { Time::NEVER } else { now + span };
        match fault {
            Fault::Kill if all.len() > 2 => self.stop(node, false),
            Fault::End if all.len() > 2 => self.end(node),
            Fault::Kill | Fault::End => {}
            Fault::Start => _ = self.start_another(),
            Fault::Replace => self.replace(&all),
            Fault::Pause => self.scene.world.pause(node, span),
            Fault::Cut => {
                let mut victims = all.clone();
                self.random.shuffle(&mut victims);
                victims.truncate(self.random.place(all.len() / 2) + 1);
                let others: Vec<_> = all.into_iter().filter(|it| !victims.contains(it)).collect();
                self.scene.world.network.partition(&victims, &others);
                self.cut.extend(&victims);
                if victims.len() >= others.len() {
                    self.cut.extend(&others);
                }
            }
            Fault::Heal => self.reconnect(),
            Fault::Freeze | Fault::Hang => {
                let as_a_whole = fault == Fault::Freeze || is_whole && until != Time::NEVER;
                if let Some(program) = self.programs.get_mut(&node) {
                    program.hang(now, until, as_a_whole);
                }
            }
        }
        self.settle();
    }

    fn reconnect(&mut self) {
        self.scene.world.network.heal();
        self.cut.clear();
    }

    /// Starts a process on a new host, or on one whose process has ended. Returns its node.
    fn start_another(&mut self) -> Option<usize> {
        if self.programs.len() >= MOST_RUNNING {
            return None;
        }
        let hosts = self.scene.world.nodes();
        let free = self.scene.world.stopped();
        let chosen = self.random.pick(&free).copied().filter(|_| self.random.chance(500));
        let node = match chosen {
            Some(node) => node,
            None if hosts < MOST_HOSTS => self.scene.world.add_host(),
            None => free.first().copied()?,
        };
        self.start(node);
        Some(node)
    }

    /// Starts a successor for each program. The old ones end when these are ready.
    fn replace(&mut self, all: &[usize]) {
        for old in all {
            let Some(new) = self.start_another() else { return };
            self.replaced.insert(self.scene.process(new), self.scene.process(*old));
        }
    }
}

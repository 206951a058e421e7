//! Calls for tasks and locks, and the clusters that decide them.

use std::time::Duration;

use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::{Finding, RunId, RunStatus};
use seafoam_proto::{Config, Result};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds};

/// A call for a task or lock.
#[derive(Clone, Copy)]
pub struct Call {
    pub node: usize,
    pub id: RunId,
}

impl Call {
    pub fn lock(world: &mut World, node: usize, name: &str, options: LockOptions) -> Self {
        Self { node, id: world.call(node, |engine, now| engine.begin_lock(now, name, options)) }
    }

    pub fn task(world: &mut World, node: usize, name: &str) -> Self {
        let options = TaskOptions::default();
        Self {
            node,
            id: world.call(node, |engine, now| engine.begin_task(now, name, None, options)),
        }
    }

    pub fn waiter(world: &mut World, node: usize, name: &str, wait: Option<Duration>) -> Self {
        Self {
            node,
            id: world
                .call(node, |engine, now| engine.begin_waiting_lock(now, name, leased(), wait)),
        }
    }

    /// Calls an occurrence of the task "report".
    pub fn report(world: &mut World, node: usize, scheduled: u64, options: TaskOptions) -> Self {
        Self {
            node,
            id: world.call(node, |engine, now| {
                engine.begin_task(now, "report", Some(scheduled), options)
            }),
        }
    }

    pub fn end(self, world: &mut World, failure: Option<&str>) {
        world.command(self.node, |engine, now| engine.end_run(now, self.id, failure));
    }

    pub fn status(self, world: &mut World) -> RunStatus {
        world.command(self.node, |engine, now| engine.run_status(now, self.id)).unwrap()
    }

    pub fn start(self, world: &mut World) -> Option<u64> {
        Some(world.command(self.node, |engine, now| engine.start_run(now, self.id))??.token)
    }

    /// Waits for the decision. Returns the token, or `None` if there is another holder.
    pub fn acquire(self, world: &mut World) -> Result<Option<u64>> {
        let deadline = world.now + seconds(200);
        loop {
            assert!(world.now < deadline, "no decision");
            match self.status(world) {
                RunStatus::Waiting => world.run(millis(2)),
                RunStatus::Over(result) => return result.map(|_| None),
                _ => return Ok(self.start(world)),
            }
        }
    }

    /// Waits until the call is the holder.
    #[track_caller]
    pub fn held(self, world: &mut World) -> Self {
        self.acquire(world).unwrap().unwrap();
        self
    }

    pub fn release(self, world: &mut World) {
        self.end(world, None);
        while self.status(world) == RunStatus::Ending {
            world.run(millis(2));
        }
        world.command(self.node, |engine, now| engine.remove_run(now, self.id));
    }

    /// Acquires and releases.
    pub fn run(self, world: &mut World) -> Result<Option<u64>> {
        let result = self.acquire(world);
        self.release(world);
        result
    }
}

pub fn leased() -> LockOptions {
    LockOptions::default()
}

pub fn timed() -> LockOptions {
    LockOptions::default().at_most(seconds(1800))
}

pub fn store() -> Config {
    plain().arbiter("custom")
}

pub fn postgres() -> Config {
    plain().arbiter("postgres://database.invalid/shop")
}

pub fn kubernetes() -> Config {
    plain().arbiter("kubernetes")
}

pub fn voters() -> Config {
    listing(0..3)
}

/// Returns a configuration for which the store of the machine decides.
pub fn one_machine() -> Config {
    plain().listen_ip("127.0.0.1")
}

/// Returns a world without nodes, in which the decider of this configuration can store something.
pub fn deciding(seed: u64, config: Config) -> World {
    let is_local = *config.value("listen_ip").unwrap() == b"127.0.0.1";
    let mut world = World::new(seed, config);
    if is_local {
        world.use_one_machine();
    } else {
        world.give_user_directories();
    }
    world
}

pub fn running(config: Config, count: usize) -> World {
    let mut world = deciding(1, config);
    world.start_many(count);
    world.run(seconds(20));
    world
}

/// Waits for the result of an operator's request to node 0.
pub fn finding(world: &mut World) -> Result<Finding> {
    let poll = |_| {
        world.run(millis(10));
        world.findings.pop()
    };
    (0..1000).find_map(poll).unwrap()
}

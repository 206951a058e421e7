//! Random deployments on one machine.

use std::rc::Rc;

use seafoam_proto::secure::KeyList;

use super::process::{LEAD, Process, Spec};
use super::world::{Defect, Workers, World};

const SUBJECTS: [&str; 4] = [LEAD, "mailer", "reports", "beat"];
const DEPLOYMENTS_PER_RUN: usize = 6;
/// Time within which every subject has a holder after the last fault.
const RECOVERY: u64 = 20_000;

/// What is fixed for one run.
struct Run {
    world: World,
    clusters: u64,
    users: u64,
    has_disks: bool,
}

/// Runs the deployments of one seed.
pub fn run(seed: u64, defect: Option<Defect>) -> World {
    let all =
        [Workers::Itself, Workers::Itself, Workers::AwaitedChildren, Workers::ChildrenWithoutWill];
    let workers = if defect.is_some() { Workers::Itself } else { all[(seed % 4) as usize] };
    let world = World::new(seed, workers, defect);
    let run = Run {
        clusters: 1 + world.below(2),
        users: 1 + world.below(2),
        has_disks: defect.is_none() && world.below(3) == 0,
        world,
    };
    run.scale_to(3);
    for _ in 0..DEPLOYMENTS_PER_RUN {
        run.world.interrupts_one_in.set([0, 300, 2000][run.world.below(3) as usize]);
        run.deploy();
        run.world.counts.borrow_mut().deployments += 1;
        run.world.run(run.world.below(4000));
    }
    run.recover();
    run.world
}

impl Run {
    fn deploy(&self) {
        match self.world.below(9) {
            0 => self.rolling_update(),
            1 => self.blue_green_update(),
            2 => self.scale_to(self.world.below(11) as usize),
            3 => self.restart_from_zero(),
            4 => self.short_lived_members(),
            5 => self.pauses(),
            6 => self.crashes(),
            7 => self.rotate_keys(),
            _ => self.pause_beside_jobs(),
        }
    }

    fn start(&self) -> Rc<Process> {
        let world = &self.world;
        let first = SUBJECTS[world.below(4) as usize];
        let subjects = SUBJECTS.into_iter().filter(|it| *it == first || world.below(4) == 0);
        let is_free = |disk: &usize| world.live().iter().all(|it| it.spec.disk != Some(*disk));
        let cluster = world.below(self.clusters) as usize;
        world.start(Spec {
            cluster,
            subjects: subjects.collect(),
            is_ineligible: false,
            user: world.below(self.users) as u32,
            disk: (cluster * 100..).find(is_free).filter(|_| self.has_disks),
        })
    }

    /// Stops a process in order, often slowly, or kills it.
    fn stop(&self, process: &Rc<Process>) {
        let world = &self.world;
        match world.below(4) {
            0 => world.kill(process),
            1 => process.leaves_at.set(Some(world.now.get() + world.below(8000))),
            _ => process.leaves_at.set(Some(world.now.get())),
        }
    }

    /// Returns the processes that were not told to stop.
    fn staying(&self) -> Vec<Rc<Process>> {
        self.world.live().into_iter().filter(|it| it.leaves_at.get().is_none()).collect()
    }

    /// Returns a process, often the one that has a lock.
    fn pick(&self) -> Option<Rc<Process>> {
        let (world, all) = (&self.world, self.staying());
        let leader = world.holder(world.below(self.clusters) as usize, LEAD);
        let any = all.get(world.below(all.len().max(1) as u64) as usize).cloned();
        leader.filter(|_| world.below(2) == 0).or(any)
    }

    fn wait(&self, at_most: u64) {
        self.world.run(self.world.below(at_most));
    }

    fn rolling_update(&self) {
        for old in self.staying() {
            self.start();
            self.wait(1500);
            self.stop(&old);
            self.wait(500);
        }
    }

    fn blue_green_update(&self) {
        let blue = self.staying();
        blue.iter().for_each(|_| drop(self.start()));
        self.wait(4000);
        blue.iter().for_each(|old| self.stop(old));
    }

    fn scale_to(&self, count: usize) {
        let present = self.staying();
        present.iter().skip(count).for_each(|it| self.stop(it));
        for _ in present.len()..count {
            self.start();
            self.wait(200);
        }
    }

    fn restart_from_zero(&self) {
        self.world.live().iter().for_each(|it| self.world.kill(it));
        self.wait(200);
        self.scale_to(1 + self.world.below(5) as usize);
    }

    fn short_lived_members(&self) {
        for _ in 0..5 {
            let process = self.start();
            self.wait(600);
            self.stop(&process);
        }
    }

    fn pause(&self, process: &Process, millis: u64) {
        self.world.note(format!("p{} is paused for {millis} ms", process.id));
        process.paused_until.set(self.world.now.get() + millis);
    }

    fn pauses(&self) {
        for _ in 0..3 {
            self.pick().inspect(|it| self.pause(it, self.world.below(16_000)));
            self.wait(4000);
            match (self.world.below(3), self.pick()) {
                (0, Some(process)) => self.world.kill(&process),
                (1, _) if self.staying().len() < 10 => drop(self.start()),
                _ => {}
            }
        }
    }

    fn crashes(&self) {
        for _ in 0..3 {
            self.pick().inspect(|it| self.world.kill(it));
            self.wait(300);
            self.start();
            self.wait(2000);
        }
    }

    /// Rotates the key as the manual describes, with restarts after each step.
    fn rotate_keys(&self) {
        let world = &self.world;
        let (old, new) = (world.keys.borrow()[0].0[0].clone(), world.new_key());
        for keys in [vec![old.clone(), new.clone()], vec![new.clone(), old], vec![new]] {
            let keys = KeyList(keys);
            world.note(format!("the keys change to {}", keys.shown()));
            world.keys.borrow_mut()[0] = keys.clone();
            while world.live().iter().any(|it| it.spec.cluster == 0 && *it.keys.borrow() != keys) {
                world.run(100);
            }
            self.pick().inspect(|it| self.stop(it));
            self.start();
            self.wait(1000);
        }
    }

    /// Pauses the holder of the lock, and checks that the jobs of the other processes go on.
    fn pause_beside_jobs(&self) {
        let world = &self.world;
        self.scale_to(self.staying().len().max(3));
        self.recover();
        let Some(leader) = world.holder(0, LEAD) else { return };
        let others = world.live().into_iter().filter(|it| it.id != leader.id);
        let jobs = others.flat_map(|it| SUBJECTS.map(|job| (it.clone(), job, it.term(world, job))));
        let jobs: Vec<_> = jobs.filter(|(.., term)| term.is_some()).collect();
        self.pause(&leader, 9000);
        world.run(13_000);
        for (process, job, term) in jobs {
            world.counts.borrow_mut().bystanders += 1;
            if process.term(world, job) != term {
                world.violate(format!("bystander p{} has lost {job:?}", process.id));
            }
        }
    }

    /// Ends all faults, and checks that everything that an application waits for gets a holder.
    fn recover(&self) {
        let world = &self.world;
        world.interrupts_one_in.set(0);
        let deadline = world.now.get() + 3 * RECOVERY;
        while world.live().iter().any(|it| !it.is_running(world) || it.leaves_at.get().is_some()) {
            if world.now.get() > deadline {
                for process in world.live().iter().filter(|it| it.leaves_at.get().is_some()) {
                    world.violate(format!("the leave of p{} does not complete", process.id));
                    world.kill(process);
                }
            }
            world.run(100);
        }
        world.run(RECOVERY);
        for process in world.live() {
            let is_idle = |it: &&&str| world.holder(process.spec.cluster, it).is_none();
            for subject in process.spec.subjects.iter().filter(is_idle) {
                world.violate(format!("p{} waits in vain for {subject:?}", process.id));
            }
        }
    }
}

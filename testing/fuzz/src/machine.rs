//! The target `machine`: other processes take the kernel's lock and slots, write statuses, and exit.
//! The node runs the socket logic that ships.

use std::rc::Rc;
use std::time::Duration;

use seafoam_proto::unstable::HoldKey;
use seafoam_proto::unstable::LockSockets;
use seafoam_proto::wire::{MemberRecord, Message, Record, Status};
use seafoam_proto::{Config, Time};

use crate::kernel::{Kernel, Name, SLOTS, Socket};
use crate::packets::{self, SPEAKERS, encode, home, speaker};
use crate::source::Source;
use crate::world::World;

/// Maximum number of steps for one input.
const LONGEST: usize = 100;
/// Number of consecutive steps of the sockets that counts as a busy loop.
const SPINS: usize = 20;

/// What an input has reached.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct LockReached {
    /// Hash of all outputs.
    pub trace: u64,
    /// Number of terms in which the node has led.
    pub tenures: usize,
    /// Whether it has replaced a silent holder, which it knows only from a valid status.
    pub was_deputy: bool,
    /// Number of statuses that it has received as the holder.
    pub statuses: usize,
}

/// Runs the steps that the input selects, twice. Checks the rules after each step.
pub fn machine(bytes: &[u8]) {
    assert_eq!(play_machine(bytes), play_machine(bytes), "the same inputs give the same outputs");
}

/// Runs the steps that the input selects.
pub fn play_machine(bytes: &[u8]) -> LockReached {
    let mut source = Source::new(bytes);
    let config = Config::new().listen_ip("127.0.0.1").multicast_enabled(false);
    let mut world = World::with(&config.leader_lease_millis(500_u32).last_will(!source.once_in(4)));
    let has_disk = source.once_in(4);
    world.command(|engine, now| {
        assert!(engine.use_machine_lock());
        if has_disk {
            engine.restore_lock_term(0);
        }
        assert!(engine.want_hold(now, &HoldKey::Lead, true).is_ok());
    });
    let kernel = Kernel::new(world);
    let sockets = LockSockets::new(&kernel).unwrap_or_else(|error| panic!("no slot: {error}"));
    let reached = LockReached::default();
    let mut player = Player { kernel, sockets, source, term: 0, leads: false, reached };
    for _ in 0..LONGEST {
        if player.source.is_empty() {
            break;
        }
        player.step();
        player.run_sockets();
    }
    LockReached { trace: player.kernel.world.get_mut().trace(), ..player.reached }
}

struct Player<'a> {
    kernel: Kernel,
    sockets: LockSockets<Rc<Socket>>,
    source: Source<'a>,
    /// The last term in which the node has led.
    term: u64,
    /// Whether it led at the last check.
    leads: bool,
    reached: LockReached,
}

impl Player<'_> {
    fn step(&mut self) {
        let (kernel, source) = (&mut self.kernel, &mut self.source);
        let slot = 1 + source.below(SLOTS - 1);
        match source.below(16) {
            0 | 1 => {
                if !kernel.has(Name::Lock) {
                    kernel.foreign.push(Name::Lock);
                }
                kernel.has_visitor.set(true);
            }
            2 => [Name::Lock, Name::Slot(0)].into_iter().for_each(|name| kernel.close(name)),
            3 | 4 => {
                kernel.foreign.push(Name::Slot(slot));
                kernel.foreign.extend((!source.once_in(8)).then_some(Name::Keys(slot)));
                let record = MemberRecord::bare(speaker(slot), home(slot), Status::Alive);
                let gossip = Message::Gossip { from: speaker(slot).short_id() };
                let bytes = encode(&gossip, &[Record::Member(record)]);
                kernel.world.get_mut().datagram(home(slot), &bytes);
            }
            5 => [Name::Slot(slot), Name::Keys(slot)].into_iter().for_each(|it| kernel.close(it)),
            6 | 7 => self.write_status(0, slot),
            8 | 9 => self.write_status(slot, slot),
            10 | 11 => {
                for _ in 0..source.pick(&[1, 4, 16]) {
                    let world = self.kernel.world.get_mut();
                    world.advance(Time(60_000), u8::MAX);
                    let has_changed = world.call(|engine, _| engine.take_machine_change());
                    if has_changed || self.sockets.timeout().is_some() {
                        self.run_sockets();
                    }
                }
            }
            12 if source.any() => kernel.world.get_mut().jump(Time(2_000_000)),
            12 => kernel.fails_after.set(Some(source.below(12))),
            _ => self.call(slot),
        }
    }

    /// Writes a status of the process `sender`, possibly a damaged one, on the connection to a slot.
    fn write_status(&mut self, slot: usize, sender: usize) {
        let Some(socket) = self.kernel.connection(Name::Slot(slot)) else { return };
        let (source, sender) = (&mut self.source, speaker(sender));
        let me = self.kernel.world.get_mut().overheard().me.short_id();
        let ids = [sender.short_id(), sender.short_id(), me, 0];
        let mut status = vec![60, source.any(), source.pick(&[0, 255])];
        status.extend(sender.instance.to_le_bytes());
        status.extend(source.pick(&ids).to_le_bytes());
        let terms = [self.term, self.term + 1, 1 << 30, 0, 1 << 45, u64::MAX];
        status.extend(source.pick(&terms).to_le_bytes());
        let (lease, hold) = (source.pick(&[500, 500, 0, u32::MAX]), source.pick(&[0, u32::MAX]));
        let successor = source.pick(&[0, 0, me, 1]);
        status.extend([successor, lease, hold].into_iter().flat_map(u32::to_le_bytes));
        let permits = source.pick(&[0_u16, 1, 200]);
        status.extend(permits.to_le_bytes());
        status.extend((0..u64::from(permits)).flat_map(u64::to_le_bytes));
        status.extend([source.pick(&[0, 1, 2]), source.any(), source.pick(&[0, 1]), 0]);
        status.extend(source.pick(&ids).to_le_bytes());
        let frame = [&(status.len() as u16).to_le_bytes(), &status[..]].concat();
        socket.unread.borrow_mut().extend(packets::damaged(source, frame));
        self.reached.statuses += usize::from(slot > 0);
    }

    fn call(&mut self, other: usize) {
        let (choice, flag) = (self.source.below(10), self.source.any());
        let world = self.kernel.world.get_mut();
        let (group, ticket) = (world.group, world.next_ticket());
        match choice {
            0 => world.command(|engine, now| engine.want_hold(now, &HoldKey::Lead, flag)),
            1 => world.command(|engine, now| engine.resign_after_work(now, None, ticket)),
            2 => world.command(|it, now| it.resign_after_work(now, Some(SPEAKERS[other]), ticket)),
            3 => {
                world.command(|it, now| it.share_work_exclusively(now, group, vec!["a".into()], 1));
            }
            4 => world.command(|it, now| it.set_lock_doubt(now, flag.then(|| "a seed".into()))),
            5 if flag => world.command(|engine, now| {
                engine.rule_out_lock(now, "far:1");
                assert!(!engine.has_machine_lock());
            }),
            6 => {
                let time = world.call(|engine, now| engine.work_may_last(now));
                assert!(time <= Duration::from_secs(2), "work outlasts its permit: {time:?}");
            }
            _ => {
                world.command(|engine, now| engine.want_hold(now, &HoldKey::Job("j".into()), flag));
            }
        }
    }

    fn run_sockets(&mut self) {
        for _ in 0..SPINS {
            let continues = self.sockets.step(&self.kernel).unwrap_or(false);
            self.check();
            if let Some(term) = self.kernel.unsaved_term.take() {
                let (world, is_written) = (self.kernel.world.get_mut(), !self.source.once_in(4));
                world.command(|engine, now| engine.handle_lock_term(now, term, is_written));
            } else if !continues {
                return;
            }
        }
        panic!("the sockets do not come to rest");
    }

    fn check(&mut self) {
        let term = self.kernel.world.get_mut().leading_term;
        if let Some(term) = term {
            assert!(self.kernel.has(Name::Lock), "the node leads without the lock");
            if !self.leads || term != self.term {
                assert!(term > self.term, "the term {term} follows {}", self.term);
                self.term = term;
                self.reached.tenures += 1;
            }
        }
        self.leads = term.is_some();
        self.reached.was_deputy |= self.kernel.has(Name::Deputy);
    }
}

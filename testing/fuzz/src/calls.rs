//! Steps of the target `groups`: calls for locks and tasks, and the rarer calls of the runtime.

use std::time::Duration;

use seafoam_proto::About;
use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::RunId;
use seafoam_proto::unstable::{GroupCall, GroupMessage, Response, Target};
use seafoam_proto::wire::{MemberRecord, Message, Record, Status};

use crate::packets::{SPEAKERS, encode, home, speaker};
use crate::source::Source;
use crate::world::World;

const TIMES: [Duration; 4] =
    [Duration::from_secs(1), Duration::ZERO, Duration::from_secs(60), Duration::MAX];

/// Begins a call for a lock or a task, or continues one of `runs`, which may have ended.
pub fn lock_or_task(source: &mut Source<'_>, world: &mut World, runs: &mut Vec<RunId>) {
    let (least, most, flag) = (source.pick(&TIMES), source.pick(&TIMES), source.any::<bool>());
    match (source.below(11), runs.iter().rev().nth(source.pick(&[0, 0, 1, 2])).copied()) {
        (0 | 1, Some(id)) => world.command(|engine, now| {
            let has_started = engine.start_run(now, id).is_some();
            assert!(!has_started || !engine.run_remaining(now, id).is_zero(), "it has expired");
            has_started
        }),
        (2, Some(id)) => world.command(|engine, now| engine.extend_lock(now, id, least, most)),
        (3, Some(id)) => world.command(|engine, now| engine.end_run(now, id, flag.then_some("no"))),
        (4, Some(id)) => world.command(|engine, now| engine.cancel_run(now, id)),
        (5, Some(id)) => world.command(|engine, now| engine.detach_run(now, id)),
        (6, Some(id)) => world.command(|engine, now| engine.remove_run(now, id)),
        (7 | 8, _) => {
            runs.extend(
                world.call(|it, now| it.begin_task(now, "t", None, TaskOptions::default())),
            );
        }
        _ => {
            let options = LockOptions::default().at_least(least);
            let options = if flag { options.at_most(most) } else { options };
            runs.extend(world.call(|engine, now| engine.begin_lock(now, "l", options)));
        }
    }
}

pub fn rare(source: &mut Source<'_>, world: &mut World, connection: u64) {
    let (group, ticket, peer) = (world.group, world.next_ticket(), SPEAKERS[0]);
    let (timeout, flag) = (source.pick(&TIMES), source.any());
    match source.below(12) {
        0 => world.command(|engine, now| {
            let message = GroupMessage::new(Target::All, &[3; 5], Response::None)?;
            engine.send_in_group(
                now,
                group,
                &message,
                Some(GroupCall { ticket, timeout: Some(timeout) }),
            )
        }),
        1 => world.command(|engine, now| engine.leave_group(now, group)),
        2 => world.command(|engine, now| engine.end_work_wait(now, group, flag)),
        3 => world.command(|engine, _| engine.group_frame_arriving(connection)),
        4 => world.command(|engine, now| engine.inspect_claim(now, "c", flag, ticket)),
        5 => world.command(|engine, now| engine.ping_member(now, peer, ticket, timeout)),
        6 => world.command(|engine, now| engine.learn(now, &[peer.into()])),
        7 => world.command(|engine, now| engine.share_voter_port(now)),
        8 => world.command(|engine, now| engine.announce_again(now)),
        9 => world.command(|engine, _| engine.set_tracing(flag)),
        10 => lose_exit_mark(world),
        _ => world.command(|engine, now| {
            let host = "ö".repeat(if flag { 1000 } else { 1 });
            engine.set_about(&About { host, ..About::default() });
            engine.collect_abouts(now);
        }),
    }
}

/// The engine finds the exit mark of the member, receives a report of its death, and no longer finds the mark.
fn lose_exit_mark(world: &mut World) {
    world.command(|engine, _| engine.enable_exit_marks());
    for status in [Status::Suspected, Status::Dead] {
        let record = Record::Member(MemberRecord::bare(speaker(0), home(0), status));
        world.datagram(
            home(1),
            &encode(&Message::Gossip { from: speaker(1).short_id() }, &[record]),
        );
        world.command(|engine, now| {
            while let Some(mark) = engine.poll_exit_mark() {
                engine.handle_exit_mark(now, mark, status != Status::Dead);
            }
        });
    }
}

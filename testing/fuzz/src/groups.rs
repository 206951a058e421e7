//! The target `groups`: a known member opens connections, sends frames and batches, changes its roles, and
//! sends messages about subjects, work, wills, claims, tasks and the leases of jobs.

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::HoldKey;
use seafoam_proto::unstable::RunId;
use seafoam_proto::unstable::{GroupCall, GroupMessage, Response, Target};
use seafoam_proto::wire::{FrameWriter, MemberRecord, Message, Record, Status};
use seafoam_proto::{Config, GroupFlow, GroupFrame, GroupFrameKind, GroupRun, StreamFailure, Time};
use seafoam_proto::{Engine, Result};

use crate::calls;
use crate::packets::{self, encode, home, speaker};
use crate::source::Source;
use crate::subjects;
use crate::tag;
use crate::world::World;

/// Maximum number of steps in one run.
const LONGEST: usize = 200;
const ROLES: [&str; 9] =
    ["g & ~", "g+ ~", "g+? & ~", "g!=000001 ~", "g=000002*1 ~", "g> ~", "g", "", "#"];
/// The message kinds of work, wills, claims, registers and the leases of jobs.
const KINDS: [u8; 12] = [38, 39, 50, 51, 52, 53, 54, 55, 56, 57, 62, 63];

/// What a run has reached.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Reached {
    /// Hash of all outputs.
    pub trace: u64,
    /// Number of frames on connections that the engine has accepted.
    pub frames: usize,
    /// Number of batches that it has accepted.
    pub batches: usize,
    /// Number of frames that it has written.
    pub written: usize,
}

/// Runs the steps that the input selects, twice. Checks the rules after each step.
pub fn groups(bytes: &[u8]) {
    assert_eq!(play_groups(bytes), play_groups(bytes), "the same inputs give the same outputs");
}

/// Runs the steps that the input selects.
pub fn play_groups(bytes: &[u8]) -> Reached {
    let mut source = Source::new(bytes);
    let voter = source.pick(&[Some("me=127.0.0.1:1000"), Some("peer=127.0.0.1:2000"), None]);
    let voters: Vec<_> = voter.into_iter().map(str::to_owned).collect();
    let config = Config::new().multicast_enabled(false).lighthouses(voters);
    let world = World::with(&config.leader_lease_millis(500_u32));
    let mut player = Player {
        world,
        source,
        version: 0,
        next: 1,
        runs: Vec::new(),
        reached: Reached::default(),
    };
    player.change_roles();
    player.open();
    for _ in 0..LONGEST {
        if player.source.is_empty() {
            break;
        }
        player.step();
    }
    player.world.advance(Time(3_000_000), 1);
    Reached { trace: player.world.trace(), ..player.reached }
}

struct Player<'a> {
    world: World,
    source: Source<'a>,
    /// Version of the member's tags.
    version: u32,
    /// The number that the engine most likely expects next.
    next: u64,
    runs: Vec<RunId>,
    reached: Reached,
}

impl Player<'_> {
    fn step(&mut self) {
        match self.source.below(22) {
            0 => self.change_roles(),
            1 => self.open(),
            2 => self.respond_to_opening(),
            3 | 4 => self.send_frame(),
            5 => self.send_batch(),
            6 => self.write(),
            7 => {
                let bytes = packets::from_group_member(&mut self.source, &self.world.overheard());
                self.world.datagram(home(0), &bytes);
            }
            8 | 9 => self.send_other_message(),
            10 => {
                let span = self.source.pick(&[50_000, 300_000, 1_000_000, 4_000_000]);
                self.world.advance(Time(span), u8::from(!self.source.once_in(8)));
            }
            11 => self.end_exchange(),
            12..16 => self.call(),
            16..20 => calls::lock_or_task(&mut self.source, &mut self.world, &mut self.runs),
            _ => {
                let connection = self.connection();
                calls::rare(&mut self.source, &mut self.world, connection);
            }
        }
    }

    fn record(&self, roles: &str) -> Record {
        let mut record = MemberRecord::bare(speaker(0), home(0), Status::Alive);
        let lengths = [0, 0, roles.len() as u8, 0];
        record.tags =
            Some([&self.version.to_le_bytes(), &lengths, roles.as_bytes()].concat().into());
        Record::Member(record)
    }

    fn change_roles(&mut self) {
        self.version += 1;
        let roles = self.source.pick(&ROLES);
        let bytes = encode(&Message::Gossip { from: speaker(0).short_id() }, &[self.record(roles)]);
        self.world.datagram(home(0), &bytes);
    }

    /// Returns one of the latest connections, which may have ended.
    fn connection(&mut self) -> u64 {
        let all = &self.world.connections;
        all.iter()
            .rev()
            .nth(self.source.pick(&[0, 0, 0, 1, 2]).min(all.len().saturating_sub(1)))
            .map_or(0, |it| *it)
    }

    fn open(&mut self) {
        let (from, to) = (speaker(0).short_id(), self.world.overheard().me.short_id());
        let (epoch, acknowledged) =
            (self.source.pick(&[2, 3]), self.source.pick(&[0, 0, 0, 2, 2, u64::MAX]));
        let request = stream(&Message::GroupOpen { from, to, epoch, acknowledged }, b"g");
        let accepted = self.world.call(|engine, now| engine.accept_group_connection(now, &request));
        self.next = acknowledged.saturating_add(1);
        self.world.connections.extend(accepted.map(|(token, _)| token));
    }

    fn respond_to_opening(&mut self) {
        let (token, delivered) = (self.connection(), self.source.pick(&[0, 0, 1, 9]));
        let opened = Message::GroupOpened { from: speaker(0).short_id(), delivered, release: 8 };
        let response = Ok(stream(&opened, &[]));
        match self.source.below(4) {
            0 => self.world.command(|engine, now| engine.group_disconnected(now, token)),
            _ => self.world.command(|engine, now| engine.group_connected(now, token, &response)),
        }
    }

    fn number(&mut self) -> u64 {
        self.source.pick(&[self.next, self.next, self.next, 1, 2, 0])
    }

    fn frame(&mut self, kind: GroupFrameKind, number: u64) -> GroupFrame {
        let length = self.source.pick(&[8, 0, 3, 2000]);
        if matches!(kind, GroupFrameKind::Message | GroupFrameKind::Keys) && length == 3 {
            let payload = subjects::payload(&mut self.source).into();
            return GroupFrame::new(GroupFrameKind::Keys, number, payload);
        }
        GroupFrame::new(kind, number, vec![1; length].into())
    }

    fn send_frame(&mut self) {
        use GroupFrameKind::{
            Ack, Answer, Full, Keys, Message, Missed, Part, Refusal, Request, Resume, State, Want,
        };
        let kinds =
            [Message, Request, Ack, Answer, State, Keys, Missed, Refusal, Full, Want, Part, Resume];
        let (token, kind, number) = (self.connection(), self.source.pick(&kinds), self.number());
        let frame = self.frame(kind, number);
        let flow = self.world.call(|engine, now| engine.handle_group_frame(now, token, frame));
        if flow == GroupFlow::Close {
            self.world.command(|engine, now| engine.group_disconnected(now, token));
        }
        self.next = self.next.max(number.saturating_add(1));
        self.reached.frames += usize::from(flow == GroupFlow::Continue);
    }

    fn send_batch(&mut self) {
        let (token, first, mut bytes) = (self.connection(), self.number(), Vec::new());
        for number in (first..=u64::MAX).take(self.source.below(4)) {
            let frame = self.frame(GroupFrameKind::Message, number);
            bytes.extend(frame.head().iter().chain(&*frame.payload));
        }
        let bytes = packets::damaged(&mut self.source, bytes);
        if let Some(batch) = GroupRun::find(&bytes) {
            self.reached.batches += usize::from(self.world.batch(token, batch, bytes));
        }
    }

    fn write(&mut self) {
        let (token, mut room) = (self.connection(), self.source.pick(&[100, 1]));
        let written = &mut self.reached.written;
        self.world.command(|engine, now| {
            engine.take_group_frames(token, &mut |_, _| {
                (*written, room) = (*written + 1, room - 1);
                room > 0
            });
            engine.group_frames_written(now, token);
        });
    }

    /// Returns fields that often mean something: the engine's ids, small numbers, and runs of zeros.
    fn fields(&mut self) -> Vec<u8> {
        let (known, mut bytes) = (self.world.overheard(), Vec::new());
        for _ in 0..self.source.below(10) {
            match self.source.below(7) {
                0 => bytes.extend(known.me.short_id().to_le_bytes()),
                1 => bytes.extend(known.configuration.to_le_bytes()),
                2 => bytes.extend(self.world.now.0.to_le_bytes()),
                3 => bytes.extend(self.source.pick(&[1, 0, 2, u64::MAX]).to_le_bytes()),
                4 => bytes.push(self.source.below(5) as u8),
                5 => bytes.resize(bytes.len() + self.source.pick(&[16, 4, 256]), 0),
                _ => bytes.extend(self.source.pick(&[&b"g"[..], b"#j"])),
            }
        }
        bytes
    }

    fn send_other_message(&mut self) {
        const HEAD_BYTES: usize = 7;
        const FIELD_BYTES: usize = 100;
        let from = speaker(0).short_id();
        let (kind, mut fields) = (self.source.pick(&KINDS), self.fields());
        fields.splice(..0, from.to_le_bytes());
        fields.resize(FIELD_BYTES, 0); // decoders ignore further fields
        let (empty, piece) = (encode(&Message::Gossip { from }, &[]), self.fields());
        let records = encode(&Message::Gossip { from }, &[Record::Piece(piece.into())]);
        let head = [&empty[..HEAD_BYTES], &[kind, FIELD_BYTES as u8]].concat();
        self.world.datagram(home(0), &[&head, &fields, &records[empty.len()..]].concat());
    }

    /// Responds to the last TCP exchange with a record of roles, or lets it fail.
    fn end_exchange(&mut self) {
        let token = self.world.streams.last().copied().unwrap_or_default();
        let role = [1, b'g', self.source.any(), self.source.pick(&[0, 1, 200]), 1, 0, 0, 0];
        let record = [&self.version.to_le_bytes(), &role[..self.source.pick(&[8, 0, 3])]].concat();
        let response = stream(&Message::ReportTell { from: speaker(0).short_id() }, &record);
        let fails = self.source.once_in(4);
        self.world
            .stream_ended(token, if fails { Err(StreamFailure::Broken) } else { Ok(response) });
    }

    fn call(&mut self) {
        let (group, choice, flag) = (self.world.group, self.source.below(12), self.source.any());
        let (ticket, event) = (self.world.next_ticket(), self.source.below(40) as u64);
        let payload: Arc<[u8]> = vec![2; self.source.pick(&[5, 3000])].into();
        let keys = ["a", "b", "c"].map(Arc::from)[..self.source.below(4)].to_vec();
        let second = Duration::from_secs(1);
        if matches!(choice, 1 | 4) {
            return subjects::call(&mut self.source, &mut self.world);
        }
        let joined = self.world.call(|engine, now| {
            match choice {
                0 => send(engine, now, group, &payload, (ticket, None)),
                2 => send(engine, now, group, &payload, (ticket, Some(second))),
                3 => engine.reply(now, event, if flag { Ok(payload) } else { Err("no") }),
                5 => engine.share_work(now, group, keys, 1),
                6 => engine.share_work_exclusively(now, group, keys, 1),
                7 => engine.want_hold(now, &HoldKey::Job("j".into()), flag),
                8 => engine.claim(now, "c", (second * 60, second), ticket),
                9 => return engine.join_group(now, "g", flag),
                10 if flag => return Ok(group).inspect(|_| engine.leave_group(now, group)),
                _ => return Ok(group).inspect(|_| engine.group_read(group, payload.len())),
            }
            .map(|()| group)
        });
        self.world.group = joined.unwrap_or(group);
    }
}

fn stream(message: &Message, piece: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut writer = FrameWriter::new(&mut bytes, tag(), message, 0);
    writer.push(&Record::Piece(piece.into()));
    writer.finish();
    bytes
}

/// Sends a message to all other members, or a request if the call has a timeout.
pub(crate) fn send(
    engine: &mut Engine,
    now: Time,
    group: u64,
    bytes: &[u8],
    (ticket, timeout): (u64, Option<Duration>),
) -> Result<()> {
    let response = timeout.map_or(Response::None, |_| Response::Whole);
    let message = GroupMessage::new(Target::All, bytes, response)?;
    engine.send_in_group(now, group, &message, Some(GroupCall { ticket, timeout }))
}

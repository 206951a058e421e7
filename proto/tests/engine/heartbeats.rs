//! Heartbeats: a member that repeats its ACK is watched and not pinged, and a node repeats its ACK
//! for the member that watches it.

use std::time::Duration;

use crate::support::{Bench, decode, member_at, millis, seconds};
use seafoam_proto::Time;
use seafoam_proto::wire::{MemberRecord, Message, Record};

const STEP: Duration = millis(10);

/// Three members that answer the pings of the engine.
struct Others {
    bench: Bench,
    members: Vec<MemberRecord>,
    /// Interval of the heartbeats that they promise, or `None` if they promise none.
    interval: Option<u32>,
    /// Whether they keep this promise.
    beats: bool,
    /// The last PING with a request: its receiver, its sequence number, and the next heartbeat.
    watch: Option<(usize, u32, Time)>,
    /// Receiver and time of each PING.
    pings: Vec<(usize, Time)>,
}

impl Others {
    /// Starts a cluster and waits until it is at rest.
    fn new(interval: Option<u32>) -> Self {
        let members = vec![member_at(3001), member_at(3002), member_at(3003)];
        let mut bench = Bench::new();
        members.iter().for_each(|member| bench.meet(member));
        let mut others =
            Self { bench, members, interval, beats: true, watch: None, pings: Vec::new() };
        others.run(seconds(60));
        others.pings.clear();
        others
    }

    fn ack(&mut self, member: usize, sequence: u32, records: &[Record]) {
        self.bench.ack(&self.members[member], sequence, records);
    }

    fn run(&mut self, span: Duration) {
        let end = self.bench.now + span;
        while self.bench.now < end {
            self.bench.wait(STEP);
            for (to, bytes) in std::mem::take(&mut self.bench.sent) {
                let packet = decode(&bytes);
                let Message::Ping { sequence, .. } = packet.message else { continue };
                let member = self.members.iter().position(|member| member.address == to).unwrap();
                self.pings.push((member, self.bench.now));
                let requested = packet.records.flatten().find_map(|record| match record {
                    Record::Repeat { times, .. } => Some(times),
                    _ => None,
                });
                let promise = self.interval.zip(requested);
                if let Some((millis, _)) = promise {
                    let next = self.bench.now + Duration::from_millis(millis.into());
                    self.watch = Some((member, sequence, next));
                }
                let promise = promise.map(|(millis, times)| Record::Repeat { millis, times });
                self.ack(member, sequence, promise.as_slice());
            }
            if let Some((member, sequence, next)) = self.watch
                && let Some(millis) = self.interval.filter(|_| self.beats)
                && next <= self.bench.now
            {
                self.ack(member, sequence, &[]);
                self.watch = Some((member, sequence, next + Duration::from_millis(millis.into())));
            }
        }
    }
}

#[test]
fn a_member_that_sends_heartbeats_is_pinged_rarely() {
    let mut others = Others::new(Some(700));
    others.run(seconds(70));
    let pings = others.pings.len();
    // One member in turn every 3.5 s, and the watched one after some 60 heartbeats.
    assert!((20..=26).contains(&pings), "{pings} pings in 70 s");
}

#[test]
fn a_member_without_heartbeats_is_pinged_every_second() {
    for interval in [None, Some(5000)] {
        let mut others = Others::new(interval);
        others.run(seconds(70));
        let pings = others.pings.len();
        assert!((96..=100).contains(&pings), "{pings} pings in 70 s with {interval:?}");
    }
}

#[test]
fn a_member_whose_heartbeat_is_late_is_pinged_at_once() {
    let mut others = Others::new(Some(700));
    let (watched, _, next) = others.watch.unwrap();
    others.beats = false;
    others.run(millis(1000));
    let (_, at) = others.pings.iter().find(|(member, _)| *member == watched).unwrap();
    let late = at.since(next);
    assert!(late <= millis(50) + STEP * 2, "pinged after {late:?}");
}

/// The times of the ACKs that the engine sent to `to` within `span`, in milliseconds.
fn acks(bench: &mut Bench, to: &str, span: Duration) -> Vec<u128> {
    let (began, end, mut times) = (bench.now, bench.now + span, Vec::new());
    while bench.now < end {
        for (address, bytes) in std::mem::take(&mut bench.sent) {
            let packet = decode(&bytes);
            let is_ack = matches!(packet.message, Message::Ack { sequence: 5, .. });
            if is_ack && address.to_string() == to {
                times.push(bench.now.since(began).as_millis());
            }
        }
        bench.wait(STEP);
    }
    times
}

fn ask(bench: &mut Bench, watcher: &MemberRecord, millis: u32, times: u8) {
    let ping = Message::Ping { sequence: 5, from: watcher.identity.short_id(), to: 0 };
    bench.hear(&watcher.address.to_string(), &ping, &[Record::Repeat { millis, times }]);
}

#[test]
fn a_node_repeats_its_ack_as_often_as_it_was_asked() {
    let mut bench = Bench::new();
    let (one, other) = (member_at(3001), member_at(3002));
    ask(&mut bench, &one, 700, 3);
    let from_a_stranger = acks(&mut bench, "127.0.0.1:3001", seconds(4));
    assert_eq!(from_a_stranger, [0], "only members receive heartbeats");

    bench.meet(&one);
    bench.meet(&other);
    ask(&mut bench, &one, 700, 3);
    let times = acks(&mut bench, "127.0.0.1:3001", seconds(4));
    assert_eq!(times.len(), 4, "{times:?}");
    assert!(times.windows(2).all(|pair| pair[1] - pair[0] <= 700), "{times:?}");

    ask(&mut bench, &one, 2000, 255);
    let times = acks(&mut bench, "127.0.0.1:3001", seconds(7));
    assert_eq!(times.len(), 4, "as often as promised: {times:?}");

    for unwanted in [0, 100, 400] {
        ask(&mut bench, &other, unwanted, 255);
        let times = acks(&mut bench, "127.0.0.1:3002", seconds(4));
        assert_eq!(times.len(), 1, "not more often than this node probes");
    }

    ask(&mut bench, &other, 700, 3);
    bench.sent.clear();
    assert_eq!(acks(&mut bench, "127.0.0.1:3001", seconds(4)), [], "one watcher");
}

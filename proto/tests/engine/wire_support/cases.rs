//! Packets that the encoder of this version writes byte for byte.

#![allow(dead_code, clippy::unwrap_used)]

use seafoam_proto::election::rules::{
    Accept, Accepted, Answer, Ballot, HighestTerm, Owner, Prepare, Promise, Verdict,
};
use seafoam_proto::hash;
use seafoam_proto::wire::{
    BroadcastRecord, Candidacy, DatacenterRecord, ElectionMessage, Evidence, Identity, IndexSet,
    LeaderAnnouncement, MemberRecord, Message, NO_DATACENTER, Record, Status, Tally, Tombstone,
    WitnessSet,
};
use std::time::Duration;

/// A packet with its name in the vectors.
pub type Case = (&'static str, Message, Vec<Record>);

const GENERATION: u64 = 1_798_000_000_000;
pub const GOSSIP: Message = Message::Gossip { from: 0x0102_0304 };
const PING: Message = Message::Ping { sequence: 1, from: 0x0102_0304, to: 0x0506_0708 };

pub fn identity(name: &str, run: u64) -> Identity {
    Identity::new(name, GENERATION, run).unwrap()
}

/// Returns a typical member: named by its address, without a datacenter or tags, reported by
/// itself.
pub fn typical() -> MemberRecord {
    MemberRecord {
        identity: identity("10.0.0.7:9999", 0x0123_4567_89ab_cdef),
        address: "10.0.0.7:9999".parse().unwrap(),
        status: Status::Alive,
        incarnation: 1,
        datacenter: NO_DATACENTER,
        is_lighthouse: false,
        candidacy: Candidacy::default(),
        tags: None,
        source: 0,
        witnesses: WitnessSet::new(),
    }
}

/// Returns a member that differs from the typical one in every field.
pub fn full() -> MemberRecord {
    MemberRecord {
        identity: identity("anemone-1", u64::MAX),
        address: "[2001:db8::9]:7000".parse().unwrap(),
        status: Status::Suspected,
        incarnation: 300,
        datacenter: 2,
        is_lighthouse: true,
        candidacy: Candidacy { eligible: false, priority: 7, seeks: false },
        tags: Some(b"role=cache".as_slice().into()),
        source: 0xdead_beef,
        witnesses: WitnessSet::from_iter([
            (4, Evidence::Silent),
            (3, Evidence::Hung),
            (9, Evidence::Gone),
            (2, Evidence::Gone),
        ]),
    }
}

/// A member with the name of a host, which is longer than 64 characters.
fn host() -> MemberRecord {
    let name = format!("am-0.{}svc.cluster.local", "alertmanager-operated.monitoring.".repeat(2));
    MemberRecord { identity: identity(&name, 7), ..typical() }
}

pub fn broadcast(bytes: &[u8]) -> BroadcastRecord {
    let MemberRecord { identity, address, .. } = typical();
    let receipt = false;
    BroadcastRecord { origin: identity, address, index: 128, receipt, bytes: bytes.into() }
}

/// Returns a packet for each election message.
pub fn election_messages() -> Vec<Case> {
    let owner = Owner { generation: GENERATION, instance: 7, name: hash::elector("anemone-1") };
    let ballot = Ballot { counter: 3, owner };
    let other = Owner { generation: 1, instance: u64::MAX, name: hash::elector("b") };
    let vote = |answer| {
        let vote =
            Promise { ballot, pre_vote: false, answer, term: GENERATION * 16, term_is_yours: true };
        ElectionMessage::Promise { place: 2, vote }
    };
    let floor = |owner| Some(HighestTerm { term: GENERATION * 16, owner });
    let remaining = Duration::from_millis(2500);
    let trial = Promise {
        ballot,
        pre_vote: true,
        answer: Answer::Held { owner: other, remaining },
        term: u64::MAX,
        term_is_yours: false,
    };
    let grant = |verdict| ElectionMessage::Accepted {
        place: 14,
        grant: Accepted { ballot, verdict },
        durable: false,
    };
    [
        ("poll", ElectionMessage::Prepare(Prepare { ballot, pre_vote: false })),
        ("poll for trial", ElectionMessage::Prepare(Prepare { ballot, pre_vote: true })),
        ("vote, free", vote(Answer::Free { own: None })),
        ("vote, the asker's own record", vote(Answer::Free { own: Some(2) })),
        ("vote for trial, held by another", ElectionMessage::Promise { place: 0, vote: trial }),
        ("vote, rejected", vote(Answer::Rejected { promised: u32::MAX })),
        ("claim", ElectionMessage::Accept(Accept { ballot, term: GENERATION * 16 + 1 })),
        ("grant", grant(Verdict::Granted)),
        ("grant, refused", grant(Verdict::Refused { promised: 4, term: GENERATION * 16 + 1 })),
        (
            "grant that is on disk",
            ElectionMessage::Accepted {
                place: 0,
                grant: Accepted { ballot, verdict: Verdict::Granted },
                durable: true,
            },
        ),
        ("release", ElectionMessage::Release { ballot, successor: 0 }),
        ("release for a successor", ElectionMessage::Release { ballot, successor: 0x0102_0304 }),
        ("released", ElectionMessage::Released { place: 3, ballot }),
        ("free", ElectionMessage::Free(ballot)),
        ("handoff", ElectionMessage::Handoff(ballot)),
        ("question for a term", ElectionMessage::TermAsk(ballot)),
        ("a term", ElectionMessage::TermTell { place: 1, ballot, floor: floor(None) }),
        (
            "a term and its owner",
            ElectionMessage::TermTell { place: 1, ballot, floor: floor(Some(other)) },
        ),
        ("no term", ElectionMessage::TermTell { place: 1, ballot, floor: None }),
        ("question for a list", ElectionMessage::ListAsk(ballot)),
        (
            "a list that was accepted",
            ElectionMessage::ListTell { place: 1, ballot, durable: true, written: false, term: 5 },
        ),
        ("a list that is proposed", ElectionMessage::ListSet { ballot, term: GENERATION * 16 }),
        ("a list in force", ElectionMessage::ListNews { ballot, version: 2 }),
    ]
    .into_iter()
    .map(election_case)
    .collect()
}

/// Puts an election message into a packet, with a list of lighthouses if it needs one.
fn election_case((name, word): (&'static str, ElectionMessage)) -> Case {
    let has_list = matches!(
        word,
        ElectionMessage::ListTell { .. }
            | ElectionMessage::ListSet { .. }
            | ElectionMessage::ListNews { .. }
    );
    let list = || Record::Piece(b"a=h:1,b=h:2".as_slice().into());
    let records = has_list.then(list).into_iter().collect();
    (name, Message::Elect { from: 1, configuration: 0xfeed, word }, records)
}

pub fn all() -> Vec<Case> {
    [messages(), election_messages(), members(), other_records(), super::claims::cases()].concat()
}

#[allow(clippy::too_many_lines)] // a table
fn messages() -> Vec<Case> {
    let (from, to, sequence) = (1, 2, 9);
    let ack = |incarnation| Message::Ack { sequence, from, incarnation };
    let request = |target: &str| {
        let target = target.parse().unwrap();
        Message::PingReq { sequence: u32::MAX, from, to: 0, target }
    };
    let sync_request = Message::SyncRequest { from, flags: 1, release: 8 };
    let sync_response = Message::SyncResponse { from: to, flags: 0, release: 0 };
    let typical = vec![Record::Member(typical())];
    vec![
        ("ping", PING, vec![]),
        ("ping with a member", PING, typical.clone()),
        ("ack", ack(1), vec![]),
        ("ack of a high incarnation", ack(u32::MAX), vec![]),
        ("ping_req to IPv4", request("10.0.0.7:9999"), vec![]),
        ("ping_req to IPv6", request("[2001:db8::9]:7000"), vec![]),
        ("nack", Message::Nack { sequence, from }, vec![]),
        ("gossip without records", GOSSIP, vec![]),
        ("announce", Message::Announce {}, typical.clone()),
        ("direct without payload", Message::Direct { sequence, from, to }, vec![]),
        ("direct_ack", Message::DirectAck { sequence, from }, vec![]),
        ("direct_stream", Message::DirectStream { sequence, from, to: 0 }, typical.clone()),
        ("direct_stream_ack", Message::DirectStreamAck { sequence, from }, vec![]),
        ("report_ask", Message::ReportAsk { from, to }, vec![Record::Piece([0; 4].into())]),
        ("watch_open", Message::WatchOpen { from, to }, vec![]),
        ("register", Message::Register { from }, vec![Record::Piece([1].into())]),
        ("job_lease", Message::JobLease { from, configuration: 9 }, vec![]),
        ("claim_rows", Message::ClaimRows { from, to }, vec![Record::Piece([1].into())]),
        ("report_tell", Message::ReportTell { from }, vec![]),
        ("keys_ask", Message::KeysAsk { sequence, from, first: 0 }, vec![]),
        ("keys_ask to seal", Message::KeysAsk { sequence, from, first: 0x2a17 }, vec![]),
        (
            "keys_tell",
            Message::KeysTell { sequence, from, ids: [0x2a17, 3].into_iter().collect() },
            vec![],
        ),
        (
            "group_open",
            Message::GroupOpen { from, to, epoch: 1 << 40 | 7, acknowledged: 300 },
            vec![Record::Member(full()), Record::Piece(b"chat"[..].into())],
        ),
        ("group_opened", Message::GroupOpened { from, delivered: 301, release: 8 }, vec![]),
        (
            "work_ask",
            Message::WorkAsk { from, to, sent: 1 << 41, version: 3 << 18 | 1, weight: 2 },
            vec![Record::Piece([&[0x80; 256][..], b"feeds"].concat().into())],
        ),
        (
            "work_tell",
            Message::WorkTell { from, to, sent: 1 << 41, version: 3 << 18 | 2 },
            vec![Record::Piece([&[0xff; 128][..], b"feeds"].concat().into())],
        ),
        (
            "group_copy",
            Message::GroupCopy { from, to, epoch: 1 << 40 | 7, acknowledged: 300 },
            vec![Record::Piece(b"\x04chat\x05\0\0\0\x02\x2d\x01\0\0\0\0\0\0load?"[..].into())],
        ),
        (
            "ended",
            Message::Ended {
                from,
                short_id: to,
                owner: Owner { generation: 1_700_000_000_000, instance: 1 << 40 | 7, name: 9 },
            },
            vec![Record::Piece(b"\x07\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"[..].into())],
        ),
        ("ended_ack", Message::EndedAck { from, short_id: to }, vec![]),
        (
            "group_copied",
            Message::GroupCopied { from, to, epoch: 1 << 40 | 7, delivered: 301 },
            vec![Record::Piece(b"\x01\0\0\0\x04\x2d\x01\0\0\0\0\0\x007"[..].into())],
        ),
        ("sync_request", sync_request, typical),
        ("sync_response", sync_response, vec![Record::Member(full())]),
    ]
}

fn members() -> Vec<Case> {
    fn case(name: &'static str, change: impl Fn(&mut MemberRecord)) -> Case {
        let mut member = typical();
        change(&mut member);
        (name, GOSSIP, vec![Record::Member(member)])
    }
    fn at(address: &str, name: &str) -> impl Fn(&mut MemberRecord) {
        move |member| {
            member.address = address.parse().unwrap();
            member.identity = identity(name, 1);
        }
    }
    let mapped = "[::ffff:10.0.0.7]:9999";
    vec![
        case("member with every field", |member| *member = full()),
        case("member never heard from", |member| {
            member.status = Status::Unknown;
            member.identity.generation = 0;
            member.incarnation = 0;
        }),
        case("member dead by another's word", |member| {
            member.status = Status::Dead;
            member.source = 7;
            member.witnesses.insert(7, Evidence::Gone);
        }),
        case("member that left", |member| member.status = Status::Left),
        case("member with empty tags", |member| {
            member.tags = Some([].into());
        }),
        case("member in datacenter 0", |member| member.datacenter = 0),
        case("member named by its IPv6 address", at("[2001:db8::9]:70", "[2001:db8::9]:70")),
        case("member named by its mapped address", at(mapped, mapped)),
        case("member named almost as its address", at("10.0.0.7:9999", "10.0.0.7:999")),
        case("member named beyond its address", at("10.0.0.7:999", "10.0.0.7:9999")),
        case("member named by another spelling", at("[2001:db8::9]:70", "[2001:DB8::9]:70")),
    ]
}

#[allow(clippy::too_many_lines)] // a table
fn other_records() -> Vec<Case> {
    let ascending = std::array::from_fn(|at| at as u8);
    let case = |name, record| (name, GOSSIP, vec![record]);
    let mixed = vec![
        Record::Beacon { lighthouse: 7, sequence: 1, age: 0 },
        Record::Member(full()),
        Record::Digest([0xff; 16]),
        Record::Broadcast(broadcast(b"the tide turns")),
    ];
    vec![
        case("broadcast", Record::Broadcast(broadcast(b"the tide turns"))),
        case("empty broadcast", Record::Broadcast(broadcast(b""))),
        case("broadcast of 200 bytes", Record::Broadcast(broadcast(&[0xab; 200]))),
        case("digest", Record::Digest(ascending)),
        case(
            "broadcast whose receipt is wanted",
            Record::Broadcast(BroadcastRecord { receipt: true, ..broadcast(b"heard?") }),
        ),
        case("receipt", Record::Receipt { origin: 7, index: 128 }),
        case("piece", Record::Piece(b"a message".as_slice().into())),
        case(
            "datacenter that nobody hears",
            Record::Datacenter(DatacenterRecord {
                observer: 1,
                number: 255,
                version: 3,
                witnesses: WitnessSet::from_iter([(7, Evidence::Silent), (9, Evidence::Gone)]),
            }),
        ),
        case("have", Record::Have(IndexSet { origin: 7, highest: 128, below: 0x8000_0001 })),
        case("want", Record::Want(IndexSet { origin: u32::MAX, highest: 1, below: 1 })),
        case("ask", Record::Ask { peer: 7 }),
        case("heard", Record::Heard { peer: 7, millis: 1500 }),
        case("work_details", Record::WorkDetails([0x70, 0x17, 0, 0, 0, 0].into())),
        case(
            "beacon with its interval",
            Record::TimedBeacon { lighthouse: 7, sequence: 2, age: 3, interval: 1200 },
        ),
        case(
            "announcement with the lease",
            Record::TimedAnnouncement {
                announcement: LeaderAnnouncement { scope: 255, term: 9, sequence: 2, leader: 7 },
                lease: 30,
            },
        ),
        case(
            "tally",
            Record::Tally(Tally { origin: 7, member: 8, after: 3, last: 200, age_millis: 15_000 }),
        ),
        case(
            "tombstone",
            Record::Tombstone(Tombstone {
                identity: full().identity,
                address: full().address,
                incarnation: 1027,
                age_millis: 15_000,
            }),
        ),
        case("request for about", Record::About([].into())),
        case("about", Record::About((*b"\x07\x01\x04shop\x01c\x050.2.0\x04reef").into())),
        case("watch", Record::Watch),
        case("repeat", Record::Repeat { millis: 700, times: 32 }),
        case("newcomer", Record::Newcomer(full())),
        case("member with a long name", Record::Member(host())),
        case("newcomer with a long name", Record::Newcomer(host())),
        case(
            "broadcast of a member with a long name",
            Record::Broadcast(BroadcastRecord {
                origin: host().identity,
                ..broadcast(b"high tide")
            }),
        ),
        case("beacon", Record::Beacon { lighthouse: 0xfffe_fdfc, sequence: 0xfffe, age: 0x1ff }),
        case(
            "herald",
            Record::LeaderAnnouncement(LeaderAnnouncement {
                scope: 255,
                term: GENERATION * 16,
                sequence: 9,
                leader: 7,
            }),
        ),
        ("all kinds of records", PING, mixed),
    ]
}

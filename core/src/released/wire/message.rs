//! Messages.

use std::net::SocketAddr;

use seafoam_proto::election::rules::HighestTerm;
use seafoam_proto::wire::{self as now, Carrier, KeyIds};

use crate::proto::election::{Ballot, Claim, Grant, Poll, Vote};
use crate::proto::renamed::{Convert, renamed};

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    enum Word = now::ElectionMessage {
        Poll = Prepare(poll: Poll),
        Vote = Promise { place: u8, vote: Vote },
        Claim = Accept(claim: Claim),
        Grant = Accepted { place: u8, grant: Grant, durable: bool },
        Release = Release { ballot: Ballot, successor: u32 },
        Released = Released { place: u8, ballot: Ballot },
        Free = Free(ballot: Ballot),
        Handoff = Handoff(ballot: Ballot),
        TermAsk = TermAsk(ballot: Ballot),
        TermTell = TermTell { place: u8, ballot: Ballot, term as floor: Option<u64> },
        ListAsk = ListAsk(ballot: Ballot),
        ListTell = ListTell { place: u8, ballot: Ballot, durable: bool, written: bool, term: u64 },
        ListSet = ListSet { ballot: Ballot, term: u64 },
        ListNews = ListNews { ballot: Ballot, version: u32 },
    }
}

impl Word {
    pub const fn ballot(&self) -> Ballot {
        match *self {
            Self::Poll(Poll { ballot, .. })
            | Self::Vote { vote: Vote { ballot, .. }, .. }
            | Self::Claim(Claim { ballot, .. })
            | Self::Grant { grant: Grant { ballot, .. }, .. }
            | Self::Release { ballot, .. }
            | Self::Released { ballot, .. }
            | Self::Free(ballot)
            | Self::Handoff(ballot)
            | Self::TermAsk(ballot)
            | Self::TermTell { ballot, .. }
            | Self::ListAsk(ballot)
            | Self::ListTell { ballot, .. }
            | Self::ListSet { ballot, .. }
            | Self::ListNews { ballot, .. } => ballot,
        }
    }
}

/// Version 0.1.0 does not send the owner of the highest term.
impl Convert<HighestTerm> for u64 {
    fn convert(self) -> HighestTerm {
        HighestTerm { term: self, owner: None }
    }
}

impl Convert<u64> for HighestTerm {
    fn convert(self) -> u64 {
        self.term
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    enum Message = now::Message {
        Ping = Ping { sequence: u32, from: u32, to: u32 },
        Ack = Ack { sequence: u32, from: u32, incarnation: u32 },
        PingReq = PingReq { sequence: u32, from: u32, to: u32, target: SocketAddr },
        Nack = Nack { sequence: u32, from: u32 },
        Gossip = Gossip { from: u32 },
        Announce = Announce {},
        KeysAsk = KeysAsk { sequence: u32, from: u32, first: u16 },
        KeysTell = KeysTell { sequence: u32, from: u32, ids: KeyIds },
        SyncRequest = SyncRequest { from: u32, flags: u8 },
        SyncResponse = SyncResponse { from: u32, flags: u8 },
        Elect = Elect { from: u32, configuration: u64, word: Word },
        Direct = Direct { sequence: u32, from: u32, to: u32 },
        DirectAck = DirectAck { sequence: u32, from: u32 },
        DirectStream = DirectStream { sequence: u32, from: u32, to: u32 },
        DirectStreamAck = DirectStreamAck { sequence: u32, from: u32 },
    } else {
        // `Packet::decode` refuses them before.
        Now::GroupOpen { .. }
        | Now::Claim { .. }
        | Now::GroupOpened { .. }
        | Now::ReportAsk { .. }
        | Now::ReportTell { .. }
        | Now::ClaimRows { .. }
        | Now::Register { .. }
        | Now::JobLease { .. }
        | Now::WatchOpen { .. }
        | Now::Ended { .. }
        | Now::EndedAck { .. }
        | Now::WorkAsk { .. }
        | Now::WorkTell { .. }
        | Now::GroupCopy { .. }
        | Now::GroupCopied { .. } => Self::Announce {},
    }
}

impl Message {
    pub fn sender(&self) -> Option<u32> {
        now::Message::from(*self).sender()
    }

    pub fn carrier(&self) -> Carrier {
        now::Message::from(*self).carrier()
    }
}

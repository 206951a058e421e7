//! Outputs of the engine.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::output as now;
pub use seafoam_proto::output::{Change, StreamFailure, StreamKind};
use seafoam_proto::{Error, Event, LogLevel, MemberKeys, Node, TermQuality, Time};

use super::leadership::{ListFile, TermFile};
use super::renamed::{Convert, renamed};

renamed! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    enum Transmit = now::Transmit {
        Datagram = Datagram { to: SocketAddr, bytes: Vec<u8> },
        Stream = Stream { to: SocketAddr, token: u64, request: Vec<u8>, kind: StreamKind },
        Knock = TcpProbe { to: SocketAddr, token: u64, timeout: Duration },
        Persist = Persist { file: TermFile },
        PersistList = PersistList { file: ListFile },
        Announce = Announce { bytes: Vec<u8> },
    }
}

renamed! {
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    enum KnockAnswer = now::TcpProbeResult {
        Accepted = Accepted,
        Refused = Refused,
        Silence = NoAnswer,
    } else {
        // Both mean that the process has ended.
        Now::Closed => Self::Refused,
    }
}

renamed! {
    // `NameTaken` lacks `at_once`: an old program closes the cluster after 5 s in every case.
    #[derive(Clone, PartialEq, Debug)]
    enum Notice from now::Notice {
        Event = Event(event: Event),
        Pong = Pong { ticket: u64, millis: Option<f64> },
        Sent = Sent { ticket: u64, acknowledged: bool },
        Keys = Keys { ticket: u64, outcome: Result<Vec<MemberKeys>, Error> },
        Receipt = Receipt {
            ticket: u64,
            index: u32,
            confirmed: Vec<Arc<Node>>,
            missing: Vec<Arc<Node>>,
        },
        Lease = Lease(lease: Option<(u64, Time, TermQuality)>),
        Resigned = Resigned { ticket: u64, done: bool },
        Lighthouses = Lighthouses { lighthouses: Vec<String> },
        Left = Left,
        NameTaken = NameTaken { other: SocketAddr },
        Log = Log(level: LogLevel, text: String),
    } else {
        // Version 0.1.0 has no groups, so its programs join none and get none of these.
        Now::Group { .. } | Now::GroupCurrent { .. }
        | Now::GroupSent { .. } | Now::GroupAnswer { .. } => Self::Left,
    }
}

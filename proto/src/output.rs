//! Outputs of the engine: work for its driver, and reports for the application.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::event::{Event, GroupEvent};
use crate::api::keys::MemberKeys;
use crate::api::level::LogLevel;
use crate::api::map::MapReply;
use crate::api::node::Node;
use crate::api::task::Finding;
use crate::api::validity::TermQuality;
use crate::api::work::WorkReport;
use crate::coordination::election::{ListFile, TermFile};
use crate::ids::Ticket;
use crate::time::Time;

/// Work for the driver: datagrams, connections and files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Transmit {
    /// One UDP datagram.
    Datagram {
        /// Receiver.
        to: SocketAddr,
        /// Payload.
        bytes: Vec<u8>,
    },
    /// One TCP exchange: connect, write `request`, close the writing half, read the response to its
    /// end, and report the result to [`crate::Engine::handle_stream`] with the same token.
    Stream {
        /// Receiver.
        to: SocketAddr,
        /// Id of the exchange.
        token: u64,
        /// Frames to write (`docs/internals/wire.md`).
        request: Vec<u8>,
        /// Purpose of the exchange.
        kind: StreamKind,
    },
    /// One TCP probe: connect, and observe whether the peer keeps the connection open. Report an
    /// accepted connection to [`crate::Engine::tcp_probe_accepted`] and then the result to
    /// [`crate::Engine::handle_tcp_probe`], with the same token.
    TcpProbe {
        /// Receiver.
        to: SocketAddr,
        /// Id of the probe.
        token: u64,
        /// Time after which the result is [`TcpProbeResult::NoAnswer`].
        timeout: Duration,
    },
    /// Write the term of a voter to disk, completely and synced, and report the result to
    /// [`crate::Engine::handle_persisted`]. The voter accepts the term only after that.
    Persist {
        /// Content of the file.
        file: TermFile,
    },
    /// Write a list of voters to disk, as for [`Persist`](Self::Persist), and report the
    /// result to [`crate::Engine::handle_list_persisted`]. Files must be written in the order of
    /// these outputs.
    PersistList {
        /// Content of the file.
        file: ListFile,
    },
    /// One multicast announcement.
    Announce {
        /// Payload.
        bytes: Vec<u8>,
    },
}

/// Purpose of a TCP exchange. Each purpose has its own limit of connections.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StreamKind {
    /// Exchange of whole member tables.
    Tables,
    /// A message to one node.
    Message {
        /// Time after which the message is given up. It must not arrive later, even if its
        /// transmission has begun.
        within: Duration,
    },
}

/// Result of a TCP probe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TcpProbeResult {
    /// The connection was accepted and stayed open: the kernel is running, whatever the process
    /// does.
    Accepted,
    /// The connection was refused or reset: no process is listening.
    Refused,
    /// The connection was accepted and closed immediately: a proxy has no process to connect to.
    Closed,
    /// No response in time, or an error without information about the host.
    NoAnswer,
}

/// Work for the driver on a watch connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WatchAction {
    /// Connect, write `request`, and keep the connection open. Report its end to
    /// [`crate::Engine::handle_watch_end`] with the same token.
    Connect {
        /// Id of the connection.
        token: u64,
        /// Receiver.
        to: SocketAddr,
        /// Frames to write (`docs/internals/wire.md`).
        request: Vec<u8>,
    },
    /// Write one byte, and close the connection.
    Close {
        /// Id of the connection.
        token: u64,
    },
}

/// How a watch connection has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WatchEnd {
    /// The peer sent a byte, or the connection could not be opened.
    Declined,
    /// It was closed or reset without a byte, or has timed out.
    Lost,
}

/// Reason for the failure of a TCP exchange.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StreamFailure {
    /// The peer's kernel refused or reset the connection: no process is listening.
    Refused,
    /// No response in time.
    TimedOut,
    /// The connection was made, but the response was cut off or exceeded its limit.
    Broken,
}

/// Reports for the application.
#[derive(Clone, PartialEq, Debug)]
pub enum Notice {
    /// An event for all subscriptions.
    Event(Event),
    /// Result of a ping that the application requested.
    Pong {
        /// Number that was passed to [`crate::Engine::ping`].
        ticket: u64,
        /// Round trip time, or `None` after a timeout.
        millis: Option<f64>,
    },
    /// Result of a message that the application sent.
    Sent {
        /// Number that was passed to [`crate::Engine::send`].
        ticket: u64,
        /// Whether the receiver has acknowledged the message. If not, it has been given up.
        acknowledged: bool,
        /// Whether it was given up because the receiver has died or left.
        is_member_gone: bool,
    },
    /// Result of a claim.
    Claimed {
        /// Number that was passed to [`crate::Engine::claim`].
        ticket: u64,
        /// Whether the caller has won.
        result: Result<bool>,
    },
    /// Result of an operator's request about claims, tasks or locks.
    Found {
        /// Number that was passed with the request.
        ticket: u64,
        /// What the arbiter or the voters have stored.
        result: Result<Finding>,
    },
    /// Result of a call of a map.
    MapResult {
        /// Number that was passed to [`crate::Engine::map_call`].
        ticket: u64,
        /// The reply.
        result: Result<MapReply>,
    },
    /// Result of a survey of the cluster's work.
    WorkReport {
        /// Number that was passed to [`crate::Engine::survey_work`].
        ticket: u64,
        /// The merged responses.
        report: Box<WorkReport>,
    },
    /// The engine wants to know whether the application of a group still runs. Call
    /// [`crate::Engine::group_alive`] when the application next looks for events of the group.
    GroupProbe {
        /// Id of the group.
        group: u64,
    },
    /// A function has not returned after its progress timeout, and its tenure has ended. The driver must no longer
    /// report it as running work, because the node would keep the hold for it.
    FunctionGivenUp {
        /// The name of the job, or `None` for the lead.
        job: Option<Arc<str>>,
        /// Id of the function.
        function: u64,
        /// The term of its run.
        term: u64,
    },
    /// Result of a key survey or a key rotation.
    Keys {
        /// Number that was passed to [`crate::Engine::survey_keys`].
        ticket: u64,
        /// The keys of the members, ordered by name, or the reason why a rotation stopped.
        outcome: Result<Vec<MemberKeys>>,
    },
    /// Receipts of a broadcast, after all have arrived or the timeout has expired.
    Receipt {
        /// Number that was passed to [`crate::Engine::broadcast_with_receipt`].
        ticket: u64,
        /// Index of the broadcast.
        index: u32,
        /// Members that have confirmed the broadcast, ordered by name.
        confirmed: Vec<Arc<Node>>,
        /// Members that have not confirmed the broadcast, ordered by name.
        missing: Vec<Arc<Node>>,
    },
    /// An event for the application's member of a group: a message, a request, or a member that joined
    /// or left.
    Group {
        /// Id of the group, which [`crate::Engine::join_group`] returned.
        group: u64,
        /// The event.
        event: GroupEvent,
    },
    /// The application has merged the state of another member of a group, for the first time since it
    /// joined.
    GroupCurrent {
        /// Id of the group.
        group: u64,
    },
    /// The number of members of a group has changed. Events do not show it: the event that a member has left
    /// follows its last messages.
    GroupSize {
        /// Id of the group.
        group: u64,
        /// The number of members, without this node.
        others: usize,
    },
    /// Result of a message to members of a group.
    GroupSent {
        /// Number that was passed to [`crate::Engine::send_in_group`].
        ticket: u64,
        /// Number of the message in its group.
        number: u32,
        /// Members whose application has the message, ordered by name.
        confirmed: Vec<Arc<Node>>,
        /// Members that were gone before that, ordered by name.
        missing: Vec<Arc<Node>>,
        /// Whether one of those has died, has left or is unreachable.
        is_member_gone: bool,
    },
    /// The response of one member to a request, or a part or the end of a stream.
    GroupAnswer {
        /// Number that was passed to [`crate::Engine::send_in_group`].
        ticket: u64,
        /// The response, or the reason why there is none. `None` if no member was asked.
        event: Option<GroupEvent>,
        /// Whether no response follows.
        is_last: bool,
    },
    /// The caller of a request without a reply no longer waits, or this node has given up the group. The handler
    /// should stop. This can precede the reading of the request's event, and follow the group's last one.
    RequestCancelled {
        /// Id of the group.
        group: u64,
        /// Id of the request's event.
        id: u64,
    },
    /// Events of a group were unread a second ago. A driver that wants a backlog to be noticed calls
    /// [`review_group`](crate::unstable::review_group). No further notice follows until it has.
    GroupReview {
        /// Id of the group.
        group: u64,
    },
    /// A stream for which [`crate::Engine::reply_parts`] has returned 0 has credit again.
    StreamRoom {
        /// Id of the group.
        group: u64,
        /// Id of the request's event.
        id: u64,
    },
    /// The lease of this node: term, end and quality of the term, or `None` if the node does not
    /// lead. Compare the end with the clock before each use.
    Lease(Option<(u64, Time, TermQuality)>),
    /// Result of a resignation or a leadership transfer.
    Resigned {
        /// Number that was passed to [`crate::Engine::resign_after_work`].
        ticket: u64,
        /// Whether the request succeeded.
        done: bool,
    },
    /// A new list of voters is in force.
    Lighthouses {
        /// Entries of the list.
        lighthouses: Vec<String>,
    },
    /// `leave` has finished: enough members know, or there is no member to inform.
    Left,
    /// Another running process has this node's name and keeps it. The driver closes the cluster
    /// with the error code `conflict`.
    NameTaken {
        /// Address of the other process.
        other: SocketAddr,
        /// Whether the cluster closes immediately, because no other node knows this one yet, or
        /// after 5 s.
        at_once: bool,
    },
    /// This node has just started, and the cluster that it has found runs an incompatible release. The driver closes the
    /// cluster with the error code `not_available`.
    OutdatedCluster {
        /// Names a member, and the upgrade step.
        reason: Arc<str>,
    },
    /// A line for the log.
    Log(LogLevel, String),
}

/// A change of the node table.
#[derive(Clone, PartialEq, Debug)]
pub enum Change {
    /// A node has been added or has changed.
    Put {
        /// Snapshot of the node, with an `age_millis` of 0.
        node: Node,
        /// Time of the last message from the node, from which readers compute its age;
        /// [`Time::NEVER`] for the local node.
        heard: Time,
    },
    /// A node has been removed.
    Remove {
        /// Name of the node.
        name: Arc<str>,
    },
}

impl Notice {
    pub(crate) const fn found(ticket: Ticket, result: Result<Finding>) -> Self {
        Self::Found { ticket: ticket.0, result }
    }
}

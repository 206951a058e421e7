//! A hash of all outputs of the engines in a world. It shows whether a change of the code changed
//! their behaviour.
//!
//! Log messages are not included, because their wording may change.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::{self, Write as _};
use std::hash::Hasher;
use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::GroupFrame;
use seafoam_proto::Node;
use seafoam_proto::{Change, GroupEvent, Notice, Time, Transmit};
use siphasher::sip::SipHasher24;

/// Number of bytes of a group's payload that are hashed. The engine does not read payloads, and hashing
/// all of them would take a third of the time of a run.
const HASHED_BYTES: usize = 256;

/// The outputs that are slow to hash, and count only within [`record`].
pub const RECORDED_OUTPUTS: [&str; 9] = [
    "claim_write",
    "exit_mark",
    "group_action",
    "group_frame",
    "hold_change",
    "store",
    "tunneled",
    "watch",
    "will",
];

thread_local! {
    static RECORDING: RefCell<Option<Recording>> = const { RefCell::new(None) };
}

/// The result of [`record`].
#[derive(Default, Debug)]
pub struct Recording {
    /// The hash of all outputs.
    pub hash: u64,
    /// Those of [`RECORDED_OUTPUTS`] that have occurred.
    pub outputs: BTreeSet<&'static str>,
}

/// Hashes all outputs of the worlds that `run` creates and drops on this thread.
pub fn record(run: impl FnOnce()) -> Recording {
    RECORDING.set(Some(Recording::default()));
    run();
    RECORDING.take().unwrap_or_default()
}

/// The hash so far.
#[derive(Default)]
pub(crate) struct Trace(SipHasher24);

impl Drop for Trace {
    fn drop(&mut self) {
        // A world can outlive the thread's variables.
        let _ = RECORDING.try_with(|recording| {
            if let Some(Recording { hash, .. }) = &mut *recording.borrow_mut() {
                *hash = hash.rotate_left(1) ^ self.finish();
            }
        });
    }
}

/// Hashes the text of a value without storing it.
impl fmt::Write for Trace {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}

impl Trace {
    pub(crate) fn finish(&self) -> u64 {
        self.0.finish()
    }

    /// Adds one of the [`RECORDED_OUTPUTS`].
    pub(crate) fn output(&mut self, name: &'static str, value: &impl fmt::Debug) {
        RECORDING.with_borrow_mut(|recording| {
            if let Some(recording) = recording {
                recording.outputs.insert(name);
                self.text(format_args!("{name} {value:?}"));
            }
        });
    }

    pub(crate) fn group_frame(&mut self, frame: &GroupFrame) {
        let (payload, head) =
            (&*frame.payload, GroupFrame { payload: Arc::default(), ..frame.clone() });
        self.output(
            "group_frame",
            &(head, payload.len(), payload.get(..HASHED_BYTES).unwrap_or(payload)),
        );
    }

    /// Writing to a hash cannot fail.
    fn text(&mut self, text: fmt::Arguments<'_>) {
        let _ = self.write_fmt(text);
    }

    fn bytes(&mut self, to: SocketAddr, bytes: &[u8]) {
        self.text(format_args!("{to}"));
        self.0.write_usize(bytes.len());
        self.0.write(bytes);
    }

    /// Begins the outputs of one node at one moment.
    pub(crate) fn begin(&mut self, now: Time, node: usize) {
        self.0.write_u64(now.0);
        self.0.write_usize(node);
    }

    pub(crate) fn transmit(&mut self, transmit: &Transmit) {
        match transmit {
            Transmit::Datagram { to, bytes } => {
                self.0.write_u8(1);
                self.bytes(*to, bytes);
            }
            Transmit::Stream { to, token, request, kind: _ } => {
                self.0.write_u8(2);
                self.0.write_u64(*token);
                self.bytes(*to, request);
            }
            Transmit::TcpProbe { to, token, timeout } => {
                self.0.write_u8(3);
                self.0.write_u64(*token);
                self.text(format_args!("{to} {timeout:?}"));
            }
            Transmit::Persist { file } => self.text(format_args!("{}", file.render())),
            Transmit::PersistList { file } => self.text(format_args!("{}", file.render(""))),
            Transmit::Announce { bytes } => self.0.write(bytes),
        }
    }

    pub(crate) fn change(&mut self, change: &Change) {
        match change {
            Change::Put { node, heard } => {
                self.0.write_u64(heard.0);
                self.node(node);
            }
            Change::Remove { name } => self.text(format_args!("removed {name}")),
        }
    }

    /// The fields that change often, without the cost of formatting them.
    fn node(&mut self, node: &Node) {
        self.0.write(node.name.as_bytes());
        self.0.write(node.address.as_bytes());
        self.0.write(&[node.status.number(), node.rank.number(), node.datacenter]);
        self.0.write_u32(node.incarnation);
        self.0.write_u16(node.emit_counter);
        self.0.write_u64(node.generation);
        self.0.write_u64(node.timestamp_millis);
        self.0.write_u64(node.ping_millis.to_bits());
        self.0.write(node.status_source.as_bytes());
        self.0.write_usize(node.tags.len());
    }

    fn group_event(&mut self, event: &GroupEvent) {
        let payload = event.payload().unwrap_or_default();
        if let GroupEvent::Message { sender, .. } = event {
            self.node(sender);
        } else if payload.len() <= HASHED_BYTES {
            return self.text(format_args!("{event:?}"));
        }
        self.0.write_usize(payload.len());
        self.0.write(payload.get(..HASHED_BYTES).unwrap_or(payload));
    }

    pub(crate) fn notice(&mut self, notice: &Notice) {
        match notice {
            Notice::Event(event) => self.text(format_args!("{event:?}")),
            Notice::Pong { ticket, millis } => self.text(format_args!("pong {ticket} {millis:?}")),
            Notice::Sent { ticket, acknowledged, .. } => {
                self.text(format_args!("sent {ticket} {acknowledged}"));
            }
            Notice::Keys { ticket, outcome } => {
                let members = outcome.as_ref().map_err(seafoam_proto::Error::code);
                self.text(format_args!("keys {ticket} {members:?}"));
            }
            Notice::Receipt { ticket, index, confirmed, missing } => {
                let (confirmed, missing) = (confirmed.len(), missing.len());
                self.text(format_args!("receipt {ticket} {index} {confirmed} {missing}"));
            }
            Notice::Group { group, event } => {
                self.0.write_u64(*group);
                self.group_event(event);
            }
            Notice::GroupCurrent { group } => self.text(format_args!("group current {group}")),
            Notice::GroupSize { .. } => {} // it follows from the members
            Notice::GroupSent { ticket, number, confirmed, missing, .. } => {
                let (confirmed, missing) = (confirmed.len(), missing.len());
                self.text(format_args!("group sent {ticket} {number} {confirmed} {missing}"));
            }
            Notice::GroupAnswer { ticket, event, is_last } => {
                self.text(format_args!("group answer {ticket} {is_last}"));
                event.iter().for_each(|event| self.group_event(event));
            }
            Notice::RequestCancelled { id, .. } => self.text(format_args!("cancelled {id}")),
            Notice::GroupReview { .. } => self.text(format_args!("group review")),
            Notice::StreamRoom { id, .. } => self.text(format_args!("stream room {id}")),
            Notice::Lease(lease) => self.text(format_args!("lease {lease:?}")),
            Notice::Resigned { ticket, done } => {
                self.text(format_args!("resigned {ticket} {done}"));
            }
            Notice::Lighthouses { lighthouses } => self.text(format_args!("{lighthouses:?}")),
            Notice::WorkReport { ticket, report } => {
                self.text(format_args!("work {ticket} {}", report.idle_count()));
            }
            Notice::Claimed { .. }
            | Notice::Found { .. }
            | Notice::MapResult { .. }
            | Notice::GroupProbe { .. }
            | Notice::FunctionGivenUp { .. } => self.text(format_args!("{notice:?}")),
            Notice::Left => self.0.write_u8(4),
            Notice::NameTaken { other, at_once } => {
                self.text(format_args!("name taken {other} {at_once}"));
            }
            Notice::OutdatedCluster { reason } => self.text(format_args!("outdated {reason}")),
            Notice::Log(..) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_output_of_the_engine_changes_the_hash() {
        let engine = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../proto/src/engine");
        let files = [engine.join("calls"), engine].map(|it| it.read_dir().unwrap());
        let code: String = files
            .into_iter()
            .flatten()
            .flat_map(|file| std::fs::read_to_string(file?.path()))
            .collect();
        let polls = code.split("fn poll_").skip(1).filter_map(|rest| rest.split('(').next());
        // The simulator matches the outputs of `poll_io` and `poll_report` exhaustively.
        let hashed = ["io", "report"].into_iter().chain(RECORDED_OUTPUTS);
        let without_poll = ["group_frame", "hold_change", "tunneled", "watch", "will"];
        assert_eq!(BTreeSet::from_iter(polls.chain(without_poll)), hashed.collect());
        for name in RECORDED_OUTPUTS {
            let hash = |value: u8| record(|| Trace::default().output(name, &value)).hash;
            assert!(hash(1) == hash(1) && hash(1) != hash(2));
        }
    }
}

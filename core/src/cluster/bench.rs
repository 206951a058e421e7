//! Entry points for the benchmarks of the bindings, which need events without a network. Not public
//! API.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use seafoam_proto::wire::MemberRecord;

use crate::{Cluster, Event, Label, Result};

/// Number of broadcasts that are published together: one datagram holds that many of 64 bytes.
const PER_DATAGRAM: u32 = 12;

impl Cluster {
    /// Publishes `count` broadcasts of the local node to its own subscriptions, on the calling
    /// thread. Nothing is sent.
    ///
    /// # Errors
    /// `closed`, `forked`.
    #[doc(hidden)]
    pub fn bench_publish(&self, count: u32, payload_bytes: usize) -> Result<()> {
        let origin = self.local_node()?;
        let address = SocketAddr::new(origin.ip.unwrap_or(Ipv4Addr::LOCALHOST.into()), origin.port);
        let payload = vec![0x5a; payload_bytes];
        let event = |index| Event::Broadcast {
            origin: Arc::clone(&origin),
            index,
            label: Label::new(address, index),
            // Copied, as the payload of each received broadcast is.
            bytes: payload.as_slice().into(),
        };
        for begin in (0..count).step_by(PER_DATAGRAM as usize) {
            let end = count.min(begin + PER_DATAGRAM);
            self.shared.hub.publish((begin..end).map(event));
        }
        Ok(())
    }

    /// Adds invented members regardless of `max_members`, to measure reads of a large table.
    ///
    /// # Errors
    /// `closed`, `forked`.
    #[doc(hidden)]
    pub fn bench_fill(&self, records: impl Iterator<Item = impl Into<MemberRecord>>) -> Result<()> {
        self.shared.with_engine(|engine, now| {
            engine.bench_fill(now, records.map(Into::into));
            Ok(())
        })
    }
}

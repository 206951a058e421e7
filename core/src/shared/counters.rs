//! Counters of the runtime, in addition to those of the engine.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::Stats;

macro_rules! counters {
    ($($field:ident),* $(,)?) => {
        /// The fields of [`Stats`] that the runtime counts.
        #[derive(Default)]
        pub(crate) struct Counters {
            $(pub(crate) $field: Counter,)*
        }

        impl Counters {
            pub(crate) fn add_to(&self, stats: &mut Stats) {
                $(stats.$field += self.$field.get();)*
            }
        }
    };
}

counters! {
    datagrams_sent,
    datagrams_received,
    bytes_sent,
    bytes_received,
    datagrams_failed,
    dropped_foreign_cluster,
    dropped_oversized,
    streams_opened,
    streams_accepted,
    streams_refused,
    streams_failed,
    multicast_sent,
    multicast_ignored,
    resolve_failures,
    wills_refused,
    certificate_failures,
}

/// A counter that only rises.
#[derive(Default)]
pub(crate) struct Counter(AtomicU64);

impl Counter {
    pub(crate) fn one(&self) {
        self.add(1);
    }

    pub(crate) fn add(&self, count: usize) {
        self.0.fetch_add(count as u64, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

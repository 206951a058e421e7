//! A lease as three results of a function.

use seafoam_core::Lease;

use crate::abi::Out;
use crate::words::seafoam_quality;

/// The caller's memory for the fields of a lease that it wants.
pub(crate) struct LeaseOut {
    pub(crate) term: Option<Out<u64>>,
    pub(crate) remaining_millis: Option<Out<u64>>,
    pub(crate) quality: Option<Out<seafoam_quality>>,
}

impl LeaseOut {
    pub(crate) fn put(self, lease: &Lease) {
        self.term.inspect(|out| out.put(lease.term));
        self.remaining_millis.inspect(|out| out.put(lease.remaining_millis));
        self.quality.inspect(|out| out.put(lease.term_quality.number().into()));
    }
}

/// Creates a [`LeaseOut`]. The term is evaluated last, so the other results are cleared even if it fails.
macro_rules! lease_out {
    ($term:expr, $remaining_millis:ident, $quality:ident) => {
        $crate::lease::LeaseOut {
            remaining_millis: $crate::abi::maybe_out!($remaining_millis),
            quality: $crate::abi::maybe_out!($quality),
            term: $term,
        }
    };
}

pub(crate) use lease_out;

//! Collections and small rules that all layers use. They know nothing of a cluster.

pub(crate) mod buffer_pool;
pub(crate) mod concat;
pub(crate) mod gossip_queue;
pub(crate) mod invariant;
pub(crate) mod ordered;
pub(crate) mod paged;
pub(crate) mod retransmit;
pub(crate) mod sorted;
pub(crate) mod token_bucket;
pub(crate) mod window;

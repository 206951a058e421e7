//! Buffers that carry received messages to the application, and return for the next ones.
//!
//! The allocator gives memory of this size back to the system, which must then clear each page again.

use std::sync::{Arc, Weak};

use crate::sync::Mutex;

/// Capacity of a buffer: the longest read, and the beginning of a message from the read before it.
pub(crate) const BUFFER_BYTES: usize = 512 << 10;
/// Maximum number of unused buffers of a cluster.
const SPARE_BUFFERS: usize = 16;

/// Finds the [`Pool`] of a cluster, which exists only while one of its connections is busy.
#[derive(Default)]
pub(crate) struct Buffers(Mutex<Weak<Pool>>);

impl Buffers {
    pub(crate) fn pool(&self) -> Arc<Pool> {
        let mut current = self.0.lock();
        let pool = current.upgrade().unwrap_or_default();
        *current = Arc::downgrade(&pool);
        pool
    }
}

/// Unused buffers.
#[derive(Default)]
pub(crate) struct Pool(Mutex<Vec<Vec<u8>>>);

impl Pool {
    /// Returns an empty buffer.
    pub(crate) fn buffer(&self) -> Vec<u8> {
        self.0.lock().pop().unwrap_or_else(|| Vec::with_capacity(BUFFER_BYTES))
    }

    /// Keeps a buffer for [`buffer`](Self::buffer), if it has the right capacity.
    pub(crate) fn give_back(&self, mut bytes: Vec<u8>) {
        // In a forked child, a thread that no longer exists may hold the lock.
        if bytes.capacity() == BUFFER_BYTES
            && let Some(mut spare) = self.0.try_lock()
            && spare.len() < SPARE_BUFFERS
        {
            bytes.clear();
            spare.push(bytes);
        }
    }

    /// Wraps a filled buffer, which returns here when it is dropped. One that is mostly empty is shrunk
    /// instead, because a queue counts only the bytes of its messages.
    pub(crate) fn lend(self: &Arc<Self>, mut bytes: Vec<u8>) -> Lent {
        if bytes.capacity() == BUFFER_BYTES && bytes.len() >= BUFFER_BYTES / 3 {
            return Lent { bytes, pool: Arc::downgrade(self) };
        }
        bytes.shrink_to_fit();
        bytes.into()
    }
}

/// Received bytes.
pub(crate) struct Lent {
    bytes: Vec<u8>,
    pool: Weak<Pool>,
}

impl From<Vec<u8>> for Lent {
    fn from(bytes: Vec<u8>) -> Self {
        Self { bytes, pool: Weak::new() }
    }
}

impl AsRef<[u8]> for Lent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        if let Some(pool) = self.pool.upgrade() {
            pool.give_back(std::mem::take(&mut self.bytes));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(pool: &Arc<Pool>, length: usize) -> Lent {
        let mut bytes = pool.buffer();
        assert!(bytes.is_empty());
        bytes.resize(length, 7);
        pool.lend(bytes)
    }

    #[test]
    fn buffers_return_up_to_a_limit() {
        let pool = Buffers::default().pool();
        drop((0..2 * SPARE_BUFFERS).map(|_| filled(&pool, BUFFER_BYTES)).collect::<Vec<_>>());
        let _one = filled(&pool, BUFFER_BYTES);
        assert_eq!(pool.0.lock().len(), SPARE_BUFFERS - 1);
    }

    #[test]
    fn few_bytes_do_not_keep_a_whole_buffer() {
        let pool = Buffers::default().pool();
        assert_eq!(filled(&pool, 70_000).bytes.capacity(), 70_000);
        assert!(pool.0.lock().is_empty());
    }

    #[test]
    fn connections_share_a_pool_that_ends_with_the_last_one() {
        let buffers = Buffers::default();
        let (one, other) = (buffers.pool(), buffers.pool());
        assert!(Arc::ptr_eq(&one, &other));
        let unread = filled(&one, BUFFER_BYTES);
        drop((one, other));
        assert!(unread.pool.upgrade().is_none());
    }
}

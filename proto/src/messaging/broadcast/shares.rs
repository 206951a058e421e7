//! How much of a bounded store the broadcasts of each origin use. If the store is full, the origin
//! that uses most of it makes room, so a member that broadcasts in a loop displaces only its own
//! broadcasts.

use crate::support::paged::PagedMap;

/// Cost of a broadcast in addition to its payload, in bytes. The stores are full with 1024
/// broadcasts or 512 KiB, so a broadcast without a payload takes as much room as 512 bytes.
const ITEM_BYTES: usize = 512;

/// The cost of the stored broadcasts of each origin, by its short id.
#[derive(Debug, Default)]
pub(super) struct Shares {
    used: PagedMap<u32, usize>,
}

impl Shares {
    pub(super) fn add(&mut self, origin: u32, payload_bytes: usize) {
        *self.used.get_or_default(origin) += payload_bytes + ITEM_BYTES;
    }

    pub(super) fn remove(&mut self, origin: u32, payload_bytes: usize) {
        if let Some(used) = self.used.get_mut(&origin) {
            *used = used.saturating_sub(payload_bytes + ITEM_BYTES);
            if *used == 0 {
                self.used.remove(&origin);
            }
        }
    }

    /// Returns the origin that uses most of the store.
    pub(super) fn largest(&self) -> Option<u32> {
        self.used.iter().max_by_key(|(_, used)| **used).map(|(origin, _)| *origin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_origin_is_the_one_with_the_highest_cost() {
        let mut shares = Shares::default();
        assert_eq!(shares.largest(), None);
        shares.add(1, 10);
        shares.add(1, 10);
        shares.add(2, 1000);
        assert_eq!(shares.largest(), Some(2));
        shares.remove(2, 1000);
        assert_eq!(shares.largest(), Some(1));
        shares.remove(1, 10);
        shares.remove(1, 10);
        assert_eq!(shares.largest(), None);
    }
}

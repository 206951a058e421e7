//! The score of a member for a key. The highest score wins, and of equal scores the lowest name.
//!
//! All members must compute the same scores, so there is no floating point here.
//!
//! Scores are unsigned, names are compared by bytes, and `score` is [`hash::score`]. The *slot score* of a member
//! with the weight w is computed as follows:
//!
//! 1. The slot is `score(key, "")` modulo 65,536.
//! 2. d is the high 32 bits of output number slot (from 0) of SplitMix64 with the seed `score("", name)`, with the
//!    lowest bit set.
//! 3. z is the number of leading zeros of d. Of `d << z`, i is the bits 23 to 30, and r the bits 0 to 22. `T[i]` is
//!    `2^32 * log2(1 + i/256)`, rounded down.
//! 4. `L = (z + 1) * 2^32 - T[i] - ((T[i+1] - T[i]) * r >> 23)`, which approximates the negative logarithm of `d /
//!    2^32`.
//! 5. The slot score is `2^64 - 1 - L * floor(2^24 / w)`.
//!
//! For example, the key `user:17` has the slot 13210, and the name `b` with the weight 1 has the slot score
//! 18433165542152994815. In a group, each further owner has the highest slot score among the members whose
//! datacenters have the fewest owners so far.

use std::sync::Arc;

use crate::hash;

/// Keys with the same slot have the same owners. Each of 30 members then has its share within about 5 %.
pub(super) const SLOTS: usize = 1 << 16;

/// A key with its hash.
#[derive(Clone, Copy)]
pub(crate) struct Key<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) hash: u64,
}

impl<'a> Key<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, hash: hash::score(bytes, "") }
    }

    pub(super) const fn slot(self) -> usize {
        (self.hash % SLOTS as u64) as usize
    }
}

/// A member that can own keys.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) name: Arc<str>,
    name_hash: u64,
    inverse_weight: u64,
}

impl Candidate {
    /// The weight must not be 0.
    pub(crate) fn new(name: &Arc<str>, weight: u8) -> Self {
        Self {
            name: Arc::clone(name),
            name_hash: hash::score(&[], name),
            inverse_weight: (1 << 24) / u64::from(weight.max(1)),
        }
    }

    pub(crate) const fn score(&self, key: Key<'_>) -> u64 {
        // The negative logarithm of a uniform number, divided by the weight, is the lowest for a member
        // with a probability in proportion to its weight.
        !(negative_log2(draw(self.name_hash, key.slot())) * self.inverse_weight)
    }
}

/// Returns the high half of output number `slot` of the generator SplitMix64, with the lowest bit set.
const fn draw(seed: u64, slot: usize) -> u32 {
    let state = seed.wrapping_add((slot as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let state = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let state = (state ^ (state >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    ((state ^ (state >> 31)) >> 32) as u32 | 1
}

/// Returns `-log2(number / 2^32)` with 32 binary places, by linear interpolation. `number` must not be 0.
const fn negative_log2(number: u32) -> u64 {
    let zeros = number.leading_zeros();
    let mantissa = number << zeros;
    let (step, rest) = ((mantissa >> 23) as usize & 0xff, mantissa as u64 & 0x7f_ffff);
    let (low, high) = (LOG2[step], LOG2[step + 1]);
    ((zeros as u64 + 1) << 32) - low - (((high - low) * rest) >> 23)
}

/// `log2(1 + index / 256)` with 32 binary places, rounded down.
static LOG2: [u64; 257] = {
    let mut table = [1 << 32; 257];
    let mut index = 0;
    while index < 256 {
        // Squaring a number doubles its logarithm, which reveals the next bit. `number` has 62 binary places.
        let (mut number, mut logarithm, mut bits) = ((256 + index as u128) << 54, 0, 0);
        while bits < 32 {
            number = (number * number) >> 62;
            let bit = number >> 63;
            (number, logarithm, bits) = (number >> bit, (logarithm << 1) | bit as u64, bits + 1);
        }
        table[index] = logarithm;
        index += 1;
    }
    table
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_the_logarithms_that_the_specification_names() {
        for (index, entry) in (0..).zip(LOG2) {
            let exact = (1.0 + f64::from(index) / 256.0).log2() * 2_f64.powi(32);
            assert_eq!(entry, exact as u64, "{index}");
        }
    }

    /// The numbers come from an independent implementation of this module's description.
    #[test]
    fn scores_never_change() {
        let score = |weight| Candidate::new(&"b".into(), weight).score(Key::new(b"user:17"));
        assert_eq!(Key::new(b"user:17").slot(), 13_210);
        assert_eq!(score(1), 18_433_165_542_152_994_815);
        assert_eq!(score(3), 18_442_217_896_793_813_865);
    }
}

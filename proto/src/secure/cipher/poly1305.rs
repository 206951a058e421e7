//! The authenticator Poly1305 (RFC 8439, section 2.5), for texts that are padded to whole blocks.
//!
//! A number modulo 2^130 - 5 has five limbs of 26 bits, each in a `u64` or in a lane of a vector.
//! [`multiply`] returns limbs below 2^26 + 2^12, and accepts a sum of three such numbers.

use std::ops::{Add, BitAnd, BitOr, Shl, Shr};

use fearless_simd::prelude::*;
use zeroize::Zeroize;

const BLOCK_BYTES: usize = 16;
const LIMB_BITS: u32 = 26;
const LIMB_MASK: u64 = (1 << LIMB_BITS) - 1;
/// The bits of the first half of the key that form the multiplier.
const CLAMP: u128 = 0x0fff_fffc_0fff_fffc_0fff_fffc_0fff_ffff;
/// The bit that follows each block, 2^128, in the last limb.
const BLOCK_END: u64 = 1 << 24;

/// A `u64`, or a vector of them.
trait Limb:
    Copy
    + Add<Output = Self>
    + BitOr<Output = Self>
    + BitOr<u64, Output = Self>
    + BitAnd<u64, Output = Self>
    + Shl<u32, Output = Self>
    + Shr<u32, Output = Self>
{
}

impl<T> Limb for T where
    T: Copy
        + Add<Output = T>
        + BitOr<Output = T>
        + BitOr<u64, Output = T>
        + BitAnd<u64, Output = T>
        + Shl<u32, Output = T>
        + Shr<u32, Output = T>
{
}

/// Splits a number of 128 bits into limbs.
#[inline(always)]
fn limbs<L: Limb>(low: L, high: L) -> [L; 5] {
    let middle = (low >> 52 | high << 12) & LIMB_MASK;
    [low & LIMB_MASK, low >> 26 & LIMB_MASK, middle, high >> 14 & LIMB_MASK, high >> 40]
}

/// Returns the number that a block stands for.
#[inline(always)]
fn block<L: Limb>(low: L, high: L) -> [L; 5] {
    let [a, b, c, d, e] = limbs(low, high);
    [a, b, c, d, e | BLOCK_END]
}

#[inline(always)]
fn add<L: Limb>(a: [L; 5], b: [L; 5]) -> [L; 5] {
    [a[0] + b[0], a[1] + b[1], a[2] + b[2], a[3] + b[3], a[4] + b[4]]
}

#[inline(always)]
fn times_five<L: Limb>(limb: L) -> L {
    limb + (limb << 2)
}

/// Moves the excess of a limb to the next one. That of the last limb returns to the first one,
/// because 2^130 is 5.
#[inline(always)]
fn carry<L: Limb>(x: &mut [L; 5], from: usize) {
    let excess = x[from] >> LIMB_BITS;
    x[from] = x[from] & LIMB_MASK;
    let to = (from + 1) % 5;
    x[to] = x[to] + if to == 0 { times_five(excess) } else { excess };
}

/// Multiplies two numbers. `product` multiplies limbs, all of which are below 2^32.
#[inline(always)]
fn multiply<L: Limb>(a: [L; 5], b: [L; 5], product: impl Fn(L, L) -> L) -> [L; 5] {
    let [b0, b1, b2, b3, b4] = b;
    let [c1, c2, c3, c4] = [times_five(b1), times_five(b2), times_five(b3), times_five(b4)];
    let mut x = [
        dot(a, [b0, c4, c3, c2, c1], &product),
        dot(a, [b1, b0, c4, c3, c2], &product),
        dot(a, [b2, b1, b0, c4, c3], &product),
        dot(a, [b3, b2, b1, b0, c4], &product),
        dot(a, [b4, b3, b2, b1, b0], &product),
    ];
    // Each sum is below 2^59. Two chains of carries alternate, so the processor runs both at once.
    carry(&mut x, 0);
    carry(&mut x, 3);
    carry(&mut x, 1);
    carry(&mut x, 4);
    carry(&mut x, 2);
    carry(&mut x, 0);
    carry(&mut x, 3);
    x
}

#[inline(always)]
fn dot<L: Limb>(a: [L; 5], b: [L; 5], product: &impl Fn(L, L) -> L) -> L {
    (product(a[0], b[0]) + product(a[1], b[1]))
        + (product(a[2], b[2]) + product(a[3], b[3]))
        + product(a[4], b[4])
}

/// The computation of one tag.
pub(super) struct Poly1305 {
    multiplier: [u64; 5],
    /// The second half of the key, which hides the sum.
    pad: u128,
    sum: [u64; 5],
}

impl Poly1305 {
    pub(super) fn new([first, pad]: &[u128; 2]) -> Self {
        let multiplier = first & CLAMP;
        let multiplier = limbs(multiplier as u64, (multiplier >> 64) as u64);
        Self { multiplier, pad: *pad, sum: [0; 5] }
    }

    /// Adds a text, and zeros up to the end of its last block.
    pub(super) fn absorb(&mut self, text: &[u8]) {
        let (blocks, rest) = text.as_chunks();
        let mut last = [0; BLOCK_BYTES];
        last[..rest.len()].copy_from_slice(rest);
        for bytes in blocks.iter().chain((!rest.is_empty()).then_some(&last)) {
            let number = u128::from_le_bytes(*bytes);
            self.step(block(number as u64, (number >> 64) as u64));
        }
    }

    /// Does the same as [`absorb`](Self::absorb). Of `n` lanes, each sums every `n`th block with the
    /// `n`th power of the multiplier. The lanes are then added as if they were `n` blocks.
    ///
    /// `product` multiplies the low 32 bits of each lane.
    #[inline(always)]
    pub(super) fn absorb_in_lanes<S: Simd>(
        &mut self,
        simd: S,
        product: impl Fn(S::u64s, S::u64s) -> S::u64s + Copy,
        text: &[u8],
    ) {
        let mut rows = text.chunks_exact(S::u64s::LEN * BLOCK_BYTES);
        if let Some(first) = rows.next() {
            let (mut sums, mut powers) = (row(simd, first), [S::u64s::splat(simd, 0); 5]);
            for (i, limb) in self.power(S::u64s::LEN).into_iter().enumerate() {
                powers[i] = S::u64s::splat(simd, limb);
                sums[i][0] += std::mem::take(&mut self.sum[i]);
            }
            for blocks in &mut rows {
                sums = add(multiply(sums, powers, product), row(simd, blocks));
            }
            for lane in 0..S::u64s::LEN {
                self.step(sums.map(|limbs| limbs[lane]));
            }
        }
        self.absorb(rows.remainder());
    }

    pub(super) fn tag(&self) -> [u8; 16] {
        // The sum is below twice the modulus. It has reached the modulus if adding 5 carries into
        // bit 130, and subtracting the modulus then adds 5 to the low 128 bits.
        let excess = self.sum.iter().fold(5, |carried, limb| (carried + limb) >> LIMB_BITS);
        let low = self
            .sum
            .iter()
            .rfold(0_u128, |high, limb| (high << LIMB_BITS).wrapping_add(u128::from(*limb)));
        low.wrapping_add(u128::from(times_five(excess))).wrapping_add(self.pad).to_le_bytes()
    }

    fn step(&mut self, number: [u64; 5]) {
        self.sum = multiply(add(self.sum, number), self.multiplier, u64::wrapping_mul);
    }

    /// Raises the multiplier to `exponent`, a power of two.
    fn power(&self, exponent: usize) -> [u64; 5] {
        (0..exponent.ilog2()).fold(self.multiplier, |x, _| multiply(x, x, u64::wrapping_mul))
    }
}

impl Drop for Poly1305 {
    fn drop(&mut self) {
        self.multiplier.zeroize();
        self.pad.zeroize();
        self.sum.zeroize();
    }
}

/// Loads one block into each lane.
#[inline(always)]
fn row<S: Simd>(simd: S, blocks: &[u8]) -> [S::u64s; 5] {
    let (first, second) = blocks.split_at(S::u8s::LEN);
    let first = S::u64s::from_bytes(S::u8s::from_slice(simd, first));
    let second = S::u64s::from_bytes(S::u8s::from_slice(simd, second));
    let (low, high) = first.deinterleave(second);
    block(low, high)
}

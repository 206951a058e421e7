//! The stream cipher ChaCha20 (RFC 8439, section 2.4).
//!
//! Everything that works on vectors is inlined, because only the caller in `vectors.rs` is compiled
//! with their instructions.

use fearless_simd::prelude::*;
use zeroize::Zeroizing;

const BLOCK_BYTES: usize = 64;
/// "expand 32-byte k".
const CONSTANTS: [u32; 4] = [0x6170_7865, 0x3320_646e, 0x7962_2d32, 0x6b20_6574];
/// Index of the block counter in the state.
const COUNTER: usize = 12;

/// A word of the state: of one block, or of one block in each lane of a vector.
trait Word: Copy {
    fn add(self, other: Self) -> Self;
    fn xor_and_rotate(self, other: Self, bits: u32) -> Self;
}

impl Word for u32 {
    #[inline(always)]
    fn add(self, other: Self) -> Self {
        self.wrapping_add(other)
    }

    #[inline(always)]
    fn xor_and_rotate(self, other: Self, bits: u32) -> Self {
        (self ^ other).rotate_left(bits)
    }
}

#[derive(Clone, Copy)]
struct Lanes<S: Simd>(S::u32s);

impl<S: Simd> Word for Lanes<S> {
    #[inline(always)]
    fn add(self, other: Self) -> Self {
        Self(self.0 + other.0)
    }

    #[inline(always)]
    fn xor_and_rotate(self, other: Self, bits: u32) -> Self {
        let mixed = self.0 ^ other.0;
        Self(mixed << bits | mixed >> (32 - bits))
    }
}

#[inline(always)]
fn quarter_round<W: Word>(x: &mut [W; 16], [a, b, c, d]: [usize; 4]) {
    x[a] = x[a].add(x[b]);
    x[d] = x[d].xor_and_rotate(x[a], 16);
    x[c] = x[c].add(x[d]);
    x[b] = x[b].xor_and_rotate(x[c], 12);
    x[a] = x[a].add(x[b]);
    x[d] = x[d].xor_and_rotate(x[a], 8);
    x[c] = x[c].add(x[d]);
    x[b] = x[b].xor_and_rotate(x[c], 7);
}

#[inline(always)]
fn rounds<W: Word>(mut x: [W; 16]) -> [W; 16] {
    for _ in 0..10 {
        quarter_round(&mut x, [0, 4, 8, 12]);
        quarter_round(&mut x, [1, 5, 9, 13]);
        quarter_round(&mut x, [2, 6, 10, 14]);
        quarter_round(&mut x, [3, 7, 11, 15]);
        quarter_round(&mut x, [0, 5, 10, 15]);
        quarter_round(&mut x, [1, 6, 11, 12]);
        quarter_round(&mut x, [2, 7, 8, 13]);
        quarter_round(&mut x, [3, 4, 9, 14]);
    }
    x
}

#[inline(always)]
fn block<W: Word>(state: &[W; 16]) -> [W; 16] {
    let mut x = rounds(*state);
    for (word, initial) in x.iter_mut().zip(state) {
        *word = word.add(*initial);
    }
    x
}

/// Turns 16 vectors with one word of each block into the blocks, one after the other. Each
/// interleaving rotates the index of a word by one bit, and four bits select the vector.
#[inline(always)]
fn transpose<S: Simd>(x: [Lanes<S>; 16]) -> [Lanes<S>; 16] {
    interleave(interleave(interleave(interleave(x))))
}

#[inline(always)]
fn interleave<S: Simd>(x: [Lanes<S>; 16]) -> [Lanes<S>; 16] {
    let mut out = x;
    for i in 0..8 {
        (out[2 * i].0, out[2 * i + 1].0) = x[i].0.interleave(x[i + 8].0);
    }
    out
}

fn words<const N: usize>(bytes: &[u8]) -> [u32; N] {
    let (words, _) = bytes.as_chunks();
    std::array::from_fn(|i| u32::from_le_bytes(words[i]))
}

fn state(key: &[u32; 8], last_row: [u32; 4]) -> [u32; 16] {
    let mut state = [0; 16];
    state[..4].copy_from_slice(&CONSTANTS);
    state[4..COUNTER].copy_from_slice(key);
    state[COUNTER..].copy_from_slice(&last_row);
    state
}

#[inline(always)]
fn xor(text: &mut [u8], keystream: &[u8]) {
    for (byte, key) in text.iter_mut().zip(keystream) {
        *byte ^= key;
    }
}

/// HChaCha20: derives the key for the nonces that begin with these bytes.
pub(super) fn subkey(key: &[u8; 32], nonce_start: &[u8; 16]) -> Zeroizing<[u32; 8]> {
    let [a, b, c, d, .., e, f, g, h] = rounds(state(&words(key), words(nonce_start)));
    Zeroizing::new([a, b, c, d, e, f, g, h])
}

/// The keystream of one nonce. Block 0 has the key of the tag, and the text begins at block 1.
pub(super) struct ChaCha<'a> {
    key: &'a [u32; 8],
    nonce: [u32; 2],
}

impl<'a> ChaCha<'a> {
    pub(super) fn new(key: &'a [u32; 8], nonce_end: [u8; 8]) -> Self {
        Self { key, nonce: words(&nonce_end) }
    }

    pub(super) fn one_time_key(&self) -> Zeroizing<[u128; 2]> {
        let block = self.block(0);
        let (halves, _) = block.as_chunks();
        Zeroizing::new([u128::from_le_bytes(halves[0]), u128::from_le_bytes(halves[1])])
    }

    /// Encrypts or decrypts a whole text.
    pub(super) fn apply(&self, text: &mut [u8]) {
        for (part, counter) in text.chunks_mut(BLOCK_BYTES).zip(1..) {
            xor(part, &self.block(counter));
        }
    }

    /// Does the same as [`apply`](Self::apply), with one block in each lane.
    #[inline(always)]
    pub(super) fn apply_in_lanes<S: Simd>(&self, simd: S, text: &mut [u8]) {
        let mut state = [Lanes::<S>(S::u32s::splat(simd, 0)); 16];
        for (lanes, word) in state.iter_mut().zip(self.state(1)) {
            lanes.0 = S::u32s::splat(simd, word);
        }
        state[COUNTER].0 += S::u32s::from_fn(simd, |lane| lane as u32);
        for blocks in text.chunks_mut(S::u32s::LEN * BLOCK_BYTES) {
            let keystream = transpose(block(&state));
            state[COUNTER].0 += S::u32s::LEN as u32;
            for (part, key) in blocks.chunks_mut(S::u8s::LEN).zip(&keystream) {
                let key = key.0.to_bytes();
                if part.len() == S::u8s::LEN {
                    (S::u8s::from_slice(simd, part) ^ key).store_slice(part);
                } else {
                    xor(part, key.as_slice());
                }
            }
        }
    }

    fn state(&self, counter: u32) -> [u32; 16] {
        state(self.key, [counter, 0, self.nonce[0], self.nonce[1]])
    }

    fn block(&self, counter: u32) -> [u8; BLOCK_BYTES] {
        let mut bytes = [0; BLOCK_BYTES];
        for (place, word) in bytes.as_chunks_mut().0.iter_mut().zip(block(&self.state(counter))) {
            *place = word.to_le_bytes();
        }
        bytes
    }
}

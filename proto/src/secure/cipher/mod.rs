//! XChaCha20-Poly1305 (RFC 8439, with the longer nonce of draft-irtf-cfrg-xchacha).
//!
//! Short texts are processed with plain instructions and long ones with vectors, by the same
//! arithmetic. No branch and no address depends on a key or a text. `docs/internals/decisions.md`
//! says why no library does this.

mod chacha;
mod poly1305;
#[cfg(test)]
mod tests;
mod vectors;

use ctutils::CtEq;
use zeroize::Zeroizing;

use chacha::ChaCha;
use poly1305::Poly1305;
use vectors::Instructions;

/// Length from which vectors save more time than their setup takes.
const VECTOR_BYTES: usize = 256;

/// The cipher for all nonces that begin with the same 16 bytes.
///
/// A text must be shorter than 256 GiB, where the counter of blocks wraps.
pub(super) struct Cipher {
    subkey: Zeroizing<[u32; 8]>,
}

impl Cipher {
    pub(super) fn new(key: &[u8; 32], nonce_start: &[u8; 16]) -> Self {
        Self { subkey: chacha::subkey(key, nonce_start) }
    }

    /// Encrypts `text` in place. Returns the tag, which also authenticates `data`.
    pub(super) fn seal(&self, nonce_end: [u8; 8], data: &[u8], text: &mut [u8]) -> [u8; 16] {
        self.seal_with(instructions_for(text), nonce_end, data, text)
    }

    /// Decrypts `text` in place. Returns false, and leaves it unchanged, if the tag is wrong.
    #[must_use]
    pub(super) fn open(
        &self,
        nonce_end: [u8; 8],
        data: &[u8],
        text: &mut [u8],
        tag: &[u8; 16],
    ) -> bool {
        let instructions = instructions_for(text);
        let chacha = ChaCha::new(&self.subkey, nonce_end);
        let is_authentic = authenticate(instructions, &chacha, data, text).ct_eq(tag).to_bool();
        if is_authentic {
            instructions.apply_keystream(&chacha, text);
        }
        is_authentic
    }

    fn seal_with(
        &self,
        instructions: Instructions,
        nonce_end: [u8; 8],
        data: &[u8],
        text: &mut [u8],
    ) -> [u8; 16] {
        let chacha = ChaCha::new(&self.subkey, nonce_end);
        instructions.apply_keystream(&chacha, text);
        authenticate(instructions, &chacha, data, text)
    }
}

fn instructions_for(text: &[u8]) -> Instructions {
    if text.len() < VECTOR_BYTES { Instructions::Plain } else { Instructions::fastest() }
}

/// Returns the tag of an encrypted text (RFC 8439, section 2.8).
fn authenticate(
    instructions: Instructions,
    chacha: &ChaCha<'_>,
    data: &[u8],
    text: &[u8],
) -> [u8; 16] {
    let mut mac = Poly1305::new(&chacha.one_time_key());
    mac.absorb(data);
    instructions.absorb(&mut mac, text);
    mac.absorb(&(data.len() as u128 | (text.len() as u128) << 64).to_le_bytes());
    mac.tag()
}

//! XChaCha20-Poly1305 (draft-irtf-cfrg-xchacha, section 2.3), from libraries.
//!
//! RustCrypto's HChaCha20 derives a subkey from the first 16 bytes of the nonce. ChaCha20-Poly1305
//! (RFC 8439) then uses that subkey and the last 8 bytes. It comes from `ring` if the feature of that
//! name is enabled, as the runtime does, and from RustCrypto otherwise.

use zeroize::Zeroizing;

use super::packet::TAG_BYTES;

#[cfg(not(feature = "ring"))]
use rust_crypto as library;
#[cfg(feature = "ring")]
use with_ring as library;

/// The cipher for all nonces that begin with the same 16 bytes.
pub(super) struct Cipher {
    subkey: Zeroizing<[u8; 32]>,
}

impl Cipher {
    pub(super) fn new(key: &[u8; 32], nonce_start: &[u8; 16]) -> Self {
        let subkey = chacha20::hchacha::<chacha20::R20>(key.into(), nonce_start.into());
        Self { subkey: Zeroizing::new(subkey.into()) }
    }

    /// Encrypts `text` in place. Returns the tag, which also authenticates `data`.
    ///
    /// # Panics
    /// If `text` has 256 GiB or more. Packets and frames are far shorter.
    pub(super) fn seal(&self, nonce_end: [u8; 8], data: &[u8], text: &mut [u8]) -> [u8; TAG_BYTES] {
        let tag = library::seal(&self.subkey, nonce(nonce_end), data, text);
        tag.unwrap_or_else(|| unreachable!("{} bytes are too long to encrypt", text.len()))
    }

    /// Decrypts `text` in place. Returns false if the tag is wrong; `text` is then undefined.
    #[must_use]
    pub(super) fn open(
        &self,
        nonce_end: [u8; 8],
        data: &[u8],
        text: &mut [u8],
        tag: &[u8; TAG_BYTES],
    ) -> bool {
        library::open(&self.subkey, nonce(nonce_end), data, text, tag)
    }
}

/// Returns the nonce of 12 bytes that has four zeros in front of `end`.
pub(super) fn nonce(end: [u8; 8]) -> [u8; 12] {
    let mut nonce = [0; 12];
    nonce[4..].copy_from_slice(&end);
    nonce
}

#[cfg(feature = "ring")]
mod with_ring {
    use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};

    /// ring calls a key "less safe" if its caller chooses the nonces.
    fn cipher(key: &[u8; 32]) -> Option<LessSafeKey> {
        UnboundKey::new(&CHACHA20_POLY1305, key).ok().map(LessSafeKey::new)
    }

    pub(super) fn seal(
        key: &[u8; 32],
        nonce: [u8; 12],
        data: &[u8],
        text: &mut [u8],
    ) -> Option<[u8; 16]> {
        let nonce = Nonce::assume_unique_for_key(nonce);
        let tag = cipher(key)?.seal_in_place_separate_tag(nonce, Aad::from(data), text).ok()?;
        tag.as_ref().try_into().ok()
    }

    pub(super) fn open(
        key: &[u8; 32],
        nonce: [u8; 12],
        data: &[u8],
        text: &mut [u8],
        tag: &[u8; 16],
    ) -> bool {
        let (nonce, data) = (Nonce::assume_unique_for_key(nonce), Aad::from(data));
        cipher(key).is_some_and(|cipher| {
            cipher.open_in_place_separate_tag(nonce, data, (*tag).into(), text, 0..).is_ok()
        })
    }
}

#[cfg(any(test, not(feature = "ring")))]
mod rust_crypto {
    use chacha20poly1305::{AeadInOut, ChaCha20Poly1305, KeyInit};

    pub(super) fn seal(
        key: &[u8; 32],
        nonce: [u8; 12],
        data: &[u8],
        text: &mut [u8],
    ) -> Option<[u8; 16]> {
        let cipher = ChaCha20Poly1305::new(key.into());
        cipher.encrypt_inout_detached(&nonce.into(), data, text.into()).ok().map(Into::into)
    }

    pub(super) fn open(
        key: &[u8; 32],
        nonce: [u8; 12],
        data: &[u8],
        text: &mut [u8],
        tag: &[u8; 16],
    ) -> bool {
        let cipher = ChaCha20Poly1305::new(key.into());
        cipher.decrypt_inout_detached(&nonce.into(), data, text.into(), tag.into()).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use chacha20poly1305::{AeadInOut, KeyInit, XChaCha20Poly1305};

    use super::*;
    use crate::secure::entropy::{Entropy, Seeded, draw};
    use crate::wire::MAX_FRAME_BYTES;

    fn random(source: &mut Seeded, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        assert!(source.fill(&mut bytes));
        bytes
    }

    /// The first release encrypts with RustCrypto's `XChaCha20Poly1305`.
    #[test]
    fn both_libraries_produce_the_bytes_of_the_first_release() {
        let source = &mut Seeded::new(1);
        for length in (0..=2200).chain(MAX_FRAME_BYTES - 17..=MAX_FRAME_BYTES + 17) {
            let key: [u8; 32] = draw(source).expect("random bytes");
            let whole: [u8; 24] = draw(source).expect("random bytes");
            let (data, plain) = (random(source, length % 67), random(source, length));
            let mut expected = plain.clone();
            let tag: [u8; 16] = XChaCha20Poly1305::new(&key.into())
                .encrypt_inout_detached(&whole.into(), &data, expected.as_mut_slice().into())
                .expect("it is short enough")
                .into();
            let cipher = Cipher::new(&key, whole.first_chunk().expect("24 bytes"));
            let end = *whole.last_chunk().expect("24 bytes");

            let mut text = plain.clone();
            assert!(cipher.seal(end, &data, &mut text) == tag && text == expected, "{length}");
            assert!(rust_crypto::open(&cipher.subkey, nonce(end), &data, &mut text, &tag));
            assert!(text == plain, "{length} bytes");
            assert_eq!(rust_crypto::seal(&cipher.subkey, nonce(end), &data, &mut text), Some(tag));
            assert!(cipher.open(end, &data, &mut text, &tag) && text == plain, "{length} bytes");
        }
    }

    #[test]
    fn a_change_of_any_byte_is_rejected() {
        let cipher = Cipher::new(&[1; 32], &[2; 16]);
        let mut all = random(&mut Seeded::new(2), 537);
        let (data, text) = all.split_at_mut(4);
        let tag = cipher.seal([3; 8], data, text);
        all.extend(tag);
        for place in 0..all.len() {
            let mut changed = all.clone();
            changed[place] ^= 1 << (place % 8);
            let (data, rest) = changed.split_at(4);
            let (text, tag) = rest.split_last_chunk().expect("a tag");
            assert!(!cipher.open([3; 8], data, &mut text.to_vec(), tag), "byte {place}");
            let subkey = &cipher.subkey;
            assert!(!rust_crypto::open(subkey, nonce([3; 8]), data, &mut text.to_vec(), tag));
        }
    }
}

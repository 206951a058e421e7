//! The ciphers of one direction of an encrypted stream. `stream` specifies their keys and nonces.

use std::panic::{RefUnwindSafe, UnwindSafe};

use hkdf::Hkdf;
use sha2::Sha256;
use zeroize::Zeroizing;

use super::cipher::{Cipher, nonce};
use super::packet::TAG_BYTES;
use crate::wire::MAX_FRAME_BYTES;

const AES_INFO: &[u8] = b"seafoam aes 1";
/// Maximum length of the content of a frame with AES. Few long frames save the receiver from moving
/// bytes, and one still fits into the processor's cache.
pub(super) const AES_FRAME_BYTES: usize = 384 << 10;
/// Number of frames for which one AES key is valid. They have at most 26 GB, far below the 380 GB that
/// TLS 1.3 allows (RFC 8446, section 5.5).
pub(super) const FRAMES_OF_A_KEY: u64 = 1 << 16;

/// AES-256-GCM with one key. The driver supplies it, because it depends on the processor.
pub trait AesGcm: Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Encrypts `text` in place. Returns the tag, which also authenticates `data`.
    fn seal(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8]) -> [u8; TAG_BYTES];
    /// Decrypts `text` in place. Returns false if the tag is wrong; `text` is then undefined.
    fn open(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8], tag: &[u8; TAG_BYTES]) -> bool;
}

/// Creates the cipher for a key.
pub type NewAesGcm = fn(&[u8; 32]) -> Box<dyn AesGcm>;

/// The key for XChaCha20-Poly1305, and the secret from which the keys for AES are derived.
pub(super) type DirectionKeys = Zeroizing<[[u8; 32]; 2]>;

/// The length in front of a frame, with the bit that selects the cipher.
#[derive(Clone, Copy)]
pub(super) struct Prefix(u32);

impl Prefix {
    pub(super) const BYTES: usize = 4;
    const AES: u32 = 1 << 31;

    pub(super) const fn decode(bytes: [u8; Self::BYTES]) -> Self {
        Self(u32::from_le_bytes(bytes))
    }

    pub(super) const fn encode(self) -> [u8; Self::BYTES] {
        self.0.to_le_bytes()
    }

    /// Returns the length of the encrypted bytes and the tag.
    pub(super) const fn length(self) -> usize {
        (self.0 & !Self::AES) as usize
    }

    const fn is_aes(self) -> bool {
        self.0 & Self::AES != 0
    }
}

/// Encrypts or decrypts the frames of one direction, in their order.
pub(super) struct FrameCipher {
    chacha: Cipher,
    aes_secret: Zeroizing<[u8; 32]>,
    new_aes: Option<NewAesGcm>,
    /// The current key for AES, with its number.
    aes: Option<(u64, Box<dyn AesGcm>)>,
    /// Number of earlier frames. It is the nonce, which is unique because each direction has its own keys.
    pub(super) frames: u64,
}

impl FrameCipher {
    pub(super) fn new(keys: &DirectionKeys) -> Self {
        let (chacha, aes_secret) = (Cipher::new(&keys[0], &[0; 16]), Zeroizing::new(keys[1]));
        Self { chacha, aes_secret, new_aes: None, aes: None, frames: 0 }
    }

    pub(super) fn enable_aes(&mut self, new: NewAesGcm) {
        self.new_aes = Some(new);
    }

    /// Returns whether the next frame can use AES. The first one cannot: AES frames are longer, and
    /// a peer must prove that it has the key before this node buffers one.
    const fn has_aes(&self) -> bool {
        self.new_aes.is_some() && self.frames > 0
    }

    /// Returns the maximum length of the content of the next frame.
    pub(super) const fn most_bytes(&self) -> usize {
        if self.has_aes() { AES_FRAME_BYTES } else { MAX_FRAME_BYTES }
    }

    /// Returns whether the next frame can have this cipher and this length.
    pub(super) const fn accepts(&self, prefix: Prefix) -> bool {
        if prefix.is_aes() {
            self.has_aes() && prefix.length() <= AES_FRAME_BYTES + TAG_BYTES
        } else {
            prefix.length() <= MAX_FRAME_BYTES + TAG_BYTES
        }
    }

    /// Encrypts the next frame, with AES if possible. `text` has at most [`most_bytes`](Self::most_bytes).
    pub(super) fn seal(&mut self, text: &mut [u8]) -> (Prefix, [u8; TAG_BYTES]) {
        let (length, number) = ((text.len() + TAG_BYTES) as u32, self.frames);
        let sealed = if let Some(aes) = self.aes() {
            let prefix = Prefix(length | Prefix::AES);
            (prefix, aes.seal(&nonce(number.to_le_bytes()), &prefix.encode(), text))
        } else {
            let prefix = Prefix(length);
            (prefix, self.chacha.seal(number.to_le_bytes(), &prefix.encode(), text))
        };
        self.frames += 1;
        sealed
    }

    /// Decrypts the next frame. Returns false if it is not authentic; `text` is then undefined.
    pub(super) fn open(&mut self, prefix: Prefix, text: &mut [u8], tag: &[u8; TAG_BYTES]) -> bool {
        let (data, number) = (prefix.encode(), self.frames);
        let is_authentic = if prefix.is_aes() {
            self.aes().is_some_and(|aes| aes.open(&nonce(number.to_le_bytes()), &data, text, tag))
        } else {
            self.chacha.open(number.to_le_bytes(), &data, text, tag)
        };
        self.frames += u64::from(is_authentic);
        is_authentic
    }

    /// Returns AES with the key of the next frame, or `None` if that frame cannot use it.
    fn aes(&mut self) -> Option<&dyn AesGcm> {
        let (new, number) =
            (self.new_aes.filter(|_| self.has_aes())?, self.frames / FRAMES_OF_A_KEY);
        if self.aes.as_ref().is_none_or(|(current, _)| *current != number) {
            let mut key = Zeroizing::new([0; 32]);
            let hkdf = Hkdf::<Sha256>::from_prk(&*self.aes_secret).ok()?;
            hkdf.expand_multi_info(&[AES_INFO, &number.to_le_bytes()], &mut *key).ok()?;
            self.aes = Some((number, new(&key)));
        }
        self.aes.as_ref().map(|(_, aes)| &**aes)
    }
}

//! AES-256-GCM for the connections of groups, on processors that have instructions for it.

use seafoam_proto::secure::NewAesGcm;

/// Returns `None` if this processor lacks the instructions. AES would then be slow, or leak its key
/// through the time that it takes.
pub(super) fn available() -> Option<NewAesGcm> {
    #[cfg(any(target_arch = "x86_64", all(target_arch = "aarch64", target_endian = "little")))]
    if graviola::util::is_cpu_supported() {
        return Some(hardware::new);
    }
    None
}

#[cfg(any(target_arch = "x86_64", all(target_arch = "aarch64", target_endian = "little")))]
mod hardware {
    use seafoam_proto::secure::AesGcm;

    struct Graviola(graviola::aead::AesGcm);

    pub(super) fn new(key: &[u8; 32]) -> Box<dyn AesGcm> {
        Box::new(Graviola(graviola::aead::AesGcm::new(key)))
    }

    impl AesGcm for Graviola {
        fn seal(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8]) -> [u8; 16] {
            let mut tag = [0; 16];
            self.0.encrypt(nonce, data, text, &mut tag);
            tag
        }

        fn open(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
            self.0.decrypt(nonce, data, text, tag).is_ok()
        }
    }
}

#[cfg(test)]
mod tests {
    /// Test case 14 of McGrew and Viega, "The Galois/Counter Mode of Operation".
    #[test]
    fn the_cipher_is_aes_256_gcm() {
        let Some(new) = super::available() else { return };
        let (aes, mut text) = (new(&[0; 32]), [0; 16]);
        let tag = aes.seal(&[0; 12], &[], &mut text);
        assert_eq!(u128::from_be_bytes(text), 0xcea7_403d_4d60_6b6e_074e_c5d3_baf3_9d18);
        assert_eq!(u128::from_be_bytes(tag), 0xd0d1_c8a7_9999_6bf0_265b_98b5_d48a_b919);
        assert!(!aes.open(&[0; 12], b"other data", &mut { text }, &tag));
        assert!(aes.open(&[0; 12], &[], &mut text, &tag) && text == [0; 16]);
    }
}

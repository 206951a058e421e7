//! Compares every set of instructions of this processor with the implementation of RustCrypto, which
//! released versions use.

use ::poly1305::universal_hash::UniversalHash;
use chacha20poly1305::XChaCha20Poly1305;
use chacha20poly1305::aead::{AeadInOut, KeyInit};

use super::*;
use crate::secure::entropy::{Entropy, Seeded, draw};
use crate::wire::MAX_FRAME_BYTES;

fn random(source: &mut Seeded, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    assert!(source.fill(&mut bytes));
    bytes
}

#[test]
fn texts_of_all_lengths_are_encrypted_as_by_rustcrypto() {
    let source = &mut Seeded::new(1);
    // The widest vectors take 1024 bytes at once.
    for length in (0..=2200).chain(MAX_FRAME_BYTES - 17..=MAX_FRAME_BYTES + 17) {
        let key: [u8; 32] = draw(source).expect("random bytes");
        let nonce: [u8; 24] = draw(source).expect("random bytes");
        let (data, plain) = (random(source, length % 67), random(source, length));
        let mut expected = plain.clone();
        let tag = XChaCha20Poly1305::new(&key.into())
            .encrypt_inout_detached(&nonce.into(), &data, expected.as_mut_slice().into())
            .expect("it is short enough");
        let cipher = Cipher::new(&key, nonce.first_chunk().expect("24 bytes"));
        let nonce_end = *nonce.last_chunk().expect("24 bytes");
        for instructions in Instructions::available() {
            let mut text = plain.clone();
            let own = cipher.seal_with(instructions, nonce_end, &data, &mut text);
            assert!(text == expected && own == *tag, "{length} bytes with {instructions:?}");
        }
        assert!(cipher.open(nonce_end, &data, &mut expected, &tag.into()), "{length} bytes");
        assert!(expected == plain, "{length} bytes");
    }
}

#[test]
fn a_changed_byte_is_noticed_and_nothing_is_decrypted() {
    let cipher = Cipher::new(&[1; 32], &[2; 16]);
    let mut all = random(&mut Seeded::new(2), 4 + 2 * VECTOR_BYTES + 21);
    let (data, text) = all.split_at_mut(4);
    let tag = cipher.seal([3; 8], data, text);
    all.extend(tag);
    for place in 0..all.len() {
        let mut changed = all.clone();
        changed[place] ^= 1 << (place % 8);
        let (data, rest) = changed.split_at(4);
        let (encrypted, tag) = rest.split_last_chunk().expect("a tag");
        let mut text = encrypted.to_vec();
        assert!(!cipher.open([3; 8], data, &mut text, tag), "byte {place}");
        assert_eq!(text, encrypted);
    }
}

fn assert_same_tag(key: [u128; 2], blocks: &[u128]) {
    let text: Vec<u8> = blocks.iter().flat_map(|block| block.to_le_bytes()).collect();
    let key_bytes = key.map(u128::to_le_bytes);
    let mut expected =
        ::poly1305::Poly1305::new_from_slice(key_bytes.as_flattened()).expect("32 bytes");
    expected.update_padded(&text);
    let expected = expected.finalize();
    for instructions in Instructions::available() {
        let mut mac = Poly1305::new(&key);
        let (first, rest) = text.split_at(16);
        mac.absorb(first);
        instructions.absorb(&mut mac, rest);
        assert_eq!(mac.tag(), *expected, "{instructions:?}: {key:x?}, {blocks:x?}");
    }
}

/// Random texts never reach the largest limbs, or a sum near the modulus.
#[test]
fn tags_are_right_at_the_limits_of_the_arithmetic() {
    for multiplier in [0, 1, 2, 4, (1 << 26) - 1, 1 << 123, u128::MAX] {
        for count in 1..=40 {
            for block in [0, 1, 1 << 127, u128::MAX] {
                assert_same_tag([multiplier, u128::MAX], &vec![block; count]);
            }
        }
    }
    // With the multiplier 1, the sum of n blocks is that of their numbers and n * 2^128. These pass
    // the modulus and 2^130 in steps of one.
    for count in [3, 11, 19, 35] {
        for missing in 0..64 {
            let mut blocks = vec![0; count];
            blocks[count / 2] = u128::MAX - missing;
            assert_same_tag([1, 0], &blocks);
        }
    }
}

//! Frames of streams that are encrypted with AES-256-GCM. The cipher is that of RustCrypto here.

use std::io::IoSlice;

use aes_gcm::{AeadInOut, Aes256Gcm, KeyInit};
use hkdf::Hkdf;
use proptest::prelude::*;
use seafoam_proto::secure::{
    AesGcm, Greeting, Key, Seeded, StreamError, StreamKeys, StreamOpener, StreamSealer,
};
use sha2::Sha256;

const KEY: [u8; 32] = [7; 32];
const AES_BIT: u32 = 1 << 31;
const MOST_BYTES: usize = 393_216;

struct RustCrypto(Aes256Gcm);

impl AesGcm for RustCrypto {
    fn seal(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8]) -> [u8; 16] {
        self.0.encrypt_inout_detached(nonce.into(), data, text.into()).unwrap().into()
    }

    fn open(&self, nonce: &[u8; 12], data: &[u8], text: &mut [u8], tag: &[u8; 16]) -> bool {
        self.0.decrypt_inout_detached(nonce.into(), data, text.into(), tag.into()).is_ok()
    }
}

pub fn aes(key: &[u8; 32]) -> Box<dyn AesGcm> {
    Box::new(RustCrypto(Aes256Gcm::new(key.into())))
}

fn greetings() -> [Greeting; 2] {
    let id = Key::new(KEY).unwrap().id();
    [1, 2].map(|seed| Greeting::new(id, 9, &mut Seeded::new(seed)).unwrap())
}

/// Returns both ends of the direction to the server, before its first frame.
fn fresh() -> (StreamSealer, StreamOpener) {
    let [client, server] = greetings();
    let keys = StreamKeys::new(&Key::new(KEY).unwrap(), "reef", &client, &server).unwrap();
    (keys.client().0, keys.server().1)
}

/// Returns them after the first frame. The sender uses AES from now on.
fn opened(accepts_aes: bool) -> (StreamSealer, StreamOpener) {
    let (mut sealer, mut opener) = fresh();
    if accepts_aes {
        opener.accept_aes(aes);
    }
    opener.push(&sealer.seal(b"opening").unwrap(), &mut Vec::new()).unwrap();
    sealer.use_aes(aes);
    (sealer, opener)
}

fn frames(sealer: &mut StreamSealer, mut plain: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    while let taken @ 1.. = sealer.seal_frame(&[IoSlice::new(plain)], &mut out) {
        plain = &plain[taken..];
    }
    out
}

fn prefix(frame: &[u8]) -> u32 {
    u32::from_le_bytes(*frame.first_chunk().unwrap())
}

/// Encrypts a frame to the server as the specification says, without the code of the engine.
fn specified(number: u64, text: &[u8]) -> Vec<u8> {
    let [client, server] = greetings().map(|greeting| greeting.bytes);
    let (mut keys, mut key) = ([0; 64], [0; 32]);
    let info = [b"seafoam stream 1", &client[..7], b"reef", &[0]].concat();
    let salt = [&client[7..], &server[7..]].concat();
    Hkdf::<Sha256>::new(Some(&salt), &KEY).expand(&info, &mut keys).unwrap();
    let info = [&b"seafoam aes 1"[..], &(number / 65_536).to_le_bytes()].concat();
    Hkdf::<Sha256>::from_prk(&keys[32..]).unwrap().expand(&info, &mut key).unwrap();
    let nonce = [&[0; 4][..], &number.to_le_bytes()].concat().try_into().unwrap();
    let (length, mut text) = (((text.len() as u32 + 16) | AES_BIT).to_le_bytes(), text.to_vec());
    let tag = aes(&key).seal(&nonce, &length, &mut text);
    [&length[..], &text, &tag].concat()
}

#[test]
fn frames_follow_the_specification_and_change_their_key() {
    let (mut sealer, mut opener) = opened(true);
    for number in 1..=65_537 {
        let (frame, mut out) = (frames(&mut sealer, b"x"), Vec::new());
        if !(3..65_535).contains(&number) {
            assert_eq!(frame, specified(number, b"x"), "frame {number}");
        }
        assert_eq!((opener.push(&frame, &mut out), &*out), (Ok(()), &b"x"[..]));
    }
}

#[test]
fn a_changed_or_repeated_frame_is_rejected() {
    let frame = frames(&mut opened(true).0, b"message");
    let mut out = Vec::new();
    for bit in 0..frame.len() * 8 {
        let (mut changed, mut opener) = (frame.clone(), opened(true).1);
        changed[bit / 8] ^= 1 << (bit % 8);
        // With a larger length, the opener waits for more bytes.
        assert!(opener.push(&changed, &mut out).is_err() || !opener.is_at_end(), "bit {bit}");
        assert!(out.is_empty(), "bit {bit}");
    }
    let twice = frame.repeat(2);
    assert_eq!(opened(true).1.push(&twice, &mut out), Err(StreamError::Forged));
    assert_eq!(out, b"message");
}

#[test]
fn an_end_without_aes_refuses_such_a_frame() {
    let (mut sealer, mut opener) = opened(false);
    let frame = frames(&mut sealer, b"message");
    assert_eq!(opener.push(&frame, &mut Vec::new()), Err(StreamError::Oversized));
}

#[test]
fn the_first_frame_never_uses_aes() {
    let (mut sealer, mut opener) = fresh();
    sealer.use_aes(aes);
    opener.accept_aes(aes);
    assert_eq!(prefix(&frames(&mut sealer, &[0; 70_000])), 65_536 + 16);
    assert_eq!(opener.push(&specified(0, b"x"), &mut Vec::new()), Err(StreamError::Oversized));
}

#[test]
fn each_cipher_has_its_maximum_length() {
    let long = frames(&mut opened(true).0, &vec![0; MOST_BYTES + 1]);
    assert_eq!(prefix(&long), AES_BIT | (MOST_BYTES as u32 + 16));
    for (length, is_accepted) in
        [(prefix(&long), true), (prefix(&long) + 1, false), (65_553, false)]
    {
        let outcome = opened(true).1.push(&length.to_le_bytes(), &mut Vec::new());
        assert_eq!(outcome.is_ok(), is_accepted, "{length:x}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    /// A read of `None` bytes ends where `frame_bytes` says.
    #[test]
    fn frames_of_both_ciphers_are_decrypted_in_place_after_reads_of_any_length(
        lengths in prop::collection::vec(prop_oneof![1..40_usize, 1..500_000_usize], 1..6),
        with_chacha in 1..3_usize,
        pushed in 0..60_usize,
        reads in prop::collection::vec(prop::option::of(prop_oneof![1..30_usize, 1..300_000_usize]), 0..40),
    ) {
        let (mut sealer, mut opener) = fresh();
        opener.accept_aes(aes);
        let (mut plain, mut encrypted) = (Vec::new(), Vec::new());
        for (number, length) in lengths.into_iter().enumerate() {
            if number == with_chacha {
                sealer.use_aes(aes);
            }
            let text: Vec<_> = (number..).take(length).map(|it| (it % 251) as u8).collect();
            encrypted.extend(frames(&mut sealer, &text));
            plain.extend(text);
        }
        // The beginning of a connection is read with `push`.
        let (first, mut rest) = encrypted.split_at(pushed.min(encrypted.len()));
        let mut buffer = Vec::new();
        opener.push(first, &mut buffer).unwrap();
        let mut end = buffer.len();
        buffer.extend(opener.take_incomplete());
        for read in reads.into_iter().chain([Some(usize::MAX)]) {
            let missing = opener.frame_bytes().map(|frame| frame - (buffer.len() - end));
            let read = read.or(missing).unwrap_or(4).min(rest.len());
            buffer.extend_from_slice(rest.split_off(..read).unwrap());
            end = opener.open_in_place(&mut buffer, end).unwrap();
            prop_assert!(plain.starts_with(&buffer[..end]));
        }
        prop_assert!(buffer == plain && end == plain.len() && opener.is_at_end());
    }
}

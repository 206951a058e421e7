//! Keys, their ids, and lists of keys in a text.

use std::fmt;
use std::sync::Arc;

use base64ct::{Base64, Encoding};
use ctutils::CtEq;
use hkdf::Hkdf;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::entropy::Entropy;
use super::saved::key_bytes;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::text::bare;
use crate::limits;

/// Bytes of a key.
pub const KEY_BYTES: usize = 32;

/// The id of a key: the first two bytes of its SHA-256, little endian, shown as four hexadecimal
/// digits.
///
/// This is enough to distinguish the few keys of one cluster. No key has the id 0, which marks
/// unencrypted packets.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct KeyId(pub u16);

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04x}", self.0)
    }
}

impl KeyId {
    /// Parses four hexadecimal digits.
    ///
    /// # Errors
    /// `bad_key` for any other text.
    pub fn parse(text: &str) -> Result<Self> {
        let digits = text.len() == 4 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let number = u16::from_str_radix(text, 16).ok().filter(|number| digits && *number != 0);
        number.map(Self).ok_or_else(|| {
            // The text is not quoted, as it may be a key.
            bad_key(format!(
                "a text of {} bytes is not a key id: expected four hexadecimal digits, as in the \
                 list of keys",
                text.len()
            ))
        })
    }
}

/// A secret key of 32 bytes. The bytes are erased when the last copy is dropped, and `Debug` shows
/// only the id.
#[derive(Clone)]
pub struct Key {
    id: KeyId,
    bytes: Arc<Zeroizing<[u8; KEY_BYTES]>>,
}

impl Key {
    /// Creates the key with these bytes. Returns `None` for one key in 65 536, whose id would be 0.
    #[must_use]
    pub fn new(bytes: [u8; KEY_BYTES]) -> Option<Self> {
        let bytes = Zeroizing::new(bytes);
        let id = KeyId(u16::from_le_bytes(*Sha256::digest(bytes.as_slice()).first_chunk()?));
        (id != KeyId(0)).then(|| Self { id, bytes: Arc::new(bytes) })
    }

    /// Generates a random key. Returns `None` if the source has no bytes.
    pub fn generate(source: &mut dyn Entropy) -> Option<Self> {
        for _ in 0..64 {
            let mut bytes = Zeroizing::new([0; KEY_BYTES]);
            if !source.fill(&mut *bytes) {
                return None;
            }
            if let Some(key) = Self::new(*bytes) {
                return Some(key);
            }
        }
        None
    }

    /// Parses a key: 32 bytes in base64 or hexadecimal.
    ///
    /// # Errors
    /// `bad_key` with the reason. The message does not quote the text.
    pub fn parse(text: &str) -> Result<Self> {
        Self::from_bytes(*key_bytes(text)?)
    }

    /// Creates the key with these bytes, or returns `bad_key` if its id would be 0.
    pub(super) fn from_bytes(bytes: [u8; KEY_BYTES]) -> Result<Self> {
        Self::new(bytes).ok_or_else(|| {
            bad_key("the id of this key would be 0000, which is reserved: create another key")
        })
    }

    /// Returns the id of the key.
    #[must_use]
    pub const fn id(&self) -> KeyId {
        self.id
    }

    /// Returns the secret bytes.
    #[must_use]
    pub(super) fn bytes(&self) -> &[u8; KEY_BYTES] {
        &self.bytes
    }

    /// Derives a secret for one purpose with HKDF-SHA256, without a salt and with `purpose` as the
    /// info. It reveals neither the key nor the secrets for other purposes.
    #[must_use]
    pub fn derive(&self, purpose: &str) -> Zeroizing<[u8; 32]> {
        let mut secret = Zeroizing::new([0; 32]);
        Hkdf::<Sha256>::new(None, self.bytes())
            .expand(purpose.as_bytes(), &mut *secret)
            .unwrap_or_else(|_| unreachable!("HKDF-SHA256 yields up to 8160 bytes"));
        secret
    }

    /// Returns the secret in base64, which [`parse`](Self::parse) reads.
    #[must_use]
    pub fn secret_text(&self) -> Zeroizing<String> {
        Zeroizing::new(Base64::encode_string(&**self.bytes))
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        self.bytes.ct_eq(&**other.bytes).to_bool()
    }
}

impl Eq for Key {}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", self.id)
    }
}

/// An ordered list of keys. The first one encrypts, and all of them decrypt.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct KeyList(pub Vec<Key>);

impl KeyList {
    /// Parses keys that are separated by commas or line ends. Skips empty lines, and comments from
    /// `#` to the end of the line.
    ///
    /// # Errors
    /// `bad_key` with the reason and the position of the first invalid key.
    pub fn parse(text: &str) -> Result<Self> {
        let mut keys: Vec<Key> = Vec::new();
        let lines = text.split(['\n', '\r']).filter_map(|line| line.split('#').next());
        let items = lines.flat_map(|line| line.split(',')).map(bare);
        for (index, item) in items.filter(|item| !item.is_empty()).enumerate() {
            let place = index + 1;
            let key = Key::parse(item)
                .map_err(|error| bad_key(format!("key {place}: {}", error.message())))?;
            if let Some(first) = keys.iter().position(|other| other.id() == key.id()) {
                return Err(bad_key(format!(
                    "key {place} has the same id {} as key {}: remove one of them",
                    key.id(),
                    first + 1
                )));
            }
            if place > limits::KEYS {
                return Err(bad_key(format!("more than {} keys", limits::KEYS)));
            }
            keys.push(key);
        }
        Ok(Self(keys))
    }

    /// Describes the keys without their secrets: position, length and id of each.
    #[must_use]
    pub fn shown(&self) -> String {
        let keys = self.0.iter().enumerate();
        let one = |(index, key): (usize, &Key)| {
            format!("key {}: {KEY_BYTES} bytes, id {}", index + 1, key.id())
        };
        keys.map(one).collect::<Vec<_>>().join("; ")
    }
}

impl fmt::Debug for KeyList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.shown())
    }
}

pub(super) fn bad_key(text: impl Into<String>) -> Error {
    Error::new(ErrorCode::BadKey, text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::entropy::Seeded;

    fn key(seed: u64) -> Key {
        Key::generate(&mut Seeded::new(seed)).expect("a seeded source always has bytes")
    }

    #[test]
    fn a_key_can_be_parsed_from_its_text_and_debug_shows_only_its_id() {
        let key = key(1);
        let text = key.secret_text();
        assert_eq!(Key::parse(&text), Ok(key.clone()));
        assert_eq!(format!("{key:?}"), format!("Key({})", key.id()));
        assert_eq!(KeyId::parse(&key.id().to_string()), Ok(key.id()));
        let list = KeyList(vec![key]);
        assert!(!format!("{list:?}").contains(&text[..8]), "{list:?}");
    }

    #[test]
    fn errors_do_not_quote_the_invalid_key() {
        for (text, why) in [
            ("c2VjcmV0", "a key has 32 bytes, and this one has 6"),
            ("not base64 at all!", "18 bytes is not a key"),
            (
                "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA",
                "this one has 63",
            ),
        ] {
            let error = Key::parse(text).expect_err(text);
            assert_eq!(error.code(), ErrorCode::BadKey);
            assert!(error.message().contains(why) && !error.message().contains(text), "{error}");
        }
        for text in ["", "0000", "12345", "xyz1", "+123"] {
            assert!(KeyId::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn lists_accept_commas_lines_and_comments_but_no_duplicate_id() {
        let (one, two) = (key(1).secret_text(), key(2).secret_text());
        let text = format!("# the present one\n{}\n\n {} ,\n", *one, *two);
        assert_eq!(KeyList::parse(&text).map(|list| list.0), Ok(vec![key(1), key(2)]));
        assert_eq!(KeyList::parse("").map(|list| list.0), Ok(Vec::new()));
        let twice = KeyList::parse(&format!("{},{}", *one, *one)).expect_err("twice");
        assert!(twice.message().contains("key 2 has the same id"), "{twice}");
        let bad = KeyList::parse(&format!("{},short", *one)).expect_err("short");
        assert!(bad.message().starts_with("key 2: "), "{bad}");
    }
}

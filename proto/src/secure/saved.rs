//! Keys as users, editors and secret stores save them: the text forms of a key, and key files in
//! several encodings.

use base64ct::{Base64, Base64Unpadded, Base64Url, Base64UrlUnpadded, Encoding};
use zeroize::Zeroizing;

use super::key::{KEY_BYTES, Key, KeyList, bad_key};
use crate::api::error::Result;
use crate::api::text::{bare, decoded};

type Bytes = Zeroizing<Vec<u8>>;

/// Parses the 32 bytes of a key: base64 with either alphabet, with or without padding, or
/// hexadecimal.
///
/// No text is ambiguous: 64 hexadecimal digits would be 48 bytes in base64, which is not the length
/// of a key.
pub(super) fn key_bytes(text: &str) -> Result<Zeroizing<[u8; KEY_BYTES]>> {
    let text = bare(text);
    let found = hexadecimal(text).filter(|bytes| bytes.len() == KEY_BYTES).or_else(|| base64(text));
    let Some(bytes) = found else {
        return Err(bad_key(format!(
            "a text of {} bytes is not a key: {}expected 32 bytes in base64, which is 44 \
             characters",
            text.len(),
            mistake(text)
        )));
    };
    let key = <[u8; KEY_BYTES]>::try_from(bytes.as_slice()).map_err(|_| {
        bad_key(format!(
            "a key has {KEY_BYTES} bytes, and this one has {}{}",
            bytes.len(),
            mistaken_length(text, &bytes)
        ))
    })?;
    Ok(Zeroizing::new(key))
}

fn base64(text: &str) -> Option<Bytes> {
    let decode = match (text.contains(['-', '_']), text.ends_with('=')) {
        (false, true) => Base64::decode_vec,
        (false, false) => Base64Unpadded::decode_vec,
        (true, true) => Base64Url::decode_vec,
        (true, false) => Base64UrlUnpadded::decode_vec,
    };
    decode(text).ok().map(Zeroizing::new)
}

fn hexadecimal(text: &str) -> Option<Bytes> {
    let digit =
        |byte: &u8| char::from(*byte).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
    let digits: Bytes = Zeroizing::new(text.as_bytes().iter().map(digit).collect::<Option<_>>()?);
    let pairs = digits.as_chunks::<2>().0.iter();
    digits
        .len()
        .is_multiple_of(2)
        .then(|| Zeroizing::new(pairs.map(|[high, low]| high << 4 | low).collect()))
}

/// Names the likely mistake in a text that is not a key. Does not quote the text, which may be a
/// secret.
fn mistake(text: &str) -> &'static str {
    if text.starts_with("-----BEGIN") {
        "this is PEM, the form of certificates; "
    } else if text.contains(char::is_control) {
        "it contains control characters; "
    } else if text.trim_end_matches('=').contains('=') {
        "write the key without a name and an equals sign; "
    } else if text.contains(char::is_whitespace) {
        "it contains white space; "
    } else if text.contains(['-', '_']) && text.contains(['+', '/']) {
        "it mixes both alphabets of base64: one has + and /, the other has - and _; "
    } else {
        ""
    }
}

/// Explains why a text has the wrong number of bytes, if the text shows it.
fn mistaken_length(text: &str, bytes: &[u8]) -> String {
    let is_text = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=-_\r\n".contains(byte);
    if let Some(digits) = hexadecimal(text) {
        format!(
            " ({} hexadecimal digits are {} bytes: a key has 64 digits)",
            text.len(),
            digits.len()
        )
    } else if bytes.len() > KEY_BYTES && bytes.iter().all(is_text) {
        ": it was encoded twice, so decode it once".to_owned()
    } else {
        String::new()
    }
}

impl KeyList {
    /// Reads the content of a key file: text, or one key of 32 raw bytes, as secret stores write it.
    ///
    /// # Errors
    /// `bad_key` with the position of the first invalid key, or with the reason why this is not a
    /// key file.
    pub fn read(bytes: &[u8]) -> Result<Self> {
        let text = decoded(bytes);
        let is_binary = text
            .contains(|each: char| each.is_ascii_control() && !"\t\r\n\x0c\x1a\x1b".contains(each));
        // A passphrase must not become a key. One in an old encoding may also have 32 bytes, but
        // most of them are ASCII.
        let is_random = is_binary
            || text.contains(char::REPLACEMENT_CHARACTER)
                && bytes.iter().filter(|byte| !byte.is_ascii()).count() >= 8;
        if is_random && let Ok(key) = <[u8; KEY_BYTES]>::try_from(bytes) {
            return Key::from_bytes(key).map(|key| Self(vec![key]));
        }
        if is_binary {
            return Err(bad_key(format!(
                "its {} bytes are not text in UTF-8: a raw key has exactly {KEY_BYTES} bytes, and \
                 several keys must be written in base64, one per line",
                bytes.len()
            )));
        }
        Self::parse(&text)
    }
}

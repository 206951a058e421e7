//! The headers of a message in a group, and the payload that carries them.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use super::error::{Error, Result, invalid};
use super::text::shown;
use crate::limits;

/// Follows each name and each value, so that C can borrow them as they are.
const END: char = '\0';
const NAME_BYTES: usize = 255;

/// Names and values that travel beside the payload of a message, a request or a response.
///
/// A name has 1 to 255 of the characters that HTTP allows, and is case-sensitive. A value is any text without NUL.
/// Together they have at most 16 KiB, and each header counts 2 bytes more.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Headers(Option<Arc<str>>);

impl Headers {
    /// No headers.
    pub const NONE: Self = Self(None);

    /// Creates headers from names and values.
    ///
    /// # Errors
    /// `invalid_config` for a name or a value that is not accepted, or for a name that occurs twice;
    /// `payload_too_large`.
    pub fn new(
        pairs: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Result<Self> {
        let mut text = String::new();
        for (name, value) in pairs {
            let (name, value) = (name.as_ref(), value.as_ref());
            check(name, value, text.len())?;
            text.extend([name, "\0", value, "\0"]);
        }
        let headers = Self::of_text(&text);
        let mut names: Vec<_> = headers.iter().map(|(name, _)| name).collect();
        names.sort_unstable();
        match names.array_windows().find(|[one, other]| one == other) {
            Some([name, _]) => Err(invalid(format!(
                "the header {} occurs twice: each name takes one value",
                shown(name)
            ))),
            None => Ok(headers),
        }
    }

    /// Returns the value of the header with this name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter().find_map(|(own, value)| (own == name).then_some(value))
    }

    /// Returns the names and values, in the order in which the sender gave them.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        let mut texts = self.as_text().split_terminator(END);
        std::iter::from_fn(move || texts.next().zip(texts.next()))
    }

    /// Returns whether there are no headers.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the form on the wire and in batches: each name and each value, followed by NUL.
    #[doc(hidden)]
    #[must_use]
    pub fn as_text(&self) -> &str {
        self.0.as_deref().unwrap_or_default()
    }

    /// Takes a text that [`is_valid_text`](Self::is_valid_text) accepts.
    pub(crate) fn of_text(text: &str) -> Self {
        Self((!text.is_empty()).then(|| text.into()))
    }

    /// Returns whether a received text is within the limit, and has a terminated value for each name.
    pub(crate) fn is_valid_text(text: &str) -> bool {
        text.len() <= limits::HEADERS_BYTES
            && (text.is_empty() || text.ends_with(END))
            && text.matches(END).count().is_multiple_of(2)
    }
}

/// Checks a header that follows `earlier_bytes` of others. No error shows a value, which can be a secret.
fn check(name: &str, value: &str, earlier_bytes: usize) -> Result<()> {
    // The characters of a token in RFC 9110.
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte);
    if !(1..=NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
        return Err(invalid(format!(
            "the header name {} is rejected: it takes 1 to {NAME_BYTES} letters, digits and \
             !#$%&'*+-.^_`|~",
            shown(name)
        )));
    }
    let (length, most) = (earlier_bytes + name.len() + value.len() + 2, limits::HEADERS_BYTES);
    if length > most {
        return Err(Error::too_large(format!(
            "with {}, the headers have {length} bytes, and the limit is {most}; nothing was sent",
            shown(name)
        )));
    }
    if value.contains(END) {
        return Err(invalid(format!(
            "the value of the header {} is rejected: it takes text without NUL",
            shown(name)
        )));
    }
    Ok(())
}

impl fmt::Debug for Headers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// The bytes of a message, a request or a response in a group, with its headers. It dereferences to the bytes, and
/// clones share them.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Payload {
    bytes: Arc<[u8]>,
    headers: Headers,
}

impl Payload {
    /// Creates a payload with headers.
    #[must_use]
    pub fn new(bytes: impl Into<Arc<[u8]>>, headers: Headers) -> Self {
        Self { bytes: bytes.into(), headers }
    }

    /// Returns the headers.
    #[must_use]
    pub const fn headers(&self) -> &Headers {
        &self.headers
    }

    /// Returns the bytes, without copying them.
    #[must_use]
    pub fn to_shared(&self) -> Arc<[u8]> {
        Arc::clone(&self.bytes)
    }

    /// Returns what the bytes and the headers count against the limits of queues.
    pub(crate) fn size(&self) -> usize {
        self.bytes.len() + self.headers.as_text().len()
    }
}

impl Deref for Payload {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

impl AsRef<[u8]> for Payload {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl From<Arc<[u8]>> for Payload {
    fn from(bytes: Arc<[u8]>) -> Self {
        Self { bytes, headers: Headers::NONE }
    }
}

impl From<&[u8]> for Payload {
    fn from(bytes: &[u8]) -> Self {
        Self::new(bytes, Headers::NONE)
    }
}

impl From<Vec<u8>> for Payload {
    fn from(bytes: Vec<u8>) -> Self {
        Self::new(bytes, Headers::NONE)
    }
}

impl<const N: usize> From<[u8; N]> for Payload {
    fn from(bytes: [u8; N]) -> Self {
        Self::new(bytes, Headers::NONE)
    }
}

impl From<Payload> for Arc<[u8]> {
    fn from(payload: Payload) -> Self {
        payload.bytes
    }
}

/// Shows only the bytes, because headers can have credentials.
impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.bytes.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::error::ErrorCode;

    fn code(pairs: &[(&str, &str)]) -> Option<ErrorCode> {
        Headers::new(pairs.iter().copied()).err().map(|error| error.code())
    }

    #[test]
    fn headers_keep_their_order_and_any_text() {
        let pairs = [("z", ""), ("A", "zwölf\r\n: "), ("a", "")];
        let headers = Headers::new(pairs).unwrap();
        assert_eq!(headers.iter().collect::<Vec<_>>(), pairs);
        assert_eq!((headers.get("a"), headers.get("b")), (Some(""), None));
        assert!(Headers::is_valid_text(headers.as_text()));
        assert_eq!(Headers::new([("a", "b"); 0]).unwrap(), Headers::NONE);
    }

    #[test]
    fn wrong_headers_are_rejected() {
        let long = "x".repeat(limits::HEADERS_BYTES - 3);
        assert_eq!(code(&[("a", &long)]), None);
        assert_eq!(code(&[("ab", &long)]), Some(ErrorCode::PayloadTooLarge));
        for name in ["", "a b", "a:", "ü", "a\0", &long[..256]] {
            assert_eq!(code(&[(name, "1")]), Some(ErrorCode::InvalidConfig), "{name:?}");
        }
        assert_eq!(code(&[("a", "1\0b\0")]), Some(ErrorCode::InvalidConfig));
        assert_eq!(code(&[("a", "1"), ("b", "2"), ("a", "3")]), Some(ErrorCode::InvalidConfig));
        for text in ["a", "a\0", "a\0b", "a\0b\0c"] {
            assert!(!Headers::is_valid_text(text), "{text:?}");
        }
    }
}

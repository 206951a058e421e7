//! The groups that carry invalidations, and their messages.

use std::sync::Arc;

pub(super) const COMMON_GROUP: &str = "sf:caches";
/// The one cache as which the starter for Spring Boot appears, and the group of its version 0.2.0.
const SPRING: &str = "sf:spring-caches";

const ALL: u8 = 0;
const KEY: u8 = 1;

/// The format of one group.
pub(super) enum Format {
    /// The group of all caches. A message is the name of a cache, a zero byte, and `ALL`, or `KEY` and a key in
    /// UTF-8. One without a zero byte clears all caches.
    Common,
    /// The group of one cache in version 0.1.0. Its messages lack the name and the zero byte.
    Single(Arc<str>),
    /// The group of the starter in version 0.2.0. A message is a key, which contains a zero byte. Any other
    /// message clears the cache.
    Spring,
}

/// The entries that a message invalidates. `None` means all caches, or all keys.
pub(super) struct Entries<'a> {
    pub(super) cache: Option<&'a str>,
    pub(super) key: Option<&'a str>,
}

impl Format {
    /// Returns the format in which older versions invalidate a cache.
    pub(super) fn older(cache: &Arc<str>) -> Self {
        if &**cache == SPRING { Self::Spring } else { Self::Single(Arc::clone(cache)) }
    }

    pub(super) fn group(&self) -> String {
        match self {
            Self::Common => COMMON_GROUP.to_owned(),
            Self::Single(cache) => format!("cache:{cache}"),
            Self::Spring => SPRING.to_owned(),
        }
    }

    /// Returns the cache of the group, or `None` if it has all.
    pub(super) fn cache(&self) -> Option<&str> {
        match self {
            Self::Common => None,
            Self::Single(cache) => Some(cache),
            Self::Spring => Some(SPRING),
        }
    }

    /// Returns the message that invalidates nothing.
    pub(super) const fn nothing(&self) -> &'static [u8] {
        match self {
            Self::Common | Self::Single(_) => b"",
            Self::Spring => b"\0",
        }
    }

    /// Returns the message that clears all caches of the group.
    pub(super) const fn everything(&self) -> &'static [u8] {
        match self {
            Self::Common | Self::Spring => b"*",
            Self::Single(_) => &[ALL],
        }
    }

    pub(super) fn encode(&self, cache: &str, key: Option<&str>) -> Vec<u8> {
        match (self, key.map(str::as_bytes)) {
            (Self::Common, Some(key)) => [cache.as_bytes(), &[0, KEY], key].concat(),
            (Self::Common, None) => [cache.as_bytes(), &[0, ALL]].concat(),
            (Self::Single(_), Some(key)) => [[KEY].as_slice(), key].concat(),
            (Self::Spring, Some(key)) => key.to_vec(),
            (Self::Single(_) | Self::Spring, None) => self.everything().to_vec(),
        }
    }

    /// Returns `None` for [`nothing`](Self::nothing). A name or key that cannot be read may mean any.
    pub(super) fn decode<'a>(&'a self, message: &'a [u8]) -> Option<Entries<'a>> {
        if message == self.nothing() {
            return None;
        }
        let text = |bytes: &'a [u8]| str::from_utf8(bytes).ok();
        let key = |bytes: &'a [u8]| bytes.strip_prefix(&[KEY]).and_then(text);
        Some(match (self, message.iter().position(|byte| *byte == 0)) {
            (Self::Common, Some(end)) => {
                Entries { cache: text(&message[..end]), key: key(&message[end + 1..]) }
            }
            (Self::Single(_), _) => Entries { cache: self.cache(), key: key(message) },
            (Self::Spring, Some(_)) => Entries { cache: self.cache(), key: text(message) },
            (Self::Common | Self::Spring, None) => Entries { cache: self.cache(), key: None },
        })
    }
}

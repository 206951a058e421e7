//! Tags: key and value pairs that a member publishes. They have a version of their own, so that a
//! record about the member's status is not mistaken for one about its tags.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use crate::api::node::IDENTITY_TAG;
use crate::membership::roles::Tag;
use crate::wire::fields::{Reader, Sink};

/// Pairs, by key.
pub(crate) type Map = Arc<BTreeMap<String, String>>;

const VERSION_BYTES: usize = 4;

/// The tags of one member, or `None` while no record with tags has arrived.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tags(Option<Arc<EncodedTags>>);

/// The encoded tags and their pairs.
#[derive(Debug)]
struct EncodedTags {
    bytes: Arc<[u8]>,
    /// The tags, and the member's metadata, encoded, under the name `META_TAG`.
    map: Map,
    /// The member's groups. They are encoded as the value of an empty key, which an application cannot
    /// use, so that every version passes them on.
    groups: Tag,
}

/// One shared map for all members without tags.
static NONE: LazyLock<Map> = LazyLock::new(Map::default);
static NO_GROUPS: LazyLock<Tag> = LazyLock::new(Tag::default);

impl Tags {
    /// Returns received tags. Invalid ones count as missing, so that they are not gossiped either.
    pub(crate) fn of(bytes: Option<&Arc<[u8]>>) -> Self {
        let decoded = bytes.and_then(|bytes| Some((Arc::clone(bytes), decode(bytes)?)));
        decoded.map_or_else(Self::default, |(bytes, mut map)| {
            // Only this node may state which identity it has verified.
            map.remove(IDENTITY_TAG);
            let groups = Tag::parse(&map.remove("").unwrap_or_default());
            Self(Some(Arc::new(EncodedTags { bytes, map: Arc::new(map), groups })))
        })
    }

    /// Returns the tags of the local node, or `None` if it never had any. `map` can contain its
    /// metadata.
    pub(crate) fn own(version: u32, map: &BTreeMap<String, String>, groups: &str) -> Self {
        if version == 0 && map.is_empty() && groups.is_empty() {
            return Self::default();
        }
        let mut bytes = version.max(1).to_le_bytes().to_vec();
        let groups_pair = (!groups.is_empty()).then_some(("", groups));
        let pairs = map.iter().map(|(key, value)| (&**key, &**value));
        for (key, value) in groups_pair.into_iter().chain(pairs) {
            // The limit on tags (api::rules) is far below that of the lengths.
            bytes.put_u16_prefixed(key.as_bytes());
            bytes.put_u16_prefixed(value.as_bytes());
        }
        let (bytes, map) = (bytes.into(), Arc::new(map.clone()));
        Self(Some(Arc::new(EncodedTags { bytes, map, groups: Tag::parse(groups) })))
    }

    /// Returns the same tags with another version.
    pub(crate) fn with_version(&self, version: u32) -> Self {
        Self::own(version, self.map(), &self.groups().text)
    }

    /// Returns the version, which rises with each change, or 0 without tags.
    pub(crate) fn version(&self) -> u32 {
        version_of(self.bytes().map(Arc::as_ref))
    }

    /// Returns the encoded tags.
    pub(crate) fn bytes(&self) -> Option<&Arc<[u8]>> {
        self.0.as_ref().map(|tags| &tags.bytes)
    }

    pub(crate) fn map(&self) -> &Map {
        self.0.as_ref().map_or(&NONE, |tags| &tags.map)
    }

    /// Returns the tag of the member's groups. [`Context::roles_of`](crate::context::Context::roles_of) has all of
    /// them.
    pub(crate) fn groups(&self) -> &Tag {
        self.0.as_ref().map_or(&NO_GROUPS, |tags| &tags.groups)
    }
}

/// Returns the version in encoded tags, or 0 if there is none.
pub(crate) fn version_of(bytes: Option<&[u8]>) -> u32 {
    bytes.and_then(<[u8]>::first_chunk).copied().map_or(0, u32::from_le_bytes)
}

/// Decodes the pairs that follow the version. Returns `None` if one is truncated or not UTF-8.
fn decode(bytes: &[u8]) -> Option<BTreeMap<String, String>> {
    let (mut fields, mut map) = (Reader::new(bytes.get(VERSION_BYTES..)?), BTreeMap::new());
    while !fields.rest().is_empty() {
        let mut text = || String::from_utf8(fields.u16_prefixed().ok()?.to_vec()).ok();
        map.insert(text()?, text()?);
    }
    Some(map)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::node::meta_bytes;
    use crate::api::node::with_meta;

    fn map(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn what_is_encoded_is_decoded() {
        for pairs in [&[][..], &[("role", "cache")], &[("a", ""), ("zone", "ä=b"), ("é", "x")]] {
            for meta in [&b""[..], br#"{"port":80,"zone":"a"}"#, b"\xff\0\x01", b"t", b"b"] {
                let own = with_meta(map(pairs), meta);
                let tags = Tags::own(7, &own, "chat jobs");
                let back = Tags::of(tags.bytes());
                assert_eq!(*back.map(), own);
                assert_eq!(&*back.groups().text, "chat jobs");
                assert_eq!(back.version(), 7);
                let pairs: usize =
                    pairs.iter().map(|(key, value)| 4 + key.len() + value.len()).sum();
                let all = VERSION_BYTES + 4 + "chat jobs".len() + pairs + meta_bytes(meta);
                assert_eq!(back.bytes().map(|bytes| bytes.len()), Some(all));
            }
        }
    }

    #[test]
    fn nothing_said_is_not_the_same_as_no_tags() {
        assert!(Tags::own(0, &map(&[]), "").bytes().is_none());
        assert!(Tags::own(1, &map(&[]), "").bytes().is_some());
        assert_eq!(Tags::own(0, &map(&[("a", "b")]), "").version(), 1);
    }

    #[test]
    fn what_is_no_list_of_pairs_is_no_tags() {
        for bytes in [
            &[][..],
            &[1, 0, 0],
            &[1, 0, 0, 0, 1],
            &[1, 0, 0, 0, 1, 0, b'a'],
            &[1, 0, 0, 0, 2, 0, b'a'],
            &[1, 0, 0, 0, 1, 0, 0xff, 0, 0],
        ] {
            assert!(Tags::of(Some(&bytes.into())).bytes().is_none(), "{bytes:?}");
        }
    }
}

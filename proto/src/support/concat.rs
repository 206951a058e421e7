//! Builds shared bytes without the vector that `[..].concat().into()` copies once more.

use std::sync::Arc;

/// Concatenates with one allocation and one copy.
pub(crate) fn concat<'a>(parts: impl IntoIterator<Item = &'a [u8], IntoIter: Clone>) -> Arc<[u8]> {
    let parts = parts.into_iter();
    let length = parts.clone().map(<[u8]>::len).sum();
    let mut joined: Arc<[u8]> = std::iter::repeat_n(0, length).collect();
    let mut rest = Arc::make_mut(&mut joined);
    for part in parts {
        let place;
        (place, rest) = rest.split_at_mut(part.len());
        place.copy_from_slice(part);
    }
    joined
}

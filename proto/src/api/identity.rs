//! The identities in certificates, and the entries of `tls_members` and `tls_admins` that admit them.

use crate::limits::IDENTITY_BYTES;

/// Returns whether a text can be an identity, or a pattern of identities.
#[must_use]
pub fn is_identity(text: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty()
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_*".contains(&byte))
    };
    let is_well_formed = match is_uri(text) {
        true => text.bytes().all(|byte| byte.is_ascii_graphic()),
        false => text.split('.').all(is_label),
    };
    text.len() <= IDENTITY_BYTES && is_well_formed
}

/// No DNS name has a colon, so neither kind of identity can pose as the other.
#[must_use]
pub fn is_uri(identity: &str) -> bool {
    identity.contains(':')
}

/// Returns the path in an entry of the form `file:PATH`.
#[must_use]
pub fn file_of(entry: &str) -> Option<&str> {
    entry.strip_prefix("file:").filter(|path| !path.is_empty())
}

/// Returns whether a text is a pattern. A lone `*` is none: it would seem to admit everybody, but match no dot.
#[must_use]
pub fn is_pattern(text: &str) -> bool {
    is_identity(text)
        && text != "*"
        && !text.starts_with("file:")
        && parts(text).all(|part| part.matches('*').count() <= 1)
}

/// Returns whether a pattern admits an identity. `*` stands for characters within one label of a DNS name, or within
/// one segment of a URI.
#[must_use]
pub fn admits(pattern: &str, identity: &str) -> bool {
    let pattern = if is_uri(pattern) { pattern.to_owned() } else { pattern.to_ascii_lowercase() };
    let matches = |(wanted, part): (&str, &str)| match wanted.split_once('*') {
        Some((start, end)) => part.strip_prefix(start).is_some_and(|rest| rest.ends_with(end)),
        None => wanted == part,
    };
    is_uri(&pattern) == is_uri(identity)
        && parts(&pattern).count() == parts(identity).count()
        && parts(&pattern).zip(parts(identity)).all(matches)
}

fn parts(text: &str) -> impl Iterator<Item = &str> {
    text.split(if is_uri(text) { '/' } else { '.' })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stays_within_one_part() {
        for (pattern, identity, expected) in [
            ("spiffe://a.org/ns/shop/sa/*", "spiffe://a.org/ns/shop/sa/api", true),
            ("spiffe://a.org/ns/shop/sa/*", "spiffe://a.org/ns/shop/sa/api/x", false),
            ("spiffe://a.org/ns/shop", "spiffe://a.org/ns/shop2", false),
            ("spiffe://a.org/ns/shop", "spiffe://a.org/ns/Shop", false),
            ("shop-*.Prod.svc", "shop-12.prod.svc", true),
            ("*.prod.svc", "a.b.prod.svc", false),
            ("*.prod.svc", "prod.svc", false),
            ("ab*ba", "aba", false),
            ("*shop", "urn:shop", false),
            ("shop.prod.svc", "*.prod.svc", false),
        ] {
            assert!(is_pattern(pattern) && is_identity(identity), "{pattern} {identity}");
            assert_eq!(admits(pattern, identity), expected, "{pattern} {identity}");
        }
        for wrong in ["", "*", "a..b", "CN=shop", "spiffe://a/**", "a b", "file:", &"a".repeat(256)]
        {
            assert!(!is_pattern(wrong), "{wrong}");
        }
    }
}

//! The calls of the application, and the checks of their arguments.

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::change::MapOperation;
use crate::api::error::{Error, Result, invalid};
use crate::api::map::MapOptions;
use crate::limits::{self, map};
use crate::membership::roles::is_valid_group_name;

/// A call whose result arrives later.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // `seafoam::Map` documents them
pub enum MapCall<'a> {
    Ready {
        timeout: Duration,
    },
    Operate {
        key: &'a str,
        operation: MapOperation<'a>,
        timeout: Duration,
    },
    /// Waits until the local copy has each completed write.
    CatchUp {
        prefix: &'a str,
        timeout: Duration,
    },
    Changes {
        prefix: &'a str,
        cursor: &'a [u8],
    },
}

fn check_range<T: PartialOrd + Debug>(
    what: &str,
    value: &T,
    range: &RangeInclusive<T>,
) -> Result<()> {
    if range.contains(value) {
        return Ok(());
    }
    let text = format!("{what} is {value:?}; it must be {:?} to {:?}", range.start(), range.end());
    Err(invalid(text))
}

pub(crate) fn check_options(name: &str, options: &MapOptions) -> Result<()> {
    check_range("the length of the map's name", &name.len(), &(1..=limits::GROUP_NAME_BYTES))?;
    if !is_valid_group_name(name) {
        let text =
            format!("the name of a map must have only letters, digits and ._:/@-, but is {name:?}");
        return Err(invalid(text));
    }
    check_range("max_bytes", &options.max_bytes, &map::BYTES)?;
    check_range("the lease", &options.lease, &limits::OWN_LEASE_RANGE)?;
    check_range("the timeout", &options.timeout, &map::TIMEOUT)
}

/// Returns whether a map accepts this key.
#[must_use]
pub fn is_valid_map_key(key: &str) -> bool {
    check_key(key).is_ok()
}

pub(super) fn check_key(key: &str) -> Result<()> {
    check_range("the length of the key in bytes", &key.len(), &(1..=map::KEY_BYTES))?;
    check_prefix(key)
}

/// Checks the length of a prefix or key, and rejects a NUL, which C strings cannot contain. The
/// errors do not quote the text, because it is often a secret.
pub(super) fn check_prefix(prefix: &str) -> Result<()> {
    check_range("the length of the prefix in bytes", &prefix.len(), &(0..=map::KEY_BYTES))?;
    prefix.find('\0').map_or(Ok(()), |place| {
        Err(invalid(format!("a key must have no NUL, but byte {place} is one")))
    })
}

pub(super) fn check_operation(operation: MapOperation<'_>) -> Result<()> {
    match operation {
        MapOperation::Set { value, .. } if value.len() > map::VALUE_BYTES => {
            let text = format!(
                "the value has {} bytes, and the limit is {}; nothing was changed",
                value.len(),
                map::VALUE_BYTES
            );
            Err(Error::too_large(text))
        }
        MapOperation::Set { ttl, .. }
        | MapOperation::Add { ttl, .. }
        | MapOperation::Touch { ttl } => {
            ttl.map_or(Ok(()), |ttl| check_range("ttl", &ttl, &map::TTL))
        }
        MapOperation::Get | MapOperation::Delete { .. } => Ok(()),
    }
}

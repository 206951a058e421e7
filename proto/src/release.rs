//! The release that a node states in each table exchange and in the record `leader`.
//!
//! Only consecutive releases work together. The versions of the formats cannot show that, because a node drops what
//! has another one.

/// The minor version of this code. It rises with the first change after a release.
pub const RELEASE: u8 = 8;

/// The number that stands for a missing statement. Version 0.7.0 and earlier ones make none.
pub(crate) const UNSTATED: u8 = 0;

/// Returns whether a node that states this release can work together with this one.
pub(crate) const fn is_compatible(stated: u8) -> bool {
    let release = if stated == UNSTATED { 7 } else { stated };
    release.abs_diff(RELEASE) <= 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_release_is_that_of_the_package_or_the_next_one() {
        let minor: u8 = env!("CARGO_PKG_VERSION_MINOR").parse().expect("a number");
        assert!([minor, minor + 1].contains(&RELEASE));
    }
}

//! Version of the library, language of the program, and the clock and the address of this machine.

use std::ffi::{CString, c_char, c_int};
use std::sync::Once;

use seafoam_core::Result;

use crate::abi::Out;

/// Returns the version of the library, as `major.minor.patch`.
///
/// Note: This is the loaded library. `SEAFOAM_VERSION` is the version of the header.
///
/// Ownership: static, never freed.
/// Threads: any.
pub(crate) fn seafoam_version() -> *const c_char {
    concat!(env!("CARGO_PKG_VERSION"), "\0").as_ptr().cast()
}

/// Returns the version of the loaded library as a number that rises with each version, in the form
/// of `SEAFOAM_VERSION_NUMBER`.
///
/// Threads: any.
pub(crate) fn seafoam_version_number() -> c_int {
    let mut parts = env!("CARGO_PKG_VERSION").split('.');
    let mut next = || parts.next().and_then(|part| part.parse::<c_int>().ok()).unwrap_or(0);
    let (major, minor, patch) = (next(), next(), next());
    major * 1_000_000 + minor * 1_000 + patch
}

/// Sets the language to C at the first call.
pub(crate) fn set_default_language() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| seafoam_core::set_language("c"));
}

/// Sets the language that the nodes of this process report to operators, such as `"lua 5.4"`. It is
/// for bindings of other languages; the default is `"c"`. It applies to nodes that start later, and
/// is cut to 32 bytes.
///
/// Ownership: the string is copied.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `language` is NULL or not UTF-8.
pub(crate) fn seafoam_set_language(language: &str) -> Result<()> {
    set_default_language(); // so that no later start replaces this one
    seafoam_core::set_language(language);
    Ok(())
}

/// Returns the wall clock in milliseconds since the epoch.
///
/// Threads: any.
pub(crate) fn seafoam_now_millis() -> u64 {
    seafoam_core::now_millis()
}

/// Gets the address of this machine.
///
/// The result is the local address that the default route uses. If there is no default route, the
/// call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
/// IPv4.
///
/// The call succeeds and `*ip` is NULL if the machine has only loopback addresses.
///
/// Ownership: free `*ip` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_ADDRESS` if there is no default route and the system does not list its
/// addresses.
pub(crate) fn seafoam_local_ip(ip: Out<*mut c_char>) -> Result<()> {
    if let Some(found) = seafoam_core::local_ip()? {
        ip.give_text(&found.to_string());
    }
    Ok(())
}

/// Frees a string that a function of this library returned and that the caller owns. Does nothing
/// for NULL.
///
/// Threads: any.
pub(crate) unsafe fn seafoam_string_free(text: *mut c_char) {
    if !text.is_null() {
        // SAFETY: the caller guarantees a string from `Out::give_text` that was not freed yet.
        drop(unsafe { CString::from_raw(text) });
    }
}

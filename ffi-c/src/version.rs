//! Version of the library, language of the program, and the clock and the address of this machine.

use std::ffi::{c_char, c_int};
use std::sync::Once;

use crate::abi::{Out, fallible, free_text, out, plain, text};
use crate::error::{seafoam_code, seafoam_error};

/// Returns the version of the library, as `major.minor.patch`.
///
/// Note: This is the loaded library. `SEAFOAM_VERSION` is the version of the header.
///
/// Ownership: static, never freed.
/// Threads: any.
#[unsafe(no_mangle)]
pub extern "C" fn seafoam_version() -> *const c_char {
    concat!(env!("CARGO_PKG_VERSION"), "\0").as_ptr().cast()
}

/// Returns the version of the loaded library as a number that rises with each version, in the form
/// of `SEAFOAM_VERSION_NUMBER`.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub extern "C" fn seafoam_version_number() -> c_int {
    let mut parts = env!("CARGO_PKG_VERSION").split('.');
    let mut next = || parts.next().and_then(|part| part.parse::<c_int>().ok());
    let (major, minor, patch) = (next(), next(), next());
    major.unwrap_or(0) * 1_000_000 + minor.unwrap_or(0) * 1_000 + patch.unwrap_or(0)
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_set_language(
    language: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let language = text!(language);
        set_default_language(); // so that no later start replaces this one
        seafoam_core::set_language(language);
        Ok(())
    })
}

/// Returns the wall clock in milliseconds since the epoch.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub extern "C" fn seafoam_now_millis() -> u64 {
    plain!({ seafoam_core::now_millis() })
}

/// Gets the address of this machine.
///
/// It is the address of the default route. Without such a route, global addresses come before
/// private ones and those before link-local ones, and IPv6 comes before IPv4.
///
/// The call succeeds and `*ip` is NULL if the machine has only loopback addresses.
///
/// Ownership: free `*ip` with `seafoam_string_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_ADDRESS` if there is no default route and the system does not list its
/// addresses.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_local_ip(
    ip: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let ip: Out<*mut c_char> = out!(ip);
        if let Some(found) = seafoam_core::local_ip()? {
            ip.give_text(&found.to_string());
        }
        Ok(())
    })
}

/// Frees a string that a function of this library returned and that the caller owns. Does nothing
/// for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_string_free(text: *mut c_char) {
    plain!({
        // SAFETY: the caller guarantees NULL, or a string of this library that was not freed yet.
        unsafe { free_text(text) };
    });
}

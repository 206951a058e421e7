//! Errors as handles, with a code for programs and a message for people.

use std::ffi::{CStr, CString};

use seafoam_core::Error;

use crate::abi::{OK, c_string, code_of};

/// Result of a function: `SEAFOAM_OK` or the code of an error.
pub type seafoam_code = i32;

/// Error of a failed call. It never changes and can be read from any thread.
pub struct seafoam_error {
    error: Error,
    message: CString,
}

impl seafoam_error {
    pub(crate) fn new(error: Error) -> Self {
        let message = c_string(error.message());
        Self { error, message }
    }
}

/// Returns the code of an error, or `SEAFOAM_OK` for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_error_code(error: Option<&seafoam_error>) -> seafoam_code {
    error.map_or(OK, |error| code_of(error.error.code()))
}

/// Returns the message of an error: what failed, for which value, and which values are accepted.
/// Returns an empty string for NULL.
///
/// Ownership: borrowed, valid as long as `error`.
/// Threads: any.
pub(crate) fn seafoam_error_message(error: Option<&seafoam_error>) -> &CStr {
    error.map_or(c"", |error| &error.message)
}

/// Returns whether a `SEAFOAM_TIMEOUT` came early, because the member has died, has left, is unreachable
/// or has lost the request. It may have handled the message nevertheless. Returns false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_error_is_member_gone(error: &seafoam_error) -> bool {
    error.error.is_member_gone()
}

/// Returns the code with which the handler of a request has rejected it (see `seafoam_outcome_reject`).
/// Returns 0 if it gave none, and for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_error_application_code(error: &seafoam_error) -> i32 {
    error.error.application_code().unwrap_or(0)
}

/// Copies an error, for example one that is borrowed from an event. Returns NULL for NULL.
///
/// Ownership: free the result with `seafoam_error_free`.
/// Threads: any.
pub(crate) fn seafoam_error_clone(error: &seafoam_error) -> Box<seafoam_error> {
    Box::new(seafoam_error::new(error.error.clone()))
}

/// Frees an error. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_error_free(error: Box<seafoam_error>) {
    drop(error);
}

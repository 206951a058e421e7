//! Converts errors for JavaScript, which gets an `Error` whose `code` is the word of the
//! [`ErrorCode`].

use std::panic::{AssertUnwindSafe, catch_unwind};

use seafoam::{Error, ErrorCode};

/// An error with one of seafoam's words as its `code`; `lib/errors.js` makes a `SeafoamError` of it.
type Failure = napi::Error<&'static str>;

/// The result of a function that JavaScript calls.
pub type Result<T> = std::result::Result<T, Failure>;

/// Runs a call of the library and converts its error. A panic becomes the error `internal`, because
/// it must not unwind into Node.
pub fn guard<T>(call: impl FnOnce() -> seafoam::Result<T>) -> Result<T> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(result) => result.map_err(|error| failure(&error)),
        Err(_) => Err(failure(&Error::internal("the addon panicked: this is a defect in seafoam"))),
    }
}

/// Converts an error of the library.
fn failure(error: &Error) -> Failure {
    Failure::new(error.code().word(), error.message())
}

/// Converts an error of Node-API. These are expected only while Node shuts down.
pub fn of_napi(error: &napi::Error) -> Failure {
    Failure::new(ErrorCode::Internal.word(), error.reason.clone())
}

/// Returns the error for a rejected argument, in the form of that for a rejected setting.
pub fn refused(name: &str, value: &str, accepts: &str) -> Error {
    Error::invalid(format!(
        "{name} = {} is refused: it takes {accepts}",
        seafoam::api::text::shown(value)
    ))
}

//! Converts errors of the engine to Python exceptions.

use pyo3::prelude::*;
use seafoam::{Error, ErrorCode};

use crate::words;

/// Returns the exception for an error of the engine. The thread must be attached to the interpreter.
#[allow(clippy::needless_pass_by_value)] // so that `map_err` can call it
pub(crate) fn raise(error: Error) -> PyErr {
    Python::attach(|py| {
        words::exception(py, &error).map_or_else(|failed| failed, PyErr::from_value)
    })
}

/// Returns the exception for an error of this module.
pub(crate) fn failure(code: ErrorCode, text: impl Into<String>) -> PyErr {
    raise(Error::new(code, text))
}

/// Returns the exception for an invalid argument (`invalid_config`).
pub(crate) fn refused(text: impl Into<String>) -> PyErr {
    failure(ErrorCode::InvalidConfig, text)
}

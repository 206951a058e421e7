//! Converts the headers of a message in a group from and to Python.

use std::collections::BTreeMap;

use pyo3::prelude::*;
use pyo3::pybacked::PyBackedStr;
use pyo3::types::PyDict;
use seafoam::Headers;

use crate::arguments::HeadersArgument;
use crate::error::{raise, refused};

/// Converts the argument `headers`. It takes only a `dict`, because Python code must not run below a Rust frame.
pub(crate) fn headers_of(headers: Option<&HeadersArgument<'_>>) -> PyResult<Headers> {
    let Some(headers) = headers else { return Ok(Headers::NONE) };
    let text = |item: Bound<'_, PyAny>| item.extract::<PyBackedStr>().map_err(|_| rejected(&item));
    let pairs = headers.cast::<PyDict>().map_err(|_| rejected(headers))?.iter();
    // More headers exceed the limit anyway, which the core then reports.
    let pairs = pairs.take(seafoam::limits::HEADERS_BYTES);
    let pairs: PyResult<Vec<_>> =
        pairs.map(|(name, value)| Ok((text(name)?, text(value)?))).collect();
    Headers::new(pairs?).map_err(raise)
}

/// The error names only the type, because a value can be a secret.
fn rejected(item: &Bound<'_, PyAny>) -> PyErr {
    let class = item.get_type().name().map(|name| name.to_string()).unwrap_or_default();
    refused(format!("the type {class} is rejected in headers: they take a dict of Unicode texts"))
}

pub(crate) fn to_dict(headers: &Headers) -> BTreeMap<&str, &str> {
    headers.iter().collect()
}

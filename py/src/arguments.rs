//! Arguments that functions convert themselves, so that an error can name what is accepted. The
//! names of these types determine the annotations in `_native.pyi`.

use pyo3::prelude::*;

/// A bytes-like object or text.
pub(crate) type Payload<'py> = Bound<'py, PyAny>;
/// The value of a tag: text or a whole number.
pub(crate) type TagValue<'py> = Bound<'py, PyAny>;
/// A mapping of names to the values of tags.
pub(crate) type TagsArgument<'py> = Bound<'py, pyo3::types::PyMapping>;
/// A `dict` of the names of headers to their values.
pub(crate) type HeadersArgument<'py> = Bound<'py, PyAny>;
/// A `Node`, or its name or address.
pub(crate) type NodeArgument<'py> = Bound<'py, PyAny>;
/// One node argument, or an iterable of them.
pub(crate) type NodeArguments<'py> = Bound<'py, PyAny>;
/// One kind of event, or an iterable of them.
pub(crate) type Kinds<'py> = Bound<'py, PyAny>;
/// Seconds or a `timedelta`.
pub(crate) type DurationArgument<'py> = Bound<'py, PyAny>;
/// A `NodeStatus`, or its number or word.
pub(crate) type StatusArgument<'py> = Bound<'py, PyAny>;
/// A `NodeRank`, or its number or word.
pub(crate) type RankArgument<'py> = Bound<'py, PyAny>;
/// A `LogLevel`, or its number or word.
pub(crate) type LevelArgument<'py> = Bound<'py, PyAny>;

//! Converts the enumerations of the engine to Python enumerations and back.
//!
//! The Python package passes the members of each `IntEnum` to [`install`]. Getters then return them
//! directly, without looking them up by name.

use std::collections::BTreeMap;

use pyo3::exceptions::{PyRuntimeError, PyTypeError};
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::PyString;
use seafoam::{
    AnyEventKind, Error, ErrorCode, EventKind, EventKinds, Hint, JoinReason, LeaderScope,
    LinkDirection, LogLevel, MapEventKind, NodeRank, NodeStatus, Profile, TermQuality,
    ValidityBasis, ValidityState,
};

use crate::arguments::Kinds;
use crate::error::refused;

/// An enumeration of the engine.
pub(crate) trait Vocabulary: Copy + 'static {
    /// Name of the type.
    const NAME: &'static str;
    /// Index in the list of all enumerations.
    const INDEX: usize;
    /// Returns the value with this number.
    fn from_number(number: u8) -> Option<Self>;
    /// Returns the value with this word, in upper or lower case.
    fn from_word(word: &str) -> Option<Self>;
    /// Returns the number of the value.
    fn number(self) -> u8;
    /// Returns all words, for error messages.
    fn words() -> Vec<&'static str>;
}

macro_rules! vocabularies {
    ($($index:literal $name:ident: $type:ident,)*) => {
        $(impl Vocabulary for $type {
            const NAME: &'static str = stringify!($name);
            const INDEX: usize = $index;
            fn from_number(number: u8) -> Option<Self> {
                Self::from_number(number)
            }
            fn from_word(word: &str) -> Option<Self> {
                Self::from_word(word)
            }
            fn number(self) -> u8 {
                self.number()
            }
            fn words() -> Vec<&'static str> {
                Self::ALL.iter().map(|value| value.word()).collect()
            }
        })*

        /// Returns the names of all enumerations, in the order that `install` expects.
        #[pyfunction]
        pub(crate) fn vocabularies() -> Vec<&'static str> {
            vec![$(stringify!($name)),*]
        }
    };
}

vocabularies! {
    0 NodeStatus: NodeStatus,
    1 NodeRank: NodeRank,
    2 EventKind: AnyEventKind,
    3 LinkDirection: LinkDirection,
    4 ErrorCode: ErrorCode,
    5 LogLevel: LogLevel,
    6 ValidityState: ValidityState,
    7 ValidityBasis: ValidityBasis,
    8 TermQuality: TermQuality,
    9 LeaderScope: LeaderScope,
    10 Profile: Profile,
    11 Hint: Hint,
    12 JoinReason: JoinReason,
    13 MapEventKind: MapEventKind,
}

/// Python objects by the number of a value.
type ByNumber = BTreeMap<u8, Py<PyAny>>;

/// Python objects that [`install`] received.
struct Installed {
    /// Members of each enumeration.
    members: Vec<ByNumber>,
    /// Exception classes of the error codes.
    exceptions: ByNumber,
}

static INSTALLED: PyOnceLock<Installed> = PyOnceLock::new();

/// Stores the members of the enumerations, and the exceptions. Only the first call has an effect.
#[pyfunction]
pub(crate) fn install(py: Python<'_>, members: Vec<ByNumber>, exceptions: ByNumber) {
    INSTALLED.get_or_init(py, || Installed { members, exceptions });
}

fn installed(py: Python<'_>) -> PyResult<&Installed> {
    INSTALLED
        .get(py)
        .ok_or_else(|| PyRuntimeError::new_err("import seafoam, not seafoam._native alone"))
}

/// A value that becomes the member of its Python enumeration.
pub(crate) struct Word<T>(pub(crate) T);

impl<'py, T: Vocabulary> IntoPyObject<'py> for Word<T> {
    type Target = PyAny;
    type Output = Bound<'py, PyAny>;
    type Error = PyErr;

    fn into_pyobject(self, py: Python<'py>) -> PyResult<Self::Output> {
        let members = installed(py)?.members.get(T::INDEX);
        members
            .and_then(|members| members.get(&self.0.number()))
            .map(|member| member.bind(py).clone())
            .ok_or_else(|| PyRuntimeError::new_err(format!("{} has no such member", T::NAME)))
    }
}

/// Creates the exception for an error.
///
/// This must not run Python code, so the exception classes have no `__init__`. If a daemon thread
/// released the interpreter below a Rust frame while the interpreter shuts down, the process would
/// abort.
pub(crate) fn exception<'py>(py: Python<'py>, error: &Error) -> PyResult<Bound<'py, PyAny>> {
    let classes = &installed(py)?.exceptions;
    let class = classes
        .get(&error.code().number())
        .ok_or_else(|| PyRuntimeError::new_err("an error code without an exception"))?;
    let exception = class.bind(py).call1((error.message(),))?;
    exception.setattr("code", Word(error.code()))?;
    if error.is_member_gone() {
        exception.setattr("is_member_gone", true)?;
    }
    if let Some(code) = error.application_code() {
        exception.setattr("application_code", code)?;
    }
    Ok(exception)
}

/// Converts a member, a number or a word to a value.
pub(crate) fn value<T: Vocabulary>(label: &str, given: &Bound<'_, PyAny>) -> PyResult<T> {
    let found = if let Ok(word) = given.cast::<PyString>() {
        T::from_word(&word.to_string_lossy())
    } else if let Ok(number) = given.extract::<i64>() {
        u8::try_from(number).ok().and_then(T::from_number)
    } else {
        let found = given.get_type().name()?;
        let text = format!("{label} takes a {}, not {found}", T::NAME);
        return Err(PyTypeError::new_err(text));
    };
    found.ok_or_else(|| {
        let shown: String = given.to_string().chars().take(80).collect();
        let words = T::words().join(", ");
        let text = format!("{label} = {shown:?} is refused: it takes one of {words}");
        refused(text)
    })
}

/// Converts an argument to a set of event kinds: None for all kinds, a single kind, or several.
pub(crate) fn event_kinds(given: Option<&Kinds<'_>>) -> PyResult<EventKinds> {
    let Some(given) = given else {
        return Ok(EventKinds::ALL);
    };
    if given.is_instance_of::<PyString>() || given.extract::<i64>().is_ok() {
        return Ok(EventKinds::of(&[event_kind(given)?]));
    }
    let mut kinds = Vec::new();
    for kind in given.try_iter()? {
        kinds.push(event_kind(&kind?)?);
    }
    Ok(EventKinds::of(&kinds))
}

/// Converts a kind that a cluster reports. Some kinds only exist in groups.
fn event_kind(given: &Bound<'_, PyAny>) -> PyResult<EventKind> {
    let kind: AnyEventKind = value("kinds", given)?;
    EventKind::from_number(kind.number()).ok_or_else(|| {
        let text = format!("kinds = {kind} is refused: only the events of a group have this kind");
        refused(text)
    })
}

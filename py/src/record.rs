//! The macro that declares immutable data classes.

use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyInt, PyString};

/// Returns the fields of a value by name, to create a copy in another process.
pub(crate) fn fields<'py>(value: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyDict>> {
    let fields = PyDict::new(value.py());
    for name in value.getattr("__match_args__")?.try_iter()? {
        let name = name?.cast_into::<PyString>()?;
        fields.set_item(&name, value.getattr(&name)?)?;
    }
    Ok(fields)
}

/// Returns `Name(field=value, ...)`, the format of Python's dataclasses.
pub(crate) fn describe(value: &Bound<'_, PyAny>, fields: &[&str]) -> PyResult<String> {
    let mut parts = Vec::with_capacity(fields.len());
    for field in fields {
        parts.push(format!("{field}={}", show(&value.getattr(*field)?)?));
    }
    let name = value.get_type().name()?;
    Ok(format!("{name}({})", parts.join(", ")))
}

/// Returns the `repr` of a field. Enumerations are formatted here, because their own `repr` runs
/// Python code, which must not happen below a Rust frame: see `words::exception`.
fn show(field: &Bound<'_, PyAny>) -> PyResult<String> {
    let class = field.get_type();
    // The only other subclass of `int` among the fields is `bool`.
    let is_enum_member = field.is_instance_of::<PyInt>()
        && !field.is_instance_of::<PyBool>()
        && !field.is_exact_instance_of::<PyInt>();
    if is_enum_member {
        return Ok(format!("{}.{}", class.name()?, field.getattr("_name_")?));
    }
    Ok(field.repr()?.to_string())
}

/// Declares an immutable Python class for a value of the engine. Fields are converted when they are
/// read, so that programs pay only for the fields that they use. `==` compares the whole value.
///
/// The caller imports the prelude of PyO3.
macro_rules! record {
    (
        $(#[$meta:meta])*
        $class:ident($inner:ty) |$this:ident| {
            $($(#[$about:meta])* $field:ident: $type:ty = $value:expr;)*
        }
        $(+ { $($more:tt)* })?
    ) => {
        $(#[$meta])*
        #[pyclass(frozen, eq, module = "seafoam")]
        pub(crate) struct $class(pub(crate) $inner);

        #[pymethods]
        impl $class {
            #[classattr]
            fn __match_args__(py: Python<'_>) -> PyResult<Bound<'_, pyo3::types::PyTuple>> {
                pyo3::types::PyTuple::new(py, [$(stringify!($field)),*] as [&str; _])
            }

            $(
                $(#[$about])*
                #[getter]
                fn $field(&self) -> PyResult<$type> {
                    let $this = &self.0;
                    Ok($value)
                }
            )*

            fn __repr__(slf: &Bound<'_, Self>) -> PyResult<String> {
                $crate::record::describe(slf.as_any(), &[$(stringify!($field)),*])
            }

            /// Return the object itself, because it never changes.
            fn __copy__(slf: Py<Self>) -> Py<Self> {
                slf
            }

            fn __deepcopy__(slf: Py<Self>, _memo: &Bound<'_, PyAny>) -> Py<Self> {
                slf
            }

            /// Support pickling.
            fn __reduce__<'py>(
                slf: &Bound<'py, Self>,
            ) -> PyResult<Bound<'py, pyo3::types::PyTuple>> {
                $crate::pickling::reduce(slf.as_any())
            }

            $($($more)*)?
        }
    };
}
pub(crate) use record;

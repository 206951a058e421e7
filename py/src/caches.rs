//! The invalidations of `seafoam.caches`.

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use seafoam::unstable::CacheLink;

use crate::error::raise;
use crate::pending::Pending;

/// Sends and receives the invalidations of some caches.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeCaches(pub(crate) CacheLink);

#[pymethods]
impl NativeCaches {
    fn add(&self, py: Python<'_>, cache: &str) -> PyResult<()> {
        self.0.add(cache).map_err(|error| raise(py, error))
    }

    fn send(&self, py: Python<'_>, cache: &str, key: Option<&str>) -> PyResult<()> {
        self.0.send(cache, key).map_err(|error| raise(py, error))
    }

    fn flush(&self) -> Pending {
        Pending::nothing(self.0.flush())
    }

    fn readable(&self) -> Pending {
        Pending::new(self.0.readable(), |py, has_new_member| has_new_member.into_py_any(py))
    }

    fn take(&self, py: Python<'_>) -> PyResult<Option<(String, Option<String>)>> {
        let next = self.0.take().map_err(|error| raise(py, error))?;
        Ok(next.map(|invalidation| (invalidation.cache.to_string(), invalidation.key)))
    }
}

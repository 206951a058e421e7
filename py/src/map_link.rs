//! The calls of a map for the framework integrations.

use std::time::Duration;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyString};
use seafoam::unstable::{MapLink, is_valid_map_key};

use crate::error::raise;
use crate::map::{NativeMap, duration};
use crate::pending::Pending;

/// A map that an integration uses as a cache, or for rate limits.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeMapLink(MapLink);

#[allow(clippy::needless_pass_by_value)] // PyO3 creates owned lists
#[pymethods]
impl NativeMapLink {
    #[new]
    fn new(map: &NativeMap) -> PyResult<Self> {
        MapLink::open(&map.0).map(Self).map_err(raise)
    }

    /// The result is a warning if no copy has arrived, and None otherwise.
    fn load(&self, awaits_replicas: bool) -> Pending {
        Pending::of(self.0.load(awaits_replicas))
    }

    fn get_all(&self, keys: Vec<String>) -> Pending {
        Pending::of(self.0.get_all(keys))
    }

    fn set_all(
        &self,
        entries: Vec<(String, Bound<'_, PyBytes>)>,
        ttl: Option<f64>,
    ) -> PyResult<Pending> {
        let entries: Vec<_> =
            entries.iter().map(|(key, value)| (&**key, value.as_bytes())).collect();
        Ok(Pending::nothing(self.0.set_all(&entries, duration("ttl", ttl)?)))
    }

    fn delete_all(&self, keys: Vec<String>) -> Pending {
        Pending::of(self.0.delete_all(keys))
    }

    fn clear(&self) -> Pending {
        Pending::of(self.0.clear(""))
    }

    /// Returns whether a map accepts all of these keys. A text with a lone surrogate has no UTF-8.
    #[staticmethod]
    fn accepts_keys(keys: Vec<Bound<'_, PyString>>) -> bool {
        keys.iter().all(|key| key.to_cow().is_ok_and(|key| is_valid_map_key(&key)))
    }

    /// Returns the nearest time to live that a map accepts.
    #[staticmethod]
    fn fitted_ttl(seconds: f64) -> f64 {
        MapLink::fitted_ttl(seconds, Duration::from_secs(1))
    }
}

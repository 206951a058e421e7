//! The encryption keys of a running cluster.

use pyo3::prelude::*;
use seafoam::MemberKeys;

use crate::error::raise;
use crate::pending::{Pending, seconds};

/// The native part of both keyring classes. Python converts the tuples to named tuples.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeKeyring(pub(crate) seafoam::Keyring);

#[pymethods]
impl NativeKeyring {
    /// Returns the id of each key, and whether the node encrypts with it. With `reload`, reads the
    /// key file again first.
    fn keys(&self, py: Python<'_>, reload: bool) -> PyResult<Vec<(String, bool)>> {
        let found = py.detach(|| match reload {
            true => self.0.reload(),
            false => self.0.list(),
        });
        Ok(found.map_err(raise)?.into_iter().map(|key| (key.id, key.seals)).collect())
    }

    fn install(&self, key: &str) -> PyResult<String> {
        self.0.install(key).map_err(raise)
    }

    fn use_key(&self, key_id: &str) -> PyResult<()> {
        self.0.use_key(key_id).map_err(raise)
    }

    fn retire(&self, key_id: &str) -> PyResult<()> {
        self.0.retire(key_id).map_err(raise)
    }

    /// Rotates to a key. Without `key_id`, asks every member which keys it has.
    fn survey(&self, key_id: Option<&str>, timeout: Option<f64>) -> PyResult<Pending> {
        let timeout = seconds(timeout)?;
        let pending = match key_id {
            Some(id) => self.0.rotate(id, timeout),
            None => self.0.report(timeout),
        };
        Ok(Pending::new(pending, members))
    }
}

fn members(members: Vec<MemberKeys>) -> Vec<(String, bool, Vec<String>)> {
    members
        .into_iter()
        .map(|member| (member.name.to_string(), member.answered, member.keys))
        .collect()
}

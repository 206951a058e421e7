//! Waiting under gevent and eventlet, which run the program's threads as greenlets on one real
//! thread.
//!
//! A greenlet that waits in native code stops all others. Both libraries replace `select.select` by
//! a function that lets other greenlets run, so a greenlet calls that function first, with a file
//! descriptor that the engine makes readable.

use std::time::Duration;

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::{PyCFunction, PyList};

use crate::wake::Bell;

/// The `select.select` of gevent or eventlet.
pub(crate) struct GreenSelect<'py>(Bound<'py, PyAny>);

impl<'py> GreenSelect<'py> {
    /// Returns `None` if `select.select` was not replaced. Threads are then real and can wait in
    /// native code.
    pub(crate) fn find(py: Python<'py>) -> PyResult<Option<Self>> {
        // The module is imported only once. While another thread imports eventlet, `sys.modules` has
        // an unfinished replacement for it.
        static MODULE: PyOnceLock<Py<PyModule>> = PyOnceLock::new();
        let module = MODULE.get_or_try_init(py, || py.import("select").map(Bound::unbind))?;
        let select = module.bind(py).getattr(intern!(py, "select"))?;
        let is_replaced = !select.is_instance_of::<PyCFunction>();
        Ok(is_replaced.then_some(Self(select)))
    }

    /// Lets other greenlets run until the bell rings or `timeout` has passed. Fails with the
    /// exception that ends this greenlet.
    pub(crate) fn wait(&self, bell: &Bell, timeout: Option<Duration>) -> PyResult<()> {
        let py = self.0.py();
        let fds = PyList::new(py, [bell.descriptor()])?;
        let (none, seconds) = (PyList::empty(py), timeout.map(|timeout| timeout.as_secs_f64()));
        self.0.call1((fds, &none, &none, seconds)).map(drop)
    }
}

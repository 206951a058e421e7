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

/// `select.POLLIN`, which has this value on all systems.
const POLLIN: i16 = 1;

/// The function of gevent or eventlet that waits for a file descriptor.
pub(crate) enum GreenSelect<'py> {
    /// The `select.poll` of gevent. Its `select.select` rejects descriptors from 1,024.
    Poll(Bound<'py, PyAny>),
    /// `select.select`, if there is no `select.poll`: under eventlet, and on Windows.
    Select(Bound<'py, PyAny>),
}

impl<'py> GreenSelect<'py> {
    /// Returns `None` if `select.select` was not replaced. Threads are then real and can wait in
    /// native code.
    pub(crate) fn find(py: Python<'py>) -> PyResult<Option<Self>> {
        // The module is imported only once. While another thread imports eventlet, `sys.modules` has
        // an unfinished replacement for it.
        static MODULE: PyOnceLock<Py<PyModule>> = PyOnceLock::new();
        let module = MODULE.get_or_try_init(py, || py.import("select").map(Bound::unbind))?;
        let is_replaced = |function: &Bound<'_, PyAny>| !function.is_instance_of::<PyCFunction>();
        let select = module.bind(py).getattr(intern!(py, "select"))?;
        if !is_replaced(&select) {
            return Ok(None);
        }
        let poll = module.bind(py).getattr_opt(intern!(py, "poll"))?;
        Ok(Some(poll.filter(is_replaced).map_or(Self::Select(select), Self::Poll)))
    }

    /// Lets other greenlets run until the bell rings or `timeout` has passed. Fails with the
    /// exception that ends this greenlet.
    pub(crate) fn wait(&self, bell: &Bell, timeout: Option<Duration>) -> PyResult<()> {
        let seconds = timeout.map(|timeout| timeout.as_secs_f64());
        match self {
            Self::Poll(class) => {
                let (py, poll) = (class.py(), class.call0()?);
                poll.call_method1(intern!(py, "register"), (bell.descriptor(), POLLIN))?;
                let millis = seconds.map(|seconds| seconds * 1000.0);
                poll.call_method1(intern!(py, "poll"), (millis,)).map(drop)
            }
            Self::Select(select) => {
                let descriptors = PyList::new(select.py(), [bell.descriptor()])?;
                let none = PyList::empty(select.py());
                select.call1((descriptors, &none, &none, seconds)).map(drop)
            }
        }
    }
}

//! The configuration of a cluster that has not started, and its early subscriptions.

use std::sync::{Arc, Mutex};

use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyTuple};
use seafoam::{Cluster, Config, Prepared};

use crate::config::config;
use crate::error::refused;
use crate::process::{Home, lock};

/// The arguments that are no configuration keys.
const LOGGER: &str = "logger";
const ON_CALLBACK_ERROR: &str = "on_callback_error";

/// The setup of one cluster. Its locks are held only briefly, by threads that are attached to the
/// interpreter.
#[derive(Default)]
pub(crate) struct Setup {
    /// Arguments of `__new__`, until `__init__` has run.
    given: Mutex<Option<Py<PyDict>>>,
    config: Mutex<Config>,
    /// The cluster's own logger, an object with the method `log` of `logging.Logger`.
    logger: Mutex<Option<Py<PyAny>>>,
    /// Receives the exceptions of callbacks.
    on_callback_error: Mutex<Option<Py<PyAny>>>,
    prepared: Mutex<Option<(Home, Arc<Prepared>)>>,
}

impl Setup {
    /// Stores the arguments of `__new__`. All arguments are accepted, because the `__init__` of a
    /// subclass can have its own.
    pub(crate) fn new(
        arguments: &Bound<'_, PyTuple>,
        config: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<Self> {
        let given = match config {
            Some(config) => config.copy()?,
            None => PyDict::new(arguments.py()),
        };
        if !arguments.is_empty() {
            given.set_item(0, arguments)?; // no valid key, so that `has_keys_only` is false
        }
        Ok(Self { given: Mutex::new(Some(given.unbind())), ..Self::default() })
    }

    /// Reads the configuration from the arguments of `__init__`.
    pub(crate) fn configure(
        &self,
        py: Python<'_>,
        given: Option<&Bound<'_, PyDict>>,
    ) -> PyResult<()> {
        let before = lock(&self.given).take().map(|before| before.into_bound(py));
        // Subclasses written for a version without `__init__` do not pass the keys on. Use those of
        // `__new__`.
        let given = given.cloned().or_else(|| before.filter(has_keys_only));
        let given = given.map(|given| given.copy()).transpose()?;
        if let Some(given) = &given {
            if let Some(logger) = take(given, LOGGER)? {
                self.set_logger(Some(logger))?;
            }
            if let Some(function) = take(given, ON_CALLBACK_ERROR)? {
                self.set_on_callback_error(&function)?;
            }
        }
        *lock(&self.config) = config(given.as_ref())?;
        Ok(())
    }

    /// Marks the configuration as one that the workers of a server share.
    pub(crate) fn set_for_workers(&self) {
        let mut config = lock(&self.config);
        *config = std::mem::take(&mut *config).for_workers();
    }

    /// Stores the cluster's own logger. None stands for that of the process.
    pub(crate) fn set_logger(&self, logger: Option<Bound<'_, PyAny>>) -> PyResult<()> {
        let logger = logger.filter(|logger| !logger.is_none());
        if let Some(logger) = &logger
            && !logger.hasattr("log")?
        {
            let text = format!("logger takes a logging.Logger, not {}", logger.get_type().name()?);
            return Err(PyTypeError::new_err(text));
        }
        replace(&self.logger, logger);
        Ok(())
    }

    fn set_on_callback_error(&self, function: &Bound<'_, PyAny>) -> PyResult<()> {
        if !function.is_none() && !function.is_callable() {
            let class = function.get_type().name()?;
            let text = format!("{ON_CALLBACK_ERROR} takes a function, not {class}");
            return Err(PyTypeError::new_err(text));
        }
        replace(&self.on_callback_error, (!function.is_none()).then(|| function.clone()));
        Ok(())
    }

    pub(crate) fn on_callback_error(&self, py: Python<'_>) -> Option<Py<PyAny>> {
        lock(&self.on_callback_error).as_ref().map(|function| function.clone_ref(py))
    }

    pub(crate) fn logger(&self, py: Python<'_>) -> Option<Py<PyAny>> {
        lock(&self.logger).as_ref().map(|logger| logger.clone_ref(py))
    }

    /// Returns the prepared cluster. A forked child gets a new one, so that a server can load the
    /// program before it forks its workers.
    pub(crate) fn prepared(&self, py: Python<'_>) -> PyResult<Arc<Prepared>> {
        let given = lock(&self.given).as_ref().map(|given| given.clone_ref(py).into_bound(py));
        if let Some(given) = given {
            // The `__init__` of a subclass did not call `super().__init__`.
            if !has_keys_only(&given) {
                let text = "the cluster has no configuration: the __init__ of its class must call \
                            super().__init__(**config)";
                return Err(refused(text));
            }
            self.configure(py, None)?;
        }
        let config = lock(&self.config).clone();
        let mut prepared = lock(&self.prepared);
        match &*prepared {
            Some((home, existing)) if home.is_here() => Ok(Arc::clone(existing)),
            _ => {
                let made = Arc::new(Cluster::prepare(config));
                *prepared = Some((Home::here(), Arc::clone(&made)));
                Ok(made)
            }
        }
    }

    /// Ends the subscriptions that were opened before the start, unless the cluster runs. The next
    /// start creates a new setup.
    pub(crate) fn discard(&self) {
        let prepared = lock(&self.prepared).take();
        drop(prepared); // without the lock, because this wakes readers
    }
}

/// Removes an argument and returns it.
fn take<'py>(given: &Bound<'py, PyDict>, name: &str) -> PyResult<Option<Bound<'py, PyAny>>> {
    let value = given.get_item(name)?;
    if value.is_some() {
        given.del_item(name)?;
    }
    Ok(value)
}

/// Returns whether all arguments are configuration keys, and none belongs to a subclass.
fn has_keys_only(given: &Bound<'_, PyDict>) -> bool {
    let is_key = |key: &str| {
        [LOGGER, ON_CALLBACK_ERROR].contains(&key) || seafoam::api::config::find(key).is_ok()
    };
    given.keys().iter().all(|key| key.extract::<String>().is_ok_and(|key| is_key(&key)))
}

/// Replaces an object of the program. Drops the old one without the lock, because that can run code
/// of the program.
fn replace(place: &Mutex<Option<Py<PyAny>>>, object: Option<Bound<'_, PyAny>>) {
    let before = std::mem::replace(&mut *lock(place), object.map(Bound::unbind));
    drop(before);
}

//! The native module of the Python package. Each function converts its arguments, calls the engine
//! and converts the result.
//!
//! Two rules apply to the whole module. Threads of the engine never enter the interpreter; they
//! ring a [`wake::Bell`] instead. No lock is held while a thread detaches from the interpreter, so
//! no lock is held during a fork, also without the global interpreter lock: Python first waits for
//! all attached threads.
//!
//! Doc comments of classes and functions that Python programs see are Python docstrings, so their
//! verbs are in the imperative. `make bless` writes `_native.pyi` from the declarations.

// `cargo test --workspace --lib` cannot link this crate without its interpreter.
#![cfg(not(test))]
#![allow(unsafe_code)] // for one call each in `check_interpreter` and `leave_at_exit`

mod arguments;
mod caches;
mod cluster;
mod config;
mod error;
mod event;
mod green;
mod group;
mod held;
mod job;
mod keyring;
mod log;
mod map;
mod node;
mod pending;
mod process;
mod record;
mod runner;
mod setup;
mod sim;
mod sim_group;
mod sim_hold;
mod sim_work;
mod subscription;
mod task_records;
mod wake;
mod words;

use std::sync::atomic::{AtomicI64, Ordering};

use pyo3::exceptions::PyImportError;
use pyo3::prelude::*;
// Links the command, which exports its own entry point.
#[cfg(feature = "command")]
use seafoam_cli as _;

/// Return the address of this machine.
///
/// It is the address of the default route. Without such a route, global addresses come before
/// private ones and those before link-local ones, and IPv6 comes before IPv4.
///
/// Returns None if the machine has only loopback addresses.
///
/// Raises `invalid_address` if there is no default route and the system does not list its
/// addresses.
#[pyfunction]
fn local_ip(py: Python<'_>) -> PyResult<Option<String>> {
    let ip = py.detach(seafoam::local_ip).map_err(error::raise)?;
    Ok(ip.map(|ip| ip.to_string()))
}

/// Create an encryption key: 32 random bytes in base64.
///
/// Give the same key to all nodes, as `keys` or in a `keys_file`.
///
/// Raises `internal` if the system provides no random bytes.
#[pyfunction]
fn generate_key() -> PyResult<String> {
    seafoam::generate_key().map_err(error::raise)
}

/// Return the wall clock in milliseconds since the epoch.
#[pyfunction]
fn now_millis() -> u64 {
    seafoam::now_millis()
}

/// Fails unless this is the first interpreter of the process that imports this module. The module
/// keeps objects that belong to one interpreter, and PyO3 checks this for submodules only.
fn check_interpreter() -> PyResult<()> {
    const NONE: i64 = -1;
    static FIRST: AtomicI64 = AtomicI64::new(NONE);
    // SAFETY: the thread that initialises a module is attached to an interpreter.
    let this = unsafe { pyo3::ffi::PyInterpreterState_GetID(pyo3::ffi::PyInterpreterState_Get()) };
    match FIRST.compare_exchange(NONE, this, Ordering::AcqRel, Ordering::Acquire) {
        Err(first) if first != this => Err(PyImportError::new_err(
            "seafoam works in one interpreter of a process, and another one has imported it already. Under mod_wsgi set \
             `WSGIApplicationGroup %{GLOBAL}`, under uWSGI `single-interpreter = true`, or give each application a process \
             of its own",
        )),
        _ => Ok(()),
    }
}

#[pymodule(gil_used = false)]
mod _native {
    use pyo3::prelude::*;

    #[pymodule_export]
    use crate::{
        caches::NativeCaches,
        cluster::ClusterBase,
        config::{ConfigKey, config_keys},
        generate_key,
        group::{NativeGroup, PresenceEntry},
        job::NativeJob,
        keyring::NativeKeyring,
        local_ip,
        log::{LogReader, log, log_level, set_log_level},
        map::{MapCounter, MapEntry, MapEvent, MapInfo, NativeMap},
        node::{JoinFailure, Joined, Lease, Node, Receipt, Validity, Why, node_of_fields},
        now_millis,
        pending::Pending,
        process::close_all,
        runner::{NativeRun, NativeRunner},
        sim::{SimCluster, SimTicket},
        sim_group::SimGroup,
        sim_hold::SimHold,
        subscription::{BlockingEvents, Subscription},
        task_records::list_tasks,
        wake::WakeHub,
        words::{install, vocabularies},
    };

    #[pymodule_init]
    fn init(module: &Bound<'_, PyModule>) -> PyResult<()> {
        crate::check_interpreter()?;
        let python = module.py().version_info();
        seafoam::set_language(&format!("python {}.{}", python.major, python.minor));
        module.add("VERSION", seafoam::VERSION)?;
        module.add("PING_NO_DATA", seafoam::PING_NO_DATA)?;
        module.add("PING_TIMED_OUT", seafoam::PING_TIMED_OUT)?;
        module.add("DATACENTER_NONE", seafoam::DATACENTER_NONE)?;
        crate::event::add_classes(module)
    }
}

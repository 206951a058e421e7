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
#![allow(unsafe_code)] // for one call in `check_interpreter`

mod arguments;
mod caches;
mod cluster;
mod config;
mod error;
mod event;
mod green;
mod group;
mod headers;
mod held;
mod job;
mod keyring;
mod log;
mod map;
mod map_link;
mod node;
mod pending;
mod pickling;
mod process;
mod record;
mod rooms;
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
/// The result is the local address that the default route uses. If there is no default route, the
/// call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
/// IPv4.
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
/// Give the same key to all nodes, either in the setting `keys` or in the file that `keys_file`
/// names.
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

// A declarative module would add its classes before the check of the interpreter.
#[pymodule(gil_used = false)]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    check_interpreter()?;
    let python = module.py().version_info();
    seafoam::set_language(&format!("python {}.{}", python.major, python.minor));
    module.add("VERSION", seafoam::VERSION)?;
    module.add("PING_NO_DATA", seafoam::PING_NO_DATA)?;
    module.add("PING_TIMED_OUT", seafoam::PING_TIMED_OUT)?;
    module.add("DATACENTER_NONE", seafoam::DATACENTER_NONE)?;
    module.add_class::<cluster::ClusterBase>()?;
    module.add_class::<config::ConfigKey>()?;
    module.add_class::<group::NativeGroup>()?;
    module.add_class::<group::PresenceEntry>()?;
    module.add_class::<caches::NativeCaches>()?;
    module.add_class::<job::NativeJob>()?;
    module.add_class::<keyring::NativeKeyring>()?;
    module.add_class::<log::LogReader>()?;
    module.add_class::<map::MapCounter>()?;
    module.add_class::<map::MapEntry>()?;
    module.add_class::<map::MapEvent>()?;
    module.add_class::<map::MapInfo>()?;
    module.add_class::<map::NativeMap>()?;
    module.add_class::<map_link::NativeMapLink>()?;
    module.add_class::<node::JoinFailure>()?;
    module.add_class::<node::Joined>()?;
    module.add_class::<node::Lease>()?;
    module.add_class::<node::Node>()?;
    module.add_class::<node::Receipt>()?;
    module.add_class::<node::Validity>()?;
    module.add_class::<node::Why>()?;
    module.add_class::<pending::Pending>()?;
    module.add_class::<rooms::NativeRooms>()?;
    module.add_class::<runner::NativeRun>()?;
    module.add_class::<runner::NativeRunner>()?;
    module.add_function(wrap_pyfunction!(task_records::list_tasks, module)?)?;
    module.add_class::<sim::SimCluster>()?;
    module.add_class::<sim::SimTicket>()?;
    module.add_class::<sim_group::SimGroup>()?;
    module.add_class::<sim_hold::SimHold>()?;
    module.add_class::<subscription::BlockingEvents>()?;
    module.add_class::<process::SignalMask>()?;
    module.add_class::<subscription::Subscription>()?;
    module.add_class::<wake::WakeHub>()?;
    event::add_classes(module)?;
    module.add_function(wrap_pyfunction!(words::vocabularies, module)?)?;
    module.add_function(wrap_pyfunction!(words::install, module)?)?;
    module.add_function(wrap_pyfunction!(config::config_keys, module)?)?;
    module.add_function(wrap_pyfunction!(pickling::node_of_fields, module)?)?;
    module.add_function(wrap_pyfunction!(pickling::record_of_fields, module)?)?;
    module.add_function(wrap_pyfunction!(process::close_all, module)?)?;
    module.add_function(wrap_pyfunction!(runner::track_tasks, module)?)?;
    module.add_function(wrap_pyfunction!(log::log, module)?)?;
    module.add_function(wrap_pyfunction!(log::log_level, module)?)?;
    module.add_function(wrap_pyfunction!(log::set_log_level, module)?)?;
    module.add_function(wrap_pyfunction!(generate_key, module)?)?;
    module.add_function(wrap_pyfunction!(local_ip, module)?)?;
    module.add_function(wrap_pyfunction!(now_millis, module)?)
}

//! The routing by room of `seafoam.socketio` and `seafoam.channels`.

use std::sync::Mutex;
use std::time::Instant;

use pyo3::prelude::*;
use seafoam::unstable::Rooms;

use crate::pending::span;
use crate::process::lock;

/// Decides which subjects this process subscribes to, and where a message goes. A room is given by its hash.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeRooms(Mutex<Rooms>);

#[pymethods]
impl NativeRooms {
    #[new]
    fn new() -> Self {
        Self(Mutex::default())
    }

    fn add(&self, room: u32) -> Option<String> {
        lock(&self.0).add(room)
    }

    fn remove(&self, room: u32) -> Option<String> {
        lock(&self.0).remove(room)
    }

    fn add_all(&self) -> Vec<String> {
        lock(&self.0).add_all()
    }

    fn subscription(&self, room: u32) -> Option<String> {
        lock(&self.0).subscription(room)
    }

    fn expect_join(&self, room: u32) {
        lock(&self.0).expect_join(Instant::now(), room);
    }

    fn route(&self, room: u32) -> Option<String> {
        lock(&self.0).route(Instant::now(), room)
    }

    fn join_timeout(&self) -> f64 {
        lock(&self.0).join_timeout(Instant::now()).as_secs_f64()
    }

    /// Notes that a join has waited in vain, and no longer watches its subscription.
    fn give_up(&self, waited: f64) -> PyResult<()> {
        let waited = span("waited", waited)?;
        let mut rooms = lock(&self.0);
        if rooms.note_timeout(waited) {
            rooms.note_abandoned(Instant::now());
        }
        Ok(())
    }
}

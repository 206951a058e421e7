//! The routing by room of `seafoam/socket.io`.

use std::time::{Duration, Instant};

use napi_derive::napi;
use seafoam::unstable::Rooms;

/// [`Rooms`] with the clock of the process.
#[napi(js_name = "Rooms")]
#[derive(Default)]
pub struct NativeRooms {
    rooms: Rooms,
}

#[napi]
impl NativeRooms {
    #[napi(constructor)]
    pub fn new() -> Self {
        Self::default()
    }

    #[napi]
    pub fn add(&mut self, hash: u32) -> Option<String> {
        self.rooms.add(hash)
    }

    #[napi]
    pub fn remove(&mut self, hash: u32) -> Option<String> {
        self.rooms.remove(hash)
    }

    #[napi]
    pub fn add_all(&mut self) -> Vec<String> {
        self.rooms.add_all()
    }

    #[napi]
    pub fn expect_join(&mut self, hash: u32) {
        self.rooms.expect_join(Instant::now(), hash);
    }

    #[napi]
    pub fn route(&self, hash: u32) -> Option<String> {
        self.rooms.route(Instant::now(), hash)
    }

    #[napi]
    pub fn join_timeout_millis(&self) -> u32 {
        self.rooms.join_timeout(Instant::now()).as_millis() as u32
    }

    #[napi]
    pub fn note_timeout(&mut self, waited_millis: u32) -> bool {
        self.rooms.note_timeout(Duration::from_millis(waited_millis.into()))
    }

    #[napi]
    pub const fn note_confirmed(&mut self) {
        self.rooms.note_confirmed();
    }
}

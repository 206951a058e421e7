//! Wakes the JavaScript thread from the engine's threads.
//!
//! Each environment (the main thread and each worker) has one [`Bell`]. Each subscription, pending
//! result or log is a [`Source`] with a token. A ready source adds itself to the bell's list, and
//! the event loop is woken whenever that list stops being empty. The bell never keeps the process
//! alive; `lib/loop.js` does so while the application waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use napi::bindgen_prelude::Function;
use napi::threadsafe_function::{ThreadsafeFunction, ThreadsafeFunctionCallMode};
use napi_derive::napi;
use parking_lot::Mutex;

use crate::error::{Result, of_napi};

/// A JavaScript function without arguments that any thread can call. It does not keep the process
/// alive.
type Ring = ThreadsafeFunction<(), (), (), napi::Status, false, true>;

/// The ready sources of one environment, and the function that wakes its event loop.
#[derive(Default)]
pub struct Bell {
    ring: Mutex<Option<Ring>>,
    ready: Mutex<Vec<Arc<Source>>>,
    tokens: AtomicU32,
}

/// Something that JavaScript waits for, identified by its token.
pub struct Source {
    token: u32,
    /// Whether the source is in the bell's list, so that it is added only once.
    queued: AtomicBool,
}

impl Source {
    pub const fn token(&self) -> u32 {
        self.token
    }
}

impl Bell {
    /// Creates a source with a new token.
    pub fn source(&self) -> Arc<Source> {
        Arc::new(Source {
            token: self.tokens.fetch_add(1, Ordering::Relaxed),
            queued: AtomicBool::new(false),
        })
    }

    /// Marks a source as ready. The engine calls this under its locks, so it must not block or run
    /// JavaScript.
    pub fn mark(self: &Arc<Self>, source: &Arc<Source>) {
        if source.queued.swap(true, Ordering::AcqRel) {
            return;
        }
        let mut ready = self.ready.lock();
        let first = ready.is_empty();
        ready.push(Arc::clone(source));
        drop(ready);
        if first {
            seafoam::unstable::wake_soon(Arc::clone(self).into());
        }
    }

    fn ring(&self) {
        if let Some(ring) = &*self.ring.lock() {
            // It fails only while the environment shuts down, when no reader is left.
            let _ = ring.call((), ThreadsafeFunctionCallMode::NonBlocking);
        }
    }
}

impl std::task::Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.ring();
    }
}

/// The [`Bell`] of one environment, for `lib/loop.js`.
#[napi(js_name = "Loop")]
#[derive(Default)]
pub struct NativeLoop {
    bell: Arc<Bell>,
}

#[napi]
impl NativeLoop {
    #[napi(constructor)]
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Calls `wake` on the JavaScript thread whenever [`take`](Self::take) has tokens, and once at first
    /// for the sources that became ready earlier.
    #[napi]
    pub fn connect(&self, wake: Function<'_, (), ()>) -> Result<()> {
        let ring = wake
            .build_threadsafe_function()
            .callee_handled::<false>()
            .weak::<true>()
            .build()
            .map_err(|error| of_napi(&error))?;
        *self.bell.ring.lock() = Some(ring);
        self.bell.ring();
        Ok(())
    }

    /// Releases the function of [`connect`](Self::connect).
    #[napi]
    pub fn disconnect(&self) {
        *self.bell.ring.lock() = None;
    }

    /// Returns the tokens of the sources that became ready since the last call.
    #[napi]
    pub fn take(&self) -> Vec<u32> {
        let ready = std::mem::take(&mut *self.bell.ready.lock());
        ready
            .iter()
            .map(|source| {
                source.queued.store(false, Ordering::Release);
                source.token
            })
            .collect()
    }

    /// Wakes the event loop for work that JavaScript has deferred. Unlike an immediate or a timer,
    /// this does not keep the process alive.
    #[napi]
    pub fn poke(&self) {
        self.bell.ring();
    }
}

impl NativeLoop {
    pub fn bell(&self) -> Arc<Bell> {
        Arc::clone(&self.bell)
    }
}

//! Subscriptions. JavaScript drains batches of events, and waits for the [`Bell`] if there are
//! none.

use std::sync::Arc;
use std::time::Duration;

use napi::bindgen_prelude::{Buffer, BufferSlice, Either};
use napi_derive::napi;
use seafoam::{AnyEvent, AnyEvents, EventKind, EventKinds, EventOptions, LogRecord, limits};

use crate::error::{Result, guard};
use crate::log::NativeLogRecord;
use crate::wake::{Bell, Source};
use crate::{pack, parse};

/// The options of `cluster.events()`.
#[napi(object)]
pub struct EventArguments {
    pub kinds: Option<Vec<String>>,
    pub capacity: Option<f64>,
    pub initial: Option<bool>,
}

impl EventArguments {
    pub fn options(&self) -> seafoam::Result<EventOptions> {
        let (low, high) = (limits::EVENT_CAPACITY.start(), limits::EVENT_CAPACITY.end());
        let capacity = |value| parse::whole("capacity", value, *low as u32, *high as u32);
        Ok(EventOptions {
            kinds: kinds(self.kinds.as_deref())?,
            capacity: self.capacity.map(capacity).transpose()?.map(|n| n as usize),
            initial: self.initial.unwrap_or(false),
        })
    }
}

/// Parses the names of kinds. None stands for all.
fn kinds(words: Option<&[String]>) -> seafoam::Result<EventKinds> {
    let Some(words) = words else { return Ok(EventKinds::ALL) };
    let parsed: seafoam::Result<Vec<_>> = words
        .iter()
        .map(|word| parse::word("kinds", word, EventKind::ALL, EventKind::number))
        .collect();
    Ok(EventKinds::of(&parsed?))
}

type ErrorLog = Box<dyn Fn(&str) + Send>;
type ErrorLine = Box<dyn Fn(&str) -> Option<LogRecord> + Send>;

/// One subscription. Dropping it ends it.
#[napi(js_name = "Events")]
pub struct NativeEvents {
    events: Option<AnyEvents>,
    source: Arc<Source>,
    batch: Vec<AnyEvent>,
    /// Set for the subscription of callbacks, which can still fail after it has ended.
    errors: Option<(ErrorLog, ErrorLine)>,
}

impl NativeEvents {
    pub fn new(events: impl Into<AnyEvents>, bell: &Arc<Bell>) -> Self {
        let events = events.into();
        let source = bell.source();
        let (bell, marked) = (Arc::clone(bell), Arc::clone(&source));
        events.set_wake(Some(Box::new(move || bell.mark(&marked))));
        Self { events: Some(events), source, batch: Vec::new(), errors: None }
    }

    pub const fn events(&self) -> Option<&AnyEvents> {
        self.events.as_ref()
    }

    pub fn of_cluster(&self) -> Option<&seafoam::Events> {
        self.events.as_ref()?.of_cluster()
    }
}

#[napi]
impl NativeEvents {
    /// The token under which `Loop.take` reports this source as ready.
    #[napi(getter)]
    pub fn token(&self) -> u32 {
        self.source.token()
    }

    /// Takes up to `most` waiting events as one packed batch, or returns null if there are none.
    ///
    /// If the batch fits into `memory`, it is written there and its length is returned. Otherwise
    /// the result is a new buffer.
    #[napi]
    pub fn drain(
        &mut self,
        most: u32,
        mut memory: BufferSlice<'_>,
    ) -> Result<Option<Either<u32, Buffer>>> {
        guard(|| {
            let Some(events) = &self.events else {
                return Ok(None);
            };
            if events.is_ended()
                || events.drain(&mut self.batch, most as usize, Duration::ZERO)? == 0
            {
                return Ok(None);
            }
            let packed = pack::events(&self.batch, &mut memory);
            events.recycle(&mut self.batch);
            Ok(Some(packed))
        })
    }

    /// Makes this the subscription of the callbacks, which select these kinds. It also gets the early
    /// payloads of these kinds.
    #[napi]
    pub fn feed_callbacks(&mut self, words: Option<Vec<String>>) -> Result<()> {
        guard(|| {
            let kinds = kinds(words.as_deref())?;
            if let Some(events) = self.of_cluster() {
                events.feed_callbacks(false);
                events.set_kinds(kinds);
                self.errors = Some((Box::new(events.error_log()), Box::new(events.error_line())));
            }
            Ok(())
        })
    }

    /// Writes the error of a callback to the log of the cluster.
    #[napi]
    pub fn log_error(&self, text: String) -> Result<()> {
        guard(|| {
            if let Some((log, _)) = &self.errors {
                log(&text);
            }
            Ok(())
        })
    }

    /// Returns the log line for the error of a callback, if errors are logged.
    #[napi]
    pub fn error_line(&self, text: String) -> Result<Option<NativeLogRecord>> {
        guard(|| Ok(self.errors.as_ref().and_then(|(_, line)| line(&text)).map(Into::into)))
    }

    /// Returns whether no event will follow.
    #[napi(getter)]
    pub fn ended(&self) -> bool {
        self.events.as_ref().is_none_or(|events| events.is_ended())
    }

    /// Ends the subscription and drops its queued events.
    #[napi]
    pub fn close(&mut self) {
        self.events = None;
    }
}

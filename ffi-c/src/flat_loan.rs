//! Flat batches that point to long payloads instead of containing them, so that Go and Java copy each only
//! once. Not part of the ABI.

use std::any::Any;
use std::time::Duration;

use seafoam_core::api::field::{FlatEvent, FlatText};
use seafoam_core::batch::{self, Flat, Size};
use seafoam_core::{AnyEvents, ErrorCode, EventType, Events, Result};

use crate::abi::{Buffer, NonConst, OK, Out, code_of};
use crate::error::seafoam_code;
use crate::events::seafoam_events;
use crate::flat::take_fitting;

/// Minimum size of a payload that is lent. For a shorter one, an allocation of its own costs more than a second copy.
const MIN_LENT_BYTES: usize = 2048;
/// A batch ends when it has lent this number of bytes.
const MAX_LOAN_BYTES: usize = 1 << 20;
/// Value of `previous` in an event whose `bytes` are the address and the length of its payload, 8 bytes each.
const IS_LENT: i32 = -1;

/// The events to whose payloads a batch points.
///
/// cbindgen:ignore
pub struct seafoam_flat_loan {
    _events: Box<dyn Any + Send>,
}

/// An event as it is written to such a batch.
struct Lending<'event, E> {
    event: &'event E,
    /// Size of the payload if it is lent, otherwise 0.
    lent_bytes: usize,
    /// Address and length of the lent payload, as they are written to the batch.
    place: [[u8; 8]; 2],
}

impl<'event, E: Flat> Lending<'event, E> {
    fn new(event: &'event E) -> Self {
        let lent = match event.flat().bytes {
            Some(FlatText::Bytes(bytes)) if bytes.len() >= MIN_LENT_BYTES => bytes,
            _ => &[],
        };
        let place = [lent.as_ptr().expose_provenance(), lent.len()];
        Self { event, lent_bytes: lent.len(), place: place.map(|word| (word as u64).to_ne_bytes()) }
    }
}

impl<E: Flat> Flat for Lending<'_, E> {
    fn kind_number(&self) -> u8 {
        self.event.kind_number()
    }

    fn flat(&self) -> FlatEvent<'_> {
        let mut flat = self.event.flat();
        if self.lent_bytes > 0 {
            debug_assert!(flat.previous.is_none(), "no kind with a payload uses this field");
            flat.previous = Some(IS_LENT);
            flat.bytes = Some(FlatText::Bytes(self.place.as_flattened()));
        }
        flat
    }
}

/// Writes a batch of the events that fit to `memory`. If the batch points to
/// payloads, `loan` receives the handle that keeps them alive.
fn lend<E: EventType + Flat>(
    source: (&Events<E>, &seafoam_events),
    timeout: Duration,
    most: usize,
    memory: &mut Buffer,
    loan: Out<*mut seafoam_flat_loan>,
) -> Result<seafoam_code> {
    let mut lent_bytes = 0;
    let mut events = take_fitting(source, timeout, most, memory.len(), |size: Size, event| {
        (lent_bytes < MAX_LOAN_BYTES).then(|| {
            let event = Lending::new(event);
            lent_bytes += event.lent_bytes;
            size.with_event(&event)
        })
    })?;
    if events.is_empty() {
        return Ok(code_of(ErrorCode::Timeout));
    }
    if lent_bytes == 0 {
        batch::write_events(&events, memory);
        source.0.recycle(&mut events);
    } else {
        batch::write_events(&events.iter().map(Lending::new).collect::<Vec<_>>(), memory);
        loan.give(seafoam_flat_loan { _events: Box::new(events) });
    }
    Ok(OK)
}

/// Writes a batch as `seafoam_events_next_flat` does. Unless `*loan` is NULL, the batch can point
/// to payloads, which are valid until `seafoam_flat_loan_free`.
pub(crate) fn seafoam_flat_borrow_events(
    events: &NonConst<seafoam_events>,
    timeout: Duration,
    most: usize,
    buffer: &mut Buffer,
    loan: Out<*mut seafoam_flat_loan>,
) -> Result<seafoam_code> {
    match &events.events {
        AnyEvents::Cluster(own) => lend((own, events), timeout, most, buffer, loan),
        AnyEvents::Group(own) => lend((own, events), timeout, most, buffer, loan),
    }
}

/// Frees the payloads to which a batch points.
pub(crate) fn seafoam_flat_loan_free(loan: Box<seafoam_flat_loan>) {
    drop(loan);
}

//! This node's requests to the register of a map, one at a time, and the newest record that it knows.

use std::sync::Arc;
use std::time::Duration;

use super::io::{MapIo, RegisterAccess, TICK};
use super::succession::has_left;
use crate::api::error::{Error, ErrorCode};
use crate::context::Context;
use crate::coordination::map_record::{ListedCopy, MapIntent, MapReading, MapRecord, MapRequest};
use crate::coordination::tasks::operation::Verdict;
use crate::coordination::tasks::registers::Response;
use crate::hash;
use crate::time::Time;

/// Pause after a request that has failed.
const RETRY: Duration = Duration::from_secs(1);

struct OpenRequest {
    request: MapRequest,
    since: Time,
    /// Whether it has failed after a write that may still take effect. Only its retry settles that.
    needs_retry: bool,
}

#[derive(Default)]
pub(super) struct MapRegister {
    pub(super) name: Arc<str>,
    pub(super) record: MapRecord,
    lease: Duration,
    open: Option<OpenRequest>,
    /// Earliest time of the next request, after one has failed.
    not_before: Time,
    /// Why the last request has failed or takes long.
    pub(super) trouble: Option<String>,
    /// The error of the last request, if the voters have no disks and the map has never had a record.
    pub(super) rejection: Option<Error>,
}

impl MapRegister {
    pub(super) fn named(name: &str, lease: Duration) -> Self {
        Self { name: name.into(), lease, ..Self::default() }
    }

    pub(super) fn open_since(&self) -> Option<Time> {
        self.open.as_ref().map(|open| open.since)
    }

    /// Returns whether the register can list a member, by the known record or by an undecided change.
    pub(super) fn may_list(&self, id: u32) -> bool {
        self.record.lists(id)
            || self.proposed_copies().unwrap_or_default().iter().any(|copy| copy.id == id)
    }

    /// Returns the copies of an undecided change.
    pub(super) fn proposed_copies(&self) -> Option<&[ListedCopy]> {
        let MapIntent::Change(copies) = &self.open.as_ref()?.request.intent else { return None };
        Some(copies)
    }

    /// Returns whether the open request can neither add a copy, which the primary might not wait for, nor remove a
    /// running one, which might serve while a newcomer finds that all listed ones have exited.
    pub(super) fn keeps_running_copies(&self, ctx: &Context) -> bool {
        let Some(OpenRequest { request, .. }) = &self.open else { return true };
        match &request.intent {
            MapIntent::Read | MapIntent::Renew => true,
            MapIntent::Restart { .. } => false,
            MapIntent::Change(copies) => {
                let mut listed = self.record.copies.iter();
                copies.iter().all(|copy| request.known.lists(copy.id))
                    && listed.all(|copy| copies.contains(copy) || has_left(ctx, copy))
            }
        }
    }

    pub(super) fn is_restarting(&self) -> bool {
        self.open
            .as_ref()
            .is_some_and(|open| matches!(open.request.intent, MapIntent::Restart { .. }))
    }

    /// Returns whether a new request may be submitted now.
    pub(super) fn accepts_request(&self, io: &mut MapIo<'_>) -> bool {
        self.open.is_none() && io.has_come(self.not_before)
    }

    /// Submits a request to the register. No other request may be open.
    pub(super) fn propose(
        &mut self,
        io: &mut MapIo<'_>,
        intent: MapIntent,
        last_version: u64,
        ignores_recovery: bool,
    ) {
        let (name, known) = (Arc::clone(&self.name), self.record.clone());
        let request =
            MapRequest { name, known, intent, lease: self.lease, last_version, ignores_recovery };
        self.access(
            io,
            RegisterAccess::Submit { request: Box::new(request.clone()), has_written: false },
        );
        self.open = Some(OpenRequest { request, since: io.now, needs_retry: false });
    }

    /// Submits the open request again if it has failed after a write, or else asks why it takes
    /// long.
    pub(super) fn check_open_request(&mut self, io: &mut MapIo<'_>) {
        let Some(open) =
            self.open.as_mut().filter(|open| io.now >= self.not_before.max(open.since + TICK))
        else {
            return;
        };
        let access = match std::mem::take(&mut open.needs_retry) {
            true => RegisterAccess::Submit {
                request: Box::new(open.request.clone()),
                has_written: true,
            },
            false => RegisterAccess::Explain,
        };
        self.access(io, access);
    }

    /// Queues an access to the map's register, whose key is the hash of the map's name.
    fn access(&self, io: &mut MapIo<'_>, access: RegisterAccess) {
        io.out.accesses.push_back((io.map, hash::claim(&format!("map {}", self.name)), access));
    }

    /// Handles the response to the open request. Returns the register's content and when the
    /// request began, or `None` if it has failed.
    pub(super) fn take_reading(&mut self, now: Time, response: Response) -> Option<MapReading> {
        let open = self.open.take()?;
        self.trouble = response.result.as_ref().err().map(|error| error.message().to_owned());
        self.rejection = (response.result.as_ref().err())
            .filter(|error| error.code() == ErrorCode::NotValid && self.record.serial == 0)
            .map(|error| Error::not_valid(format!("the map {:?}: {}", self.name, error.message())));
        let Ok(Verdict::Map(reading)) = response.result else {
            self.not_before = now + RETRY;
            // A failed write may still take effect, so its request stays open until a retry settles
            // it.
            self.open = response.has_written.then_some(OpenRequest { needs_retry: true, ..open });
            return None;
        };
        let is_change =
            matches!(open.request.intent, MapIntent::Change(_) | MapIntent::Restart { .. });
        // The register has neither accepted the change nor got a newer record, so it is recovering.
        if is_change && reading.record.serial == open.request.known.serial {
            self.not_before = now + TICK;
            self.trouble =
                Some("the store may have lost writes, and changes nothing for a lease".into());
        }
        Some(*reading)
    }
}

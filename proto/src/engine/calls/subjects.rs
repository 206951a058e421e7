//! Subjects and presence.

use crate::api::error::Result;
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::messaging::groups::{SubjectCall, left};
use crate::time::Time;

impl Engine {
    /// Runs a call about the subjects or the presence entries of a group.
    pub fn subject_call(&mut self, now: Time, group: u64, call: SubjectCall<'_>) -> Result<()> {
        let result =
            self.with_group(now, GroupId(group), |group, io| group.router().call(io, call));
        result.unwrap_or_else(|| Err(left()))
    }
}

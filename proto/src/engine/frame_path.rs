//! The inputs that each message causes, separated so that the driver need not poll all components after them.

use std::sync::Arc;

use super::Engine;
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::ids::ConnectionId;
use crate::messaging::groups::schedule_step;
use crate::messaging::transport::{FrameSink, GroupRun};
use crate::secure::Key;
use crate::time::Time;

/// The inputs of an engine whose only outputs are [group actions](Engine::poll_group_action) and an earlier
/// [deadline](Engine::next_deadline). An input that concerns another component arms a timer of it.
pub struct FramePath<'a> {
    engine: &'a mut Engine,
    now: Time,
}

/// Returns the lengths of the output queues that the driver does not poll after these inputs.
fn other_outputs(engine: &Engine) -> [usize; 3] {
    let (ctx, work) = (&engine.membership.ctx, &engine.coordination.work.outputs);
    [ctx.notices.len(), ctx.transmits.len(), work.leases.len()]
}

impl FramePath<'_> {
    /// Passes the inputs of `input` to an engine.
    pub fn run(engine: &mut Engine, now: Time, input: &mut dyn FnMut(&mut FramePath<'_>)) {
        let before = cfg!(debug_assertions).then(|| other_outputs(engine));
        input(&mut FramePath { engine, now });
        debug_assert_eq!(before, Some(other_outputs(engine)), "the driver does not poll these");
    }

    /// Returns the time of the inputs.
    #[must_use]
    pub const fn now(&self) -> Time {
        self.now
    }

    /// Returns whether a key is installed.
    #[must_use]
    pub fn has_key(&self, key: &Key) -> bool {
        self.engine.ring().get(key.id()) == Some(key)
    }

    /// See [`Engine::take_group_frames`].
    pub fn take_frames(&mut self, token: u64, take: FrameSink<'_>) {
        self.engine.take_group_frames(token, take);
    }

    /// See [`Engine::group_frames_written`].
    pub fn frames_written(&mut self, token: u64) {
        self.engine.messaging.groups.written(ConnectionId(token));
        // Continuing a leave here could cause other outputs, so a timer does it.
        schedule_step(&self.engine.messaging.groups, &mut self.engine.membership.ctx, self.now);
    }

    /// Does the same as [`Engine::handle_group_batch`].
    pub fn accept_batch(
        &mut self,
        token: u64,
        batch: GroupRun,
        frames: &[u8],
    ) -> Option<(u64, Arc<Node>)> {
        self.engine.handle_group_batch(self.now, token, batch, frames)
    }

    /// Accepts `frame` if it is exactly one message, as [`accept_batch`](Self::accept_batch) does. Returns its group
    /// and its event.
    pub fn accept_message(&mut self, token: u64, frame: &[u8]) -> Option<(u64, GroupEvent)> {
        let batch = GroupRun::find(frame)
            .filter(|batch| batch.count() == 1 && batch.length() == frame.len())?;
        let (group, sender) = self.accept_batch(token, batch, frame)?;
        Some((group, batch.decode(sender, frame).next()?))
    }

    /// Reports that the application has looked for the events of a group, and has [read](Engine::group_read) `cost`.
    pub fn note_read(&mut self, group: u64, cost: usize) {
        self.engine.group_alive(self.now, group);
        if cost > 0 {
            self.engine.group_read(group, cost);
        }
    }
}

//! Makes the decider that a node's settings name known on its machine.

use std::time::Duration;

use crate::Settings;
use crate::arbiter::deciders::{Announcement, Decider, named_decider};
use crate::arbiter::directory::subject;
use crate::system::container;
use crate::system::executor::waiting_for_disk;

/// Time for which a start waits for the record. The user's home can be on a server that does not respond, and a node with an
/// arbiter needs no disk otherwise.
const RECORD_TIMEOUT: Duration = Duration::from_secs(1);

/// Call this before the node decides anything, and keep the result for as long as it runs.
pub(super) async fn publish(settings: &Settings) -> Option<Announcement> {
    let decider = named_decider(settings)?;
    let announcement = Announcement::new(settings, &decider);
    let is_recorded_now = match decider {
        // In a container, no node uses the store of the machine unless its settings deny the arbiter.
        Decider::Arbiter => !container::is_inside(),
        Decider::Voters => true,
        // A store records itself when it is first used.
        Decider::Directory(_) | Decider::Temporary(_) | Decider::Unknown => false,
    };
    if is_recorded_now {
        let subject = subject(settings);
        let recording = waiting_for_disk(move || {
            subject.record(&decider);
            Ok(())
        });
        let _continues_if_late = tokio::time::timeout(RECORD_TIMEOUT, recording).await;
    }
    announcement
}

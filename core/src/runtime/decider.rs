//! Makes the decider of a node known on its machine.

use std::time::Duration;

use crate::Settings;
use crate::arbiter::deciders::{Announcement, Decider, named_decider};
use crate::arbiter::directory::{record_used_root, subject};
use crate::system::executor::waiting_for_disk;

/// Time for which a start waits for the record. The user's home can be on a server that does not respond, and most nodes
/// need no disk otherwise.
const RECORD_TIMEOUT: Duration = Duration::from_secs(1);

/// Call this at the start, because a service may decide only once a night. Keep the result for as long as the node runs.
pub(super) async fn publish(settings: &Settings) -> Option<Announcement> {
    let decider = named_decider(settings);
    // Without a name, only a cluster with voters can decide anything.
    let may_decide = settings.is_given("cluster_name") || decider == Some(Decider::Voters);
    if !may_decide || settings.is_inspecting {
        return None;
    }
    let announcement = decider.as_ref().and_then(|decider| Announcement::new(settings, decider));
    if decider.is_some() || settings.has_machine_store() {
        let settings = settings.clone();
        let recording = waiting_for_disk(move || {
            match decider.filter(|decider| decider.directory().is_none()) {
                Some(arbiter_or_voters) => subject(&settings).record(&arbiter_or_voters),
                None => record_used_root(&settings),
            }
            Ok(())
        });
        let _continues_if_late = tokio::time::timeout(RECORD_TIMEOUT, recording).await;
    }
    announcement
}

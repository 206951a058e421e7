//! The deciders that running nodes have named. A sandbox can keep a node from writing any file that a script would
//! see, and a directory is recorded only once it has data. Names of the kernel cover both cases while the node runs.

use std::path::{Path, PathBuf};

use seafoam_proto::hash;

use super::Decider;
use super::record::machine_of_test;
use crate::Settings;
use crate::arbiter::ArbiterKind;
use crate::arbiter::neighbours::labels::{Label, Labels};
use crate::arbiter::neighbours::{describe, name_of};
use crate::log::logged;

/// Returns the decider that the settings name, if other processes can have it too.
pub(crate) fn named_decider(settings: &Settings) -> Option<Decider> {
    match (&settings.arbiter, &settings.store_dir) {
        (Some(arbiter), _) => {
            (arbiter.kind() != ArbiterKind::InProcess).then_some(Decider::Arbiter)
        }
        _ if !settings.lighthouses.is_empty() && !settings.fallback => Some(Decider::Voters),
        (None, Some(path)) if settings.has_machine_store() => {
            Some(Decider::of_directory(path.into()))
        }
        (None, _) => None,
    }
}

/// Shows a node's decider to the other processes of the machine, until it is dropped.
pub(crate) struct Announcement {
    _label: Label,
}

impl Announcement {
    /// Returns `None` if the system refuses the names. The node's own decisions do not depend on them.
    pub(crate) fn new(settings: &Settings, decider: &Decider) -> Option<Self> {
        let label = labels(settings).take(label_of(decider)).inspect_err(|error| {
            logged!(Debug, "cannot show other processes who decides this cluster: {error}");
        });
        Some(Self { _label: label.ok()?? })
    }
}

/// Fails if a running node of the cluster has named a decider that is not among the `accepted` ones.
pub(crate) fn reject_other_deciders(
    settings: &Settings,
    accepted: &[Decider],
) -> Result<(), String> {
    let accepted: Vec<_> = accepted.iter().map(label_of).collect();
    let Some(process) = labels(settings).first_other(&accepted).map_err(describe)? else {
        return Ok(());
    };
    Err(format!(
        "{} of this machine runs the cluster {:?} with an arbiter, voters or a directory that the settings of \
         this process do not name, so both could get the same job, lock, task or claim. Give this process the \
         same settings, such as arbiter (SEAFOAM_ARBITER). If the two are unrelated, give them different values \
         of cluster_name",
        name_of(Some(process)),
        settings.cluster_name
    ))
}

fn labels(settings: &Settings) -> Labels {
    let machine = machine_of_test().unwrap_or_default();
    let cluster = hash::configuration([&*settings.cluster_name, &*machine.to_string_lossy()]);
    Labels::new(format!("seafoam/{cluster:016x}/decider"))
}

fn label_of(decider: &Decider) -> u64 {
    // The components do not depend on repeated or trailing slashes.
    let plain = |path: &Path| path.components().collect::<PathBuf>();
    let text = decider
        .directory()
        .map_or_else(|| decider.to_string(), |it| plain(it).display().to_string());
    hash::configuration([text.as_str()])
}

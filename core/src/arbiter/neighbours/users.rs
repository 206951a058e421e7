//! Detects the nodes of other users that have this cluster's name, or without a name its first key, even if they have not used their store yet.
//!
//! A service may decide only once a night. A script under `sudo` would meanwhile win claims in root's store, and the
//! service would win them again. So each node that admits other users holds two names from its start:
//! `seafoam/HASH/runs-KEY/SLOT/USER`, and then `seafoam/HASH/runs-KEY/SLOT`.

use std::io;
use std::ops::Range;

use seafoam_os::NamedSocket;
use seafoam_proto::hash;

use super::{conflict, describe, digest_of, first_occupied, first_vacant, name_of};
use crate::Settings;

/// As many as a store has nodes.
const SLOTS: Range<u16> = 0..512;

/// Lets the other processes of the cluster tell whether this node runs as their user.
pub(crate) struct UserMark {
    _names: [NamedSocket; 2],
}

impl UserMark {
    /// Returns `None` if the node needs no mark.
    ///
    /// # Errors
    /// The system refuses the mark. The node must then never use its store, because a process of another user
    /// cannot notice this one, and may have granted the same claims.
    pub(crate) fn take(settings: &Settings) -> Result<Option<Self>, String> {
        let Some(names) = UserNames::of(settings) else { return Ok(None) };
        let take = |slot| {
            let user = NamedSocket::mark(&names.user(slot))?;
            Ok(Self { _names: [NamedSocket::listen(&names.slot(slot))?, user] })
        };
        let cause = match first_vacant(SLOTS, take) {
            Ok(Some(mark)) => return Ok(Some(mark)),
            Ok(None) => format!(
                "{} nodes of the cluster ran on this machine, which is the limit",
                SLOTS.len()
            ),
            Err(error) => error.to_string(),
        };
        Err(format!(
            "at its start, this node could not make itself known to the processes of other users, so both could \
             get the same job, lock, task or claim: {cause}. Remove that cause, and restart the node"
        ))
    }
}

/// Fails if a node of another user runs, unless `store_dir` states where the cluster's store is.
pub(crate) fn reject_other_users(settings: &Settings) -> Result<(), String> {
    let names = UserNames::of(settings).filter(|_| settings.store_dir.is_none());
    names.map_or(Ok(()), |names| names.reject_others(&settings.cluster_name).map_err(describe))
}

struct UserNames {
    prefix: String,
    user: u64,
}

impl UserNames {
    /// Returns `None` for a node that admits only its own user. It finds such a split when it looks for members.
    fn of(settings: &Settings) -> Option<Self> {
        let is_named = settings.is_given("cluster_name");
        let key = settings
            .keys
            .0
            .first()
            .map(digest_of)
            .or((settings.insecure && is_named).then_some(0))?;
        // A rotation changes the keys, so a cluster with a name is identified by that name alone.
        let key = if is_named { 0 } else { key };
        let cluster = hash::configuration([settings.cluster_name.as_str()]);
        let user = hash::configuration([seafoam_os::user_id().as_str()]);
        Some(Self { prefix: format!("seafoam/{cluster:016x}/runs-{key:016x}"), user })
    }

    fn slot(&self, slot: u16) -> String {
        format!("{}/{slot}", self.prefix)
    }

    fn user(&self, slot: u16) -> String {
        format!("{}/{slot}/{:016x}", self.prefix, self.user)
    }

    fn reject_others(&self, cluster: &str) -> io::Result<()> {
        let mut rest = SLOTS;
        while let Some(slot) = first_occupied(rest.clone(), |slot| self.slot(slot))? {
            rest.start = slot + 1;
            let is_own = || NamedSocket::is_listening(&self.user(slot));
            // A node of this user can exit between two tests, and another one can take its slot.
            if !is_own()? && NamedSocket::is_listening(&self.slot(slot))? && !is_own()? {
                return Err(conflict(format!(
                    "{} of this machine runs the cluster {cluster:?} as another user, and each user has a store of \
                     its own, so both could get the same job, lock, task or claim. Run both as the user that \
                     has the cluster's claims. If the other process never needs the store, you can instead set \
                     store_dir (SEAFOAM_STORE_DIR) on all processes to that user's present directory, normally \
                     .local/state/seafoam in its home; another directory would lack the claims",
                    name_of(NamedSocket::owner(&self.slot(slot)))
                )));
            }
        }
        Ok(())
    }
}

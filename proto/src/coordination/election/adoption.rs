//! Changes all roles of this node to a new voter list.
//!
//! The leader proposes the next list, and a majority of the present voters accepts it. As in
//! Paxos, with the term as the number of the proposal, at most one list can follow another. Every
//! member that learns of the new list changes to it.
//!
//! - Each voter needs a `state_dir`.
//! - Only one voter changes at a time, because majorities of consecutive lists must overlap. In a
//!   swap, {A, B, C} and {A, B, D} would have the majorities {A, C} and {B, D}.
//! - A new leader first completes the proposal of an earlier one, so a change is completed or never
//!   happened.
//! - The next change waits until all voters have adopted the list and copied the claims, but a voter
//!   that has not can be removed. This is safe: a majority of the list has elected the leader, and it
//!   shares a voter with each majority of the previous list, which therefore elects nobody any more.
//! - Each list has a version, and votes for different versions never count together.
//! - A node that adopts a list drops its lease, promise and record. A voter writes the list to disk,
//!   waits for its silence, and asks the others for the highest term before it votes. It answers
//!   such questions only when its own list is on disk. Otherwise a restart could return it to the
//!   previous list, and a term could be used twice.

use super::io::ElectionIo;
use super::list_file::parse;
use super::participant::Participant;
use super::voter::Voter;
use crate::api::level::LogLevel;
use crate::membership::members::MemberId;
use crate::output::Notice;

/// Maximum number of changes that one update can skip. One bad packet cannot use up all versions.
const MAX_VERSION_JUMP: u32 = 1 << 16;

impl Participant {
    /// Handles the list of another member: changes to it if it is later, and responds with the
    /// present one if it is earlier.
    pub(super) fn on_list_update(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        version: u32,
        list: &str,
    ) {
        let own = io.voters.version;
        if version < own {
            self.list_updates.send_changed_list(io, sender);
        } else if version > own && version - own <= MAX_VERSION_JUMP {
            self.adopt_list(io, version, list);
        }
    }

    /// Changes to a list that is in force. No lease or promise of the old list counts any more, and
    /// a voter does not respond until these have expired and it knows the highest term.
    pub(super) fn adopt_list(&mut self, io: &mut ElectionIo<'_>, version: u32, list: &str) {
        let Some(entries) = parse(list) else {
            io.ctx.stats.dropped_malformed += 1;
            return;
        };
        // If each datacenter elects its own leader, no leader can change the list.
        if !io.voters.is_for_cluster() {
            return;
        }
        let informs_voters = self.campaign.leadership.is_leading() || self.voter.is_some();
        self.campaign.abandon_lease(io);
        io.voters.replace_entries(io.ctx, version, &entries);
        // Queued messages to this node carry no digest, so they would count as votes of the new list.
        io.own_messages.clear();
        self.list_updates.begin_rounds(io, informs_voters);
        self.peers.update_own_list(&io.ctx.settings, io.voters);
        self.campaign.change_list(io);
        self.update_voter(io);
        self.list_store.change_list(io);
        let text = format!("the list of lighthouses is now {list} (version {version})");
        io.ctx.info(text);
        let lighthouses = io.ctx.settings.lighthouses.clone();
        io.ctx.notices.push_back(Notice::Lighthouses { lighthouses });
        io.rearm();
        io.effects.voters = Some(entries);
    }

    /// Updates the voter state of this node after a change of the list.
    fn update_voter(&mut self, io: &mut ElectionIo<'_>) {
        let before = self.voter.take();
        let Some(index) = io.voters.index_of(&io.ctx.name()) else { return };
        // Without a disk, a restart would return this voter to the configured list.
        if !self.list_store.has_disk {
            let text = "this lighthouse has no state_dir: it takes no part in elections with a \
                        list that was changed at run time";
            io.ctx.log(LogLevel::Error, text.to_owned());
            return;
        }
        self.voter = Some(match before {
            Some(mut voter) => {
                voter.change_list(io.now, index, io.voters);
                voter
            }
            None => Voter::added(io.now, index, io.voters),
        });
    }
}

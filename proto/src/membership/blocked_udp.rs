//! Detects members that answer over TCP but not over UDP, and not through a tunnel either.
//!
//! Such a member is reported dead and returns with each table exchange, again and again. Its status
//! does not show the reason, so this node logs one warning with the addresses. A missing key has the
//! same effect, because a stream uses the key of its caller in both directions.

use super::Membership;
use super::members::MemberId;
use crate::limits;
use crate::support::sorted::SortedMap;
use crate::time::Time;

/// Number of probes that must fail after the member was heard over TCP. A process that is paused
/// right after an exchange fails fewer before it responds again or is dead.
const FAILURES_BEFORE_WARNING: u32 = 3;

/// Members that were heard over TCP while their probes failed, at most [`limits::BLOCKED`].
#[derive(Default)]
pub(super) struct Blocked {
    members: SortedMap<MemberId, Silence>,
    has_warned_of_family: bool,
}

struct Silence {
    /// When the member was last heard over TCP.
    heard: Time,
    /// Number of failed probes since then.
    failures: u32,
    warned: bool,
}

impl Blocked {
    /// Removes a member that has responded to a ping, is no longer listed or has a new instance.
    pub(super) fn forget(&mut self, id: MemberId) {
        self.members.remove(&id);
    }
}

impl Membership {
    /// Records that a member has sent its table over TCP. If its probes fail meanwhile, UDP may be
    /// blocked.
    pub(super) fn note_stream_of(&mut self, now: Time, id: MemberId) {
        let Some(member) = self.ctx.members.get(id) else { return };
        let has_failed_probes = member.timeouts > 0;
        if has_failed_probes {
            self.doubt_udp(now, member.address());
        }
        let blocked = &mut self.probing.blocked.members;
        if let Some(silence) = blocked.get_mut(&id) {
            silence.heard = now;
        } else if has_failed_probes && blocked.len() < limits::BLOCKED {
            blocked.insert(id, Silence { heard: now, failures: 0, warned: false });
        }
    }

    /// Counts a failed probe that started at `sent`. Warns once if the member responds only over
    /// TCP, and names the most likely cause.
    pub(super) fn note_unanswered(&mut self, id: MemberId, sent: Time) {
        if self.blame_address_family(id) {
            return;
        }
        let Some(silence) = self.probing.blocked.members.get_mut(&id) else { return };
        // A probe that started before the exchange may have failed because the process was paused.
        if silence.warned || sent < silence.heard {
            return;
        }
        silence.failures += 1;
        if silence.failures < FAILURES_BEFORE_WARNING {
            return;
        }
        silence.warned = true;
        let Some(member) = self.ctx.members.get(id) else { return };
        let (name, theirs, own) = (&member.identity.name, member.address(), self.ctx.me().address);
        if let Some(keys) = self.key_mismatch(sent, name) {
            let text = format!(
                "{keys}. {name} is therefore reported as dead again and again. Install both keys on \
                 both nodes, and rotate again"
            );
            return self.ctx.warn(text);
        }
        if self.tunnels.is_udp_off {
            return self.ctx.warn(format!("{name} at {theirs} responds to no probe over TCP"));
        }
        let text = format!(
            "UDP between {own} and {theirs} seems to be blocked: {name} answers over TCP alone, so it is reported as \
             dead again and again. Open UDP port {} there and {} here, in both directions",
            theirs.port(),
            own.port()
        );
        self.ctx.warn(text);
    }

    /// Returns whether no datagram can reach a member because of its address family. Warns of the first such member.
    fn blame_address_family(&mut self, id: MemberId) -> bool {
        let own = self.ctx.me().address;
        let member =
            self.ctx.members.get(id).filter(|member| member.address().is_ipv4() != own.is_ipv4());
        let Some(member) = member else { return false };
        if !std::mem::replace(&mut self.probing.blocked.has_warned_of_family, true) {
            let text = format!(
                "{} at {} may be running, but this node at {own} cannot probe it: one uses IPv4 and the \
                 other IPv6. Give all nodes a listen_ip of the same family, such as ::",
                member.identity.name,
                member.address()
            );
            self.ctx.warn(text);
        }
        true
    }
}

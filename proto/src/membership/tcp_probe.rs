//! TCP probes: what an unresponsive member's host does with a TCP connection.
//!
//! The kernel refuses the connection if the process has ended and accepts it if the process is
//! paused. No response means a dead host or a broken network. Each of the three has its own suspicion
//! timeout.

use super::Membership;
use super::layers::Layers;
use super::members::MemberId;
use super::probe::Probe;
use crate::api::validity::Hint;
use crate::limits;
use crate::output::{TcpProbeResult, Transmit};
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::Evidence;

/// State of the TCP probes.
#[derive(Default)]
pub(super) struct TcpProbes {
    /// Sequence number of the probe to which each connection belongs, by the connection's token.
    pub(super) under_way: SortedMap<u64, u32>,
    /// When another host last responded to a TCP probe, which shows that this node's network worked at
    /// that time.
    pub(super) answered: Time,
    /// Suspected members whose hosts refused a connection of this node. They cannot confirm
    /// suspicions of others.
    pub(super) refused: PagedSet<MemberId>,
}

impl Membership {
    /// Opens a TCP connection to a probe's target.
    pub(super) fn start_tcp_probe(&mut self, sequence: u32, probe: &Probe) {
        if self.tcp_probes.under_way.len() >= limits::TCP_PROBES {
            return; // the failure of the probe then counts as silence
        }
        let token = self.ctx.next_token();
        self.tcp_probes.under_way.insert(token, sequence);
        self.ctx.stats.knocks_sent += 1;
        self.ctx.transmits.push_back(Transmit::TcpProbe {
            to: probe.address,
            token,
            timeout: probe.timeout,
        });
    }

    /// Handles an accepted connection: the process exists, but is paused or gets no datagrams.
    /// Returns whether the probe is still in progress.
    pub(crate) fn tcp_probe_accepted(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        token: u64,
    ) -> bool {
        self.tcp_probes.answered = now;
        let Some(sequence) = self.tcp_probes.under_way.get(&token).copied() else { return false };
        let Some(probe) = self.probing.waiting.get_mut(sequence) else { return false };
        self.ctx.stats.knocks_accepted += 1;
        (probe.evidence, probe.hint) = (Evidence::Hung, Hint::Hung);
        let probe = *probe;
        // UDP may be blocked, so the PING is sent again, now through the tunnel too.
        if self.doubt_udp(now, probe.address) {
            self.send_ping(layers, now, sequence, &probe);
        }
        true
    }

    /// Handles the result of the TCP probe with this token, if it is one of the failure detector.
    pub(crate) fn end_tcp_probe(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        token: u64,
        answer: TcpProbeResult,
    ) {
        let sequence = self.tcp_probes.under_way.get(&token).copied();
        let probe = sequence.and_then(|sequence| self.probing.waiting.get(sequence));
        let was_accepted = probe.is_some_and(|probe| probe.evidence == Evidence::Hung);
        if answer == TcpProbeResult::Accepted && !was_accepted {
            self.tcp_probe_accepted(layers, now, token); // the driver has not reported it yet
        }
        let Some(sequence) = self.tcp_probes.under_way.remove(&token) else { return };
        // `Closed` does not show that the network works, because a local proxy can cause it.
        if answer == TcpProbeResult::Refused {
            self.tcp_probes.answered = now;
        }
        let Some(probe) = self.probing.waiting.get_mut(sequence) else {
            return; // the ping was answered meanwhile
        };
        match answer {
            TcpProbeResult::Refused | TcpProbeResult::Closed => {
                self.ctx.stats.knocks_refused += 1;
                (probe.evidence, probe.hint) = (Evidence::Gone, Hint::Gone);
                probe.refused = answer == TcpProbeResult::Refused;
                let probe = *probe;
                self.probing.waiting.remove(sequence);
                self.ctx.timers.disarm(MembershipTimer::ProbeTimeout(sequence));
                self.end_probe(layers, now, sequence, &probe);
            }
            TcpProbeResult::Accepted => {}
            TcpProbeResult::NoAnswer => probe.hint = Hint::Silent,
        }
    }

    /// Returns the number of healthy members without those whose processes are known to have ended.
    /// `id` itself counts as healthy.
    ///
    /// When most processes of a cluster die at once, the others cannot wait for confirmations by
    /// dead members. Only a refused connection counts, so lost datagrams never change this number.
    pub(super) fn running_members(&self, id: MemberId) -> usize {
        let ended =
            self.tcp_probes.refused.len() - usize::from(self.tcp_probes.refused.contains(&id));
        self.ctx.members.healthy().saturating_sub(ended)
    }
}

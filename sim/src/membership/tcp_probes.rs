//! TCP probes, with or without the proxies of a service mesh.

use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::TcpProbeResult;

use crate::host::Arrival;
use crate::world::World;

impl World {
    /// Starts a TCP probe. The proxy of a service mesh accepts the connection at once, even if the
    /// target does not answer.
    pub(crate) fn check(&mut self, from: usize, to: SocketAddr, token: u64, timeout: Duration) {
        let Some(host) = self.hosts.get_mut(from) else { return };
        host.exchanges.insert(token);
        let run = host.runs;
        let answer = if self.has_sidecars {
            self.post(self.now, from, Arrival::TcpProbeAccepted { run, token });
            TcpProbeResult::Accepted
        } else {
            TcpProbeResult::NoAnswer
        };
        self.post(self.now + timeout, from, Arrival::TcpProbeEnded { run, token, answer });
        let to = self.host_at(to).filter(|to| *to < self.hosts.len());
        let way = to.and_then(|to| Some((to, self.network.handshake(self.now, from, to)?)));
        if let Some((to, delay)) = way {
            self.post(self.now + delay, to, Arrival::TcpProbe { from, run, token });
        }
    }

    /// Answers a TCP probe that has arrived at a host.
    pub(crate) fn answer_check(&mut self, node: usize, from: usize, run: u64, token: u64) {
        let answer = match (self.runs(node), self.has_sidecars) {
            (true, _) => TcpProbeResult::Accepted,
            (false, false) => TcpProbeResult::Refused,
            (false, true) => TcpProbeResult::Closed,
        };
        if self.network.reaches(node, from) {
            let delay = self.network.way(self.now, node, from);
            self.post(self.now + delay, from, Arrival::TcpProbeEnded { run, token, answer });
        }
    }
}

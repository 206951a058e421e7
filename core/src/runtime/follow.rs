//! Reactions to changes of the host's addresses and interfaces while the node runs.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::multicast::Multicast;
use crate::log::logged;
use crate::shared::Shared;
use crate::system::address::{AddressState, Choice, Scope, successor};
use crate::system::host;
use seafoam_proto::Time;

/// Interval between two checks of the host's addresses.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// Interval between two checks while no member on another machine reaches this node.
const ISOLATED_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of routes that are looked up per check.
const ROUTES: usize = 8;

/// Checks the host regularly for new addresses and interfaces.
pub(super) struct Follower {
    next_check: Time,
    /// The address that the node chose by itself and returns to. `None` if the address is
    /// configured.
    first: Option<IpAddr>,
    /// Whether a route to another node has confirmed `first`.
    is_settled: bool,
    scope: Scope,
    multicast: Option<Arc<Multicast>>,
}

impl Follower {
    pub(super) fn new(
        chosen: Option<Choice>,
        scope: Scope,
        multicast: Option<Arc<Multicast>>,
    ) -> Self {
        let is_settled = chosen.is_some_and(|choice| choice.is_by_route && choice.reach.is_good());
        let first = chosen.map(|choice| choice.ip);
        Self { next_check: Time::ZERO, first, is_settled, scope, multicast }
    }

    /// Checks the host if the interval has passed, and returns the changes for the engine. This
    /// needs no timer, because the driver wakes up for each probe interval.
    pub(super) fn check(&mut self, now: Time, shared: &Shared) -> Option<Change> {
        if now < self.next_check {
            return None;
        }
        let moved = self.first.and_then(|first| self.new_address(now, first, shared));
        // Otherwise `new_address` has scheduled the next check.
        if self.first.is_none() {
            self.next_check = now + CHECK_INTERVAL;
        }
        let is_joined = {
            let advertised = moved.unwrap_or_else(|| shared.advertised()).ip();
            self.multicast.as_ref().is_some_and(|multicast| multicast.follow_host(advertised))
        };
        if moved.is_none() && !is_joined {
            return None;
        }
        shared.seeds.try_again();
        Some(Change { address: moved })
    }

    /// Returns the address to advertise if it must change, and schedules the next check.
    fn new_address(&mut self, now: Time, first: IpAddr, shared: &Shared) -> Option<SocketAddr> {
        let advertised = shared.advertised();
        let ip = advertised.ip();
        let members = shared.engine.lock().others(ROUTES);
        let pause = if members.is_reached { CHECK_INTERVAL } else { ISOLATED_CHECK_INTERVAL };
        self.next_check = now + pause;
        let mut others = members.addresses;
        // A seed on this machine does not show the route to other machines.
        let seeds = shared.seeds.addresses(ROUTES);
        others.extend(seeds.into_iter().filter(|seed| seed.ip() != ip && !seed.ip().is_loopback()));
        others.truncate(ROUTES);
        let host = host::look(ip.is_ipv4(), &others);
        let is_held = match &host.locals {
            Ok(all) => all.iter().any(|local| local.ip == ip),
            Err(_) => host::can_bind(ip),
        };
        let state = AddressState {
            advertised: ip,
            first,
            is_held,
            // A guessed address can be that of a VPN. It gives way to the route to the first
            // members, even if they reach it.
            is_reached: members.is_reached && self.is_settled,
            knows_others: !others.is_empty(),
        };
        let next = successor(&host, &state);
        // The choice at the start was a guess. The first contact with another machine fixes the
        // address to which the node returns.
        if members.is_reached && !self.is_settled {
            (self.first, self.is_settled) = (Some(next.unwrap_or(ip)), true);
        }
        let next = next?;
        self.scope.store(host::interface_of(next), Ordering::Relaxed);
        let name = shared.local_name();
        logged!(
            Info,
            "{name}: advertises {next} instead of {ip}, as the host's addresses or routes have changed"
        );
        Some(SocketAddr::new(next, advertised.port()))
    }
}

/// A change of the host's addresses or interfaces.
pub(super) struct Change {
    /// The new address to advertise, if it changes.
    pub(super) address: Option<SocketAddr>,
}

//! Seeds. Each one is looked up and contacted repeatedly. If it does not respond, one warning names
//! the likely cause.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seafoam_proto::Time;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::hosts::{self, Addresses, Seed};
use super::ports::{PortSearch, is_own, visit};
use super::resolve::Target;
use super::spawn;
use crate::Settings;
use crate::api::value::split_host;
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::seeds::{Failure, Finding, SeedAddress, Seeds, loopback_hint};
use crate::system::host::is_elsewhere;

/// Delay before the second attempt to reach a seed. It doubles after each attempt.
pub(super) const FIRST_PAUSE: Duration = Duration::from_millis(500);
/// Maximum delay between two attempts, and the interval between two checks of a seed that is a
/// member.
pub(super) const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// Time that a start waits for the names of seeds to resolve, if they decide its address or its port.
pub(super) const START_PATIENCE: Duration = Duration::from_millis(500);
/// Maximum number of names that a start looks up.
pub(super) const START_NAMES: usize = 16;

/// Number of failed attempts before a warning. Nodes that start together need some time to find
/// each other. The sixth attempt begins after 15.5 s.
const FAILURES_BEFORE_WARNING: u32 = 5;
/// Number of failed attempts before a warning if the response of the seed shows that waiting does not
/// help.
const FOREIGN_FAILURES_BEFORE_WARNING: u32 = 3;

/// Returns the addresses of the configured seeds, which help to choose the address to advertise.
/// Host names are looked up only if `waits` is true, and only for a short time.
pub(super) async fn at_start(
    seeds: impl Iterator<Item = &str>,
    default_port: u16,
    ipv4: bool,
    waits: bool,
) -> Vec<SocketAddr> {
    let targets: Vec<_> = seeds.filter_map(|text| Target::parse(text, default_port)).collect();
    let (literal, named): (Vec<_>, Vec<_>) =
        targets.into_iter().partition(|target| target.literal().is_some());
    let literal = literal.iter().filter_map(Target::literal);
    let mut found: Vec<_> = literal.filter(|address| address.is_ipv4() == ipv4).collect();
    let mut lookups = JoinSet::new();
    for target in named.into_iter().take(if waits { START_NAMES } else { 0 }) {
        lookups.spawn(async move { target.look_up(ipv4).await.unwrap_or_default() });
    }
    let all = async {
        while let Some(addresses) = lookups.join_next().await {
            found.extend(addresses.unwrap_or_default().first());
        }
    };
    let _ = timeout(START_PATIENCE, all).await; // addresses that were found by then are used
    found
}

/// Starts the tasks that contact the seeds. `search` is for those without a port.
pub(super) fn start(search: &PortSearch, seeds: BTreeSet<String>) {
    let shared = &search.shared;
    begin_search(shared, &seeds);
    for seed in &seeds {
        spawn(shared, follow_seed(search.clone(), seed.clone(), true));
    }
    spawn(shared, follow_changes(search.clone(), seeds));
}

/// Starts the task that draws the conclusions of the first search.
pub(super) fn begin_search(shared: &Arc<Shared>, seeds: &BTreeSet<String>) {
    shared.await_seeds(seeds);
    let task_shared = Arc::clone(shared);
    spawn(shared, async move {
        let shared = task_shared;
        while shared.needs_evidence() {
            let (due, changed) =
                (shared.advance_search(), shared.seeds.evidence_changed.notified());
            if due == Time::NEVER {
                changed.await;
            } else {
                let _is_early = timeout(due.since(shared.now()), changed).await;
            }
        }
    });
}

/// Returns the configured hosts, and those of the voters other than the node with this name.
pub(super) fn seeds_of(settings: &Settings, name: &str) -> BTreeSet<String> {
    let voters = settings.lighthouse_entries().into_iter();
    let others = voters.filter(|entry| entry.name != name).map(|entry| entry.host);
    settings.initial_hosts.iter().cloned().chain(others).collect()
}

/// Makes loopback the seed of a node that would have used multicast, and has no other way to find members. A node
/// outside of its range of ports would never find itself there, and so would search for ever.
pub(super) fn search_own_host(settings: &mut Settings, listen: SocketAddr) {
    let has_seeds = !settings.initial_hosts.is_empty() || !settings.lighthouses.is_empty();
    let finds_itself = listen.ip().is_loopback() && settings.listen_ports.contains(&listen.port());
    if settings.peers_enabled && !has_seeds && finds_itself {
        settings.initial_hosts = vec![listen.ip().to_string()];
    }
}

/// Starts a task for each seed that is added at run time. `followed` has the seeds that have a task.
async fn follow_changes(search: PortSearch, mut followed: BTreeSet<String>) {
    let shared = &search.shared;
    loop {
        shared.seeds.list_changed.notified().await;
        let seeds = seeds_of(&shared.settings.read(), &shared.name);
        for seed in seeds.difference(&followed) {
            spawn(shared, follow_seed(search.clone(), seed.clone(), false));
        }
        followed = seeds;
    }
}

/// Contacts one seed repeatedly while the cluster runs. Its name can change its address, and after
/// a partition a seed that died may be the only way to reunite the cluster.
///
/// `is_first` is true if the first search of the node waits for the first attempt.
async fn follow_seed(search: PortSearch, text: String, mut is_first: bool) {
    let shared = &search.shared;
    let Some(seed) = Seed::parse(&text, shared.default_port) else {
        return; // the check of the configuration has already rejected it
    };
    let mut log = SeedLog::new(&text, &seed, search.listen.ip());
    let (mut pause, mut attempt) = (FIRST_PAUSE, 0_usize);
    while shared.seeks_members() {
        // The first search waits for the first attempt, so that one happens in any case.
        if !is_first && !is_seed(shared, &text) {
            return shared.seeds.remove(&text);
        }
        let changes = shared.seeds.changes();
        // Boxed, because the task waits most of the time and would need their memory meanwhile.
        match Box::pin(look_up(&seed, shared, &mut log)).await {
            Ok(mut addresses) => {
                addresses.redirect_own_name(search.listen);
                let all = [&*addresses.with_port, &*addresses.without_port].concat();
                shared.place_seed(&text, &all, addresses.unresolved.is_none());
                let is_found = Box::pin(contact(&search, &text, addresses, attempt)).await;
                attempt = attempt.wrapping_add(1);
                if is_found {
                    log.answered();
                    shared.seeds.note_answered(&text);
                    pause = LONGEST_PAUSE;
                } else if shared.name_wait().is_none() {
                    // A node that waits for its name adds no members, although the seeds respond,
                    // so it does not blame them.
                    log.unanswered(&shared.seeds, &all);
                }
            }
            Err(error) => {
                shared.counters.resolve_failures.one();
                shared.seeds.note_unresolved(&text, error.to_string());
                log.unresolved(&error);
            }
        }
        if std::mem::take(&mut is_first) {
            shared.search.tried();
            shared.seeds.evidence_changed.notify_one(); // the search may be over now
        }
        // After a change of the network, the backoff begins again.
        if shared.seeds.pause(pause, changes).await {
            pause = FIRST_PAUSE;
            continue;
        }
        pause = match pause {
            // The seed has just responded, so the backoff begins again if the next attempt fails.
            LONGEST_PAUSE if log.tries == 0 => FIRST_PAUSE,
            _ => (pause * 2).min(LONGEST_PAUSE),
        };
    }
}

/// Returns false for the host of a voter that was removed from the list.
fn is_seed(shared: &Shared, text: &str) -> bool {
    let settings = shared.settings.read();
    settings.initial_hosts.iter().any(|host| host == text)
        || settings.lighthouse_entries().iter().any(|entry| entry.host == text)
}

/// Makes one attempt to reach the addresses of a seed. Returns whether the seed is a member, or
/// this node itself.
async fn contact(search: &PortSearch, seed: &str, addresses: Addresses, attempt: usize) -> bool {
    let PortSearch { shared, listen, .. } = search;
    let Addresses { with_port: mut exact, without_port: mut hosts, unresolved, .. } = addresses;
    // Without a range of ports, a host without a port has only the default one to try.
    if !search.has_range() {
        exact.append(&mut hosts);
    }
    let finding_if_own = |at| is_own(shared, *listen, at).then_some(Finding::Own);
    let direct: Vec<_> =
        exact.iter().map(|at| SeedAddress { at: *at, finding: finding_if_own(*at) }).collect();
    // A seed with further addresses still has to lead to a member there.
    let is_only_own = !direct.is_empty() && direct.iter().all(|address| address.finding.is_some());
    let searched = hosts.iter().map(|at| SeedAddress { at: *at, finding: Some(Finding::Pending) });
    shared.seeds.found(seed, direct.into_iter().chain(searched).collect(), unresolved);
    let mut is_found =
        is_only_own || shared.feed(|engine, now| engine.contact(now, &exact)) == Some(true);
    let mut searches = JoinSet::new();
    for at in hosts {
        let search = search.clone();
        searches.spawn(async move { (at, search.run(at.ip(), attempt).await) });
    }
    if shared.seeds.first_contact.is_open() && !is_found {
        // These addresses have led back to this node, through NAT or a load balancer.
        let name = Some(shared.local_name());
        let leads_to_this_node = |at: &SocketAddr| {
            finding_if_own(*at).is_none() && shared.engine.lock().name_at(*at) == name
        };
        for at in exact.into_iter().filter(leads_to_this_node) {
            let shared = Arc::clone(shared);
            searches.spawn(async move { (at, visit(&shared, at).await) });
        }
    }
    while let Some(ended) = searches.join_next().await {
        let Ok((at, finding)) = ended else { continue }; // it panicked, or the cluster is closing
        shared.seeds.note_finding(seed, at, finding);
        is_found |= matches!(finding, Finding::Member | Finding::Own);
    }
    is_found
}

/// Returns the present addresses of a seed.
async fn look_up(seed: &Seed, shared: &Shared, log: &mut SeedLog) -> io::Result<Addresses> {
    let ipv4 = shared.advertised().is_ipv4();
    // Most seeds are a single host. They are looked up for ever, so that should allocate little.
    if let Seed::Host(host) = seed {
        return host.look_up(ipv4).await;
    }
    let hosts = seed.hosts(shared.default_port).await?;
    log.refused(hosts.refused);
    hosts::look_up(hosts.all, ipv4).await
}

/// Log lines about one seed or added node. Each problem is logged once.
pub(super) struct SeedLog {
    /// The text of the seed, with its interpretation if that may be unexpected.
    seed: String,
    /// Whether the text is an IPv6 address whose end looks like a port.
    is_ambiguous: bool,
    listen: IpAddr,
    /// Number of attempts since the seed last responded.
    tries: u32,
    warned: bool,
    /// What was last logged about the content of a file.
    refused: Vec<String>,
}

impl SeedLog {
    /// `text` is the seed as it was configured, and `listen` the IP address on which this node listens.
    pub(super) fn new(text: &str, seed: &Seed, listen: IpAddr) -> Self {
        let text = text.trim();
        let (seed, is_ambiguous) = match (seed, ends_like_a_port(text)) {
            (Seed::Host(host), Some(meant)) => {
                let read = host.target.text();
                (format!("{text}, read as {read} (write {meant} if a port was meant),"), true)
            }
            _ => (text.to_owned(), false),
        };
        Self { seed, is_ambiguous, listen, tries: 0, warned: false, refused: Vec::new() }
    }

    /// Logs what is left out of a file or a service. The other addresses are used.
    fn refused(&mut self, refused: Vec<String>) {
        if refused != self.refused {
            for text in &refused {
                logged!(Warn, "seed {}: {text}", self.seed);
            }
            self.refused = refused;
        }
    }

    /// Resets the count of failures, and logs the recovery if there was a warning.
    pub(super) fn answered(&mut self) {
        if self.warned {
            logged!(Info, "seed {} answers", self.seed);
        }
        (self.tries, self.warned) = (0, false);
    }

    /// Counts an attempt after which the seed is not a member yet, and warns once after several.
    /// The warning describes an earlier attempt, because the current one has only just begun.
    pub(super) fn unanswered(&mut self, seeds: &Seeds, addresses: &[SocketAddr]) {
        // No retry can help here. One warning covers all such seeds, and replaces the usual one.
        if self.listen.is_loopback() && addresses.iter().all(is_elsewhere) {
            if !seeds.warned_of_loopback.swap(true, Ordering::Relaxed) {
                logged!(Warn, "{}", loopback_hint(self.listen, &self.seed));
            }
            self.warned = true;
        }
        let failure = seeds.failure(addresses);
        let failures_before_warning = match failure {
            Some(Failure::Foreign) => FOREIGN_FAILURES_BEFORE_WARNING,
            _ if self.is_ambiguous => 1,
            _ => FAILURES_BEFORE_WARNING,
        };
        self.tries += 1;
        if self.tries <= failures_before_warning || self.warned {
            return;
        }
        self.warned = true;
        let why = failure.unwrap_or(Failure::Silent);
        logged!(Warn, "seed {} does not answer: {why}; it is tried again until it does", self.seed);
    }

    /// Counts a failed lookup. Logs the first one, and warns once after several.
    pub(super) fn unresolved(&mut self, error: &io::Error) {
        self.tries += 1;
        if self.tries == 1 {
            logged!(Info, "seed {} does not resolve yet: {error}; it is tried again", self.seed);
        }
        if self.tries > FAILURES_BEFORE_WARNING && !self.warned {
            self.warned = true;
            logged!(
                Warn,
                "seed {} does not resolve: {error}; it is tried again until it does",
                self.seed
            );
        }
    }
}

/// Returns the text with brackets if it is an IPv6 address without brackets whose end may be meant
/// as a port.
pub(super) fn ends_like_a_port(text: &str) -> Option<String> {
    let is_bare = text.parse::<std::net::Ipv6Addr>().is_ok();
    let (ip, port) = text.rsplit_once(':').filter(|_| is_bare)?;
    let is_port = port.len() >= 4 && port.bytes().all(|byte| byte.is_ascii_digit());
    let target = format!("[{ip}]:{port}");
    (is_port && split_host(&target).is_some()).then_some(target)
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::{Seed, SeedLog, Seeds, Target, ends_like_a_port};
    use seafoam_proto::StreamFailure;

    /// Returns the attempt at which a warning is logged if all attempts fail in this way.
    fn warned_at(seed: &str, failure: StreamFailure) -> usize {
        let seeds = Seeds::default();
        let target = Target::parse(seed, 9999).expect("a host");
        let address: SocketAddr = target.literal().expect("an address");
        let mut log = SeedLog::new(seed, &Seed::parse(seed, 9999).expect("a seed"), address.ip());
        let mut tries = 0;
        while !log.warned {
            tries += 1;
            assert!(tries < 100, "never");
            log.unanswered(&seeds, &[address]);
            seeds.note(address, &Err(failure));
        }
        tries
    }

    #[test]
    fn nodes_that_start_together_have_time_to_find_each_other() {
        assert_eq!(warned_at("127.0.0.1:9000", StreamFailure::Refused), 6); // after 15.5 s
        assert_eq!(warned_at("127.0.0.1:9000", StreamFailure::TimedOut), 6);
        assert_eq!(warned_at("127.0.0.1:9000", StreamFailure::Broken), 4);
        assert_eq!(warned_at("::1:9999", StreamFailure::TimedOut), 2, "a port was probably meant");
    }

    #[test]
    fn an_address_that_ends_like_a_port_is_recognised() {
        for (text, meant) in [
            ("::1:9999", Some("[::1]:9999")),
            ("fd00::1:9999", Some("[fd00::1]:9999")),
            ("::1", None),
            ("fd00::1:99", None),
            ("fd00::1:99ff", None),
            ("[::1]:9999", None),
            ("10.0.0.1:9999", None),
            ("::9999", None),
        ] {
            assert_eq!(ends_like_a_port(text).as_deref(), meant, "{text}");
        }
    }
}

//! Checks that involve several configuration values.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use super::arbiter::{ArbiterAddress, ArbiterKind};
use super::config::Settings;
use super::endpoint::Address;
use super::error::{Error, ErrorCode, Result, invalid};
use super::lighthouses::{LighthouseEntry, ValidityRule};
use super::node::meta_bytes;
use super::text::shown;
use super::value::{Accepts, LeaderScope, Profile, Setting, split_host};
use crate::limits::{META_BYTES, TAGS_AND_META_BYTES, TAGS_BYTES};
use crate::secure::LONG_OVERHEAD_BYTES;
use crate::wire::{Candidacy, SHORT_NAME_BYTES};

/// Rejects combinations of settings that are insecure, contradict each other, or do not fit a
/// datagram.
pub(super) fn check(settings: &Settings) -> Result<()> {
    let listen = settings.listen_ip;
    check_certificate(settings)?;
    if !listen.is_loopback() && !settings.is_encrypted() && !settings.insecure {
        return Err(Error::new(
            ErrorCode::KeyRequired,
            format!(
                "listen_ip = {listen} is beyond loopback, which needs a key: make one with \
                 generate_key or `openssl rand -base64 32`, and give it to every node as keys or \
                 keys_file (SEAFOAM_KEYS, SEAFOAM_KEYS_FILE); or set insecure to true \
                 (SEAFOAM_INSECURE=true) if only trusted hosts can send to this network. A node that uses \
                 only its arbiter needs no key with peers_enabled = false"
            ),
        ));
    }
    if !settings.keys.0.is_empty() && settings.keys_file.is_some() {
        return Err(invalid("keys and keys_file are both given: use one of them"));
    }
    if listen.is_multicast() {
        return Err(invalid(format!("listen_ip = {listen} is a multicast address")));
    }
    check_advertised_port(settings)?;
    check_endpoint(settings)?;
    let group = settings.multicast_group();
    if group.is_ipv4() != listen.is_ipv4() {
        return Err(invalid(format!(
            "multicast_address = {group} and listen_ip = {listen} are of different address families"
        )));
    }
    check_datagram_size(settings)?;
    check_lighthouses(settings)
}

/// Rejects an incomplete set of the settings for certificates, and features that certificates cannot protect.
fn check_certificate(settings: &Settings) -> Result<()> {
    let required = [
        ("tls_cert_file", settings.tls_cert_file.is_some(), "the file with its certificate"),
        ("tls_key_file", settings.tls_key_file.is_some(), "the file with its private key"),
        ("tls_ca_file", settings.tls_ca_file.is_some(), "the file with the trusted authorities"),
        // An authority usually signs all services of a company.
        ("tls_members", !settings.tls_members.is_empty(), "the identities that may join"),
    ];
    let given = required.iter().find(|(_, is_set, _)| *is_set).map(|(name, ..)| *name);
    let Some(given) = given.or((!settings.tls_admins.is_empty()).then_some("tls_admins")) else {
        return Ok(());
    };
    if let Some((name, _, meaning)) = required.iter().find(|(_, is_set, _)| !is_set) {
        let variable = name.to_ascii_uppercase();
        return Err(invalid(format!(
            "{given} is set, so this node also needs {name} (SEAFOAM_{variable}): {meaning}"
        )));
    }
    if !settings.is_given("cluster_name") {
        return Err(invalid(
            "a node with a certificate needs cluster_name (SEAFOAM_CLUSTER_NAME): set it to the name of your \
             application, or to \"seafoam\" in a cluster that has run without a name",
        ));
    }
    if settings.udp {
        return Err(invalid(
            "udp = true and tls_cert_file are both set, but TLS needs TCP: remove udp",
        ));
    }
    // Any local user could leave a forged will, and so move the work of a running member.
    if settings.last_will && settings.has_only_certificate() {
        return Err(invalid(
            "last_will = true needs a key, because certificates do not authenticate a will: remove last_will",
        ));
    }
    Ok(())
}

/// Checks that the longest broadcast, and the tags, each fit into one datagram.
fn check_datagram_size(settings: &Settings) -> Result<()> {
    let plain = BROADCAST_OVERHEAD_BYTES + long_name_bytes(settings);
    let overhead = plain + seal_bytes(settings);
    if settings.max_broadcast_bytes + overhead > settings.max_datagram_bytes {
        let most = |overhead| settings.max_datagram_bytes.saturating_sub(overhead);
        let keys_hint = if settings.is_encrypted() && most(plain) >= settings.max_broadcast_bytes {
            format!(" with keys, which take {SEAL_BYTES} bytes of each datagram")
        } else {
            String::new()
        };
        return Err(invalid(format!(
            "max_broadcast_bytes = {} does not fit max_datagram_bytes = {}: it takes at most {}{}; or set \
             max_datagram_bytes to at least {} on this node",
            settings.max_broadcast_bytes,
            settings.max_datagram_bytes,
            most(overhead),
            keys_hint,
            settings.max_broadcast_bytes + overhead,
        )));
    }
    let (tags, overhead) = (tags_bytes(settings), record_overhead_bytes(settings));
    if tags + overhead > settings.max_datagram_bytes as usize {
        return Err(invalid(format!(
            "tags of {tags} bytes do not fit max_datagram_bytes = {}: it takes at most {}",
            settings.max_datagram_bytes,
            settings.max_datagram_bytes as usize - overhead,
        )));
    }
    Ok(())
}

/// Rejects settings with which something else than the arbiter could decide too.
pub(super) fn check_arbiter(settings: &Settings) -> Result<()> {
    let Some(arbiter) = &settings.arbiter else { return Ok(()) };
    check_sole_decider(settings)?;
    if arbiter.kind() == ArbiterKind::InProcess {
        check_loopback(settings, "in-process decides among the nodes of one process")?;
    }
    Ok(())
}

/// Makes the directory that `arbiter` names the store of this machine.
pub(super) fn use_directory(settings: &mut Settings, path: &str) -> Result<()> {
    if let Some(other) = settings.store_dir.as_deref().filter(|other| *other != path) {
        let (path, other) = (shown(path), shown(other));
        return Err(invalid(format!(
            "arbiter = {path} and store_dir = {other} name two directories: remove store_dir"
        )));
    }
    check_sole_decider(settings)?;
    check_loopback(
        settings,
        &format!("{} decides among the processes of one machine", shown(path)),
    )?;
    settings.store_dir = Some(path.to_owned());
    Ok(())
}

fn check_sole_decider(settings: &Settings) -> Result<()> {
    let other = if !settings.lighthouses.is_empty() {
        "lighthouses"
    } else if settings.is_lighthouse {
        "is_lighthouse"
    } else if settings.fallback {
        "fallback"
    } else if settings.leader_scope != LeaderScope::Global {
        "leader_scope = datacenter"
    } else {
        return Ok(());
    };
    Err(invalid(format!("arbiter and {other} are both set: use one of them")))
}

/// Rejects a node that other hosts can reach, although they cannot reach its arbiter. `scope` describes that arbiter.
fn check_loopback(settings: &Settings, scope: &str) -> Result<()> {
    if settings.listen_ip.is_loopback() {
        return Ok(());
    }
    Err(invalid(format!(
        "arbiter = {scope}, so listen_ip = {} is not accepted: use a loopback address, or another arbiter",
        settings.listen_ip
    )))
}

/// Rejects a node that would meet every other application that uses its store or its network, and has no name either.
pub(super) fn check_cluster_name(settings: &Settings) -> Result<()> {
    let kind = settings.arbiter.as_ref().map(ArbiterAddress::kind);
    let is_announced = settings.multicast_enabled && !settings.listen_ip.is_loopback();
    if settings.is_given("cluster_name") {
        Ok(())
    } else if kind.is_some_and(|kind| kind != ArbiterKind::InProcess) {
        Err(unnamed(
            "all applications that use this arbiter would share their jobs, locks and claims",
        ))
    } else if is_announced && settings.insecure && !settings.is_encrypted() {
        Err(unnamed("multicast would merge the applications on this network that have no key"))
    } else {
        Ok(())
    }
}

/// Returns the error for a missing `cluster_name`.
#[doc(hidden)]
#[must_use]
pub fn unnamed(consequence: &str) -> Error {
    invalid(format!(
        "cluster_name (SEAFOAM_CLUSTER_NAME) is not set, so {consequence}: set it to the name of your application"
    ))
}

/// Overrides the network settings of a node without peers.
pub(super) fn disconnect(settings: &mut Settings) -> Result<()> {
    if settings.arbiter.is_none() {
        let text = "peers_enabled = false needs an arbiter, or each replica would decide alone: set arbiter \
                    (SEAFOAM_ARBITER) to the URL of a PostgreSQL database, or to kubernetes";
        return Err(invalid(text));
    }
    // The seeds can be voters that still decide.
    if !settings.initial_hosts.is_empty() {
        return Err(invalid(
            "peers_enabled = false and initial_hosts are both set: use one of them",
        ));
    }
    settings.listen_ip = Ipv4Addr::LOCALHOST.into();
    settings.listen_port = 0;
    settings.listen_ports = 0..=0;
    settings.advertise_address = None;
    settings.multicast_enabled = false;
    settings.multicast_address = None;
    settings.last_will = false;
    settings.state_dir = None; // it would list members to contact
    Ok(())
}

/// Requires a credential if other hosts can reach the admin endpoint, because it can change the cluster.
fn check_endpoint(settings: &Settings) -> Result<()> {
    let address = settings.admin_address.as_deref();
    let has_credential = settings.admin_token_file.is_some()
        || settings.metrics_token_file.is_some()
        || !settings.tls_admins.is_empty();
    match address.and_then(Address::parse) {
        Some(parsed) if !parsed.is_local() && !has_credential => Err(invalid(format!(
            "admin_address = {} is beyond loopback, which needs a token: write one to a file \
                 (`openssl rand -hex 32`), and set admin_token_file (SEAFOAM_ADMIN_TOKEN_FILE), or \
                 metrics_token_file if only a monitoring system needs the endpoint",
            address.unwrap_or_default()
        ))),
        _ => Ok(()),
    }
}

/// Rejects a fixed port in `advertise_address` together with a range of ports. Several processes
/// share such a configuration, and the fixed port would be right for at most one of them.
fn check_advertised_port(settings: &Settings) -> Result<()> {
    let ports = &settings.listen_ports;
    let Some(address) = &settings.advertise_address else { return Ok(()) };
    match split_host(address) {
        Some((host, Some(port))) if ports.start() != ports.end() => Err(invalid(format!(
            "advertise_address = {address} names port {port}, but listen_port = {}-{} leaves the port \
             open: write only the host, {host}, and the port in use is added",
            ports.start(),
            ports.end()
        ))),
        Some(_) | None => Ok(()),
    }
}

fn check_lighthouses(settings: &Settings) -> Result<()> {
    let entries = settings.lighthouse_entries();
    if let ValidityRule::Number(number) = settings.rule()
        && !entries.is_empty()
        && usize::from(number) > entries.len()
    {
        return Err(invalid(format!(
            "validity_rule = {number} asks for more than the {} lighthouses that are listed",
            entries.len()
        )));
    }
    let without_datacenter = entries.iter().find(|entry| entry.datacenter.is_none());
    if settings.leader_scope == LeaderScope::Datacenter
        && let Some(entry) = without_datacenter
    {
        return Err(invalid(format!(
            "leader_scope = datacenter needs the datacenter of each lighthouse: {:?} in lighthouses \
             has no @datacenter",
            entry.render()
        )));
    }
    Ok(())
}

/// Checks that the list of lighthouses agrees with the configuration of this node.
///
/// # Errors
/// `invalid_config` if it does not.
#[doc(hidden)]
pub fn check_own_lighthouse(
    settings: &Settings,
    (name, address): (&str, std::net::SocketAddr),
    flag_is_given: bool,
) -> Result<()> {
    let entries = settings.lighthouse_entries();
    if entries.is_empty() {
        return Ok(());
    }
    let has_address_under_other_name =
        |entry: &&LighthouseEntry| entry.host.parse() == Ok(address) && entry.name != name;
    if let Some(entry) = entries.iter().find(has_address_under_other_name) {
        let listed = &entry.name;
        // A node without a configured name uses its address as name.
        let remedy = if name == address.to_string() {
            format!("but this node has no name: set `name` to {listed}")
        } else {
            format!(
                "but its name is {name:?}: set `name` to {listed}, or write {name}={address} in \
                 lighthouses on every node"
            )
        };
        return Err(invalid(format!(
            "lighthouses has this node's address {address} under the name {listed:?}, {remedy}"
        )));
    }
    let listed = entries.iter().find(|entry| entry.name == name);
    match (listed, settings.is_lighthouse) {
        (None, true) => Err(invalid(format!(
            "is_lighthouse = true, but this node, {name:?}, is not in lighthouses"
        ))),
        (Some(_), false) if flag_is_given => Err(invalid(format!(
            "is_lighthouse = false, but this node, {name:?}, is in lighthouses"
        ))),
        (Some(entry), _) => match entry.datacenter {
            Some(number) if number != settings.datacenter => Err(invalid(format!(
                "datacenter = {}, but lighthouses has this node, {name:?}, in datacenter {number}",
                settings.datacenter
            ))),
            Some(_) | None => Ok(()),
        },
        (None, false) => Ok(()),
    }
}

/// Upper bound for the size of a member record without its tags, including the message around it.
const RECORD_OVERHEAD_BYTES: usize = 200;

/// Converts tags to their text form, `k=v,k=v`.
///
/// # Errors
/// `invalid_config` if the tags are too long, or if the text form cannot represent them.
#[doc(hidden)]
pub fn tags_text(tags: &std::collections::BTreeMap<String, String>) -> Result<String> {
    let text = tags.render();
    if text.len() > TAGS_BYTES {
        return Err(invalid(format!(
            "tags take {} bytes as k=v,k=v and {} is the most",
            text.len(),
            TAGS_BYTES
        )));
    }
    // The text form represents the tags only if parsing it returns them.
    let parsed = Setting::parse(&text, &Accepts::Tags(TAGS_BYTES));
    if parsed.as_ref() != Some(tags) {
        return Err(invalid(format!(
            "tags {}: keys must not be empty, contain = or a comma, or begin or end with \
             white space or quotes; values must not contain a comma",
            shown(&text)
        )));
    }
    Ok(text)
}

/// Checks metadata together with the tags, because they are sent in one record.
///
/// # Errors
/// `payload_too_large`. The message contains the sizes.
#[doc(hidden)]
pub fn check_meta(settings: &Settings, meta: &[u8]) -> Result<()> {
    let (most, length) = (META_BYTES, meta.len());
    let too_large = |text| Err(Error::too_large(text));
    if length > most {
        return too_large(format!("metadata has {length} bytes and {most} is the most"));
    }
    let datagram =
        (settings.max_datagram_bytes as usize).saturating_sub(record_overhead_bytes(settings));
    let room = datagram.min(TAGS_AND_META_BYTES);
    let (tags, sent) = (tags_bytes(settings), meta_bytes(meta));
    if sent > 0 && tags + sent > room {
        return too_large(format!(
            "tags and metadata take {} bytes as they are sent ({tags} and {sent}) and {room} is the \
             most: shorten one of them",
            tags + sent
        ));
    }
    Ok(())
}

pub(super) fn has_keys(settings: &Settings) -> bool {
    !settings.keys.0.is_empty() || settings.keys_file.is_some()
}

fn seal_bytes(settings: &Settings) -> u32 {
    if settings.is_encrypted() { SEAL_BYTES } else { 0 }
}

/// Returns the size of the encoded tags.
fn tags_bytes(settings: &Settings) -> usize {
    settings.tags.iter().map(|(key, value)| key.len() + value.len() + 4).sum()
}

fn record_overhead_bytes(settings: &Settings) -> usize {
    RECORD_OVERHEAD_BYTES + (long_name_bytes(settings) + seal_bytes(settings)) as usize
}

/// Returns by how much the name of this node exceeds the room for names in the constants below. Only
/// nodes with long names have less room for their broadcasts and tags.
fn long_name_bytes(settings: &Settings) -> u32 {
    let length = settings.name.as_ref().map_or(0, String::len);
    length.saturating_sub(SHORT_NAME_BYTES) as u32
}

/// Upper bound for the size of a datagram with one broadcast, without the payload. It includes a name
/// of 64 bytes.
const BROADCAST_OVERHEAD_BYTES: u32 = 160;
/// Maximum overhead of encryption per datagram.
const SEAL_BYTES: u32 = LONG_OVERHEAD_BYTES as u32;

impl Settings {
    /// Checks that something distinguishes this cluster from those of other applications. Call it before using a
    /// name that the application has chosen. `what` is the thing with that name, such as "a lock".
    ///
    /// # Errors
    /// `invalid_config` if nothing does.
    #[doc(hidden)]
    pub fn check_identity(&self, what: &str) -> Result<()> {
        // Without a given name, the only arbiter that starts is the memory of this process.
        let has_decider = self.arbiter.is_some() || !self.lighthouses.is_empty();
        if self.is_given("cluster_name") || has_decider || has_keys(self) {
            return Ok(());
        }
        Err(unnamed(&format!("other applications would share {what} that has the same name")))
    }

    /// Returns whether the store of this machine decides for this node: only processes of the machine can
    /// reach it, and its settings ask for nothing else.
    #[doc(hidden)]
    #[must_use]
    pub fn has_machine_store(&self) -> bool {
        let has_decider =
            self.arbiter.is_some() || !self.lighthouses.is_empty() || self.is_lighthouse;
        self.listen_ip.is_loopback()
            && self.leader_scope == LeaderScope::Global
            && !has_decider
            && !self.fallback
    }

    /// Returns the configured lighthouses, sorted by name.
    #[must_use]
    pub fn lighthouse_entries(&self) -> Vec<LighthouseEntry> {
        // Settings with a malformed list are rejected before they get here.
        LighthouseEntry::parse_all(&self.lighthouses).unwrap_or_default()
    }

    /// Returns the rule for the number of lighthouses that form a quorum.
    #[must_use]
    pub fn rule(&self) -> ValidityRule {
        // Settings with another text are rejected before they get here.
        ValidityRule::parse(&self.validity_rule).unwrap_or(ValidityRule::Majority)
    }

    /// Returns the duration of a leader's lease without renewal.
    #[must_use]
    pub fn leader_lease(&self) -> Duration {
        Duration::from_millis(u64::from(self.leader_lease_millis))
    }

    /// Returns what this node publishes about itself as a candidate.
    #[must_use]
    pub fn candidacy(&self) -> Candidacy {
        let eligible = self.leader_eligible && !self.fallback;
        Candidacy { eligible, priority: self.leader_priority, seeks: false }
    }

    /// Returns the multicast group: the configured one, or the default for the address family of
    /// `listen_ip`.
    #[must_use]
    pub fn multicast_group(&self) -> IpAddr {
        self.multicast_address.unwrap_or(match self.listen_ip {
            IpAddr::V4(_) => IpAddr::V4(Ipv4Addr::new(224, 0, 0, 0)),
            IpAddr::V6(_) => IpAddr::V6(Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1)),
        })
    }

    /// Returns the shortest time between suspicion and death: the configured value, or that of the
    /// profile.
    #[must_use]
    pub fn suspicion_floor(&self) -> Duration {
        Duration::from_millis(self.suspicion_floor_millis.unwrap_or(match self.profile {
            Profile::Fast => 1200,
            Profile::Patient => 3000,
            Profile::OneSecond => 600,
        }))
    }

    /// Returns the time between suspicion and death for a process that is paused while its host
    /// still accepts connections: the configured value, or that of the profile.
    #[must_use]
    pub fn hung_patience(&self) -> Duration {
        Duration::from_millis(self.hung_patience_millis.unwrap_or(match self.profile {
            Profile::Fast | Profile::OneSecond => 10_000,
            Profile::Patient => 15_000,
        }))
    }

    /// Returns the time that a member has to refute its death after enough other members found that
    /// its process has ended.
    #[must_use]
    pub const fn refutation_floor(&self) -> Duration {
        Duration::from_millis(match self.profile {
            Profile::Fast | Profile::OneSecond => 200,
            Profile::Patient => 500,
        })
    }

    /// Returns the round-trip time that is assumed before there are measurements, in milliseconds.
    /// The configured value 0 means the default.
    #[must_use]
    pub const fn frontload_millis(&self) -> u32 {
        match self.ping_history_frontload_millis {
            0 => 200,
            millis => millis,
        }
    }
}

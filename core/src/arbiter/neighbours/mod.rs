//! Detects the processes of this machine that belong to the cluster, but do not use its store.
//!
//! A directory cannot show who uses another one. Names of the kernel can, because all processes that share a loopback
//! interface see them, whatever their user, file system or state. Each node takes its names first, and then looks for
//! those of others. Of two nodes that start concurrently, at least one therefore finds the other.
//!
//! | name | held by |
//! | --- | --- |
//! | `seafoam/HASH/SLOT` | each node, which takes the first vacant slot |
//! | `seafoam/HASH/SLOT/store-ID` | the node in that slot |
//! | `seafoam/HASH/SLOT/key-KEY` | the same, for each of its keys, after the name of its store |
//! | `seafoam/HASH/SLOT/user-USER` | the same, if it has the default `cluster_name` and no key |
//!
//! `HASH` is that of the cluster's name, and `KEY` is derived from the key, or 0 without keys. `SLOT` is decimal, and all
//! other numbers have 16 hexadecimal digits.

pub(super) mod labels;
pub(crate) mod users;

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::time::Duration;

use seafoam_os::{NamedSocket, PeerProcess};
use seafoam_proto::secure::{Key, KeyList};
use seafoam_proto::{hash, limits};

use crate::Settings;
use crate::sync::Mutex;

/// The slots of releases before 0.7.0, which use no store. Each later release rejects a process in one of them.
const OUTDATED_SLOTS: Range<u16> = 0..128;
const SLOTS: Range<u16> = OUTDATED_SLOTS.end..640;
/// Maximum number of present and retired keys. Retired ones count, because a process may have missed the rotation.
const MAX_KEYS: usize = 2 * limits::KEYS;
/// A process that exits, or fails to join, looks like a conflict for a moment. So a node tries several times.
const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(10);
const DEFAULT_CLUSTER: &str = "seafoam";

/// The names by which other processes find this node and its store.
pub(crate) struct Neighbours {
    // Declared before the slot, so that these names never describe its next node.
    scopes: Mutex<Vec<Scope>>,
    slot: Slot,
    names: Names,
}

/// The processes with which a node must share its store.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Audience {
    /// All that have the key with this digest, or no key if it is 0.
    Key(u64),
    /// Those of the user with this digest. A cluster with neither a name nor a key is separate for each user.
    User(u64),
}

/// The name that a node holds for one audience.
struct Scope {
    audience: Audience,
    /// Set once the node has found no other store.
    mark: Option<NamedSocket>,
}

struct Slot {
    number: u16,
    _sockets: [NamedSocket; 2],
}

struct Names {
    cluster: String,
    prefix: String,
    /// Only for [`reject_outdated`](Self::reject_outdated).
    multicast: String,
    store_id: u64,
}

impl Neighbours {
    /// Announces that this node uses the store with this id.
    ///
    /// # Errors
    /// A process of the cluster uses another store or none, or a system call has failed.
    pub(crate) fn join(settings: &Settings, keys: &KeyList, store_id: u64) -> Result<Self, String> {
        let attempt = || {
            let (names, audiences) = (Names::new(settings, store_id), audiences(settings, keys));
            let slot = names.take_slot().map_err(describe)?;
            let scopes = Mutex::new(audiences.into_iter().map(Scope::new).collect());
            let neighbours = Self { scopes, slot, names };
            neighbours.check().map(|()| neighbours)
        };
        for _ in 1..ATTEMPTS {
            if let Ok(neighbours) = attempt() {
                return Ok(neighbours);
            }
            // The pause depends on the process id, so that two nodes that have found each other do not collide again.
            let jitter = PAUSE * (std::process::id() % 8) / 4;
            std::thread::sleep(PAUSE + jitter);
        }
        attempt()
    }

    /// Extends the guarantee to the processes that have one of these keys.
    ///
    /// # Errors
    /// Those of [`check`](Self::check), which then fails too until the cause is gone.
    pub(crate) fn add_keys(&self, keys: &KeyList) -> Result<(), String> {
        let mut scopes = self.scopes.lock();
        for audience in keys.0.iter().map(|key| Audience::Key(digest_of(key))) {
            // The present keys go to the end, so that only retired ones are dropped.
            let known = scopes.iter().position(|scope| scope.audience == audience);
            let scope = known.map_or_else(|| Scope::new(audience), |index| scopes.remove(index));
            scopes.push(scope);
        }
        let excess = scopes.len().saturating_sub(MAX_KEYS);
        scopes.drain(..excess);
        drop(scopes);
        self.check()
    }

    /// Checks that no process with a present or retired key uses another store. Call it before each write to the store.
    /// It makes system calls only for keys that have not passed yet.
    ///
    /// # Errors
    /// Those of [`join`](Self::join). The node must not write until a later check succeeds.
    pub(crate) fn check(&self) -> Result<(), String> {
        let mut scopes = self.scopes.lock();
        scopes
            .iter_mut()
            .try_for_each(|scope| scope.check(&self.names, &self.slot))
            .map_err(describe)
    }
}

/// Returns the sets of processes with which a node with these settings must share its store.
fn audiences(settings: &Settings, keys: &KeyList) -> Vec<Audience> {
    if !keys.0.is_empty() {
        // Members that have only a certificate belong to the cluster too.
        let keyless = settings.has_certificate().then_some(Audience::Key(0));
        return keys.0.iter().map(|key| Audience::Key(digest_of(key))).chain(keyless).collect();
    }
    let user = || Audience::User(users::own_user());
    match (settings.is_given("cluster_name"), settings.cluster_name == DEFAULT_CLUSTER) {
        // Nodes without a given name are members of this cluster too.
        (true, true) => vec![Audience::Key(0), user()],
        (true, false) => vec![Audience::Key(0)],
        (false, _) => vec![user()],
    }
}

/// Returns the number that stands for a key in the names, which all users can see.
fn digest_of(key: &Key) -> u64 {
    u64::from_be_bytes(key.derive("seafoam lock 1").first_chunk().copied().unwrap_or_default())
}

impl Scope {
    const fn new(audience: Audience) -> Self {
        Self { audience, mark: None }
    }

    /// Fails if a process of this audience uses another store, or none.
    fn check(&mut self, names: &Names, slot: &Slot) -> io::Result<()> {
        // One search is enough, because each later node finds this one.
        if self.mark.is_none() {
            let mark = NamedSocket::mark(&names.mark(slot.number, self.audience))?;
            names.reject_other_stores(self.audience)?;
            if let Audience::Key(key) = self.audience {
                names.reject_outdated(key)?;
            }
            self.mark = Some(mark);
        }
        Ok(())
    }
}

impl Names {
    fn new(settings: &Settings, store_id: u64) -> Self {
        let cluster = settings.cluster_name.clone();
        let prefix = format!("seafoam/{:016x}", hash::configuration([cluster.as_str()]));
        let multicast = format!("{} {}", settings.multicast_group(), settings.multicast_port);
        Self { cluster, prefix, multicast, store_id }
    }

    fn slot(&self, slot: u16) -> String {
        format!("{}/{slot}", self.prefix)
    }

    fn store(&self, slot: u16) -> String {
        format!("{}/{slot}/store-{:016x}", self.prefix, self.store_id)
    }

    fn mark(&self, slot: u16, audience: Audience) -> String {
        match audience {
            Audience::Key(key) => format!("{}/{slot}/key-{key:016x}", self.prefix),
            Audience::User(user) => format!("{}/{slot}/user-{user:016x}", self.prefix),
        }
    }

    /// Takes the first vacant slot.
    fn take_slot(&self) -> io::Result<Slot> {
        let slot = first_vacant(SLOTS, |number| {
            let slot = NamedSocket::listen(&self.slot(number))?;
            Ok(Slot { number, _sockets: [NamedSocket::mark(&self.store(number))?, slot] })
        });
        let (count, cluster) = (SLOTS.len(), &self.cluster);
        slot?.ok_or_else(|| {
            conflict(format!(
                "{count} nodes of the cluster {cluster:?} use the store of this machine, which is the limit"
            ))
        })
    }

    /// Fails if a node of this audience has not announced the same store as this one.
    fn reject_other_stores(&self, audience: Audience) -> io::Result<()> {
        let mut rest = SLOTS;
        // A node takes its mark last, so one that is suspended before it has named its store is no obstacle.
        while let Some(slot) = first_occupied(rest.clone(), |slot| self.mark(slot, audience))? {
            rest.start = slot + 1;
            if !NamedSocket::is_listening(&self.store(slot))? {
                return Err(self.other_store(NamedSocket::owner(&self.slot(slot))));
            }
        }
        Ok(())
    }

    /// Fails if a process of a release before 0.7.0 decides without a store. It has a mark if it competes for the lead,
    /// and a keeper's name if it decides claims, tasks or locks. A process that starts later is not detected.
    fn reject_outdated(&self, key: u64) -> io::Result<()> {
        let network = format!("{} loopback true {key}", self.multicast);
        let scope = hash::configuration([self.cluster.as_str(), network.as_str()]);
        let names = OUTDATED_SLOTS.flat_map(|slot| {
            [self.mark(slot, Audience::Key(key)), format!("seafoam/keeper-{scope:016x}/{slot}")]
        });
        if NamedSocket::first_taken(names)?.is_none() {
            return Ok(());
        }
        Err(conflict(format!(
            "a process of this machine runs the cluster {:?} with a version before 0.7.0, which does not use the \
             store of this machine, so both could lead, or get the same job, lock, task or claim: upgrade all \
             processes to 0.7.0 first. If the two are unrelated, give them different values of cluster_name",
            self.cluster
        )))
    }

    fn other_store(&self, process: Option<PeerProcess>) -> io::Error {
        let cause = match process.and_then(|process| process.other_user) {
            Some(user) => format!("It runs as user {user}"),
            None => "It has another user, container or directory, or its directory was deleted since it started"
                .to_owned(),
        };
        conflict(format!(
            "{} of this machine uses another store for the cluster {:?}, so both could lead, or get the same \
             job, lock, task or claim. {cause}. Run all processes of the cluster as one user and with the same \
             directory as arbiter or store_dir, or stop that process. If the two are unrelated, give them different \
             values of cluster_name",
            name_of(process),
            self.cluster
        ))
    }
}

/// Returns the result of `take` for the first slot whose names are free.
fn first_vacant<T>(
    slots: Range<u16>,
    take: impl Fn(u16) -> io::Result<T>,
) -> io::Result<Option<T>> {
    slots.map(take).find_map(|result| unless_taken(result).transpose()).transpose()
}

/// Returns the first slot whose `name` some process holds.
fn first_occupied(slots: Range<u16>, name: impl Fn(u16) -> String) -> io::Result<Option<u16>> {
    let position = NamedSocket::first_taken(slots.clone().map(name))?;
    Ok(position.map(|position| slots.start + position as u16))
}

fn unless_taken<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(None),
        result => result.map(Some),
    }
}

pub(super) fn name_of(process: Option<PeerProcess>) -> String {
    let id = process.and_then(|process| process.id);
    id.map_or_else(|| "a process".to_owned(), |id| format!("process {id}"))
}

/// Returns an error whose text needs no context.
fn conflict(text: String) -> io::Error {
    io::Error::new(ErrorKind::ResourceBusy, text)
}

#[expect(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
pub(super) fn describe(error: io::Error) -> String {
    if error.kind() == ErrorKind::ResourceBusy {
        return error.to_string();
    }
    format!("cannot check that all processes of the cluster use the same store: {error}")
}

#[cfg(test)]
mod tests;

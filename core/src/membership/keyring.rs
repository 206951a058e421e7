//! [`Keyring`], the encryption keys of a running cluster.

use std::time::Duration;

use seafoam_proto::secure::{Key, KeyId, KeyList};
use seafoam_proto::{Engine, Goal};

use crate::cluster::Cluster;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;
use crate::{Error, ErrorCode, KeyInfo, MemberKeys, Result};

/// Creates an encryption key: 32 random bytes in base64.
///
/// Give the same key to all nodes, either in the setting `keys` or in the file that `keys_file`
/// names.
///
/// # Errors
/// `internal` if the system provides no random bytes.
pub fn generate_key() -> Result<String> {
    crate::runtime::generate_key()
}

/// The encryption keys of one node, as [`Cluster::keyring`] returns them. Can be used from any
/// thread.
///
/// Members never send keys to each other, but `POST /keys` of the admin endpoint is plain HTTP. To replace the key of a cluster:
///
/// 1. [`install`](Self::install) the new key on every node.
/// 2. Call [`rotate`](Self::rotate) on one node.
/// 3. [`retire`](Self::retire) the old key on every node.
#[derive(Clone, Debug)]
pub struct Keyring {
    cluster: Cluster,
}

/// **Encryption keys**
///
/// ```
/// # use std::time::Duration;
/// # use seafoam::{Cluster, Config};
/// # fn main() -> Result<(), seafoam::Error> {
/// # let config = Config::new().listen_port(0_u16).multicast_enabled(false);
/// let cluster = Cluster::start(config.keys(seafoam::generate_key()?)).wait()?;
/// let keyring = cluster.keyring();
/// let old = keyring.list()?[0].id.clone();
///
/// let new = keyring.install(&seafoam::generate_key()?)?; // on every node
/// keyring.rotate(&new, Duration::from_secs(5)).wait()?; // on one node
/// keyring.retire(&old)?; // on every node
/// # assert_eq!(keyring.list()?.len(), 1);
/// # cluster.close().wait()
/// # }
/// ```
impl Cluster {
    /// Returns the keys that encrypt the traffic of this cluster.
    #[must_use]
    pub fn keyring(&self) -> Keyring {
        Keyring { cluster: self.clone() }
    }
}

impl Keyring {
    /// Returns the keys of this node, of which the first one encrypts.
    ///
    /// The list is empty if the cluster is not encrypted.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn list(&self) -> Result<Vec<KeyInfo>> {
        self.cluster.shared.with_engine(|engine, _| Ok(engine.keys()))
    }

    /// Adds a key for decryption, 32 bytes in base64, and returns its id.
    ///
    /// The node does not encrypt with the key until [`use_key`](Self::use_key) or
    /// [`rotate`](Self::rotate) is called. Installing a key again is not an error.
    ///
    /// # Errors
    /// `bad_key` if the key is malformed, another key has the same id, the keyring is full, or the
    /// cluster was started without keys; `closed`, `forked`. On failure, the keyring is unchanged.
    pub fn install(&self, key: &str) -> Result<String> {
        let key = Key::parse(key)?;
        let id = key.id();
        self.change(|engine| engine.install_key(key))?;
        Ok(id.to_string())
    }

    /// Makes this node, and no other, encrypt with an installed key.
    ///
    /// # Errors
    /// `bad_key` if no installed key has this id; `closed`, `forked`.
    pub fn use_key(&self, key_id: &str) -> Result<()> {
        let id = KeyId::parse(key_id)?;
        self.change(|engine| engine.use_key(id))
    }

    /// Removes an installed key from this node only.
    ///
    /// Afterwards, the node drops packets that are encrypted with the removed key. This call does
    /// not check which keys the other members use, so first confirm with [`report`](Self::report)
    /// that none of them still encrypts with the key.
    ///
    /// # Errors
    /// `bad_key` if no installed key has this id, or if the node currently encrypts with that key;
    /// `closed`, `forked`.
    pub fn retire(&self, key_id: &str) -> Result<()> {
        let id = KeyId::parse(key_id)?;
        self.change(|engine| engine.retire_key(id))
    }

    /// Replaces all keys with those in `keys_file`, and returns them.
    ///
    /// # Errors
    /// `invalid_config` if `keys_file` is not set or cannot be read; `bad_key` for a malformed key;
    /// `key_required` if the file has no key; `closed`, `forked`. On failure, the keyring is
    /// unchanged.
    pub fn reload(&self) -> Result<Vec<KeyInfo>> {
        let Some(path) = self.cluster.settings()?.keys_file else {
            return Err(Error::invalid("keys_file is not set: there is no file to read again"));
        };
        let keys: KeyList = crate::runtime::read_keys(&path)?;
        self.change(|engine| engine.replace_keys(&keys))?;
        self.list()
    }

    /// Asks every member which keys it has.
    ///
    /// The result also lists the members that did not respond in time.
    ///
    /// # Errors
    /// `busy` if too many such calls are waiting; `closed`, `forked`.
    pub fn report(&self, timeout: Duration) -> Pending<Vec<MemberKeys>> {
        self.survey(Ok(Goal::Report), timeout)
    }

    /// Makes the whole cluster encrypt with an installed key.
    ///
    /// The call waits until every healthy member has the key, tells all members to use it, and
    /// returns their responses. Nothing changes as long as a healthy member lacks the key. It is
    /// safe to retry the call at any time.
    ///
    /// # Errors
    /// `timeout` if a healthy member lacks the key or did not respond (the error message names that
    /// member); `bad_key` if the key is not installed on this node; `busy` if too many such calls
    /// are waiting; `closed`, `forked`.
    pub fn rotate(&self, key_id: &str, timeout: Duration) -> Pending<Vec<MemberKeys>> {
        let id =
            self.cluster.shared.check_peers("a key rotation").and_then(|()| KeyId::parse(key_id));
        self.survey(id.map(Goal::Rotate), timeout)
    }

    /// Asks the members whether a key can be retired without cutting one of them off. Succeeds
    /// without asking for a key that [`retire`](Self::retire) rejects anyway.
    ///
    /// # Errors
    /// `conflict` if a member encrypts with the key; `timeout` if a healthy member did not respond.
    pub(crate) async fn check_unused(&self, key_id: &str, timeout: Duration) -> Result<()> {
        let id = KeyId::parse(key_id)?.to_string();
        if !self.list()?.iter().any(|key| key.id == id && !key.seals) {
            return Ok(());
        }
        let members = self.report(timeout).await?;
        let reject = |code, matches: &dyn Fn(&MemberKeys) -> bool, what: &str| {
            let mut found = members.iter().filter(|member| matches(member));
            let Some(MemberKeys { name, .. }) = found.next() else { return Ok(()) };
            let others = match found.count() {
                0 => String::new(),
                count => format!(" (and {count} more)"),
            };
            let text = format!("key {id} was not retired: {name}{others} {what}, or use force");
            Err(Error::new(code, text))
        };
        let what = "still encrypts with it and would be cut off; rotate to the new key again";
        reject(ErrorCode::Conflict, &|member| member.keys.first() == Some(&id), what)?;
        let what = "did not respond and may still encrypt with it; try again";
        reject(ErrorCode::Timeout, &|member| !member.answered, what)
    }

    /// Names both keys if a member encrypts with another key than this node.
    pub(crate) fn mismatch(&self, member: &str) -> Result<Option<String>> {
        self.cluster.shared.with_engine(|engine, now| Ok(engine.key_mismatch(now, member)))
    }

    /// Sends a report or a rotation to all members. `closed` and `forked` take precedence over an
    /// error in `goal`.
    fn survey(&self, goal: Result<Goal>, timeout: Duration) -> Pending<Vec<MemberKeys>> {
        let shared = &self.cluster.shared;
        let goal = match shared.check().and(goal) {
            Ok(goal) => goal,
            Err(error) => return Pending::ready(Err(error)),
        };
        shared
            .call(Call::Keys, |engine, now, ticket| engine.survey_keys(now, ticket, goal, timeout))
    }

    fn change(&self, change: impl FnOnce(&mut Engine) -> Result<()>) -> Result<()> {
        self.cluster.shared.with_engine(|engine, _| change(engine))
    }
}

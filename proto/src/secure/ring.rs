//! The keys of one node: the first encrypts, and all of them decrypt.

use super::key::{Key, KeyId, KeyList, bad_key};
use crate::api::error::{Error, Result};
use crate::limits;

/// The keys of one node. The first key encrypts, and all of them decrypt. Empty in an unencrypted
/// cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyRing {
    keys: Vec<Key>,
}

impl KeyRing {
    /// Creates an empty key ring.
    #[must_use]
    pub const fn none() -> Self {
        Self { keys: Vec::new() }
    }

    /// Creates a key ring with these keys.
    #[must_use]
    pub fn new(list: &KeyList) -> Self {
        Self { keys: list.0.clone() }
    }

    /// Returns true if there is no key, which means that the cluster is unencrypted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Returns the key that encrypts.
    #[must_use]
    pub fn first(&self) -> Option<&Key> {
        self.keys.first()
    }

    /// Returns the key with this id.
    #[must_use]
    pub fn get(&self, id: KeyId) -> Option<&Key> {
        self.keys.iter().find(|key| key.id() == id)
    }

    /// Returns the ids of all keys. The first one is that of the key that encrypts.
    #[must_use]
    pub fn ids(&self) -> Vec<KeyId> {
        self.keys.iter().map(Key::id).collect()
    }

    /// Returns the keys as a list.
    #[must_use]
    pub fn list(&self) -> KeyList {
        KeyList(self.keys.clone())
    }

    /// Adds a key that decrypts. Does nothing if the same key is installed already.
    ///
    /// # Errors
    /// `bad_key` if another key has the same id, if the key ring is full, or if the cluster is
    /// unencrypted: encryption cannot be enabled while members are running.
    pub fn install(&mut self, key: Key) -> Result<()> {
        if self.is_empty() {
            return Err(unencrypted_cluster());
        }
        match self.get(key.id()) {
            Some(present) if *present == key => return Ok(()),
            Some(_) => {
                return Err(bad_key(format!(
                    "another key already has the id {}: create a new key",
                    key.id()
                )));
            }
            None => {}
        }
        if self.keys.len() >= limits::KEYS {
            return Err(bad_key(format!(
                "the key ring has {} keys, which is the limit: retire one first",
                limits::KEYS
            )));
        }
        self.keys.push(key);
        Ok(())
    }

    /// Selects the key that encrypts.
    ///
    /// # Errors
    /// `bad_key` if the key is not installed.
    pub fn use_key(&mut self, id: KeyId) -> Result<()> {
        let place = self.place(id)?;
        let key = self.keys.remove(place);
        self.keys.insert(0, key);
        Ok(())
    }

    /// Removes a key.
    ///
    /// # Errors
    /// `bad_key` if the key is not installed, or is the one that encrypts.
    pub fn retire(&mut self, id: KeyId) -> Result<()> {
        let place = self.place(id)?;
        if place == 0 {
            return Err(bad_key(format!("key {id} encrypts the traffic: use another key first")));
        }
        self.keys.remove(place);
        Ok(())
    }

    fn place(&self, id: KeyId) -> Result<usize> {
        self.keys.iter().position(|key| key.id() == id).ok_or_else(|| {
            let ids: Vec<_> = self.keys.iter().map(|key| key.id().to_string()).collect();
            bad_key(format!("key {id} is not installed; installed keys: {}", ids.join(", ")))
        })
    }
}

/// The error of a keyring call in an unencrypted cluster.
pub(crate) fn unencrypted_cluster() -> Error {
    bad_key(
        "this cluster is unencrypted, or has only certificates: to use keys, start every node with them",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secure::entropy::Seeded;

    fn key(seed: u64) -> Key {
        Key::generate(&mut Seeded::new(seed)).expect("a seeded source always has bytes")
    }

    #[test]
    fn the_first_key_encrypts_and_cannot_be_retired() {
        let mut ring = KeyRing::new(&KeyList(vec![key(1)]));
        assert_eq!(ring.install(key(2)), Ok(()));
        assert_eq!(ring.install(key(2)), Ok(()), "the same key again");
        assert_eq!(ring.first(), Some(&key(1)));
        assert!(ring.retire(key(1).id()).is_err());
        assert_eq!(ring.use_key(key(2).id()), Ok(()));
        assert_eq!(ring.ids(), [key(2).id(), key(1).id()]);
        assert_eq!(ring.retire(key(1).id()), Ok(()));
        assert!(ring.use_key(key(1).id()).is_err());
    }

    #[test]
    fn install_rejects_a_duplicate_id_a_full_ring_and_an_unencrypted_cluster() {
        let mut ring = KeyRing::new(&KeyList(vec![key(1)]));
        // Create keys until one has the id of the first.
        let twin = (2..1_000_000).map(key).find(|other| other.id() == key(1).id());
        let error = ring.install(twin.expect("one key in 65 536")).expect_err("a duplicate id");
        assert!(error.message().contains("another key already has the id"), "{error}");
        for seed in 2..=limits::KEYS as u64 {
            assert_eq!(ring.install(key(seed)), Ok(()));
        }
        assert!(ring.install(key(99)).is_err());
        assert!(KeyRing::default().install(key(1)).is_err());
    }
}

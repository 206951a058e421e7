//! Keys, and the greetings of TCP streams.

use std::net::SocketAddr;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::keys::KeyInfo;
use crate::engine::Engine;
use crate::membership::key_rotation::Goal;
use crate::secure::{
    Greeting, Key, KeyId, KeyList, KeyRing, StreamError, StreamOpener, StreamSealer,
};
use crate::time::Time;

impl Engine {
    /// Returns true if this cluster is encrypted. Every TCP stream then begins with two greetings.
    #[must_use]
    pub fn is_sealed(&self) -> bool {
        self.membership.channel.is_some()
    }

    /// Creates the greeting of a stream that this node opens. Returns `None` in an unencrypted
    /// cluster, or if no random bytes are available.
    pub fn greet(&mut self) -> Option<Greeting> {
        self.membership.channel.as_mut()?.greet(None)
    }

    /// Handles the greeting that responds to that of this node. Returns the means to encrypt the
    /// request and to decrypt the response.
    ///
    /// # Errors
    /// The reason to close the stream; it was counted.
    pub fn greeted(
        &mut self,
        now: Time,
        from: SocketAddr,
        own: &Greeting,
        theirs: &Greeting,
    ) -> Result<(StreamSealer, StreamOpener), StreamError> {
        self.membership.greeted(now, from, own, theirs)
    }

    /// Handles the greeting of a peer that opened a stream. Returns the greeting that responds to it,
    /// and the means to encrypt the response and to decrypt the request.
    ///
    /// # Errors
    /// The reason to close the stream without a response; it was counted.
    pub fn called(
        &mut self,
        now: Time,
        from: SocketAddr,
        theirs: &Greeting,
    ) -> Result<(Greeting, StreamSealer, StreamOpener), StreamError> {
        self.membership.called(now, from, theirs)
    }

    /// Returns true if the key that a greeting names is still installed.
    #[must_use]
    pub fn has_key_of(&self, greeting: &Greeting) -> bool {
        self.membership.has_key_of(greeting)
    }

    /// Counts a stream that was rejected, and logs the reason once a minute. Returns the reason.
    pub fn refuse_stream(
        &mut self,
        now: Time,
        from: SocketAddr,
        error: StreamError,
    ) -> StreamError {
        self.membership.refuse_stream(now, from, error)
    }

    /// Returns the keys of this node. There are none in an unencrypted cluster.
    #[must_use]
    pub fn ring(&self) -> &KeyRing {
        self.membership.ring()
    }

    /// Describes the keys of this node. The first one encrypts.
    #[must_use]
    pub fn keys(&self) -> Vec<KeyInfo> {
        self.membership.keys()
    }

    /// Names both keys if a member encrypts with another key than this node.
    pub fn key_mismatch(&self, now: Time, name: &str) -> Option<String> {
        self.membership.key_mismatch(now, name)
    }

    /// Adds a key that decrypts.
    ///
    /// # Errors
    /// `bad_key`, as [`KeyRing::install`] describes.
    pub fn install_key(&mut self, key: Key) -> Result<()> {
        self.with_layers(|membership, layers| membership.install_key(layers, key))
    }

    /// Selects the key that encrypts.
    ///
    /// # Errors
    /// `bad_key` if the key is not installed.
    pub fn use_key(&mut self, id: KeyId) -> Result<()> {
        self.with_layers(|membership, layers| membership.use_key(layers, id))
    }

    /// Removes a key.
    ///
    /// # Errors
    /// `bad_key` if the key is not installed, or is the one that encrypts.
    pub fn retire_key(&mut self, id: KeyId) -> Result<()> {
        self.with_layers(|membership, layers| membership.retire_key(layers, id))
    }

    /// Replaces all keys with those of a key file that has changed.
    ///
    /// # Errors
    /// `bad_key` if the list is empty or this cluster is unencrypted; nothing was changed.
    pub fn replace_keys(&mut self, keys: &KeyList) -> Result<()> {
        self.with_layers(|membership, layers| membership.replace_keys(layers, keys))
    }

    /// Asks all members for their keys, to list them or to rotate to another key.
    /// [`Notice::Keys`](crate::Notice::Keys) with this `ticket` reports the outcome within
    /// `timeout`.
    ///
    /// # Errors
    /// `bad_key` if this node does not have the key to rotate to; `busy` if too many such calls
    /// wait for members.
    pub fn survey_keys(
        &mut self,
        now: Time,
        ticket: u64,
        goal: Goal,
        timeout: Duration,
    ) -> Result<()> {
        self.with_layers(|membership, layers| {
            membership.survey_keys(layers, now, ticket, goal, timeout)
        })
    }
}

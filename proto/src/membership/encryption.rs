//! The keys of this node, and the greetings of TCP streams.

use std::net::SocketAddr;

use super::Membership;
use super::layers::Layers;
use crate::api::config::Settings;
use crate::api::error::{Error, ErrorCode, Result};
use crate::api::keys::KeyInfo;
use crate::limits;
use crate::secure::{
    DropReason, Greeting, Key, KeyId, KeyList, KeyRing, SecureChannel, StreamError, StreamKeys,
    StreamOpener, StreamSealer, unencrypted_cluster,
};
use crate::time::Time;

impl Membership {
    /// Derives the keys of a stream that this node has opened, from the greeting of the peer.
    pub(crate) fn greeted(
        &mut self,
        now: Time,
        from: SocketAddr,
        own: &Greeting,
        theirs: &Greeting,
    ) -> Result<(StreamSealer, StreamOpener), StreamError> {
        let keys = theirs.check(self.ring(), self.ctx.cluster_tag).and_then(|key| {
            let keys = StreamKeys::new(key, &self.ctx.settings.cluster_name, own, theirs);
            keys.ok_or(StreamError::WrongKey)
        });
        let keys = keys.map_err(|error| self.refuse_stream(now, from, error))?;
        Ok(keys.client())
    }

    /// Derives the keys of a stream that a peer has opened. Also returns this node's greeting,
    /// which names the peer's key.
    pub(crate) fn called(
        &mut self,
        now: Time,
        from: SocketAddr,
        theirs: &Greeting,
    ) -> Result<(Greeting, StreamSealer, StreamOpener), StreamError> {
        let key = theirs.check(self.ring(), self.ctx.cluster_tag).cloned();
        let keys = key.and_then(|key| {
            let own = self.channel.as_mut().and_then(|channel| channel.greet(Some(key.id())));
            let own = own.ok_or(StreamError::WrongKey)?;
            let keys = StreamKeys::new(&key, &self.ctx.settings.cluster_name, theirs, &own);
            Ok((own, keys.ok_or(StreamError::WrongKey)?))
        });
        let (own, keys) = keys.map_err(|error| self.refuse_stream(now, from, error))?;
        let (sealer, opener) = keys.server();
        Ok((own, sealer, opener))
    }

    /// Returns true if the key that a greeting names is still installed.
    pub(crate) fn has_key_of(&self, greeting: &Greeting) -> bool {
        greeting.check(self.ring(), self.ctx.cluster_tag).is_ok()
    }

    /// Counts a stream that was rejected, and logs the reason once a minute.
    pub(crate) fn refuse_stream(
        &mut self,
        now: Time,
        from: SocketAddr,
        error: StreamError,
    ) -> StreamError {
        let reason = match error {
            // A stream that does not begin with a greeting is most likely unencrypted.
            StreamError::BadVersion => DropReason::Unencrypted,
            StreamError::ForeignCluster => DropReason::ForeignCluster,
            StreamError::WrongKey => DropReason::WrongKey,
            StreamError::Forged => DropReason::Forged,
            StreamError::Oversized => DropReason::Malformed,
        };
        if let Some(channel) = &mut self.channel {
            channel.set_time(now);
            channel.drop_packet(reason, from);
        }
        error
    }

    /// Returns the keys of this node.
    pub(crate) fn ring(&self) -> &KeyRing {
        ring_of(self.channel.as_deref())
    }

    /// Returns whether only holders of a key or a certificate can reach this node.
    pub(super) const fn is_authenticated(&self) -> bool {
        self.channel.is_some() || self.ctx.settings.has_certificate()
    }

    /// Returns the ids of the keys and the authorities. Two nodes with an id in common belong to one cluster.
    pub(crate) fn credential_ids(&self) -> Vec<u16> {
        let authorities = &self.ctx.identities.authorities;
        // A record has a limited number of ids, and members without a key must find one of theirs.
        let most_keys = limits::KEYS - authorities.len().min(limits::KEYS / 2);
        let keys = self.ring().ids().into_iter().take(most_keys).map(|id| id.0);
        keys.chain(authorities.iter().copied()).take(limits::KEYS).collect()
    }

    /// Describes the keys of this node.
    pub(crate) fn keys(&self) -> Vec<KeyInfo> {
        let ids = self.ring().ids().into_iter().enumerate();
        ids.map(|(place, id)| KeyInfo { id: id.to_string(), seals: place == 0 }).collect()
    }

    /// Names both keys if a member encrypts with another key than this node. That is normal during a
    /// rotation, but explains the silence of a member whose process runs.
    pub(crate) fn key_mismatch(&self, now: Time, name: &str) -> Option<String> {
        let member = self.ctx.members.with_name(name)?;
        let theirs = self.channel.as_ref()?.other_key(now, member.address())?;
        let own = self.ring().first()?.id();
        Some(if self.ring().get(theirs).is_some() {
            format!(
                "{name} encrypts with key {theirs}, and may lack key {own}, which this node uses"
            )
        } else {
            format!(
                "{name} encrypts with key {theirs}, which this node lacks; this node uses {own}"
            )
        })
    }

    /// Adds a key that decrypts.
    pub(crate) fn install_key(&mut self, layers: &mut impl Layers, key: Key) -> Result<()> {
        self.change_ring(layers, |ring| ring.install(key))
    }

    /// Selects the key that encrypts.
    pub(crate) fn use_key(&mut self, layers: &mut impl Layers, id: KeyId) -> Result<()> {
        self.change_ring(layers, |ring| ring.use_key(id))
    }

    /// Removes a key.
    pub(crate) fn retire_key(&mut self, layers: &mut impl Layers, id: KeyId) -> Result<()> {
        self.change_ring(layers, |ring| ring.retire(id))
    }

    /// Replaces all keys with those of a key file that has changed.
    pub(crate) fn replace_keys(&mut self, layers: &mut impl Layers, keys: &KeyList) -> Result<()> {
        if keys.0.is_empty() {
            return Err(Error::new(
                ErrorCode::BadKey,
                "an encrypted cluster needs at least one key",
            ));
        }
        self.change_ring(layers, |ring| {
            *ring = KeyRing::new(keys);
            Ok(())
        })
    }

    fn change_ring(
        &mut self,
        layers: &mut impl Layers,
        change: impl FnOnce(&mut KeyRing) -> Result<()>,
    ) -> Result<()> {
        let ring = self.channel.as_mut().ok_or_else(unencrypted_cluster)?.ring_mut();
        change(ring)?;
        self.ctx.settings.keys = ring.list();
        layers.on_keys_changed(&mut self.ctx);
        Ok(())
    }
}

/// Returns the keys of a channel. There are none in an unencrypted cluster.
pub(crate) fn ring_of(channel: Option<&SecureChannel>) -> &KeyRing {
    static NONE: KeyRing = KeyRing::none();
    channel.map_or(&NONE, SecureChannel::ring)
}

/// Returns the settings of the engine. With encryption, `max_datagram_bytes` is reduced by its
/// overhead. That includes certificates, because members that still have a key pass this node's records on.
pub(crate) fn with_room(settings: &Settings, is_encrypted: bool) -> Settings {
    let mut settings = settings.clone();
    if is_encrypted || settings.has_certificate() {
        let overhead = SecureChannel::OVERHEAD_BYTES as u32; // below 100
        settings.max_datagram_bytes = settings.max_datagram_bytes.saturating_sub(overhead);
    }
    settings
}

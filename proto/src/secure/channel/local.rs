//! Encryption of packets for another process of this host, on a connection that cannot be recorded.

use super::SecureChannel;
use crate::secure::entropy::draw;
use crate::secure::packet::{Nonce, key_id, open_long, seal_long};

impl SecureChannel {
    /// Encrypts a packet for the instance `to` at `place`. Returns `None` if no random bytes are
    /// available.
    pub(crate) fn seal_local(&mut self, place: &str, to: u64, packet: &[u8]) -> Option<Vec<u8>> {
        let mut random = || draw(&mut *self.entropy);
        let (session, counter) = (u64::from_le_bytes(random()?), u64::from_le_bytes(random()?));
        let nonce = Nonce { session, counter, fresh: random()? };
        let (name, mut sealed) = (self.local_name(place), Vec::new());
        let cluster = (self.cluster_tag, name.as_str());
        seal_long(self.ring.first()?, cluster, &nonce, to, None, packet, &mut sealed)
            .then_some(sealed)
    }

    /// Decrypts a packet of [`seal_local`](Self::seal_local). Returns `None` unless a holder of a key
    /// encrypted it for the instance `me` at `place`.
    pub(crate) fn open_local(&self, place: &str, me: u64, sealed: &[u8]) -> Option<Vec<u8>> {
        let (name, mut plain) = (self.local_name(place), Vec::new());
        let key = self.ring.get(key_id(sealed)?)?;
        let long = open_long(key, (self.cluster_tag, &name), sealed, &mut plain)?;
        (long.to == me).then(|| long.body.to_vec())
    }

    /// Returns the text that replaces the cluster's name in the associated data.
    fn local_name(&self, place: &str) -> String {
        format!("{}\0{place}", self.cluster_name)
    }
}

//! The record of a member's groups, which it sends if they do not fit into its tag.
//!
//! The request is a REPORT_ASK whose payload is the byte 4. The payload of the REPORT_TELL has the version
//! u32 of the sender's tags, and then these fields for each group, in the order of the names:
//!
//! | field | type | meaning |
//! | --- | --- | --- |
//! | name | varint length, text | |
//! | flags | u8 | bit 0: shares state; 1: still lacks it; 2: has begun to work, or hangs if the weight is 0; 3: works exclusively; 4: only sends; 5: has a list; 6: has an origin instead; 7: is finishing its requests |
//! | weight | u8 | 0 to 100 |
//! | list | u32 | the digest of its keys, the origin of its state, or 0. Without a digest, the high byte is 0, or 1 plus the weight of a member that shares no keys |

use std::sync::Arc;

use super::DecodeError;
use super::fields::{Reader, Sink};
use crate::limits;
use crate::support::sorted::SortedMap;

pub(crate) const ROLES_REQUEST: u8 = 4;

/// The roles of one member, by the names of its groups.
pub(crate) type Roles = SortedMap<Arc<str>, Role>;

/// Whether a member has the state that the group shares.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum SharedState {
    /// The member does not take part.
    #[default]
    None,
    /// The member is a newcomer and has not merged the state of another member yet.
    Missing,
    /// The member can give its state to others.
    Present,
}

/// The role of a member in one group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Role {
    pub(crate) state: SharedState,
    /// Identifies where its state began.
    pub(crate) origin: Option<u16>,
    /// The share of the work that the member takes, relative to others; 0 = none.
    pub(crate) weight: u8,
    /// The weight for `owner` of a member that shares no keys at the moment, unless it is 1.
    pub(crate) reader_weight: Option<u8>,
    /// Whether the member has begun to work. Without a weight, it [hangs](Self::hangs).
    pub(crate) has_begun: bool,
    /// Whether the member takes part in exclusive work.
    pub(crate) is_exclusive: bool,
    /// Digest of its list of keys, of 24 bits.
    pub(crate) list: Option<u32>,
    /// Whether the member's application reads nothing.
    pub(crate) only_sends: bool,
    /// Whether the member leaves when its open requests have ended, and takes no new ones.
    pub(crate) is_finishing: bool,
}

impl Role {
    /// Returns whether the division of the work can depend on the difference between two roles.
    pub(crate) fn differs_in_work(self, other: Self) -> bool {
        // Compares all fields except these three, which do not affect the work.
        Self { state: other.state, origin: other.origin, only_sends: other.only_sends, ..self }
            != other
    }

    /// Returns whether the member exchanges its state with others.
    pub(crate) fn shares_state(self) -> bool {
        self.state != SharedState::None
    }

    /// Returns whether the member takes part in the work, in either way.
    pub(crate) const fn shares_keys(self) -> bool {
        self.weight > 0 || self.is_exclusive
    }

    /// Returns whether the member must give up its keys because its application does not read.
    pub(crate) const fn hangs(self) -> bool {
        self.weight == 0 && self.has_begun
    }

    /// Returns whether the member works on keys.
    pub(crate) fn works(self) -> bool {
        self.weight > 0 && self.has_begun
    }
}

/// Returns whether a character can be part of a group's name.
pub(crate) fn is_allowed(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "._:/@-".contains(letter)
}

pub(crate) fn is_valid_group_name(name: &str) -> bool {
    (1..=limits::GROUP_NAME_BYTES).contains(&name.len()) && name.chars().all(is_allowed)
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct RoleRecord {
    /// The version of the tags with which the member has published these roles.
    pub(crate) version: u32,
    pub(crate) roles: Arc<Roles>,
}

impl RoleRecord {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = self.version.to_le_bytes().to_vec();
        for (name, role) in self.roles.iter() {
            let &Role { state, origin, weight, has_begun, is_exclusive, list, only_sends, .. } =
                role;
            let lacks_state = state == SharedState::Missing;
            let flags = [
                role.shares_state(),
                lacks_state,
                has_begun,
                is_exclusive,
                only_sends,
                list.is_some(),
                list.is_none() && origin.is_some(),
                role.is_finishing,
            ];
            out.put_prefixed(name.as_bytes());
            out.put_flags(&flags);
            out.put(&[weight]);
            let reader_weight = role.reader_weight.map_or(0, |weight| u32::from(weight) + 1);
            out.put_u32(list.unwrap_or((reader_weight << 24) | origin.map_or(0, u32::from)));
        }
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (mut reader, mut roles) = (Reader::new(bytes), Roles::new());
        let version = reader.u32()?;
        while !reader.rest().is_empty() {
            let name =
                str::from_utf8(reader.prefixed()?).ok().filter(|name| is_valid_group_name(name));
            // Names must ascend, which also excludes duplicates.
            let is_next = |name: &&str| roles.keys().next_back().is_none_or(|last| **last < **name);
            let name = name.filter(is_next).ok_or(DecodeError::BadField("group"))?;
            let [
                shares_state,
                lacks_state,
                has_begun,
                is_exclusive,
                only_sends,
                has_list,
                has_origin,
                is_finishing,
            ] = reader.flags()?;
            let (weight, list) = (reader.u8()?, reader.u32()?);
            let reader_weight = ((list >> 24) as u8).checked_sub(1).filter(|_| !has_list);
            if weight.max(reader_weight.unwrap_or(0)) > limits::GROUP_WEIGHT
                || roles.len() >= limits::GROUPS
            {
                return Err(DecodeError::BadField("roles"));
            }
            let state = match (shares_state, lacks_state) {
                (false, _) => SharedState::None,
                (true, true) => SharedState::Missing,
                (true, false) => SharedState::Present,
            };
            let origin = has_origin.then_some(list as u16);
            let list = has_list.then_some(list);
            roles.insert(
                name.into(),
                Role {
                    state,
                    origin,
                    weight,
                    reader_weight,
                    has_begun,
                    is_exclusive,
                    list,
                    only_sends,
                    is_finishing,
                },
            );
        }
        Ok(Self { version, roles: Arc::new(roles) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(count: usize) -> RoleRecord {
        let role = |number: usize| Role {
            state: [SharedState::None, SharedState::Missing, SharedState::Present][number % 3],
            origin: (number % 16 == 2).then_some(number as u16),
            weight: (number % 101) as u8,
            reader_weight: (number & 8 == 0 && number % 5 == 2).then_some((number % 101) as u8),
            has_begun: number & 1 != 0,
            is_exclusive: number & 2 != 0,
            only_sends: number & 4 != 0,
            is_finishing: number & 16 != 0,
            list: (number & 8 != 0).then_some(number as u32 - number as u32 % 16),
        };
        let roles = (0..count).map(|number| (format!("group-{number}").into(), role(number)));
        RoleRecord { version: 7, roles: Arc::new(roles.collect()) }
    }

    #[test]
    fn a_record_is_read_as_it_was_written_up_to_the_limit() {
        let bytes = record(limits::GROUPS).encode();
        assert_eq!(RoleRecord::decode(&bytes), Ok(record(limits::GROUPS)));
        assert_eq!(RoleRecord::decode(&bytes[..bytes.len() - 1]), Err(DecodeError::Truncated));
        assert!(RoleRecord::decode(&record(limits::GROUPS + 1).encode()).is_err());
        assert_eq!(record(1).encode(), b"\x07\0\0\0\x07group-0\0\0\0\0\0\0");
    }
}

//! Encoding and decoding of the basic fields: integers, varints, addresses, identities.

use super::{DecodeError, Identity, is_valid_name};
use std::fmt::{self, Write};
use std::net::{IpAddr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::sync::Arc;
use std::time::Duration;

/// Address flag: IPv6, 16 bytes instead of 4.
pub(super) const IPV6: u8 = 1;
/// Name flag: the name is the text of the address and is omitted.
pub(super) const NAME_IS_ADDRESS: u8 = 2;

/// Longest LEB128 form of a u64, with 7 bits in each byte.
const MAX_VARINT_BYTES: usize = 10;

/// Reads fields from the front of a slice. Do not use it after an error.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    pub fn new(rest: &'a [u8]) -> Self {
        Self { rest }
    }

    pub fn rest(self) -> &'a [u8] {
        self.rest
    }

    pub fn bytes(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (taken, rest) = self.rest.split_first_chunk::<N>().ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(*taken)
    }

    pub fn u8(&mut self) -> Result<u8, DecodeError> {
        self.array::<1>().map(|[byte]| byte)
    }

    pub fn u16(&mut self) -> Result<u16, DecodeError> {
        self.array().map(u16::from_le_bytes)
    }

    pub fn u32(&mut self) -> Result<u32, DecodeError> {
        self.array().map(u32::from_le_bytes)
    }

    pub fn u64(&mut self) -> Result<u64, DecodeError> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads a byte of flags, the lowest bit first. Further bits are ignored.
    pub fn flags<const N: usize>(&mut self) -> Result<[bool; N], DecodeError> {
        let bits = self.u8()?;
        Ok(std::array::from_fn(|place| bits >> place & 1 == 1))
    }

    /// Reads an unsigned LEB128 number of at most 10 bytes. Longer forms than needed are accepted.
    pub fn varint(&mut self) -> Result<u64, DecodeError> {
        let mut value = 0_u64;
        for place in 0..MAX_VARINT_BYTES {
            let byte = self.u8()?;
            let bits = u64::from(byte & 0x7f);
            let shift = 7 * place;
            let overflows = bits << shift >> shift != bits;
            if overflows {
                break;
            }
            value |= bits << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(DecodeError::BadField("varint"))
    }

    /// Reads a varint below 2^62, so that later increments cannot overflow it.
    pub fn counter(&mut self) -> Result<u64, DecodeError> {
        let value = self.varint()?;
        if value < 1 << 62 { Ok(value) } else { Err(DecodeError::BadField("counter")) }
    }

    pub fn varint_u32(&mut self) -> Result<u32, DecodeError> {
        u32::try_from(self.varint()?).map_err(|_| DecodeError::BadField("varint"))
    }

    /// Reads a varint length and that many bytes.
    pub fn prefixed(&mut self) -> Result<&'a [u8], DecodeError> {
        let length = usize::try_from(self.varint()?).map_err(|_| DecodeError::Truncated)?;
        self.bytes(length)
    }

    /// Reads a length u16 and that many bytes.
    pub fn u16_prefixed(&mut self) -> Result<&'a [u8], DecodeError> {
        let length = self.u16()?;
        self.bytes(length.into())
    }

    /// Reads a varint length and that many bytes of UTF-8, at most `limit`.
    pub fn text(&mut self, limit: usize) -> Result<&'a str, DecodeError> {
        let text = str::from_utf8(self.prefixed()?).ok().filter(|text| text.len() <= limit);
        text.ok_or(DecodeError::BadField("text"))
    }

    /// Copies the bytes of [`prefixed`](Self::prefixed). Input longer than `limit` is rejected
    /// before it is copied.
    pub fn shared(&mut self, limit: usize) -> Result<Arc<[u8]>, DecodeError> {
        let bytes = self.prefixed()?;
        if bytes.len() > limit { Err(DecodeError::Oversized) } else { Ok(bytes.into()) }
    }

    pub fn address(&mut self, flags: u8) -> Result<SocketAddr, DecodeError> {
        let ip = if flags & IPV6 == 0 {
            IpAddr::from(self.array::<4>()?)
        } else {
            IpAddr::from(self.array::<16>()?)
        };
        Ok(SocketAddr::new(ip, self.u16()?))
    }

    /// Reads an address, then the name, generation and instance id of the member that uses it. The
    /// name has at most `name_bytes`.
    pub fn addressed_identity(
        &mut self,
        flags: u8,
        name_bytes: usize,
    ) -> Result<(SocketAddr, Identity), DecodeError> {
        let address = self.address(flags)?;
        let name = match &address {
            _ if flags & NAME_IS_ADDRESS == 0 => self.name(name_bytes)?,
            SocketAddr::V4(address) => V4Text::of(address).as_str().into(),
            SocketAddr::V6(address) => address.to_string().into(),
        };
        Ok((address, Identity { name, generation: self.varint()?, instance: self.u64()? }))
    }

    fn name(&mut self, most: usize) -> Result<Arc<str>, DecodeError> {
        let length = usize::from(self.u8()?);
        if !(1..=most).contains(&length) {
            return Err(DecodeError::BadField("name"));
        }
        let name = str::from_utf8(self.bytes(length)?).ok().filter(|name| is_valid_name(name));
        name.map(Arc::from).ok_or(DecodeError::BadField("name"))
    }
}

/// Output of the encoder: a packet, or a counter of bytes. The same code thus writes a record and
/// computes its length.
pub(crate) trait Sink {
    fn put(&mut self, bytes: &[u8]);

    fn put_u32(&mut self, value: u32) {
        self.put(&value.to_le_bytes());
    }

    fn put_u64(&mut self, value: u64) {
        self.put(&value.to_le_bytes());
    }

    /// Writes what [`Reader::flags`] reads.
    fn put_flags(&mut self, flags: &[bool]) {
        self.put(&[flags.iter().rfold(0, |bits, flag| bits << 1 | u8::from(*flag))]);
    }

    fn put_varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            // The low 7 bits. The high bit says that more bytes follow.
            self.put(&[(value & 0x7f) as u8 | 0x80]);
            value >>= 7;
        }
        self.put(&[value as u8]);
    }

    fn put_prefixed(&mut self, bytes: &[u8]) {
        self.put_varint(bytes.len() as u64);
        self.put(bytes);
    }

    /// The length must fit into a u16.
    fn put_u16_prefixed(&mut self, bytes: &[u8]) {
        self.put(&(bytes.len() as u16).to_le_bytes());
        self.put(bytes);
    }

    /// Writes what [`Reader::text`] reads. A text that exceeds `limit` is cut.
    fn put_text(&mut self, text: &str, limit: usize) {
        let end = (0..=limit.min(text.len())).rfind(|end| text.is_char_boundary(*end));
        self.put_prefixed(&text.as_bytes()[..end.unwrap_or(0)]);
    }

    fn put_address(&mut self, address: &SocketAddr) {
        match address.ip() {
            IpAddr::V4(ip) => self.put(&ip.octets()),
            IpAddr::V6(ip) => self.put(&ip.octets()),
        }
        self.put(&address.port().to_le_bytes());
    }

    /// Writes what [`Reader::addressed_identity`] reads. [`identity_flags`] computes `flags`.
    fn put_addressed_identity(&mut self, flags: u8, address: &SocketAddr, identity: &Identity) {
        self.put_address(address);
        if flags & NAME_IS_ADDRESS == 0 {
            // Names that do not fit have been rejected before.
            self.put(&[identity.name.len() as u8]);
            self.put(identity.name.as_bytes());
        }
        self.put_varint(identity.generation);
        self.put_u64(identity.instance);
    }
}

impl Sink for Vec<u8> {
    fn put(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

/// Counts the bytes without storing them.
impl Sink for usize {
    fn put(&mut self, bytes: &[u8]) {
        *self += bytes.len();
    }
}

/// Returns a span in milliseconds. It rounds up, so that nothing expires early at a receiver.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_micros().div_ceil(1000)).unwrap_or(u64::MAX)
}

pub(super) fn address_flags(address: &SocketAddr) -> u8 {
    if address.is_ipv6() { IPV6 } else { 0 }
}

pub(super) fn identity_flags(address: &SocketAddr, identity: &Identity) -> u8 {
    let named = if is_text_of(&identity.name, address) { NAME_IS_ADDRESS } else { 0 };
    address_flags(address) | named
}

/// Whether a receiver can derive `name` from the address. The address is sent without its scope id,
/// and its text follows RFC 5952.
fn is_text_of(name: &str, address: &SocketAddr) -> bool {
    let carried = match address {
        SocketAddr::V4(v4) => return name == V4Text::of(v4).as_str(),
        SocketAddr::V6(v6) => SocketAddrV6::new(*v6.ip(), v6.port(), 0, 0),
    };
    let mut left = Unmatched(name);
    write!(left, "{carried}").is_ok() && left.0.is_empty()
}

/// The text of an IPv4 address, built without the standard formatter. Most nodes are named by their
/// address, so this text is made for nearly every record that is written or read. The formatter
/// takes ten times as many instructions.
struct V4Text {
    bytes: [u8; Self::LONGEST],
    length: usize,
}

impl V4Text {
    const LONGEST: usize = "255.255.255.255:65535".len();

    fn of(address: &SocketAddrV4) -> Self {
        let mut text = Self { bytes: [0; Self::LONGEST], length: 0 };
        let [first, others @ ..] = address.ip().octets();
        text.number(first.into());
        for octet in others {
            text.push(b'.');
            text.number(octet.into());
        }
        text.push(b':');
        text.number(address.port());
        text
    }

    fn number(&mut self, number: u16) {
        // The compiler turns divisions by constants into multiplications.
        let digits = [number / 10_000, number / 1000 % 10, number / 100 % 10, number / 10 % 10];
        for digit in digits.into_iter().skip_while(|digit| *digit == 0) {
            self.push(b'0' + digit as u8);
        }
        self.push(b'0' + (number % 10) as u8);
    }

    fn push(&mut self, byte: u8) {
        if let Some(place) = self.bytes.get_mut(self.length) {
            *place = byte;
            self.length += 1;
        }
    }

    fn as_str(&self) -> &str {
        let text = self.bytes.get(..self.length).unwrap_or_default();
        std::str::from_utf8(text).unwrap_or_default() // digits, dots and a colon
    }
}

/// Compares a name with text while the text is being formatted, without allocating memory.
struct Unmatched<'a>(&'a str);

impl Write for Unmatched<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0 = self.0.strip_prefix(text).ok_or(fmt::Error)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_shortest_and_the_longest_address_match_the_formatter() {
        for address in ["0.0.0.0:0", "255.255.255.255:65535", "1.10.100.9:10000"] {
            let parsed = address.parse().expect("an address");
            assert_eq!(V4Text::of(&parsed).as_str(), address);
        }
    }

    proptest! {
        #[test]
        fn any_address_matches_the_formatter(ip: [u8; 4], port: u16) {
            let address = SocketAddrV4::new(ip.into(), port);
            let text = V4Text::of(&address);
            prop_assert_eq!(text.as_str(), address.to_string());
        }
    }
}

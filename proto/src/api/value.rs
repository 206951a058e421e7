//! Conversion between configuration values and their text.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::RangeInclusive;

use super::arbiter::ArbiterAddress;
use super::endpoint::Address;
use super::identity::{file_of, is_pattern};
use super::level::LogLevel;
use super::lighthouses::{LighthouseEntry, ValidityRule};
use super::seed::SeedSource;
use super::text::{bare, quoted, trimmed};
use super::words::words;
use crate::secure::KeyList;

/// Maximum length of a path, which errors repeat. It is `PATH_MAX` of Linux.
const PATH_BYTES: usize = 4096;

/// Accepted values of a configuration key. Its `Display` text appears in error messages and in the
/// documentation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Accepts {
    /// A whole number within inclusive bounds.
    Range(u64, u64),
    /// A port, 0 for any free port, or a range of ports with this maximum length.
    Ports(usize),
    /// `true` or `false` (also 1, 0, yes, no, on, off).
    Bool,
    /// A text with this minimum and maximum length in bytes.
    Bytes(usize, usize),
    /// A node name.
    NodeName,
    /// An IPv4 or IPv6 address.
    Ip,
    /// An IPv4 or IPv6 multicast address.
    MulticastIp,
    /// `host:port`, or only the host.
    HostPort,
    /// A comma-separated list of `host`, `host:port`, `[v6]:port`, `srv:name` or `file:path`, with
    /// this maximum length.
    Hosts(usize),
    /// A comma-separated list of lighthouses, with this maximum length.
    Lighthouses(usize),
    /// A comma-separated list of datacenter numbers.
    Datacenters,
    /// Pairs `k=v,k=v`, with this maximum length in bytes.
    Tags(usize),
    /// `majority`, `all`, `any` or a number.
    Rule,
    /// One of these words.
    OneOf(&'static [&'static str]),
    /// A file system path.
    Path,
    /// The address of the admin endpoint.
    Endpoint,
    /// A comma-separated list of 32-byte keys in base64 or hexadecimal.
    Keys,
    /// A comma-separated list of identities, patterns or `file:path`, with this maximum length.
    Identities(usize),
}

impl fmt::Display for Accepts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Range(low, high) => write!(f, "a whole number from {low} to {high}"),
            Self::Ports(most) => write!(
                f,
                "a whole number from 0 to 65535, or a range of at most {most} ports such as 9999-10030"
            ),
            Self::Bool => f.write_str("true or false"),
            Self::Bytes(low, high) => write!(f, "a text of {low} to {high} bytes"),
            Self::NodeName => {
                f.write_str("1 to 253 bytes of ASCII letters, digits and the characters ._:%[]-")
            }
            Self::Ip => f.write_str("an IPv4 or IPv6 address"),
            Self::MulticastIp => f.write_str("an IPv4 or IPv6 multicast address"),
            Self::HostPort => f.write_str("host:port, ip:port or [ipv6]:port, or only the host"),
            Self::Hosts(most) => {
                write!(
                    f,
                    "a comma list of at most {most} entries, each host, host:port, ip:port, [ipv6]:port, srv:name or file:path"
                )
            }
            Self::Lighthouses(most) => write!(
                f,
                "a comma list of at most {most} entries with different names, each ip:port, [ipv6]:port or name=host:port, optionally followed by @datacenter"
            ),
            Self::Datacenters => f.write_str("a comma list of whole numbers from 0 to 254"),
            Self::Tags(most) => {
                write!(f, "key=value pairs with commas between, {most} bytes at most")
            }
            Self::Rule => f.write_str("majority, all, any, or a number from 1 to 15"),
            Self::OneOf(words) => write!(f, "one of {}", words.join(", ")),
            Self::Path => write!(f, "a path of up to {PATH_BYTES} bytes"),
            Self::Endpoint => write!(
                f,
                "ip:port, [ipv6]:port, localhost:port or unix:path; the port can be a range of at most {} ports such as 7373-7390",
                crate::limits::LISTEN_PORTS
            ),
            Self::Keys => f.write_str("comma-separated 32-byte keys in base64 or hexadecimal"),
            Self::Identities(most) => write!(
                f,
                "a comma list of at most {most} entries, each a URI such as spiffe://example.org/shop, a DNS name or file:path; one * can stand for a part of a segment or label"
            ),
        }
    }
}

words! {
    /// Set of defaults for the timing of the failure detector.
    Profile {
        Fast = 0, "fast", "Detection in two seconds: servers and containers.";
        Patient = 1, "patient", "Spares machines that are migrated or oversubscribed.";
        OneSecond = 2, "one_second", "Bare metal that never pauses.";
    }
}

words! {
    /// Range of a leader: the whole cluster or one datacenter.
    LeaderScope {
        Global = 0, "global", "One leader for the whole cluster.";
        Datacenter = 1, "datacenter", "One leader for each datacenter.";
    }
}

/// A type of configuration values.
pub trait Setting: Sized {
    /// Parses a value. Returns `None` if `accepts` does not allow it.
    fn parse(text: &str, accepts: &Accepts) -> Option<Self>;
    /// Returns the text of the value. [`parse`](Self::parse) accepts it.
    fn render(&self) -> String;
}

macro_rules! whole_numbers {
    ($($type:ty),*) => {$(
        impl Setting for $type {
            fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
                let number: u64 = text.trim().parse().ok()?;
                let Accepts::Range(low, high) = *accepts else { return None };
                if (low..=high).contains(&number) { Self::try_from(number).ok() } else { None }
            }
            fn render(&self) -> String {
                self.to_string()
            }
        }
    )*};
}
whole_numbers!(u8, u16, u32, u64);

/// A range of ports: `first-last`, or a single port.
impl Setting for RangeInclusive<u16> {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let Accepts::Ports(most) = *accepts else { return None };
        let port = |text: &str| text.trim().parse::<u16>().ok();
        let Some((first, last)) = text.split_once('-') else {
            return port(text).map(|port| port..=port);
        };
        let range = port(first)?..=port(last)?;
        (*range.start() != 0 && (1..=most).contains(&range.len())).then_some(range)
    }
    fn render(&self) -> String {
        if self.start() == self.end() {
            return self.start().to_string();
        }
        format!("{}-{}", self.start(), self.end())
    }
}

impl Setting for bool {
    fn parse(text: &str, _: &Accepts) -> Option<Self> {
        match text.trim().to_ascii_lowercase().as_str() {
            "true" | "1" | "yes" | "on" => Some(true),
            "false" | "0" | "no" | "off" => Some(false),
            _ => None,
        }
    }
    fn render(&self) -> String {
        self.to_string()
    }
}

impl Setting for String {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let fits = match *accepts {
            Accepts::Bytes(low, high) => (low..=high).contains(&text.len()),
            Accepts::NodeName => is_node_name(text),
            Accepts::HostPort => split_host(text).is_some(),
            Accepts::Rule => ValidityRule::parse(text).is_some(),
            Accepts::Path => (1..=PATH_BYTES).contains(&text.len()),
            Accepts::Keys => !text.is_empty(),
            Accepts::Endpoint => Address::parse(text).is_some(),
            Accepts::OneOf(words) => words.contains(&text),
            Accepts::Range(..)
            | Accepts::Ports(_)
            | Accepts::Bool
            | Accepts::Ip
            | Accepts::MulticastIp
            | Accepts::Hosts(_)
            | Accepts::Lighthouses(_)
            | Accepts::Identities(_)
            | Accepts::Datacenters
            | Accepts::Tags(_) => false,
        };
        fits.then(|| text.to_owned())
    }
    fn render(&self) -> String {
        self.clone()
    }
}

/// Metadata of a node: the value of the key `meta`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Meta(pub Vec<u8>);

/// The text of metadata has U+FFFD for bytes that are not UTF-8.
impl Setting for Meta {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        String::parse(text, accepts).map(|text| Self(text.into_bytes()))
    }
    fn render(&self) -> String {
        String::from_utf8_lossy(&self.0).into_owned()
    }
}

/// An empty text means that the key is not set.
impl<T: Setting> Setting for Option<T> {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        if text.is_empty() { Some(None) } else { T::parse(text, accepts).map(Some) }
    }
    fn render(&self) -> String {
        self.as_ref().map(Setting::render).unwrap_or_default()
    }
}

impl Setting for IpAddr {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let text = text.trim();
        let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        let ip: Self = bare.parse().ok()?;
        (*accepts != Accepts::MulticastIp || ip.is_multicast()).then_some(ip)
    }
    fn render(&self) -> String {
        self.to_string()
    }
}

impl Setting for Vec<String> {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let items: Self = list_items(text).map(str::to_owned).collect();
        let (most, is_valid) = if let Accepts::Lighthouses(most) = *accepts {
            (most, LighthouseEntry::parse_all(&items).is_some())
        } else if let Accepts::Identities(most) = *accepts {
            (most, items.iter().all(|item| is_pattern(item) || file_of(item).is_some()))
        } else {
            let Accepts::Hosts(most) = *accepts else { return None };
            let is_seed =
                |item: &String| split_host(item).is_some() || SeedSource::parse(item).is_some();
            (most, items.iter().all(is_seed))
        };
        (items.len() <= most && is_valid).then_some(items)
    }
    fn render(&self) -> String {
        self.join(",")
    }
}

/// The text of a key list contains the secret keys.
impl Setting for KeyList {
    fn parse(text: &str, _: &Accepts) -> Option<Self> {
        Self::parse(text).ok()
    }
    fn render(&self) -> String {
        let texts = self.0.iter().map(|key| key.secret_text().to_string());
        texts.collect::<Vec<_>>().join(",")
    }
}

impl Setting for Vec<u8> {
    fn parse(text: &str, _: &Accepts) -> Option<Self> {
        list_items(text).map(|item| item.parse().ok().filter(|number| *number != 255)).collect()
    }
    fn render(&self) -> String {
        self.iter().map(u8::to_string).collect::<Vec<_>>().join(",")
    }
}

impl Setting for BTreeMap<String, String> {
    fn parse(text: &str, accepts: &Accepts) -> Option<Self> {
        let Accepts::Tags(most) = *accepts else {
            return None;
        };
        let items: Vec<_> = tag_items(text).collect();
        let pair = |item: &&str| {
            let (key, value) = item.split_once('=')?;
            let value = trimmed(value);
            Some((bare(key).to_owned(), quoted(value).unwrap_or(value).to_owned()))
        };
        let pairs: Self = items.iter().map(pair).collect::<Option<_>>()?;
        // Fewer pairs than items mean a duplicate key. The empty key is reserved for the groups.
        let is_valid = pairs.len() == items.len() && !pairs.contains_key("");
        (is_valid && text.len() <= most).then_some(pairs)
    }

    /// Adds quotes to values that would lose white space or quotes of their own when they are
    /// parsed.
    fn render(&self) -> String {
        let pair = |(key, value): (&String, &String)| {
            let needs_no_quotes =
                trimmed(value) == value && quoted(value).is_none() && !value.contains(LINE_ENDS);
            if needs_no_quotes { format!("{key}={value}") } else { format!("{key}=\"{value}\"") }
        };
        self.iter().map(pair).collect::<Vec<_>>().join(",")
    }
}

/// Splits the text of tags into its `key=value` items.
pub(super) fn tag_items(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').flat_map(pairs).filter(|item| !item.is_empty())
}

/// Splits a text without commas into pairs. Line ends separate pairs, except within a quoted value.
fn pairs(text: &str) -> Vec<&str> {
    let value = text.split_once('=').map(|(_, value)| trimmed(value));
    if value.is_some_and(|value| quoted(value).is_some()) {
        return vec![trimmed(text)];
    }
    text.split(LINE_ENDS).map(trimmed).collect()
}

macro_rules! word_settings {
    ($($type:ty),*) => {$(
        impl Setting for $type {
            fn parse(text: &str, _: &Accepts) -> Option<Self> {
                let text = text.trim();
                Self::from_word(text).or_else(|| Self::from_number(text.parse().ok()?))
            }
            fn render(&self) -> String {
                self.word().to_owned()
            }
        }
    )*};
}
word_settings!(Profile, LeaderScope, LogLevel);

const LINE_ENDS: [char; 2] = ['\n', '\r'];

/// Splits a list whose items are separated by commas or line ends.
fn list_items(text: &str) -> impl Iterator<Item = &str> {
    let separators = [',', '\n', '\r'];
    text.split(separators).map(bare).filter(|item| !item.is_empty())
}

/// Returns whether a text is a valid node name.
#[must_use]
pub fn is_node_name(text: &str) -> bool {
    crate::wire::is_valid_name(text)
}

/// Splits `host`, `host:port`, `v6`, `[v6]` or `[v6]:port` into host and port. Returns `None` for
/// any other text. A host name consists of letters, digits, `-`, `_` and `.`, and has at most 253
/// bytes (RFC 1035, 2.3.4).
#[must_use]
pub fn split_host(text: &str) -> Option<(&str, Option<u16>)> {
    let port_of = |port: &str| port.parse::<u16>().ok().filter(|port| *port != 0);
    if let Some(rest) = text.strip_prefix('[') {
        let (inside, after) = rest.split_once(']')?;
        inside.split('%').next()?.parse::<Ipv6Addr>().ok()?;
        return match after {
            "" => Some((inside, None)),
            _ => Some((inside, Some(port_of(after.strip_prefix(':')?)?))),
        };
    }
    if text.parse::<Ipv6Addr>().is_ok() {
        return Some((text, None));
    }
    let (host, port) = match text.split_once(':') {
        Some((host, port)) => (host, Some(port_of(port)?)),
        None => (text, None),
    };
    // Digits and dots must form an IPv4 address, so that a mistyped one is not taken for a name.
    let all_numeric = host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    let is_valid_host = (1..=253).contains(&host.len())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        && (!all_numeric || host.parse::<Ipv4Addr>().is_ok());
    is_valid_host.then_some((host, port))
}

/// Argument of a typed setter. It converts from the type of the key, and from its text.
#[derive(Clone, Debug)]
pub struct Arg<T> {
    #[doc(hidden)]
    pub text: String,
    /// Metadata that is not UTF-8. The text is empty then.
    pub(crate) bytes: Option<Vec<u8>>,
    of: PhantomData<T>,
}

impl<T> Arg<T> {
    fn new(text: String) -> Self {
        Self { text, bytes: None, of: PhantomData }
    }
}

macro_rules! args {
    ($($from:ty => $to:ty),* $(,)?) => {$(
        impl From<$from> for Arg<$to> {
            fn from(value: $from) -> Self {
                Self::new(Setting::render(&value))
            }
        }
    )*};
}
args!(u8 => u8, u16 => u16, u32 => u32, u64 => u64, bool => bool, IpAddr => IpAddr,
      IpAddr => Option<IpAddr>, u64 => Option<u64>, String => String, String => Option<String>,
      Vec<String> => Vec<String>, Vec<u8> => Vec<u8>, KeyList => KeyList,
      BTreeMap<String, String> => BTreeMap<String, String>,
      RangeInclusive<u16> => RangeInclusive<u16>,
    u16 => RangeInclusive<u16>, String => Meta, Profile => Profile, LeaderScope => LeaderScope, LogLevel => LogLevel);

impl From<String> for Arg<KeyList> {
    fn from(value: String) -> Self {
        Self::new(value)
    }
}

impl From<String> for Arg<Option<ArbiterAddress>> {
    fn from(value: String) -> Self {
        Self::new(value)
    }
}

impl From<Vec<u8>> for Arg<Meta> {
    fn from(value: Vec<u8>) -> Self {
        String::from_utf8(value).map_or_else(
            |error| Self { bytes: Some(error.into_bytes()), ..Self::new(String::new()) },
            Self::new,
        )
    }
}

impl From<&[u8]> for Arg<Meta> {
    fn from(value: &[u8]) -> Self {
        value.to_vec().into()
    }
}

impl<const N: usize> From<&[u8; N]> for Arg<Meta> {
    fn from(value: &[u8; N]) -> Self {
        value.to_vec().into()
    }
}

impl<T> From<&str> for Arg<T> {
    fn from(value: &str) -> Self {
        Self::new(value.to_owned())
    }
}

impl<const N: usize> From<[&str; N]> for Arg<Vec<String>> {
    fn from(value: [&str; N]) -> Self {
        Self::new(value.join(","))
    }
}

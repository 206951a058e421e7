//! Seeds: those that stand for several hosts (`srv:NAME` and `file:PATH`), and what an attempt to
//! contact them proves.

use super::text::{bare, decoded, trimmed};
use super::value::split_host;

/// Where the hosts of a seed are listed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SeedSource<'a> {
    /// The SRV records of a DNS name.
    Service(&'a str),
    /// The lines of a file.
    File(&'a str),
}

impl<'a> SeedSource<'a> {
    /// Returns `None` for a host, such as `file:9999`, and for a text that is no seed.
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        if split_host(text).is_some() {
            return None;
        }
        if let Some(path) = text.strip_prefix("file:") {
            return (!path.is_empty()).then_some(Self::File(path));
        }
        let name = text.strip_prefix("srv:")?;
        let is_name = matches!(split_host(name.strip_suffix('.').unwrap_or(name)), Some((_, None)));
        (is_name && name.parse::<std::net::IpAddr>().is_err()).then_some(Self::Service(name))
    }
}

/// The addresses in a file, one a line, and the lines that are none, as texts for people.
///
/// Comments begin with `#`. Blank lines, and quotes and commas around an address, are ignored.
#[must_use]
pub fn hosts_of_file(bytes: &[u8]) -> (Vec<String>, Vec<String>) {
    let (mut hosts, mut refused) = (Vec::new(), Vec::new());
    for (index, line) in decoded(bytes).replace("\r\n", "\n").split(['\n', '\r']).enumerate() {
        let text = trimmed(line.split('#').next().unwrap_or_default());
        let host = bare(text.trim_end_matches([',', ';']));
        if split_host(host).is_some() {
            hosts.push(host.to_owned());
        } else if !host.is_empty() {
            let short: String = host.chars().take(80).collect();
            refused.push(format!(
                "line {} is {short:?}, not an address: write host, host:port, ip:port or [ipv6]:port",
                index + 1
            ));
        }
    }
    (hosts, refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_with_a_port_is_no_list_of_hosts() {
        for (text, source) in [
            ("srv:_gossip._tcp.am.example", Some(SeedSource::Service("_gossip._tcp.am.example"))),
            ("srv:am.example.", Some(SeedSource::Service("am.example."))),
            ("file:seeds.txt", Some(SeedSource::File("seeds.txt"))),
            ("file:/etc/my seeds", Some(SeedSource::File("/etc/my seeds"))),
            (r"file:C:\seeds.txt", Some(SeedSource::File(r"C:\seeds.txt"))),
            ("file:9999", None),
            ("srv:9999", None),
            ("srv:", None),
            ("file:", None),
            ("srv:a b", None),
            ("srv:am.example:9999", None),
            ("srv:10.0.0.1", None),
            ("10.0.0.1:9999", None),
        ] {
            assert_eq!(SeedSource::parse(text), source, "{text}");
        }
    }

    #[test]
    fn files_are_read_as_people_and_windows_save_them() {
        let text = "# members\n10.0.0.1:9999\n\n  db.example # the second one\n[fd00::1]:7\n";
        let utf16 = |to_bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("\u{feff}{text}").encode_utf16().flat_map(to_bytes).collect()
        };
        for (name, bytes) in [
            ("plain", text.as_bytes().to_vec()),
            ("Windows", format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes()),
            ("old Macs", text.replace('\n', "\r").into_bytes()),
            ("without a last line end", text.trim_end().as_bytes().to_vec()),
            ("UTF-16", utf16(u16::to_le_bytes)),
            ("UTF-16, big endian", utf16(u16::to_be_bytes)),
            ("quotes", b"\"10.0.0.1:9999\",\r\n'db.example';\t\n[fd00::1]:7".to_vec()),
            ("Latin-1", [&b"# \xfcber\n"[..], text.as_bytes()].concat()),
        ] {
            let (hosts, refused) = hosts_of_file(&bytes);
            assert_eq!(hosts, ["10.0.0.1:9999", "db.example", "[fd00::1]:7"], "{name}");
            assert!(refused.is_empty(), "{name}: {refused:?}");
        }
        let (hosts, refused) = hosts_of_file(b"a:1\na b\nb:2\nc:70000\n");
        assert_eq!(hosts, ["a:1", "b:2"]);
        assert_eq!(refused.len(), 2);
        assert!(refused[0].starts_with("line 2 is \"a b\""), "{refused:?}");
        assert_eq!(hosts_of_file(b""), (vec![], vec![]));
    }
}

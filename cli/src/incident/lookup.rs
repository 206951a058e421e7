//! Finds members by name, address or host, and suggests similar names.

use crate::client::Node;
use crate::outcome::{Failure, NO};
use crate::show::list;

/// Returns the member with this name. If there is none, returns those with this address, IP address
/// or host, or with this name in other capitals.
pub fn matching<'a>(members: &'a [Node], text: &str) -> Vec<&'a Node> {
    if let Some(node) = members.iter().find(|node| node.name == text) {
        return vec![node];
    }
    let ip = text.trim_start_matches('[').trim_end_matches(']').parse::<std::net::IpAddr>().ok();
    let matches = |node: &&Node| {
        let host = node.about().map(|about| &about.host);
        let mut names = [&node.name, &node.address].into_iter().chain(host);
        names.any(|name| !name.is_empty() && name.eq_ignore_ascii_case(text))
            || (ip.is_some() && node.socket().map(|at| at.ip()) == ip)
            || node.socket().is_some_and(|at| text.parse() == Ok(at))
    };
    members.iter().filter(matches).collect()
}

/// Returns the members whose names contain the text, or else those that are fewest typing errors away.
pub fn near<'a>(members: &'a [Node], text: &str) -> Vec<&'a Node> {
    let text = text.to_lowercase();
    let tolerated = (text.chars().count() / 3).min(3);
    let distance = |node: &Node| {
        let name = node.name.to_lowercase();
        if text.len() > 1 && name.contains(&text) { 0 } else { strsim::osa_distance(&name, &text) }
    };
    let least = members.iter().map(distance).min().filter(|least| *least <= tolerated);
    members.iter().filter(|node| Some(distance(node)) == least).collect()
}

/// Returns the error for a text that matches no member.
pub fn unknown(text: &str, near: &[&Node]) -> Failure {
    let names: Vec<_> = near.iter().map(|node| &node.name).collect();
    let hint = match &*names {
        [] => "`seafoam members` lists them".to_owned(),
        [name] => format!("the closest is {name}"),
        _ => format!("the closest are {}", list(&names, 4)),
    };
    Failure::new(NO, format!("no member has the name, address or host {text:?}; {hint}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(search: for<'a> fn(&'a [Node], &str) -> Vec<&'a Node>, text: &str) -> String {
        let members: Vec<Node> = serde_json::from_str(
            r#"[{"name": "west", "address": "db.example:1", "ip": "10.0.0.3", "port": 1},
                {"name": "web-1", "ip": "10.0.0.3", "port": 2, "about": {"host": "west"}},
                {"name": "web-2", "ip": "fd00::1", "port": 2, "about": {"host": "rack7"}}]"#,
        )
        .expect("members");
        search(&members, text).iter().map(|node| &*node.name).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_name_takes_precedence_over_addresses_and_hosts() {
        for (text, names) in [
            ("west", "west"),
            ("WEB-1", "web-1"),
            ("10.0.0.3", "west web-1"),
            ("10.0.0.3:2", "web-1"),
            ("db.example:1", "west"),
            ("[fd00:0::1]", "web-2"),
            ("rack7", "web-2"),
            ("10.0.0.30", ""),
            ("", ""),
        ] {
            assert_eq!(found(matching, text), names, "{text}");
        }
    }

    #[test]
    fn near_names_have_typing_errors_or_lack_a_part() {
        for (text, names) in [("wst", "west"), ("web", "web-1 web-2"), ("nobody", ""), ("x", "")] {
            assert_eq!(found(near, text), names, "{text}");
        }
    }
}

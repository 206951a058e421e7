//! Normalisation of text that people write: quotes and white space around values, and misspelled
//! names.

use crate::support::compact_sort::CompactSort;

/// Invisible characters that editors and web pages add to text. `char::is_whitespace` does not
/// include them.
const INVISIBLE: [char; 2] = ['\u{feff}', '\u{200b}'];

/// Configuration keys, and the names that similar programs have for them.
const SYNONYMS: [(&str, &str); 9] = [
    (
        "initial_hosts",
        "seed seeds seed_nodes seed_hosts join retry_join start_join peer peers members nodes bootstrap",
    ),
    ("listen_ip", "bind bind_ip bind_addr bind_address listen_addr listen_address host"),
    ("listen_port", "bind_port"),
    ("lighthouses", "voters"),
    ("keys", "secret secret_key password encrypt encryption_key"),
    ("name", "id node_id node_name"),
    ("meta", "metadata"),
    ("tags", "labels"),
    ("state_dir", "data_dir"),
];

/// Removes white space and invisible characters from both ends.
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|each: char| each.is_whitespace() || INVISIBLE.contains(&each))
}

/// Returns the text between a pair of single or double quotes, or `None` if there is no such pair.
pub fn quoted(text: &str) -> Option<&str> {
    let inside = |quote| text.strip_prefix(quote)?.strip_suffix(quote);
    inside('"').or_else(|| inside('\''))
}

/// Returns a value without the white space and the pair of quotes that environment files, secret
/// stores and editors add around it. White space between the quotes is kept, and so are the quotes
/// of a list of quoted items.
pub fn bare(text: &str) -> &str {
    let text = trimmed(text);
    match quoted(text) {
        Some(inside) if !inside.contains(&text[..1]) => inside,
        Some(_) | None => text,
    }
}

/// Returns a hint for a name that is not in `names`: the names that were probably meant, or all of
/// them.
pub fn suggestion(name: &str, names: &[&'static str]) -> String {
    match &*closest(name, names) {
        [] => format!("the keys are {}", names.join(", ")),
        probable => format!("did you mean {}?", probable.join(" or ")),
    }
}

/// Returns the names closest to a misspelled one, or nothing if more than two are equally close.
pub fn closest(name: &str, names: &[&'static str]) -> Vec<&'static str> {
    let wanted = snake_case(name);
    let synonym =
        SYNONYMS.iter().find(|(_, others)| others.split(' ').any(|other| other == wanted));
    if let Some(known) =
        synonym.and_then(|(key, _)| names.iter().find(|known| snake_case(known) == *key))
    {
        return vec![known];
    }
    let costs =
        names.iter().filter_map(|known| Some((distance(&wanted, &snake_case(known))?, *known)));
    let mut costs: Vec<_> = costs.collect();
    costs.compact_sort();
    let least = costs.first().map(|(cost, _)| *cost);
    let best = costs.iter().filter(|(cost, _)| Some(*cost) == least).map(|(_, name)| *name);
    let best: Vec<_> = best.collect();
    if best.len() <= 2 { best } else { Vec::new() }
}

/// Returns the distance between a name and a known one, or `None` if they have too little in
/// common. A name that consists of words of the known name (`port` for `listen_port`) is the most
/// distant match.
fn distance(name: &str, known: &str) -> Option<usize> {
    let edits = strsim::osa_distance(name, known);
    // The tolerance grows with the length, or a short name would match unrelated ones.
    if edits <= (name.chars().count() / 3).clamp(1, 3) {
        return Some(edits);
    }
    let is_word_of_known = |word: &str| known.split('_').any(|other| other == word);
    (name.len() > 2 && name.split('_').all(is_word_of_known)).then_some(usize::MAX)
}

/// Converts a name to lower case with underscores and without the prefix of environment variables:
/// `listenPort`, `SEAFOAM_LISTEN_PORT` and `listen-port` become `listen_port`.
fn snake_case(name: &str) -> String {
    let mut converted = String::new();
    let mut follows_lowercase = false;
    for character in name.chars().take(80) {
        if character.is_uppercase() && follows_lowercase {
            converted.push('_');
        }
        follows_lowercase = character.is_lowercase() || character.is_numeric();
        converted.extend(if character == '-' { '_' } else { character }.to_lowercase());
    }
    converted.strip_prefix("seafoam_").map(str::to_owned).unwrap_or(converted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_white_space_around_a_value_are_removed() {
        for (text, value) in [
            (" shop\r\n", "shop"),
            ("\"shop\"", "shop"),
            ("'my shop'\n", "my shop"),
            ("\u{feff}shop\u{a0}", "shop"),
            ("\" shop \"", " shop "),
            ("'\"shop\"'", "\"shop\""),
            ("\"a\",\"b\"", "\"a\",\"b\""),
            ("\"shop", "\"shop"),
            ("\"", "\""),
            ("\"\"", ""),
            ("it's", "it's"),
        ] {
            assert_eq!(bare(text), value, "{text:?}");
        }
    }

    #[test]
    fn a_misspelled_name_finds_the_intended_one() {
        let names =
            ["listen_port", "multicast_port", "keys", "keys_file", "tags", "heartbeat_millis"];
        for (name, meant) in [
            ("listen_prot", &["listen_port"][..]),
            ("listenPort", &["listen_port"]),
            ("SEAFOAM_LISTEN-PORT", &["listen_port"]),
            ("SEAFOAM_MODE", &[]),
            ("heartbeat", &["heartbeat_millis"]),
            ("port", &["listen_port", "multicast_port"]),
            ("key", &["keys"]),
            ("secretKey", &["keys"]),
            ("SEAFOAM_BIND_PORT", &["listen_port"]),
            ("seeds", &[]), // its key is not among the names
            ("nonsense", &[]),
            ("", &[]),
            ("x", &[]),
        ] {
            assert_eq!(closest(name, &names), meant, "{name}");
        }
    }
}

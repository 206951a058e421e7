//! Normalisation of text that people write: quotes and white space around values, misspelled
//! names, and how an error quotes them.

use zeroize::Zeroizing;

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

/// Returns the text of a file: UTF-8, or UTF-16 with a byte-order mark, as PowerShell writes it.
/// Other bytes become U+FFFD, so a comment may have any encoding. The text is erased when it is
/// dropped, because it may be a secret.
#[must_use]
pub fn decoded(bytes: &[u8]) -> Zeroizing<String> {
    Zeroizing::new(encoding_rs::UTF_8.decode(bytes).0.into_owned())
}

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

/// Stands for a secret in a message.
pub(super) const HIDDEN: &str = "\"(hidden)\"";

/// Quotes a rejected input for an error. Errors end up in logs, and a secret is easily given in the
/// wrong place, so this hides what could be one. Of a long text, it shows the beginning.
#[must_use]
pub fn shown(text: &str) -> String {
    shown_up_to(text, 80)
}

/// Like [`shown`], for a path, whose end matters.
#[must_use]
pub fn shown_path(path: &str) -> String {
    shown_up_to(path, 400)
}

fn shown_up_to(text: &str, characters: usize) -> String {
    if has_password(text) || has_random_part(text) {
        return HIDDEN.to_owned();
    }
    let short: String = text.chars().take(characters).collect();
    let dots = if short.len() < text.len() { "..." } else { "" };
    format!("{short:?}{dots}")
}

/// Looks for `user:password@` and `password=`. A voter's `host:port@datacenter` is neither.
fn has_password(text: &str) -> bool {
    let before_at = text.rsplit_once('@').map_or("", |(before, _)| before);
    let is_no_port = |(_, rest): (&str, &str)| rest.parse::<u16>().is_err();
    let mut squeezed = text.replace([' ', '"', '\''], "");
    squeezed.make_ascii_lowercase();
    before_at.contains("://")
        || before_at.rsplit_once(':').is_some_and(is_no_port)
        || ["password=", "password:", "pwd=", "token=", "secret="]
            .iter()
            .any(|name| squeezed.contains(name))
}

/// Looks for a long word of letters and digits, as in hexadecimal, and for the mixed case of base64,
/// whose `/` and `+` can split it into short words.
fn has_random_part(text: &str) -> bool {
    let count = |part: &str, is: fn(&u8) -> bool| part.bytes().filter(is).count();
    let is_token = |word: &str| {
        let digits = count(word, u8::is_ascii_digit);
        let is_hexadecimal_key = word.len() == 64 && count(word, u8::is_ascii_hexdigit) == 64;
        is_hexadecimal_key || (word.len() >= 16 && (2..word.len()).contains(&digits))
    };
    let is_base64 = |part: &str| {
        let is_mixed =
            count(part, u8::is_ascii_uppercase).min(count(part, u8::is_ascii_lowercase)) >= 8;
        part.len() >= 32 && (is_mixed || (part.len() == 44 && part.ends_with('=')))
    };
    text.split(|each: char| !each.is_ascii_alphanumeric()).any(is_token)
        || text
            .split(|each: char| !each.is_ascii_alphanumeric() && !"+/-_=".contains(each))
            .any(is_base64)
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
fn closest(name: &str, names: &[&'static str]) -> Vec<&'static str> {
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
    costs.sort_unstable();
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

//! Names the usual mistakes in TOML. The parser reports them as malformed numbers or missing quotes.

use seafoam::api::text::shown;
use seafoam::api::value::Accepts;
use seafoam::{CONFIG_KEYS, Config};
use toml::de::DeTable;

/// A longer word before `=` can be a secret in base64, which no message may repeat.
const MAX_KEY_BYTES: usize = 40;

/// Returns a better reason than the parser's `message` for an error in this line.
pub fn explain(line: &str, message: &str) -> Option<String> {
    let pair = line.split_once('=').map(|(key, value)| (key.trim(), value));
    let (key, value) = pair.filter(|(key, _)| key.len() <= MAX_KEY_BYTES).unwrap_or(("", line));
    let value = value.trim_matches([' ', '\t', '\r']);
    // Up to the first quote or comment, nothing is the user's own text.
    let syntax = line.split(['"', '\'', '#']).next().unwrap_or(line);
    if let Some(description) = syntax.chars().chain(value.chars().last()).find_map(lookalike) {
        return Some(description);
    }
    if line.starts_with("```") {
        return Some("this line marks code in Markdown: remove it".to_owned());
    }
    if value.contains('\\')
        && value.contains('"')
        && ["escape", "unicode"].iter().any(|word| message.contains(word))
    {
        return Some(backslashes(key));
    }
    // A value without quotes or brackets that TOML rejects is probably an unquoted text.
    if !key.is_empty() && !value.is_empty() && !value.contains(['"', '\'', '[', '{']) {
        let is_valid = DeTable::parse(&format!("x = {value}")).is_ok();
        let value = value.split(" #").next().unwrap_or(value).trim_end();
        return (!is_valid && !value.starts_with('#')).then(|| unquoted(key, value));
    }
    let is_number =
        ["float", "integer", "number", "boolean"].iter().any(|word| message.contains(word));
    (is_number || message.contains("must be quoted")).then(|| {
        format!("{}each text needs quotes, as in [\"a\", \"b\"] or {{ a = \"b\" }}", named(key))
    })
}

/// Returns the message for a path of Windows in double quotes.
pub fn backslashes(key: &str) -> String {
    let key = named(key);
    format!("{key}a backslash between double quotes is an escape: use single quotes, 'C:\\path'")
}

/// Returns the prefix `key: ` of a message, or nothing if the key is unknown.
fn named(key: &str) -> String {
    if key.is_empty() { String::new() } else { format!("{key}: ") }
}

/// Describes a character that word processors and web pages put in the place of a plain one.
fn lookalike(each: char) -> Option<String> {
    let cure = match each {
        '\u{2018}'..='\u{201f}' | '«' | '»' => "a typographic quote: replace it with \"",
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => "invisible: remove it",
        '\x1b' => "part of a terminal's colour code: remove the code",
        _ if each.is_whitespace() && !each.is_ascii() => {
            "a special space: replace it with a plain one"
        }
        _ => return None,
    };
    Some(format!("the character U+{:04X} is {cure}", u32::from(each)))
}

/// Returns the message for a value without quotes.
fn unquoted(name: &str, value: &str) -> String {
    let key = CONFIG_KEYS.iter().find(|key| key.name == name);
    if key.is_some_and(|key| key.accepts == Accepts::Bool) {
        let value = shown(value);
        let value = value.trim_matches('"');
        return format!("{name} = {value} is refused: write true or false, in lower case");
    }
    if let Some(Err(error)) = key.map(|_| Config::new().set(name, value)) {
        return error.message().to_owned(); // quotes would not help
    }
    // An unknown key can be a misspelled secret one.
    let is_shown = key.is_some_and(|key| !key.secret) && shown(value) == format!("{value:?}");
    let quote = if value.contains('\\') { '\'' } else { '"' };
    let value = if is_shown { value } else { "..." };
    format!("a text needs quotes: write {name} = {quote}{value}{quote}")
}

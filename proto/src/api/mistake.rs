//! Finds what a file format, a shell or a template has left in the value of a setting.
//!
//! Names and paths accept almost any text, so such a value would silently select another cluster or
//! another store. As in a shell, single quotes make a value literal. A cluster that has stored data
//! under such a name needs them to keep it.

use super::arbiter;
use super::config::{ARBITER, ConfigKey};
use super::environment::{WITHHELD, withheld};
use super::error::{Result, invalid};
use super::text::{bare, trimmed};
use super::value::{Accepts, tag_items};
use crate::secure::KeyList;

/// Where the text of a value comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    /// Code, which may also pass on what it has read from a file of its own.
    Code,
    /// An option of the command, or a text in its file.
    Command,
    Variable,
}

const COMMENT: &str = "it has a comment: move the comment to a line of its own";
const UNEXPANDED: &str = "it has a variable or placeholder that nothing has expanded";
const TILDE: &str = "nothing has expanded its ~: write the whole path";
const TYPOGRAPHIC: &str = "it has typographic quotes: remove them";
const LEFTOVER: &str = "it has leftover quotes: remove them";
const SEPARATOR: &str = "a tag's value seems to contain further tags: separate them with commas";
const SECRET: &str = "it is a secret or a URL, not a path: write the secret to a file";

/// Rejects a text that was probably not meant as it stands. `label` names the setting in the error.
pub(super) fn check(key: &ConfigKey, label: &str, text: &str, origin: Origin) -> Result<()> {
    if text == WITHHELD {
        return Err(withheld(key.name));
    }
    let Some(cause) = cause(key, text, origin) else { return Ok(()) };
    let (shown, accepts) = (key.shown(text), key.accepts.to_string());
    let accepts = if key.name == ARBITER { arbiter::ACCEPTED } else { &accepts };
    let literal = if matches!(key.accepts, Accepts::Tags(_)) {
        ". To keep a tag's value as it is, write key='value'"
    } else if cause != SECRET && matches!(key.accepts, Accepts::Bytes(..) | Accepts::Path) {
        ". To keep the value as it is, put single quotes around it that reach seafoam: \"'value'\""
    } else {
        ""
    };
    Err(invalid(format!("{label} = {shown} is refused: {cause}. It takes {accepts}{literal}")))
}

fn cause(key: &ConfigKey, text: &str, origin: Origin) -> Option<&'static str> {
    let value = bare(text);
    match (key.name, key.accepts) {
        // These are data of the application, and the text form of a map cannot be told from a typed text.
        ("tags" | "meta" | "program", _) if origin == Origin::Code => None,
        // The metadata of an option keeps its quotes, so it could not be made literal.
        ("meta", _) if origin == Origin::Command => None,
        (_, Accepts::Tags(_)) => tag_items(value).find_map(|item| in_tag(item, origin)),
        _ if enclosing_quote(text) == Some('\'') => None,
        (ARBITER, _) if value.starts_with("~/") => Some(TILDE),
        (ARBITER, _) if arbiter::is_directory(value) && is_key(value) => Some(SECRET),
        (ARBITER, _) => in_arbiter(value),
        // A list of keys may have comments, but a comment alone would turn encryption off.
        (_, Accepts::Keys) => match KeyList::parse(value) {
            Ok(keys) => (keys.0.is_empty() && value.contains('#')).then_some(COMMENT),
            Err(_) => has_placeholder(value).then_some(UNEXPANDED),
        },
        (_, Accepts::Path) if value.starts_with("~/") => Some(TILDE),
        (_, Accepts::Path) if is_secret_itself(value) => Some(SECRET),
        _ if origin == Origin::Variable && trimmed(text).starts_with(['#', ';']) => Some(COMMENT),
        // Metadata can be JSON, and each item of a list can have quotes.
        ("meta", _)
        | (_, Accepts::Hosts(_) | Accepts::Lighthouses(_) | Accepts::Datacenters)
        | (_, Accepts::Identities(_)) => in_text(text, origin).filter(|cause| *cause != LEFTOVER),
        _ => in_text(text, origin),
    }
}

/// Returns the kind of the quotes that [`bare`] removes.
fn enclosing_quote(text: &str) -> Option<char> {
    trimmed(text).chars().next().filter(|_| bare(text) != trimmed(text))
}

/// Examines a value that can have quotes around it. Double quotes do not excuse a placeholder,
/// because `NAME="${OTHER}"` is usual in environment files.
fn in_text(text: &str, origin: Origin) -> Option<&'static str> {
    match enclosing_quote(text) {
        Some('\'') => None,
        _ if has_placeholder(text) => Some(UNEXPANDED),
        Some(_) => None,
        None if has_comment(text, origin) => Some(COMMENT),
        None => {
            let text = trimmed(text);
            let is_unpaired = text.ends_with('"') && text.matches('"').count() % 2 == 1;
            opening_quote(text).or(is_unpaired.then_some(LEFTOVER))
        }
    }
}

fn in_tag(item: &str, origin: Origin) -> Option<&'static str> {
    let (name, value) = item.split_once('=').unwrap_or((item, ""));
    if name.starts_with('#') {
        return Some(COMMENT);
    }
    let mut parts = trimmed(value).split([';', '|', ' ', '\t']).skip(1);
    let has_tags = enclosing_quote(value).is_none()
        && parts.any(|part| part.split_once('=').is_some_and(|(name, _)| !name.is_empty()));
    in_text(name, origin).or(has_tags.then_some(SEPARATOR)).or_else(|| in_text(value, origin))
}

/// A password can contain any character, so only `${NAME}` and `$(NAME)` in capitals count there.
fn in_arbiter(text: &str) -> Option<&'static str> {
    let public = without_passwords(text);
    let is_enclosed = |rest: &str| {
        let name = rest.strip_prefix(['{', '(']).map(leading_name).unwrap_or_default();
        is_in_capitals(name) && rest[1 + name.len()..].starts_with(['}', ')'])
    };
    // PostgreSQL expands `$user` in a search path itself.
    if text.split('$').skip(1).any(is_enclosed) || has_placeholder(&public.replace("$user", "")) {
        return Some(UNEXPANDED);
    }
    opening_quote(text).or(has_comment(&public, Origin::Variable).then_some(COMMENT))
}

/// Returns a connection string without the values of its password parameters. Of a URL, it returns
/// only what follows the credentials.
fn without_passwords(text: &str) -> String {
    const NAME: &str = "password";
    let is_url = text.split_once("://").is_some_and(|(scheme, _)| !scheme.contains('='));
    let lower = text.to_ascii_lowercase();
    let (mut public, mut rest) = (String::new(), text);
    while let Some(at) = lower[text.len() - rest.len()..].find(NAME) {
        let (before, after) = rest.split_at(at + NAME.len());
        public.push_str(before);
        let value = after.trim_start().strip_prefix('=');
        rest = value.map_or(after, |value| after_value(value.trim_start(), is_url));
    }
    public.push_str(rest);
    if is_url { public.rsplit('@').next().unwrap_or_default().to_owned() } else { public }
}

/// Skips the value of a parameter.
///
/// <https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING>
fn after_value(text: &str, is_url: bool) -> &str {
    if is_url {
        return text.find('&').map_or("", |at| &text[at..]);
    }
    let is_quoted = text.starts_with('\'');
    let mut is_escaped = false;
    for (at, each) in text.char_indices().skip(usize::from(is_quoted)) {
        let is_end = if is_quoted { each == '\'' } else { each.is_whitespace() };
        if is_end && !is_escaped {
            return &text[at..];
        }
        is_escaped = each == '\\' && !is_escaped;
    }
    ""
}

/// `docker run --env-file` and systemd keep what follows a value. Elsewhere, `shop #2` can be intended.
fn has_comment(text: &str, origin: Origin) -> bool {
    let mut words = text.split(char::is_whitespace).skip(1);
    words
        .any(|word| word.starts_with(['#', ';']) && (origin == Origin::Variable || word.len() == 1))
}

fn opening_quote(text: &str) -> Option<&'static str> {
    match text.trim_start_matches('\\').chars().next()? {
        '\u{2018}'..='\u{201f}' | '«' | '»' => Some(TYPOGRAPHIC),
        '"' | '\'' | '`' => Some(LEFTOVER),
        _ => None,
    }
}

/// Returns whether a text has `${NAME}`, `$(NAME)`, `$NAME`, `%NAME%` or `{{ name }}`.
#[must_use]
pub fn has_placeholder(text: &str) -> bool {
    let has_dollar = text.match_indices('$').any(|(at, _)| {
        let (before, rest) = (&text[..at], &text[at + 1..]);
        // `Main$Inner` and `C:\$Data` are names.
        let begins_word = !before.ends_with(|last: char| last.is_alphanumeric() || last == '\\');
        rest.starts_with(['{', '('])
            || is_in_capitals(leading_name(rest))
            || (begins_word && rest.starts_with(|first: char| first.is_ascii_alphabetic()))
    });
    let has_percent = text.split('%').skip(1).zip(text.split('%').skip(2)).any(|(name, _)| {
        let is_percent_encoding = name.bytes().take(2).all(|byte| byte.is_ascii_hexdigit())
            && name.bytes().take(2).any(|byte| byte.is_ascii_digit());
        name == leading_name(name) && is_in_capitals(name) && !is_percent_encoding
    });
    has_dollar || has_percent || text.split_once("{{").is_some_and(|(_, rest)| rest.contains("}}"))
}

fn leading_name(text: &str) -> &str {
    text.split(|each: char| !each.is_ascii_alphanumeric() && each != '_').next().unwrap_or_default()
}

fn is_in_capitals(name: &str) -> bool {
    name.len() >= 3
        && name.starts_with(|first: char| first.is_ascii_uppercase())
        && !name.contains(|each: char| each.is_ascii_lowercase())
}

/// A path appears in logs and in the admin endpoint.
fn is_secret_itself(path: &str) -> bool {
    is_key(path) || path.contains("-----BEGIN") || (path.contains("://") && path.contains('@'))
}

/// Returns whether a text is a key, or a list of them. A word or a path of 43 characters can be valid
/// base64, so a key counts only with its padding, or in hexadecimal.
#[must_use]
pub fn is_key(text: &str) -> bool {
    let is_hexadecimal = text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b',');
    (text.ends_with('=') || is_hexadecimal)
        && KeyList::parse(text).is_ok_and(|keys| !keys.0.is_empty())
}

/// Returns whether a URL or a connection string has a password after the user's name, or as a
/// parameter. The text need not be valid.
#[must_use]
pub fn has_password(text: &str) -> bool {
    // MySQL's driver for Go takes `user:password@tcp(host)/database`.
    let address = text.split_once("://").map(|(_, rest)| rest);
    let address = address.or(text.contains("@tcp(").then_some(text));
    let credentials = address.and_then(|address| address.rsplit_once('@')?.0.split_once(':'));
    let follows_user = credentials.is_some_and(|(user, password)| {
        // In `host:8080/@name`, the `@` is part of the path.
        let is_port = password.split_once('/').is_some_and(|(port, _)| port.parse::<u16>().is_ok());
        !password.is_empty() && !is_port && !user.contains(['/', '['])
    });
    let squeezed = text.replace(' ', "").to_ascii_lowercase();
    follows_user || squeezed.contains("password=") || squeezed.contains(";pwd=")
}

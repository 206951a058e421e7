//! Numbers and lists in sentences, for the endpoint and the command.

/// Returns a number with its noun: `1 voter`, `2 voters`.
#[must_use]
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Returns `a, b and c`, or the first `most` names and the number of the others.
#[must_use]
pub fn list(names: &[impl AsRef<str>], most: usize) -> String {
    // A single remaining name is shown instead of "1 other".
    let shown = if names.len() > most + 1 { most } else { names.len() };
    let mut parts: Vec<_> = names.iter().take(shown).map(|name| name.as_ref().to_owned()).collect();
    if shown < names.len() {
        parts.push(count(names.len() - shown, "other"));
    }
    let last = parts.pop().unwrap_or_default();
    if parts.is_empty() { last } else { format!("{} and {last}", parts.join(", ")) }
}

/// Adds a capital letter and a full stop.
pub(super) fn sentence(text: &str) -> String {
    let mut text = format!("{text}.");
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

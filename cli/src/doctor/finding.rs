//! What the doctor has found, and how it is shown.

use serde::Serialize;

use crate::show::{Screen, Style, printable};

/// Result of one check.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Finding {
    /// What was checked, as one word for programs.
    pub check: &'static str,
    pub result: Verdict,
    pub text: String,
    /// What to do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cure: Option<String>,
}

/// Whether a check has found a problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Ok,
    /// Not a problem by itself, but worth knowing: a setting, or something that was not tested.
    Note,
    Problem,
}

impl Finding {
    pub fn ok(check: &'static str, text: impl Into<String>) -> Self {
        Self { check, result: Verdict::Ok, text: text.into(), cure: None }
    }

    pub fn note(check: &'static str, text: impl Into<String>) -> Self {
        Self { check, result: Verdict::Note, text: text.into(), cure: None }
    }

    pub fn problem(check: &'static str, text: impl Into<String>, cure: impl Into<String>) -> Self {
        let cure = Some(cure.into());
        Self { check, result: Verdict::Problem, text: text.into(), cure }
    }

    /// Returns the lines for people.
    pub fn render(&self, screen: Screen) -> String {
        let (word, style) = match self.result {
            Verdict::Ok => ("ok     ", Style::Good),
            Verdict::Note => ("note   ", Style::Heading),
            Verdict::Problem => ("problem", Style::Bad),
        };
        let indent = " ".repeat(word.len() + 2);
        let width = screen.width.unwrap_or(100).saturating_sub(indent.len()).max(40);
        let mut lines = wrapped(&self.text, width);
        lines.extend(self.cure.iter().flat_map(|cure| wrapped(&format!("-> {cure}"), width)));
        format!("{}  {}", screen.paint(style, word), lines.join(&format!("\n{indent}")))
    }
}

/// Breaks a text at spaces into lines of at most `width` characters, unless a word is longer.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in printable(text).split(' ') {
        let Some(line) = lines.last_mut() else { continue };
        if !line.is_empty() && line.chars().count() + 1 + word.chars().count() > width {
            lines.push(word.to_owned());
        } else {
            if !line.is_empty() {
                line.push(' ');
            }
            line.push_str(word);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_are_wrapped_and_indented() {
        let screen = Screen { width: Some(60), ..Screen::PLAIN };
        let cure = "open this port for UDP, in both directions, in the firewall";
        let shown =
            Finding::problem("udp", "10.0.0.2:9999 does not answer on UDP", cure).render(screen);
        assert_eq!(
            shown,
            "problem  10.0.0.2:9999 does not answer on UDP\n         \
             -> open this port for UDP, in both directions, in\n         the firewall"
        );
    }
}

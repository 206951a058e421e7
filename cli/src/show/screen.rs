//! Standard output: whether it is a terminal, how large, and whether it shows colours.

use serde::Serialize;

use std::io::{IsTerminal, Write, stderr, stdout};

use super::text::{printable, printable_json};
use crate::outcome::Outcome;
use crate::stdio::Blocking;

/// Properties of standard output.
#[derive(Clone, Copy, Debug)]
pub struct Screen {
    /// Columns of the terminal, or of the variable COLUMNS. `None` if lines may have any length.
    pub width: Option<usize>,
    /// Lines of the terminal, or of the variable LINES. `None` without a terminal.
    pub height: Option<usize>,
    pub has_colour: bool,
    pub is_terminal: bool,
}

impl Screen {
    /// A file or a pipe.
    #[cfg(test)]
    pub const PLAIN: Self =
        Self { width: None, height: None, has_colour: false, is_terminal: false };

    pub fn of_stdout() -> Self {
        let is_terminal = stdout().is_terminal();
        let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        let size = is_terminal.then(terminal_size::terminal_size).flatten();
        let extent = |name, measured: Option<u16>| {
            let chosen = variable(name).and_then(|text| text.parse().ok());
            chosen.or(measured.map(usize::from)).filter(|extent| *extent > 0)
        };
        Self {
            width: extent("COLUMNS", size.map(|(width, _)| width.0)),
            height: extent("LINES", size.map(|(_, height)| height.0)).filter(|_| is_terminal),
            // https://no-color.org
            has_colour: is_terminal
                && variable("NO_COLOR").is_none()
                && variable("TERM").is_none_or(|term| term != "dumb"),
            is_terminal,
        }
    }

    /// Returns the text in a style, if colours are shown.
    pub fn paint(self, style: Style, text: &str) -> String {
        if !self.has_colour || style == Style::Plain || text.is_empty() {
            return text.to_owned();
        }
        format!("\x1b[{}m{text}\x1b[0m", style.code())
    }
}

/// Meaning of a text, shown as a colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    Plain,
    Heading,
    Good,
    Warning,
    Bad,
    Past,
}

impl Style {
    const fn code(self) -> &'static str {
        match self {
            Self::Plain => "0",
            Self::Heading => "1",
            Self::Good => "32",
            Self::Warning => "33",
            Self::Bad => "31",
            Self::Past => "2",
        }
    }

    /// Returns the style of a member's status.
    pub fn of_status(status: &str) -> Self {
        match status {
            "alive" => Self::Good,
            "suspected" => Self::Warning,
            "dead" => Self::Bad,
            "left" | "unknown" => Self::Past,
            _ => Self::Plain,
        }
    }
}

/// Writes to standard output.
pub fn write(bytes: &[u8]) -> Outcome<()> {
    let mut out = Blocking(stdout().lock());
    out.write_all(bytes)?;
    Ok(out.flush()?)
}

/// Writes a text to standard output, followed by a line end if it has none.
pub fn print(text: &str) -> Outcome<()> {
    write(format!("{}\n", text.strip_suffix('\n').unwrap_or(text)).as_bytes())
}

/// Writes JSON to standard output, on one line.
pub fn print_json(json: &[u8]) -> Outcome<()> {
    print(&printable_json(&String::from_utf8_lossy(json)))
}

/// Writes a value to standard output as one line of JSON.
pub fn print_as_json(value: &impl Serialize) -> Outcome<()> {
    print_json(&serde_json::to_vec(value).unwrap_or_default())
}

/// Writes a message to standard error. It can quote other members, so it is escaped.
pub fn complain(text: &str) {
    let lines: String = text.lines().map(|line| printable(line) + "\n").collect();
    let _ = Blocking(stderr().lock()).write_all(lines.as_bytes()); // no other stream could report it
}

/// Runs `work` until it completes, or until nobody reads standard output any more, as after `| head -1`.
/// Writing would show that too, but only at the next event.
pub async fn while_read(work: impl Future<Output = Outcome>) -> Outcome {
    let (gone, learned) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || {
        seafoam_os::wait_until_unread();
        gone.send(())
    });
    tokio::select! {
        outcome = work => outcome,
        _ = learned => Ok(0),
    }
}

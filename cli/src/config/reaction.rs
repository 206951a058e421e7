//! Programs that run on events: which events, and which program.

use seafoam::api::text::shown;
use seafoam::{Event, EventKind, NodeStatus};

/// A program and the events on which it runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reaction {
    pub trigger: Trigger,
    /// The program and its arguments.
    pub command: Vec<String>,
}

/// Selects events by their kind, and changes of status by the new status.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trigger {
    kinds: Vec<EventKind>,
    statuses: Vec<NodeStatus>,
}

impl Trigger {
    /// Parses a list such as `dead,left,leader`.
    ///
    /// # Errors
    /// The message names the words that are accepted.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut trigger = Self { kinds: Vec::new(), statuses: Vec::new() };
        for word in text.split(',').map(str::trim) {
            if word == "all" {
                trigger.kinds.extend(EventKind::ALL);
            } else if let Some(kind) = EventKind::from_word(word) {
                trigger.kinds.push(kind);
            } else if let Some(status) = NodeStatus::from_word(word) {
                trigger.statuses.push(status);
            } else {
                let statuses = NodeStatus::ALL.iter().map(|status| status.word());
                let kinds = EventKind::ALL.iter().map(|kind| kind.word());
                let words: Vec<_> = statuses.chain(kinds).collect();
                return Err(format!(
                    "{} is not an event: expected all, or a list of {}",
                    shown(word),
                    words.join(", ")
                ));
            }
        }
        Ok(trigger)
    }

    pub fn matches(&self, event: &Event) -> bool {
        let status = if let Event::Status { status, .. } = event { Some(status) } else { None };
        self.kinds.contains(&event.kind())
            || status.is_some_and(|status| self.statuses.contains(status))
    }
}

impl Reaction {
    /// Creates a reaction from the words of an option or of the configuration file.
    ///
    /// # Errors
    /// The message says what is wrong with the event or the command.
    pub fn new(events: &str, command: Vec<String>) -> Result<Self, String> {
        let trigger = Trigger::parse(events)?;
        if command.first().is_none_or(String::is_empty) {
            return Err("the command is empty".to_owned());
        }
        Ok(Self { trigger, command })
    }

    /// Splits a command as a shell does, without running one.
    ///
    /// # Errors
    /// A quote is not closed.
    pub fn words(command: &str) -> Result<Vec<String>, String> {
        shlex::split(command)
            .ok_or_else(|| format!("{} has a quote without its end", shown(command)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_selected_by_kind_and_by_status() {
        let trigger = Trigger::parse("dead, merged").expect("words");
        assert!(trigger.matches(&Event::Merged { members: 2 }));
        assert!(!trigger.matches(&Event::Lagged { missed: 1 }));
        assert!(Trigger::parse("all").expect("all").matches(&Event::Closed { error: None }));
        let refused = Trigger::parse("dead,deaf").expect_err("no event");
        assert!(refused.starts_with("\"deaf\" is not an event"), "{refused}");
    }

    #[test]
    fn a_command_is_split_without_a_shell() {
        let words = Reaction::words("./notify 'two words' $HOME; ls").expect("words");
        assert_eq!(words, ["./notify", "two words", "$HOME;", "ls"]);
        assert!(Reaction::words("'open").is_err());
        assert!(Reaction::new("dead", Vec::new()).is_err());
    }
}

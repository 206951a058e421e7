//! `seafoam events`: one line for each event.

use clap::Args;
use serde::Deserialize;

use crate::client::{Event, Node, Quorum, Request, Target};
use crate::outcome::Outcome;
use crate::show::{
    Screen, Style, print, print_json, printable, printable_payload, time_of_day, verb_of,
    while_read,
};

/// Options of `seafoam events`.
#[derive(Args, Debug)]
pub struct Events {
    /// Only these kinds, such as status,leader,broadcast
    #[arg(long, value_name = "KIND,...")]
    kinds: Option<String>,

    /// Begin with the current members, the leader and the quorum
    #[arg(long)]
    initial: bool,

    /// Exit after this number of events
    #[arg(long, value_name = "NUMBER")]
    count: Option<u64>,

    /// Print each event as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Events {
    /// Runs until it is done, or until nobody reads its output.
    pub async fn run(self) -> Outcome {
        while_read(self.follow()).await
    }

    async fn follow(self) -> Outcome {
        let client = self.target.client().await?;
        let request = Request::get("/events").query("initial", [self.initial]);
        let mut events = client.events(request.query("kinds", self.kinds)).await?;
        let screen = Screen::of_stdout();
        let mut printed = 0;
        while self.count.is_none_or(|count| printed < count) {
            let data = events.next().await?;
            if self.json {
                print_json(data.as_bytes())?;
            } else {
                let Kind { kind } = client.parse(data.as_bytes())?;
                print(&line(&kind, &client.parse(data.as_bytes())?, screen))?;
            }
            printed += 1;
        }
        Ok(0)
    }
}

/// The kind of any event, even of one that this command does not know.
#[derive(Deserialize)]
struct Kind {
    kind: String,
}

/// Describes an event in one line.
fn line(kind: &str, event: &Event, screen: Screen) -> String {
    let name = |node: &Node| printable(&node.name);
    let text = match event {
        Event::Status { node, status, previous, source } => {
            let painted = screen.paint(Style::of_status(status), &printable(status));
            let by = if node.name == *source || source.is_empty() {
                String::new()
            } else {
                format!(", reported by {}", printable(source))
            };
            format!("{} {} {painted}, was {}{by}", name(node), verb_of(status), printable(previous))
        }
        Event::Broadcast { origin, bytes, text, .. } => {
            format!("{}: {}", name(origin), printable_payload(text.as_deref(), bytes))
        }
        Event::Message { sender, bytes, text } => {
            format!("{} to this node: {}", name(sender), printable_payload(text.as_deref(), bytes))
        }
        Event::Leader { leader: Some(node), term, .. } => {
            format!("{} leads, term {term}", name(node))
        }
        Event::Leader { leader: None, term, .. } => format!("nobody leads since term {term}"),
        Event::Validity { validity } => describe_quorum(validity),
        Event::Node { node } => format!("{} has changed its tags or its address", name(node)),
        Event::Conflict { node, other_address } => {
            format!("{} has a name that {} uses too", name(node), printable(other_address))
        }
        Event::Link { node, direction } => {
            format!("the link to {} works {}", name(node), printable(direction))
        }
        Event::Merged { members } => format!("{members} dead members have returned"),
        Event::Datacenter { number, lost: true } => format!("datacenter {number} does not respond"),
        Event::Datacenter { number, lost: false } => format!("datacenter {number} responds again"),
        Event::Lagged { missed: 0 } => "events may have been lost".to_owned(),
        Event::Lagged { missed } => format!("{missed} events were lost"),
        Event::Closed { .. } => "the node has closed".to_owned(),
        Event::Unknown => String::new(),
    };
    format!("{}  {:<10} {text}", time_of_day(), printable(kind))
}

fn describe_quorum(quorum: &Quorum) -> String {
    let state = printable(&quorum.state);
    if quorum.has_arbiter() {
        return format!("{state}, by the arbiter");
    }
    let count = quorum.seen.len() + quorum.missing.len();
    let missing = if quorum.missing.is_empty() {
        String::new()
    } else {
        format!("; missing: {}", printable(&quorum.missing.join(", ")))
    };
    format!("{state}: {} of {count} lighthouses{missing}", quorum.seen.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_described() {
        let screen = Screen::PLAIN;
        for (json, expected) in [
            (
                r#"{"kind":"status","node":{"name":"b"},"status":"dead","previous":"suspected","source":"c"}"#,
                "status     b is dead, was suspected, reported by c",
            ),
            (
                r#"{"kind":"broadcast","origin":{"name":"b"},"index":1,"label":"l","bytes":"aGk=","text":"h\u001bi"}"#,
                "broadcast  b: h\\u{1b}i",
            ),
            (
                r#"{"kind":"message","sender":{"name":"b"},"bytes":"/w=="}"#,
                "message    b to this node: /w== (base64)",
            ),
            (
                r#"{"kind":"leader","leader":null,"term":7,"scope":null}"#,
                "leader     nobody leads since term 7",
            ),
            (r#"{"kind":"of another version","field":[1]}"#, "of another version "),
        ] {
            let event = serde_json::from_str(json).expect(json);
            let Kind { kind } = serde_json::from_str(json).expect(json);
            let text = line(&kind, &event, screen);
            assert_eq!(text.get(11..), Some(expected), "{text}");
        }
    }
}

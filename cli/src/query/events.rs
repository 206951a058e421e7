//! `seafoam events`: one line for each event.

use clap::Args;

use crate::client::{Event, Node, Request, Target};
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
                print(&line(&client.parse(data.as_bytes())?, screen))?;
            }
            printed += 1;
        }
        Ok(0)
    }
}

fn name(node: Option<&Node>) -> String {
    node.map_or_else(|| "?".to_owned(), |node| printable(&node.name))
}

/// Describes an event in one line.
fn line(event: &Event, screen: Screen) -> String {
    let node = name(event.node.as_ref());
    let payload = || printable_payload(event.text.as_deref(), &event.bytes);
    let text = match &*event.kind {
        "status" => {
            let status = screen.paint(Style::of_status(&event.status), &printable(&event.status));
            let is_own = event.node.as_ref().is_some_and(|node| node.name == event.source);
            let by = if is_own || event.source.is_empty() {
                String::new()
            } else {
                format!(", reported by {}", printable(&event.source))
            };
            let verb = verb_of(&event.status);
            format!("{node} {verb} {status}, was {}{by}", printable(&event.previous))
        }
        "broadcast" => format!("{}: {}", name(event.origin.as_ref()), payload()),
        "message" => format!("{} to this node: {}", name(event.sender.as_ref()), payload()),
        "leader" => match &event.leader {
            Some(leader) => format!("{} leads, term {}", printable(&leader.name), event.term),
            None => format!("nobody leads since term {}", event.term),
        },
        "validity" => event.validity.as_ref().map_or_else(String::new, |quorum| {
            if quorum.has_arbiter() {
                return format!("{}, by the arbiter", printable(&quorum.state));
            }
            let count = quorum.seen.len() + quorum.missing.len();
            let missing = if quorum.missing.is_empty() {
                String::new()
            } else {
                format!("; missing: {}", printable(&quorum.missing.join(", ")))
            };
            format!(
                "{}: {} of {count} lighthouses{missing}",
                printable(&quorum.state),
                quorum.seen.len()
            )
        }),
        "node" => format!("{node} has changed its tags or its address"),
        "conflict" => {
            format!("{node} has a name that {} uses too", printable(&event.other_address))
        }
        "link" => format!("the link to {node} works {}", printable(&event.direction)),
        "merged" => format!("{} dead members have returned", event.members),
        "datacenter" if event.lost => format!("datacenter {} does not respond", event.number),
        "datacenter" => format!("datacenter {} responds again", event.number),
        "lagged" if event.missed == 0 => "events may have been lost".to_owned(),
        "lagged" => format!("{} events were lost", event.missed),
        "closed" => "the node has closed".to_owned(),
        _ => String::new(),
    };
    format!("{}  {:<10} {text}", time_of_day(), printable(&event.kind))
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
                r#"{"kind":"broadcast","origin":{"name":"b"},"bytes":"aGk=","text":"h\u001bi"}"#,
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
            let text = line(&event, screen);
            assert_eq!(text.get(11..), Some(expected), "{text}");
        }
    }
}

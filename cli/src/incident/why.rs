//! `seafoam why`: what is known about members that are suspected or dead, or whose programs hang.

use clap::Args;

use super::health::Health;
use super::lookup::{matching, near, unknown};
use crate::client::{self, Client, Member, Members, Node, Request, Target};
use crate::outcome::{NO, Outcome, yes_or_no};
use crate::show::{Screen, Style, complain, print, print_json, printable, span, verb_of};

/// Silence of a healthy member that needs a word of explanation.
const LONG_SILENCE_MILLIS: u64 = 10_000;

/// What to do about a member that encrypts with another key.
pub const KEY_FIX: &str = "install both keys on both nodes, then run `seafoam keys rotate`";

/// Options of `seafoam why`.
#[derive(Args, Debug)]
pub struct Why {
    /// Name, address or host of the member [default: all members in trouble]
    member: Option<String>,

    /// Print the node's response as one line of JSON for each member
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Why {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let mut all = client.members_with_health().await?;
        let Some(text) = &self.member else {
            if !self.json {
                print(&Health::of(&all).line(Screen::of_stdout()))?;
            }
            all.sort_by_urgency();
            let troubled: Vec<_> =
                all.members.iter().filter(|node| all.is_troubled(node)).collect();
            return self.show(&client, &all, &troubled).await.map(|_| 0);
        };
        let mut found = matching(&all.members, text);
        if let Some(at) = found.first().and_then(|node| node.socket())
            && text.parse() == Ok(at)
            && found.len() > 1
        {
            // Several processes have had this address, and the node knows which one is the latest.
            let latest: Node = client.read(Request::member(text)).await?;
            found.retain(|node| node.name == latest.name);
        }
        if !found.is_empty() {
            return yes_or_no(self.show(&client, &all, &found).await? > 0);
        }
        // A guess helps people, and the exit code keeps scripts from relying on it.
        let near = near(&all.members, text);
        complain(&format!("seafoam: {}", unknown(text, &near)));
        if near.len() == 1 && !self.json {
            self.show(&client, &all, &near).await?;
        }
        Ok(NO)
    }

    /// Explains members, and returns the number of those that are still in the table.
    async fn show(&self, client: &Client, all: &Members, nodes: &[&Node]) -> Outcome<usize> {
        let mut shown = 0;
        for node in nodes {
            let answer = match client.ask(Request::member(&node.name)).await {
                Err(failure) if failure.exit == NO => continue, // it was removed meanwhile
                answer => answer?,
            };
            let member = client.parse(&answer)?;
            if self.json {
                print_json(&answer)?;
            } else {
                let gap = if shown > 0 || self.member.is_none() { "\n" } else { "" };
                let link = all.links.get(&node.name).map(String::as_str);
                print(&format!("{gap}{}", explain(&member, link, Screen::of_stdout())))?;
            }
            shown += 1;
        }
        Ok(shown)
    }
}

/// A line below the first one: its label and its text.
type Fact = (&'static str, String);

/// Returns the lines about one member. `link` is the direction that works, if only one does.
fn explain(member: &Member, link: Option<&str>, screen: Screen) -> String {
    let Member { node, why, stuck_groups, .. } = member;
    let status = screen.paint(Style::of_status(&node.status), &printable(&node.status));
    let mut text = format!("{} {} {status}", printable(&node.name), verb_of(&node.status));
    text += &match why {
        Some(why) => format!(" (for {})", span(why.since_millis)),
        None => format!("; last heard {} ago", span(node.age_millis)),
    };
    if node.status == "alive" && node.age_millis > LONG_SILENCE_MILLIS {
        text += ", which is normal: other members watch it";
    }
    if !stuck_groups.is_empty() {
        let groups = printable(&stuck_groups.join(", "));
        let noun = if stuck_groups.len() == 1 { "group" } else { "groups" };
        text += &format!(
            "\n  its program does not read from the {noun} {groups}: it hangs, or a handler waits"
        );
    }
    let mut facts: Vec<_> = link.map(one_way).into_iter().collect();
    match (member.blocking_key(), why) {
        (Some(keys), Some(_)) => {
            facts.extend([("cause", keys.to_owned()), ("next step", KEY_FIX.to_owned())]);
        }
        (Some(keys), None) => facts.push(("keys", keys.to_owned())),
        (None, _) => facts.extend(why.iter().flat_map(|why| cause(node, why))),
    }
    facts.extend(process(node));
    facts.extend(why.iter().flat_map(evidence));
    for (label, fact) in facts {
        text += &format!("\n  {label:<15}{}", printable(&fact));
    }
    text
}

fn one_way(direction: &str) -> Fact {
    let text = match direction {
        "inbound" => "the packets of this node do not reach it",
        _ => "its packets do not reach this node",
    };
    ("one-way link", format!("{text}; check firewalls and routes"))
}

fn cause(node: &Node, why: &client::Why) -> [Fact; 2] {
    let (host, port) = (node.ip.as_ref().unwrap_or(&node.address), node.port);
    let (cause, advice) = match why.verdict() {
        "gone" => ("the process has ended", format!("read the end of its log on {host}")),
        "hung" => (
            "the process is paused or overloaded, or UDP is blocked",
            format!("check CPU and swap on {host}, then UDP port {port}"),
        ),
        "silent" => (
            "the host is down or cut off",
            format!("check that {host} runs, then port {port} for UDP and TCP"),
        ),
        _ => ("not known yet", format!("check the process and the host {host}")),
    };
    [("cause", cause.to_owned()), ("next step", advice)]
}

fn process(node: &Node) -> Vec<Fact> {
    let Some(about) = node.about() else { return Vec::new() };
    let (pid, started) = (about.pid, span(about.uptime_millis()));
    vec![
        ("program", format!("{} ({}, seafoam {})", about.program, about.language, about.version)),
        ("process", format!("{pid} on {} ({}), started {started} ago", about.host, node.address)),
    ]
}

fn evidence(why: &client::Why) -> Vec<Fact> {
    let mut facts = vec![("last heard", format!("{} ago", span(why.heard_millis)))];
    if !why.accuser.is_empty() {
        let text = format!("{}, {} ago", why.accuser, span(why.suspected_millis));
        facts.push(("suspected by", text));
    }
    for (index, witness) in why.witnesses.iter().enumerate() {
        let ago = why.witness_millis.get(index).map(|millis| format!(", {} ago", span(*millis)));
        let hint = why.witness_hints.get(index).map_or("", |hint| probe_result(hint));
        facts.push(("confirmed by", format!("{witness}{}{hint}", ago.unwrap_or_default())));
    }
    let ping = if why.own_ping_failed { "its ping has failed" } else { "has not pinged it since" };
    facts.push(("this node", format!("{ping}{}", probe_result(&why.own_hint))));
    for (label, names) in
        [("relays failed", &why.helpers_failed), ("relays silent", &why.helpers_silent)]
    {
        facts.extend((!names.is_empty()).then(|| (label, names.join(", "))));
    }
    if why.own_health > 2 {
        let health = why.own_health;
        facts.push((
            "doubt",
            format!("this node is in trouble too (health {health} of 8, 0 is best)"),
        ));
    }
    facts
}

/// Describes the result of a TCP probe.
fn probe_result(hint: &str) -> &'static str {
    match hint {
        "gone" => "; the host refuses connections",
        "hung" => "; the host accepts connections",
        "silent" => "; the host does not answer",
        _ => "",
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn explained(answer: &str) -> String {
        explain(&serde_json::from_str(answer).unwrap(), None, Screen::PLAIN)
    }

    #[test]
    fn a_program_that_does_not_read_is_reported_for_a_member_that_is_alive() {
        let text = explained(
            r#"{"name": "b", "status": "alive", "age_millis": 400, "why": null, "stuck_groups": ["chat", "a\u001b"]}"#,
        );
        let stuck = "its program does not read from the groups chat, a\\u{1b}: it hangs, or a handler waits";
        assert_eq!(text, format!("b is alive; last heard 0.4 s ago\n  {stuck}"));
    }

    #[test]
    fn another_key_is_the_cause_unless_the_process_is_gone() {
        let text = |hint: &str| {
            explained(&format!(
                r#"{{"name": "b", "status": "dead", "stuck_groups": [], "key_mismatch": "key 1a2b", "why": {{"own_hint": "{hint}"}}}}"#
            ))
        };
        assert!(text("hung").contains("cause          key 1a2b") && !text("hung").contains("UDP"));
        assert!(!text("gone").contains("1a2b"));
    }

    #[test]
    fn the_status_left_has_its_own_verb() {
        let text =
            explained(r#"{"name": "b", "status": "left", "age_millis": 400, "stuck_groups": []}"#);
        assert_eq!(text, "b has left; last heard 0.4 s ago");
    }
}

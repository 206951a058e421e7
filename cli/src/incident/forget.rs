//! `seafoam forget`: removes members that will not return from all tables.

use clap::Args;

use super::lookup::{matching, near, unknown};
use crate::client::{Node, Request, Target, encoded};
use crate::outcome::{Failure, NO, Outcome, USAGE};
use crate::show::{complain, list, print, print_json, printable};

/// Options of `seafoam forget`.
#[derive(Args, Debug)]
pub struct Forget {
    /// Names or addresses of members that are dead or have left
    #[arg(value_name = "MEMBER", required_unless_present = "dead")]
    members: Vec<String>,

    /// Forget all dead members
    #[arg(long, conflicts_with = "members")]
    dead: bool,

    /// Print each forgotten member as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Forget {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let all = client.members().await?;
        let chosen = self.choose(&all.members)?;
        if chosen.is_empty() {
            complain("no member is dead");
        }
        let mut code = 0;
        for node in chosen {
            let request = Request::post(format!("/members/{}/forget", encoded(&node.name)));
            match client.ask(request).await {
                Ok(answer) if self.json => print_json(&answer)?,
                Ok(_) => print(&printable(&format!("forgot {}", node.name)))?,
                // The member has returned or was removed since the table was read.
                Err(failure) if [NO, USAGE].contains(&failure.exit) => {
                    complain(&format!("seafoam: {failure}"));
                    code = NO;
                }
                Err(failure) => return Err(failure),
            }
        }
        Ok(code)
    }

    /// Checks all arguments, so that a wrong one changes nothing.
    fn choose<'a>(&self, members: &'a [Node]) -> Outcome<Vec<&'a Node>> {
        if self.dead {
            return Ok(members.iter().filter(|node| node.status == "dead").collect());
        }
        let mut chosen = self
            .members
            .iter()
            .map(|text| forgettable(members, text))
            .collect::<Outcome<Vec<_>>>()?;
        chosen.sort_by_key(|node| &node.name);
        chosen.dedup();
        Ok(chosen)
    }
}

/// Returns the one member that a text means, if it is not healthy.
fn forgettable<'a>(members: &'a [Node], text: &str) -> Outcome<&'a Node> {
    let (healthy, ended): (Vec<_>, Vec<_>) =
        matching(members, text).into_iter().partition(|node| node.is_healthy());
    match (&*ended, healthy.first()) {
        ([node], _) => Ok(node),
        ([], None) => Err(unknown(text, &near(members, text))),
        ([], Some(Node { name, status, .. })) => {
            let rule = "only a member that is dead or has left can be forgotten";
            Err(Failure::new(NO, format!("{name} is {status}: {rule}")))
        }
        _ => {
            let names = list(&ended.iter().map(|node| &node.name).collect::<Vec<_>>(), 4);
            Err(Failure::usage(format!("{text:?} matches {names}: give their names, or --dead")))
        }
    }
}

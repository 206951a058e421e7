//! `seafoam maps`: the size and the copies of each map that a node has opened.

use clap::Args;
use serde::Deserialize;

use crate::client::{Request, Target};
use crate::outcome::{NO, Outcome};
use crate::show::{Screen, Table, complain, print, print_json, printable};

/// Options of `seafoam maps`.
#[derive(Args, Debug)]
pub struct Maps {
    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

#[derive(Deserialize)]
struct MapInfo {
    name: String,
    entries: u64,
    bytes: u64,
    max_bytes: u64,
    copies: Vec<String>,
    resets: u64,
    problem: Option<String>,
}

impl Maps {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let response = client.ask(Request::get("/maps")).await?;
        let maps: Vec<MapInfo> = client.parse(&response)?;
        if self.json {
            print_json(&response)?;
        } else if maps.is_empty() {
            complain("this node has opened no map");
        } else {
            let mut table = Table::new(&["MAP", "ENTRIES", "BYTES", "LIMIT", "RESETS", "COPIES"]);
            for map in &maps {
                let [entries, bytes, limit, resets] =
                    [map.entries, map.bytes, map.max_bytes, map.resets]
                        .map(|number| number.to_string());
                table.row(
                    [
                        printable(&map.name),
                        entries,
                        bytes,
                        limit,
                        resets,
                        printable(&map.copies.join(", ")),
                    ]
                    .map(Into::into),
                );
                map.problem
                    .iter()
                    .for_each(|problem| complain(&format!("{}: {problem}", map.name)));
            }
            print(&table.render(Screen::of_stdout()))?;
        }
        Ok(if maps.is_empty() || maps.iter().any(|map| map.problem.is_some()) { NO } else { 0 })
    }
}

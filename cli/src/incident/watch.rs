//! `seafoam watch`: the table of members, kept up to date.

use std::time::Duration;

use clap::Args;
use tokio::time::{Instant, timeout_at};

use super::members::{Filter, plain_table};
use super::overview::Overview;
use crate::client::{Client, EventStream, Members, Request, Target};
use crate::outcome::Outcome;
use crate::show::{Screen, cut, print, printable, time_of_day, while_read, write};

/// Interval at which a terminal is drawn, so that durations move.
const TICK: Duration = Duration::from_secs(1);
/// Number of ticks without an event after which the node is asked again, for its ping times.
const TICKS_PER_REQUEST: u32 = 2;
/// Time in which events are collected, because many arrive at once when a host fails.
const DEBOUNCE: Duration = Duration::from_millis(100);

/// Options of `seafoam watch`.
#[derive(Args, Debug)]
pub struct Watch {
    #[command(flatten)]
    filter: Filter,

    /// Print all members as one line of JSON after each change
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Watch {
    /// Runs until its output is closed, or something fails.
    pub async fn run(self) -> Outcome {
        while_read(self.follow()).await
    }

    async fn follow(self) -> Outcome {
        let client = self.target.client().await?;
        let request = Request::get("/events?kinds=status,leader,node,validity");
        let mut events = client.events(request).await?;
        let is_drawn = Screen::of_stdout().is_terminal && !self.json;
        loop {
            if is_drawn {
                self.draw_until_stale(&client, &mut events).await?;
            } else {
                self.print(&client).await?;
                events.next().await?;
                skip_burst(&mut events).await?;
            }
        }
    }

    async fn print(&self, client: &Client) -> Outcome<()> {
        let for_people = |all: &Members| {
            let table = plain_table(all).render(Screen::of_stdout());
            print(&format!("{}\n\n{table}", title(&all.local)))
        };
        client.print(self.filter.request(), self.json, for_people).await
    }

    /// Requests the members, and draws them until an event arrives or the ping times are old.
    async fn draw_until_stale(&self, client: &Client, events: &mut EventStream) -> Outcome<()> {
        let overview = Overview::ask(client, &self.filter).await?;
        for _ in 0..TICKS_PER_REQUEST {
            draw(&overview)?;
            if let Ok(event) = tokio::time::timeout(TICK, events.next()).await {
                event?;
                return skip_burst(events).await;
            }
        }
        Ok(())
    }
}

fn title(local: &str) -> String {
    format!("{}  seen by {}", time_of_day(), printable(local))
}

/// Overwrites the terminal from its top. Clearing it first would flicker.
fn draw(overview: &Overview) -> Outcome<()> {
    // The size of the window can change.
    let screen = Screen::of_stdout();
    let below_title = Screen { height: screen.height.map(|lines| lines - 1), ..screen };
    let title = cut(&title(overview.local()), screen.width.unwrap_or(usize::MAX));
    let text = format!("{title}\n{}", overview.render(below_title));
    let lines: String = text.lines().flat_map(|line| ["\x1b[2K", line, "\n"]).collect();
    write(format!("\x1b[H{lines}\x1b[J").as_bytes())
}

/// Discards the events that arrive within [`DEBOUNCE`].
async fn skip_burst(events: &mut EventStream) -> Outcome<()> {
    let deadline = Instant::now() + DEBOUNCE;
    while Instant::now() < deadline
        && let Ok(event) = timeout_at(deadline, events.next()).await
    {
        event?;
    }
    Ok(())
}

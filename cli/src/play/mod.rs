//! `seafoam play`: the live page of a simulated cluster, in which people can break things.

mod game;
mod node;
mod setup;
mod stage;

use std::io::IsTerminal;

use clap::Args;
use seafoam::Result;
use seafoam::play::{Endpoint, File, Member, Simulation, Source};

use crate::outcome::{Failure, Outcome};
use crate::show::print;
use crate::signals::{INT, Signals, TERM};
use node::Simulated;
use setup::{MAX_SPEED, Setup, Wish};
use stage::Stage;

/// Files of the page that only this command serves.
const FILES: &[File] = &[
    ("play.js", include_str!("page/play.js")),
    ("stage.js", include_str!("page/stage.js")),
    ("layout.js", include_str!("page/layout.js")),
    ("node.js", include_str!("page/node.js")),
    ("controls.js", include_str!("page/controls.js")),
    ("story.js", include_str!("page/story.js")),
    ("play.css", include_str!("page/play.css")),
];

/// Options of `seafoam play`.
#[derive(Args, Debug)]
pub struct Play {
    #[command(flatten)]
    setup: Setup,

    /// Seconds that pass in a second, from 0 to 100. The page can change it
    #[arg(long, value_name = "FACTOR", default_value = "1", value_parser = speed)]
    speed: f64,

    /// Port of the page on this machine. 0 takes a free one
    #[arg(long, default_value = "0")]
    port: u16,

    /// Only print the address of the page, and do not open a browser
    #[arg(long)]
    no_open: bool,
}

fn speed(text: &str) -> std::result::Result<f64, String> {
    let speed = text.parse().ok().filter(|speed| (0.0..=MAX_SPEED).contains(speed));
    speed.ok_or_else(|| format!("expected a number from 0 to {MAX_SPEED}"))
}

impl Play {
    /// Runs until a signal asks it to end.
    pub async fn run(self) -> Outcome {
        let stage = Stage::start(self.setup, self.speed)?;
        let endpoint = Endpoint::bind(self.port).map_err(|error| {
            Failure::usage(format!("--port {}: {}", self.port, error.message()))
        })?;
        let mut signals = Signals::open(&[INT, TERM])?;
        let url = endpoint.url();
        print(&url)?;
        if !self.no_open && std::io::stdout().is_terminal() {
            crate::browser::open(&url);
        }
        tokio::select! {
            () = endpoint.serve(SimulatedSource(stage)) => {}
            _ = signals.next() => {}
        }
        Ok(0)
    }
}

/// The simulated cluster behind the endpoint.
struct SimulatedSource(Stage);

impl Source for SimulatedSource {
    fn member(&self, name: &str) -> Result<Box<dyn Member>> {
        Ok(Box::new(Simulated { stage: self.0.clone(), name: name.to_owned() }))
    }

    fn simulation(&self) -> Option<&dyn Simulation> {
        Some(self)
    }
}

impl Simulation for SimulatedSource {
    fn files(&self) -> &'static [File] {
        FILES
    }

    fn play(&self, body: Option<&[u8]>) -> Result<String> {
        let wish = body.map(Wish::read).transpose()?;
        self.0.ask(move |player| {
            if let Some(wish) = &wish {
                player.fulfil(wish)?;
            }
            Ok(player.frame())
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;

    /// Sends a request and returns the status and the JSON of the answer.
    async fn ask(url: &str, line: &str, body: &str) -> (u16, Value) {
        let at = url.trim_start_matches("http://").trim_end_matches('/');
        let length = body.len();
        let request = format!(
            "{line} HTTP/1.1\r\nHost: {at}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
        );
        let mut stream = TcpStream::connect(at).await.expect("it listens");
        stream.write_all(request.as_bytes()).await.expect("it reads");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.expect("an answer");
        let (head, body) = answer.split_once("\r\n\r\n").expect("a head");
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
        (status, serde_json::from_str(body).unwrap_or_default())
    }

    async fn pass(url: &str, seconds: u32) {
        let skip = json!({"do": "skip", "millis": seconds * 1000}).to_string();
        assert_eq!(ask(url, "POST /play", &skip).await.0, 200);
    }

    async fn with_cluster(test: impl AsyncFnOnce(&str, &Stage)) {
        let setup = Setup { nodes: 5, voters: 3, seed: 1, loss: 0, latency: 1 };
        let stage = Stage::start(setup, 0.0).expect("a cluster");
        let endpoint = Endpoint::bind(0).expect("a port");
        let url = endpoint.url();
        tokio::select! {
            () = endpoint.serve(SimulatedSource(stage.clone())) => panic!("it serves until the test ends"),
            () = test(&url, &stage) => {}
        }
    }

    #[tokio::test]
    async fn each_node_answers_what_it_knows() {
        with_cluster(async |url, stage| {
            pass(url, 5).await;
            let cut =
                |player: &mut stage::Player| player.game.cluster.cut_one_way(&["n1"], &["n2"]);
            stage.ask(cut).expect("they exist");
            pass(url, 20).await;
            let links = async |node: &str| {
                let (status, members) = ask(url, &format!("GET /from/{node}/members"), "").await;
                assert_eq!((status, &members["local"]), (200, &json!(node)));
                members["links"].clone()
            };
            assert_eq!(links("n0").await, json!({}));
            assert_eq!(links("n1").await, json!({"n2": "inbound"}));
            assert_eq!(links("n2").await, json!({"n1": "outbound"}));

            let (_, leader) = ask(url, "GET /leader", "").await;
            let name = leader["leader"]["name"].as_str().expect("a leader").to_owned();
            assert!(leader["since"].is_u64(), "{leader}");
            let (_, own) = ask(url, &format!("GET /from/{name}/leader"), "").await;
            assert_eq!(own["is_leader"], true);

            let kill = json!({"do": "kill", "node": "n4"}).to_string();
            assert_eq!(ask(url, "POST /play", &kill).await.0, 200);
            pass(url, 5).await;
            assert_eq!(ask(url, "GET /members/n4", "").await.1["why"]["own_hint"], "gone");
            assert_eq!(ask(url, "GET /from/n4/members", "").await.0, 503, "it does not run");
        })
        .await;
    }

    #[tokio::test]
    async fn wrong_requests_are_explained() {
        with_cluster(async |url, _| {
            for (line, body, status, part) in [
                ("GET /from/n9/members", "", 404, "n0, n1"),
                ("POST /broadcast", "x", 503, "simulated"),
                ("PUT /play", "", 405, "GET and POST"),
                ("POST /play", "", 400, "nothing to do"),
                ("POST /play", r#"{"do": "dance"}"#, 400, "`kill`"),
                ("POST /play", r#"{"do": "speed", "factor": -1}"#, 400, "0 to 100"),
                ("POST /play", r#"{"do": "skip", "millis": 999999}"#, 400, "60000"),
                ("GET /page/none.js", "", 404, "none.js"),
            ] {
                let (found, answer) = ask(url, line, body).await;
                assert_eq!(found, status, "{line} {body}: {answer}");
                let text = answer["error"]["message"].as_str().unwrap_or_default();
                assert!(text.contains(part), "{line} {body}: {text}");
            }
            assert_eq!(ask(url, "GET /?member=n1", "").await.0, 200);
            assert_eq!(ask(url, "GET /from/n2", "").await.0, 307);
            assert_eq!(ask(url, "GET /from/n2/page/play.js", "").await.0, 200);
        })
        .await;
    }
}

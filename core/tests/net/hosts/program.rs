//! Processes on the machines of a [`Network`](super::network::Network), as the test sees them.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::role::{ANSWER, Role};
use crate::net_support::{LONG, this_test};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A process that answers each line of its input. Dropping it kills the process.
pub struct Program {
    child: Child,
    questions: ChildStdin,
    answers: Receiver<String>,
}

/// What a node reports about itself.
#[derive(Debug)]
pub struct State {
    pub name: String,
    pub address: String,
    /// The status and the address of each node, by its name.
    pub nodes: BTreeMap<String, (String, String)>,
    warnings: Vec<String>,
}

impl State {
    /// Returns the status and the address of a node.
    pub fn node(&self, name: &str) -> Option<(&str, &str)> {
        self.nodes.get(name).map(|(status, address)| (&**status, &**address))
    }

    /// Returns the addresses of all nodes, sorted as text.
    pub fn addresses(&self) -> Vec<&str> {
        let mut all: Vec<_> = self.nodes.values().map(|(_, address)| &**address).collect();
        all.sort_unstable();
        all
    }

    pub fn alive(&self) -> usize {
        self.nodes.values().filter(|(status, _)| status == "alive").count()
    }

    /// Returns the number of warnings that contain all of these words.
    pub fn warnings(&self, words: &[&str]) -> usize {
        self.warnings.iter().filter(|text| words.iter().all(|word| text.contains(word))).count()
    }
}

impl Program {
    pub fn start(namespace: &str, role: &Role) -> Self {
        let test = this_test();
        let mut command = Command::new("ip");
        command.args(["netns", "exec", namespace]).arg(test.get_program()).args(test.get_args());
        role.assign(&mut command);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (questions, output) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
        let (sender, answers) = mpsc::channel();
        std::thread::spawn(move || {
            let lines = BufReader::new(output).lines().map_while(Result::ok);
            let mut answers = lines.filter_map(|line| Some(line.split_once(ANSWER)?.1.to_owned()));
            answers.try_for_each(|answer| sender.send(answer))
        });
        Self { child, questions, answers }
    }

    /// Returns the present answer of the program. The first one shows that it has started.
    pub fn ask(&self) -> Value {
        writeln!(&self.questions).unwrap();
        serde_json::from_str(&self.answers.recv_timeout(LONG).expect("an answer")).unwrap()
    }

    /// Returns the error with which the start of a node has failed.
    pub fn error(&self) -> String {
        serde_json::from_value(self.ask()).expect("the start fails")
    }

    pub fn state(&self) -> State {
        let answer = self.ask();
        let (name, address, nodes, warnings) = serde_json::from_value(answer.clone())
            .unwrap_or_else(|_| panic!("the node has not started: {answer}"));
        let mut state = State { name, address, nodes, warnings };
        // Any node logs this one if the machine stalls.
        state.warnings.retain(|text| !text.contains("This node is overloaded"));
        state
    }

    /// Returns the first state of the node for which a condition holds.
    pub fn until(&self, holds: impl Fn(&State) -> bool) -> State {
        let begin = Instant::now();
        loop {
            let state = self.state();
            if holds(&state) {
                return state;
            }
            assert!(begin.elapsed() < LONG, "not within {LONG:?}: {state:#?}");
            std::thread::park_timeout(POLL_INTERVAL);
        }
    }

    /// Waits until the node lists exactly `count` nodes as alive.
    pub fn meets(&self, count: usize) -> State {
        self.until(|state| state.alive() == count)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // These fail only if the process has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

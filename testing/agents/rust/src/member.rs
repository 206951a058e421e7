//! The role `member`: a node that reports when it leads.

use std::io::Write;
use std::os::unix::net::UnixStream;
use std::thread;
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use seafoam::{Cluster, Config};

use crate::Outcome;
use crate::load::Load;

const SAMPLE: Duration = Duration::from_millis(5);
const GAP_NANOS: i64 = 1_000_000_000; // a longer gap between samples is a pause
const TICK_NANOS: i64 = 20_000_000; // interval between writes, and between calls of `leader`
const LEAVE: Duration = Duration::from_secs(3);

/// The clock that the agents of all languages read; `Instant` does not expose its value.
pub(crate) fn now() -> i64 {
    let at = clock_gettime(ClockId::Monotonic);
    at.tv_sec * 1_000_000_000 + at.tv_nsec
}

/// Returns a text as a JSON string.
pub(crate) fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            letter if letter.is_control() => quoted.push(' '),
            letter => quoted.push(letter),
        }
    }
    quoted + "\""
}

/// Returns the term in which this node leads, or 0, between two readings of the clock.
fn ask(cluster: &Cluster) -> (i64, u64, i64) {
    let before = now();
    let lease = cluster.is_leader().then(|| cluster.lease().ok().flatten()).flatten();
    (before, lease.map_or(0, |lease| lease.term), now())
}

/// Returns a function that takes one sample. `write` sends a write with a term to the register.
fn sampler(cluster: &Cluster, write: impl Fn(&str, u64)) -> impl FnMut() {
    let (mut held, mut ticked, mut last) = (0, 0, now());
    let (mut leader, mut reported) = (String::from("null"), String::new());
    move || {
        let (mut before, mut term, mut at) = ask(cluster);
        if at - last > GAP_NANOS {
            if at - before > GAP_NANOS {
                (before, term, at) = ask(cluster); // paused between two calls
            }
            let (gap, leads) = (at - last, term != 0);
            println!(r#"{{"event":"woke","at":{at},"gap":{gap},"leads":{leads}}}"#);
            if held != 0 {
                write("late", held); // like a thread that was paused between check and write
            }
        }
        let is_tick = at - ticked > TICK_NANOS || term != held;
        if is_tick && let Ok(node) = cluster.leader() {
            leader = node.map_or_else(|| "null".to_owned(), |node| quoted(&node.name));
            ticked = at;
        }
        let view = format!(r#""term":{term},"valid":{},"leader":{leader}"#, cluster.is_valid());
        if term != 0 || view != reported {
            println!(r#"{{"event":"sample","before":{before},"at":{at},{view}}}"#);
        }
        if term != 0 && is_tick {
            write("write", term);
        }
        (held, last, reported) = (term, at, view);
    }
}

pub(crate) fn run() -> Outcome {
    let cluster = Cluster::start(Config::from_env()?).wait()?;
    let local = cluster.local_node()?;
    let (name, generation) = (local.name.to_string(), local.generation);
    let word = quoted(&name);
    println!(r#"{{"event":"started","at":{},"node":{word},"generation":{generation}}}"#, now());
    let register = std::env::var_os("LAB_REGISTER").map(UnixStream::connect).transpose()?;
    let mut sample = sampler(&cluster, |how, term| {
        if let Some(mut register) = register.as_ref()
            && let Err(error) = writeln!(register, "{how} {name} {term}")
        {
            eprintln!("register: {error}");
        }
    });
    let load = Load::open(&cluster)?;
    thread::scope(|scope| {
        let commands = scope.spawn(|| load.obey(&cluster));
        while !commands.is_finished() {
            sample();
            load.look(now());
            thread::sleep(SAMPLE);
        }
    });
    cluster.leave(LEAVE).wait()?;
    Ok(cluster.close().wait()?)
}

//! What programs do in groups, on loopback: `groups --redis 127.0.0.1:6379` also measures a Redis
//! server that does the same.

#![allow(clippy::print_stdout)] // a command
#![allow(clippy::wildcard_enum_match_arm)] // each part waits for one kind of event

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use lexopt::{Arg, ValueExt};
use seafoam::{Cluster, Config, Group, GroupEvent, GroupOptions};

type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

const LONG: Duration = Duration::from_secs(60);
const REQUESTS: usize = 5000;
/// Number of messages that are on their way at the same time.
const WINDOW: usize = 256;
const RECEIVERS: usize = 2;
const STATE_BYTES: usize = 10 << 20;
/// Payload sizes, and the number of messages of each.
const SIZES: [(usize, usize); 3] = [(100, 100_000), (2_000, 50_000), (50_000, 4_000)];

/// Starts nodes that know each other.
fn start(name: &str, count: usize) -> Outcome<Vec<Cluster>> {
    let config = || Config::new().without_env().listen_port(0_u16).multicast_enabled(false);
    let config = || config().cluster_name(format!("bench-{name}-{}", std::process::id()));
    let first = Cluster::start(config()).wait()?;
    let seed = first.local_node()?.address.to_string();
    let others = (1..count).map(|_| Cluster::start(config().initial_hosts([seed.as_str()])).wait());
    let mut clusters = vec![first];
    clusters.extend(others.collect::<Result<Vec<_>, _>>()?);
    Ok(clusters)
}

fn join(clusters: &[Cluster], name: &str) -> Outcome<Vec<Group>> {
    let groups = clusters.iter().map(|cluster| cluster.group(name));
    let groups = groups.collect::<Result<Vec<_>, _>>()?;
    for group in &groups {
        group.ready(clusters.len(), LONG).wait()?;
    }
    Ok(groups)
}

/// Answers requests with their own payloads, until the group ends.
fn answer(group: &Group) -> Outcome<()> {
    while let Some(event) = group.events().next_timeout(LONG)? {
        match &*event {
            GroupEvent::Request { id, bytes, .. } => group.reply(*id, bytes)?,
            GroupEvent::Closed { .. } => break,
            _ => {}
        }
    }
    Ok(())
}

fn requests() -> Outcome<()> {
    let clusters = start("requests", 2)?;
    let groups = join(&clusters, "echo")?;
    let to = clusters.last().ok_or("no node")?.local_node()?.name.to_string();
    thread::scope(|scope| {
        let [asking, answering] = &groups[..] else { return Err("two groups".into()) };
        scope.spawn(|| answer(answering));
        let mut times = Vec::with_capacity(REQUESTS);
        for _ in 0..REQUESTS {
            let begun = Instant::now();
            asking.request(&to, &[7; 100], LONG).wait()?;
            times.push(begun.elapsed());
        }
        answering.leave();
        times.sort_unstable();
        let at = |part: usize| times.get(times.len() * part / 100).copied().unwrap_or_default();
        println!("request and answer, 100 B: p50 {:?}, p99 {:?}", at(50), at(99));
        Ok(())
    })
}

fn question(count: usize) -> Outcome<()> {
    let clusters = start("question", count)?;
    let groups = join(&clusters, "load")?;
    thread::scope(|scope| {
        let (asking, others) = groups.split_first().ok_or("no group")?;
        others.iter().for_each(|group| drop(scope.spawn(|| answer(group))));
        for round in ["first", "second"] {
            let begun = Instant::now();
            let answers = asking.ask(b"load?", LONG)?;
            let mut answered = 0;
            while let Some(event) = answers.next_timeout(LONG)? {
                match &*event {
                    GroupEvent::Answer { error: None, .. } => answered += 1,
                    _ => break,
                }
            }
            println!("{round} question to {answered} members: {:?}", begun.elapsed());
        }
        others.iter().for_each(Group::leave);
        Ok(())
    })
}

/// A newcomer takes over the state of a group with two members.
fn state() -> Outcome<()> {
    let clusters = start("state", 3)?;
    for cluster in &clusters {
        cluster.ready(3, false, LONG).wait()?;
    }
    let bytes = vec![7; STATE_BYTES];
    let share =
        |cluster: &Cluster| cluster.group_with("cache", GroupOptions { shares_state: true });
    let groups = clusters.iter().take(2).map(share).collect::<Result<Vec<_>, _>>()?;
    let serve = |group: &Group, own: &[u8]| -> Outcome<()> {
        while let Some(event) = group.events().next_timeout(LONG)? {
            match &*event {
                GroupEvent::State { id, wanted, .. } => {
                    group.reply(*id, if *wanted { own } else { b"" })?;
                }
                GroupEvent::Closed { .. } => break,
                _ => {}
            }
        }
        Ok(())
    };
    thread::scope(|scope| {
        groups.iter().for_each(|group| drop(scope.spawn(|| serve(group, &bytes))));
        for group in &groups {
            group.ready(2, LONG).wait()?;
        }
        let begun = Instant::now();
        let newcomer = share(clusters.last().ok_or("no node")?)?;
        thread::scope(|scope| {
            scope.spawn(|| serve(&newcomer, b""));
            let ready = newcomer.ready(3, LONG).wait();
            println!("newcomer has {} MiB of state: {:?}", STATE_BYTES >> 20, begun.elapsed());
            groups.iter().chain([&newcomer]).for_each(Group::leave);
            Ok(ready?)
        })
    })
}

fn receive(group: &Group, count: usize) -> Outcome<()> {
    let mut received = 0;
    while received < count {
        let event = group.events().next_timeout(LONG)?.ok_or("the group ended")?;
        received += usize::from(matches!(&*event, GroupEvent::Message { .. }));
    }
    Ok(())
}

/// Returns the messages per second to each of two receivers.
fn messages(length: usize, count: usize) -> Outcome<f64> {
    let clusters = start("messages", 1 + RECEIVERS)?;
    let groups = join(&clusters, "chat")?;
    thread::scope(|scope| {
        let (sender, receivers) = groups.split_first().ok_or("no group")?;
        let begun = Instant::now();
        let receiving: Vec<_> =
            receivers.iter().map(|group| scope.spawn(move || receive(group, count))).collect();
        let (payload, mut sent) = (vec![7; length], std::collections::VecDeque::new());
        for _ in 0..count {
            if sent.len() == WINDOW {
                sent.pop_front().map(seafoam::Pending::wait).transpose()?;
            }
            sent.push_back(sender.publish(&payload));
        }
        for receiver in receiving {
            receiver.join().map_err(|_| "a receiver panicked")??;
        }
        Ok(count as f64 / begun.elapsed().as_secs_f64())
    })
}

/// The same with a Redis server: one connection publishes, two subscribe.
fn redis(address: &str, length: usize, count: usize) -> Outcome<f64> {
    let subscribe = || -> Outcome<BufReader<TcpStream>> {
        let mut stream = TcpStream::connect(address)?;
        stream.write_all(b"SUBSCRIBE bench\r\n")?;
        let mut reader = BufReader::with_capacity(1 << 16, stream);
        let mut line = String::new();
        for _ in 0..6 {
            reader.read_line(&mut line)?; // the confirmation
        }
        Ok(reader)
    };
    let subscribers = (0..RECEIVERS).map(|_| subscribe()).collect::<Outcome<Vec<_>>>()?;
    let publisher = TcpStream::connect(address)?;
    publisher.set_nodelay(true)?;
    let mut replies = BufReader::new(publisher.try_clone()?);
    let mut publisher = std::io::BufWriter::with_capacity(1 << 16, publisher);
    let mut command = format!("*3\r\n$7\r\nPUBLISH\r\n$5\r\nbench\r\n${length}\r\n").into_bytes();
    command.extend(vec![7; length]);
    command.extend(b"\r\n");
    // Each message has six lines of a known length, and the payload.
    let frame = format!("*3\r\n$7\r\nmessage\r\n$5\r\nbench\r\n${length}\r\n").len() + length + 2;
    thread::scope(|scope| {
        let begun = Instant::now();
        let receiving = subscribers.into_iter().map(|mut reader| {
            scope.spawn(move || -> Outcome<()> {
                let mut message = vec![0; frame];
                (0..count).try_for_each(|_| reader.read_exact(&mut message))?;
                Ok(())
            })
        });
        let receiving: Vec<_> = receiving.collect();
        let mut line = String::new();
        for number in 0..count {
            if number >= WINDOW {
                if replies.buffer().is_empty() {
                    publisher.flush()?;
                }
                line.clear();
                replies.read_line(&mut line)?;
            }
            publisher.write_all(&command)?;
        }
        publisher.flush()?;
        for receiver in receiving {
            receiver.join().map_err(|_| "a receiver panicked")??;
        }
        Ok(count as f64 / begun.elapsed().as_secs_f64())
    })
}

fn measure(server: Option<&str>) -> Outcome<()> {
    requests()?;
    state()?;
    for (length, count) in SIZES {
        let own = messages(length, count)?;
        print!("messages a second to each of {RECEIVERS} receivers, {length} B: {own:.0}");
        match server {
            Some(address) => println!(", Redis {:.0}", redis(address, length, count)?),
            None => println!(),
        }
    }
    question(100)
}

fn main() -> ExitCode {
    let mut arguments = lexopt::Parser::from_env();
    let mut server = None;
    let mut parse = || -> Result<(), lexopt::Error> {
        while let Some(argument) = arguments.next()? {
            match argument {
                Arg::Long("redis") => server = Some(arguments.value()?.string()?),
                other @ (Arg::Short(_) | Arg::Long(_) | Arg::Value(_)) => {
                    return Err(other.unexpected());
                }
            }
        }
        Ok(())
    };
    if let Err(error) = parse() {
        eprintln!("{error}\nusage: groups [--redis HOST:PORT]");
        return ExitCode::from(2);
    }
    seafoam::set_log_level(seafoam::LogLevel::Warn);
    match measure(server.as_deref()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

//! Messages a second from one sender: without a key, with one, and through Redis.

use std::collections::VecDeque;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::Instant;

use seafoam::{Group, GroupEvent, Pending};

use crate::{KEY, LONG, Outcome, join, start};

const CASES: [Case; 5] = [
    Case { length: 100, count: 600_000, receivers: 2 },
    Case { length: 2_000, count: 80_000, receivers: 2 },
    Case { length: 50_000, count: 6_000, receivers: 2 },
    Case { length: 50_000, count: 10_000, receivers: 1 },
    Case { length: 1_000_000, count: 500, receivers: 1 },
];

#[derive(Clone, Copy)]
struct Case {
    length: usize,
    count: usize,
    receivers: usize,
}

impl Case {
    /// Number of messages that the sender may have sent without a confirmation.
    fn window(self) -> usize {
        (16_000_000 / self.length).min(256)
    }
}

struct Run {
    /// Messages a second to each receiver.
    rate: f64,
    /// Processor time of sender and receivers for each received byte.
    nanos_a_byte: f64,
}

/// Prints a table of medians, for all lengths or `only` for one. The kinds of runs take turns, and
/// each ratio is the median of those within a turn.
pub(crate) fn print(server: Option<&str>, only: Option<usize>, runs: usize) -> Outcome<()> {
    let lengths = CASES.map(|case| case.length);
    if let Some(length) = only.filter(|length| !lengths.contains(length)) {
        return Err(format!("--bytes is {length}, but must be one of {lengths:?}").into());
    }
    println!(
        "| bytes, receivers | without a key | with a key | Redis | against Redis: without, with | \
         with against without | ns a byte: without, with |"
    );
    println!("{}|", "| --- ".repeat(7));
    for case in CASES.into_iter().filter(|case| only.is_none_or(|only| only == case.length)) {
        let (mut plain, mut sealed, mut of_redis) = (Vec::new(), Vec::new(), Vec::new());
        for _ in 0..runs {
            plain.push(seafoam("", case)?);
            sealed.push(seafoam(KEY, case)?);
            of_redis.extend(server.map(|address| redis(address, case)).transpose()?);
        }
        let rates = |runs: &[Run]| runs.iter().map(|run| run.rate).collect::<Vec<_>>();
        let time = |runs: &[Run]| median(runs.iter().map(|run| run.nanos_a_byte), 2);
        let ratio =
            |one: &[f64], other: &[f64]| median(one.iter().zip(other).map(|(a, b)| a / b), 2);
        let (without, with) = (rates(&plain), rates(&sealed));
        let cells = [
            format!("{}, {}", case.length, case.receivers),
            [&without, &with, &of_redis].map(|it| median(it.iter().copied(), 0)).join(" | "),
            [&without, &with].map(|rates| ratio(rates, &of_redis)).join(", "),
            ratio(&with, &without),
            [time(&plain), time(&sealed)].join(", "),
        ];
        println!("| {} |", cells.join(" | "));
    }
    Ok(())
}

/// Formats the median. Returns an empty text if there are no values.
fn median(values: impl Iterator<Item = f64>, decimals: usize) -> String {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).map(|value| format!("{value:.decimals$}")).unwrap_or_default()
}

/// Returns the processor time of this process, with the threads that have ended. Linux counts it in
/// ticks of 10 ms; on other systems the result is NaN.
fn processor_nanos() -> f64 {
    let Ok(stat) = std::fs::read_to_string("/proc/self/stat") else { return f64::NAN };
    let after_name = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    after_name.skip(11).take(2).filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() * 1e7
}

fn receive(group: &Group, count: usize) -> Outcome<()> {
    let mut received = 0;
    while received < count {
        let event = group.events().next_timeout(LONG)?.ok_or("the group ended")?;
        received += usize::from(matches!(&*event, GroupEvent::Message { .. }));
    }
    Ok(())
}

/// Publishes each message with a call of its own, and waits for its receipt a window later.
fn seafoam(key: &str, case: Case) -> Outcome<Run> {
    let Case { length, count, receivers } = case;
    let clusters = start("messages", 1 + receivers, key)?;
    let groups = join(&clusters, "chat")?;
    thread::scope(|scope| {
        let (sender, others) = groups.split_first().ok_or("no group")?;
        let (begun, nanos) = (Instant::now(), processor_nanos());
        let receiving: Vec<_> =
            others.iter().map(|group| scope.spawn(move || receive(group, count))).collect();
        let (payload, mut sent) = (vec![7; length], VecDeque::new());
        for _ in 0..count {
            if sent.len() == case.window() {
                sent.pop_front().map(Pending::wait).transpose()?;
            }
            sent.push_back(sender.publish(&payload));
        }
        for receiver in receiving {
            receiver.join().map_err(|_| "a receiver panicked")??;
        }
        let nanos_a_byte = (processor_nanos() - nanos) / (length * count * receivers) as f64;
        Ok(Run { rate: count as f64 / begun.elapsed().as_secs_f64(), nanos_a_byte })
    })
}

/// Returns the rate with a Redis server. The publisher writes its commands together, as a pipeline.
fn redis(address: &str, case: Case) -> Outcome<f64> {
    let Case { length, count, receivers } = case;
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
    let subscribers = (0..receivers).map(|_| subscribe()).collect::<Outcome<Vec<_>>>()?;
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
            if number >= case.window() {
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

//! Calls seafoam from Rust. `team.py` describes the protocol.

#![allow(clippy::print_stdout)] // the protocol

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, io, thread};

use futures::executor::block_on;
use seafoam::{Cluster, Config, Error, Group, Handlers, LockOptions, Map, Node, TaskOptions};

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

const MINUTE: Duration = Duration::from_secs(60);
const KEY_COUNT: usize = 1024;
const MAP_KEYS: usize = 16;
const BURST: u64 = 100;

struct Worker {
    cluster: Cluster,
    group: Option<Group>,
    map: Option<Map>,
    keys: Vec<String>,
    sent: u64,
}

fn expect(is_right: bool) -> Outcome {
    if is_right { Ok(()) } else { Err("wrong result".into()) }
}

fn take(node: Option<Arc<Node>>) -> Outcome {
    expect(node.is_some_and(|node| !node.name.is_empty()))
}

fn serve(group: &Group) -> seafoam::Result<()> {
    let received = AtomicU64::new(0);
    let handlers = Handlers::new()
        .on_message(|_, _| {
            received.fetch_add(1, Ordering::Relaxed);
            Ok(())
        })
        .on_request(|_, bytes| match bytes {
            [] => Ok(received.load(Ordering::Relaxed).to_le_bytes().to_vec()),
            _ => Ok(bytes.to_vec()),
        });
    group.serve(handlers)
}

impl Worker {
    /// Matches the operation once, outside of the measured loop.
    fn run(&mut self, operation: &str, payload: &[u8], first: usize, count: usize) -> Outcome {
        let Self { cluster, keys, sent, .. } = self;
        let group = self.group.as_ref().ok_or("no group");
        let map = self.map.as_ref().ok_or("no map");
        let name_of = |number| format!("{}-{number}", keys[0]);
        let (size, mut numbers) = (payload.len(), first..first + count);
        match operation {
            "ready" => Ok(cluster.ready(size, false, MINUTE).wait()?),
            "members" => numbers.try_for_each(|n| {
                let nodes = cluster.healthy_nodes()?;
                expect(nodes.len() == size && !nodes[n & 1].name.is_empty())
            }),
            "node" => numbers.try_for_each(|_| take(cluster.node("b")?)),
            "leader" => numbers.try_for_each(|_| take(cluster.leader()?)),
            "owner" => numbers.try_for_each(|n| {
                take(cluster.owner(keys[n % KEY_COUNT].as_bytes(), &BTreeMap::new())?)
            }),
            "group.join" => {
                let joined = self.group.insert(cluster.group("wide")?);
                let served = joined.clone();
                thread::spawn(move || serve(&served));
                Ok(joined.ready(size, MINUTE).wait()?)
            }
            "request" => numbers.try_for_each(|_| {
                expect(*group?.request("b", payload, MINUTE).wait()? == *payload)
            }),
            "post" => numbers.try_for_each(|_| {
                for _ in 0..BURST {
                    group?.post(payload)?;
                }
                *sent += BURST;
                while *group?.request("b", &[], MINUTE).wait()? != sent.to_le_bytes() {}
                Ok(())
            }),
            "map.open" => Ok(self.map.insert(cluster.map("wide")?).ready(MINUTE).wait()?),
            "map.set" => numbers.try_for_each(|n| {
                expect(map?.set(&keys[n % MAP_KEYS], payload, None, None).wait()?.is_some())
            }),
            "map.get" => numbers.try_for_each(|n| {
                expect(map?.get(&keys[n % MAP_KEYS]).wait()?.is_some_and(|it| it.value == payload))
            }),
            "lock" => numbers.try_for_each(|n| {
                block_on(cluster.lock(&name_of(n), None, LockOptions::default(), async |_| Ok(())))
            }),
            "claim" => {
                numbers.try_for_each(|n| expect(cluster.claim(&name_of(n), 60 * MINUTE).wait()?))
            }
            "task" => numbers.try_for_each(|n| {
                let due = Some(UNIX_EPOCH + Duration::from_millis(n as u64));
                let work = |_| async { Ok::<_, Error>(()) };
                expect(block_on(cluster.run_task(&keys[0], due, TaskOptions::default(), work))?)
            }),
            _ => Err("unknown operation".into()),
        }
    }
}

fn main() -> Outcome {
    let key = env::var("WIDE_KEY")?;
    let keys = (0..KEY_COUNT).map(|index| format!("{key}:{index}")).collect();
    let cluster = Cluster::start(Config::from_env()?).wait()?;
    let mut worker = Worker { cluster, group: None, map: None, keys, sent: 0 };
    let mut payload = Vec::new();
    for line in io::stdin().lines() {
        let line = line?;
        let [operation, size, first, count] = line.split(' ').collect::<Vec<_>>()[..] else {
            return Err(format!("{line}: not four words").into());
        };
        payload.resize(size.parse()?, b'x');
        let start = Instant::now();
        worker
            .run(operation, &payload, first.parse()?, count.parse()?)
            .map_err(|error| format!("{operation}: {error}"))?;
        println!("done {}", start.elapsed().as_nanos());
    }
    Ok(())
}

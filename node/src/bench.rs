//! Doors for the benchmark and the tests: events without a network, and one event of each kind.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use napi::bindgen_prelude::{Buffer, Either};
use napi_derive::napi;
use seafoam::{
    AnyEvent, Error, Event, GroupEvent, LinkDirection, Node, NodeStatus, Validity, ValidityState,
};

use crate::cluster::NativeCluster;
use crate::error::{Result, guard};
use crate::pack;

/// Publishes so many broadcasts into the cluster's subscriptions, on this thread.
#[napi]
pub fn bench_publish(cluster: &NativeCluster, count: u32, payload_bytes: u32) -> Result<()> {
    guard(|| cluster.cluster.bench_publish(count, payload_bytes as usize))
}

/// A thread that calls a function after each pause, until it is stopped or the function fails.
struct Repeater(Arc<AtomicBool>);

impl Repeater {
    fn start(
        name: &str,
        pause_micros: u32,
        call: impl Fn() -> seafoam::Result<()> + Send + 'static,
    ) -> Result<Self> {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            loop {
                std::thread::sleep(Duration::from_micros(pause_micros.into()));
                if stopped.load(Ordering::Acquire) || call().is_err() {
                    return;
                }
            }
        });
        guard(|| match thread {
            Ok(_) => Ok(Self(stop)),
            Err(error) => Err(Error::internal(error.to_string())),
        })
    }

    fn stop(&self) {
        self.0.store(true, Ordering::Release);
    }
}

/// The thread keeps the cluster open: it must not outlive the environment.
impl Drop for Repeater {
    fn drop(&mut self) {
        self.stop();
    }
}

/// A thread that publishes without pause until it is stopped or the cluster is closed.
#[napi(js_name = "Flood")]
pub struct NativeFlood {
    repeater: Repeater,
}

#[napi]
impl NativeFlood {
    /// Publishes bursts of `burst` broadcasts with `pause_micros` between them.
    #[napi(constructor)]
    pub fn new(
        cluster: &NativeCluster,
        burst: u32,
        payload_bytes: u32,
        pause_micros: u32,
    ) -> Result<Self> {
        let cluster = cluster.cluster.clone();
        let publish = move || cluster.bench_publish(burst, payload_bytes as usize);
        Ok(Self { repeater: Repeater::start("seafoam-flood", pause_micros, publish)? })
    }

    #[napi]
    pub fn stop(&self) {
        self.repeater.stop();
    }
}

/// A thread that publishes one event at a time, each after the last one was seen and a pause, and
/// knows when it did.
#[napi(js_name = "Pulse")]
pub struct NativePulse {
    shared: Arc<Pulse>,
    repeater: Repeater,
}

struct Pulse {
    /// Where the times count from.
    epoch: Instant,
    /// When the event that is on its way was published, nanoseconds; 0 while there is none.
    published: AtomicU64,
}

impl Pulse {
    fn nanos(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

#[napi]
impl NativePulse {
    #[napi(constructor)]
    pub fn new(cluster: &NativeCluster, payload_bytes: u32, pause_micros: u32) -> Result<Self> {
        let shared = Arc::new(Pulse { epoch: Instant::now(), published: AtomicU64::new(0) });
        let (pulse, cluster) = (Arc::clone(&shared), cluster.cluster.clone());
        let beat = move || {
            if pulse.published.load(Ordering::Acquire) != 0 {
                return Ok(()); // it was not seen yet
            }
            pulse.published.store(pulse.nanos(), Ordering::Release);
            cluster.bench_publish(1, payload_bytes as usize)
        };
        Ok(Self { shared, repeater: Repeater::start("seafoam-pulse", pause_micros, beat)? })
    }

    /// Microseconds since the event that was just seen was published; the next one may come.
    #[napi]
    pub fn seen(&self) -> f64 {
        let now = self.shared.nanos();
        let published = self.shared.published.swap(0, Ordering::AcqRel);
        now.saturating_sub(published) as f64 / 1000.0
    }

    #[napi]
    pub fn stop(&self) {
        self.repeater.stop();
    }
}

/// One event of each kind about the cluster's own node, packed.
#[napi]
pub fn sample_events(cluster: &NativeCluster) -> Result<Either<u32, Buffer>> {
    guard(|| {
        let node = cluster.cluster.local_node()?;
        let cluster = samples(&node).into_iter().map(|event| Arc::new(event).into());
        let groups = group_samples(&node).into_iter().map(|event| Arc::new(event).into());
        let events: Vec<AnyEvent> = cluster.chain(groups).collect();
        Ok(pack::events(&events, &mut [])) // in a buffer of its own
    })
}

fn samples(node: &Arc<Node>) -> Vec<Event> {
    let node = || Arc::clone(node);
    vec![
        Event::Status {
            node: node(),
            status: NodeStatus::Dead,
            previous: NodeStatus::Suspected,
            source: "witness".into(),
        },
        Event::Broadcast {
            origin: node(),
            index: u32::MAX,
            label: "127.0.0.1:1:4294967295".into(),
            bytes: Arc::from(&b"\x00\xff"[..]),
        },
        Event::Message { sender: node(), bytes: Arc::from(&b""[..]) },
        Event::Leader { leader: Some(node()), term: (1 << 53) - 1, scope: Some(7) },
        Event::Validity {
            validity: Arc::new(Validity {
                state: ValidityState::Invalid,
                seen: vec!["one".into()],
                needed: 3,
                missing: vec!["two".into(), "three".into()],
                ..Validity::fallback()
            }),
        },
        Event::Node { node: node() },
        Event::Conflict { node: node(), other_address: "127.0.0.1:2".into() },
        Event::Link { node: node(), direction: LinkDirection::Outbound },
        Event::Merged { members: 4 },
        Event::Datacenter { number: 9, lost: true },
        Event::Lagged { missed: 1 << 40 },
        Event::Closed { error: Some(Arc::new(Error::internal("sample"))) },
    ]
}

/// One event of each kind that only groups have.
fn group_samples(node: &Arc<Node>) -> Vec<GroupEvent> {
    let node = || Arc::clone(node);
    vec![
        GroupEvent::Member { node: node(), joined: true },
        GroupEvent::Request { sender: node(), id: 5, bytes: (*b"?").into() },
        GroupEvent::Answer { node: node(), bytes: (*b"!").into(), error: None },
        GroupEvent::State {
            node: Some(node()),
            id: 6,
            wanted: true,
            bytes: Arc::from(&b"all"[..]),
        },
        GroupEvent::Work { id: 7, added: ["one".into()].into(), removed: ["two".into()].into() },
        GroupEvent::SubjectMessage { sender: node(), subject: "a.b".into(), bytes: [1].into() },
        GroupEvent::SubjectRequest {
            sender: node(),
            id: 8,
            subject: "a.b".into(),
            bytes: [2].into(),
        },
        GroupEvent::Presence {
            node: node(),
            subject: "a.b".into(),
            key: "ada".into(),
            value: [3].into(),
            joined: true,
        },
    ]
}

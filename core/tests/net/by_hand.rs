//! A member whose connections to a group the test writes itself, so that it can stop in the middle
//! of a message. It answers pings like any other member.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use seafoam::Cluster;
use seafoam_proto::wire::SequenceEnd;
use seafoam_proto::{Engine, GroupAction, LocalNode, TcpProbeResult, Time, Transmit};

use crate::net_support::{LONG, address, config, eventually, free_ports};

/// Longest wait for a datagram, after which the engine's timers run.
const TICK: Duration = Duration::from_millis(5);

struct Shared {
    engine: Mutex<Engine>,
    begin: Instant,
    ends: AtomicBool,
}

impl Shared {
    fn engine(&self) -> (MutexGuard<'_, Engine>, Time) {
        let engine = self.engine.lock().unwrap();
        (engine, Time(u64::try_from(self.begin.elapsed().as_micros()).unwrap()))
    }
}

pub struct ByHand {
    shared: Arc<Shared>,
    group: u64,
    thread: Option<JoinHandle<()>>,
}

impl ByHand {
    /// Joins a cluster without keys, and one of its groups.
    pub fn join(cluster: &str, seed: &Cluster, group: &str) -> Self {
        let socket = UdpSocket::bind(("127.0.0.1", free_ports(1)[0])).unwrap();
        socket.set_read_timeout(Some(TICK)).unwrap();
        let own = socket.local_addr().unwrap();
        let id = u64::from(own.port());
        let me = LocalNode {
            name: format!("by-hand-{id}").into(),
            address: own,
            generation: 1,
            instance: id,
            seed: id,
        };
        let settings = config(cluster).resolve().unwrap();
        let mut engine = Engine::new(Time::ZERO, 0, &settings, me);
        let group = engine.join_group(Time::ZERO, group, false).unwrap();
        engine.contact(Time::ZERO, &[address(seed).parse().unwrap()]);
        let (engine, ends) = (Mutex::new(engine), AtomicBool::new(false));
        let shared = Arc::new(Shared { engine, begin: Instant::now(), ends });
        let of_thread = Arc::clone(&shared);
        let thread = std::thread::spawn(move || run(&of_thread, &socket));
        Self { shared, group, thread: Some(thread) }
    }

    /// Begins a message to a member, and returns the connection after `sent` bytes of its payload.
    pub fn begin(&self, to: &Cluster, payload: &Arc<[u8]>, sent: usize) -> TcpStream {
        let name = to.local_node().unwrap().name.clone();
        let message = std::slice::from_ref(payload);
        eventually("the receiver is known", || {
            let (mut engine, now) = self.shared.engine();
            engine.send_to_group(now, (self.group, Some(&name)), message, 1).is_ok()
        });
        let mut connect = None;
        eventually("the engine wants a connection", || {
            connect = self.shared.engine().0.poll_group_action();
            connect.is_some()
        });
        let Some(GroupAction::Connect { token, to, request }) = connect else {
            panic!("{connect:?}")
        };
        let mut stream = TcpStream::connect(to).unwrap();
        stream.set_read_timeout(Some(LONG)).unwrap();
        stream.set_write_timeout(Some(LONG)).unwrap();
        stream.write_all(&request).unwrap();
        let (mut answer, mut end) = (Vec::new(), SequenceEnd::default());
        while end.find(&answer).is_none() {
            let mut byte = [0];
            stream.read_exact(&mut byte).expect("the receiver accepts the connection");
            answer.extend(byte);
        }
        let (mut engine, now) = self.shared.engine();
        assert!(engine.group_connected(now, token, &Ok(answer)));
        let frame = engine.next_group_frame(token).unwrap();
        drop(engine);
        stream.write_all(&frame.head()).unwrap();
        stream.write_all(&frame.payload[..sent]).unwrap();
        stream
    }
}

impl Drop for ByHand {
    fn drop(&mut self) {
        self.shared.ends.store(true, Ordering::Relaxed);
        let ended = self.thread.take().map(JoinHandle::join);
        assert!(std::thread::panicking() || matches!(ended, Some(Ok(()))), "its thread panicked");
    }
}

fn run(shared: &Shared, socket: &UdpSocket) {
    // Connections wait here for ever, as if the process was busy.
    let _silent = TcpListener::bind(socket.local_addr().unwrap());
    let mut buffer = [0; 65_536];
    while !shared.ends.load(Ordering::Relaxed) {
        let received = socket.recv_from(&mut buffer);
        let (mut engine, now) = shared.engine();
        if let Ok((length, from)) = received {
            engine.handle_datagram(now, from, &buffer[..length]);
        }
        if engine.next_deadline() <= now {
            engine.handle_timeout(now);
        }
        while engine.poll_notice().is_some() || engine.poll_change().is_some() {}
        let outputs: Vec<_> = std::iter::from_fn(|| engine.poll_transmit()).collect();
        drop(engine);
        for output in outputs {
            match output {
                Transmit::Datagram { to, bytes } => drop(socket.send_to(&bytes, to)),
                Transmit::Stream { to, token, request, .. } => {
                    let answer =
                        exchange(to, &request).map_err(|_| seafoam_proto::StreamFailure::Broken);
                    let (mut engine, now) = shared.engine();
                    engine.handle_stream(now, token, answer);
                }
                Transmit::TcpProbe { token, .. } => {
                    let (mut engine, now) = shared.engine();
                    engine.handle_tcp_probe(now, token, TcpProbeResult::Accepted);
                }
                _ => {}
            }
        }
    }
}

fn exchange(to: SocketAddr, request: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(to)?;
    stream.set_read_timeout(Some(Duration::from_secs(1)))?;
    stream.write_all(request)?;
    stream.shutdown(std::net::Shutdown::Write)?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    Ok(answer)
}

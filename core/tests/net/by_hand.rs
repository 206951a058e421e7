//! A member whose connections to a group the test writes itself, so that it can stop in the middle
//! of a message. It answers pings like any other member.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use seafoam::Cluster;
use seafoam_proto::unstable::pair_limits::FIRST_WINDOW_BYTES;
use seafoam_proto::unstable::{GroupCall, GroupMessage};
use seafoam_proto::{Engine, GroupAction, IoAction, LocalNode, TcpProbeResult, Time, Transmit};

use crate::net_support::{LONG, address, config, eventually, free_ports};

/// Longest wait for a datagram, after which the engine's timers run.
const TICK: Duration = Duration::from_millis(5);

// Kinds of segments (core/src/runtime/pair/segment.rs).
const HELLO: u8 = 1;
const OPEN: u8 = 2;
const ACCEPT: u8 = 3;
const DATA: u8 = 4;
const CREDIT: u8 = 5;
const CLOSE: u8 = 6;
/// The first stream of the chooser. This member is one, because its instance id is only its port.
const STREAM: u32 = 2;

/// A shared connection with one stream.
pub struct Connection {
    socket: TcpStream,
    credit: usize,
}

impl Connection {
    fn write(&mut self, kind: u8, stream: u32, body: &[u8]) {
        let length = u32::try_from(body.len()).unwrap().to_le_bytes();
        self.socket
            .write_all(&[&[kind][..], &stream.to_le_bytes(), &length, body].concat())
            .unwrap();
    }

    /// Returns the kind and the body of the next segment, and counts its credit.
    fn read(&mut self) -> (u8, Vec<u8>) {
        let mut head = [0; 9];
        self.socket.read_exact(&mut head).expect("a segment");
        let value = u32::from_le_bytes(*head.last_chunk().unwrap()) as usize;
        if head[0] == CREDIT {
            self.credit += value;
            return (CREDIT, Vec::new());
        }
        let mut body = vec![0; value];
        self.socket.read_exact(&mut body).expect("a body");
        (head[0], body)
    }

    fn read_until(&mut self, kind: u8) -> Vec<u8> {
        std::iter::repeat_with(|| self.read()).find(|segment| segment.0 == kind).unwrap().1
    }

    fn send(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            while self.credit == 0 {
                assert_ne!(self.read().0, CLOSE, "the receiver has closed the stream");
            }
            let part = bytes.split_off(..self.credit.min(bytes.len())).unwrap();
            self.credit -= part.len();
            self.write(DATA, STREAM, part);
        }
    }

    /// Waits until the receiver closes the stream.
    pub fn await_close(&mut self) {
        self.read_until(CLOSE);
    }
}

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
    pub fn begin(&self, to: &Cluster, payload: &Arc<[u8]>, sent: usize) -> Connection {
        let name = to.local_node().unwrap().name.clone();
        let message = GroupMessage::batch(Some(&name), std::slice::from_ref(payload)).unwrap();
        let call = Some(GroupCall { ticket: 1, timeout: None });
        eventually("the receiver is known", || {
            let (mut engine, now) = self.shared.engine();
            engine.send_in_group(now, self.group, &message, call).is_ok()
        });
        let mut connect = None;
        eventually("the engine wants a connection", || {
            connect = self.shared.engine().0.poll_group_action();
            connect.is_some()
        });
        let Some(GroupAction::Connect { token, to, request }) = connect else {
            panic!("{connect:?}")
        };
        let (engine, _) = self.shared.engine();
        let (own, receiver) = (engine.local_end(), engine.group_route(token).unwrap().instance);
        drop(engine);
        let mut socket = TcpStream::connect(to).unwrap();
        socket.set_read_timeout(Some(LONG)).unwrap();
        socket.set_write_timeout(Some(LONG)).unwrap();
        socket.write_all(&[&b"SFC2\0\0"[..], &own.cluster_tag.to_le_bytes()].concat()).unwrap();
        let mut connection = Connection { socket, credit: FIRST_WINDOW_BYTES };
        connection.write(
            HELLO,
            0,
            [own.instance, receiver, 1].map(u64::to_le_bytes).as_flattened(),
        );
        connection.write(OPEN, STREAM, &request);
        let answer = connection.read_until(ACCEPT);
        let (mut engine, now) = self.shared.engine();
        assert!(engine.group_connected(now, token, &Ok(answer)));
        let frame = engine.next_group_frame(token).unwrap();
        drop(engine);
        connection.send(&frame.head());
        connection.send(&frame.payload[..sent]);
        connection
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
        while engine.poll_report().is_some() {}
        let outputs: Vec<_> = std::iter::from_fn(|| engine.poll_io(now)).collect();
        drop(engine);
        for output in outputs {
            let IoAction::Transmit(output) = output else { continue };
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

//! DNS SRV records (RFC 2782), asked of the servers in the system's `resolv.conf`.
//!
//! The system's own resolver returns only addresses.

use std::io;
use std::net::{SocketAddr, SocketAddrV6};
use std::time::Duration;

use resolv_conf::{Config, ScopedIp};
use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, TYPE};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

use crate::limits;
use crate::system::executor::waiting_for_names;

const FILE: &str = "/etc/resolv.conf";
const DNS_PORT: u16 = 53;
/// Length of the header of a message (RFC 1035, 4.1.1).
const HEADER_BYTES: usize = 12;
/// Maximum size of a response over TCP.
const ANSWER_BYTES: usize = u16::MAX as usize;

/// A host and a port.
type Target = (String, u16);

/// The records in the response of a server.
struct Answer {
    targets: Vec<Target>,
    /// Whether further records did not fit into the datagram.
    is_truncated: bool,
}

/// The configuration of name lookups, from `resolv.conf`.
struct Resolver {
    servers: Vec<SocketAddr>,
    timeout: Duration,
    attempts: u32,
}

/// Returns the hosts and ports that offer a service, at most [`limits::ADDRESSES_PER_HOST`].
pub(super) async fn look_up(service: &str) -> io::Result<Vec<Target>> {
    let text = waiting_for_names(|| std::fs::read(FILE)).await;
    let text = text.map_err(|error| io::Error::new(error.kind(), format!("{FILE}: {error}")))?;
    let (conf, _) = Config::parse_with_errors(&text); // as the system, which skips what it does not know
    let resolver = Resolver {
        servers: conf.get_nameservers_or_local().into_iter().map(server_address).collect(),
        timeout: Duration::from_secs(conf.timeout.clamp(1, 30).into()),
        attempts: conf.attempts.clamp(1, 5),
    };
    let search: Vec<_> = conf.get_last_search_or_domain().cloned().collect();
    resolver.first_known(&candidates(service, &search, conf.ndots as usize)).await
}

/// Returns the address of a name server. A link-local one has its interface, by name or number.
fn server_address(ip: ScopedIp) -> SocketAddr {
    match ip {
        ScopedIp::V6(ip, Some(scope)) => {
            let number =
                crate::system::host::interface_named(&scope).or_else(|| scope.parse().ok());
            SocketAddrV6::new(ip, DNS_PORT, 0, number.unwrap_or(0)).into()
        }
        ScopedIp::V4(_) | ScopedIp::V6(_, None) => SocketAddr::new(ip.into(), DNS_PORT),
    }
}

/// Returns the names that a name can stand for, in the order in which resolvers try them.
fn candidates(name: &str, search: &[String], ndots: usize) -> Vec<String> {
    if let Some(complete) = name.strip_suffix('.') {
        return vec![complete.to_owned()];
    }
    let longer = search.iter().filter(|domain| !domain.is_empty() && *domain != ".");
    let mut all: Vec<_> = longer.map(|domain| format!("{name}.{domain}")).collect();
    let has_dots = name.bytes().filter(|byte| *byte == b'.').count() >= ndots;
    // A name with at least `ndots` dots is tried as it is before the search list, and any other
    // name after it.
    all.insert(if has_dots { 0 } else { all.len() }, name.to_owned());
    all
}

impl Resolver {
    /// Returns the records of the first name that has some. A name that fails does not end the search,
    /// as in glibc: the server of one search domain may be broken.
    async fn first_known(&self, names: &[String]) -> io::Result<Vec<Target>> {
        let mut failure = None;
        for name in names {
            match self.ask(name).await {
                Ok(found) if found.is_empty() => {}
                Ok(found) => return Ok(found),
                Err(error) => failure = Some(error),
            }
        }
        Err(failure.unwrap_or_else(|| io::Error::other("it has no SRV records")))
    }

    /// Asks one server after the other until one responds.
    async fn ask(&self, name: &str) -> io::Result<Vec<Target>> {
        let mut last = io::Error::other("there is no DNS server");
        for server in (0..self.attempts).flat_map(|_| &self.servers) {
            match self.ask_server(*server, name).await {
                Ok(found) => return Ok(found),
                Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                    last = io::Error::other(format!("DNS server {server} does not answer"));
                }
                Err(error) => last = io::Error::other(format!("DNS server {server}: {error}")),
            }
        }
        Err(last)
    }

    /// Queries one server over UDP, and again over TCP if the response is truncated.
    async fn ask_server(&self, server: SocketAddr, name: &str) -> io::Result<Vec<Target>> {
        let id = crate::system::random().map_err(io::Error::other)? as u16;
        let query = query(id, name)?;
        let short = timeout(self.timeout, ask_over_udp(server, id, &query)).await??;
        if !short.is_truncated {
            return Ok(short.targets);
        }
        let whole = async {
            let answer = timeout(self.timeout, ask_over_tcp(server, &query)).await??;
            let answer = records(id, &answer).transpose()?.filter(|answer| !answer.is_truncated);
            answer.ok_or_else(|| io::Error::other("its answer over TCP is not complete"))
        };
        match whole.await {
            Ok(whole) => Ok(whole.targets),
            Err(error) if short.targets.is_empty() => Err(error),
            Err(_) => Ok(short.targets), // one seed is enough to join
        }
    }
}

/// Sends a query and waits for its response, ignoring other datagrams. The caller needs a time
/// limit.
async fn ask_over_udp(server: SocketAddr, id: u16, query: &[u8]) -> io::Result<Answer> {
    let any: SocketAddr = match server {
        SocketAddr::V4(_) => ([0, 0, 0, 0], 0).into(),
        SocketAddr::V6(_) => ([0_u16; 8], 0).into(),
    };
    let socket = UdpSocket::bind(any).await?;
    socket.connect(server).await?; // the system then drops what others send
    socket.send(query).await?;
    let mut buffer = [0; 4096];
    loop {
        let length = socket.recv(&mut buffer).await?;
        let answer = buffer.get(..length).unwrap_or_default();
        if let Some(outcome) = records(id, answer).or_else(|| whole_records(id, answer)) {
            return outcome;
        }
    }
}

/// Parses the complete records of a response that the server truncated in the middle of a record,
/// without lowering the counts in the header.
fn whole_records(id: u16, answer: &[u8]) -> Option<io::Result<Answer>> {
    let (header, sections) = answer.split_first_chunk::<HEADER_BYTES>()?;
    let [start @ .., high, low, _, _, _, _] = *header;
    let most = u16::from_be_bytes([high, low]).min(limits::ADDRESSES_PER_HOST as u16);
    // Rewrites the header with fewer and fewer records, until the response parses.
    let parse_first =
        |count: u16| records(id, &[&start[..], &count.to_be_bytes(), &[0; 4], sections].concat());
    (0..=most)
        .rev()
        .find_map(parse_first)
        .filter(|found| found.as_ref().is_ok_and(|answer| answer.is_truncated))
}

fn query(id: u16, name: &str) -> io::Result<Vec<u8>> {
    let mut packet = Packet::new_query(id);
    packet.set_flags(PacketFlag::RECURSION_DESIRED);
    let name = Name::new(name).map_err(io::Error::other)?;
    packet.questions.push(Question::new(name, TYPE::SRV.into(), CLASS::IN.into(), false));
    packet.build_bytes_vec().map_err(io::Error::other)
}

async fn ask_over_tcp(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(query.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), query].concat()).await?;
    let mut answer = vec![0; usize::from(stream.read_u16().await?).min(ANSWER_BYTES)];
    stream.read_exact(&mut answer).await?;
    Ok(answer)
}

/// Reads a response. Returns `None` if it is malformed or belongs to another query.
fn records(id: u16, answer: &[u8]) -> Option<io::Result<Answer>> {
    let packet = match Packet::parse(answer) {
        Ok(packet) if packet.id() == id && packet.has_flags(PacketFlag::RESPONSE) => packet,
        Ok(_) | Err(_) => return None,
    };
    let is_truncated = packet.has_flags(PacketFlag::TRUNCATION);
    // `NameError` means that the name does not exist, so the search continues with the next one. A
    // truncated response is judged after the retry over TCP.
    if !is_truncated && !matches!(packet.rcode(), RCODE::NoError | RCODE::NameError) {
        return Some(Err(io::Error::other(format!("it answers {:?}", packet.rcode()))));
    }
    let found = packet.answers.iter().filter_map(|record| {
        let RData::SRV(found) = &record.rdata else { return None };
        Some((found.target.to_string(), found.port))
    });
    // A single record without a target says that the service is not offered.
    let found = found.filter(|(host, port)| !host.is_empty() && *port != 0);
    Some(Ok(Answer { targets: found.take(limits::ADDRESSES_PER_HOST).collect(), is_truncated }))
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, UdpSocket};

    use simple_dns::ResourceRecord;
    use simple_dns::rdata::SRV;

    use super::*;

    /// Answers a query as a DNS server does. `cut` says whether the response must fit into a datagram.
    fn answer(query: &[u8], cut: bool) -> Vec<u8> {
        let query = Packet::parse(query).expect("a query");
        let name = query.questions[0].qname.clone();
        let mut reply = Packet::new_reply(query.id());
        let ports: Vec<u16> = match name.to_string().as_str() {
            "_gossip._tcp.am.example" => (9094..=9096).collect(),
            "_many._tcp.example" => (1..=50).collect(),
            "broken.example" => {
                *reply.rcode_mut() = RCODE::ServerFailure;
                Vec::new()
            }
            _ => {
                *reply.rcode_mut() = RCODE::NameError;
                Vec::new()
            }
        };
        if cut && ports.len() > 10 {
            reply.set_flags(PacketFlag::TRUNCATION);
            return reply.build_bytes_vec().expect("it is built");
        }
        for port in ports {
            let target = Name::new("node.example").expect("a name");
            let record = RData::SRV(SRV { priority: 0, weight: 0, port, target });
            reply.answers.push(ResourceRecord::new(name.clone(), CLASS::IN, 60, record));
        }
        reply.build_bytes_vec_compressed().expect("it is built")
    }

    /// Starts a DNS server on loopback, which runs until the process ends.
    fn server() -> SocketAddr {
        // A port that is free for UDP can be in use for TCP.
        let bind = |_| {
            let udp = UdpSocket::bind("127.0.0.1:0").ok()?;
            let address = udp.local_addr().ok()?;
            Some((udp, TcpListener::bind(address).ok()?, address))
        };
        let (udp, tcp, address) = (0..100).find_map(bind).expect("a port for UDP and TCP");
        std::thread::spawn(move || {
            let mut buffer = [0; 512];
            while let Ok((length, from)) = udp.recv_from(&mut buffer) {
                let _ = udp.send_to(b"noise", from);
                let _ = udp.send_to(&answer(&buffer[..length], true), from);
            }
        });
        std::thread::spawn(move || {
            use std::io::{Read, Write};
            while let Ok((mut stream, _)) = tcp.accept() {
                let mut length = [0; 2];
                stream.read_exact(&mut length).expect("a length");
                let mut query = vec![0; usize::from(u16::from_be_bytes(length))];
                stream.read_exact(&mut query).expect("a query");
                let answer = answer(&query, false);
                let length = u16::try_from(answer.len()).expect("it fits").to_be_bytes();
                stream.write_all(&[&length, &*answer].concat()).expect("it is sent");
            }
        });
        address
    }

    fn look_up(servers: Vec<SocketAddr>, names: &[&str]) -> Result<Vec<Target>, String> {
        let resolver = Resolver { servers, timeout: Duration::from_secs(10), attempts: 1 };
        let names: Vec<_> = names.iter().map(|name| (*name).to_owned()).collect();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let found = runtime.expect("a runtime").block_on(resolver.first_known(&names));
        found.map_err(|error| error.to_string())
    }

    #[test]
    fn the_records_of_a_service_are_found() {
        let server = server();
        let found = look_up(vec![server], &["am.example", "_gossip._tcp.am.example"]);
        let node = |port| ("node.example".to_owned(), port);
        assert_eq!(found, Ok(vec![node(9094), node(9095), node(9096)]));
        let many = look_up(vec![server], &["_many._tcp.example"]).expect("an answer over TCP");
        assert_eq!(many.len(), 50);
    }

    #[test]
    fn a_search_domain_that_fails_does_not_end_the_search() {
        let found = look_up(vec![server()], &["broken.example", "_gossip._tcp.am.example"]);
        assert_eq!(found.map(|found| found.len()), Ok(3));
    }

    #[test]
    fn the_whole_records_of_a_cut_answer_are_used_if_tcp_fails() {
        let udp = UdpSocket::bind("127.0.0.1:0").expect("a port");
        let server = udp.local_addr().expect("an address");
        std::thread::spawn(move || {
            let mut buffer = [0; 512];
            let (length, from) = udp.recv_from(&mut buffer).expect("a query");
            let mut cut = answer(&buffer[..length], false);
            cut.truncate(cut.len() - 3);
            cut[2] |= 2; // the flag TC
            udp.send_to(&cut, from).expect("it is sent");
        });
        let found = look_up(vec![server], &["_gossip._tcp.am.example"]);
        assert_eq!(found.map(|found| found.len()), Ok(2));
    }

    #[test]
    fn a_link_local_server_keeps_its_interface() {
        let ip = "fe80::1%7".parse().expect("an address");
        assert_eq!(server_address(ip).to_string(), "[fe80::1%7]:53");
    }

    #[test]
    fn failures_name_the_server() {
        let server = server();
        assert_eq!(look_up(vec![server], &["x.example"]), Err("it has no SRV records".to_owned()));
        let error = look_up(vec![server], &["broken.example"]).expect_err("a failure");
        assert_eq!(error, format!("DNS server {server}: it answers ServerFailure"));
        // Another server is asked if the first one fails.
        let nobody = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr());
        let servers = vec![nobody.expect("a port that is free again"), server];
        assert_eq!(look_up(servers, &["_gossip._tcp.am.example"]).map(|found| found.len()), Ok(3));
    }

    #[test]
    fn short_names_are_completed_as_the_system_does() {
        let search = ["ns.svc.cluster.local".to_owned(), "cluster.local".to_owned()];
        let all = ["_g._tcp.am", "_g._tcp.am.ns.svc.cluster.local", "_g._tcp.am.cluster.local"];
        assert_eq!(candidates("_g._tcp.am", &search, 1), all);
        assert_eq!(candidates("_g._tcp.am", &search, 5), [all[1], all[2], all[0]]);
        assert_eq!(candidates("_g._tcp.am.", &search, 5), ["_g._tcp.am"]);
    }
}

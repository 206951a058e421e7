//! What a [`Program`](super::program::Program) does in its own process.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex};

use seafoam::{Cluster, Config, LogLevel, set_logger};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};
use serde_json::{Value, json};

use crate::net_support::LONG;

/// Environment variable with the steps of the role, as JSON.
const VARIABLE: &str = "HOSTS_TEST_ROLE";
/// The step that takes effect before the process starts.
const AS_ON_MACOS: &str = "as on macOS";
/// Precedes each answer, to tell it from the output of the test harness.
pub const ANSWER: &str = "answer: ";

/// A list of steps, each with a verb and two arguments.
pub struct Role(Vec<[String; 3]>);

impl Role {
    /// A node that listens on all addresses without multicast, unless `config` says otherwise.
    pub fn node(config: &[(&str, &str)]) -> Self {
        let usual = [
            ("cluster_name", "seafoam"),
            ("listen_ip", "0.0.0.0"),
            ("insecure", "true"),
            ("multicast_enabled", "false"),
        ];
        usual
            .iter()
            .chain(config)
            .fold(Self(Vec::new()), |role, (key, value)| role.and("set", key, value))
    }

    /// A node without any settings but these.
    pub fn local_node(config: &[(&str, &str)]) -> Self {
        config.iter().fold(Self(Vec::new()), |role, (key, value)| role.and("set", key, value))
    }

    /// A DNS server on loopback that answers each query with an SRV record: port 7000 of `one.example`.
    pub fn dns_server() -> Self {
        Self(Vec::new()).and("serve names", "", "")
    }

    /// A program that takes all ports for outgoing connections, and answers with their number.
    pub fn port_holder() -> Self {
        Self(Vec::new()).and("hold ports", "", "")
    }

    /// An HTTP client that answers with the response to a request such as `GET /members`.
    pub fn client(address: &str, request: &str) -> Self {
        Self(Vec::new()).and("request", address, request)
    }

    /// A program that receives datagrams at an address, and answers with their number.
    pub fn receiver(address: &str) -> Self {
        Self(Vec::new()).and("receive", address, "")
    }

    /// Runs as this user id from the beginning.
    pub fn run_by(mut self, user: u32) -> Self {
        self.0.insert(0, ["user".to_owned(), user.to_string(), String::new()]);
        self
    }

    /// Changes to this user id after the node has bound its sockets.
    pub fn dropping_to(self, user: u32) -> Self {
        self.and("later user", &user.to_string(), "")
    }

    /// Waits for the end of the first search. Its error counts as that of the start.
    pub fn settling(self) -> Self {
        self.and("settle", "", "")
    }

    /// Pings an address. Its error counts as that of the start.
    pub fn pinging(self, address: &str) -> Self {
        self.and("ping", address, "")
    }

    /// Calls `add_node` after the start.
    pub fn adding(self, address: &str) -> Self {
        self.and("add", address, "")
    }

    /// Replaces a file in `/etc` for this process only.
    pub fn with_file(self, name: &str, text: &str) -> Self {
        self.and("file", name, text)
    }

    /// Refuses netlink sockets, as a systemd unit does whose `RestrictAddressFamilies` lacks them.
    pub fn without_netlink(self) -> Self {
        self.and("refuse netlink", "", "")
    }

    /// Hides all of `/proc` but the processes, as a systemd unit with `ProcSubset=pid` does.
    pub fn with_subset_of_proc(mut self) -> Self {
        self.0.insert(0, ["hide proc", "", ""].map(str::to_owned)); // while the user is root
        self
    }

    /// Runs under `apple_rules.c`, so that the node finds the owners of sockets as on macOS.
    pub fn imitating_macos(self) -> Self {
        self.and(AS_ON_MACOS, "", "")
    }

    /// Refuses the socket option `IPV6_MULTICAST_ALL`, as Linux did before 4.20.
    pub fn without_multicast_all(self) -> Self {
        self.and("refuse multicast_all", "", "")
    }

    /// Refuses to join a multicast group of IPv4, as a sandbox may.
    pub fn without_joining(self) -> Self {
        self.and("refuse joining", "", "")
    }

    /// Refuses to choose an interface for multicast in IPv4, so that each send fails.
    pub fn without_sending(self) -> Self {
        self.and("refuse sending", "", "")
    }

    fn and(mut self, verb: &str, first: &str, second: &str) -> Self {
        self.0.push([verb, first, second].map(str::to_owned));
        self
    }

    pub fn assign(&self, command: &mut Command) {
        command.env(VARIABLE, json!(self.0).to_string());
        if self.0.iter().any(|[verb, ..]| verb == AS_ON_MACOS) {
            command.env("LD_PRELOAD", &*APPLE_RULES);
        }
    }
}

/// The path of the compiled `apple_rules.c`.
static APPLE_RULES: LazyLock<PathBuf> = LazyLock::new(|| {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tools/checks/apple_rules.c");
    let library = Path::new(env!("CARGO_TARGET_TMPDIR")).join("apple_rules.so");
    // Tests in other processes may have loaded the library, so it is replaced as a whole.
    let draft = library.with_extension(std::process::id().to_string());
    let mut compiler = Command::new("cc");
    compiler.args(["-shared", "-fPIC", "-o"]).args([&draft, &source]);
    assert!(compiler.status().unwrap().success());
    std::fs::rename(draft, &library).unwrap();
    library
});

/// Plays the role of this process and exits. Returns at once if the process has none.
pub fn play_if_assigned() {
    let Ok(steps) = std::env::var(VARIABLE) else { return };
    let (mut config, mut added) = (Config::new().without_env(), Vec::new());
    let (mut later_user, mut pinged, mut settles) = (None, None, false);
    for [verb, first, second] in serde_json::from_str::<Vec<[String; 3]>>(&steps).unwrap() {
        match &*verb {
            "set" => config.set(&first, &second).unwrap(),
            "add" => added.push(first),
            "user" => become_user(&first),
            "later user" => later_user = Some(first),
            "ping" => pinged = Some(first),
            "settle" => settles = true,
            "request" => answer_with(|| json!(request(&first, &second))),
            "receive" => count_datagrams(&first),
            "file" => replace_file(&first, &second),
            "refuse netlink" => {
                refuse(libc::SYS_socket, &[(0, libc::AF_NETLINK)], libc::EAFNOSUPPORT);
            }
            "refuse multicast_all" => {
                let option = [(1, libc::IPPROTO_IPV6), (2, libc::IPV6_MULTICAST_ALL)];
                refuse(libc::SYS_setsockopt, &option, libc::ENOPROTOOPT);
            }
            "refuse joining" => {
                let option = [(1, libc::IPPROTO_IP), (2, libc::IP_ADD_MEMBERSHIP)];
                refuse(libc::SYS_setsockopt, &option, libc::ENODEV);
            }
            "refuse sending" => {
                let option = [(1, libc::IPPROTO_IP), (2, libc::IP_MULTICAST_IF)];
                refuse(libc::SYS_setsockopt, &option, libc::EADDRNOTAVAIL);
            }
            "hide proc" => hide_proc(),
            AS_ON_MACOS => {}
            "serve names" => serve_names(),
            "hold ports" => hold_ports(),
            _ => panic!("{verb} is no step"),
        }
    }
    run_node(config, &added, |cluster| {
        later_user.as_deref().into_iter().for_each(become_user);
        pinged.map(|address| cluster.ping_node(&address).wait()).transpose()?;
        if settles { cluster.settled(LONG).wait() } else { Ok(()) }
    });
}

#[expect(unsafe_code, reason = "the standard library cannot change the user of this process")]
fn become_user(user: &str) {
    // SAFETY: the calls take integers.
    unsafe {
        assert_eq!(libc::setuid(user.parse().unwrap()), 0);
        // As if the user had started the process, its files in `/proc` become that user's.
        assert_eq!(libc::prctl(libc::PR_SET_DUMPABLE, libc::c_ulong::from(true)), 0);
    }
}

fn request(address: &str, request: &str) -> String {
    let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
    write!(stream, "{request} HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

fn count_datagrams(address: &str) -> ! {
    let socket = UdpSocket::bind(address).unwrap();
    socket.set_nonblocking(true).unwrap();
    answer_with(|| json!(std::iter::from_fn(|| socket.recv(&mut [0]).ok()).count()))
}

/// Answers each line of the input, and exits at its end.
#[expect(clippy::explicit_write, reason = "the harness hides what `println!` writes")]
#[expect(clippy::disallowed_methods, reason = "this process exists only to play its role")]
fn answer_with(answer: impl Fn() -> Value) -> ! {
    for _ in std::io::stdin().lines() {
        writeln!(std::io::stdout(), "{ANSWER}{}", answer()).unwrap();
    }
    std::process::exit(0)
}

fn run_node(
    config: Config,
    added: &[String],
    prepare: impl FnOnce(&Cluster) -> seafoam::Result<()>,
) -> ! {
    let warnings = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&warnings);
    set_logger(Some(Box::new(move |level, text| {
        if level.number() >= LogLevel::Warn.number() {
            log.lock().unwrap().push(text.to_owned());
        }
    })));
    let cluster = match Cluster::start(config).wait().and_then(|it| prepare(&it).map(|()| it)) {
        Ok(cluster) => cluster,
        Err(error) => answer_with(|| json!(error.to_string())),
    };
    for address in added {
        cluster.add_node(address).unwrap();
    }
    answer_with(|| {
        let (me, all) = (cluster.local_node().unwrap(), cluster.all_nodes().unwrap());
        let nodes: BTreeMap<_, _> = all
            .iter()
            .map(|node| (&*node.name, (node.status.to_string(), &*node.address)))
            .collect();
        json!([&*me.name, &*me.address, nodes, *warnings.lock().unwrap()])
    })
}

/// Mounts a file over one in `/etc`. `ip netns exec` has given this process mounts of its own.
fn replace_file(name: &str, text: &str) {
    let file = std::env::temp_dir().join(format!("seafoam-{}-{name}", std::process::id()));
    std::fs::write(&file, format!("{text}\n")).unwrap();
    let mounted =
        Command::new("mount").arg("--bind").arg(&file).arg(format!("/etc/{name}")).status();
    std::fs::remove_file(file).unwrap();
    assert!(mounted.unwrap().success());
}

fn hide_proc() {
    let words = ["-t", "proc", "-o", "subset=pid,hidepid=invisible", "proc", "/proc"];
    assert!(Command::new("mount").args(words).status().unwrap().success());
}

/// Makes a system call fail if it has these arguments, on this thread and on those that it starts.
fn refuse(call: libc::c_long, arguments: &[(u8, libc::c_int)], error: libc::c_int) {
    let equals = |&(index, value): &(u8, libc::c_int)| {
        SeccompCondition::new(
            index,
            SeccompCmpArgLen::Dword,
            SeccompCmpOp::Eq,
            value.try_into().unwrap(),
        )
        .unwrap()
    };
    let rule = SeccompRule::new(arguments.iter().map(equals).collect()).unwrap();
    let (refusal, arch) = (
        SeccompAction::Errno(error.try_into().unwrap()),
        std::env::consts::ARCH.try_into().unwrap(),
    );
    let filter =
        SeccompFilter::new([(call, vec![rule])].into(), SeccompAction::Allow, refusal, arch);
    seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
}

fn serve_names() -> ! {
    // RFC 1035, section 4.1: an answer without an error, with one question and one record.
    const HEADER: &[u8] = b"\x81\x80\0\x01\0\x01\0\0\0\0";
    // The name of the question, type SRV, class IN, 60 s, 19 bytes: priority, weight, port and target.
    const RECORD: &[u8] =
        b"\xc0\x0c\0\x21\0\x01\0\0\0\x3c\0\x13\0\0\0\0\x1b\x58\x03one\x07example\0";
    let server = UdpSocket::bind("127.0.0.1:53").unwrap();
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((length, sender)) = server.recv_from(&mut query) {
            let answer = [&query[..2], HEADER, &query[12..length], RECORD].concat();
            server.send_to(&answer, sender).unwrap();
        }
    });
    answer_with(|| json!("ready"))
}

fn hold_ports() -> ! {
    let server = TcpListener::bind("127.0.0.1:7000").unwrap();
    let connect = || TcpStream::connect(server.local_addr().unwrap()).ok();
    let held: Vec<_> = std::iter::from_fn(connect).take(100).collect();
    answer_with(|| json!(held.len()))
}

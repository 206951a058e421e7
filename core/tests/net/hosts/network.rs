//! Machines for tests: network namespaces with cards that are connected to switches.

use std::cell::{Cell, RefCell};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use super::program::Program;
use super::role::{self, Role};
use crate::net_support::skip;

/// The machines and switches of one test. Dropping it removes their namespaces.
pub struct Network {
    prefix: String,
    namespaces: RefCell<Vec<String>>,
    cards: Cell<u32>,
}

impl Network {
    /// Returns an empty network. Reports that the test is skipped, and returns `None`, if this
    /// process cannot create namespaces.
    ///
    /// A [`Program`] is another run of the same test. There this function does not return.
    pub fn new() -> Option<Self> {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        role::play_if_assigned();
        let prefix =
            format!("seafoam-{}-{}-", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let trial = format!("{prefix}trial");
        let is_allowed = |verb| {
            Command::new("ip")
                .args(["netns", verb, &trial])
                .output()
                .is_ok_and(|done| done.status.success())
        };
        if !(is_allowed("add") && is_allowed("del")) {
            skip("needs root and ip, to create network namespaces");
            return None;
        }
        Some(Self { prefix, namespaces: RefCell::default(), cards: Cell::new(0) })
    }

    /// Returns the namespace of a machine or a switch, and creates it at its first use.
    fn namespace(&self, name: &str) -> String {
        let namespace = format!("{}{name}", self.prefix);
        if !self.has(name) {
            ip(&format!("netns add {namespace}"));
            self.namespaces.borrow_mut().push(namespace.clone());
            self.ip(name, "link set lo up");
        }
        namespace
    }

    fn has(&self, name: &str) -> bool {
        self.namespaces.borrow().contains(&format!("{}{name}", self.prefix))
    }

    /// Runs `ip` on a machine.
    pub fn ip(&self, machine: &str, arguments: &str) {
        ip(&format!("-n {} {arguments}", self.namespace(machine)));
    }

    /// Sets a parameter of the kernel on a machine. `name` is a path below `/proc/sys/net`.
    pub fn set_parameter(&self, machine: &str, name: &str, value: &str) {
        let script = format!("echo {value} > /proc/sys/net/{name}");
        succeed(Command::new("ip").args([
            "netns",
            "exec",
            &self.namespace(machine),
            "sh",
            "-c",
            &script,
        ]));
    }

    /// Makes a machine refuse the first connections to the default port, as a load balancer does for a backend that
    /// has exited. Returns false if `nft` is missing.
    pub fn refuse_first(&self, machine: &str, connections: u32) -> bool {
        let first = format!("tcp dport 9999 tcp flags syn numgen inc mod 1000 < {connections}");
        self.filter_input(machine, &format!("{first} reject with tcp reset"))
    }

    /// Adds a rule for incoming packets to a machine's firewall. Returns false if `nft` is missing.
    pub fn filter_input(&self, machine: &str, rule: &str) -> bool {
        let rules = format!(
            "add table ip t; add chain ip t in {{ type filter hook input priority 0; }}; add rule ip t in {rule}"
        );
        let arguments = ["netns", "exec", &self.namespace(machine), "nft", &rules];
        Command::new("ip").args(arguments).status().is_ok_and(|status| status.success())
    }

    /// Adds the bridge `docker0` with one port that is up, as on a machine with a running container.
    pub fn docker_bridge(&self, machine: &str) {
        for arguments in [
            "link add docker0 type bridge",
            "link add outside type veth peer name inside",
            "link set outside master docker0 up",
            "link set inside up",
            "link set docker0 up",
            "addr add 172.17.0.1/16 dev docker0",
        ] {
            self.ip(machine, arguments);
        }
    }

    /// Adds the card `eth0`, which is connected to the switch that all machines share.
    pub fn card(&self, machine: &str, address: Option<&str>) {
        self.card_on("lan", machine, "eth0", address);
    }

    /// Adds a card that is connected to a switch.
    pub fn card_on(&self, switch: &str, machine: &str, card: &str, address: Option<&str>) {
        if !self.has(switch) {
            self.ip(switch, "link add switch type bridge");
            self.ip(switch, "link set switch up");
        }
        let (port, namespace) = (self.cards.replace(self.cards.get() + 1), self.namespace(machine));
        self.ip(
            switch,
            &format!("link add port{port} type veth peer name {card} netns {namespace}"),
        );
        self.ip(switch, &format!("link set port{port} master switch up"));
        self.ip(machine, &format!("link set {card} up"));
        if let Some(address) = address {
            self.ip(machine, &format!("addr add {address} dev {card}"));
        }
    }

    /// Starts a program on a machine.
    pub fn start(&self, machine: &str, role: &Role) -> Program {
        Program::start(&self.namespace(machine), role)
    }

    /// Starts a node that listens on all addresses without multicast, unless `config` says otherwise.
    pub fn node(&self, machine: &str, config: &[(&str, &str)]) -> Program {
        self.start(machine, &Role::node(config))
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for namespace in self.namespaces.take() {
            // A panic here would abort the run if the test has failed.
            let _ = Command::new("ip").args(["netns", "del", &namespace]).status();
        }
    }
}

fn ip(arguments: &str) {
    succeed(Command::new("ip").args(arguments.split(' ')));
}

fn succeed(command: &mut Command) {
    let done = command.output().unwrap();
    assert!(done.status.success(), "{command:?}: {done:?}");
}

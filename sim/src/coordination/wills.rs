//! Nodes that share a machine, and the local connections on which they give each other their wills.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::will::{Deposit, REVOKE, WillAction};

use crate::host::Arrival;
use crate::world::World;

/// Time until a process learns what has happened on a local connection.
const LOCAL_DELAY: Duration = Duration::from_micros(200);

/// What a process learns about a local connection.
#[derive(Debug)]
pub(crate) enum Local {
    /// The custodian receives a frame.
    Frame(Vec<u8>),
    /// The custodian reads the end of the connection.
    End,
    /// The owner of a will notices that the custodian has closed the connection.
    Closed,
}

/// The local sockets of one process.
#[derive(Default)]
pub(crate) struct LocalSockets {
    /// The name under which it listens.
    name: Option<String>,
    /// The number of the connection to its custodian, and that node.
    custodian: Option<(u64, usize)>,
    /// The wills that it keeps, by the numbers of their connections.
    deposits: BTreeMap<u64, Deposit>,
}

impl World {
    /// Puts the processes that start later on machines with `count` nodes each, in the order of their
    /// numbers. The nodes of a machine keep each other's wills. They keep their own addresses,
    /// clocks and network faults.
    pub const fn share_machines(&mut self, count: usize) {
        self.nodes_per_machine = count;
    }

    /// Closes the connection of a node to its custodian without a revocation, so that the custodian
    /// executes the will although the node runs. Tests use it as a fault that checks must find.
    pub fn feign_end(&mut self, node: usize) {
        let custodian = self.hosts.get_mut(node).and_then(|host| host.local.custodian.take());
        if let Some((number, custodian)) = custodian {
            self.post_local(custodian, number, Local::End);
        }
    }

    /// Returns the node that keeps the will of `node`.
    #[must_use]
    pub fn witness_of(&self, node: usize) -> Option<usize> {
        self.hosts.get(node)?.local.custodian.map(|(_, custodian)| custodian)
    }

    /// Lets a new process listen for wills, if machines are shared.
    pub(crate) fn open_local_sockets(&mut self, node: usize) {
        let Some(machine) = node.checked_div(self.nodes_per_machine) else { return };
        let Some(host) = self.hosts.get_mut(node) else { return };
        let place = machine.to_string();
        host.local.name = host.engine.as_mut().and_then(|engine| engine.enable_wills(&place));
    }

    /// Informs the observer of the election that a process is about to end, if it has a custodian.
    pub(crate) fn observe_end(&mut self, node: usize) {
        let engine = self.witness_of(node).and(self.engine(node));
        let view = engine.and_then(|engine| engine.election_view(self.now));
        if let (Some(view), Some(onlooker)) = (view, &mut self.leaders.onlooker) {
            onlooker.ended(view.owner);
        }
    }

    /// Closes the sockets of a process that has ended.
    pub(crate) fn close_local_sockets(&mut self, node: usize) {
        self.feign_end(node);
        let Some(host) = self.hosts.get_mut(node) else { return };
        for number in std::mem::take(&mut host.local).deposits.into_keys() {
            self.close_at_custodian(number);
        }
    }

    fn close_at_custodian(&mut self, number: u64) {
        let is_owner = |host: &crate::host::Host| host.local.custodian.unzip().0 == Some(number);
        if let Some(owner) = self.hosts.iter().position(is_owner) {
            self.post_local(owner, number, Local::Closed);
        }
    }

    fn post_local(&mut self, to: usize, number: u64, what: Local) {
        self.post(self.now + LOCAL_DELAY, to, Arrival::Local { number, what });
    }

    /// Completes an output of an engine for its will.
    pub(crate) fn act_on_will(&mut self, node: usize, action: WillAction) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        self.trace.output("will", &action);
        let (frame, custodian) = match action {
            WillAction::Connect(names) => return self.connect_to_custodian(node, &names),
            WillAction::Write(frame) => (frame, host.local.custodian),
            WillAction::Revoke => (REVOKE.to_vec(), host.local.custodian.take()),
        };
        if let Some((number, custodian)) = custodian {
            self.post_local(custodian, number, Local::Frame(frame));
        }
    }

    /// Names depend on the machine, so only a process of the same machine can have one of them.
    fn connect_to_custodian(&mut self, node: usize, names: &[String]) {
        let listens = |name| self.hosts.iter().position(|it| it.local.name.as_ref() == Some(name));
        let found =
            names.iter().enumerate().find_map(|(index, name)| Some((index, listens(name)?)));
        let (index, custodian) = found.unzip();
        self.serial += 1;
        let number = self.serial;
        if let Some(host) = custodian.and_then(|custodian| self.hosts.get_mut(custodian)) {
            host.local.deposits.insert(number, Deposit::default());
        }
        let Some(host) = self.hosts.get_mut(node) else { return };
        host.local.custodian = custodian.map(|custodian| (number, custodian));
        host.engine.iter_mut().for_each(|engine| engine.handle_witness(index));
    }

    /// Passes what has happened on a connection to a process. Connections of its earlier processes
    /// are unknown to it.
    pub(crate) fn handle_local(&mut self, node: usize, number: u64, what: Local) {
        let Some(host) = self.hosts.get_mut(node) else { return };
        let (now, local) = (host.clock.at(self.now), &mut host.local);
        let Some(engine) = &mut host.engine else { return };
        match what {
            Local::Frame(bytes) => {
                let Some(deposit) = local.deposits.get_mut(&number) else { return };
                let is_read = engine.read_will(&bytes).map(|frame| deposit.apply(frame)).is_some();
                if !is_read || deposit.will().is_none() {
                    local.deposits.remove(&number);
                    self.close_at_custodian(number);
                }
            }
            Local::End => {
                if let Some(will) = local.deposits.remove(&number).as_ref().and_then(Deposit::will)
                {
                    engine.execute_will(now, will.clone());
                }
            }
            Local::Closed => {
                if local.custodian.take_if(|(own, _)| *own == number).is_some() {
                    engine.handle_witness_closed(now);
                }
            }
        }
    }
}

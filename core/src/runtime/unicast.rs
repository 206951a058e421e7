//! Commands of the application to one node, given by name or address: ping and message.

use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::{Engine, Time};

use super::resolve::{Target, short};
use crate::api::value::split_host;
use crate::shared::Shared;
use crate::shared::calls::{Call, Reply};
use crate::shared::outgoing::Outgoing;
use crate::shared::pending::{Pending, Promise, pending};
use crate::{Error, ErrorCode, NodeStatus, Result, limits};

/// The node that a name or an address refers to.
enum Recipient {
    /// A member. The engine finds it by the same text.
    Member,
    /// An address that does not belong to a member.
    Address(Target),
}

impl Shared {
    /// Pings a member by its name, or the process at an address.
    pub(crate) fn ping_node(self: &Arc<Self>, node: &str) -> Pending<f64> {
        self.call_node(
            node,
            Call::Ping,
            |engine, now, ticket| engine.ping_member(now, node, ticket, limits::PING_TIME),
            |engine, now, to, ticket| engine.ping(now, to, ticket, limits::PING_TIME),
        )
    }

    pub(crate) fn send(self: &Arc<Self>, node: &str, bytes: &[u8]) -> Pending<()> {
        let is_unknown = |error: Error| error.code() == ErrorCode::UnknownNode;
        // The first search may still find a member with this name.
        if self.backlog.is_open() && self.recipient(node).is_err_and(is_unknown) {
            let message = Outgoing::ToMember { name: node.into(), bytes: bytes.into() };
            return self.send_call(Call::send(node), message, None);
        }
        let bytes: Arc<[u8]> = bytes.into();
        let copy = Arc::clone(&bytes);
        self.call_node(
            node,
            Call::Send,
            |engine, now, ticket| engine.send_to(now, node, &bytes, ticket),
            move |engine, now, to, ticket| engine.send(now, to, &copy, ticket),
        )
    }

    /// Begins a call with one of two commands, depending on what `node` refers to.
    fn call_node<T>(
        self: &Arc<Self>,
        node: &str,
        kind: fn(Promise<T>, Arc<str>) -> Call,
        to_member: impl FnOnce(&mut Engine, Time, u64) -> Result<()>,
        to_address: impl FnOnce(&mut Engine, Time, SocketAddr, u64) -> Result<()> + Send + 'static,
    ) -> Pending<T> {
        let recipient = match self.check().and_then(|()| self.recipient(node)) {
            Ok(recipient) => recipient,
            Err(error) => return Pending::ready(Err(error)),
        };
        let (promise, pending) = pending();
        let ticket = self.calls.add(kind(promise, node.into()));
        match recipient {
            Recipient::Member => self.command(ticket, |engine, now| to_member(engine, now, ticket)),
            Recipient::Address(target) => self.with_address(ticket, target, to_address),
        }
        pending
    }

    /// Passes a command to the engine. If the engine refuses it, the call that waits
    /// with `ticket` fails.
    fn command(&self, ticket: u64, command: impl FnOnce(&mut Engine, Time) -> Result<()>) {
        if let Err(error) = self.with_engine(command) {
            self.calls.complete(ticket, Reply::Failed(error));
        }
    }

    /// Passes a command for an address to the engine, after the host name was looked up if there is
    /// one. If that fails, the call that waits with `ticket` fails.
    fn with_address(
        self: &Arc<Self>,
        ticket: u64,
        target: Target,
        command: impl FnOnce(&mut Engine, Time, SocketAddr, u64) -> Result<()> + Send + 'static,
    ) {
        let begin = move |shared: &Self, to| {
            shared.command(ticket, |engine, now| command(engine, now, to, ticket));
        };
        if let Some(address) = target.literal() {
            begin(self, address);
            return;
        }
        let Ok(permit) = Arc::clone(&self.lookups).try_acquire_owned() else {
            let text =
                format!("{} host names are being looked up, which is the limit", limits::LOOKUPS);
            let busy = Error::busy(text);
            self.calls.complete(ticket, Reply::Failed(busy));
            return;
        };
        let shared = Arc::clone(self);
        let task = async move {
            let found = target.look_up(shared.advertised().is_ipv4()).await;
            drop(permit);
            let error = match found.map(|addresses| addresses.first().copied()) {
                Ok(Some(address)) => return begin(&shared, address),
                Ok(None) => "no address of the family of listen_ip".to_owned(),
                Err(error) => error.to_string(),
            };
            shared.counters.resolve_failures.one();
            let text = format!("{} does not resolve: {error}", target.host);
            let failed = Error::new(ErrorCode::ResolveFailed, text);
            shared.calls.complete(ticket, Reply::Failed(failed));
        };
        super::spawn(self, task);
    }

    /// Determines the node that a text refers to. A text without a port that is not the name of a
    /// member is more likely a misspelled name than a host.
    fn recipient(&self, node: &str) -> Result<Recipient> {
        let known = self.view.read().find(node, self.now());
        if let Some(known) = known {
            // A node that was added but has not responded yet is no member, so it is contacted by
            // its address.
            return match (known.status, known.ip) {
                (NodeStatus::Unknown, Some(ip)) => {
                    Ok(Recipient::Address(Target { host: ip.to_string(), port: known.port }))
                }
                (NodeStatus::Unknown, None) => self.target(&known.address).map(Recipient::Address),
                _ => Ok(Recipient::Member),
            };
        }
        let port_given = split_host(node.trim()).is_some_and(|(_, port)| port.is_some());
        let target = self.target(node).ok();
        let literal = target.as_ref().and_then(Target::literal);
        match target {
            Some(target) if port_given || literal.is_some() => {
                self.check_family(node, literal)?;
                Ok(Recipient::Address(target))
            }
            Some(_) | None => Err(Error::new(
                ErrorCode::UnknownNode,
                format!("no node has the name or address {:?}", short(node)),
            )),
        }
    }
}

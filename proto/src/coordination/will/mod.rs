//! Last wills: a member on the same host reports the end of a leader's or worker's process, so that
//! the cluster need not wait for its lease or its permits.
//!
//! The node that gives a will keeps a local connection to one other member,
//! its *custodian*, and writes the will to it. The kernel closes the connection when the process ends,
//! and the custodian then *executes* the will: it sends it to the voters and the leader.
//!
//! 1. Each node that takes part in an election listens on an abstract Unix socket, which members in
//!    its network namespace can reach.
//! 2. A node tries up to 32 members outside its process: first those with its IP address, and
//!    the oldest of them. It chooses again if the custodian closes the connection or is not ALIVE. A
//!    custodian keeps up to 32 wills.
//! 3. The will names the instance, not a ballot, so it covers all renewals and no later process. A
//!    leader's will also has its handover note. The leader writes a new note before a permit that
//!    needs it leaves the process, and withdraws the note if the custodian does not read.
//! 4. When the connection and the process have ended, the custodian sends the will until it is
//!    acknowledged, for three leases at most.
//! 5. A voter releases the record of that instance, as if it had resigned. The leader gives the keys
//!    and jobs of the instance to others.
//!
//! A node that closes without leaving, or whose engine panics, revokes its will, because the application
//! may still be working. A forked child closes its copy of the connection. After an exec, only a
//! custodian with a pidfd knows that the process still runs: that needs Linux 5.3, or 6.5 across PID
//! namespaces. With keys, a will is encrypted for one custodian, so a stranger on the host can neither
//! forge nor read it.
//!
//! [`Engine::handle_witness`](crate::Engine::handle_witness) and its siblings call the custodian
//! a witness. Everywhere else, a witness is a member that confirms a suspicion.

mod deposit;
mod execution;
mod frame;
mod own;

pub use deposit::{Deposit, Will, WillFrame};
pub(crate) use execution::Executions;
pub(crate) use frame::Place;
pub use frame::{DROP_NOTE, FRAME_BYTES, REVOKE};
pub(crate) use own::OwnWill;
pub use own::WillAction;

/// The state of a node whose driver has local sockets for wills.
pub(crate) struct Wills {
    pub(crate) place: Place,
    pub(crate) own: OwnWill,
    pub(crate) executions: Executions,
}

//! Last wills: a member on the same host reports the end of a leader's or worker's process, so that
//! the cluster need not wait for its lease or its permits.
//!
//! The node that gives a will is the *testator*. It keeps a local connection to one other member,
//! its *witness*, and writes the will to it. The kernel closes the connection when the process ends,
//! and the witness then *executes* the will: it sends it to the voters and the leader.
//! `docs/leadership.md` describes the protocol.

mod deposit;
mod execution;
mod frame;
mod testator;

pub use deposit::{Deposit, Will, WillFrame};
pub(crate) use execution::Executions;
pub(crate) use frame::Place;
pub use frame::{DROP_NOTE, FRAME_BYTES, REVOKE};
pub(crate) use testator::Testator;
pub use testator::WillAction;

/// The state of a node whose driver has local sockets for wills.
pub(crate) struct Wills {
    pub(crate) place: Place,
    pub(crate) testator: Testator,
    pub(crate) executions: Executions,
}

//! Internals that the runtime and the simulator need. **Any release can change or remove them.**
//!
//! Everything else that this crate exports is covered by the compatibility promise, so new internals
//! are exported only here. `testing/compat/test_names.py` enforces this.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

pub use crate::api::arbiter::{ArbiterAddress, ArbiterKind};
pub use crate::api::defaults::{Policy, objections, pending_changes};
pub use crate::api::fill::Fill;
use crate::api::map::{MapEntry, MapInfo, MapOptions};
use crate::api::task::{LockOptions, LockRecord, TaskOptions, TaskRecord};
pub use crate::coordination::arbiter::store::{
    Access, Record, RecordWrite, Snapshot, StoreRequest, StoreResponse,
};
pub use crate::coordination::arbiter::trouble::ArbiterTrouble;
pub use crate::coordination::election::report::{Obstacle, OtherList, VoterReport, VoterStatus};
pub use crate::coordination::election::vote_state::VoteState;
pub use crate::coordination::holds::{HoldKey, WorkState};
pub use crate::coordination::machine::{LockHost, LockSockets};
pub use crate::coordination::tasks::registers::Finding;
pub use crate::coordination::tasks::{Grant, RunId, RunStatus};
pub use crate::coordination::work_report::{
    FailingFunction, FailureReport, FunctionEvent, Severity,
};
pub use crate::engine::calls::bench::age_engine;
pub use crate::engine::calls::failures::{
    awaits_failures, failure_report, note_function, survey_failures,
};
pub use crate::engine::calls::keeper_marks::{
    KeeperState, keeper_state, set_unseen_keeper, take_keeper_change,
};
pub use crate::engine::calls::members::name_wait;
pub use crate::engine::frame_path::FramePath;
pub use crate::engine::routes::{LocalEnd, Route};
pub use crate::engine::setup::configure_engine;
pub use crate::limits::map::VALUE_BYTES as MAP_VALUE_BYTES;
pub use crate::maps::{
    ListedCopies, MapCall, MapId, MapOperation, MapPage, MapReply, is_valid_map_key,
};
pub use crate::membership::bench::TableEntry;
pub use crate::membership::exit_marks::ExitMark;
pub use crate::membership::links::LinkFault;
pub use crate::membership::owners::owner_indexes;
pub use crate::membership::seed_evidence::SeedEvidence;
pub use crate::messaging::groups::{SubjectCall, SubjectMessage};
pub use crate::support::compact_sort::CompactSort;
pub use crate::wire::registers::RegisterRow;
pub use crate::wire::report::{Failure, FailureKind};
pub use crate::wire::voter_change::{VoterChange, VoterProgress};
use crate::{AllSettings, AllStats, Engine, GroupRun, Lease, Node, Result, Time};

/// The row format of the arbiter, for its stores.
pub mod rows {
    pub use crate::coordination::arbiter::rows::MARKER;
    pub use crate::coordination::arbiter::rows::conversion::{
        Conversion, Converted, EMPTY_RECORD, LegacyNode, record_names,
    };
    pub use crate::coordination::arbiter::rows::table::{
        Exchange, Header, Integrity, NewRow, Page, Premise, RowAccess, RowOutcome, RowRequest,
        RowResponse, StoredRow,
    };
    pub use crate::wire::registers::Content;
}

/// The rules of the arbiter, for the model checker.
pub mod arbiter_rules {
    pub use crate::coordination::arbiter::job_rules::{Clearance, JobMode, JobTerms};
    pub use crate::coordination::arbiter::rules::{
        Contender, Entry, Expiry, Found, Stage, Tenure, Timing, Write,
    };
}

/// The rules of the leases of jobs, for the model checker.
pub mod job_lease_rules {
    pub use crate::coordination::job_leases::rules::{Electorate, Intent, JobRecord, Lessee};
}

/// The limits of the connection that the groups of two members share.
pub mod pair_limits {
    pub use crate::limits::pair::{
        BLOCKED_BYTES, CONTROL_BYTES, FIRST_WINDOW_BYTES, TUNNEL_QUEUE_BYTES, TUNNELS, WINDOW_BYTES,
    };
}

/// The rules of the registers of keepers, for the model checker.
pub mod register_rules {
    pub use crate::coordination::register::{Ballot, Content, Reading, Register, RegisterState};
}

/// Exports `pub(crate)` methods of the engine through a trait.
macro_rules! engine_ext {
    (
        &self { $(fn $read:ident($($r:ident: $r_type:ty),*) $(-> $r_result:ty)?;)* }
        &mut self { $(fn $write:ident($($w:ident: $w_type:ty),*) $(-> $w_result:ty)?;)* }
    ) => {
        /// The unstable methods of [`Engine`]. Each is documented at the inherent method of its name.
        #[allow(missing_docs)]
        pub trait EngineExt {
            $(fn $read(&self, $($r: $r_type),*) $(-> $r_result)?;)*
            $(fn $write(&mut self, $($w: $w_type),*) $(-> $w_result)?;)*
        }

        #[deny(unconditional_recursion)] // the result of a missing inherent method
        impl EngineExt for Engine {
            $(#[inline] fn $read(&self, $($r: $r_type),*) $(-> $r_result)? {
                Engine::$read(self, $($r),*)
            })*
            $(#[inline] fn $write(&mut self, $($w: $w_type),*) $(-> $w_result)? {
                Engine::$write(self, $($w),*)
            })*
        }
    };
}

engine_ext! {
    &self {
        fn all_stats() -> AllStats;
        fn bench_entry(now: Time) -> TableEntry;
        fn unreached_seeds() -> Option<&str>;
        fn has_sent_to_group() -> bool;
        fn listed_members() -> std::result::Result<Vec<SocketAddr>, String>;
        fn is_namesake_at(address: SocketAddr) -> bool;
        fn voter_report(now: Time) -> Option<VoterReport>;
        fn link_faults() -> Vec<(Arc<str>, LinkFault)>;
        fn is_overloaded(now: Time) -> bool;
        fn local_end() -> LocalEnd;
        fn group_route(token: u64) -> Option<Route>;
        fn has_group_stalled(token: u64) -> bool;
        fn awaits_voters() -> bool;
        fn undelivered() -> Option<&str>;
        fn list_conflict() -> Option<Arc<str>>;
        fn shares_voter_port(name: &str) -> Option<bool>;
        fn key_mismatch(now: Time, name: &str) -> Option<String>;
        fn awaits_work(now: Time) -> bool;
        fn has_kept_work() -> bool;
        fn has_announced_leave() -> bool;
        fn hold_lease(now: Time, key: &HoldKey) -> Option<Lease>;
        fn follows_work(key: &HoldKey, token: u64) -> bool;
        fn lead_work_may_last(now: Time) -> Duration;
        fn has_arbiter() -> bool;
        fn has_store_request() -> bool;
        fn keeps_store_connection() -> bool;
        fn store_may_have_moved(now: Time) -> bool;
        fn arbiter_trouble() -> Option<ArbiterTrouble>;
        fn kept_locks(now: Time) -> Vec<LockRecord>;
        fn kept_tasks(now: Time) -> Vec<TaskRecord>;
        fn peek_map(now: Time, map: MapId, key: &str) -> Result<Option<MapEntry>>;
        fn list_map(now: Time, map: MapId, prefix: &str, after: &str) -> Result<MapPage>;
        fn listed_copies(map: MapId) -> Option<ListedCopies>;
        fn fills() -> Vec<Fill>;
        fn map_infos(now: Time) -> Vec<MapInfo>;
    }
    &mut self {
        fn apply_later_settings(settings: &AllSettings);
        fn set_wall_clock(now: Time, wall_micros: u64);
        fn end_arbiter_search(now: Time);
        fn set_unreached_seeds(now: Time, reason: Option<Arc<str>>);
        fn take_has_sent() -> bool;
        fn set_name_doubt(now: Time, reason: Option<Arc<str>>);
        fn enable_exit_marks() -> ExitMark;
        fn poll_exit_mark() -> Option<ExitMark>;
        fn handle_exit_mark(now: Time, mark: ExitMark, exists: bool);
        fn offer_shared_connections();
        fn enable_tunnels();
        fn poll_tunneled() -> Option<(SocketAddr, Vec<u8>)>;
        fn handle_tunneled(now: Time, from: SocketAddr, packet: &[u8]);
        fn survey_voters(now: Time);
        fn share_voter_port(now: Time);
        fn request_voter_change(now: Time, change: &VoterChange) -> Result<u64>;
        fn take_voter_progress(token: u64) -> Result<Option<VoterProgress>>;
        fn set_lock_doubt(now: Time, doubt: Option<Arc<str>>);
        fn rule_out_lock(now: Time, seed: &str);
        fn handle_lock_term(now: Time, term: u64, is_written: bool);
        fn restore_lock_term(stored: u64);
        fn group_frame_arriving(token: u64);
        fn end_work_wait(now: Time, group: u64, has_stopped: bool);
        fn on_unwatched_serving(now: Time, group: u64);
        fn release_group(now: Time, group: u64, is_collected: bool) -> bool;
        fn cancel_call(now: Time, ticket: u64);
        fn become_ready(now: Time, group: Option<u64>, ticket: u64, timeout: Duration);
        fn subject_call(now: Time, group: u64, call: SubjectCall<'_>) -> Result<()>;
        fn send_to_subject(now: Time, group: u64, message: &SubjectMessage<'_>, ticket: Option<u64>, timeout: Option<Duration>) -> Result<()>;
        fn handle_group_batch(now: Time, token: u64, batch: GroupRun, frames: &[u8]) -> Option<(u64, Arc<Node>)>;
        fn confirm_lost_jobs();
        fn use_holds();
        fn reserve_stop_time(reserves: bool);
        fn advance_holds(now: Time) -> Option<HoldKey>;
        fn want_hold(now: Time, key: &HoldKey, is_wanted: bool) -> Result<()>;
        fn report_work(key: &HoldKey, token: u64, work: WorkState);
        fn release_hold(now: Time, key: &HoldKey, token: u64, ticket: Option<u64>);
        fn resign_after_work(now: Time, successor: Option<&str>, ticket: u64, is_patient: bool) -> Result<()>;
        fn shut_down(now: Time, timeout: Duration);
        fn finish_leave(now: Time) -> bool;
        fn stay_after_close(now: Time) -> bool;
        fn use_arbiter(now: Time);
        fn poll_store() -> Option<StoreRequest>;
        fn set_store_up(now: Time, is_up: bool);
        fn handle_store(now: Time, token: u64, response: StoreResponse);
        fn restore_registers(now: Time, rows: &[RegisterRow]);
        fn take_register_write() -> Vec<RegisterRow>;
        fn begin_task(now: Time, name: &str, scheduled_millis: Option<u64>, options: TaskOptions) -> Result<RunId>;
        fn begin_lock(now: Time, name: &str, options: LockOptions) -> Result<RunId>;
        fn begin_waiting_lock(now: Time, name: &str, options: LockOptions, wait: Option<Duration>) -> Result<RunId>;
        fn run_status(now: Time, id: RunId) -> RunStatus;
        fn has_recorded_miss(id: RunId) -> bool;
        fn run_remaining(now: Time, id: RunId) -> Duration;
        fn extend_lock(now: Time, id: RunId, at_least: Duration, at_most: Duration) -> Result<()>;
        fn is_run_exclusive(now: Time, id: RunId) -> bool;
        fn poll_run_change() -> Option<RunId>;
        fn start_run(now: Time, id: RunId) -> Option<Grant>;
        fn end_run(now: Time, id: RunId, failure: Option<&str>);
        fn remove_run(now: Time, id: RunId);
        fn detach_run(now: Time, id: RunId);
        fn cancel_run(now: Time, id: RunId);
        fn list_tasks(now: Time, ticket: u64) -> Result<()>;
        fn list_locks(now: Time, ticket: u64) -> Result<()>;
        fn release_lock(now: Time, name: &str, ticket: u64) -> Result<()>;
        fn remove_task(now: Time, name: &str, ticket: u64) -> Result<()>;
        fn inspect_claim(now: Time, name: &str, releases: bool, ticket: u64) -> Result<()>;
        fn poll_finding() -> Option<(u64, Result<Finding>)>;
        fn open_map(now: Time, name: &str, options: MapOptions, machine: u64) -> Result<MapId>;
        fn bench_fill_shared(entries: impl Iterator<Item = TableEntry>);
        fn map_call(now: Time, map: MapId, ticket: u64, call: MapCall<'_>) -> Result<()>;
        fn serve_map_as_cache(map: MapId, has_terminal: bool);
        fn only_observe_maps(now: Time);
        fn advance_maps(now: Time);
        fn poll_map_result() -> Option<(u64, Result<MapReply>)>;
    }
}

/// Applies a voter's rule for a pause of its process.
#[cfg(feature = "model")]
pub fn discount_pause(voter: &mut crate::election::rules::Acceptor, began: Time, pause: Duration) {
    voter.discount_pause(began, pause);
}

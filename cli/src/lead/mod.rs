//! `seafoam lead`: runs a command on the one host that leads the cluster or a job.
//!
//! Two processes make sure that the command ends before the lease. The member (this process) knows the
//! lease and renews it. The [guard] starts the command, learns from the member how long the lease
//! lasts, and ends the command in time if it hears nothing new. If the guard fails, the member kills
//! the command; if both are killed at once, Linux kills its process group.

mod family;
mod guard;
mod link;

mod role;
mod run;
mod terminal;
mod times;

pub use guard::Guard;
pub use run::{Ended, Permit, Run, adopt_orphans};
pub use times::Times;

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use seafoam::{Error, ErrorCode, Lease, LogLevel, log};

use crate::config::{Loaded, Source};
use crate::member;
use crate::outcome::{FAILED, Failure, NO, Outcome, REFUSED, TIMED_OUT, UNREACHABLE, by_signal};
use crate::query::seconds;
use crate::secrets::Secrets;
use crate::signals::{HUP, INT, PassedOn, TERM};
use role::{Role, Tenure};

/// First argument of this program if it runs as the guard.
pub const GUARD: &str = "lead-guard";

/// Twice the lowest `leader_lease_millis`. Less remains only of a permit that arrived late.
const MIN_PERMIT: Duration = Duration::from_secs(1);

/// Options of `seafoam lead`.
#[derive(Args, Debug)]
pub struct Lead {
    /// Compete only with commands of the same job [default: compete for the lead of the cluster]
    #[arg(long, value_name = "NAME")]
    job: Option<String>,

    /// Time between SIGTERM and SIGKILL when the lead is lost [default: a quarter of the lease]
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    grace: Option<Duration>,

    /// Exit with code 124 when the lead is lost, instead of waiting for it again
    #[arg(long)]
    once: bool,

    /// Exit with code 124 if this host does not lead within this time after the start or a loss
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    timeout: Option<Duration>,

    #[command(flatten)]
    secrets: Secrets,

    #[command(flatten)]
    source: Source,

    /// Command to run, and its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// How `seafoam lead` ends.
enum End {
    Code(u8),
    /// By the signal that it or its command has received, so that the caller sees it.
    Signal(i32),
}

impl Lead {
    pub async fn run(self) -> Outcome {
        // The command can exit with these codes too, so failures of the member get another one.
        let end = self.member().await.map_err(|failure| match failure.exit {
            NO | UNREACHABLE | REFUSED => Failure { exit: FAILED, ..failure },
            _ => failure,
        })?;
        Ok(match end {
            End::Code(code) => code,
            End::Signal(number) => {
                // A signal cannot end the first process of a container.
                if [HUP, INT, TERM].contains(&number) && !rustix::process::getpid().is_init() {
                    // Ends this process; shells and service managers look at the signal.
                    let _ = signal_hook::low_level::emulate_default_handler(number);
                }
                by_signal(number)
            }
        })
    }

    /// Starts the member, and stops it at the end.
    async fn member(&self) -> Outcome<End> {
        let Loaded { config, spare_endpoint, .. } = self.source.load()?;
        // The guard and the command outlive a member that is killed, so its exit alone must not let
        // a successor start.
        let config = config.last_will_awaits_children(true);
        let settings = config.resolve()?;
        let lease = settings.leader_lease();
        let mut times = Times::of(lease, self.grace)?;
        if self.job.is_some() && self.grace.is_none() {
            times = times.within(lease * 3 / 5); // the shortest permit while all is well
        }
        let mut signals = PassedOn::open()?;
        adopt_orphans();
        let starting = member::start_beside(config, spare_endpoint, |_| Ok(()));
        let cluster = match member::start_unless(starting, signals.ending()).await? {
            Ok((cluster, ())) => cluster,
            Err(number) => return Ok(End::Signal(number)),
        };
        cluster.use_whole_lease(); // `times` has the margins
        let end = match Role::of(&cluster, self.job.as_deref()) {
            Ok(role) => self.lead(&role, lease, times, &mut signals).await,
            Err(error) => Err(error.into()),
        };
        member::stop(&cluster).await;
        end
    }

    /// Runs the command in each tenure of this node, until it exits or a signal arrives.
    async fn lead(
        &self,
        role: &Role,
        lease: Duration,
        times: Times,
        signals: &mut PassedOn,
    ) -> Outcome<End> {
        let mut after = 0;
        loop {
            let deadline = self.timeout.map(|time| tokio::time::Instant::now() + time);
            let Lease { term, remaining_millis, .. } = tokio::select! {
                granted = next_tenure(role, after, times.pause()) => granted?,
                number = signals.ending() => return Ok(End::Signal(number)),
                () = until(deadline) => return Ok(End::Code(TIMED_OUT)),
            };
            after = term;
            let (lease, times) = match role {
                Role::Leader(_) => (lease, times),
                Role::Job(_) => {
                    fit_to_permit(lease, times, Duration::from_millis(remaining_millis))
                }
            };
            let job = self.job.as_ref().map(|job| format!(" the job {job}")).unwrap_or_default();
            let program = self.command.first().cloned().unwrap_or_default();
            log(
                LogLevel::Info,
                &format!("leads{job} in term {term}: starts {}", program.display()),
            );
            let tenure = Tenure(role, term);
            let run = Run::start(&tenure, times, &self.command, self.secrets)?;
            let ended = run.supervise(lease, signals).await;
            // Another node can lead at once: nothing of the command runs here.
            role.step_down(term).await?;
            match ended? {
                Ended::Exited(code) => return Ok(End::Code(code)),
                Ended::Killed(signal) => return Ok(End::Signal(signal)),
                Ended::Lost if self.once => return Ok(End::Code(TIMED_OUT)),
                Ended::Lost => log(LogLevel::Warn, "the lead was lost: waits for it again"),
            }
        }
    }
}

/// Waits until this node leads in a higher term than `after`, and has led for `pause`. Returns the
/// lease as it was granted.
async fn next_tenure(role: &Role, mut after: u64, pause: Duration) -> Outcome<Lease> {
    loop {
        let granted = role.elected(after).await.map_err(election_failure)?;
        after = granted.term;
        // The pause gives the previous leader's guard the time to kill its command.
        if tokio::time::timeout(pause, role.deposed(after)).await.is_err() {
            return Ok(granted);
        }
        role.step_down(after).await?;
    }
}

/// Adapts this node's lease and times to the permit of a job, which follows from the leader's lease.
fn fit_to_permit(lease: Duration, times: Times, permit: Duration) -> (Duration, Times) {
    let permit = permit.max(MIN_PERMIT);
    let fitted = times.within(permit);
    if fitted.grace < times.grace {
        let text = format!(
            "the permit for the job lasts only {} ms, so the command has {} ms instead of {} ms \
             between SIGTERM and SIGKILL; give all nodes the same leader_lease_millis, or a higher one",
            permit.as_millis(),
            fitted.grace.as_millis(),
            times.grace.as_millis(),
        );
        log(LogLevel::Warn, &text);
    }
    (lease.min(permit / 2), fitted)
}

/// Converts an error of the election. If this node can never lead, that is an error of the
/// configuration.
fn election_failure(error: Error) -> Failure {
    if error.code() == ErrorCode::NotValid { Failure::usage(error.message()) } else { error.into() }
}

async fn until(deadline: Option<tokio::time::Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}

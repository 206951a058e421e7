//! One run of the command, from the side of the member: starts the guard and tells it how long the
//! lease lasts.

use std::ffi::OsString;
use std::io::{self, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream as StdStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use seafoam::{LogLevel, log};
use tokio::io::AsyncReadExt;
use tokio::net::UnixStream;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::guard::Guard;
use super::link::{BYTES, Order, Report};
use super::terminal::Lent;
use super::times::{Moment, Times, now};
use super::{GUARD, family};
use crate::orphans::Orphans;
use crate::outcome::{FAILED, Failure, Outcome, REFUSED};
use crate::secrets::Secrets;
use crate::signals::{INT, PassedOn, TERM};

/// Number of times in a lease that the guard learns its end.
const REPORTS_PER_LEASE: u32 = 20;

/// How a run of the command has ended. Nothing of it runs any more.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    /// By itself, with this exit code.
    Exited(u8),
    /// By this signal, which did not come from the guard.
    Killed(i32),
    /// It was ended, or not started, because the lead was lost.
    Lost,
}

/// What permits the command to run: the lead in one term, or one run of a task.
pub trait Permit {
    /// Returns the time until another host can start, or `None` if the permit is lost.
    fn remaining(&self) -> Option<Duration>;

    /// Completes when the permit is lost.
    async fn lost(&self);

    /// Returns the environment variables that describe it to the command.
    fn variables(&self) -> Vec<(&'static str, u64)>;
}

/// A run of the command.
pub struct Run<'lead, P> {
    permit: &'lead P,
    times: Times,
    guard: Child,
    /// Without a subreaper, the guard waits until no zombie is left in the command's process group.
    orphans: Orphans,
    orders: StdStream,
    reports: UnboundedReceiver<Report>,
    /// The process group of the command, once it has started.
    group: Option<Pid>,
    terminal: Option<Lent>,
    /// The last moment at which the command may run.
    until: Moment,
    /// When this process kills the command itself, because the guard has not.
    overdue: Moment,
    program: OsString,
    /// An error if the command could not be started.
    ended: Option<Outcome<Ended>>,
    /// The last signal that asked the command to end.
    stopping: Option<i32>,
}

impl<'lead, P: Permit> Run<'lead, P> {
    /// Starts the guard, which waits for the first message before it starts the command.
    pub fn start(
        permit: &'lead P,
        times: Times,
        command: &[OsString],
        secrets: Secrets,
    ) -> Outcome<Self> {
        let orphans = Orphans::watch()?;
        let (guard, reader, orders) = spawn(times, permit, command, secrets).map_err(|error| {
            Failure::new(REFUSED, format!("cannot start the guard of the command: {error}"))
        })?;
        let (reported, reports) = unbounded_channel();
        tokio::spawn(read_reports(reader, reported));
        Ok(Self {
            permit,
            times,
            guard,
            orphans,
            orders,
            reports,
            group: None,
            terminal: None,
            until: Moment::ZERO,
            overdue: Moment::MAX,
            program: command.first().cloned().unwrap_or_default(),
            ended: None,
            stopping: None,
        })
    }

    /// Runs the command while it is permitted. Passes the signals on that arrive meanwhile.
    pub async fn supervise(mut self, lease: Duration, signals: &mut PassedOn) -> Outcome<Ended> {
        let mut ticks = interval(lease / REPORTS_PER_LEASE);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.renew(); // before any other order
        let mut lost = std::pin::pin!(self.permit.lost());
        let mut is_lost = false;
        loop {
            tokio::select! {
                biased;
                () = &mut lost, if !is_lost => {
                    is_lost = true;
                    self.overdue = self.overdue.min(now() + self.times.guard_timeout());
                    self.order(Order::Kill);
                }
                report = self.reports.recv() => match report {
                    Some(Report::Over { by_guard }) => break self.end(by_guard),
                    Some(report) => self.note(report),
                    None => break self.take_over("has exited").await,
                },
                () = until(self.overdue) => break self.take_over("is late").await,
                number = signals.next() => {
                    if [INT, TERM].contains(&number) {
                        self.stopping = Some(number);
                    }
                    self.order(Order::Signal(number));
                }
                _ = ticks.tick(), if !is_lost => self.renew(),
                () = self.orphans.changed() => Orphans::reap(&[self.guard.id()]),
            }
        }
    }

    /// Tells the guard when the lease ends.
    fn renew(&mut self) {
        // Read the clock first, so that a pause of this process makes the end earlier, never later.
        let before = now();
        let Some(remaining) = self.permit.remaining() else { return }; // `lost` completes as well
        let until = before + remaining;
        if until > self.until {
            self.until = until;
            // The guard kills a whole margin before the end. This process steps in after half of
            // it.
            self.overdue = until.saturating_sub(self.times.margin / 2);
            self.order(Order::Until(until));
        }
    }

    /// Sends a message, unless the guard has ended or does not read: this process must not wait for
    /// it. The socket takes a message of this size as a whole or not at all.
    fn order(&mut self, order: Order) {
        let _ = self.orders.write(&order.bytes());
    }

    fn note(&mut self, report: Report) {
        match report {
            Report::Started(pid) => {
                self.group = Pid::from_raw(pid);
                self.terminal = self.group.and_then(Lent::to);
            }
            Report::Failed(error) => {
                let error = io::Error::from_raw_os_error(error);
                self.ended = Some(Err(Failure::cannot_run(&self.program, &error)));
            }
            Report::Exited(code) => {
                self.ended = Some(Ok(Ended::Exited(u8::try_from(code).unwrap_or(FAILED))));
            }
            Report::Killed(signal) => self.ended = Some(Ok(Ended::Killed(signal))),
            Report::Over { .. } => {}
        }
    }

    /// Reaps the guard, and returns how the run has ended.
    fn end(&mut self, by_guard: bool) -> Outcome<Ended> {
        let _ = self.guard.kill(); // it has nothing left to do, and may be stopped
        let _ = self.guard.wait();
        match self.ended.take() {
            Some(ended) if !by_guard => ended,
            // The exit status of a command that the guard has ended says nothing about its work.
            _ => Ok(self.stopping.map_or(Ended::Lost, Ended::Killed)),
        }
    }

    /// Kills the guard and everything of the command, because the guard does not do it. As a
    /// subreaper, this process finds what the guard has left behind.
    async fn take_over(&mut self, why: &str) -> Outcome<Ended> {
        log(LogLevel::Error, &format!("the guard of the command {why}; ends the command"));
        let _ = self.guard.kill(); // a stopped guard would keep the command as a zombie
        // A subreaper finds all descendants. Otherwise only the process group reaches the orphans.
        let group = self.group.filter(|_| !family::is_subreaper());
        while !family::signal_all(Signal::KILL)
            || group.is_some_and(|group| kill_process_group(group, Signal::KILL).is_ok())
        {
            sleep(Duration::from_millis(5)).await;
        }
        let ended = self.end(true);
        family::reap();
        ended
    }
}

/// Makes this process the parent of its orphaned descendants, or warns. Call it before the first run.
pub fn adopt_orphans() {
    if let Err(error) = family::become_subreaper() {
        let text = format!(
            "this system has no subreapers (prctl: {error}), so processes that leave the command's \
             process group can outlive the lease"
        );
        log(LogLevel::Warn, &text);
    }
}

/// Waits until this moment, and then for what the guard has reported while this process was stopped.
async fn until(moment: Moment) {
    sleep(moment.saturating_sub(now())).await;
    sleep(Duration::from_millis(1)).await;
}

async fn read_reports(mut reader: UnixStream, reports: UnboundedSender<Report>) {
    let mut bytes = [0; BYTES];
    while reader.read_exact(&mut bytes).await.is_ok() {
        let Ok(report) = Report::parse(&bytes) else { return };
        if reports.send(report).is_err() {
            return;
        }
    }
}

/// Starts this program again as the guard, in a process group of its own: what ends or stops the
/// group of this process must not reach it. Returns the two directions of the connection as well.
fn spawn(
    times: Times,
    permit: &impl Permit,
    command: &[OsString],
    secrets: Secrets,
) -> io::Result<(Child, UnixStream, StdStream)> {
    let (own, guard_end) = StdStream::pair()?;
    own.set_nonblocking(true)?;
    // Only this program starts processes here, so no other one inherits the descriptor.
    rustix::io::fcntl_setfd(guard_end.as_fd(), rustix::io::FdFlags::empty())?;
    // After an upgrade, the path of the program leads to another version.
    let program = if cfg!(any(target_os = "linux", target_os = "android")) {
        "/proc/self/exe".into()
    } else {
        std::env::current_exe()?
    };
    let mut guard = Command::new(program);
    let _library = crate::launched::pass_library(&mut guard)?;
    secrets
        .apply(&mut guard)
        .arg0(GUARD)
        .arg(GUARD)
        .args(Guard::arguments(guard_end.as_raw_fd(), times))
        .arg("--")
        .args(command)
        .envs(permit.variables().into_iter().map(|(name, value)| (name, value.to_string())))
        .process_group(0);
    let reader = UnixStream::from_std(own.try_clone()?)?;
    Ok((guard.spawn()?, reader, own))
}

//! The guard: a process of its own that starts the command and ends it before the lease does, even if
//! the member is stopped or killed.
//!
//! It has one thread, which waits for nothing but its inputs, so that a busy machine delays it as
//! little as possible. Messages to people are written by other threads: a full pipe would stop it.

use std::ffi::OsString;
use std::io::{ErrorKind, Read, Write, stderr};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use clap::Parser;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitOptions, WaitStatus, kill_process, kill_process_group, test_kill_process_group,
};

use super::family;
use super::link::{BYTES, Order, Report};
use super::times::{Moment, Times, now};
use crate::outcome::{Failure, Outcome, REFUSED};
use crate::system;
use crate::tripwire::Tripwire;

/// Longest sleep. A sleeping process does not notice that the machine was suspended.
const TICK: Duration = Duration::from_millis(100);
/// Time until SIGKILL is sent again. It grows by this amount with each attempt.
const KILL_INTERVAL: Duration = Duration::from_millis(10);
/// Number of attempts after which that time stops growing. A process that waits for a disk can exit
/// much later.
const MAX_KILL_BACKOFF: u32 = 100;
/// Number of attempts to start the command before the lease that is known at the time runs out.
const MAX_STARTS: u32 = 3;
/// Time for which processes may outlive the command, to write the end of their output.
const LINGER: Duration = Duration::from_secs(1);

/// Signals that must not end or stop the guard. A service manager sends SIGTERM to all processes of
/// a service, and a terminal stops those that write in the background.
const IGNORED: [i32; 10] = [
    libc::SIGHUP,
    libc::SIGINT,
    libc::SIGQUIT,
    libc::SIGTERM,
    libc::SIGUSR1,
    libc::SIGUSR2,
    libc::SIGALRM,
    libc::SIGTSTP,
    libc::SIGTTIN,
    libc::SIGTTOU,
];

/// Arguments of the guard.
#[derive(Parser, Debug)]
pub struct Guard {
    /// Descriptor of the socket to the member
    #[arg(long)]
    link: i32,
    #[arg(long)]
    grace_micros: u64,
    #[arg(long)]
    margin_micros: u64,
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

impl Guard {
    /// Returns the arguments that [`run`](Self::run) needs.
    pub fn arguments(link: i32, times: Times) -> [String; 3] {
        [
            format!("--link={link}"),
            format!("--grace-micros={}", times.grace.as_micros()),
            format!("--margin-micros={}", times.margin.as_micros()),
        ]
    }

    /// Runs the command until it has ended and none of its processes is left.
    pub fn run(self) -> Outcome {
        let restored = system::ignore(&IGNORED);
        #[cfg(any(target_os = "linux", target_os = "android"))]
        let _ = rustix::thread::set_name(c"lead-guard"); // only for people who list processes
        let _ = family::become_subreaper(); // the member has warned if this fails
        let socket = system::adopt(self.link).map_err(broken)?;
        rustix::io::fcntl_setfd(socket.as_fd(), rustix::io::FdFlags::CLOEXEC).map_err(broken)?;
        let mut member = Member { socket: UnixStream::from(socket), unread: Vec::new() };
        let micros = Duration::from_micros;
        let times = Times { grace: micros(self.grace_micros), margin: micros(self.margin_micros) };
        let (children, ended) = UnixStream::pair().map_err(broken)?;
        children.set_nonblocking(true).map_err(broken)?;
        signal_hook::low_level::pipe::register(libc::SIGCHLD, ended).map_err(broken)?;
        member.wait().map_err(broken)?;
        // On a busy machine, starting a process can take longer than one lease.
        for _ in 0..MAX_STARTS {
            let Some(until) = member.lease() else { break };
            let is_late = move || now() >= times.terminate_at(until);
            if is_late() {
                break;
            }
            match start(&self.command, restored.clone(), is_late) {
                Ok((pid, _tripwire)) => {
                    member.report(Report::Started(pid.as_raw_nonzero().get()));
                    Watch::new(times, until, pid, member).run(&children);
                }
                Err(_) if is_late() => continue,
                Err(error) => {
                    member.report(Report::Failed(error.raw_os_error().unwrap_or(0)));
                    member.report(Report::Over { by_guard: false });
                }
            }
            return Ok(0);
        }
        member.report(Report::Over { by_guard: true });
        Ok(0)
    }
}

fn broken(error: impl Into<std::io::Error>) -> Failure {
    Failure::new(REFUSED, format!("the guard of the command cannot work: {}", error.into()))
}

/// The connection to the member.
struct Member {
    socket: UnixStream,
    /// Messages that were not handled yet. The last one can be incomplete.
    unread: Vec<u8>,
}

impl Member {
    /// Waits for the first message or the end of the member. No later call waits.
    fn wait(&mut self) -> std::io::Result<()> {
        let mut bytes = [0; BYTES];
        if self.socket.read_exact(&mut bytes).is_ok() {
            self.unread.extend(bytes);
        }
        self.socket.set_nonblocking(true)
    }

    /// Returns the end of the lease after all renewals that have arrived, or `None` if the lead was
    /// lost or the member has ended. The messages remain for [`orders`](Self::orders).
    fn lease(&mut self) -> Option<Moment> {
        let is_running = self.receive();
        let mut lease = None;
        for order in self.unhandled() {
            match order {
                Order::Until(until) => lease = Some(until),
                Order::Kill => return None,
                Order::Signal(_) => {}
            }
        }
        lease.filter(|_| is_running)
    }

    /// Returns the messages that have arrived, and whether the member still runs.
    fn orders(&mut self) -> (Vec<Order>, bool) {
        let is_running = self.receive();
        let orders = self.unhandled().collect();
        self.unread.drain(..self.unread.len() - self.unread.len() % BYTES);
        (orders, is_running)
    }

    fn unhandled(&self) -> impl Iterator<Item = Order> {
        self.unread.as_chunks().0.iter().flat_map(Order::parse)
    }

    /// Reads what has arrived, and returns whether the member still runs.
    fn receive(&mut self) -> bool {
        let mut bytes = [0; 64 * BYTES];
        loop {
            match self.socket.read(&mut bytes) {
                Ok(0) => return false,
                Ok(count) => self.unread.extend(bytes.iter().take(count)),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
        }
    }

    fn report(&mut self, report: Report) {
        let _ = self.socket.write_all(&report.bytes()); // fails if the member has ended
    }
}

/// Starts the command, unless `is_late` returns true right before.
fn start(
    command: &[OsString],
    restored: Vec<i32>,
    is_late: impl Fn() -> bool + Send + Sync + 'static,
) -> std::io::Result<(Pid, Tripwire)> {
    let Some((program, arguments)) = command.split_first() else {
        return Err(std::io::ErrorKind::InvalidInput.into());
    };
    let mut command = Command::new(program);
    command.args(arguments).process_group(0);
    system::bind_to_this_thread(&mut command, restored, is_late);
    let tripwire = Tripwire::attach(&mut command)?;
    let child = command.spawn()?;
    let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
    Ok((pid.ok_or(Errno::SRCH)?, tripwire))
}

/// The running command.
struct Watch {
    times: Times,
    /// End of the lease.
    until: Moment,
    /// The command, and its process group.
    pid: Pid,
    member: Member,
    /// Whether the member has ended.
    has_member_ended: bool,
    /// When to end the command for another reason than the lease.
    end_at: Option<Moment>,
    /// When SIGTERM was sent.
    terminated_at: Option<Moment>,
    /// Whether the lease ended early.
    is_lost: bool,
    /// Whether the command itself has ended, but not all of its processes.
    has_command_ended: bool,
    /// Whether the command was ended from here.
    by_guard: bool,
    /// Number of times that SIGKILL was sent.
    kills: u32,
    /// Disconnects when the last line for standard error is written.
    written: Option<Receiver<()>>,
}

impl Watch {
    const fn new(times: Times, until: Moment, pid: Pid, member: Member) -> Self {
        Self {
            times,
            until,
            pid,
            member,
            has_member_ended: false,
            end_at: None,
            terminated_at: None,
            is_lost: false,
            has_command_ended: false,
            by_guard: false,
            kills: 0,
            written: None,
        }
    }

    /// Runs until nothing of the command is left. `children` is readable when one has ended.
    fn run(mut self, mut children: &UnixStream) {
        loop {
            // Read everything before acting: after a pause of this process, a renewal may wait.
            let _ = children.read(&mut [0; 64]);
            self.read_orders();
            if self.reap() {
                break;
            }
            let pause = self.act(now()).min(TICK);
            self.sleep(children, pause);
        }
        // The end of this process would lose the line, but a full pipe must not delay the next leader.
        if let Some(written) = &self.written {
            let _ = written.recv_timeout(Duration::from_millis(100));
        }
        self.member.report(Report::Over { by_guard: self.by_guard });
    }

    /// Waits for a message, for the end of a child, or until the time has passed.
    fn sleep(&self, children: &UnixStream, pause: Duration) {
        let mut inputs = vec![PollFd::new(children, PollFlags::IN)];
        if !self.has_member_ended {
            inputs.push(PollFd::new(&self.member.socket, PollFlags::IN));
        }
        let pause = Timespec::try_from(pause).ok();
        let _ = poll(&mut inputs, pause.as_ref()); // an interruption only makes the next look earlier
    }

    fn read_orders(&mut self) {
        if self.has_member_ended {
            return;
        }
        let (orders, is_running) = self.member.orders();
        for order in orders {
            match order {
                Order::Until(until) => self.until = until,
                Order::Kill => self.is_lost = true,
                Order::Signal(number) => self.pass_on(number),
            }
        }
        if !is_running {
            self.has_member_ended = true;
            self.end_at = Some(now());
        }
    }

    /// Collects the children that have ended. As a subreaper, this process is also the parent of those
    /// whose own parent has ended. Returns whether none is left.
    fn reap(&mut self) -> bool {
        loop {
            match rustix::process::wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
                Ok(Some((pid, status))) if pid == self.pid => self.on_change(status),
                Ok(Some(_)) | Err(Errno::INTR) => {}
                Ok(None) => return false,
                // No child is left. Without a subreaper, orphans of the command have another
                // parent, so only its process group shows them.
                Err(_) => {
                    return family::is_subreaper() || test_kill_process_group(self.pid).is_err();
                }
            }
        }
    }

    /// Sends a signal that the member has received. One that ends programs goes to the whole process
    /// group, as from a terminal.
    fn pass_on(&self, number: i32) {
        let Some(signal) = Signal::from_named_raw(number) else { return };
        let is_for_command_only = [libc::SIGUSR1, libc::SIGUSR2].contains(&number);
        if !is_for_command_only {
            self.signal(signal);
        } else if !self.has_command_ended {
            let _ = kill_process(self.pid, signal); // fails if it has just ended
        }
    }

    /// Handles a stop or the exit of the command.
    fn on_change(&mut self, status: WaitStatus) {
        if let Some(signal) = status.stopping_signal() {
            // Undo Ctrl-Z. The shell could not continue the command, because it sees only the member,
            // which must not stop.
            if signal == libc::SIGTSTP {
                let _ = kill_process_group(self.pid, Signal::CONT);
            }
            return;
        }
        let ended = match (status.exit_status(), status.terminating_signal()) {
            (Some(code), _) => Report::Exited(code),
            (None, signal) => Report::Killed(signal.unwrap_or(0)),
        };
        self.member.report(ended);
        self.has_command_ended = true;
        let end_at = now() + LINGER;
        self.end_at = Some(self.end_at.map_or(end_at, |at| at.min(end_at)));
    }

    /// Sends SIGTERM or SIGKILL if its time has come, and returns the time until the next step.
    fn act(&mut self, now: Moment) -> Duration {
        let by_lease = self.times.kill_at(self.until);
        let kill_at = self.terminated_at.map_or(by_lease, |at| by_lease.min(at + self.times.grace));
        // After an early loss, another host can start soon, so there is no time for SIGTERM.
        if self.is_lost || now >= kill_at {
            self.by_guard |= !self.has_command_ended;
            self.signal(Signal::KILL);
            if self.kills + 1 == MAX_KILL_BACKOFF {
                self.written = Some(print_in_background(
                    "SIGKILL has not ended all processes of the command, perhaps because they run as \
                     another user: they can work beside the next leader",
                ));
            }
            self.kills = (self.kills + 1).min(MAX_KILL_BACKOFF);
            return KILL_INTERVAL * self.kills;
        }
        if self.terminated_at.is_some() {
            return kill_at - now;
        }
        let by_lease = self.times.terminate_at(self.until);
        let terminate_at = self.end_at.map_or(by_lease, |at| at.min(by_lease));
        if now < terminate_at {
            return terminate_at - now;
        }
        self.terminated_at = Some(now);
        self.by_guard |= !self.has_command_ended;
        self.signal(Signal::TERM);
        let left = self.until.saturating_sub(now).as_millis();
        self.written = Some(print_in_background(&if self.has_command_ended {
            "the command has ended, but not all of its processes: ends them".to_owned()
        } else {
            format!("ends the command, because the lease ends in {left} ms and is not renewed")
        }));
        Duration::ZERO
    }

    /// Sends a signal to the process group of the command. SIGKILL also reaches those that have left
    /// the group.
    fn signal(&self, signal: Signal) {
        // When the command has ended, its number can become that of another group.
        if !self.has_command_ended || !family::is_subreaper() {
            // Fails if the command has left its group, or has just ended.
            if kill_process_group(self.pid, signal).is_err() && !self.has_command_ended {
                let _ = kill_process(self.pid, signal);
            }
        }
        if self.has_command_ended || signal == Signal::KILL {
            family::signal_all(signal);
        }
    }
}

/// Writes a line to standard error without waiting for it. If the system refuses a thread, which is
/// likely when a command has started too many processes, the line is lost.
fn print_in_background(text: &str) -> Receiver<()> {
    let (line, (writing, written)) = (format!("seafoam lead: {text}\n"), channel());
    let _ = thread::Builder::new().spawn(move || {
        let _ = stderr().write_all(line.as_bytes());
        drop(writing);
    });
    written
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_that_starts_late_sees_the_renewals_and_the_loss_of_the_lease() {
        let (mut sender, socket) = UnixStream::pair().unwrap();
        let mut member = Member { socket, unread: Vec::new() };
        let [first, renewed] = [1, 2].map(Moment::from_secs);
        for order in [Order::Until(first), Order::Signal(libc::SIGHUP), Order::Until(renewed)] {
            sender.write_all(&order.bytes()).unwrap();
        }
        member.wait().unwrap();
        assert_eq!(member.lease(), Some(renewed));

        sender.write_all(&Order::Kill.bytes()).unwrap();
        assert_eq!(member.lease(), None);
        assert!(member.orders().0.contains(&Order::Signal(libc::SIGHUP)));
    }
}

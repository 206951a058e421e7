//! Completions for shells, manual pages, and the longer texts of the help.
//!
//! clap wraps each line to the width of the terminal, so a paragraph must be one line.

use std::path::PathBuf;

use clap::Args;
use clap_complete::Shell;

use crate::help;
use crate::outcome::{Failure, Outcome};
use crate::show::write;

/// Shown below the full help of the program.
pub const EXIT_CODES: &str = "\
--admin and --token-file name the node to ask, before or after the command.

Exit codes:
  0  success
  1  a negative result: a problem, no such member, no leader, no confirmation in time
  2  wrong usage or configuration
  3  no node responds at the address of the endpoint
  4  the node rejected the request, or failed";

/// Shown below the help of `agent`.
pub const AGENT: &str = "\
An option takes precedence over the environment, the environment over the file, and the file over \
the default.

SIGTERM and SIGINT make the agent leave the cluster and exit, as `seafoam leave` does. SIGHUP reads \
the file and the keys again.

A program of --on also gets SEAFOAM_EVENT (the kind or status), SEAFOAM_NODE and \
SEAFOAM_AGENT_NAME, and the command seafoam in it asks this agent. The first events are leader and \
validity, and the agent's own alive when it has found its cluster. The last ones are the loss of its \
lead, its own left, and closed. After --on-timeout, the process group gets \
SIGTERM, and SIGKILL 2 s later. The agent logs the events that it drops: beyond 65,536 waiting runs, \
it keeps the last state of each member, and 3 s after it has left, only its own last state.

If another node has SEAFOAM_ADMIN_ADDRESS, the agent uses the admin_address of its file, or logs \
the free port that it takes.";

/// Shown below the help of `subscribe` and `announce`.
pub const GUEST: &str = "\
This command starts a member, so it needs the configuration of the cluster, including its key. \
The file of a running node works: the member \
takes its own name and a free port, which a firewall must allow, and has no tags, state_dir or \
endpoint. It never leads. A line on standard error reports when it is ready. SIGINT, SIGTERM and \
SIGHUP make it leave.";

/// Shown below [`GUEST`] in the help of `subscribe`.
pub const SUBSCRIBE: &str = "\
The member only observes: it gets no requests and owns no keys of the group. Messages that it does \
not print in time apply backpressure to their senders, as with any subscriber.";

/// Shown below the full help of `lead`.
#[cfg(unix)]
pub const LEAD: &str = "\
The command starts when this host becomes the leader. If the lead is lost, it gets SIGTERM, and \
SIGKILL before the lease ends, so that no other host runs it at the same time. When the command \
exits by itself, another host can lead.

That guarantee does not hold while the whole machine is paused, for example for a snapshot. So the \
command gets a fencing token as SEAFOAM_TERM, which is higher than that of every earlier leader. \
Send it with each write, and let the store reject a token that is lower than one it has seen.

Without --job, all commands and applications compete for the one lead of the cluster. --job needs \
--cluster-name, unless the cluster has voters or a key. Each member \
on a host needs its own name and port, including the command if it is a member itself.

SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are passed on, and the lease is renewed \
until the command has exited. Under systemd, set KillMode=mixed, or the command gets SIGTERM \
twice. A lead that ends early, by `seafoam resign` or a lost quorum, leaves no time for SIGTERM.

A guard process kills the command if the member is killed or stopped. It cannot kill processes of \
other users, so do not change the user inside the command. Except on Linux, it does not find \
processes that have left the command's process group.

Exit codes: that of the command, 128 plus the number of the signal that killed it, or
  2    wrong usage or configuration
  124  this host does not lead in time (--timeout), or no longer (--once)
  125  the member failed
  126  the command cannot be run
  127  the command was not found";

/// Shown below the help of `work`.
pub const WORK: &str = "\
Members respond at slightly different times, so a key that moves can appear with two workers or \
with none. Run the command again before you act on it.

Reasons in JSON why there is no worker:
  no_leader   the cluster has no leader
  new_leader  the leader waits for the permits of its predecessor to expire
  stopping    the last worker has not confirmed that it has stopped
  silent      the worker no longer renews its permit, which has not expired yet
  unable      every process that lists the key hangs, pauses after a failure, or leaves
  mixed       some members call share, and others share_exclusively
  lists       the lists of keys have just changed, or differ too much
  moving      the key should have a worker within a second or two
  unknown     the leader or a possible worker did not respond

The exit code is 1 if a key or job has no known worker, or if there is no work.";

/// Shown below the help of `tasks`.
pub const TASKS: &str = "SUCCEEDED and MISSED show scheduled times, and STARTED the actual one.";

/// Shown below the help of `voters`.
pub const VOTERS: &str = "\
Any member accepts a change and forwards it to the leader. All voters need a directory that lasts (state_dir), and a new \
one must already run, with the current list. Nobody leads for one lease after each addition or \
removal. The command retries while an earlier change is incomplete, and reports progress on \
standard error. A removed voter can be stopped when the command has succeeded.

Exit codes: 0 done, 1 no such voter or not complete in time, 2 rejected, 3 no node responds";

/// Shown below the help of `status`.
pub const STATUS: &str = "\
With voters, the result is ok only if all of them can vote and all members have the same voter \
list. After the restart of a voter, wait for ok before you restart the next one.

Exit codes: 0 ok, 1 a warning or a problem, 2 wrong usage, 3 no node responds";

/// Shown below the help of `doctor`.
pub const DOCTOR: &str = "\
If a node runs here and has an endpoint, the checks use its settings, and it sends the pings from \
its own port. Otherwise give the configuration of the node: the same options, environment or file. \
A member named doctor-... then joins for some seconds, which the others see.

If a running node has counted dropped packets or failed lookups, the doctor watches these counters \
for up to 12 s. Only a counter that still rises is a problem.

Exit codes: 0 no problem, 1 at least one, 2 wrong usage";

pub const FORGET: &str = "\
Never use this command during a partition. A member on the other side is listed as dead although it \
runs, and this removes it from all member tables.";

pub const SQL: &str = "\
The arbiter has two tables. This command prints the one that every cluster needs, and with --rows \
the other one, so a migration should have both outputs. The second table is needed for the row format \
of claims, tasks and locks. A new cluster whose roles cannot use it falls back to the slower records.";

/// Options of `seafoam completions`.
#[derive(Args, Debug)]
pub struct Completions {
    shell: Shell,
}

impl Completions {
    pub fn run(self) -> Outcome {
        let mut text = Vec::new();
        clap_complete::generate(self.shell, &mut help::program(), "seafoam", &mut text);
        write(&text)?;
        Ok(0)
    }
}

/// Options of `seafoam manual`.
#[derive(Args, Debug)]
pub struct Manual {
    /// Command to describe, such as members
    command: Option<String>,

    /// Write the pages of all commands into this directory instead
    #[arg(long, value_name = "DIRECTORY", conflicts_with = "command")]
    all: Option<PathBuf>,
}

impl Manual {
    pub fn run(self) -> Outcome {
        // The pages describe the commands, so `help` needs none.
        let mut program = help::program().disable_help_subcommand(true);
        program.build();
        if let Some(folder) = self.all {
            let written = clap_mangen::generate_to(program, &folder);
            written.map_err(|error| Failure::usage(format!("{}: {error}", folder.display())))?;
            return Ok(0);
        }
        let page = match &self.command {
            None => program,
            Some(name) => {
                let found = program.find_subcommand(name).cloned();
                found.ok_or_else(|| Failure::usage(format!("there is no command {name:?}")))?
            }
        };
        let mut text = Vec::new();
        clap_mangen::Man::new(page).render(&mut text)?;
        write(&text)?;
        Ok(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_paragraph_of_the_help_has_its_own_line_breaks() {
        let program = help::program();
        let texts = program
            .get_subcommands()
            .flat_map(|command| [command.get_after_help(), command.get_after_long_help()]);
        for help in texts.flatten() {
            for paragraph in help.to_string().split("\n\n") {
                let is_table_row = |line: &str| line.starts_with("  ");
                assert!(paragraph.lines().skip(1).all(is_table_row), "{paragraph}");
            }
        }
    }
}

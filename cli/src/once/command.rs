//! Runs the winner's command, and passes signals on to it.

use std::ffi::{OsStr, OsString};
use std::io;
use std::process::{Command, ExitStatus};

use seafoam::Run;

use crate::child::{Child, spawn};
use crate::orphans::Orphans;
use crate::outcome::{FAILED, Failure, Outcome};
use crate::secrets::Secrets;
use crate::signals::PassedOn;

/// Fails if the command does not exist or is not executable, so that it does not use up the name.
pub fn check(words: &[OsString]) -> Outcome<()> {
    let Some(program) = words.first() else { return Ok(()) };
    find(program).map_err(|error| Failure::cannot_run(program, &error))
}

/// Searches for a program as `execvp` does.
#[cfg(unix)]
fn find(program: &OsStr) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;

    let check = |path: &Path| {
        let file = path.metadata()?;
        let is_executable = file.is_file() && file.permissions().mode() & 0o111 != 0;
        if is_executable { Ok(()) } else { Err(io::Error::from_raw_os_error(libc::EACCES)) }
    };
    if program.as_encoded_bytes().contains(&b'/') {
        return check(Path::new(program));
    }
    // Without the variable, each C library has its own default.
    let Some(directories) = std::env::var_os("PATH") else { return Ok(()) };
    let mut failure = libc::ENOENT;
    for path in std::env::split_paths(&directories).map(|directory| directory.join(program)) {
        match check(&path) {
            Ok(()) => return Ok(()),
            Err(_) if path.is_file() => failure = libc::EACCES,
            Err(_) => {}
        }
    }
    Err(io::Error::from_raw_os_error(failure))
}

/// Windows has its own rules for directories and extensions, so this creates the process, but does not
/// let it run.
#[cfg(windows)]
fn find(program: &OsStr) -> io::Result<()> {
    use std::os::windows::process::CommandExt;

    const CREATE_SUSPENDED: u32 = 4;
    Command::new(program).creation_flags(CREATE_SUSPENDED).spawn()?.kill()
}

/// Runs a command to its end, and returns its exit code. It is killed if `run` is lost.
pub async fn run(
    words: &[OsString],
    secrets: Secrets,
    signals: &mut PassedOn,
    run: Option<&Run>,
) -> Outcome {
    let Some((program, arguments)) = words.split_first() else {
        return Err(Failure::usage("the command is missing"));
    };
    let mut command = Command::new(program);
    secrets.apply(&mut command).args(arguments);
    command
        .envs(run.into_iter().flat_map(variables).map(|(name, value)| (name, value.to_string())));
    let mut orphans = Orphans::watch().map_err(|failure| Failure { exit: FAILED, ..failure })?;
    let spawned = spawn(command);
    let mut child = spawned.map_err(|error| Failure::cannot_run(program, &error))?;
    let failed = |error| Failure { exit: FAILED, ..Failure::cannot_run(program, &error) };
    let mut lost = std::pin::pin!(async {
        match run {
            Some(run) => {
                let _either_way = run.lost().await;
            }
            None => std::future::pending().await,
        }
    });
    loop {
        tokio::select! {
            status = child.wait() => return status.map(code).map_err(failed),
            number = signals.next() => pass_on(&child, number),
            () = orphans.changed() => Orphans::reap(child.id().as_slice()),
            () = &mut lost => break,
        }
    }
    child.kill().await.map_err(failed)?;
    Err(lease_lost())
}

/// Returns the environment variables of the command of a task.
pub fn variables(run: &Run) -> [(&'static str, u64); 2] {
    [("SEAFOAM_TOKEN", run.token()), ("SEAFOAM_ATTEMPT", run.attempt().into())]
}

pub fn lease_lost() -> Failure {
    Failure::new(FAILED, "the run has lost its lease, and the command was stopped")
}

fn code(status: ExitStatus) -> u8 {
    #[cfg(unix)]
    if let Some(number) = std::os::unix::process::ExitStatusExt::signal(&status) {
        return crate::outcome::by_signal(number);
    }
    status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED)
}

#[cfg(unix)]
fn pass_on(child: &Child, number: i32) {
    use rustix::process::{Pid, Signal, kill_process};

    use crate::signals::{INT, QUIT};

    // The terminal sends these two to its whole foreground group, which includes the command.
    let has_terminal = crate::system::process_group()
        .is_some_and(|group| rustix::termios::tcgetpgrp(io::stdin()).ok() == Some(group));
    if has_terminal && [INT, QUIT].contains(&number) {
        return;
    }
    let pid = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
    if let (Some(pid), Some(signal)) = (pid, Signal::from_named_raw(number))
        && let Err(error) = kill_process(pid, signal)
    {
        // The command has changed its user.
        crate::show::complain(&format!(
            "the signal {number} cannot be passed to the command: {error}"
        ));
    }
}

/// The console sends its events to all of its processes.
#[cfg(not(unix))]
fn pass_on(_: &Child, _: i32) {}

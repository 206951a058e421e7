//! The descendants of this process, and their end.

use std::{ffi::OsString, io};

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, getpid, kill_process, wait, waitid,
};

/// Sends a signal to every living descendant of this process. Returns whether there is none.
///
/// Between the listing and the signal, a process can start another one, so repeat the call until it
/// returns true. A descendant whose parent has ended is found if this process is a subreaper.
pub fn signal_all(signal: Signal) -> bool {
    if !cfg!(any(target_os = "linux", target_os = "android")) {
        return true; // other systems lack these files in /proc
    }
    let (all, is_complete) = processes();
    let mut family = descendants(getpid(), &all);
    // systemd's `ProtectProc` hides processes that cannot be traced, such as ssh-agent. Each becomes
    // a child of this process when its parent has been killed.
    let own = children();
    let hidden = own.iter().filter(|child| !all.iter().any(|(pid, ..)| pid == *child));
    family.extend(hidden.filter(|child| is_running_child(**child)));
    for pid in &family {
        // It may have ended by now. Another user's process cannot be signalled, and is counted.
        let _ = kill_process(*pid, signal);
    }
    // A hidden child that has just exited may have left children of its own.
    is_complete && family.is_empty() && children() == own
}

/// Returns the children of this process, including those that have exited (proc_tid_children(5)).
fn children() -> Vec<Pid> {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let lists = threads.flat_map(|thread| std::fs::read_to_string(thread.path().join("children")));
    let ids: String = lists.collect(); // each id ends with a space
    ids.split_whitespace().filter_map(|id| Pid::from_raw(id.parse().ok()?)).collect()
}

fn is_running_child(child: Pid) -> bool {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    matches!(waitid(WaitId::Pid(child), options), Ok(None))
}

/// Asks Linux to make this process the parent of its orphaned descendants. Sandboxes such as older versions
/// of gVisor reject that.
pub fn become_subreaper() -> io::Result<()> {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    rustix::process::set_child_subreaper(Some(getpid()))?;
    Ok(())
}

/// Returns whether this process inherits its orphaned descendants. If it does not, as on macOS, only
/// their process group shows what is left of a command.
pub fn is_subreaper() -> bool {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    if let Ok(Some(_)) = rustix::process::child_subreaper() {
        return true;
    }
    getpid().is_init()
}

/// Releases the children of this process that have ended. The other ones go on.
pub fn reap() {
    while let Ok(Some(_)) = wait(WaitOptions::NOHANG) {}
}

/// A process: its id, that of its parent, and whether it still runs.
type Entry = (Pid, Pid, bool);

/// Returns the processes, and whether the list is complete.
fn processes() -> (Vec<Entry>, bool) {
    let Ok(all) = std::fs::read_dir("/proc") else { return (Vec::new(), false) };
    let mut is_complete = true;
    let mut entry = |name: OsString| {
        let pid = Pid::from_raw(name.to_str()?.parse().ok()?)?;
        let text = std::fs::read(format!("/proc/{pid}/stat"))
            .inspect_err(|error| is_complete &= !lacks_resources(error))
            .ok()?; // it has ended, or belongs to another user
        let (parent, runs) = parse(&String::from_utf8_lossy(&text))?;
        Some((pid, parent, runs))
    };
    let found = all.flatten().filter_map(|file| entry(file.file_name())).collect();
    (found, is_complete)
}

/// Returns whether a read has failed although the process may exist.
fn lacks_resources(error: &io::Error) -> bool {
    let code = error.raw_os_error().unwrap_or(0);
    [libc::EMFILE, libc::ENFILE, libc::ENOMEM].contains(&code)
}

/// Reads the parent and the state from `/proc/PID/stat`: `PID (NAME) STATE PARENT ...`. The name can
/// contain spaces and parentheses (proc(5)).
fn parse(stat: &str) -> Option<(Pid, bool)> {
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let state = fields.next()?;
    let parent = Pid::from_raw(fields.next()?.parse().ok()?)?;
    Some((parent, !["Z", "X", "x"].contains(&state)))
}

/// Returns the descendants of a process that still run.
fn descendants(of: Pid, all: &[Entry]) -> Vec<Pid> {
    let mut family = vec![of];
    let mut next = 0;
    while let Some(parent) = family.get(next).copied() {
        next += 1;
        family.extend(
            all.iter().filter(|(_, parent_id, _)| *parent_id == parent).map(|(pid, ..)| *pid),
        );
    }
    let runs = |pid: &Pid| all.iter().any(|(other, _, runs)| other == pid && *runs);
    family.into_iter().skip(1).filter(runs).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parent_is_read_behind_any_name() {
        let parent = |text| parse(text).map(|(pid, runs)| (pid.as_raw_nonzero().get(), runs));
        assert_eq!(parent("12 (a) b) 7) S 34 12 12 0"), Some((34, true)));
        assert_eq!(parent("12 (sh) Z 34 12 12 0"), Some((34, false)));
        assert_eq!(parent("1 (init) S 0 1"), None);
    }

    #[test]
    fn a_family_has_all_generations_and_no_dead() {
        let pid = |number| Pid::from_raw(number).expect("not 0");
        let all =
            [(2, 1, true), (5, 9, true), (3, 2, true), (4, 3, false), (6, 4, true), (9, 8, true)];
        let all = all.map(|(own, parent, runs)| (pid(own), pid(parent), runs));
        assert_eq!(descendants(pid(2), &all), [pid(3), pid(6)]);
    }
}

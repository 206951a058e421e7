//! The local sockets by which members on one host see that a process has exited
//! (docs/internals/protocol.md, "Exit marks").

use seafoam_os::NamedSocket;

use crate::shared::Shared;

/// Takes the mark of this node. Without one, its exit is detected as on another host.
pub(super) fn take(shared: &Shared) -> Option<NamedSocket> {
    // Each mark has a new name, so the files of killed processes would pile up.
    if NamedSocket::uses_files() {
        return None;
    }
    // Without a key to derive its name from, another user could imitate the mark of a member, and then its exit.
    if shared.certificates.get().is_some() && !shared.engine.lock().is_sealed() {
        return None;
    }
    let mark = shared.engine.lock().enable_exit_marks();
    NamedSocket::mark(&mark.name()).ok()
}

/// Checks each mark that the engine requests, and reports whether it still exists.
pub(super) fn check(shared: &Shared) {
    for mark in std::iter::from_fn(|| shared.engine.lock().poll_exit_mark()) {
        if let Ok(exists) = NamedSocket::is_listening(&mark.name()) {
            shared.feed(|engine, now| engine.handle_exit_mark(now, mark, exists));
        }
    }
}

//! The system calls and the file behind [`LockHost`].

use std::io;
use std::sync::Arc;

use seafoam_os::NamedSocket;
use seafoam_proto::unstable::LockHost;
use seafoam_proto::{Engine, Time};

use crate::runtime::state::{StateDir, Stored};
use crate::runtime::writes::Writer;
use crate::shared::Shared;

/// The highest term of this machine that the node knows. Voters have another file, so a node can change
/// between the two modes.
pub(in crate::runtime) const TERM_FILE: Stored =
    Stored { name: "machine-term", title: "seafoam machine term 1" };

pub(super) struct Host {
    pub(super) shared: Arc<Shared>,
    state: Option<Arc<StateDir>>,
    terms: Writer<u64>,
}

impl Host {
    /// Passes the stored term to the engine.
    pub(super) fn new(shared: &Arc<Shared>, state: Option<&Arc<StateDir>>) -> Self {
        if let Some(dir) = state {
            let terms = dir.load(TERM_FILE, |line| line.parse::<u64>().ok());
            let stored = terms.into_iter().flatten().max().unwrap_or(0);
            shared.engine.lock().restore_lock_term(stored);
        }
        let terms = Writer::new(
            |dir, term| dir.save_durably(TERM_FILE, &[term]),
            |engine, now, term, is_written| engine.handle_lock_term(now, *term, is_written),
            "does not lead on this machine, because the term cannot be stored in state_dir",
        );
        Self { shared: Arc::clone(shared), state: state.cloned(), terms }
    }
}

impl LockHost for Host {
    type Socket = Arc<NamedSocket>;

    fn listen(&self, name: &str) -> io::Result<Self::Socket> {
        NamedSocket::listen(name).map(Arc::new)
    }

    fn mark(&self, name: &str) -> io::Result<Self::Socket> {
        NamedSocket::mark(name).map(Arc::new)
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        NamedSocket::is_listening(name)
    }

    fn connect(&self, name: &str) -> io::Result<Self::Socket> {
        NamedSocket::connect(name).map(Arc::new)
    }

    fn accept(&self, listener: &Self::Socket) -> io::Result<Self::Socket> {
        listener.accept().map(Arc::new)
    }

    fn read(&self, socket: &Self::Socket, bytes: &mut [u8]) -> io::Result<usize> {
        socket.read(bytes)
    }

    fn write(&self, socket: &Self::Socket, bytes: &[u8]) -> io::Result<usize> {
        socket.write(bytes)
    }

    fn peer(&self, socket: &Self::Socket) -> io::Result<(i32, bool)> {
        socket.peer().map(|peer| (peer.id, peer.is_same_user))
    }

    fn may_lose_bytes(&self) -> bool {
        NamedSocket::uses_files()
    }

    fn now(&self) -> Time {
        self.shared.now()
    }

    fn wall_millis(&self) -> u64 {
        crate::system::wall_millis()
    }

    fn store_term(&self, term: u64) {
        if let Some(dir) = &self.state {
            self.terms.write(&self.shared, dir, term);
        }
    }

    fn with_engine<R>(&self, call: impl FnOnce(&mut Engine, Time) -> R) -> Option<R> {
        self.shared.feed(call)
    }
}

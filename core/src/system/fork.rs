//! Protection of a forked child process.
//!
//! A child has only the thread that forked. The engine's thread does not exist there, and locks
//! that it held stay locked forever. Therefore:
//!
//! - Every object that an application can hold stores the process that created it ([`Home`]), and checks
//!   it before it takes a lock.
//! - Process-wide state is created again in the child ([`ForkLocal`]).
//! - The child's copies of sockets are closed at the fork ([`seafoam_os::inherited`]). If the child outlives
//!   its parent, it would otherwise hold the port, and the kernel would answer for a process that
//!   has ended.

use std::sync::OnceLock;

use seafoam_os::forks;

use crate::{Error, Result};

/// The process that created an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Home(u32);

impl Home {
    /// Returns the current process.
    pub(crate) fn here() -> Self {
        Self(forks())
    }

    /// Returns whether this is the current process.
    pub(crate) fn is_here(self) -> bool {
        self.0 == forks()
    }

    /// Fails with `forked` if this is not the current process.
    pub(crate) fn check(self) -> Result<()> {
        if self.is_here() { Ok(()) } else { Err(Error::forked()) }
    }
}

/// Process-wide state that is created again in a forked child. The child never reads the parent's
/// value, because a thread that exists only in the parent may hold its locks.
pub(crate) struct ForkLocal<T: 'static> {
    make: fn() -> T,
    first: OnceLock<Entry<T>>,
}

struct Entry<T> {
    home: Home,
    value: T,
    child: OnceLock<Box<Self>>,
}

impl<T> ForkLocal<T> {
    pub(crate) const fn new(make: fn() -> T) -> Self {
        Self { make, first: OnceLock::new() }
    }

    /// Returns the value of the current process. Creates it at first use.
    pub(crate) fn get(&self) -> &T {
        let home = Home::here();
        let make = || Entry { home, value: (self.make)(), child: OnceLock::new() };
        let mut entry = self.first.get_or_init(make);
        // Each generation of children appends its own entry.
        while entry.home != home {
            entry = entry.child.get_or_init(|| Box::new(make()));
        }
        &entry.value
    }
}

#[cfg(test)]
mod tests {
    use super::{ForkLocal, Home, forks};
    use std::sync::atomic::{AtomicU32, Ordering};

    #[test]
    fn the_value_is_created_once() {
        static MADE: AtomicU32 = AtomicU32::new(0);
        static STATE: ForkLocal<u32> = ForkLocal::new(|| MADE.fetch_add(1, Ordering::Relaxed) + 1);
        assert_eq!((*STATE.get(), *STATE.get()), (1, 1));
    }

    #[test]
    fn another_process_is_not_the_current_one() {
        let home = Home::here();
        assert!(home.is_here());
        let parent = Home(forks().wrapping_sub(1));
        assert!(parent.check().is_err());
    }
}

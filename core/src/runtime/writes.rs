//! Writes files for the engine in the background. A slow disk delays only the operations that need
//! the file.

use std::io;
use std::sync::Arc;

use super::state::StateDir;
use crate::LogLevel;
use crate::log::LogLimiter;
use crate::shared::Shared;
use crate::sync::Mutex;
use seafoam_proto::{Engine, Time};

/// Writes one file repeatedly.
pub(super) struct Writer<F> {
    /// The version to write next. While the disk is busy, a newer version replaces it, so that only
    /// one write is pending.
    newest: Arc<Mutex<Option<F>>>,
    failing: Arc<LogLimiter>,
    save: fn(&StateDir, &F) -> io::Result<()>,
    /// Reports to the engine whether the file was written.
    report: fn(&mut Engine, Time, &F, bool),
    /// Consequence of a failed write, for the log message.
    consequence: &'static str,
}

impl<F: Clone + Send + 'static> Writer<F> {
    pub(super) fn new(
        save: fn(&StateDir, &F) -> io::Result<()>,
        report: fn(&mut Engine, Time, &F, bool),
        consequence: &'static str,
    ) -> Self {
        Self { newest: Arc::default(), failing: Arc::default(), save, report, consequence }
    }

    /// Writes the file in the background. If a write is already waiting for the disk, it writes
    /// this version instead.
    pub(super) fn write(&self, shared: &Arc<Shared>, dir: &Arc<StateDir>, file: F) {
        if self.newest.lock().replace(file).is_some() {
            return;
        }
        let (newest, failing) = (Arc::clone(&self.newest), Arc::clone(&self.failing));
        let Self { save, report, consequence, .. } = *self;
        let (task_shared, dir) = (Arc::clone(shared), Arc::clone(dir));
        let task = async move {
            let turn = dir.turn().await;
            // Taken only after the wait, so that the newest version is written.
            let Some(file) = newest.lock().take() else { return };
            let kept = file.clone();
            let saved = dir.write_in(turn, move |dir| save(dir, &kept)).await;
            // The engine repeats its request, so limit the log lines.
            if let Err(error) = &saved {
                let name = task_shared.local_name();
                failing.log(LogLevel::Error, format_args!("{name}: {consequence}: {error}"));
            }
            task_shared.feed(|engine, now| report(engine, now, &file, saved.is_ok()));
        };
        super::spawn(shared, task);
    }
}

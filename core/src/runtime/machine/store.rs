//! The store of the machine, as one node uses it. It opens the directory on demand, in two steps: a node that only
//! reads, as an agent does for its operator, must not keep the processes of another user from their own directory.

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seafoam_proto::unstable::LEADER_RECORD;
use tokio::sync::OnceCell;

use super::import::{has_sources, import};
use super::name::check_name;
use crate::Settings;
use crate::arbiter::directory::{Directory, Presence};
use crate::arbiter::neighbours::Neighbours;
use crate::arbiter::neighbours::users::{UserMark, reject_other_users};
use crate::arbiter::{RecordWrite, Snapshot, Store, StoreFuture};
use crate::shared::Shared;
use crate::shared::machine::JoinableStore;
use crate::sync::Mutex;
use crate::system::executor::waiting_for_disk_often;
use crate::system::wall_millis;

pub(super) struct MachineStore(Arc<Access>);

struct Access {
    shared: Arc<Shared>,
    /// With the keys that the node had at its start.
    settings: Settings,
    user_mark: Result<Option<UserMark>, String>,
    /// Held while one of the next two fields is set. The engine's thread never takes it, because that waits for the disk.
    opening: Mutex<()>,
    directory: OnceLock<Directory>,
    membership: OnceLock<Membership>,
    /// Set when the files of earlier releases are in the store.
    imported: OnceCell<()>,
    /// The ids of the keys that the directory and the neighbours know.
    key_ids: Mutex<Vec<u16>>,
}

/// What a node has for as long as it may write.
struct Membership {
    neighbours: Neighbours,
    _presence: Option<Presence>,
}

impl MachineStore {
    pub(super) fn new(shared: &Arc<Shared>) -> Self {
        let mut settings = shared.settings.read().clone();
        settings.keys = shared.engine.lock().ring().list();
        Self(Arc::new(Access {
            shared: Arc::clone(shared),
            user_mark: UserMark::take(&settings),
            settings,
            opening: Mutex::default(),
            directory: OnceLock::new(),
            membership: OnceLock::new(),
            imported: OnceCell::new(),
            key_ids: Mutex::default(),
        }))
    }

    /// Returns the directory, with everything that earlier releases have stored.
    pub(super) async fn readable(&self) -> Result<&Directory, String> {
        let access = &*self.0;
        if access.directory.get().is_none() {
            self.on_disk(Access::open_for_reading).await?;
        }
        if *access.key_ids.lock() != access.present_key_ids() {
            self.on_disk(Access::follow_keys).await?;
        }
        let directory = access.directory()?;
        access.imported.get_or_try_init(|| import(directory, &access.settings)).await?;
        Ok(directory)
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        step: fn(&Access) -> Result<T, String>,
    ) -> Result<T, String> {
        let access = Arc::clone(&self.0);
        let result = waiting_for_disk_often(move || Ok(step(&access))).await;
        result.map_err(|error| format!("the store of this machine cannot be used: {error}"))?
    }
}

impl Access {
    fn directory(&self) -> Result<&Directory, String> {
        self.directory.get().ok_or_else(|| "the store of this machine is not open".to_owned())
    }

    fn present_key_ids(&self) -> Vec<u16> {
        self.shared.engine.lock().ring().ids().iter().map(|id| id.0).collect()
    }

    /// Opens the directory, and checks that the other processes of the cluster use the same one. The caller has `opening`.
    fn open(&self) -> Result<Neighbours, String> {
        self.user_mark.as_ref().map_err(String::clone)?;
        reject_other_users(&self.settings)?;
        let directory = match self.directory.get() {
            Some(directory) => directory.clone(),
            None => Directory::open(&self.settings)?,
        };
        let neighbours = Neighbours::join(&self.settings, &self.settings.keys, directory.id())?;
        // A process that has started after a key rotation knows only the present keys.
        let keys = self.shared.engine.lock().ring().list();
        directory.add_keys(&keys)?;
        neighbours.add_keys(&keys)?;
        *self.key_ids.lock() = keys.0.iter().map(|key| key.id().0).collect();
        self.directory.get_or_init(|| directory);
        Ok(neighbours)
    }

    /// Returns whether the cluster has no store yet, and nothing to import. A reader must not create one: it may have a
    /// mistyped name, or run as root and lock the service out.
    fn has_nothing(&self) -> Result<bool, String> {
        if Directory::may_exist(&self.settings)? || has_sources(&self.settings) {
            return Ok(false);
        }
        // An empty result would be wrong if other processes use a store elsewhere. None has the id 0.
        reject_other_users(&self.settings)?;
        let is_created_meanwhile = || Directory::may_exist(&self.settings) == Ok(true);
        match Neighbours::join(&self.settings, &self.settings.keys, 0) {
            Err(_) if is_created_meanwhile() => Ok(false),
            joined => joined.map(|_| true),
        }
    }

    fn open_for_reading(&self) -> Result<(), String> {
        let _opening = self.opening.lock();
        if self.directory.get().is_none() { self.open().map(drop) } else { Ok(()) }
    }

    fn join(&self) -> Result<(), String> {
        if self.membership.get().is_some() {
            return self.directory()?.check_not_deleted();
        }
        let _opening = self.opening.lock();
        if self.membership.get().is_none() {
            // Another member can pass the lead to this node, so the checks of the application's calls are not enough.
            check_name(&self.settings, "their work").map_err(|error| error.message().to_owned())?;
            let membership = Membership { neighbours: self.open()?, _presence: self.register()? };
            self.directory()?.begin_use(&self.settings)?;
            self.membership.get_or_init(|| membership);
        }
        Ok(())
    }

    /// Lets the other processes notice the exit of this one, unless its work can outlast it.
    fn register(&self) -> Result<Option<Presence>, String> {
        let Settings { last_will, last_will_awaits_children, .. } = self.settings;
        if !last_will || last_will_awaits_children || !self.directory()?.shows_exits() {
            return Ok(None);
        }
        let (instance, short_id) = self.shared.engine.lock().process_ids();
        self.directory()?.register(instance, short_id).map(Some).map_err(|error| error.to_string())
    }

    fn follow_keys(&self) -> Result<(), String> {
        let _opening = self.opening.lock();
        let keys = self.shared.engine.lock().ring().list();
        self.directory()?.add_keys(&keys)?;
        self.membership.get().map_or(Ok(()), |joined| joined.neighbours.add_keys(&keys))?;
        *self.key_ids.lock() = keys.0.iter().map(|key| key.id().0).collect();
        Ok(())
    }

    fn report_exits(&self) -> Result<(), String> {
        let exits = self.directory()?.exited();
        self.shared.feed(|engine, now| {
            // The latest exit comes last, because the engine remembers a limited number.
            for (instance, short_id) in exits.into_iter().rev() {
                engine.handle_exit(now, instance, short_id);
            }
        });
        Ok(())
    }
}

impl Drop for Access {
    fn drop(&mut self) {
        if self.shared.leaving.is_exiting.load(Ordering::Acquire) {
            // The work ends with the process, and the kernel then shows that to the others.
            std::mem::forget(self.membership.take());
        }
    }
}

impl JoinableStore for MachineStore {
    fn check_name(&self, what: &str) -> crate::Result<()> {
        check_name(&self.0.settings, what)
    }

    fn join(&self) -> Result<Option<&str>, String> {
        self.0.join()?;
        Ok(self.0.directory()?.why_temporary())
    }
}

impl Store for MachineStore {
    /// A directory that keeps failing needs a person, so a waiting lock must not hide that forever.
    fn is_up(&self) -> bool {
        true
    }

    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(async move {
            if self.0.directory.get().is_none() && self.on_disk(Access::has_nothing).await? {
                let clock = Duration::from_millis(wall_millis());
                return Ok(Snapshot::new(None, clock, Duration::from_millis(1)));
            }
            let snapshot = self.readable().await?.read(name).await?;
            if name == LEADER_RECORD {
                self.on_disk(Access::report_exits).await?;
            }
            Ok(snapshot)
        })
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        Box::pin(async move {
            if self.0.membership.get().is_none() {
                self.on_disk(Access::join).await?;
            }
            let directory = self.readable().await?;
            // A key may have failed its check and been retired since, but its other holders still decide elsewhere.
            self.0.membership.get().map_or(Ok(()), |joined| joined.neighbours.check())?;
            directory.write(name, write).await
        })
    }
}

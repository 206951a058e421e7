//! Linux and Apple's systems.

use std::ffi::{CStr, CString, OsStr};
use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use super::Medium;

/// Mode of a private file. systemd-tmpfiles skips a file with the sticky bit, which on Apple's systems only root may set.
///
/// <https://systemd.io/TEMPORARY_DIRECTORIES/#automatic-clean-up>
const KEPT_FILE: u32 = if cfg!(target_os = "linux") { 0o1600 } else { 0o600 };

fn effective_user() -> u32 {
    // SAFETY: the call has no arguments and cannot fail.
    unsafe { libc::geteuid() }
}

pub(super) fn medium(path: &Path) -> io::Result<Medium> {
    let text = CString::new(path.as_os_str().as_bytes())?;
    let mut found = MaybeUninit::uninit();
    // SAFETY: the path ends with NUL, and the call fills the struct unless it fails.
    let found = unsafe {
        if libc::statfs(text.as_ptr(), found.as_mut_ptr()) != 0 {
            return Err(io::Error::last_os_error());
        }
        found.assume_init()
    };
    Ok(medium_of(&found, path))
}

/// The numbers are those of `linux/magic.h`, and of the file systems that are not part of Linux.
#[cfg(target_os = "linux")]
fn medium_of(found: &libc::statfs, path: &Path) -> Medium {
    const TMPFS_RAMFS: [u32; 2] = [0x0102_1994, 0x8584_58f6];
    const OVERLAY_AUFS: [u32; 2] = [0x794c_7630, 0x6175_6673];
    const FUSE: u32 = 0x6573_5546;
    const PLAN_9: u32 = 0x0102_1997;
    const NETWORK: [u32; 14] = [
        0x0000_6969, // NFS
        0x0000_517b, // SMB
        0xff53_4d42, // CIFS
        0xfe53_4d42, // SMB2
        0x00c3_6400, // Ceph
        0x5346_414f, // OpenAFS
        0x6b41_4653, // kAFS
        0x7375_7245, // Coda
        0x0116_1970, // GFS2
        0x7461_636f, // OCFS2
        0x0bd0_0bd0, // Lustre
        0x4750_4653, // GPFS
        0x1983_0326, // BeeGFS
        0x786f_4256, // VirtualBox
    ];
    // The type of the field differs between architectures and C libraries. All numbers have 32 bits.
    match found.f_type as u32 {
        kind if TMPFS_RAMFS.contains(&kind) => Medium::Memory,
        kind if OVERLAY_AUFS.contains(&kind) => Medium::Container,
        kind if NETWORK.contains(&kind) => Medium::Network,
        PLAN_9 => Medium::Host,
        FUSE => match mounted_type(path).as_deref() {
            Some("fuse.fuse-overlayfs") => Medium::Container,
            Some("fuseblk" | "fuse.gocryptfs" | "fuse.encfs") => Medium::Disk,
            // Most others are remote: sshfs, virtiofs, GlusterFS, and buckets of object stores.
            _ => Medium::Network,
        },
        _ if is_on_root(path) => Medium::RootDisk,
        _ => Medium::Disk,
    }
}

/// Returns whether a path is on the mount of `/`. A volume can be on the same device as a container's root, so the
/// devices are compared only if the mounts are unknown.
#[cfg(target_os = "linux")]
fn is_on_root(path: &Path) -> bool {
    let root = Path::new("/");
    let device = |path: &Path| fs::metadata(path).map(|found| found.dev()).ok();
    match (mount_id(path, 0), mount_id(root, 0)) {
        (Some(own), Some(of_root)) => own == of_root,
        _ => device(path) == device(root),
    }
}

#[cfg(target_os = "linux")]
pub(super) fn is_mounted_file(path: &Path) -> bool {
    // A link can lead to another mount, as on NixOS.
    let ids = mount_id(path, libc::O_NOFOLLOW).zip(path.parent().and_then(|it| mount_id(it, 0)));
    ids.is_some_and(|(own, of_directory)| own != of_directory)
}

#[cfg(not(target_os = "linux"))]
pub(super) const fn is_mounted_file(_: &Path) -> bool {
    false
}

/// Returns the id of a path's mount, from proc_pid_fdinfo(5). `flags` are those of open(2).
#[cfg(target_os = "linux")]
fn mount_id(path: &Path, flags: i32) -> Option<u64> {
    use std::os::fd::AsRawFd;

    let file = File::options().read(true).custom_flags(libc::O_PATH | flags).open(path).ok()?;
    let info = fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).ok()?;
    info.lines().find_map(|line| line.strip_prefix("mnt_id:"))?.trim().parse().ok()
}

/// Returns the name of the type of a file system, from proc_pid_mountinfo(5).
#[cfg(target_os = "linux")]
fn mounted_type(path: &Path) -> Option<String> {
    let device = fs::metadata(path).ok()?.dev();
    let device = format!("{}:{}", libc::major(device), libc::minor(device));
    let mounts = fs::read("/proc/self/mountinfo").ok()?;
    let mounts = String::from_utf8_lossy(&mounts);
    let mount = mounts.lines().find(|line| line.split(' ').nth(2) == Some(&device))?;
    mount.split_once(" - ")?.1.split(' ').next().map(str::to_owned)
}

#[cfg(target_vendor = "apple")]
fn medium_of(found: &libc::statfs, _: &Path) -> Medium {
    let name = found.f_fstypename.map(i8::cast_unsigned);
    if found.f_flags & libc::MNT_LOCAL.cast_unsigned() == 0 {
        Medium::Network
    } else if name.starts_with(b"tmpfs\0") {
        Medium::Memory
    } else {
        Medium::Disk
    }
}

pub(super) fn other_owner(path: &Path) -> io::Result<Option<u32>> {
    let owner = fs::metadata(path)?.uid();
    Ok((owner != 0 && owner != effective_user() && is_mapped(owner)).then_some(owner))
}

/// Returns whether an id exists in this user namespace. The kernel shows all other users under one that normally
/// does not. See user_namespaces(7).
fn is_mapped(user: u32) -> bool {
    let Ok(ranges) = fs::read_to_string("/proc/self/uid_map") else { return true };
    ranges.lines().any(|range| {
        let numbers: Vec<u64> = range.split_whitespace().flat_map(str::parse).collect();
        matches!(*numbers, [first, _, count] if (first..first + count).contains(&user.into()))
    })
}

pub(super) fn check_writable(directory: &Path) -> io::Result<()> {
    // With the dot, the call fails for a file. Unlike `AT_EACCESS`, access(2) checks the real user, but it needs no
    // system call that old sandboxes reject.
    let path = CString::new(directory.join(".").as_os_str().as_bytes())?;
    // SAFETY: the path ends with NUL.
    let failed = unsafe { libc::access(path.as_ptr(), libc::W_OK | libc::X_OK) } != 0;
    if failed { Err(io::Error::last_os_error()) } else { Ok(()) }
}

pub(super) fn state_homes_of_environment() -> impl Iterator<Item = PathBuf> {
    let named = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from);
    named.into_iter().chain(std::env::home_dir().as_deref().map(state_home_in))
}

pub(super) fn registered_state_home() -> Option<PathBuf> {
    registered_home().as_deref().map(state_home_in)
}

fn state_home_in(home: &Path) -> PathBuf {
    home.join(".local").join("state")
}

/// Returns the home directory of the effective user in the password database.
fn registered_home() -> Option<PathBuf> {
    let mut entry = MaybeUninit::uninit();
    let mut texts = vec![0; 16 << 10];
    let mut found = std::ptr::null_mut();
    // SAFETY: the call writes at most the given number of bytes into `texts`. `found` stays null, or
    // points to the filled `entry`, whose directory is null or a C string in `texts`.
    let home = unsafe {
        let user = effective_user();
        libc::getpwuid_r(user, entry.as_mut_ptr(), texts.as_mut_ptr(), texts.len(), &raw mut found);
        CStr::from_ptr(Some(found.as_ref()?.pw_dir).filter(|home| !home.is_null())?)
    };
    Some(OsStr::from_bytes(home.to_bytes()).into())
}

pub(super) fn private_temporary_directory(prefix: &str) -> io::Result<PathBuf> {
    let user = effective_user();
    let create_in = |place: &Path| {
        let path = place.join(format!("{prefix}-{user}"));
        super::create_directory(&path)?;
        // Any user can have created this name, also as a link.
        let found = fs::symlink_metadata(&path)?;
        if !found.is_dir() || found.uid() != user || found.mode() & 0o077 != 0 {
            return Err(io::Error::other(format!("other users have access to {}", path.display())));
        }
        if medium(&path)? == Medium::Network {
            return Err(io::Error::other(format!("{} is on the network", path.display())));
        }
        check_writable(&path).map(|()| path)
    };
    create_in(Path::new("/tmp")).or_else(|error| {
        let others = ["/var/tmp".into(), "/dev/shm".into(), std::env::temp_dir()];
        others.iter().find_map(|place| create_in(place).ok()).ok_or(error)
    })
}

pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}

pub(super) fn create_listable_directory(path: &Path) -> io::Result<()> {
    create_directory(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o755)) // the umask must not hide it
}

pub(super) fn is_own_directory(path: &Path) -> bool {
    let Ok(found) = fs::symlink_metadata(path) else { return false };
    // In a user namespace, unmapped users can appear under the id of this process. Their directories deny it access.
    let is_denied =
        || check_writable(path).is_err_and(|it| it.raw_os_error() == Some(libc::EACCES));
    found.is_dir() && found.uid() == effective_user() && found.mode() & 0o022 == 0 && !is_denied()
}

pub(super) fn create_file(path: &Path) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(KEPT_FILE).open(path)
}

pub(super) fn exempt_from_cleanup(file: &Path) -> io::Result<()> {
    fs::set_permissions(file, Permissions::from_mode(KEPT_FILE))
}

pub(super) fn open_private_file(path: &Path) -> io::Result<File> {
    let file = File::options().write(true).create(true).truncate(false).mode(0o600).open(path)?;
    let _ = file.set_permissions(Permissions::from_mode(0o600)); // only the owner may change it
    Ok(file)
}

pub(super) fn sync_names(file: &Path) -> io::Result<()> {
    crate::sync_folder(file.parent().unwrap_or(file))
}

pub(super) fn create_locked(path: &Path) -> io::Result<File> {
    let file = create_file(path)?;
    file.try_lock()?;
    Ok(file)
}

pub(super) fn is_abandoned(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    match file.try_lock_shared() {
        // The owner may have deleted and closed the file since it was opened here.
        Ok(()) => Ok(file.metadata()?.nlink() > 0 && path.try_exists()?),
        Err(TryLockError::WouldBlock) => Ok(false),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    #[test]
    fn the_type_and_the_mount_decide_the_medium() {
        for (kind, path, medium) in [
            (libc::EXT4_SUPER_MAGIC, "/", Medium::RootDisk),
            (libc::BTRFS_SUPER_MAGIC, "/", Medium::RootDisk),
            (libc::BTRFS_SUPER_MAGIC, "/proc", Medium::Disk),
            (libc::NFS_SUPER_MAGIC, "/", Medium::Network),
            (0x0102_1997, "/", Medium::Host),
            (libc::FUSE_SUPER_MAGIC, "/proc", Medium::Network),
        ] {
            // SAFETY: this struct of numbers may be zero.
            let mut found: libc::statfs = unsafe { std::mem::zeroed() };
            found.f_type = kind as _;
            assert_eq!(medium_of(&found, Path::new(path)), medium, "{kind:x} at {path}");
        }
        assert_eq!(mounted_type(Path::new("/proc")).as_deref(), Some("proc"));
    }
}

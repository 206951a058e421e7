//! Detects whether this process runs in a container.

use std::path::Path;

use seafoam_os::disk::{self, Medium};

/// Files that Docker and Podman create in a container.
const FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
const VARIABLES: [&str; 7] = [
    "container", // LXC, systemd-nspawn
    "KUBERNETES_SERVICE_HOST",
    "ECS_CONTAINER_METADATA_URI_V4",
    "K_SERVICE", // Cloud Run's services
    "CLOUD_RUN_JOB",
    "CLOUD_RUN_WORKER_POOL",
    "DYNO", // Heroku
];

/// Returns whether a container runtime has left its mark, or has set up the file system. The kernel has no such property.
pub(crate) fn is_inside() -> bool {
    FILES.iter().any(|file| Path::new(file).exists())
        || VARIABLES.iter().any(|name| std::env::var_os(name).is_some())
        || has_root_of_image()
        // Container runtimes mount this file, even if the root is not an overlay.
        || disk::is_mounted_file(Path::new("/etc/hostname"))
}

fn has_root_of_image() -> bool {
    // Machines can boot from an overlay too, as Fedora's atomic variants and live systems do. See sd_booted(3).
    let is_booted = || Path::new("/run/systemd/system").is_dir();
    matches!(disk::medium(Path::new("/")), Ok(Medium::Container | Medium::Host)) && !is_booted()
}

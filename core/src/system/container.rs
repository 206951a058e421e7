//! Detects whether this process runs in a container.

use std::path::Path;

/// Files that Docker and Podman create in a container.
const FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// Variables of LXC and systemd-nspawn, Kubernetes, Amazon ECS, Cloud Run and Heroku.
const VARIABLES: [&str; 5] =
    ["container", "KUBERNETES_SERVICE_HOST", "ECS_CONTAINER_METADATA_URI_V4", "K_SERVICE", "DYNO"];

/// Returns whether one of the usual marks of a container exists. The kernel has no such property,
/// so a runtime that leaves none is missed.
pub(crate) fn is_inside() -> bool {
    FILES.iter().any(|file| Path::new(file).exists())
        || VARIABLES.iter().any(|name| std::env::var_os(name).is_some())
}

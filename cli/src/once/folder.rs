//! The folder of the user in which `seafoam once` remembers claims.

use std::path::PathBuf;

use crate::client::encoded;

/// Returns the folder for a cluster, or `None` if the user has no home.
pub fn of(cluster_name: &str) -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|it| it.is_absolute());
    let state = match cfg!(windows) {
        true => variable("LOCALAPPDATA"),
        false => variable("XDG_STATE_HOME")
            .or_else(|| Some(std::env::home_dir()?.join(".local").join("state"))),
    };
    Some(state?.join("seafoam").join(format!("once-{}", encoded(cluster_name))))
}

//! `SEAFOAM_ADMIN_ADDRESS` has two meanings: where a node opens its endpoint, and where this command
//! finds a node. A shell that has the variable for the second purpose must still be able to start nodes.

use seafoam::Config;

use crate::client::{Address, Endpoints};

/// The configuration key of the variable.
pub const KEY: &str = "admin_address";

/// Returns whether the command can ask a node at this address, but no node here can listen on it.
pub fn is_for_clients(text: &str) -> bool {
    text.parse::<Endpoints>().is_ok_and(|endpoints| {
        Config::new().set(KEY, text).is_err() || !endpoints.all().iter().all(Address::is_here)
    })
}

//! Commands whose subscriptions and presence entries last as long as they run. Each starts a member of its own, so
//! it needs the configuration of the cluster instead of an endpoint.

mod announce;
mod subscribe;

pub use announce::Announce;
pub use subscribe::Subscribe;

//! Certificates of members and administrators (docs/reference/certificates.md).
//!
//! rustls and webpki parse and verify everything. This module reads the files, and decides which identities it admits.

mod admin;
mod files;
mod node;
mod peer;
mod trust;

pub use admin::AdminConnector;
pub(crate) use admin::accept_admin;
pub(crate) use files::Sources;
pub(crate) use node::Certificates;
pub use node::{OwnCertificate, examine_certificate};
pub(crate) use peer::{Peer, explain};
pub(crate) use trust::CHECK_INTERVAL;

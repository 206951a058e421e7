//! The endpoint of a simulated cluster, for the command `seafoam play`.
//!
//! It serves the same page and answers the same requests as a running node. `/from/NAME/members` asks
//! the node NAME, and `/members` asks any of them.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::sync::oneshot;

pub use super::source::{Feed, File, Leader, Member, Reason, Simulation, Source};
pub use crate::membership::links::Links;

use super::connection::{State, accept};
use super::guard::Guard;
use super::listener::{Listener, refused};
use crate::Result;
use crate::api::endpoint::Address;

/// An endpoint that has its address.
pub struct Endpoint(Listener);

impl Endpoint {
    /// Takes a port of this machine. 0 takes a free one. Must be called within a runtime.
    ///
    /// # Errors
    /// `address_in_use`, `invalid_address`.
    pub fn bind(port: u16) -> Result<Self> {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        let bound = Listener::bind_one(Address::Tcp(address));
        bound.map(Self).map_err(|error| refused(&address.to_string(), &error, ""))
    }

    /// Returns the address of the page.
    #[must_use]
    pub fn url(&self) -> String {
        self.0.url().unwrap_or_default()
    }

    /// Answers until the future is dropped.
    pub async fn serve(self, source: impl Source) {
        let state = State::new(Arc::new(source), Arc::new(Guard::of_this_machine()));
        let (_open, stopped) = oneshot::channel();
        accept(self.0, state, stopped).await;
    }
}

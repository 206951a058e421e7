//! `seafoam page`: the address of a node's live page, with the token that it needs.

use std::io::IsTerminal;

use clap::Args;

use crate::browser;
use crate::client::{Address, Target, encoded};
use crate::outcome::{Failure, Outcome};
use crate::show::{complain, print};

/// Options of `seafoam page`.
#[derive(Args, Debug)]
pub struct Page {
    /// Only print the address, and do not open a browser. Its token gives full access to the node
    #[arg(long)]
    no_open: bool,

    #[command(flatten)]
    target: Target,
}

impl Page {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let (address, token) = client.admission().await?;
        if let Address::Unix(_) = address {
            return Err(Failure::usage(format!(
                "a browser cannot connect to {address}: give the node an admin_address with a port, \
                 such as 127.0.0.1:7373"
            )));
        }
        // A browser sends the fragment to no server, not even as a referrer.
        let fragment = token.as_ref().map(|token| format!("#token={}", encoded(token)));
        // Browsers rarely trust the authority, and a node accepts plain HTTP on loopback.
        let is_loopback =
            |host: &str| host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback());
        let is_local = matches!(&address, Address::Tcp { host, .. } if is_loopback(host));
        let scheme = if client.uses_tls() && !is_local { "https" } else { "http" };
        let url = format!("{scheme}://{address}/{}", fragment.unwrap_or_default());
        print(&url)?;
        if self.no_open || !std::io::stdout().is_terminal() {
            return Ok(0);
        }
        if token.is_none() {
            browser::open(&url);
        } else if let Err(error) = browser::open_privately(&url).await {
            complain(&format!(
                "open this address yourself, because the browser was not reached: {error}"
            ));
        }
        Ok(0)
    }
}

//! The options that name a running node, and the search for it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use seafoam::api::text::{bare, shown, shown_path, trimmed};

use super::{Address, Client, DEFAULT, Endpoints, Request, tls, unreachable};
use crate::input;
use crate::outcome::{Failure, Outcome, UNREACHABLE};

/// Variable that names the endpoint, for nodes and for this command.
pub const ADDRESS_VARIABLE: &str = "SEAFOAM_ADMIN_ADDRESS";
/// Variable that names the file with the token of the endpoint.
pub const TOKEN_VARIABLE: &str = "SEAFOAM_ADMIN_TOKEN_FILE";
/// Variable with which an agent names its endpoint to its programs, or `none`. Unlike [`ADDRESS_VARIABLE`], it does
/// not affect a node that such a program starts.
pub const AGENT_ADDRESS_VARIABLE: &str = "SEAFOAM_AGENT_ADDRESS";
/// Variable with a token for the endpoint in [`AGENT_ADDRESS_VARIABLE`].
pub const AGENT_TOKEN_VARIABLE: &str = "SEAFOAM_AGENT_TOKEN";

/// Time for each port of a range to answer. A paused process accepts connections and stays silent.
const SEARCH_TIME: Duration = Duration::from_secs(3);

/// Options of every command that asks a running node.
#[derive(Args, Debug)]
#[command(next_help_heading = "Node")]
pub struct Target {
    /// The node's endpoint: host:port, host:first-last or unix:/path/of/socket. With SEAFOAM_TLS_CA_FILE, the
    /// command uses TLS, and presents SEAFOAM_TLS_CERT_FILE if that is set
    /// [env: SEAFOAM_ADMIN_ADDRESS] [default: 127.0.0.1:7373]
    #[arg(long, value_name = "ADDRESS")]
    admin: Option<Endpoints>,

    /// File with the token of the endpoint, which is required beyond loopback
    /// [env: SEAFOAM_ADMIN_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

/// Reads an environment variable as a node does: without quotes, and an empty one is not set.
pub fn variable(name: &str) -> Option<String> {
    let text = std::env::var_os(name)?;
    Some(bare(&text.to_string_lossy()).to_owned()).filter(|text| !text.is_empty())
}

impl Target {
    pub fn new(admin: Endpoints, token_file: Option<&Path>) -> Self {
        Self { admin: Some(admin), token_file: token_file.map(Path::to_path_buf) }
    }

    /// Returns the endpoint that the environment names, or the default one.
    pub fn of_environment(token_file: Option<&Path>) -> Self {
        Self { admin: None, token_file: token_file.map(Path::to_path_buf) }
    }

    /// Returns whether `--admin` is not given, and no node responds at the endpoint of the environment. A node of
    /// another cluster than `cluster_name` does not count.
    pub async fn is_absent(&self, cluster_name: Option<&str>) -> bool {
        if self.admin.is_some() {
            return false;
        }
        match self.client().await {
            Ok(client) => {
                if let Some(wanted) = cluster_name
                    && let Ok(config) = client.visible_config().await
                {
                    return config.get("cluster_name").is_some_and(|name| name != wanted);
                }
                probe_node(client.address).await.is_none()
            }
            Err(failure) => failure.exit == UNREACHABLE,
        }
    }

    /// Returns a client of the node, or of the first node in a range of ports.
    pub async fn client(&self) -> Outcome<Client> {
        Ok(self.search(1).await?.swap_remove(0))
    }

    /// Returns the client for a request that concerns the node itself.
    ///
    /// # Errors
    /// `USAGE` if several nodes answer in a range of ports.
    pub async fn only_client(&self) -> Outcome<Client> {
        let mut found = self.clients().await?;
        if found.len() == 1 {
            return Ok(found.swap_remove(0));
        }
        let all: Vec<_> = found.iter().map(|client| client.address.to_string()).collect();
        let all = all.join(", ");
        Err(Failure::usage(format!("several nodes answer: name one of {all} with --admin")))
    }

    /// Returns a client of each node, at least one. A single address is not checked.
    pub async fn clients(&self) -> Outcome<Vec<Client>> {
        self.search(usize::MAX).await
    }

    /// Returns clients of up to `most` nodes, in the order of their ports, and at least one.
    async fn search(&self, most: usize) -> Outcome<Vec<Client>> {
        let endpoints = self.endpoints()?;
        let token = self.token(&endpoints)?;
        let tls = tls::of_environment();
        let client =
            |address| Client { address, token: token.clone(), keys: None, tls: tls.clone() };
        if let [address] = endpoints.all() {
            return Ok(vec![client(address.clone())]);
        }
        let spawn_probe = |address: &Address| tokio::spawn(probe_node(address.clone()));
        let probes: Vec<_> = endpoints.all().iter().map(spawn_probe).collect();
        let mut found = Vec::new();
        for probe in probes {
            if found.len() < most {
                found.extend(probe.await.ok().flatten().map(client));
            }
        }
        if found.is_empty() {
            return Err(unreachable(&endpoints, &"no port of the range has an endpoint"));
        }
        Ok(found)
    }

    fn endpoints(&self) -> Outcome<Endpoints> {
        if let Some(endpoints) = &self.admin {
            return Ok(endpoints.clone());
        }
        let given = |name| Some((name, variable(name)?));
        let given = given(ADDRESS_VARIABLE).or_else(|| given(AGENT_ADDRESS_VARIABLE));
        let (name, text) = given.unwrap_or_else(|| (ADDRESS_VARIABLE, DEFAULT.to_owned()));
        // The node at the default address could belong to another cluster.
        if name == AGENT_ADDRESS_VARIABLE && text == "none" {
            let text =
                "the agent that has started this program has closed, or has no admin_address";
            return Err(Failure::new(UNREACHABLE, text));
        }
        text.parse().map_err(|why| Failure::usage(format!("{name} = {}: {why}", shown(&text))))
    }

    fn token(&self, endpoints: &Endpoints) -> Outcome<Option<String>> {
        // Another endpoint must not learn the agent's token.
        let of_agent = variable(AGENT_ADDRESS_VARIABLE).and_then(|text| text.parse().ok());
        if self.token_file.is_none()
            && of_agent.as_ref() == Some(endpoints)
            && let Ok(token) = std::env::var(AGENT_TOKEN_VARIABLE)
            && !token.is_empty()
        {
            return Ok(Some(token));
        }
        let path = self.token_file.clone().or_else(|| variable(TOKEN_VARIABLE).map(PathBuf::from));
        let Some(path) = path else { return Ok(None) };
        let name = shown_path(&path.to_string_lossy());
        let refused = |why| {
            Failure::usage(format!("cannot read the token in {}: {why}", name.trim_matches('"')))
        };
        let text = input::file(&path).map_err(refused)?;
        let token = trimmed(&text);
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(refused("expected one line of ASCII characters without spaces".to_owned()));
        }
        Ok(Some(token.to_owned()))
    }
}

/// Returns the address if a node answers there. Another program can have the port, so the request
/// carries no token. It needs no TLS either.
async fn probe_node(address: Address) -> Option<Address> {
    let client = Client { address, token: None, keys: None, tls: None };
    let answer = tokio::time::timeout(SEARCH_TIME, client.ask(Request::get("/healthz"))).await;
    (answer.ok()?.ok()? == "ok\n").then_some(client.address)
}

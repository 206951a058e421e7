//! Where `seafoam tasks`, `locks` and `claims` get their records: from a running node, or from a store.

use std::time::Duration;

use clap::Args;
use hyper::body::Bytes;
use seafoam::unstable::{Readiness, RecordRequest, check_arbiter, convert_store};
use seafoam::{Config, LogLevel, Settings};
use serde::de::DeserializeOwned;

use crate::client::{Client, Request, Target};
use crate::member;
use crate::outcome::{Failure, NO, Outcome, REFUSED, UNREACHABLE};
use crate::show::{complain, print_json};

/// Time for the voters or the arbiter to respond.
const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for a request directly to the store. This process must connect first, and reads all records
/// itself.
const DIRECT_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Args, Debug)]
pub struct Records {
    /// Ask this store or directory instead of a node. The variable applies if no node runs here [env: SEAFOAM_ARBITER]
    #[arg(long, value_name = "URL", conflicts_with = "admin")]
    arbiter: Option<String>,

    /// Ask the store of this machine in this directory instead of a node [env: SEAFOAM_STORE_DIR]
    #[arg(long, value_name = "DIRECTORY", conflicts_with_all = ["admin", "arbiter"])]
    store_dir: Option<String>,

    /// The cluster in that store. Without an arbiter, ask the store of this machine [env: SEAFOAM_CLUSTER_NAME]
    #[arg(long, value_name = "NAME", conflicts_with = "admin")]
    cluster_name: Option<String>,

    #[command(flatten)]
    target: Target,
}

impl Records {
    /// Returns the client of a running node, for a request to which no store can respond.
    pub async fn node(&self) -> Outcome<Client> {
        if self.names_store() {
            return Err(Failure::usage(
                "only a running node can respond to this: name it with --admin",
            ));
        }
        self.target.client().await
    }

    const fn names_store(&self) -> bool {
        self.arbiter.is_some() || self.store_dir.is_some() || self.cluster_name.is_some()
    }

    fn is_store_of_machine_named(settings: &Settings) -> bool {
        settings.has_machine_store()
            && (settings.store_dir.is_some() || settings.is_given("cluster_name"))
    }

    /// Prints the response as it is or with `for_people`, and returns it.
    pub async fn show<T: DeserializeOwned>(
        &self,
        request: RecordRequest<'_>,
        as_json: bool,
        for_people: impl FnOnce(&T) -> Outcome<()>,
    ) -> Outcome<T> {
        let (response, json) = self.ask(request).await?;
        if as_json {
            print_json(&json)?;
        } else {
            for_people(&response)?;
        }
        Ok(response)
    }

    /// Returns the response, and the same as JSON.
    pub async fn ask<T: DeserializeOwned>(
        &self,
        request: RecordRequest<'_>,
    ) -> Outcome<(T, Bytes)> {
        if self.names_store() {
            return self.ask_store(request).await;
        }
        if let Ok(config) = self.store_config()
            && let Ok(settings) = config.resolve()
            && (settings.arbiter.is_some() || Self::is_store_of_machine_named(&settings))
            && self.target.is_absent(Some(&settings.cluster_name)).await
        {
            return self.ask_store(request).await;
        }
        let client = self.target.client().await?;

        let request = match request {
            RecordRequest::Tasks => Request::get("/tasks"),
            RecordRequest::RemoveTask(name) => Request::delete("/tasks").query("name", [name]),
            RecordRequest::Locks => Request::get("/locks"),
            RecordRequest::ReleaseLock(name) => Request::delete("/locks").query("name", [name]),
            RecordRequest::Claim(name) => Request::get("/claims").query("name", [name]),
            RecordRequest::ReleaseClaim(name) => Request::delete("/claims").query("name", [name]),
        };
        let json = client.ask(request.takes(RECORD_TIMEOUT)).await?;
        Ok((client.parse(&json)?, json))
    }

    /// Returns the configuration for direct access to the store: no peers, no lead, and none of the
    /// settings that belong to a configured node.
    fn store_config(&self) -> Outcome<Config> {
        let mut config = Config::new().inspecting().leader_eligible(false);
        if !config.is_given("log_level") {
            config = config.log_level(LogLevel::Error);
        }
        for key in ["name", "initial_hosts", "state_dir", "admin_address", "admin_token_file"] {
            config.set(key, "")?;
        }
        let options = [&self.arbiter, &self.store_dir, &self.cluster_name];
        for (key, value) in ["arbiter", "store_dir", "cluster_name"].into_iter().zip(options) {
            if let Some(value) = value {
                config.set(key, value)?;
            }
        }
        let local = config.clone().listen_port(0_u16).multicast_enabled(false);
        let is_local = local.resolve().is_ok_and(|settings| settings.has_machine_store());
        Ok(if is_local { local } else { config.peers_enabled(false) })
    }

    async fn ask_store<T: DeserializeOwned>(
        &self,
        request: RecordRequest<'_>,
    ) -> Outcome<(T, Bytes)> {
        let mut config = self.store_config()?;
        let settings = config.resolve()?;
        let has_arbiter = settings.arbiter.is_some();
        if has_arbiter && self.store_dir.is_some() {
            return Err(Failure::usage(
                "--store-dir and SEAFOAM_ARBITER are both set: use one of them",
            ));
        }
        if has_arbiter && matches!(request, RecordRequest::Tasks | RecordRequest::Locks) {
            // A list fails at the first timeout, which follows from the lease, and a database may have to wake.
            config = config.leader_lease_millis(DIRECT_TIMEOUT.as_millis() as u32);
        }
        let settings = config.resolve()?;
        let asking = async {
            // A node would create the table, perhaps in the wrong database or with the wrong owner.
            if let Ok(Readiness::LacksTable(table)) = check_arbiter(&settings).await {
                return Err(Failure::new(
                    NO,
                    format!("no node has used this database: it has no table {table}"),
                ));
            }
            let cluster = member::start(config).await?;
            let json = request.json(&cluster).await;
            member::stop(&cluster).await;
            let json = json?;
            if json == "[]"
                && convert_store(&settings, None, drop).await.is_ok_and(|store| !store.is_used)
            {
                let name = &settings.cluster_name;
                complain(&format!(
                    "no node of {name:?} has used this database: check cluster_name"
                ));
            }
            Ok(json)
        };
        let silent = |_| {
            Failure::new(
                UNREACHABLE,
                format!("the store has not responded within {DIRECT_TIMEOUT:?}"),
            )
        };
        let json = tokio::time::timeout(DIRECT_TIMEOUT, asking).await.map_err(silent)??;
        let response = serde_json::from_str(&json)
            .map_err(|error| Failure::new(REFUSED, error.to_string()))?;
        Ok((response, json.into()))
    }
}

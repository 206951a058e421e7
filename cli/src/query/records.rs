//! Where `seafoam tasks` and `seafoam locks` get their records: from a running node, or from the arbiter.

use std::time::Duration;

use clap::Args;
use hyper::body::Bytes;
use seafoam::unstable::{Readiness, RecordRequest, check_arbiter, convert_store};
use seafoam::{Config, LogLevel};
use serde::de::DeserializeOwned;

use crate::client::{Request, Target};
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
    /// Ask this store instead of a node. The variable applies if no node runs here [env: SEAFOAM_ARBITER]
    #[arg(long, value_name = "URL", conflicts_with = "admin")]
    arbiter: Option<String>,

    /// The cluster in that store [env: SEAFOAM_CLUSTER_NAME]
    #[arg(long, value_name = "NAME", conflicts_with = "admin")]
    cluster_name: Option<String>,

    #[command(flatten)]
    target: Target,
}

impl Records {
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
        if self.arbiter.is_some() || self.cluster_name.is_some() {
            return self.ask_store(request).await;
        }
        if let Ok(config) = self.store_config()
            && let Ok(settings) = config.resolve()
        {
            let cluster_name = config.is_given("cluster_name").then_some(&*settings.cluster_name);
            if self.target.is_absent(cluster_name).await {
                return self.ask_store(request).await;
            }
        }
        let client = self.target.client().await?;

        let request = match request {
            RecordRequest::Tasks => Request::get("/tasks"),
            RecordRequest::RemoveTask(name) => Request::delete("/tasks").query("name", [name]),
            RecordRequest::Locks => Request::get("/locks"),
            RecordRequest::ReleaseLock(name) => Request::delete("/locks").query("name", [name]),
        };
        let json = client.ask(request.takes(RECORD_TIMEOUT)).await?;
        Ok((client.parse(&json)?, json))
    }

    /// Returns the configuration for direct access to the store: no peers, no lead, and none of the
    /// settings that belong to a configured node.
    fn store_config(&self) -> Outcome<Config> {
        let mut config = Config::new().peers_enabled(false).leader_eligible(false);
        if !config.is_given("log_level") {
            config = config.log_level(LogLevel::Error);
        }
        for key in ["name", "initial_hosts", "state_dir", "admin_address", "admin_token_file"] {
            config.set(key, "")?;
        }
        for (key, value) in [("arbiter", &self.arbiter), ("cluster_name", &self.cluster_name)] {
            if let Some(value) = value {
                config.set(key, value)?;
            }
        }
        Ok(config)
    }

    async fn ask_store<T: DeserializeOwned>(
        &self,
        request: RecordRequest<'_>,
    ) -> Outcome<(T, Bytes)> {
        let mut config = self.store_config()?;
        if matches!(request, RecordRequest::Tasks | RecordRequest::Locks) {
            // A list fails at the first timeout, which follows from the lease, and a database may have to wake.
            config = config.leader_lease_millis(DIRECT_TIMEOUT.as_millis() as u32);
        }
        if !config.is_given("arbiter") {
            return Err(Failure::usage("--cluster-name needs --arbiter or SEAFOAM_ARBITER"));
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
                format!("the arbiter has not responded within {DIRECT_TIMEOUT:?}"),
            )
        };
        let json = tokio::time::timeout(DIRECT_TIMEOUT, asking).await.map_err(silent)??;
        let response = serde_json::from_str(&json)
            .map_err(|error| Failure::new(REFUSED, error.to_string()))?;
        Ok((response, json.into()))
    }
}

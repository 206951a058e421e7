//! Selects how a call reaches the store or the voters, and offers the same requests for each way.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use seafoam::limits::CLAIM_NAME_BYTES;
use seafoam::unstable::{RecordRequest, import_state_dir, once_dir};
use seafoam::{Config, Settings};
use sha2::{Digest, Sha256};

use super::own_member::{self, OwnMember};
use super::{Once, endpoint};
use crate::client::{ADDRESS_VARIABLE, ClaimState, Client, Endpoints, Request, Target, variable};
use crate::outcome::{Failure, Outcome};

/// Time for a lookup or a release, which has no timeout of its own.
pub const LOOKUP_TIME: Duration = Duration::from_secs(10);

pub enum Decider {
    /// The endpoint of a running node.
    Node(Client),
    Member(Box<OwnMember>),
}

pub struct Deciders {
    /// Decides the name, and stores its record.
    pub main: Decider,
    /// If `main` is a node that was found without any configuration: the store of this machine, which may have decided the
    /// name before. It gets no new record, because a release on another host could not remove that.
    pub earlier: Option<Decider>,
}

pub fn is_claimed(state: &ClaimState) -> bool {
    state.remaining_millis.is_some_and(|millis| millis > 0)
}

/// Returns the name of a claim that records something about `name`. These names are stored, so they must not change.
pub fn marker(kind: &str, name: &str) -> String {
    let readable = format!("seafoam.once.{kind} {name}");
    if readable.len() <= CLAIM_NAME_BYTES {
        return readable;
    }
    let mut hashed = format!("seafoam.once.{kind}#");
    for byte in Sha256::digest(name) {
        let _ = write!(hashed, "{byte:02x}");
    }
    hashed
}

/// Returns the configuration for the store in which calls without settings have decided names up to 0.7.0.
async fn of_earlier_calls(config: Config, settings: Settings) -> Outcome<Config> {
    // The directory is named, because the record of deciders can have the voters of the running node.
    let of_user = once_dir(&settings.cluster_name).and_then(|dir| dir.parent().map(Path::to_owned));
    let name = settings.cluster_name.clone();
    let store_dir = import_state_dir(settings).await?.or(of_user).unwrap_or_default();
    // The cluster excludes other containers. Without `none`, a container would reject its own store.
    let mut config =
        config.cluster_name(name).arbiter("none").multicast_enabled(false).inspecting();
    config.set("store_dir", &store_dir.to_string_lossy())?;
    Ok(config)
}

impl From<OwnMember> for Decider {
    fn from(member: OwnMember) -> Self {
        Self::Member(Box::new(member))
    }
}

impl From<Decider> for Deciders {
    fn from(main: Decider) -> Self {
        Self { main, earlier: None }
    }
}

impl Decider {
    pub async fn claim(&self, name: &str, remember: Duration, timeout: Duration) -> Outcome<bool> {
        match self {
            Self::Node(client) => endpoint::claim(client, name, remember, timeout).await,
            Self::Member(member) => {
                Ok(member.cluster.claim_with(name, Some(remember), Some(timeout)).await?)
            }
        }
    }

    /// Returns whether a name is claimed. An attempt that is still undecided counts too.
    pub async fn is_claimed(&self, name: &str) -> Outcome<bool> {
        self.inspect(name, Request::get("/claims"), RecordRequest::Claim(name)).await
    }

    /// Frees a name, and returns whether it was claimed.
    pub async fn release(&self, name: &str) -> Outcome<bool> {
        self.inspect(name, Request::delete("/claims"), RecordRequest::ReleaseClaim(name)).await
    }

    async fn inspect(&self, name: &str, remote: Request, own: RecordRequest<'_>) -> Outcome<bool> {
        match self {
            Self::Node(client) => {
                let request = remote.query("name", [name]).takes(LOOKUP_TIME);
                Ok(is_claimed(&client.read(request).await?))
            }
            Self::Member(member) => member.inspect(own).await,
        }
    }

    /// Call this after a failed request. See [`OwnMember::recover`].
    pub async fn recover(&mut self) {
        if let Self::Member(member) = self {
            member.recover().await;
        }
    }

    /// See [`OwnMember::keep_voters`].
    pub fn keep_voters(&self) {
        if let Self::Member(member) = self {
            member.keep_voters();
        }
    }
}

impl Once {
    pub(super) async fn deciders(&self) -> Outcome<Deciders> {
        let token_file = self.token_file.as_deref();
        if let Some(admin) = self.endpoints() {
            return Ok(self.named_node(admin).await?.into());
        }
        let config = self.source.load()?.config;
        let settings = config.resolve()?;
        let node = if settings.arbiter.is_some() {
            None // a running node does not reveal its arbiter, so it could have another one
        } else if endpoint::is_configured(&config, &settings) {
            endpoint::of_cluster(&settings, token_file).await?
        } else if let Some(client) = endpoint::across_hosts(&settings, token_file).await? {
            let machine = OwnMember::start(of_earlier_calls(config, settings).await?).await?;
            return Ok(Deciders { main: Decider::Node(client), earlier: Some(machine.into()) });
        } else {
            None
        };
        let main = match node {
            Some(client) => Decider::Node(client),
            None => OwnMember::start(config).await?.into(),
        };
        Ok(main.into())
    }

    /// Starts the member of a task.
    pub(super) async fn task_member(&self) -> Outcome<OwnMember> {
        let config = self.source.load()?.config;
        let settings = config.resolve()?;
        let relies_on_node = settings.arbiter.is_none()
            && !endpoint::is_configured(&config, &settings)
            && (self.endpoints().is_some()
                || endpoint::across_hosts(&settings, self.token_file.as_deref()).await?.is_some());
        if relies_on_node {
            return Err(Failure::usage(
                "--task cannot use the endpoint of a running node, and would run on each host: pass the \
                 configuration of that node's cluster, or a --cluster-name for this machine alone",
            ));
        }
        OwnMember::start(config).await
    }

    /// Returns the endpoint that the option or the variable names. With port 0, the variable names none.
    fn endpoints(&self) -> Option<Endpoints> {
        self.admin.clone().or_else(|| variable(ADDRESS_VARIABLE)?.parse().ok())
    }

    async fn named_node(&self, admin: Endpoints) -> Outcome<Decider> {
        let token_file = self.token_file.as_deref();
        // The claim needs no valid configuration of its own here.
        let config = self.source.load().map(|loaded| loaded.config).unwrap_or_default();
        // A Job inherits the variable from the application's pods, in which it opens the endpoint.
        if self.admin.is_none()
            && own_member::names_decider(&config)
            && Target::of_environment(token_file).is_absent(None).await
        {
            return Ok(OwnMember::start_guest(config).await?.into());
        }
        let mut client = Target::new(admin, token_file).client().await?;
        if let Ok(settings) = config.resolve() {
            client.use_keys(&settings);
        }
        Ok(Decider::Node(client))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_markers_are_stable_and_fit() {
        assert_eq!(marker("begun", "migrate 7"), "seafoam.once.begun migrate 7");
        let [one, other] = ["a", "b"].map(|end| marker("begun", &("x".repeat(1023) + end)));
        assert!(one != other && one.len() <= CLAIM_NAME_BYTES, "{one}");
    }
}

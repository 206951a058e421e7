//! The requests that the endpoint answers: one table, from which the OpenAPI description is made as
//! well.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::Stream;
use hyper::body::Bytes;
use hyper::{Method, StatusCode};
use tokio::sync::Semaphore;

use super::answer::{Answer, Failure};
use super::events::EventBody;
use super::query::{Parameter, Query};
use super::source::{File, Leader, Member, Reopen};
use super::value::{ToJson, list, members, object, read_texts, with};
use super::{json, listing, metrics, openapi, page, status, subjects, tasks, voters, work};
use crate::api::config::{ALL_CONFIG_KEYS, ConfigKey};
use crate::api::event::{EventKind, EventKinds, GroupEvent};
use crate::api::node::{Node, NodeStatus};
use crate::api::stats::AllStats;
use crate::cluster::now_millis;
use crate::coordination::leadership::Resigner;
use crate::events::EventOptions;
use crate::limits;
use crate::runtime::preview_defaults;
use seafoam_proto::WorkQuery;

/// Timeout of calls that ask other members, if the client gives none.
const USUAL: Duration = Duration::from_secs(5);
/// Start of 2020. A lower term was not derived from a clock.
const EARLIEST_MILLIS: u64 = 1_577_836_800_000;

/// A request that has passed all checks.
pub(super) struct Asked {
    pub(super) member: Box<dyn Member>,
    pub(super) reopen: Reopen,
    /// The part of the path that the client chose, decoded.
    pub(super) segment: String,
    pub(super) query: Query,
    pub(super) body: Bytes,
    /// Places for event streams.
    pub(super) streams: Arc<Semaphore>,
    /// Files of the page that only a simulated cluster has.
    pub(super) files: &'static [File],
}

type Outcome = Result<Answer, Failure>;

/// One kind of request.
pub(super) struct Route {
    pub(super) method: Method,
    /// The path. A part in braces matches any text without a slash.
    pub(super) path: &'static str,
    pub(super) about: &'static str,
    pub(super) parameters: &'static [Parameter],
    /// What the body contains, if the request has one.
    pub(super) body: Option<&'static str>,
    /// The type of the answer, as in the tables of `api/`.
    pub(super) returns: &'static str,
    /// Whether the request needs no token.
    pub(super) open: bool,
    pub(super) run: fn(Asked) -> Pin<Box<dyn Future<Output = Outcome> + Send>>,
}

impl Route {
    pub(super) fn query(&self, text: &str) -> Result<Query, Failure> {
        Query::parse(text, self.parameters)
    }

    /// Returns the part of `path` that stands for the one in braces, or an empty text if there is
    /// none. Returns `None` if the path is another one.
    fn segment(&self, path: &str) -> Option<String> {
        let (mut wanted, mut given) = (self.path.split('/'), path.split('/'));
        let mut segment = String::new();
        loop {
            match (wanted.next(), given.next()) {
                (None, None) => return Some(segment),
                (Some(wanted), Some(given)) if wanted.starts_with('{') && !given.is_empty() => {
                    segment =
                        percent_encoding::percent_decode_str(given).decode_utf8().ok()?.into();
                }
                (Some(wanted), Some(given)) if wanted == given => {}
                _ => return None,
            }
        }
    }
}

/// Returns the path of the probe that a request asks for, or `None` for any other request. The
/// health checks of HAProxy send `OPTIONS`, by default to `/`.
pub(super) fn probe<'a>(method: &Method, path: &'a str) -> Option<&'a str> {
    match (method.as_str(), path) {
        ("GET" | "HEAD" | "OPTIONS", "/healthz" | "/readyz") => Some(path),
        ("OPTIONS", "/") => Some("/healthz"),
        _ => None,
    }
}

/// Finds the route of a request, and the part of its path that the client chose.
pub(super) fn find(method: &Method, path: &str) -> Result<(&'static Route, String), Failure> {
    let matching = || ROUTES.iter().filter_map(|route| Some((route, route.segment(path)?)));
    let wanted = if method == Method::HEAD { &Method::GET } else { method };
    if let Some(found) = matching().find(|(route, _)| route.method == *wanted) {
        return Ok(found);
    }
    let mut others: Vec<_> = matching().map(|(route, _)| route.method.as_str()).collect();
    if others.is_empty() {
        let text = format!("there is no {path:?} here: GET /openapi.json lists everything");
        return Err(Failure::new(StatusCode::NOT_FOUND, "not_found", text));
    }
    let text = format!("{path} does not accept {method}, but {}", others.join(", "));
    others.extend(others.contains(&"GET").then_some("HEAD"));
    others.extend(probe(&Method::OPTIONS, path).map(|_| "OPTIONS"));
    Err(Failure::wrong_method(&others, text))
}

macro_rules! routes {
    ($(
        $method:ident $path:literal $($access:ident)?, $about:literal
        { $($parameter:literal: $meaning:literal),* $(,)? } $(body $body:literal)? -> $returns:literal = $run:ident;
    )*) => {
        /// Lists every request, in the order of the documentation.
        pub(super) static ROUTES: &[Route] = &[$(Route {
            method: Method::$method,
            path: $path,
            about: $about,
            parameters: &[$(($parameter, $meaning)),*],
            body: routes!(@body $($body)?),
            returns: $returns,
            open: routes!(@access $($access)?),
            run: |asked| Box::pin($run(asked)),
        },)*];
    };
    (@body) => { None };
    (@body $body:literal) => { Some($body) };
    (@access) => { false };
    (@access open) => { true };
}

routes! {
    GET "/status", "Judges the health of the cluster, as `seafoam status` and the live page show it." {
        "cached": "true: do not ask the voters for their state first.",
    } -> "Health" = judge_health;
    GET "/members", "Lists the nodes in the table, sorted by name, and the `problems` of voters and claims." {
        "status": "Only nodes with one of these statuses, separated by commas.",
        "datacenter": "Only nodes of this datacenter.",
        "tag": "Only nodes with this tag, as key=value. Can be repeated.",
        "group": "Only members of this group.",
    } -> "Members" = list_members;
    GET "/members/{name}", "Describes one node, and explains why it is suspected or dead, or from which groups its application does not read." {} -> "Member" = member;
    POST "/members/{name}/ping", "Pings a node and returns the round-trip time." {} -> "Ping" = ping;
    POST "/members/{name}/forget", "Removes a dead member, or one that has left, from the tables of all members." {} -> "Node" = forget;
    POST "/members/{name}/send", "Sends a message to one node. Responds when the node has acknowledged it." {}
        body "The payload, at most 64 KiB." -> "nothing" = send;
    GET "/groups", "Returns all groups, with the names of their healthy members." {} -> "map of text to list of text" = groups;
    POST "/groups/{name}/publish", "Sends a message to the other members of a group to which this node belongs. Responds when they have it." {
        "subject": "Only to the subscribers of this subject.",
    } body "The payload, at most 64 KiB." -> "Receipt" = publish;
    POST "/groups/{name}/request", "Sends a request to one other subscriber of a subject, in a group to which this node belongs." {
        "subject": "The subject.",
        "timeout": "Time to wait for the response, in seconds. Default: 5.",
    } body "The request, at most 64 KiB." -> "Reply" = request;
    GET "/groups/{name}/presence", "Counts and lists the presence entries of a group to which this node belongs." {
        "subject": "Only entries under this subject, which can have wildcards.",
        "limit": "Maximum number of entries to list, up to 100000. Default: 1000.",
    } -> "Presence" = presence;
    POST "/groups/{name}/ask", "Asks the other members of a group to which this node belongs." {
        "timeout": "Time to wait for responses, in seconds. Default: 5.",
    } body "The request, at most 64 KiB." -> "list of Reply" = ask;
    GET "/work", "Asks the members who works on which keys and jobs, and why some have no worker." {
        "name": "Only the group or the job with this name.",
        "limit": "Maximum number of keys to list for each group, up to 100000. Default: 1000.",
        "timeout": "Time to wait for responses, in seconds. Default: 5.",
    } -> "WorkReport" = work_report;
    POST "/claims", "Claims a name. `claimed` is true for the first caller in the cluster only." {
        "remember": "Time for which the name stays claimed, in seconds. Default: 35 days.",
        "timeout": "Time for the decision, in seconds. Default: 30.",
    } body "The name, 1 to 1024 bytes of UTF-8." -> "Claim" = claim;
    GET "/claims", "Returns whether a name is claimed, and for how much longer." {
        "name": "The name.",
    } -> "ClaimState" = look_up_claim;
    DELETE "/claims", "Releases a claim, so that it can be won again, and returns its previous state. All voters must respond." {
        "name": "The name.",
    } -> "ClaimState" = release_claim;
    GET "/tasks", "Lists the scheduled tasks with their last runs, sorted by name." {} -> "list of TaskRecord" = list_tasks;
    DELETE "/tasks", "Removes the record of a task that is not running. An occurrence can then run again within its grace period." {
        "name": "The name.",
    } -> "TaskRemoval" = remove_task;
    GET "/locks", "Lists the locks that are held, sorted by name." {} -> "list of LockRecord" = list_locks;
    DELETE "/locks", "Takes a lock from its holder, and returns it unless it was free. Others can acquire it within `remaining_millis`." {
        "name": "The name, or `id:` and the id.",
    } -> "LockRelease" = release_lock;
    GET "/maps", "Lists the shared maps that this node has opened, without their entries." {} -> "list of MapInfo" = list_maps;
    GET "/leader", "Returns the leader that was last announced, and the lease if this node leads." {} -> "Leader" = leader;
    POST "/leader/resign", "Gives up the lead of this node." {} -> "nothing" = resign;
    POST "/leader/transfer", "Hands the lead of this node over to another one." {
        "to": "Name or address of that node.",
    } -> "nothing" = transfer;
    GET "/quorum", "Returns whether this side of a partition has a quorum of the lighthouses (voters)." {} -> "Quorum" = quorum;
    GET "/voters", "Asks the voters of this node's list whether they can vote." {} -> "list of Voter" = list_voters;
    POST "/voters", "Asks the leader to add a voter. Retry until `complete` is true." {}
        body "The entry for `lighthouses`: name=host:port or ip:port." -> "VoterProgress" = add_voter;
    DELETE "/voters/{name}", "Asks the leader to remove a voter. Retry until `complete` is true." {} -> "VoterProgress" = remove_voter;
    GET "/stats", "Returns all counters and gauges." {} -> "Stats" = stats;
    GET "/keys", "Lists the ids of this node's keys. The list is empty if the cluster is not encrypted." {} -> "list of KeyInfo" = keys;
    GET "/keys/report", "Asks every member which keys it has." {
        "timeout": "Time to wait for responses, in seconds. Default: 5.",
    } -> "list of MemberKeys" = report;
    POST "/keys", "Installs a key on this node, for decryption." {}
        body "The key, 32 bytes in base64 or hexadecimal." -> "KeyId" = install;
    POST "/keys/{id}/rotate", "Makes the whole cluster encrypt with an installed key." {
        "timeout": "Time to wait for responses, in seconds. Default: 5.",
    } -> "list of MemberKeys" = rotate;
    DELETE "/keys/{id}", "Removes a key from this node, if all healthy members report that they encrypt with another one." {
        "force": "true: do not ask the members.",
    } -> "nothing" = retire;
    GET "/config", "Returns the value of every configuration key. Secrets are not shown." {} -> "map of text to text" = config;
    GET "/config/defaults", "Lists what the newest `defaults` would change for this node." {} -> "list of text" = pending_defaults;
    GET "/tags", "Returns the tags of this node." {} -> "map of text to text" = tags;
    PUT "/tags", "Replaces the tags of this node." {}
        body "A JSON object of texts." -> "map of text to text" = put_tags;
    PATCH "/tags", "Changes some tags of this node." {}
        body "A JSON object. null removes a tag." -> "map of text to text" = patch_tags;
    POST "/broadcast", "Sends a payload to all other healthy members." {
        "receipt": "Wait this number of seconds for the confirmations of all members.",
    } body "The payload, at most `max_broadcast_bytes`." -> "Receipt" = broadcast;
    POST "/leave", "Tells the other members that this node leaves. The application keeps running." {
        "timeout": "Time for the acknowledgements, in seconds. Default: 5.",
    } -> "nothing" = leave;
    GET "/events", "Streams events as they happen (Server-Sent Events)." {
        "kinds": "Only these kinds, separated by commas.",
        "initial": "true: begin with the present members, leader and quorum.",
    } -> "Events" = events;
    GET "/healthz" open, "Responds with 200 while the node runs." {} -> "text" = health;
    GET "/readyz" open, "Responds with 200 if this node knows enough members, and 503 otherwise." {
        "members": "Number of healthy members, including this node. Default: 1.",
        "quorum": "true: this node must also have a quorum that is able to elect.",
        "voting": "true: if this node is a voter, it must also be able to vote.",
    } -> "text" = readiness;
    GET "/metrics", "Returns the statistics in the text format of Prometheus." {} -> "text" = prometheus;
    GET "/openapi.json" open, "Describes this endpoint (OpenAPI 3.1)." {} -> "map" = description;
    GET "/" open, "The live page." {} -> "page" = index;
    GET "/page/{file}" open, "A file of the live page." {} -> "page" = file;
}

async fn judge_health(asked: Asked) -> Outcome {
    if !asked.query.flag("cached")?
        && let Ok(cluster) = asked.member.cluster()
    {
        voters::survey(cluster).await?;
    }
    Ok(Answer::Json(status::health(&*asked.member)?))
}

async fn list_members(asked: Asked) -> Outcome {
    listing::collect_descriptions(&*asked.member).await?;
    // A client that selects members, such as a load balancer's script, should not wait for voters.
    if let (Ok(cluster), true) = (asked.member.cluster(), asked.query.is_empty()) {
        voters::survey(cluster).await?;
    }
    listing::answer(&*asked.member, asked.reopen, &asked.query)
}

async fn member(asked: Asked) -> Outcome {
    listing::collect_descriptions(&*asked.member).await?;
    let node = find_node(&asked)?;
    let why = asked.member.why(&node.name)?;
    let is_explained = matches!(node.status, NodeStatus::Suspected | NodeStatus::Dead);
    let value =
        with(listing::described(&*asked.member, &node), "stuck_groups", list(&why.stuck_groups));
    let keys = asked.member.cluster().ok().map(|cluster| cluster.keyring().mismatch(&node.name));
    let value = with(value, "key_mismatch", keys.transpose()?.flatten());
    Ok(Answer::Json(with(value, "why", is_explained.then(|| json::why(&why)))))
}

fn find_node(asked: &Asked) -> Result<Arc<Node>, Failure> {
    let name = &asked.segment;
    asked.member.node(name)?.ok_or_else(|| {
        Failure::new(
            StatusCode::NOT_FOUND,
            "unknown_node",
            format!("no node in the table has the name or address {name:?}"),
        )
    })
}

async fn ping(asked: Asked) -> Outcome {
    // Only members: a client must not make this node send packets to any address it likes.
    let node = find_node(&asked)?;
    Ok(Answer::Json(object!({"millis": asked.member.cluster()?.ping_node(&node.name).await?})))
}

async fn forget(asked: Asked) -> Outcome {
    Ok(Answer::Json(json::node(&*asked.member.cluster()?.forget(&asked.segment)?)))
}

async fn send(asked: Asked) -> Outcome {
    let node = find_node(&asked)?;
    asked.member.cluster()?.send(&node.name, &asked.body).await?;
    nothing()
}

async fn groups(asked: Asked) -> Outcome {
    Ok(Answer::Json(json::names(&asked.member.groups()?)))
}

/// Returns the id of the group that the client has named.
fn joined_group(asked: &Asked) -> Result<u64, Failure> {
    let (name, cluster) = (&asked.segment, asked.member.cluster()?);
    let id = cluster.joined_group(name)?;
    id.ok_or_else(|| {
        let text = format!("this node is not in the group {name:?}: ask one of its members");
        Failure::new(StatusCode::NOT_FOUND, "unknown_node", text)
    })
}

async fn publish(asked: Asked) -> Outcome {
    let group = joined_group(&asked)?;
    let cluster = asked.member.cluster()?;
    let receipt = match asked.query.get("subject") {
        Some(subject) => subjects::publish(cluster, group, subject, &asked.body).await?,
        None => cluster.publish_in(group, &asked.body).await?,
    };
    Ok(Answer::Json(json::receipt(&receipt)))
}

async fn request(asked: Asked) -> Outcome {
    let missing =
        || Failure::bad_request("the parameter `subject` is missing: a subject such as price.tea");
    let (group, subject) = (joined_group(&asked)?, asked.query.get("subject").ok_or_else(missing)?);
    let timeout = asked.query.seconds("timeout")?.unwrap_or(USUAL);
    subjects::request(asked.member.cluster()?, group, subject, &asked.body, timeout).await
}

async fn presence(asked: Asked) -> Outcome {
    subjects::presence(asked.member.cluster()?, joined_group(&asked)?, &asked.query).await
}

async fn ask(asked: Asked) -> Outcome {
    let group = joined_group(&asked)?;
    let timeout = asked.query.seconds("timeout")?.unwrap_or(USUAL);
    let mut answers = asked.member.cluster()?.ask_in(group, &asked.body, timeout)?;
    let mut replies = Vec::new();
    while let Some(event) = poll_fn(|context| Pin::new(&mut answers).poll_next(context)).await {
        if let GroupEvent::Answer { node, bytes, error } = &*event {
            replies.push(json::reply(&node.name, bytes, error.as_deref()));
        }
    }
    Ok(Answer::Json(list(replies)))
}

async fn work_report(asked: Asked) -> Outcome {
    let accepted = format!("a number from 0 to {}", limits::GROUP_KEYS);
    let parse = |text: &str| text.parse().ok().filter(|limit| *limit <= limits::GROUP_KEYS);
    let query = WorkQuery {
        name: asked.query.get("name").map(Into::into),
        limit: asked.query.value("limit", &accepted, parse)?.unwrap_or(WorkQuery::DEFAULT_LIMIT),
    };
    let timeout = asked.query.seconds("timeout")?.unwrap_or(USUAL);
    let report = asked.member.cluster()?.survey_work(query, timeout).await?;
    Ok(Answer::Json(work::report(&report)))
}

async fn claim(asked: Asked) -> Outcome {
    let remember = asked.query.value("remember", "a number of seconds", |text| {
        Duration::try_from_secs_f64(text.parse().ok()?).ok()
    })?;
    let timeout = asked.query.seconds("timeout")?;
    let claimed = asked.member.cluster()?.claim_with(text(&asked.body)?, remember, timeout).await?;
    Ok(Answer::Json(object!({"claimed": claimed})))
}

async fn look_up_claim(asked: Asked) -> Outcome {
    inspect_claim(asked, false).await
}

async fn release_claim(asked: Asked) -> Outcome {
    inspect_claim(asked, true).await
}

async fn inspect_claim(asked: Asked, releases: bool) -> Outcome {
    let name = name_parameter(&asked.query, "claim")?;
    Ok(Answer::Json(tasks::claim(asked.member.cluster()?.inspect_claim(name, releases).await?)))
}

async fn list_maps(asked: Asked) -> Outcome {
    Ok(Answer::Json(list(asked.member.cluster()?.maps()?.iter().map(json::map_info))))
}

async fn list_tasks(asked: Asked) -> Outcome {
    Ok(Answer::Json(tasks::RecordRequest::Tasks.perform(asked.member.cluster()?).await?))
}

async fn remove_task(asked: Asked) -> Outcome {
    let name = name_parameter(&asked.query, "task")?;
    Ok(Answer::Json(tasks::RecordRequest::RemoveTask(name).perform(asked.member.cluster()?).await?))
}

async fn list_locks(asked: Asked) -> Outcome {
    Ok(Answer::Json(tasks::RecordRequest::Locks.perform(asked.member.cluster()?).await?))
}

async fn release_lock(asked: Asked) -> Outcome {
    let name = name_parameter(&asked.query, "lock")?;
    Ok(Answer::Json(
        tasks::RecordRequest::ReleaseLock(name).perform(asked.member.cluster()?).await?,
    ))
}

fn name_parameter<'a>(query: &'a Query, kind: &str) -> Result<&'a str, Failure> {
    query.get("name").ok_or_else(|| {
        Failure::bad_request(format!("the parameter `name` is missing: the name of a {kind}"))
    })
}

async fn leader(asked: Asked) -> Outcome {
    let Leader { node, term, lease } = asked.member.leader()?;
    // A term that does not follow the clock comes from a cluster whose clocks were set back.
    // After quick changes of the leader, a term is a little ahead of the clock.
    let (start, now) = (term / crate::limits::TERMS_PER_MILLI, now_millis());
    let is_time = node.is_some() && (EARLIEST_MILLIS..=now + 1000).contains(&start);
    Ok(Answer::Json(object!({
        "leader": node.as_deref().map(json::node),
        "since": is_time.then_some(start.min(now)),
        "is_leader": lease.is_some(),
        "lease": lease.as_ref().map(json::lease),
    })))
}

async fn resign(asked: Asked) -> Outcome {
    asked.member.cluster()?.shared.resign(None, Resigner::Operator).await?;
    nothing()
}

async fn transfer(asked: Asked) -> Outcome {
    let missing =
        || Failure::bad_request("the parameter `to` is missing: the name or address of a member");
    let to = asked.query.get("to").ok_or_else(missing)?.to_owned();
    asked.member.cluster()?.shared.resign(Some(&to), Resigner::Operator).await?;
    nothing()
}

async fn quorum(asked: Asked) -> Outcome {
    let (validity, is_valid) = asked.member.quorum()?;
    Ok(Answer::Json(with(json::validity(&validity), "is_valid", is_valid)))
}

async fn list_voters(asked: Asked) -> Outcome {
    voters::states(asked.member.cluster()?).await
}

async fn add_voter(asked: Asked) -> Outcome {
    voters::add(asked.member.cluster()?, text(&asked.body)?).await
}

async fn remove_voter(asked: Asked) -> Outcome {
    voters::remove(asked.member.cluster()?, &asked.segment).await
}

async fn stats(asked: Asked) -> Outcome {
    let values = asked.member.cluster()?.all_stats()?.values();
    let rows =
        AllStats::ROWS.iter().zip(values).map(|((name, ..), value)| ((*name).to_owned(), value));
    Ok(Answer::Json(members(rows)))
}

async fn keys(asked: Asked) -> Outcome {
    Ok(Answer::Json(list(asked.member.cluster()?.keyring().list()?.iter().map(json::key))))
}

async fn report(asked: Asked) -> Outcome {
    let timeout = asked.query.seconds("timeout")?.unwrap_or(USUAL);
    let answers = asked.member.cluster()?.keyring().report(timeout).await?;
    Ok(Answer::Json(list(answers.iter().map(json::member_keys))))
}

async fn install(asked: Asked) -> Outcome {
    let id = asked.member.cluster()?.keyring().install(text(&asked.body)?.trim())?;
    Ok(Answer::Json(object!({"id": id})))
}

async fn rotate(asked: Asked) -> Outcome {
    let timeout = asked.query.seconds("timeout")?.unwrap_or(USUAL);
    let answers = asked.member.cluster()?.keyring().rotate(&asked.segment, timeout).await?;
    Ok(Answer::Json(list(answers.iter().map(json::member_keys))))
}

async fn retire(asked: Asked) -> Outcome {
    let keyring = asked.member.cluster()?.keyring();
    if !asked.query.flag("force")? {
        keyring.check_unused(&asked.segment, USUAL).await?;
    }
    keyring.retire(&asked.segment)?;
    nothing()
}

async fn config(asked: Asked) -> Outcome {
    let settings = asked.member.settings()?;
    let value = |key: &ConfigKey| Ok((key.name.to_owned(), settings.get(key.name)?));
    let values = ALL_CONFIG_KEYS.iter().map(value).collect::<crate::Result<Vec<_>>>()?;
    Ok(Answer::Json(members(values)))
}

async fn pending_defaults(asked: Asked) -> Outcome {
    Ok(Answer::Json(list(preview_defaults(&asked.member.settings()?))))
}

async fn tags(asked: Asked) -> Outcome {
    Ok(Answer::Json(json::tags(&*asked.member.local_node()?)))
}

async fn put_tags(asked: Asked) -> Outcome {
    let refused = || Failure::bad_request("the body must be an object of texts, in JSON");
    let given = read_texts(&asked.body).ok_or_else(refused)?.into_iter();
    let given = given.map(|(key, value)| value.map(|value| (key, value)));
    let tags = given.collect::<Option<BTreeMap<_, _>>>().ok_or_else(refused)?;
    asked.member.cluster()?.set_tags(&tags)?;
    Ok(Answer::Json((&tags).to_json()))
}

async fn patch_tags(asked: Asked) -> Outcome {
    let refused = || Failure::bad_request("the body must be an object of texts and nulls, in JSON");
    let changes = read_texts(&asked.body).ok_or_else(refused)?;
    let changes = changes.iter().map(|(key, value)| (&**key, value.as_deref()));
    let tags = asked.member.cluster()?.change_tags(changes)?;
    Ok(Answer::Json((&tags).to_json()))
}

async fn broadcast(asked: Asked) -> Outcome {
    let Some(timeout) = asked.query.seconds("receipt")? else {
        return Ok(Answer::Json(
            object!({"label": asked.member.cluster()?.broadcast(&asked.body)?}),
        ));
    };
    let receipt = asked.member.cluster()?.broadcast_with_receipt(&asked.body, timeout).await?;
    Ok(Answer::Json(json::receipt(&receipt)))
}

async fn leave(asked: Asked) -> Outcome {
    asked.member.cluster()?.leave(asked.query.seconds("timeout")?.unwrap_or(USUAL)).await?;
    nothing()
}

async fn events(asked: Asked) -> Outcome {
    let kinds = asked.query.words("kinds", EventKind::ALL)?;
    let kinds = if kinds.is_empty() { EventKinds::ALL } else { EventKinds::of(&kinds) };
    let initial = asked.query.flag("initial")?;
    let Ok(place) = Arc::clone(&asked.streams).try_acquire_owned() else {
        return Err(Failure::busy("too many event streams are open"));
    };
    let events = asked.member.events(EventOptions { kinds, initial, ..EventOptions::default() })?;
    Ok(Answer::stream("text/event-stream", EventBody::new(events, place)))
}

async fn health(asked: Asked) -> Outcome {
    asked.member.local_node()?;
    Ok(plain("ok\n"))
}

async fn readiness(asked: Asked) -> Outcome {
    let wanted = asked
        .query
        .value("members", "a whole number", |text| text.parse::<usize>().ok())?
        .unwrap_or(1);
    let (quorum, voting) = (asked.query.flag("quorum")?, asked.query.flag("voting")?);
    let readiness = status::Readiness { members: wanted, quorum, voting };
    match readiness.obstacle(asked.member.cluster()?)? {
        Some(cause) => Err(Failure::new(StatusCode::SERVICE_UNAVAILABLE, "not_ready", cause)),
        None => Ok(plain("ready\n")),
    }
}

async fn prometheus(asked: Asked) -> Outcome {
    let records = tasks::for_metrics(asked.member.cluster()?).await?;
    Ok(Answer::Text(metrics::KIND, metrics::render(asked.member.cluster()?, &records)?))
}

async fn description(_: Asked) -> Outcome {
    Ok(Answer::Json(openapi::document()))
}

async fn index(asked: Asked) -> Outcome {
    page::index(asked.files)
}

async fn file(asked: Asked) -> Outcome {
    page::file(&asked.segment, asked.files)
}

/// The answer of an action that returns nothing.
fn nothing() -> Outcome {
    Ok(Answer::Json(object!({})))
}

fn plain(text: &str) -> Answer {
    Answer::Text("text/plain; charset=utf-8", text.to_owned())
}

fn text(body: &[u8]) -> Result<&str, Failure> {
    std::str::from_utf8(body).map_err(|_| Failure::bad_request("the body is not a text in UTF-8"))
}

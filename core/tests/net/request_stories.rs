//! Plays those stories of `testing/scenarios` that serve requests, with threads and with tokio.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use seafoam::{
    AsyncHandlerResult, AsyncHandlers, Cluster, Group, GroupEvent, HandlerResult, Handlers,
    Headers, Parts, Pending, Request, Result,
};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};

use crate::map_stories::{count, text, texts};
use crate::net_support::{LONG, address, cluster_name, config, eventually, start};

const LARGE: &[u8] = &[0; 16384];

/// What the handlers of one group share with the steps.
#[derive(Default)]
struct Server {
    states: Mutex<BTreeMap<Vec<u8>, &'static str>>,
    is_released: AtomicBool,
}

/// Notes `stopped` if the future of an async handler is dropped.
struct Stop<'a>(&'a Server, &'a [u8]);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.note(self.1, "stopped");
    }
}

impl Server {
    fn note(&self, payload: &[u8], state: &'static str) {
        self.states.lock().unwrap().insert(payload.to_vec(), state);
    }

    fn handle(&self, request: &Request) -> HandlerResult<Vec<u8>> {
        self.note(request.bytes(), "begun");
        let result = self.follow(request);
        self.note(request.bytes(), if request.is_cancelled() { "stopped" } else { "ended" });
        result
    }

    fn follow(&self, request: &Request) -> HandlerResult<Vec<u8>> {
        let await_release = || eventually("the release", || self.is_released.load(SeqCst));
        match request.bytes() {
            b"wait" => Ok(vec![u8::from(request.wait_cancelled(LONG))]),
            b"hold" => {
                await_release();
                Ok(b"held".to_vec())
            }
            b"drip" => {
                request.send_part(b"1")?;
                await_release();
                request.send_part(b"")?;
                Ok(b"3".to_vec())
            }
            b"break" => {
                request.send_part(b"1")?;
                Err("broken".into())
            }
            b"flood" => {
                (0..4096).try_for_each(|_| request.send_part(LARGE))?;
                Ok(Vec::new())
            }
            _ => plain_response(request).map_err(|error| error as _),
        }
    }

    async fn handle_async(self: Arc<Self>, request: Request) -> AsyncHandlerResult<Vec<u8>> {
        self.note(request.bytes(), "begun");
        let stop = Stop(&self, request.bytes());
        let result = self.follow_async(&request).await;
        std::mem::forget(stop);
        self.note(request.bytes(), if request.is_cancelled() { "stopped" } else { "ended" });
        result
    }

    async fn await_release(&self) {
        while !self.is_released.load(SeqCst) {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    async fn follow_async(&self, request: &Request) -> AsyncHandlerResult<Vec<u8>> {
        match request.bytes() {
            b"wait" => std::future::pending().await,
            b"hold" => {
                self.await_release().await;
                Ok(b"held".to_vec())
            }
            b"drip" => {
                request.send_part_async(b"1").await?;
                self.await_release().await;
                request.send_part_async(b"").await?;
                Ok(b"3".to_vec())
            }
            b"break" => {
                request.send_part_async(b"1").await?;
                Err("broken".into())
            }
            b"flood" => {
                for _ in 0..4096 {
                    request.send_part_async(LARGE).await?;
                }
                Ok(Vec::new())
            }
            _ => plain_response(request),
        }
    }
}

fn plain_response(
    request: &Request,
) -> std::result::Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>> {
    let seconds = request.remaining().unwrap_or_default().as_secs();
    match request.bytes() {
        b"reject" => Err(seafoam::Error::application(-404, "no such order").into()),
        b"time" if (3001..=3600).contains(&seconds) => Ok(b"hour".to_vec()),
        other => {
            request.set_response_headers(request.headers().clone());
            Ok(other.to_vec())
        }
    }
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_time().build().unwrap()
}

#[derive(Default)]
struct Play<'a> {
    is_async: bool,
    cluster_name: String,
    clusters: BTreeMap<&'a str, Cluster>,
    groups: BTreeMap<&'a str, Group>,
    servers: BTreeMap<&'a str, (Arc<Server>, JoinHandle<Result<()>>)>,
    requests: BTreeMap<&'a str, Pending<GroupEvent>>,
    streams: BTreeMap<&'a str, Parts>,
}

impl<'a> Play<'a> {
    fn serve(&mut self, name: &'a str) {
        let (server, group) = (Arc::new(Server::default()), self.groups[name].clone());
        let (own, is_async) = (Arc::clone(&server), self.is_async);
        let thread = std::thread::spawn(move || {
            if is_async {
                let handle = move |request| Arc::clone(&own).handle_async(request);
                runtime().block_on(group.serve_async(AsyncHandlers::new().on_any_request(handle)))
            } else {
                group.serve(Handlers::new().on_any_request(|request| own.handle(request)))
            }
        });
        self.servers.insert(name, (server, thread));
    }

    fn next_entry(&mut self, name: &str) -> Result<String> {
        let parts = self.streams.get_mut(name).unwrap();
        let part = if self.is_async {
            runtime().block_on(parts.recv())?
        } else {
            parts.iter().next().transpose()?
        };
        Ok(match part.as_deref() {
            None => "end".to_owned(),
            Some([]) => "-".to_owned(),
            Some(bytes) if bytes.len() > 1024 => format!("{} bytes", bytes.len()),
            Some(bytes) => {
                bytes.iter().fold(String::new(), |line, byte| format!("{line}{byte:02x}"))
            }
        })
    }

    fn make(&mut self, step: &'a Value) -> Result<()> {
        let [on, node, name, target] = ["on", "node", "as", "target"].map(|key| text(&step[key]));
        let payload = text(&step["text"]).as_bytes();
        let timeout = step["within_millis"].as_u64().map_or(LONG, Duration::from_millis);
        match text(&step["do"]) {
            "start" => {
                let seeds = texts(&step["join"]).into_iter();
                let seeds: Vec<_> = seeds.map(|seed| address(&self.clusters[seed])).collect();
                let config = config(&self.cluster_name).name(node).initial_hosts(seeds);
                self.clusters.insert(node, start(config));
            }
            "close" => self.clusters[node].abort().wait()?,
            "join_group" => {
                self.groups.insert(name, self.clusters[node].group(text(&step["group"]))?);
            }
            "ready" => self.groups[on].ready(count(&step["members"]), LONG).wait()?,
            "leave_group" => self.groups[on].leave(),
            "await" => await_departure(&self.groups[on], text(&step["line"])),
            "set_max_requests" => {
                self.groups[on].set_max_requests(count(&step["members"]) as u32)?;
            }
            "serve" => self.serve(on),
            "release" => self.servers[on].0.is_released.store(true, SeqCst),
            "handler" => eventually(&step.to_string(), || {
                let states = self.servers[on].0.states.lock().unwrap();
                step["value"] == *states.get(payload).unwrap_or(&"none")
            }),
            "request" => {
                let pairs = step["headers"].as_object().into_iter().flatten();
                let headers = Headers::new(pairs.map(|(name, value)| (name, text(value))))?;
                let group = self.groups[on].with_headers(headers);
                self.requests.insert(name, group.request_event(target, payload, timeout));
            }
            "answer" => {
                let event = self.requests.remove(on).unwrap().wait()?;
                let GroupEvent::Answer { bytes, .. } = &event else { panic!("{event:?}") };
                let pairs: Vec<_> =
                    bytes.headers().iter().map(|(name, value)| format!("{name}={value}")).collect();
                let line = format!("{} {}", String::from_utf8_lossy(bytes), pairs.join(","));
                assert_eq!(line.trim_end(), text(&step["text"]));
            }
            "stream" => {
                self.streams.insert(name, self.groups[on].stream(target, payload, timeout)?);
            }
            "parts" => {
                for entry in texts(&step["entries"]) {
                    assert_eq!(self.next_entry(on).unwrap(), entry, "{step}");
                }
                if step["error"].is_string() {
                    self.next_entry(on)?;
                }
            }
            "cancel" => drop((self.requests.remove(on), self.streams.remove(on))),
            other => panic!("there is no step {other}"),
        }
        Ok(())
    }
}

/// These stories await no other lines than `member NAME gone`.
fn await_departure(group: &Group, line: &str) {
    loop {
        let event = group.events().next_timeout(LONG).unwrap().expect(line);
        if let GroupEvent::Member { node, joined: false } = &*event
            && line == format!("member {} gone", node.name)
        {
            return;
        }
    }
}

fn play(story: &Value, is_async: bool) {
    let mut play = Play { is_async, cluster_name: cluster_name(), ..Play::default() };
    for step in story["steps"].as_array().unwrap() {
        let error = play.make(step).err();
        let describe = |error: &seafoam::Error| {
            let (gone, code) =
                (u8::from(error.is_member_gone()), error.application_code().unwrap_or(0));
            format!("{error} [gone {gone}] [code {code}]")
        };
        let message = error.as_ref().map(describe).unwrap_or_default();
        let code = error.map(|error| error.code().word());
        assert_eq!(code, step["error"].as_str(), "{step}: {message}");
        assert!(texts(&step["says"]).iter().all(|part| message.contains(part)), "{message}");
    }
    play.clusters.values().for_each(|cluster| cluster.abort().wait().unwrap());
    for (server, thread) in play.servers.into_values() {
        server.is_released.store(true, SeqCst);
        thread.join().unwrap().unwrap();
    }
}

#[test]
fn stories_pass_with_threads_and_with_tokio() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../testing/scenarios/scenarios.json");
    let list: Value = serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    let mut stories = list["scenarios"].as_array().unwrap().clone();
    stories.retain(|story| story["steps"].as_array().unwrap().iter().any(|it| it["do"] == "serve"));
    assert!(!stories.is_empty());
    std::thread::scope(|threads| {
        for story in &stories {
            for is_async in [false, true] {
                threads.spawn(move || play(story, is_async));
            }
        }
    });
}

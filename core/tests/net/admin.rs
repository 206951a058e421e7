//! The admin endpoint of a running node, as HTTP clients see it.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::net_support::{self, LONG, address, cluster_name, config, crash, join, ready, start};
use crate::stores::{Memory, Quirk};
use seafoam::limits::ADMIN_CONNECTIONS;
use seafoam::{
    Cluster, Config, ErrorCode, Event, EventKind, EventKinds, EventOptions, GroupEvent, LockOptions,
};
use serde_json::{Value, json};

/// The answer to a request.
struct Answer {
    status: u16,
    head: String,
    body: String,
}

impl Answer {
    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.body))
    }

    fn code(&self) -> String {
        self.json()["error"]["code"].as_str().expect("a code").to_owned()
    }
}

fn endpoint(cluster: &Cluster) -> String {
    cluster.get("admin_address").expect("it is open")
}

fn connect(at: &str) -> TcpStream {
    let stream = TcpStream::connect(at).expect("the endpoint accepts");
    stream.set_read_timeout(Some(LONG)).expect("a timeout");
    stream
}

/// Sends one request. `headers` end with a line end each.
fn send(at: &str, line: &str, headers: &str, body: &[u8]) -> Answer {
    let host = if headers.contains("Host:") { String::new() } else { format!("Host: {at}\r\n") };
    let length = body.len();
    let head = format!(
        "{line} HTTP/1.1\r\n{host}{headers}Connection: close\r\nContent-Length: {length}\r\n\r\n"
    );
    exchange(at, &[head.as_bytes(), body].concat())
}

/// Sends a request as it is, and reads until the endpoint closes the connection.
fn exchange(at: &str, request: &[u8]) -> Answer {
    let mut stream = connect(at);
    stream.write_all(request).expect("the endpoint reads");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("an answer");
    let (head, body) = text.split_once("\r\n\r\n").expect("a head");
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
    Answer { status, head: head.to_owned(), body: body.to_owned() }
}

fn get(at: &str, path: &str) -> Answer {
    send(at, &format!("GET {path}"), "", b"")
}

fn with_endpoint(cluster: &str) -> Config {
    config(cluster).admin_address("127.0.0.1:0")
}

#[test]
fn nothing_answers_by_default() {
    let cluster = start(config(&cluster_name()));
    assert_eq!(endpoint(&cluster), "");
    crash(cluster);
}

/// A start can fail after the endpoint has its address, which must then be free again.
#[test]
fn a_failed_start_releases_the_address() {
    let port = net_support::free_ports(1)[0];
    let address = format!("127.0.0.1:{port}");
    let first = start(config(&cluster_name()).admin_address(address.as_str()));
    let taken = Cluster::start(config(&cluster_name()).admin_address(address.as_str())).wait();
    let taken = taken.expect_err("it is taken");
    assert_eq!(taken.code(), ErrorCode::AddressInUse);
    assert!(taken.message().contains(&format!("range of ports such as {address}-")), "{taken}");
    crash(first);
    crash(start(config(&cluster_name()).admin_address(address.as_str())));
}

#[test]
fn nodes_share_a_range_of_ports() {
    let first = start(with_endpoint(&cluster_name()));
    let port = |of: &Cluster| endpoint(of).parse::<SocketAddr>().expect("one address").port();
    let ports = port(&first)..=port(&first).saturating_add(40);
    let range = format!("localhost:{}-{}", ports.start(), ports.end());
    let second = start(config(&cluster_name()).name("second").admin_address(range.as_str()));
    assert!(ports.contains(&port(&second)), "{}", endpoint(&second));
    assert_eq!(get(&endpoint(&second), "/members").json()["local"], "second");
    crash(first);
    crash(second);
}

#[test]
fn a_long_list_of_members_arrives_in_pieces() {
    let cluster = start(with_endpoint(&cluster_name()).name("first"));
    let port = cluster.local_node().expect("it is open").port;
    for number in 0..400 {
        let address = format!("127.1.{}.{}:{port}", number / 200, number % 200 + 1);
        cluster.add_node(&address).expect("the table has room");
    }
    // HTTP/1.0 has no chunks to decode.
    let ask =
        |path| exchange(&endpoint(&cluster), format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes());
    let (long, short) = (ask("/members"), ask("/members?status=alive"));
    assert!(!long.head.contains("content-length") && short.head.contains("content-length"));
    let (mut long, mut short) = (long.json(), short.json());
    let (listed, nodes) = (long["members"].take(), cluster.all_nodes().expect("it is open"));
    let names = listed.as_array().expect("a list").iter().map(|node| node["name"].as_str());
    assert!(names.eq(nodes.iter().map(|node| Some(&*node.name))));
    short["members"].take();
    assert_eq!((nodes.len(), long), (401, short));
    crash(cluster);
}

#[test]
fn probes_are_answered_with_any_host_and_beside_idle_connections() {
    let cluster = start(with_endpoint(&cluster_name()));
    let at = endpoint(&cluster);
    let idle: Vec<_> = (0..ADMIN_CONNECTIONS + 80).map(|_| connect(&at)).collect();
    for request in [
        "GET /healthz HTTP/1.0",
        "OPTIONS / HTTP/1.0",
        "OPTIONS /readyz?members=1 HTTP/1.0",
        "GET /readyz HTTP/1.1\r\nConnection: close",
        "HEAD /healthz HTTP/1.0\r\nHost: balancer.example",
    ] {
        assert_eq!(exchange(&at, format!("{request}\r\n\r\n").as_bytes()).status, 200, "{request}");
    }
    drop(idle);
    crash(cluster);
}

#[test]
fn a_full_endpoint_sends_a_complete_refusal() {
    let cluster = start(with_endpoint(&cluster_name()));
    let at = endpoint(&cluster);
    let head = "POST /broadcast HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n";
    let unfinished = |_| {
        let mut stream = connect(&at);
        stream.write_all(head.as_bytes()).expect("it reads");
        stream
    };
    let busy: Vec<_> = (0..ADMIN_CONNECTIONS).map(unfinished).collect();
    let answer = send(&at, "POST /broadcast", "", &vec![b'x'; 8 << 20]);
    assert_eq!((answer.status, answer.code().as_str()), (503, "busy"));
    assert!(answer.head.contains(&format!("content-length: {}\r\n", answer.body.len())));
    drop(busy);
    crash(cluster);
}

#[test]
fn members_are_listed_and_a_dead_one_is_explained() {
    let name = cluster_name();
    let first = start(with_endpoint(&name).name("first").tags("role=api"));
    let second = config(&name).name("second").program("shop 2");
    let second = start(second.initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    let at = endpoint(&first);
    let all = get(&at, "/members").json();
    assert_eq!((&all["local"], &all["links"]), (&json!("first"), &json!({})));
    let names = |value: &Value| -> Vec<String> {
        let members = value["members"].as_array().expect("a list");
        members.iter().map(|node| node["name"].as_str().expect("a name").to_owned()).collect()
    };
    assert_eq!(names(&all), ["first", "second"]);
    assert_eq!(names(&get(&at, "/members?tag=role%3Dapi").json()), ["first"]);
    assert_eq!(names(&get(&at, "/members?status=dead,left").json()), [""; 0]);
    let by_address = format!("/members/{}", address(&second));
    assert_eq!(get(&at, &by_address).json()["why"], Value::Null);
    assert!(send(&at, "POST /members/second/ping", "", b"").json()["millis"].as_f64() > Some(0.0));
    let about = || get(&at, "/members").json()["members"][1]["about"].take();
    net_support::eventually("a description", || about()["program"] == "shop 2");
    assert_eq!(about()["pid"], std::process::id());
    assert_eq!(get(&at, &by_address).json()["about"], about());
    assert_eq!(send(&at, "POST /members/second/forget", "", b"").status, 400, "it is alive");

    crash(second);
    let stream = connect(&at);
    (&stream)
        .write_all(b"GET /events?initial=true&kinds=status HTTP/1.1\r\nHost: localhost\r\n\r\n")
        .expect("it reads");
    let lines = BufReader::new(stream).lines().map(|line| line.expect("a line"));
    let events =
        lines.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
    let mut dead =
        events.filter(|event| event["node"]["name"] == "second" && event["status"] == "dead");
    assert_eq!(dead.next().expect("an event")["kind"], "status");
    let why = get(&at, "/members/second").json()["why"].take();
    assert_eq!(why["own_hint"], "gone");
    assert_eq!(send(&at, "POST /members/second/forget", "", b"").json()["status"], "dead");
    assert_eq!(names(&get(&at, "/members").json()), ["first"]);
    assert_eq!(send(&at, "POST /members/second/forget", "", b"").code(), "unknown_node");
    crash(first);
}

#[test]
fn actions_change_the_cluster() {
    let name = cluster_name();
    let first = start(with_endpoint(&name).name("first").tags("a=1,b=2"));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let events = net_support::events(&second);
    let at = endpoint(&first);
    let label = send(&at, "POST /broadcast", "", "hé".as_bytes()).json()["label"].take();
    let is_broadcast = |event: &Event| {
        matches!(event, Event::Broadcast { bytes, label: own, .. }
        if **bytes == *"hé".as_bytes() && label == **own)
    };
    net_support::wait_for(&events, "the broadcast", is_broadcast);
    let receipt = send(&at, "POST /broadcast?receipt=30", "", b"again").json();
    assert_eq!(
        (&receipt["confirmed"], &receipt["missing"]),
        (&json!([address(&second)]), &json!([]))
    );
    let path = format!("POST /members/{}/send", address(&second));
    assert_eq!(send(&at, &path, "", b"to you").json(), json!({}));
    let is_message =
        |event: &Event| matches!(event, Event::Message { bytes, .. } if **bytes == *b"to you");
    net_support::wait_for(&events, "the message", is_message);
    assert_eq!(
        send(&at, "PATCH /tags", "", br#"{"a": null, "c": "3"}"#).json(),
        json!({"b": "2", "c": "3"})
    );
    for body in [r#"{"a": null}"#, r#"{"a": 1}"#, r#"{"a": "b"} x"#, "[]"] {
        assert_eq!(send(&at, "PUT /tags", "", body.as_bytes()).status, 400, "{body}");
    }
    let with_mark = "\u{feff}{\"d\": \"4\"}";
    assert_eq!(send(&at, "PUT /tags", "", with_mark.as_bytes()).json(), json!({"d": "4"}));
    assert_eq!(first.local_node().expect("it is open").tags["d"], "4");
    assert_eq!(send(&at, "POST /leader/resign", "", b"").code(), "not_leader");
    assert_eq!(send(&at, "POST /leave", "", b"").json(), json!({}));
    crash(first);
    crash(second);
}

#[test]
fn groups_can_be_listed_and_queried() {
    let name = cluster_name();
    let first = start(with_endpoint(&name).name("first"));
    let second = join(&name, &first);
    let at = endpoint(&first);
    assert_eq!(get(&at, "/groups").json(), json!({}));
    let (own, other) = (first.group("app/chat").expect("a group"), second.group("app/chat"));
    let other = other.expect("a group");
    own.ready(2, LONG).wait().expect("both are in it");
    let all = json!({"app/chat": [address(&second), "first"]});
    assert_eq!(
        (get(&at, "/groups").json(), &get(&at, "/members").json()["groups"]),
        (all.clone(), &all)
    );
    let selected = get(&at, "/members?group=app/chat").json();
    assert_eq!(selected["members"].as_array().map(Vec::len), Some(2));
    assert_eq!(get(&at, "/members?group=none").json()["members"], json!([]));

    let receipt = send(&at, "POST /groups/app%2Fchat/publish", "", b"hello").json();
    assert_eq!(receipt["confirmed"], json!([address(&second)]));
    let program = std::thread::spawn(move || {
        let (event, _) = net_support::wait_for(other.events(), "the request", |event| {
            matches!(event, GroupEvent::Request { .. })
        });
        let GroupEvent::Request { id, .. } = &*event else { return other };
        other.reply(*id, b"7 clients").expect("the other node waits");
        other
    });
    let replies = send(&at, "POST /groups/app%2Fchat/ask?timeout=30", "", b"load?").json();
    assert_eq!((&replies[0]["text"], &replies[0]["error"]), (&json!("7 clients"), &Value::Null));
    drop(program.join());
    assert_eq!(send(&at, "POST /groups/none/ask", "", b"load?").code(), "unknown_node");
    drop(own);
    crash(first);
    crash(second);
}

#[test]
fn work_is_reported_with_the_fields_of_the_description() {
    let name = cluster_name();
    let first = start(with_endpoint(&name));
    let second = join(&name, &first);
    let group = second.group("feeds").expect("a group");
    group.share(["a", "b", "c"], 1).expect("valid keys");
    let at = endpoint(&first);
    let report = || get(&at, "/work?name=feeds&limit=2").json();
    net_support::eventually("workers", || report()["groups"][0]["workers"][0]["held_count"] == 3);
    let (report, description) = (report(), get(&at, "/openapi.json").json());
    let (feeds, key) = (&report["groups"][0], &report["groups"][0]["keys"][1]);
    assert_eq!((&feeds["key_count"], &feeds["keys"][2]), (&json!(3), &Value::Null));
    assert_eq!(key["holders"][0]["name"], address(&second));
    let names =
        |value: &Value| value.as_object().expect("an object").keys().cloned().collect::<Vec<_>>();
    for (record, value) in [
        ("WorkReport", &report),
        ("GroupWork", feeds),
        ("Worker", &feeds["workers"][0]),
        ("KeyWork", key),
        ("Holder", &key["holders"][0]),
    ] {
        assert_eq!(
            names(value),
            names(&description["components"]["schemas"][record]["properties"])
        );
    }
    assert_eq!(get(&at, "/work?limit=100001").code(), "bad_request");
    assert_eq!(get(&at, "/work?name=a%20b").code(), "invalid_config");
    let own = first.group("own").expect("a group");
    own.share(["a", "b"], 1).expect("valid keys");
    assert!(get(&at, "/metrics").body.contains("\nseafoam_keys_listed{group=\"own\"} 2\n"));
    drop((own, group));
    crash(first);
    crash(second);
}

#[test]
fn a_program_that_does_not_read_is_reported() {
    let name = cluster_name();
    let first = start(with_endpoint(&name).name("first"));
    let second = start(config(&name).name("second").initial_hosts([address(&first).as_str()]));
    let at = endpoint(&first);
    let own = first.group("chat").expect("a group");
    let _unread = second.group("chat").expect("a group");
    own.ready(2, LONG).wait().expect("both are in it");
    let member = || get(&at, "/members/second").json();
    assert_eq!(member()["stuck_groups"], json!([]));
    for _ in 0..8 {
        own.post(&vec![0; 1 << 20]).expect("the sender has room");
    }
    net_support::eventually("a report", || member()["stuck_groups"] == json!(["chat"]));
    assert_eq!((&member()["status"], &member()["why"]), (&json!("alive"), &Value::Null));
    assert_eq!(get(&at, "/members/first").json()["stuck_groups"], json!([]));
    assert_eq!(get(&at, "/members").json()["stuck_groups"], json!({"second": ["chat"]}));
    let groups = first.why("second").expect("it is a member").stuck_groups;
    assert_eq!(groups.iter().map(|name| &**name).collect::<Vec<_>>(), ["chat"]);
    drop(own);
    crash(first);
    crash(second);
}

#[test]
fn the_state_of_a_node_is_readable() {
    let cluster = start(with_endpoint(&cluster_name()));
    let at = endpoint(&cluster);
    let config = get(&at, "/config").json();
    assert_eq!(config["admin_address"], at.as_str());
    assert_eq!(get(&at, "/keys").json(), json!([]));
    assert_eq!(get(&at, "/stats").json()["members"], 1);
    assert_eq!(send(&at, "POST /voters", "", b"d=h:1").code(), "invalid_config");
    assert_eq!(send(&at, "POST /voters", "", b"d").code(), "bad_request");
    assert_eq!(send(&at, "POST /claims", "", b"one").code(), "bad_request");
    assert_eq!(send(&at, "POST /claims?remember=forever", "", b"one").json()["claimed"], true);
    let stats = get(&at, "/stats").json();
    assert_eq!(stats["claims_limit"], 100_000);
    assert_eq!(get(&at, "/quorum").json()["state"], "fallback");
    assert_eq!(
        get(&at, "/leader").json(),
        json!({"leader": null, "since": null, "is_leader": false, "lease": null})
    );
    assert_eq!((get(&at, "/healthz").status, get(&at, "/readyz").status), (200, 200));
    assert_eq!(
        (get(&at, "/readyz?members=2").status, get(&at, "/readyz?quorum=true").status),
        (503, 503)
    );
    let metrics = get(&at, "/metrics").body;
    let lines = [
        "# TYPE seafoam_datagrams_sent_total counter\n",
        "# TYPE seafoam_members gauge\nseafoam_members 1\n",
        " histogram\nseafoam_request_duration_seconds_bucket{le=\"0.001\"} 0\n",
        "_bucket{le=\"+Inf\"} 0\nseafoam_request_duration_seconds_sum 0\n",
    ];
    assert!(lines.iter().all(|line| metrics.contains(line)), "{metrics}");
    let document = get(&at, "/openapi.json").json();
    assert_eq!(document["paths"]["/members/{name}"]["get"]["parameters"][0]["name"], "name");
    let body = &document["paths"]["/broadcast"]["post"]["requestBody"]["content"];
    assert_eq!(body["application/octet-stream"]["schema"]["format"], "binary");
    crash(cluster);
}

#[test]
fn invalid_requests_get_a_helpful_error() {
    let cluster = start(with_endpoint(&cluster_name()));
    let at = endpoint(&cluster);
    let cases = [
        ("GET /member", 404, "GET /openapi.json"),
        ("GET /members/nobody", 404, "nobody"),
        ("POST /members", 405, "GET"),
        ("GET /members?state=dead", 400, "status, datacenter, tag"),
        ("GET /members?status=lost", 400, "alive"),
        ("GET /events?kinds=x", 400, "broadcast"),
        ("POST /leave?timeout=soon", 400, "seconds"),
        ("PUT /tags", 400, "object"),
        ("GET /members/%FF", 404, "openapi"),
    ];
    for (line, status, part) in cases {
        let answer = send(&at, line, "", b"");
        assert_eq!(answer.status, status, "{line}");
        let message = answer.json()["error"]["message"].as_str().expect("a message").to_owned();
        assert!(message.contains(part), "{line}: {message}");
    }
    for length in [70_000, 20 << 20] {
        let long = send(&at, "POST /broadcast", "", &vec![b'x'; length]);
        assert_eq!((long.status, long.code().as_str()), (413, "payload_too_large"));
    }
    assert!(send(&at, "DELETE /tags", "", b"").head.contains("allow: GET, PUT, PATCH, HEAD\r\n"));
    assert_eq!(send(&at, "GET /tags", "Host: localhost\r\nHost: localhost\r\n", b"").status, 400);
    assert_eq!(exchange(&at, b"GET /tags HTTP/1.1\r\nConnection: close\r\n\r\n").status, 400);
    crash(cluster);
}

#[test]
fn requests_from_other_origins_are_rejected() {
    let cluster = start(with_endpoint(&cluster_name()));
    let at = endpoint(&cluster);
    for headers in ["Host: example.com\r\n", "Origin: http://example.com\r\n", "Origin: null\r\n"] {
        let answer = send(&at, "POST /leave", headers, b"");
        assert_eq!((answer.status, answer.code().as_str()), (403, "forbidden"), "{headers}");
    }
    assert_eq!(get(&at, "/?member=first&status=dead").status, 200, "a filter of the page");
    let script = send(&at, "GET /page/app.js", "Origin: http://proxy.example\r\n", b"");
    assert_eq!(script.status, 200);
    let own = format!("Origin: http://{at}\r\n");
    assert_eq!(send(&at, "POST /broadcast", &own, b"x").status, 200);
    assert!(
        get(&at, "/").head.to_lowercase().contains("content-security-policy: default-src 'none'")
    );
    crash(cluster);
}

#[cfg(unix)]
#[test]
fn beyond_loopback_a_token_is_required() {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    let folder = net_support::temp_dir();
    let file = folder.join(format!("{}.token", cluster_name()));
    std::fs::write(&file, "\u{feff}0123456789abcdef0123\r\n").expect("a file");
    let everywhere = || config(&cluster_name()).admin_address("0.0.0.0:0");
    let refused = |config: Config| Cluster::start(config).wait().expect_err("it is refused");
    let error = refused(everywhere());
    assert!(error.message().contains("admin_token_file"), "{error}");
    std::fs::set_permissions(&file, PermissionsExt::from_mode(0o644)).expect("a mode");
    let path = file.to_str().expect("a path");
    assert!(refused(everywhere().admin_token_file(path)).message().contains("0644"));
    std::fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).expect("a mode");

    let cluster = start(everywhere().admin_token_file(path));
    let at = endpoint(&cluster).replace("0.0.0.0", "127.0.0.1");
    assert_eq!(get(&at, "/members").status, 401);
    assert_eq!(get(&at, "/healthz").status, 200);
    let token = "Authorization: Bearer 0123456789abcdef0123\r\n";
    assert_eq!(send(&at, "GET /members", token, b"").status, 200);
    assert_eq!(
        send(&at, "GET /members", "Authorization: Bearer 0123456789abcdef0124\r\n", b"").status,
        401
    );
    crash(cluster);

    let socket = folder.join(format!("{}.sock", cluster_name()));
    let address = format!("unix:{}", socket.display());
    for _ in 0..2 {
        let cluster = start(config(&cluster_name()).admin_address(address.as_str()));
        assert_eq!(socket.metadata().expect("a file").mode() & 0o777, 0o600);
        let taken = refused(config(&cluster_name()).admin_address(address.as_str()));
        assert_eq!(taken.code(), ErrorCode::AddressInUse);
        let mut stream = std::os::unix::net::UnixStream::connect(&socket).expect("it accepts");
        stream.write_all(b"GET /healthz HTTP/1.0\r\n\r\n").expect("it reads");
        let mut text = String::new();
        stream.read_to_string(&mut text).expect("an answer");
        assert!(text.ends_with("\r\n\r\nok\n"), "{text}");
        crash(cluster);
        assert!(!socket.exists());
    }
}

#[test]
fn clients_that_do_not_read_do_not_disturb_the_cluster() {
    let name = cluster_name();
    let cluster = start(with_endpoint(&name));
    let other = join(&name, &cluster);
    ready(&[&cluster, &other], 2);
    let at = endpoint(&cluster);
    let mut open = Vec::new();
    let mut refused = 0;
    for _ in 0..1000 {
        let Ok(mut stream) = TcpStream::connect(&at) else { continue };
        let _ = stream.write_all(format!("GET /events HTTP/1.1\r\nHost: {at}\r\n\r\n").as_bytes());
        open.push(stream);
    }
    for stream in &mut open {
        stream.set_read_timeout(Some(Duration::from_secs(5))).expect("a timeout");
        let mut start = [0; 12];
        refused += u32::from(stream.read_exact(&mut start).is_ok() && start.ends_with(b"503"));
    }
    assert!(refused >= 900, "{refused}");
    let received = || cluster.stats().expect("it is open").broadcasts_received;
    while received() < 500 {
        let _ = other.broadcast(&[b'x'; 200]); // fails while the queue is full
    }
    assert_eq!(cluster.healthy_nodes().expect("it is open").len(), 2);
    drop(open);
    while get(&at, "/healthz").status != 200 {}
    crash(cluster);
    crash(other);
}

/// Sends pieces without end, and returns what the endpoint answers before it gives up reading.
fn flood(at: &str, head: &str, piece: &[u8]) -> String {
    let mut stream = connect(at);
    stream.set_write_timeout(Some(LONG)).expect("a timeout");
    let mut sent = stream.write_all(head.replace("AT", at).as_bytes());
    let mut pieces = 0;
    while sent.is_ok() {
        sent = stream.write_all(piece);
        pieces += 1;
        assert!(pieces < 100_000, "{head}: the endpoint reads without end");
    }
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer); // the connection can be reset
    String::from_utf8_lossy(&answer).into_owned()
}

#[test]
fn hostile_clients_do_not_disturb_the_cluster() {
    let name = cluster_name();
    let cluster = start(with_endpoint(&name));
    let other = join(&name, &cluster);
    ready(&[&cluster, &other], 2);
    let changes = |of: &Cluster| {
        let kinds = EventKinds::of(&[EventKind::Status]);
        of.events(EventOptions { kinds, ..EventOptions::default() }).expect("it is open")
    };
    let seen = [changes(&cluster), changes(&other)];
    let at = endpoint(&cluster);

    // Clients that send half a request, and then nothing.
    let slow: Vec<_> = (0..100)
        .map(|_| {
            let mut stream = connect(&at);
            stream.write_all(b"POST /broadcast HTTP/1.1\r\nHost: loc").expect("it reads");
            stream
        })
        .collect();
    // Requests that are none.
    let long = format!("GET /members HTTP/1.1\r\nHost: {}\r\n\r\n", "x".repeat(1 << 20));
    let requests: [&[u8]; 6] = [
        b"\r\n\r\n\r\n",
        b"\0\x01\x02\xff\xfe\r\n\r\n",
        b"GET / HTTP/9.9\r\n\r\n",
        b"GET /members HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1\r\n\r\n",
        b"POST /leave HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
        long.as_bytes(),
    ];
    for request in requests {
        let mut stream = connect(&at);
        let _ = stream.write_all(request); // the endpoint can close the connection before the end
        let _ = stream.shutdown(std::net::Shutdown::Write);
        let mut answer = Vec::new();
        let _ = stream.read_to_end(&mut answer);
        let answer = String::from_utf8_lossy(&answer);
        assert!(!answer.contains(" 200 "), "{answer}");
    }
    // Bodies and heads without an end. What arrives in time as an answer is a refusal.
    let chunk = [b"2000\r\n".as_slice(), &[b'x'; 0x2000], b"\r\n"].concat();
    let head = "POST /broadcast HTTP/1.1\r\nHost: AT\r\n";
    let chunked = format!("{head}Transfer-Encoding: chunked\r\n\r\n");
    for (begin, piece) in [(&*chunked, chunk), (head, b"x-more: and more\r\n".repeat(100))] {
        let answer = flood(&at, begin, &piece);
        assert!(answer.is_empty() || answer.starts_with("HTTP/1.1 4"), "{answer}");
    }

    // The engine answers, and nobody was suspected meanwhile.
    assert!(send(&at, &format!("POST /members/{}/ping", address(&other)), "", b"").status == 200);
    assert_eq!(
        get(&at, "/members?status=alive").json()["members"].as_array().map(Vec::len),
        Some(2)
    );
    for events in seen {
        assert_eq!(events.try_next().expect("it is open"), None);
    }
    drop(slow);
    crash(cluster);
    crash(other);
}

#[test]
fn the_leader_is_known_with_its_start() {
    let port = net_support::free_ports(1)[0];
    let voter = format!("127.0.0.1:{port}");
    let before = seafoam::now_millis();
    let config = with_endpoint(&cluster_name()).listen_port(port).lighthouses([voter.as_str()]);
    let cluster = start(config);
    let at = endpoint(&cluster);
    net_support::eventually("it leads", || get(&at, "/leader").json()["is_leader"] == true);
    let leader = get(&at, "/leader").json();
    let since = leader["since"].as_u64().expect("a time");
    assert!((before..=seafoam::now_millis()).contains(&since), "{leader}");
    crash(cluster);
}

#[test]
fn fields_have_the_names_of_the_api() {
    let name = cluster_name();
    let first = start(with_endpoint(&name).keys(seafoam::generate_key().expect("a key")));
    let at = endpoint(&first);
    let check = |value: &Value, fields: &[(&str, &str)], more: &[&str]| {
        let has = value.as_object().expect("an object").keys().map(String::as_str);
        let mut wanted: Vec<_> =
            fields.iter().map(|(name, _)| *name).chain(more.iter().copied()).collect();
        wanted.sort_unstable();
        assert_eq!(has.collect::<Vec<_>>(), wanted);
    };
    let header = format!("Authorization: Bearer {}\r\n", first.endpoint_token().expect("a token"));
    let read = |path| send(&at, &format!("GET {path}"), &header, b"").json();
    check(&read("/members")["members"][0], seafoam::NODE_FIELDS, &["about"]);
    check(&read("/quorum"), seafoam::VALIDITY_FIELDS, &["is_valid"]);
    check(&read("/keys")[0], seafoam::KEY_INFO_FIELDS, &[]);
    check(&read("/keys/report")[0], seafoam::MEMBER_KEYS_FIELDS, &[]);
    crash(first);

    let first = start(with_endpoint(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let gone = address(&second);
    crash(second);
    let path = format!("/members/{gone}");
    let at = endpoint(&first);
    net_support::eventually("an explanation", || !get(&at, &path).json()["why"].is_null());
    check(&get(&at, &path).json()["why"], seafoam::WHY_FIELDS, &[]);
    crash(first);
}

/// The dashboard and the alerts in `examples/deploy` use only metrics that exist.
#[test]
fn dashboards_and_alerts_use_existing_metrics() {
    let name = cluster_name();
    let port = net_support::free_ports(1)[0];
    let voter = format!("127.0.0.1:{port}");
    let cluster = start(with_endpoint(&name).listen_port(port).lighthouses([voter.as_str()]));
    let metrics = get(&endpoint(&cluster), "/metrics").body;
    crash(cluster);
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/deploy/");
    for file in ["grafana.json", "alerts.yaml"] {
        let text = std::fs::read_to_string(format!("{folder}{file}")).expect("the file");
        let parts = text.split(|letter: char| letter != '_' && !letter.is_ascii_alphanumeric());
        let used: Vec<_> = parts.filter(|part| part.starts_with("seafoam_")).collect();
        assert!(used.len() > 5, "{file}");
        for metric in used {
            let family = metric.trim_end_matches("_bucket");
            assert!(metrics.contains(&format!("# TYPE {family} ")), "{file}: {metric}");
        }
    }
}

/// Compares the table in `docs/reference/operations.md` with the endpoint. `BLESS=1` rewrites it.
#[test]
fn the_documentation_lists_every_request() {
    let cluster = start(with_endpoint(&cluster_name()));
    let document = get(&endpoint(&cluster), "/openapi.json").json();
    crash(cluster);
    let mut table = "| request | meaning |\n| --- | --- |\n".to_owned();
    for (path, operations) in document["paths"].as_object().expect("paths") {
        for (method, operation) in operations.as_object().expect("operations") {
            let parameters = operation["parameters"].as_array().expect("a list").iter();
            let in_query = parameters.filter(|one| one["in"] == "query");
            let names: Vec<_> = in_query.filter_map(|one| one["name"].as_str()).collect();
            let query = if names.is_empty() { "" } else { "?" }.to_owned() + &names.join("&");
            let summary = operation["summary"].as_str().expect("a summary");
            let row = format!("| `{} {path}{query}` | {summary} |\n", method.to_uppercase());
            table.push_str(&row);
        }
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/operations.md");
    let page = std::fs::read_to_string(path).expect("the page");
    let (before, rest) = page.split_once("<!-- requests -->\n").expect("a table");
    let (written, after) = rest.split_once("<!-- end of requests -->").expect("its end");
    if std::env::var_os("BLESS").is_some() {
        let page = format!("{before}<!-- requests -->\n{table}<!-- end of requests -->{after}");
        std::fs::write(path, page).expect("the page is written");
        return;
    }
    assert_eq!(written, table, "run `make bless`");
}

#[test]
fn concurrent_scrapes_of_a_slow_store_all_have_the_locks() {
    let config = config(&cluster_name()).listen_ip("127.0.0.1").admin_address("127.0.0.1:0");
    let config = config.leader_lease_millis(5000_u32);
    let prepared = Cluster::prepare(config).with_store(Memory::with(Quirk::Slow));
    let cluster = prepared.start().wait().unwrap();
    let _lock = cluster.try_lock("import", LockOptions::default().timeout(LONG)).wait().unwrap();
    let at = endpoint(&cluster);
    let has_lock = || get(&at, "/metrics").body.contains("\nseafoam_locks_held 1\n");
    // On a busy machine, the node can lose the lead for a moment. It then lists nothing.
    net_support::eventually("all scrapes have the lock", || {
        std::thread::scope(|scope| {
            let scrapes: Vec<_> = (0..12).map(|_| scope.spawn(has_lock)).collect();
            scrapes.into_iter().all(|scrape| scrape.join().unwrap())
        })
    });
}

const ADMIN_TOKEN: &str = "the-token-of-administrators";

/// Writes a private file, and returns its path.
fn token_file(token: &str) -> String {
    let path = net_support::temp_dir().join(cluster_name());
    seafoam_os::disk::create_file(&path).unwrap().write_all(token.as_bytes()).unwrap();
    path.to_str().unwrap().to_owned()
}

fn bearer(token: &str) -> String {
    format!("Authorization: Bearer {token}\r\n")
}

#[test]
fn each_action_leaves_one_line_without_secrets() {
    let (key, file) = (seafoam::generate_key().unwrap(), token_file(ADMIN_TOKEN));
    let config = with_endpoint(&cluster_name()).keys(seafoam::generate_key().unwrap());
    let prepared = Cluster::prepare(config.admin_token_file(file.as_str()));
    let (sender, lines) = std::sync::mpsc::channel();
    prepared.set_logger(Some(Box::new(move |line| drop(sender.send(line.text.clone()))))).unwrap();
    let cluster = prepared.start().wait().unwrap();
    std::fs::remove_file(file).unwrap();
    let (at, token) = (endpoint(&cluster), bearer(ADMIN_TOKEN));
    for _ in 0..3 {
        assert_eq!(send(&at, "POST /leave", &bearer("a-guessed-token"), b"").status, 401);
    }
    assert_eq!(send(&at, "GET /members", &token, b"").status, 200);
    let id = send(&at, "POST /keys", &token, key.as_bytes()).json()["id"].to_string();
    send(&at, &format!("DELETE /keys/{}?force=true", "ab".repeat(32)), &token, b"");
    send(&at, "POST /groups/a%0Ab/publish?subject=news", &token, b"a payload");
    crash(cluster);
    drop(prepared);
    let without_port = |line: String| {
        let (before, after) = line.strip_prefix("admin: ")?.split_once(" from 127.0.0.1:")?;
        Some(format!("{before}: {}", after.split_once(": ")?.1))
    };
    let who = "by a holder of the admin token";
    assert_eq!(
        lines.iter().filter_map(without_port).collect::<Vec<_>>(),
        [
            "rejected POST /leave: 401 Unauthorized (0 more since the last such line)".to_owned(),
            format!("POST /keys id={id} {who}: 200 OK"),
            format!(r#"DELETE /keys/{{id}} force="true" {who}: 400 bad_key"#),
            format!(
                r#"POST /groups/{{name}}/publish name="a\nb" subject="news" {who}: 404 unknown_node"#
            ),
        ]
    );
}

#[test]
fn the_token_for_metrics_opens_nothing_else() {
    const TOKEN: &str = "the-token-of-a-scraper";
    let (admin, metrics) = (token_file(ADMIN_TOKEN), token_file(TOKEN));
    let base = || with_endpoint(&cluster_name()).name("north").metrics_token_file(metrics.as_str());
    let exposed = base().admin_address("0.0.0.0:0");
    let sealed = base().keys(seafoam::generate_key().unwrap());
    for (config, anonymous) in [
        (base().admin_token_file(admin.as_str()), 401),
        (exposed, 401),
        (sealed, 401),
        (base(), 200),
    ] {
        let cluster = start(config);
        let at = endpoint(&cluster).replace("0.0.0.0", "127.0.0.1");
        assert!(send(&at, "GET /metrics", &bearer(TOKEN), b"").body.contains(r#"name="north""#));
        assert_eq!(get(&at, "/members").status, anonymous);
        let open = ["/", "/healthz", "/readyz", "/openapi.json", "/page/{file}", "/metrics"];
        let description = get(&at, "/openapi.json").json();
        let mut rejected = 0;
        for (path, methods) in description["paths"].as_object().unwrap() {
            for method in methods.as_object().unwrap().keys().filter(|_| !open.contains(&&**path)) {
                let line = format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], ""));
                assert_eq!(send(&at, &line, &bearer(TOKEN), b"").status, 403, "{line}");
                rejected += 1;
            }
        }
        assert!(rejected >= 40);
        crash(cluster);
    }
    let error = Cluster::start(base().admin_token_file(metrics.as_str())).wait().unwrap_err();
    assert!(error.message().contains("have the same token"), "{error}");
    [admin, metrics].iter().for_each(|file| std::fs::remove_file(file).unwrap());
}

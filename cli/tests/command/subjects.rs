//! The commands about subjects and presence, beside applications that use them.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};

use seafoam::{Cluster, GroupEvent};

use crate::groups::{LONG, run, start};

/// A command that runs until it is dropped.
struct Running {
    child: Child,
    /// The lines of both of its outputs.
    lines: Receiver<String>,
}

impl Running {
    /// Starts a command with the configuration of a running node.
    fn beside(node: &Cluster, words: &[&str]) -> Self {
        let keys = ["name", "cluster_name", "multicast_enabled", "admin_address"];
        let variable =
            |key: &str| (format!("SEAFOAM_{}", key.to_uppercase()), node.get(key).expect(key));
        let mut child = Command::new(env!("CARGO_BIN_EXE_seafoam"))
            .args(words)
            .envs(keys.map(variable))
            .env("SEAFOAM_LISTEN_PORT", node.local_node().expect("it is open").port.to_string())
            .env("SEAFOAM_TAGS", "role=db")
            .env("SEAFOAM_ARBITER", "none")
            .env("SEAFOAM_LOG_LEVEL", "off")
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        let (sender, lines) = channel();
        forward(child.stdout.take().expect("a pipe"), sender.clone());
        forward(child.stderr.take().expect("a pipe"), sender);
        Self { child, lines }
    }

    #[track_caller]
    fn prints(&self, part: &str) {
        let line = self.lines.recv_timeout(LONG).expect(part);
        assert!(line.contains(part), "{line:?} lacks {part:?}");
    }

    fn exit_code(mut self) -> Option<i32> {
        let end = self.lines.recv_timeout(LONG);
        assert_eq!(end, Err(std::sync::mpsc::RecvTimeoutError::Disconnected));
        self.child.wait().expect("it has started").code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait()); // it may have exited
    }
}

fn forward(pipe: impl Read + Send + 'static, to: Sender<String>) {
    let mut lines = BufReader::new(pipe).lines().map_while(Result::ok);
    std::thread::spawn(move || lines.try_for_each(|line| to.send(line)));
}

#[track_caller]
fn fails(node: &Cluster, words: &[&str], code: i32, part: &str) {
    let (exit, text) = run(node, words);
    assert!(exit == Some(code) && text.contains(part), "{exit:?} {text}");
}

#[test]
fn subscribe_prints_what_is_published_to_its_subjects() {
    let node = start("publisher", &[]);
    let group = node.group("chat").expect("it joins");
    let plain = Running::beside(&node, &["subscribe", "chat", "room.*", "a+b&c", "--count=2"]);
    plain.prints("subscribed to room.*, a+b&c");
    let json = Running::beside(&node, &["subscribe", "chat", "room.>", "--json"]);
    json.prints("subscribed");
    assert_eq!(run(&node, &["publish", "chat", "--subject=hall", "unread"]).0, Some(0));
    assert_eq!(run(&node, &["publish", "chat", "--subject=a+b&c", "h\x1bi"]).0, Some(0));
    plain.prints("a+b&c  publisher: h\\u{1b}i");
    // The commands take neither requests nor keys from the applications.
    fails(&node, &["request", "chat", "room.1", "?"], 4, "room.1");
    for key in 0..32 {
        assert_eq!(&*group.owner(&[key]).expect("it is open").expect("an owner").name, "publisher");
    }
    group.post_subject("room.1", &[0xff]).expect("it is open");
    plain.prints("room.1  publisher: /w== (base64)");
    json.prints(r#""bytes":"/w==""#);
    assert_eq!(plain.exit_code(), Some(0));

    fails(&node, &["publish", "chat", "--subject=room.*", "x"], 2, "room.*");
    fails(&node, &["publish", "chat", "--subject=", "x"], 2, "subject");
    let invalid = Running::beside(&node, &["subscribe", "typo", "room..1"]);
    invalid.prints("has no other members");
    invalid.prints("room..1");
    assert_eq!(invalid.exit_code(), Some(2));
}

#[test]
fn request_prints_the_response_of_a_subscriber() {
    let client = start("client", &[]);
    let server = start("server", &[client.local_node().expect("it is open").address.to_string()]);
    let [_own, group] = [&client, &server].map(|node| node.group("shop").expect("it joins"));
    group.ready(2, LONG).wait().expect("both are in it");
    group.subscribe("price.*").wait().expect("it is valid");
    fails(&client, &["request", "shop", "stock.tea", "?"], 4, "stock.tea");
    std::thread::scope(|scope| {
        let command = scope.spawn(|| run(&client, &["request", "shop", "price.tea", "?"]));
        loop {
            let event = group.events().next_timeout(LONG).expect("it is open").expect("in time");
            if let GroupEvent::SubjectRequest { id, subject, bytes, .. } = &*event {
                break group.reply(*id, &[subject.as_bytes(), bytes].concat()).expect("it waits");
            }
        }
        assert_eq!(command.join().expect("no panic"), (Some(0), "price.tea?\n".to_owned()));
    });
    fails(&client, &["request", "shop", "price.tea", "?", "--timeout=0.05"], 1, "in time");
}

#[test]
fn presence_lists_and_watches_what_is_announced() {
    let node = start("web", &[]);
    let group = node.group("rooms").expect("it joins");
    fails(&node, &["presence", "rooms"], 1, "no presence entry matches");
    group.announce("room.1", "ann", b"here").wait().expect("it is valid");
    group.announce("hall", "eve", b"").wait().expect("it is valid");
    let table = "SUBJECT  KEY  MEMBER  VALUE\nroom.1   ann  web     here\n";
    assert_eq!(run(&node, &["presence", "rooms", "room.*"]), (Some(0), table.to_owned()));
    fails(&node, &["presence", "rooms", "--limit=1", "--watch"], 2, "2 entries match");
    fails(&node, &["presence", "rooms", "--limit=100001"], 2, "0 to 100000");

    let watch = Running::beside(&node, &["presence", "rooms", "room.*", "--watch"]);
    watch.prints("joined   room.1  ann on web: here");
    group.announce("room.1", "ann", b"away").wait().expect("it is valid");
    watch.prints("changed  room.1  ann on web: away");
    let guest = Running::beside(&node, &["announce", "rooms", "room.2", "bob", "busy"]);
    guest.prints("announced bob under room.2");
    let entries = group.presence("room.2").wait().expect("it is open");
    assert_eq!((&*entries[0].value, entries[0].node.tags.get("role")), (&b"busy"[..], None));
    watch.prints("joined   room.2  bob on announce-");
    #[cfg(unix)]
    {
        use rustix::process::{Pid, Signal, kill_process};
        kill_process(Pid::from_child(&guest.child), Signal::TERM).expect("it runs");
        assert_eq!(guest.exit_code(), Some(0));
        watch.prints("left     room.2  bob on announce-");
    }
}

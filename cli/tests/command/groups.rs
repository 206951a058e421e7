//! The commands about groups, with programs that belong to one.

use std::process::Command;
use std::time::Duration;

use seafoam::{Cluster, Config, GroupEvent};

pub const LONG: Duration = Duration::from_secs(60);

pub fn start(name: &str, seeds: &[String]) -> Cluster {
    let config = Config::new().without_env().cluster_name("groups").name(name);
    let config = config.arbiter("none"); // the tests may run inside a container
    let config = config.listen_port(0_u16).multicast_enabled(false).initial_hosts(seeds.to_vec());
    Cluster::start(config.admin_address("127.0.0.1:0")).wait().expect("it starts")
}

/// Runs the program against a node, and returns its exit code and what it prints.
pub fn run(node: &Cluster, words: &[&str]) -> (Option<i32>, String) {
    let endpoint = node.get("admin_address").expect("it is open");
    let done = Command::new(env!("CARGO_BIN_EXE_seafoam"))
        .args(words)
        .env("SEAFOAM_ADMIN_ADDRESS", endpoint)
        .output()
        .expect("it runs");
    let text = [done.stdout, done.stderr].concat();
    (done.status.code(), String::from_utf8_lossy(&text).into_owned())
}

#[test]
fn a_shell_lists_groups_and_asks_them() {
    let north = start("north", &[]);
    let south = start("south", &[north.local_node().expect("it is open").address.to_string()]);
    assert_eq!(run(&north, &["groups"]), (Some(1), "no member has joined a group\n".to_owned()));
    let (own, other) = (north.group("chat").expect("it joins"), south.group("chat"));
    let other = other.expect("it joins");
    own.ready(2, LONG).wait().expect("both are in it");
    let table = "GROUP  SIZE  MEMBERS\nchat   2     north, south\n";
    assert_eq!(run(&north, &["groups"]), (Some(0), table.to_owned()));
    let (code, names) = run(&north, &["members", "--group", "chat", "--only", "name"]);
    assert_eq!((code, &*names), (Some(0), "north\nsouth\n"));
    assert_eq!(run(&north, &["members", "--group", "other"]).0, Some(1));
    let note = "note: the member north has sent it, and does not receive it itself\n";
    assert_eq!(run(&north, &["broadcast", "hello"]), (Some(0), note.to_owned()));
    let receipt = format!("1 of 1 members have confirmed it\n{note}");
    assert_eq!(run(&north, &["publish", "chat", "hello"]), (Some(0), receipt));

    let program = std::thread::spawn(move || {
        let mut answered = 0;
        while answered < 2 {
            let event = other.events().next_timeout(LONG).expect("it is open").expect("in time");
            let GroupEvent::Request { id, bytes, .. } = &*event else { continue };
            let done = match &**bytes {
                b"load?" => other.reply(*id, b"7 clients"),
                _ => other.refuse(*id, "no such question"),
            };
            done.expect("the other node waits");
            answered += 1;
        }
        other
    });
    let answer = format!("MEMBER  ANSWER\nsouth   7 clients\n{note}");
    assert_eq!(run(&north, &["ask", "chat", "load?"]), (Some(0), answer));
    let (code, refusal) = run(&north, &["ask", "chat", "what?"]);
    assert!(code == Some(1) && refusal.contains("no such question"), "{refusal}");
    let other = program.join().expect("no panic");
    let (code, error) = run(&north, &["ask", "none", "load?"]);
    assert!(code == Some(1) && error.contains("not in the group"), "{code:?} {error}");
    drop((own, other));
    south.close().wait().expect("it closes");
    north.close().wait().expect("it closes");
}

#[test]
fn work_lists_the_workers_and_fails_while_keys_have_none() {
    let east = start("east", &[]);
    assert_eq!(run(&east, &["work"]), (Some(1), "no member reports shared keys or jobs\n".into()));
    let group = east.group("feeds").expect("it joins");
    group.share(["a", "b"], 1).expect("valid keys");
    let next_work = || loop {
        let event = group.events().next_timeout(LONG).expect("it is open").expect("in time");
        if let GroupEvent::Work { id, .. } = &*event {
            break *id;
        }
    };
    let id = next_work();
    let (code, table) = run(&east, &["work", "feeds"]);
    let start = "feeds: 2 shared keys; east has 2\nKEY  WORKER  SINCE\na    east    ";
    assert!(code == Some(0) && table.starts_with(start), "{table}");
    group.refuse(id, "no database").expect("it is open");
    let (code, json) = run(&east, &["work", "--json"]);
    assert!(code == Some(1) && json.contains("east pauses after a failure"), "{json}");
    assert_eq!(run(&east, &["work", "no name"]).0, Some(2));
    drop(group);
    east.close().wait().expect("it closes");
}

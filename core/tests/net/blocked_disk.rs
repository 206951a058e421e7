//! A disk that does not respond, simulated by named pipes.
#![cfg(unix)]

use std::io::Read;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::net_support::{address, cluster_name, config, crash, free_ports, join, ready, start};
use crate::state::Folder;
use seafoam::Cluster;
#[cfg(target_os = "linux")]
use seafoam::limits::LAST_WRITE;

/// Creates a named pipe in place of a file. Writing blocks until another thread reads, and the
/// reverse, as on a disk that does not respond.
fn hang(folder: &Folder, name: &str) -> PathBuf {
    std::fs::create_dir_all(&folder.0).unwrap();
    let path = folder.0.join(name);
    let made = std::process::Command::new("mkfifo").arg(&path).status();
    assert!(made.unwrap().success());
    path
}

/// Closing waits for a write that is in progress, and releases the folder.
#[cfg(target_os = "linux")]
#[test]
fn the_folder_of_a_closed_lighthouse_is_released() {
    if crate::net_support::ran_in_own_process() {
        return;
    }
    crate::net_support::within(LAST_WRITE, close_while_its_term_is_written);
}

/// Returns the duration of closing. It may exceed `LAST_WRITE` only on a loaded machine.
#[cfg(target_os = "linux")]
fn close_while_its_term_is_written() -> Duration {
    use std::io::Write;

    let (name, folder, port) = (cluster_name(), Folder::new("free"), free_ports(1)[0]);
    let own = format!("127.0.0.1:{port}");
    let kept = || {
        let node = config(&name).listen_port(port).lighthouses([own.as_str()]);
        node.state_dir(folder.text())
    };
    let hangs = hang(&folder, "term.new");
    let mut full = std::fs::OpenOptions::new().read(true).write(true).open(&hangs).unwrap();
    full.write_all(&[0; 65_536]).unwrap(); // further writes block until another thread reads
    let open = || {
        let links = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
        links.filter(|link| std::fs::read_link(link.path()).is_ok_and(|to| to == hangs)).count()
    };
    let node = start(kept());
    crate::net_support::eventually("its term is being written", || open() == 2);
    let begin = Instant::now();
    let early = node.close().wait_for(Duration::from_millis(100));
    full.read_exact(&mut [0; 65_536]).unwrap();
    node.close().wait().unwrap();
    let took = begin.elapsed();
    drop(full);
    std::fs::remove_file(&hangs).unwrap();
    let again = Cluster::start(kept()).wait();
    assert!(took >= LAST_WRITE || early.is_none() && again.is_ok(), "{early:?}, {again:?}");
    again.into_iter().for_each(crash);
    took
}

#[test]
fn a_blocked_disk_does_not_prevent_closing() {
    let (name, folder) = (cluster_name(), Folder::new("closing"));
    let first = start(config(&name));
    let hangs = hang(&folder, "peers.new");
    let second =
        start(config(&name).state_dir(folder.text()).initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    let closed = second.close().wait_for(Duration::from_secs(10));
    assert_eq!(closed, Some(Ok(())));
    drop(std::fs::File::open(hangs).unwrap()); // unblocks the write
    crash(first);
}

#[test]
fn writes_do_not_accumulate_while_a_disk_is_blocked() {
    let (name, folder) = (cluster_name(), Folder::new("pile"));
    let port = free_ports(1)[0];
    let hangs = hang(&folder, "term.new");
    let own = format!("127.0.0.1:{port}");
    let node = config(&name).listen_port(port).lighthouses([own.as_str()]);
    let node = start(node.state_dir(folder.text()));
    // The first file is written 3 s after the start, and requested again every half second.
    std::thread::sleep(Duration::from_secs(7));
    let (begin, mut file) = (Instant::now(), std::fs::File::open(hangs).unwrap());
    let mut text = String::new();
    loop {
        file.read_to_string(&mut text).unwrap();
        if begin.elapsed() >= Duration::from_millis(400) {
            break;
        }
    }
    let count = text.matches("seafoam term").count() as u128;
    let most = 3 + begin.elapsed().as_millis() / 500; // in case this thread was paused
    assert!((1..=most).contains(&count), "{count} at once");
    crash(node);
}

#[test]
fn a_blocked_disk_at_start_does_not_affect_other_clusters() {
    let (name, folder) = (cluster_name(), Folder::new("starting"));
    let hangs = hang(&folder, "peers");
    let first = start(config(&name));
    let second = Cluster::start(config(&name).state_dir(folder.text()));
    assert!(second.wait_for(Duration::from_millis(200)).is_none(), "it waits for its disk");
    let third = join(&name, &first);
    ready(&[&first, &third], 2);
    std::fs::write(hangs, "").unwrap(); // unblocks the read
    crash(second.wait().unwrap());
    crash(third);
    crash(first);
}

//! Starts and closes clusters, and checks that no thread and no file descriptor remains. Each
//! test runs in a process of its own, because it counts those of the process.

use crate::net_support::{
    LONG, address, cluster_name, config, eventually, ran_in_own_process, start,
    threads_and_descriptors,
};

#[test]
fn two_hundred_clusters_leave_no_threads_or_descriptors() {
    if ran_in_own_process() {
        return;
    }
    let (before, _) = threads_and_descriptors();
    assert!(before.is_empty(), "{before:?}");
    one_engine_thread_serves_many();
    eventually("the first thread ended", || threads_and_descriptors().0.is_empty());
    // If a program uses Tokio's signals, its first runtime opens two descriptors that stay open.
    let (_, descriptors) = threads_and_descriptors();
    let name = cluster_name();
    for round in 0..200 {
        let cluster = start(config(&name).initial_hosts(["127.0.0.1:1"]));
        let handle = (round % 4 == 0).then(|| cluster.on_status(|_, _| ()).unwrap());
        let (threads, _) = threads_and_descriptors();
        let engines = threads.iter().filter(|name| name.trim() == "seafoam");
        assert!(engines.count() >= 1, "{threads:?}");
        match round % 3 {
            0 => cluster.close().wait().expect("it closes"),
            1 => drop(cluster),
            _ => std::thread::spawn(move || cluster.close().wait().expect("it closes"))
                .join()
                .expect("closing from another thread"),
        }
        drop(handle);
    }
    eventually("all threads ended and all descriptors are closed", || {
        let (threads, now) = threads_and_descriptors();
        threads.is_empty() && now <= descriptors
    });
}

#[test]
fn a_closed_cluster_that_the_program_keeps_has_no_descriptors() {
    if ran_in_own_process() {
        return;
    }
    one_engine_thread_serves_many();
    eventually("the first thread ended", || threads_and_descriptors().0.is_empty());
    let (_, descriptors) = threads_and_descriptors();
    let name = cluster_name();
    let first = start(config(&name).name("first"));
    let second = start(config(&name).initial_hosts([address(&first).as_str()]));
    let groups = [&first, &second].map(|cluster| cluster.group("news").unwrap());
    groups[1].ready(2, LONG).wait().unwrap();
    // It is too long for a datagram, so a connection is open when the clusters close.
    groups[1].send("first", &[0; 10_000]).wait().unwrap();
    for closing in [first.close(), second.close()] {
        closing.wait().unwrap();
    }
    eventually("all descriptors are closed", || threads_and_descriptors().1 <= descriptors);
}

fn one_engine_thread_serves_many() {
    let clusters: Vec<_> = (0..20).map(|_| start(config(&cluster_name()))).collect();
    // A new thread has the name of its parent until it sets its own.
    eventually("one engine thread serves all", || {
        let (threads, _) = threads_and_descriptors();
        threads.iter().filter(|name| name.trim() == "seafoam").count() == 1
    });
    for cluster in &clusters {
        assert_eq!(cluster.close().wait(), Ok(()));
    }
}

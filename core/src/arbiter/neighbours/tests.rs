use std::sync::Barrier;
use std::time::Instant;

use super::*;
use crate::Config;

/// The nodes of one test, whose cluster no other test uses.
struct Machine {
    settings: Settings,
}

impl Machine {
    fn new(test: &str) -> Self {
        let config = Config::new().cluster_name(format!("{test}-{}", std::process::id()));
        Self { settings: config.resolve().unwrap() }
    }

    fn join(&self, key_bytes: &[u8], store_id: u64) -> Result<Neighbours, String> {
        Neighbours::join(&self.settings, &keys(key_bytes), store_id)
    }

    fn join_concurrently(&self, store_ids: &[u64]) -> Vec<Result<Neighbours, String>> {
        let barrier = Barrier::new(store_ids.len());
        let join = |id| {
            barrier.wait();
            self.join(&[], id)
        };
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                store_ids.iter().map(|id| scope.spawn(move || join(*id))).collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }
}

fn keys(bytes: &[u8]) -> KeyList {
    let key = |first: &u8| Key::new(std::array::from_fn(|index| first + index as u8)).unwrap();
    KeyList(bytes.iter().map(key).collect())
}

/// Retries a call that needs dropped names. A child of another test has a copy of their sockets until its `exec`.
fn once_released<T>(call: impl Fn() -> Result<T, String>) -> T {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        match call() {
            Ok(result) => return result,
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
        std::thread::sleep(PAUSE);
    }
}

#[test]
fn another_store_is_rejected_until_the_last_node_of_the_first_has_gone() {
    let machine = Machine::new("stores");
    let (first, second) = (machine.join(&[], 1).unwrap(), machine.join(&[], 1).unwrap());
    drop(first);
    let error = machine.join(&[], 2).err().unwrap();
    assert!(error.starts_with(&format!("process {} ", std::process::id())), "{error}");
    assert!(error.contains("store_dir"), "{error}");
    drop(second);
    once_released(|| machine.join(&[], 2));
}

#[test]
fn nodes_that_start_together_succeed_only_with_the_same_store() {
    let machine = Machine::new("together");
    assert!(machine.join_concurrently(&[7; 16]).iter().all(Result::is_ok));
    for _ in 0..10 {
        assert!(machine.join_concurrently(&[1, 2]).iter().any(Result::is_err));
    }
}

#[test]
fn only_a_common_key_makes_nodes_share_a_store() {
    let machine = Machine::new("keys");
    let (first, second) = (machine.join(&[1, 2], 1).unwrap(), machine.join(&[3], 2).unwrap());
    assert!(machine.join(&[], 3).is_ok());
    assert!(machine.join(&[4, 2], 3).is_err());
    first.add_keys(&keys(&[4])).unwrap();
    assert!(machine.join(&[4], 3).is_err());
    assert!(second.add_keys(&keys(&[1])).is_err());
    assert!(second.check().is_err());
    drop(first);
    once_released(|| second.check());
}

#[test]
fn a_node_that_is_suspended_while_it_joins_is_no_obstacle() {
    let machine = Machine::new("suspended");
    let _slot = NamedSocket::listen(&Names::new(&machine.settings, 1).slot(SLOTS.start)).unwrap();
    assert!(machine.join(&[], 1).is_ok());
}

#[test]
fn a_process_of_a_release_without_a_store_is_rejected() {
    let machine = Machine::new("outdated");
    let name = Names::new(&machine.settings, 1).mark(OUTDATED_SLOTS.end - 1, Audience::Key(0));
    let outdated = NamedSocket::mark(&name).unwrap();
    assert!(machine.join(&[], 1).err().unwrap().contains("upgrade all processes to 0.7.0"));
    assert!(machine.join(&[1], 1).is_ok());
    drop(outdated);
    once_released(|| machine.join(&[], 1));
}

#[test]
fn a_node_that_gets_no_mark_of_its_user_fails() {
    let mut settings = Machine::new("marks").settings;
    settings.keys = keys(&[1]);
    let prefix = format!("{}/runs-{:016x}", Names::new(&settings, 0).prefix, 0);
    let occupy = |slot| NamedSocket::listen(&format!("{prefix}/{slot}")).unwrap();
    let mut others: Vec<_> = (0..SLOTS.len()).map(occupy).collect();
    assert!(users::UserMark::take(&settings).err().unwrap().contains("restart the node"));
    others.pop();
    assert!(once_released(|| users::UserMark::take(&settings)).is_some());
}

//! The calls on which the framework adapters for maps are built.

use std::time::Duration;

use seafoam::unstable::{MAP_VALUE_BYTES, MapLink};
use seafoam::{Cluster, ErrorCode, MapOptions, Pending};

use crate::net_support::{LONG, cluster_name, config, start};

const MAP_BYTES: usize = 1 << 18;
/// This node rejects a value of the first length, and the primary one of the second.
const OVERSIZED: [usize; 2] = [MAP_VALUE_BYTES + 1, MAP_BYTES];

fn open() -> (Cluster, MapLink) {
    let cluster = start(config(&cluster_name()));
    let options = MapOptions::default().max_bytes(MAP_BYTES as u64).timeout(LONG);
    let map = cluster.map_with("cache", options).unwrap();
    map.ready(LONG).wait().unwrap();
    (cluster, MapLink::open(&map).unwrap())
}

fn value(link: &MapLink, key: &str) -> Option<Vec<u8>> {
    link.get_all(vec![key.into()]).wait().unwrap().remove(0)
}

fn code<T>(call: Pending<T>) -> Option<ErrorCode> {
    call.wait().err().map(|error| error.code())
}

#[test]
fn calls_for_many_keys_keep_their_order_across_slices() {
    let (_cluster, link) = open();
    let keys: Vec<_> = (0..600).map(|number| format!("{}/{number}", number % 2)).collect();
    let entries: Vec<_> = keys[1..].iter().map(|key| (&**key, key.as_bytes())).collect();
    link.set_all(&entries, None).wait().unwrap();
    let stored = entries.iter().map(|(_, value)| Some(value.to_vec()));
    let expected: Vec<_> = std::iter::once(None).chain(stored).collect();
    assert_eq!(link.get_all(keys.clone()).wait().unwrap(), expected);
    assert_eq!(link.scan("0/").wait().unwrap().len(), 299);
    assert_eq!(link.clear("0/").wait(), Ok(299));
    assert_eq!(link.delete_all(keys).wait().unwrap(), [false, true].repeat(300));
    assert_eq!(link.get_all(Vec::new()).wait(), Ok(Vec::new()));
    assert_eq!(link.set_all(&[], None).wait(), Ok(()));
}

#[test]
fn an_oversized_value_removes_the_old_one_and_the_others_are_written() {
    let (_cluster, link) = open();
    for length in OVERSIZED {
        link.set_all(&[("a", b"old"), ("z", b"old")], None).wait().unwrap();
        let long = vec![0; length];
        let entries = [("a", &*long), ("b", b""), ("c", b""), ("z", b"new")];
        let error = link.set_all(&entries, None).wait().unwrap_err();
        assert_eq!(error.code(), ErrorCode::PayloadTooLarge);
        assert!(error.message().ends_with("; the key has no value now"), "{error}");
        assert_eq!([value(&link, "a"), value(&link, "z")], [None, Some(b"new".to_vec())]);
    }
}

// Safety test: never retried.
#[test]
fn an_oversized_value_does_not_remove_a_later_write() {
    let (_cluster, link) = open();
    for length in OVERSIZED {
        let long = vec![0; length];
        let mut writes =
            link.set_each(&[("a", &long, None), ("a", b"a", None), ("b", &long, None)]);
        writes.push(link.set_all(&[("b", b"b")], None));
        let codes: Vec<_> = writes.into_iter().map(code).collect();
        assert_eq!(codes, [Some(ErrorCode::PayloadTooLarge), None].repeat(2));
        assert_eq!(
            [value(&link, "a"), value(&link, "b")],
            [b"a", b"b"].map(|it| Some(it.to_vec()))
        );
    }
}

#[test]
fn a_map_accepts_each_fitted_ttl() {
    let (_cluster, link) = open();
    for seconds in [0.0, f64::INFINITY] {
        let ttl = Duration::from_secs_f64(MapLink::fitted_ttl(seconds, Duration::from_secs(1)));
        assert_eq!(link.set_all(&[("a", b"")], Some(ttl)).wait(), Ok(()));
    }
}

#[test]
fn a_rejected_key_and_a_closed_cluster_fail_the_call() {
    let (cluster, link) = open();
    assert_eq!(link.load(true).wait(), Ok(None));
    assert_eq!(code(link.get_all(vec!["a".into(), String::new()])), Some(ErrorCode::InvalidConfig));
    cluster.close().wait().unwrap();
    let codes = [
        code(link.get_all(vec!["a".into(); 600])),
        code(link.set_all(&[("a", b"")], None)),
        code(link.clear("")),
        code(link.load(false)),
    ];
    assert_eq!(codes, [Some(ErrorCode::Closed); 4]);
}

//! Defaults that depend on other settings.

use seafoam_proto::{Config, Result, Settings};

/// Resolves settings that are written as `key=value`, with spaces between them.
fn resolve(pairs: &str) -> Result<Settings> {
    let mut config = Config::new().without_env();
    for (key, value) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
        config.set(key, value)?;
    }
    config.resolve()
}

#[test]
fn defaults_follow_other_settings_and_explicit_settings_win() {
    for (pairs, key, value) in [
        ("name=a", "wait_for_name", "false"),
        ("", "forget_dead_after_seconds", "0"),
        ("initial_hosts=a", "forget_dead_after_seconds", "86400"),
        ("initial_hosts=a forget_dead_after_seconds=0", "forget_dead_after_seconds", "0"),
        (
            "cluster_name=a initial_hosts=a arbiter=kubernetes keys_file=k",
            "forget_dead_after_seconds",
            "600",
        ),
        ("arbiter=none", "arbiter", ""),
        ("arbiter=none", "listen_ip", "127.0.0.1"),
    ] {
        assert_eq!(resolve(pairs).unwrap().get(key).unwrap(), value, "{key} with {pairs}");
    }
}

#[test]
fn an_unsafe_setup_is_rejected_with_its_fix() {
    for (pairs, advice, fix) in [
        ("arbiter=", "or to none", "arbiter=none"),
        ("listen_ip=0.0.0.0 insecure=1", "SEAFOAM_CLUSTER_NAME", "cluster_name=seafoam"),
    ] {
        let error = resolve(pairs).unwrap_err();
        assert!(error.message().contains(advice), "{error}");
        assert_eq!(resolve(&format!("{pairs} {fix}")).unwrap().cluster_name, "seafoam");
    }
    assert!(resolve("arbiter=None").is_err(), "templates write this for a missing value");
}

//! Defaults that depend on other settings, and the setting `defaults`.

use seafoam_proto::{CONFIG_KEYS, Config, Result, Settings};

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
        ("", "admin_requires_key", "false"),
        ("keys_file=k", "admin_requires_key", "true"),
        ("keys_file=k admin_requires_key=no", "admin_requires_key", "false"),
        ("name=a", "wait_for_name", "false"),
        ("", "forget_dead_after_seconds", "0"),
        ("initial_hosts=a", "forget_dead_after_seconds", "86400"),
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

#[test]
fn the_setting_defaults_is_accepted_and_selects_nothing() {
    let others = |pairs: &str| {
        let settings = resolve(&format!("name=a keys_file=k initial_hosts=b {pairs}")).unwrap();
        let keys = CONFIG_KEYS.iter().filter(|key| key.name != "defaults");
        keys.map(|key| settings.get(key.name).unwrap()).collect::<Vec<_>>()
    };
    for version in ["0.2", "0.3", "0.4", "0.5", "0.6", "0.7"] {
        assert_eq!(others(&format!("defaults={version}")), others(""), "{version}");
        assert!(resolve(&format!("defaults={version} arbiter=")).is_err(), "{version}");
    }
    assert!(resolve("defaults=safe").is_err());
}

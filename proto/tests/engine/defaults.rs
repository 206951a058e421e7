//! The setting `defaults`.

use seafoam_proto::unstable::objections;
use seafoam_proto::{AllSettings, Config, Result};

/// Resolves settings that are written as `key=value`, with spaces between them.
fn resolve(version: &str, pairs: &str) -> Result<AllSettings> {
    let mut config = Config::new().without_env().defaults(version);
    for (key, value) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
        config.set(key, value)?;
    }
    config.resolve_all()
}

#[test]
fn new_defaults_apply_where_they_are_safe_and_explicit_settings_win() {
    for (pairs, key, old, new) in [
        ("", "admin_requires_key", "false", "false"),
        ("keys_file=k", "admin_requires_key", "false", "true"),
        ("keys_file=k admin_requires_key=no", "admin_requires_key", "false", "false"),
        ("", "wait_for_name", "false", "false"),
        ("name=a lighthouses=a=a:1,b=b:1,c=c:1", "wait_for_name", "false", "true"),
        ("name=a lighthouses=a=a:1", "wait_for_name", "false", "false"),
        ("", "forget_dead_after_seconds", "0", "0"),
        ("initial_hosts=a", "forget_dead_after_seconds", "0", "86400"),
        (
            "initial_hosts=a arbiter=kubernetes keys_file=k",
            "forget_dead_after_seconds",
            "600",
            "600",
        ),
        ("arbiter=none", "arbiter", "", ""),
        ("arbiter=none", "listen_ip", "127.0.0.1", "127.0.0.1"),
    ] {
        let values =
            ["0.2", "0.3"].map(|version| resolve(version, pairs).unwrap().get(key).unwrap());
        assert_eq!(values, [old, new], "{key} with {pairs}");
    }
}

#[test]
fn warnings_become_errors_whose_fix_keeps_the_node_in_its_cluster() {
    for (pairs, fix) in
        [("arbiter=", "arbiter=none"), ("listen_ip=0.0.0.0 insecure=1", "cluster_name=seafoam")]
    {
        let old = resolve("0.2", pairs).unwrap();
        assert_eq!(
            objections(&old).collect::<Vec<_>>(),
            [resolve("0.3", pairs).unwrap_err().message()]
        );
        assert_eq!(
            resolve("0.3", &format!("{pairs} {fix}")).unwrap().cluster_name,
            old.cluster_name
        );
    }
    assert!(resolve("0.3", "arbiter=None").is_err(), "templates write this for a missing value");
}

#[test]
fn later_versions_select_the_defaults_of_0_3() {
    for version in ["0.3", "0.4", "0.5", "0.6"] {
        assert!(resolve(version, "name=a").unwrap().wait_for_name, "{version}");
        assert!(resolve(version, "arbiter=").is_err(), "{version}");
    }
    assert!(resolve("0.7", "").is_err());
}

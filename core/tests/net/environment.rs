//! Environment variables: their precedence, their checks, and warnings about misspelled ones. Each
//! case runs in a child process, because variables belong to a whole process.

use std::process::{Command, Output};

use seafoam::{CONFIG_KEYS, Cluster, Config, flush_log};

use crate::net_support::free_ports;

/// Selects what the child process does. The tests compare its output.
const ROLE: &str = "ENVIRONMENT_TEST_ROLE";

fn child(role: &str, variables: &[(&str, &str)]) -> Output {
    let mut command = Command::new(std::env::current_exe().unwrap());
    for key in CONFIG_KEYS {
        command.env_remove(key.environment);
    }
    command
        .args(["--exact", "environment::the_child", "--ignored", "--nocapture", "--test-threads=1"])
        .env(ROLE, role)
        .envs(variables.iter().copied())
        .output()
        .expect("the child runs")
}

/// Returns the lines that the child printed, without those of the test harness.
fn printed(output: &Output) -> Vec<String> {
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    let lines = text.lines().filter_map(|line| line.split_once("> ").map(|(_, text)| text));
    lines.map(str::to_owned).collect()
}

#[test]
#[ignore = "other tests run it as their child process"]
fn the_child() {
    let Ok(role) = std::env::var(ROLE) else { return };
    let print = |text: String| println!("> {text}");
    let shown = |config: &Config| match config.resolve() {
        Ok(settings) => settings.get("heartbeat_millis").unwrap(),
        Err(error) => error.to_string(),
    };
    match role.as_str() {
        "settings" => {
            print(shown(&Config::new()));
            print(shown(&Config::new().heartbeat_millis(300_u32)));
            print(shown(&Config::new().without_env()));
            print(match Config::from_env() {
                Ok(config) => shown(&config),
                Err(error) => error.to_string(),
            });
        }
        "floor" => print(match Config::new().resolve() {
            Ok(settings) => settings.get("suspicion_floor_millis").unwrap(),
            Err(error) => error.to_string(),
        }),
        "start" => {
            for _ in 0..2 {
                let config = Config::new().listen_port(0_u16).multicast_enabled(false);
                let cluster = Cluster::start(config).wait().unwrap();
                print(format!("level {}", seafoam::log_level()));
                cluster.close().wait().unwrap();
            }
            flush_log(std::time::Duration::from_secs(10));
        }
        "moved" => {
            // Reads a key file again after the program has changed its directory.
            let key = seafoam::generate_key().unwrap();
            let folder = std::env::temp_dir().join(format!("seafoam-moved-{}", std::process::id()));
            std::fs::create_dir(&folder).unwrap();
            std::env::set_current_dir(&folder).unwrap();
            std::fs::write("keys", key).unwrap();
            #[cfg(unix)]
            std::fs::set_permissions("keys", std::os::unix::fs::PermissionsExt::from_mode(0o600))
                .unwrap();
            let config = Config::new().listen_port(0_u16).multicast_enabled(false);
            let config = config.keys_file("keys").state_dir("state");
            let cluster = Cluster::start(config).wait().unwrap();
            std::env::set_current_dir("/").unwrap();
            print(format!("{} keys", cluster.keyring().reload().unwrap().len()));
            cluster.close().wait().unwrap();
            std::fs::remove_dir_all(folder).unwrap();
        }
        other => panic!("no role {other}"),
    }
}

#[test]
fn code_takes_precedence_over_the_environment_and_that_over_defaults() {
    let with_variable = printed(&child("settings", &[("SEAFOAM_HEARTBEAT_MILLIS", "250")]));
    assert_eq!(with_variable, ["250", "300", "500", "250"]);
    assert_eq!(printed(&child("settings", &[])), ["500", "300", "500", "500"]);
}

#[test]
fn an_invalid_variable_is_reported_with_its_value() {
    let printed = printed(&child("settings", &[("SEAFOAM_HEARTBEAT_MILLIS", "fast")]));
    let text = "invalid_config: heartbeat_millis (environment variable SEAFOAM_HEARTBEAT_MILLIS) = \
                \"fast\" is refused: it takes a whole number from 10 to 60000";
    assert_eq!(printed, [text, "300", "500", text]);
}

#[test]
fn every_key_has_a_variable_with_its_full_name() {
    let read = |variables: &[(&str, &str)]| printed(&child("floor", variables)).concat();
    assert_eq!(read(&[("SEAFOAM_SUSPICION_FLOOR", "700")]), "700");
    assert_eq!(read(&[("SEAFOAM_SUSPICION_FLOOR_MILLIS", "800")]), "800");
    let both = [("SEAFOAM_SUSPICION_FLOOR", "700"), ("SEAFOAM_SUSPICION_FLOOR_MILLIS", "800")];
    assert!(read(&both).contains("are both set, to different values"), "{}", read(&both));
}

#[cfg(unix)]
#[test]
fn a_variable_that_is_not_utf8_is_reported() {
    use std::os::unix::ffi::OsStrExt;
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "environment::the_child", "--ignored", "--nocapture", "--test-threads=1"])
        .env(ROLE, "floor")
        .env("SEAFOAM_CLUSTER_NAME", std::ffi::OsStr::from_bytes(b"caf\xe9"))
        .output()
        .expect("the child runs");
    assert!(
        printed(&output)
            .concat()
            .ends_with("SEAFOAM_CLUSTER_NAME) is refused: its value is not UTF-8")
    );
}

#[test]
fn a_misspelled_variable_is_reported_once() {
    let output = child("start", &[("SEAFOAM_HEARTBEAT", "250"), ("SEAFOAM_LOG_LEVEL", "warn")]);
    assert_eq!(printed(&output), ["level warn", "level warn"]);
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    let warnings = log.lines().filter(|line| line.contains("SEAFOAM_HEARTBEAT looks like"));
    assert_eq!(warnings.count(), 1, "{log}");
    assert!(!log.contains("listens on"), "info is below the threshold: {log}");
}

#[test]
fn warnings_suggest_a_name_and_ignore_variables_of_kubernetes() {
    let output = child(
        "start",
        &[
            ("SEAFOAM_LISTEN_PRT", "7"),
            ("SEAFOAM_CLUSTER_NAME", "\"shop\"\n"),
            ("SEAFOAM_SERVICE_HOST", "10.0.0.1"),
            ("SEAFOAM_SERVICE_PORT", "9999"),
            ("SEAFOAM_SERVICE_PORT_GOSSIP", "9999"),
            ("SEAFOAM_PORT", "tcp://10.0.0.1:9999"),
            ("SEAFOAM_PORT_9999_TCP", "tcp://10.0.0.1:9999"),
            ("SEAFOAM_PORT_9999_TCP_PROTO", "tcp"),
            ("SEAFOAM_PORT_9999_TCP_PORT", "9999"),
            ("SEAFOAM_PORT_9999_TCP_ADDR", "10.0.0.1"),
            ("\u{feff}SEAFOAM_TAGS", "role=cache"), // the first line of a file saved by Notepad
        ],
    );
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    let warnings: Vec<_> =
        log.lines().filter(|line| line.contains("looks like a setting")).collect();
    assert_eq!(warnings.len(), 1, "{log}");
    assert!(warnings[0].ends_with("did you mean SEAFOAM_LISTEN_PORT?"), "{log}");
    assert!(log.contains("in cluster \"shop\""), "{log}");
    assert!(log.contains("SEAFOAM_TAGS is ignored, because its name begins with a byte"), "{log}");
    assert!(log.contains(r#"cluster_name = "\"shop\"\n" is taken as "shop""#), "{log}");
}

#[test]
fn a_relative_key_file_is_found_after_a_change_of_directory() {
    assert_eq!(printed(&child("moved", &[])), ["1 keys"]);
}

#[test]
fn a_lighthouse_without_a_name_is_refused_with_a_hint() {
    let at = std::net::SocketAddr::from(([127, 0, 0, 1], free_ports(1)[0]));
    let config = || {
        let config = Config::new().without_env().listen_port(at.port()).multicast_enabled(false);
        config.lighthouses(format!("north={at}").as_str())
    };
    let message = |config| Cluster::start(config).wait().expect_err("it is refused").to_string();
    let text = message(config());
    assert!(text.ends_with("but this node has no name: set `name` to north"), "{text}");
    let text = message(config().name("south"));
    assert!(text.contains("its name is \"south\": set `name` to north, or write south="), "{text}");
}

#[test]
fn starting_a_cluster_keeps_the_default_log_level() {
    assert_eq!(printed(&child("start", &[])), ["level info", "level info"]);
}

#[test]
fn an_empty_variable_is_not_set() {
    for empty in ["", "\"\"", "\r"] {
        let variables = [
            ("SEAFOAM_SUSPICION_FLOOR", empty),
            ("SEAFOAM_SUSPICION_FLOOR_MILLIS", "800"),
            ("SEAFOAM_LISTEN_PORT", empty),
        ];
        assert_eq!(printed(&child("floor", &variables)), ["800"]);
    }
}

#[test]
fn an_overridden_variable_is_logged_with_the_time() {
    let output =
        child("start", &[("SEAFOAM_LISTEN_PORT", "7"), ("SEAFOAM_MULTICAST_ENABLED", "no")]);
    let log = String::from_utf8_lossy(&output.stderr).into_owned();
    let (time, text) = log.lines().next().and_then(|line| line.split_once(' ')).unwrap();
    assert_eq!(time.replace(|each: char| each.is_ascii_digit(), "0"), "0000-00-00T00:00:00.000Z");
    assert!(text.ends_with("overrides the environment variable SEAFOAM_LISTEN_PORT"), "{log}");
    assert!(!log.contains("SEAFOAM_MULTICAST_ENABLED"), "it has the same value: {log}");
}

#[test]
fn a_comment_in_a_value_causes_a_warning() {
    for (value, warns) in [
        ("shop # live", true),
        ("\"shop\" #live\r", true),
        (" # none yet", true),
        ("'shop' # or 'staging'", true),
        ("shop#1", false),
        ("'shop #1'", false),
    ] {
        let output = child("start", &[("SEAFOAM_CLUSTER_NAME", value)]);
        let log = String::from_utf8_lossy(&output.stderr);
        assert_eq!(log.contains("seems to end with a comment"), warns, "{value}: {log}");
    }
}

//! Environment variables: their precedence, their checks, and misspelled ones. Each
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
        "name" => print(match Config::new().resolve() {
            Ok(settings) => settings.cluster_name,
            Err(error) => error.to_string(),
        }),
        "named" => print(Config::new().cluster_name("shop").resolve().is_ok().to_string()),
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

/// Returns the name of the cluster, or the error.
fn name_with(variables: &[(&str, &str)]) -> String {
    printed(&child("name", variables)).concat()
}

const KEY: &str = "+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/s=";

#[test]
fn a_near_miss_of_a_variable_stops_the_start() {
    for (name, value, meant, cause) in [
        ("SEAFOAM_LISTEN_PRT", "7", "LISTEN_PORT", "no setting has this name"),
        ("SEAFOAM_CLUSTERNAME", "shop", "CLUSTER_NAME", "no setting"),
        ("SEAFORM_CLUSTER_NAME", "shop", "CLUSTER_NAME", "no setting"),
        ("SEAFOAM_CLUSTER", "shop", "CLUSTER_NAME", "no setting"),
        ("SEAFOAM_HEARTBEAT", "250", "HEARTBEAT_MILLIS", "no setting"),
        ("SEAFOAM_LEADER_LEASE_MS", "900", "LEADER_LEASE_MILLIS", "no setting"),
        ("SEAFOAM_LEADER_LEASE", "10s", "LEADER_LEASE_MILLIS", "no setting"),
        ("SEAFOAM_WORK_TIMEOUT", "60s", "WORK_TIMEOUT_MILLIS", "no setting"),
        ("SEAFOAM_HEARTBEAT", "1s", "HEARTBEAT_MILLIS", "no setting"),
        ("SEAFOAM_HEARTBEAT_SECONDS", "0.5", "HEARTBEAT_MILLIS", "no setting"),
        ("SEAFOAM_ARBITER_PASSWORD", KEY, "ARBITER_PASSWORD_FILE", "no setting"),
        ("SEAFOAM_ARBITER_URI", "postgres://db/shop", "ARBITER", "no setting"),
        ("SEAFOAM_ARBITER_DSN", "host=db", "ARBITER", "no setting"),
        ("SEAFOAM_ADMIN_TOKEN", KEY, "ADMIN_TOKEN_FILE", "no setting"),
        ("SEAFOAM_ADMIN_ADDR", "127.0.0.1:7000", "ADMIN_ADDRESS", "no setting"),
        ("SEAFOAM_CLUSTER_KEY", KEY, "KEYS", "no setting"),
        ("SEAFOAM_STATE_DIRECTORY", "/data", "STATE_DIR", "no setting"),
        ("SEAFOAM_MULTICAST", "false", "MULTICAST_ENABLED", "no setting"),
        ("SEAFOAM_SEEDS", "a:1 b:2", "INITIAL_HOSTS", "no setting"),
        ("SEAFOAM_KEY", KEY, "KEYS", "no setting"),
        ("SEAFOAM_KEY_FILE", "/run/key", "KEYS_FILE", "no setting"),
        ("SEAFOAM_ARBITOR", "kubernetes", "ARBITER", "no setting"),
        ("SEAFOAM_SEEDS", "a:1,b:2", "INITIAL_HOSTS", "no setting"),
        ("SEAFOAM_PORT", "9000", "LISTEN_PORT", "no setting"),
        ("export SEAFOAM_KEYS", KEY, "KEYS", "only a shell removes"),
        ("  SEAFOAM_NAME", "a", "NAME", "white space"),
        ("SEAFOAM_NAME ", " a", "NAME", "white space"),
        ("\u{feff}SEAFOAM_TAGS", "role=cache", "TAGS", "byte-order mark"),
        #[cfg(unix)]
        ("seafoam_udp", "false", "UDP", "not in capitals"),
    ] {
        let error = name_with(&[(name, value)]);
        assert!(error.contains(&format!("Write SEAFOAM_{meant} to")), "{name}: {error}");
        assert!(error.contains(cause) && !error.contains(KEY), "{name}: {error}");
    }
}

#[test]
fn a_near_miss_is_accepted_if_code_gives_the_setting_or_ignores_the_environment() {
    let lines = printed(&child("settings", &[("SEAFOAM_HEARTBEAT", "250")]));
    assert!(lines[0].contains("is not understood"), "{lines:?}");
    assert_eq!(lines[1..3], ["300", "500"]);
    for (name, value, starts) in [
        ("SEAFOAM_CLUSTER_NAM", "staging", "false"),
        ("SEAFOAM_CLUSTERNAME", "shop", "true"),
        ("SEAFOAM_CLUSTER", "europe", "true"),
    ] {
        assert_eq!(printed(&child("named", &[(name, value)])), [starts], "{name}");
    }
}

#[test]
fn variables_of_applications_and_tools_are_accepted() {
    let names = "EVENT NODE TERM TOKEN ATTEMPT AGENT_ADDRESS AGENT_TOKEN LIBRARY LIBRARY_FD CACHE ENABLED \
                 BUILD_PROFILE INVALIDATE_CACHES LOCK_TIMEOUT TAG KEY VERSION URL HOME DIR BETA GAME \
                 CALLBACK HOST ID DEBUG IMAGE CLUSTER_SIZE NAME_2 AGENT_NAME DATABASE_URL";
    let names: Vec<_> = names.split(' ').map(|name| format!("SEAFOAM_{name}")).collect();
    for value in ["1", "shop"] {
        let variables: Vec<_> = names.iter().map(|name| (name.as_str(), value)).collect();
        assert_eq!(name_with(&variables), "seafoam");
    }
    assert_eq!(name_with(&[("_SEAFOAM_KEYS", KEY), ("OLD_SEAFOAM_KEYS", KEY)]), "seafoam");
}

#[test]
fn a_password_in_the_arbiter_can_have_any_character_and_a_variable_of_its_own() {
    for arbiter in [
        "host=db user=u password=$ecret dbname=shop",
        r"host=db user=u password='a \' # $ecret' dbname=shop",
        "postgres://u@db/shop?password=$ecret&sslmode=disable",
        "postgres://u:$ecret@db/shop",
    ] {
        let variables = [
            ("SEAFOAM_CLUSTER_NAME", "shop"),
            ("SEAFOAM_KEYS", KEY),
            ("SEAFOAM_ARBITER", arbiter),
            ("SEAFOAM_ARBITER_PASSWORD", "$ecret"),
        ];
        assert_eq!(name_with(&variables), "shop", "{arbiter}");
    }
}

#[test]
fn variables_of_services_and_links_are_accepted() {
    for suffix in ["", "-admin", "-voters", "-cluster", "-listen", "-multicast", "-lister", "-bind"]
    {
        let alias = format!("seafoam{suffix}");
        let link = format!("/web/{alias}");
        let variables = [
            ("SERVICE_HOST", "10.0.0.1"),
            ("SERVICE_PORT", "7373"),
            ("SERVICE_PORT_ADMIN", "7373"),
            ("PORT", "tcp://10.0.0.1:7373"),
            ("PORT_7373_TCP", "tcp://10.0.0.1:7373"),
            ("PORT_7373_TCP_PROTO", "tcp"),
            ("PORT_7373_TCP_PORT", "7373"),
            ("PORT_7373_TCP_ADDR", "10.0.0.1"),
            ("NAME", &link),
            ("ENV_SEAFOAM_KEYS", KEY),
        ];
        let prefix = alias.replace('-', "_").to_uppercase();
        let variables = variables.map(|(name, value)| (format!("{prefix}_{name}"), value));
        let variables = variables.each_ref().map(|(name, value)| (name.as_str(), *value));
        assert_eq!(name_with(&variables), "seafoam", "{alias}");
    }
    let typed = name_with(&[("SEAFOAM_LISTEN_PORT", "tcp://0.0.0.0:7")]);
    assert!(typed.contains("is refused"), "{typed}");
}

#[test]
fn a_node_needs_a_withheld_secret_from_elsewhere() {
    let withheld = seafoam::api::environment::WITHHELD;
    for name in ["SEAFOAM_KEYS_FILE", "SEAFOAM_ARBITER"] {
        let error = name_with(&[(name, withheld)]);
        assert!(error.ends_with("give that command --pass-keys"), "{error}");
    }
    assert_eq!(name_with(&[("SEAFOAM_KEYS_FILE", withheld), ("SEAFOAM_KEYS", KEY)]), "seafoam");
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
    let output = child("start", &[("SEAFOAM_LOG_LEVEL", "warn")]);
    assert_eq!(printed(&output), ["level warn", "level warn"]);
    assert!(!String::from_utf8_lossy(&output.stderr).contains("listens on"), "{output:?}");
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
fn a_value_that_was_not_meant_as_it_stands_stops_the_start() {
    for (name, value, cause) in [
        ("CLUSTER_NAME", "shop # live", "a comment"),
        ("CLUSTER_NAME", "\"shop\" #live\r", "a comment"),
        ("CLUSTER_NAME", " # none yet", "a comment"),
        ("CLUSTER_NAME", "'shop' # or 'staging'", "a comment"),
        ("CLUSTER_NAME", "shop ; live", "a comment"),
        ("ARBITER", "host=db password=p # live", "a comment"),
        ("ARBITER", "host=db password=p dbname=$DB", "expanded"),
        ("ARBITER", "password = 'p q' host=$HOST user=a@b", "expanded"),
        ("ARBITER", "postgres://db/shop?password=p&user=$USER", "expanded"),
        ("LISTEN_PORT", "7 # gossip", "a comment"),
        ("KEYS", "# fill in", "a comment"),
        ("ARBITER", "postgres://u:p@db/shop # live", "a comment"),
        ("TAGS", "role=api # or db", "a comment"),
        ("CLUSTER_NAME", "\"${CLUSTER}\"", "expanded"),
        ("KEYS", "$(cat key)", "expanded"),
        ("TAGS", "zone=$ZONE", "expanded"),
        ("TAGS", "role=api;zone=a", "with commas"),
        ("TAGS", "role=api zone=a", "with commas"),
        ("TAGS", "role=\"api\" zone=\"a\"", "with commas"),
        ("TAGS", "\u{201c}role=api\u{201d}", "typographic"),
    ] {
        let name = format!("SEAFOAM_{name}");
        let error = name_with(&[(&name, value)]);
        assert!(error.contains(&name) && error.contains(cause), "{value}: {error}");
    }
}

#[test]
fn quotes_keep_a_value_and_other_uses_of_those_characters_are_accepted() {
    for (value, name) in [("shop#1", "shop#1"), ("\"shop #1\"\n", "shop #1"), ("'${A}'", "${A}")] {
        assert_eq!(name_with(&[("SEAFOAM_CLUSTER_NAME", value)]), name);
    }
    for (name, value) in [
        ("SEAFOAM_KEYS", &*format!("{KEY} # since May")),
        ("SEAFOAM_TAGS", "colour=#fff, url=http://a/?b=1&c=2,note=two words,query='a=1;b=2'"),
        ("SEAFOAM_META", r#"{"a": {"b": "$5"}}"#),
    ] {
        assert_eq!(name_with(&[(name, value)]), "seafoam");
    }
}

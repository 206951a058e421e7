//! The configuration table: each key by itself, and the rules between keys.

use seafoam_proto::api::value::{Accepts, is_node_name, split_host};
use seafoam_proto::{CONFIG_KEYS, Config, ConfigKey, ErrorCode};

fn config() -> Config {
    Config::new().without_env()
}

fn key_named(name: &str) -> &'static ConfigKey {
    CONFIG_KEYS.iter().find(|key| key.name == name).unwrap()
}

fn assert_accepted(key: &ConfigKey, value: &str) {
    assert_eq!(config().set(key.name, value), Ok(()), "{} = {value:?}", key.name);
}

fn refused(key: &ConfigKey, value: &str) -> String {
    let error = config().set(key.name, value).expect_err(&format!("{} = {value:?}", key.name));
    assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
    error.message().to_owned()
}

#[test]
fn every_default_is_accepted_and_returned() {
    let settings = config().resolve().unwrap();
    for key in CONFIG_KEYS {
        assert!(
            config().set(key.name, key.default).is_ok() || key.default.is_empty(),
            "{}",
            key.name
        );
        let shown = settings.get(key.name).unwrap();
        assert_eq!(shown, key.default, "{}", key.name);
    }
}

#[test]
fn every_key_is_documented_and_unique() {
    for (index, key) in CONFIG_KEYS.iter().enumerate() {
        assert!(key.doc.ends_with('.') && key.doc.len() > 10, "{}: {:?}", key.name, key.doc);
        assert!(key.environment.starts_with("SEAFOAM_"), "{}", key.environment);
        let later = CONFIG_KEYS.iter().skip(index + 1);
        let twice =
            |other: &ConfigKey| other.name == key.name || other.environment == key.environment;
        assert!(!later.clone().any(twice), "{} exists twice", key.name);
    }
}

#[test]
fn numbers_outside_their_range_are_rejected() {
    for key in CONFIG_KEYS {
        let Accepts::Range(low, high) = key.accepts else { continue };
        for value in [low, high] {
            assert_accepted(key, &value.to_string());
        }
        let above = high.checked_add(1).map(|value| value.to_string());
        let below = low.checked_sub(1).map(|value| value.to_string());
        let others = ["-1", "1.5", "0x10", "one", "18446744073709551616"].map(str::to_owned);
        for value in above.into_iter().chain(below).chain(others) {
            let text = refused(key, &value);
            let accepted = format!("it takes a whole number from {low} to {high}");
            assert!(
                text.starts_with(key.name) && text.contains(&value) && text.ends_with(&accepted),
                "{text}"
            );
        }
    }
}

#[test]
fn quotes_and_white_space_around_a_value_are_ignored() {
    for key in CONFIG_KEYS.iter().filter(|key| !key.default.is_empty()) {
        for value in [format!(" {}\r\n", key.default), format!("\"{}\"", key.default)] {
            assert_accepted(key, &value);
        }
    }
    let settings = config()
        .cluster_name("my shop\n")
        .name("'a'")
        .state_dir("\"/var/lib/shop\" ")
        .initial_hosts("\"a:1\", 'b:2'\r\nc\n")
        .lighthouses(" one = a:1 ,\n\"two\"=b:2")
        .resolve()
        .unwrap();
    assert_eq!(settings.cluster_name, "my shop");
    assert_eq!(settings.name.as_deref(), Some("a"));
    assert_eq!(settings.state_dir.as_deref(), Some("/var/lib/shop"));
    assert_eq!(settings.initial_hosts, ["a:1", "b:2", "c"]);
    assert_eq!(settings.lighthouse_entries().len(), 2);
    assert_eq!(config().cluster_name("'\"shop\"'").resolve().unwrap().cluster_name, "\"shop\"");
}

#[test]
fn tags_are_trimmed_as_text_but_not_as_a_map() {
    let tags = |config: Config| config.resolve().unwrap().tags;
    let map = |pairs: &[(&str, &str)]| {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    };
    let expected: std::collections::BTreeMap<_, _> = map(&[("role", "web"), ("zone", "eu")]);
    for text in [
        "role=web, zone = eu\n",
        "role=\"web\",zone='eu'",
        "\"role=web,zone=eu\"",
        "role=web\r\nzone=eu\r\n",
    ] {
        assert_eq!(tags(config().tags(text)), expected, "{text:?}");
    }
    let kept = map(&[("a", " b "), ("c", "\"d\""), ("e", "f\ng=h"), ("i", "it's")]);
    assert_eq!(tags(config().tags(kept.clone())), kept);
}

#[test]
fn the_error_for_a_misspelled_key_suggests_the_right_one() {
    for (name, meant) in [
        ("listen_prot", "listen_port"),
        ("listenPort", "listen_port"),
        ("hosts", "initial_hosts"),
        ("seeds", "initial_hosts"),
        ("join", "initial_hosts"),
        ("peers", "initial_hosts"),
    ] {
        let error = config().set(name, "1").unwrap_err();
        let text = format!("{name:?} is not a configuration key; did you mean {meant}?");
        assert_eq!(error.message(), text);
    }
}

#[test]
fn the_error_names_the_largest_broadcast_with_keys() {
    let key = "+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/s=";
    let error = config().max_broadcast_bytes(1024_u32).keys(key).resolve().unwrap_err();
    let text = error.message();
    assert!(text.contains("at most 972 with keys"), "{text}");
    assert!(text.contains("set max_datagram_bytes to at least 1252"), "{text}");
    assert!(config().max_broadcast_bytes(1024_u32).resolve().is_ok());
}

#[test]
fn a_port_is_one_number_or_a_bounded_range() {
    let text = |value| config().listen_port(value).resolve().unwrap().get("listen_port").unwrap();
    assert_eq!(text("9999-10030"), "9999-10030");
    assert_eq!(text(" 9999 - 10062 "), "9999-10062");
    assert_eq!(text("7-7"), "7");
    assert_eq!(text("0"), "0");
    let settings = config().listen_port(9999..=10_030).resolve().unwrap();
    let port: u16 = settings.listen_port;
    assert_eq!((port, settings.listen_ports), (9999, 9999..=10_030));
    assert_eq!(config().listen_port(7).resolve().unwrap().listen_port, 7);

    let key = key_named("listen_port");
    for value in
        ["65536", "-1", "1-", "-", "0-9", "9-8", "9999-10063", "1-2-3", "1:2", "65530-65536"]
    {
        let text = refused(key, value);
        assert!(text.contains(value) && text.contains("from 0 to 65535"), "{text}");
        assert!(text.ends_with("or a range of at most 64 ports such as 9999-10030"), "{text}");
    }
}

#[test]
fn an_advertised_port_is_rejected_with_a_port_range() {
    let range = || config().listen_port("9999-10030");
    let error = range().advertise_address("[2001:db8::1]:9999").resolve().unwrap_err();
    assert!(error.message().contains("write only the host, 2001:db8::1,"), "{error}");
    assert!(range().advertise_address("app-1.example").resolve().is_ok());
    assert!(config().advertise_address("app-1.example:9999").resolve().is_ok());
}

#[test]
fn words_are_case_insensitive_and_errors_list_the_choices() {
    for key in CONFIG_KEYS {
        let Accepts::OneOf(words) = key.accepts else { continue };
        for word in words {
            assert_accepted(key, &word.to_uppercase());
        }
        assert!(refused(key, "neither").ends_with(&format!("one of {}", words.join(", "))));
    }
    for key in CONFIG_KEYS.iter().filter(|key| key.accepts == Accepts::Bool) {
        for word in ["true", "FALSE", "1", "0", "yes", "no", "on", "off"] {
            assert_accepted(key, word);
        }
        assert!(refused(key, "maybe").ends_with("it takes true or false"));
    }
}

#[test]
fn an_invalid_list_of_lighthouses_is_rejected() {
    for text in ["10.0.0.1:9999", "a=h:1,b=[::1]:2@7", "", "north=lighthouse.example"] {
        assert_eq!(config().set("lighthouses", text), Ok(()), "{text}");
    }
    let sixteen: Vec<_> = (1..=16).map(|port| format!("127.0.0.1:{port}")).collect();
    for text in ["lighthouse.example:1", "10.0.0.1", "a=h:1,a=h:2", "a=h:1@255", &sixteen.join(",")]
    {
        let error = config().set("lighthouses", text).unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidConfig);
        assert!(error.message().contains("name=host:port"), "{error}");
    }
}

#[test]
fn errors_and_debug_output_never_contain_a_key() {
    let secret = "c2VjcmV0c2VjcmV0";
    let error = config().keys(secret).resolve().unwrap_err();
    assert!(!error.to_string().contains(secret), "{error}");
    assert!(!format!("{:?}", config().keys(secret)).contains(secret));
}

#[test]
fn errors_shorten_long_values() {
    let long = "x".repeat(10_000);
    let error = config().heartbeat_millis(long.as_str()).resolve().unwrap_err();
    assert!(
        error.message().contains("xxx") && error.message().len() < 300,
        "{}",
        error.message().len()
    );
    let error = config().set(&long, "1").unwrap_err();
    assert!(error.message().contains("the keys are cluster_name, "), "{error}");
}

#[test]
fn errors_name_the_violated_rule_between_keys() {
    let beyond: std::net::IpAddr = "192.0.2.1".parse().unwrap();
    let error = config().listen_ip(beyond).resolve().unwrap_err();
    assert_eq!(error.code(), ErrorCode::KeyRequired);
    assert!(config().listen_ip(beyond).insecure(true).cluster_name("shop").resolve().is_ok());

    let six: std::net::IpAddr = "ff02::1".parse().unwrap();
    let error = config().multicast_address(six).resolve().unwrap_err();
    assert!(error.message().contains("different address families"), "{error}");
    let error = config().listen_ip(six).insecure(true).cluster_name("shop").resolve().unwrap_err();
    assert!(error.message().contains("is a multicast address"), "{error}");

    let error =
        config().max_datagram_bytes(508_u32).max_broadcast_bytes(500_u32).resolve().unwrap_err();
    assert!(error.message().contains("does not fit max_datagram_bytes = 508"), "{error}");
}

#[test]
fn addresses_are_split_into_host_and_port() {
    for (text, host, port) in [
        ("host", "host", None),
        ("host:1", "host", Some(1)),
        ("a-b.example_c.org:65535", "a-b.example_c.org", Some(65_535)),
        ("10.0.0.1:9999", "10.0.0.1", Some(9999)),
        ("::1", "::1", None),
        ("[::1]", "::1", None),
        ("[2001:db8::1]:7", "2001:db8::1", Some(7)),
        ("[fe80::1%eth0]:7", "fe80::1%eth0", Some(7)),
    ] {
        assert_eq!(split_host(text), Some((host, port)), "{text}");
    }
    let long = "x".repeat(254);
    for text in [
        "",
        ":1",
        "host:",
        "host:0",
        "host:65536",
        "host:-1",
        "a b",
        "a/b",
        "1.2.3",
        "256.1.1.1",
        "[::1",
        "::1]",
        "[::1]7",
        "[::1]:",
        "[host]:1",
        "host:1:2",
        &long,
    ] {
        assert_eq!(split_host(text), None, "{text}");
    }
}

#[test]
fn node_names_have_a_limited_alphabet_and_length() {
    let longest = "n".repeat(253);
    for text in ["a", "10.0.0.1:9999", "[::1]:9999", "fe80::1%eth0", "a_b-c.D", &longest] {
        assert!(is_node_name(text), "{text}");
    }
    let too_long = "n".repeat(254);
    for text in ["", "a b", "a/b", "ä", "a\n", "a,b", "a=b", "a@b", &too_long] {
        assert!(!is_node_name(text), "{text:?}");
    }
}

#[test]
fn lists_are_accepted_as_text_or_as_values() {
    let seeds = config().initial_hosts("a:1, b:2 ,, c").resolve().unwrap().initial_hosts;
    assert_eq!(seeds, ["a:1", "b:2", "c"]);
    let seeds = config().initial_hosts(["a:1", "b:2"]).resolve().unwrap().initial_hosts;
    assert_eq!(seeds, ["a:1", "b:2"]);
    let key = key_named("initial_hosts");
    let many = vec!["a"; seafoam_proto::limits::INITIAL_HOSTS + 1].join(",");
    assert!(refused(key, &many).contains("at most 256"));
    assert!(refused(key, "a:1,b:x").contains("comma list"));
    let key = key_named("prefer_datacenters");
    assert!(refused(key, "1,255").contains("from 0 to 254"));
}

#[test]
fn leftovers_of_a_file_or_template_are_rejected_in_code_too() {
    for (name, value, cause) in [
        ("cluster_name", "shop # production", "a comment"),
        ("cluster_name", "${cluster.name}", "expanded"),
        ("cluster_name", "$cluster", "expanded"),
        ("cluster_name", "shop$STAGE", "expanded"),
        ("cluster_name", "{{ .Release.Name }}", "expanded"),
        ("cluster_name", "\u{201c}shop\u{201d}", "typographic"),
        ("cluster_name", "\"shop", "leftover"),
        ("cluster_name", "shop\"", "leftover"),
        ("cluster_name", "\\\"shop\\\"", "leftover"),
        ("name", "%COMPUTERNAME%", "expanded"),
        ("name", "$(POD_NAME)", "expanded"),
        ("store_dir", "~/state", "its ~"),
        ("initial_hosts", "file:$HOME/seeds", "expanded"),
        ("arbiter", "$DATABASE_URL", "expanded"),
        ("arbiter", "postgres://shop:${PASSWORD}@db/shop", "expanded"),
    ] {
        let error = config().set(name, value).unwrap_err();
        assert!(error.message().starts_with(name) && error.message().contains(cause), "{error}");
    }
    let mistaken = config().cluster_name("${CLUSTER}");
    assert!(mistaken.resolve().unwrap_err().message().contains("expanded"));
    assert_eq!(mistaken.cluster_name("'${CLUSTER}'").resolve().unwrap().cluster_name, "${CLUSTER}");
}

#[test]
fn names_paths_and_passwords_can_have_special_characters() {
    for (name, value) in [
        ("cluster_name", "shop #2"),
        ("name", "[fe80::1%eth0]:9999"),
        ("program", "Main$INNER # 7"),
        ("tags", "query=a=1;b=${c} # d"),
        ("state_dir", "/srv/Ada\u{2019}s files/caf%C3%A9%20x"),
        ("state_dir", "\\\\host\\c$\\$Data"),
        ("arbiter", "postgres://shop:$ECRET#1${a}@db/shop?search_path=$user,public"),
        ("arbiter", "host=db password='a@ # $BCD' dbname='shop'"),
    ] {
        config().set(name, value).expect(value);
    }
}

#[test]
fn no_error_quotes_a_secret_or_a_long_input() {
    let long = "x ".repeat(1 << 19);
    for (value, secret) in [
        ("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=", "AAECAwQFBgcICQoL"),
        ("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f", "0001020304"),
        ("postgres://shop:hunter2@db/shop", "hunter2"),
        ("shop:hunter2@db # live", "hunter2"),
        ("User=shop;Password=hunter2", "hunter2"),
        (&long, &long[..200]),
    ] {
        let errors = CONFIG_KEYS.iter().filter_map(|key| config().set(key.name, value).err());
        for error in errors.chain(config().set(value, "1").err()) {
            assert!(!error.message().contains(secret), "{error}");
        }
    }
    let error =
        config().set("keys_file", "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").unwrap_err();
    assert!(error.message().contains("not a path"), "{error}");
}

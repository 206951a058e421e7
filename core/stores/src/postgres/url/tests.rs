//! `cli/tests/test_postgres_urls.py` compares URLs with psql and pgjdbc on a real server.
#![cfg(unix)]

use proptest::prelude::*;

use super::*;

/// A case is a URL, optionally after `VARIABLE=value | `. The only file is `/user/.postgresql/root.crt`.
fn parse(case: &str, follows_driver: bool) -> Result<Options, String> {
    let (variable, url) = case.split_once(" | ").unwrap_or(("", case));
    let variable = variable.to_owned();
    let environment = Environment {
        variable: Box::new(move |name| {
            variable.strip_prefix(&format!("{name}=")).map(String::from)
        }),
        user: || Some("me".to_owned()),
        exists: |path| path.as_os_str() == "/user/.postgresql/root.crt",
    };
    Options::parse(url, &environment, follows_driver)
}

fn accepted(case: &str, follows_driver: bool) -> Options {
    parse(case, follows_driver).unwrap_or_else(|error| panic!("{case}: {error}"))
}

fn rejected(case: &str, follows_driver: bool) -> String {
    parse(case, follows_driver).err().unwrap_or_else(|| panic!("{case} is accepted"))
}

fn destination(options: &Options) -> String {
    let Destination { hosts, user, database, options } = &options.destination;
    let hosts = hosts.iter().map(Host::to_string).collect::<Vec<_>>().join(",");
    format!("{user} {hosts} {database} {}", options.as_deref().unwrap_or_default())
        .trim()
        .to_owned()
}

#[test]
fn urls_of_providers_and_drivers_reach_their_database() {
    for (case, expected) in [
        ("postgres://u:p@db/shop", "u db:5432 shop"),
        ("postgresql://u@[::1]:6", "u [::1]:6 u"),
        ("postgres://u%40x:p@a:1,b/shop", "u@x a:1,b:5432 shop"),
        ("postgres://u.ref@pool:6543/shop?pgbouncer=true", "u.ref pool:6543 shop"),
        ("postgres://u@%2Frun:7/shop", "u /run/.s.PGSQL.7 shop"),
        ("postgres://db:7?user=u@x", "u@x db:7 u@x"),
        ("postgres:///shop", "me /tmp/.s.PGSQL.5432 shop"),
        ("postgres://u@:7/shop", "u /tmp/.s.PGSQL.7 shop"),
        ("postgres://u@/shop?host=a,b&port=1,2", "u a:1,b:2 shop"),
        ("postgres://u@/shop?host=a&host=b", "u b:5432 shop"),
        ("postgres://u@/shop?host=a:1&host=b:2", "u b:2,a:1 shop"),
        ("postgres://u@//cloudsql/p:r:i/shop", "u /cloudsql/p:r:i/.s.PGSQL.5432 shop"),
        ("postgres://u@db?options=-c+a%3D1.5", "u db:5432 u -c a=1.5"),
        ("postgres://u@db?options=-c%20a%3D+1", "u db:5432 u -c a=+1"),
        ("postgresql+asyncpg://u@/shop?host=/p:r:i", "u /p:r:i/.s.PGSQL.5432 shop"),
        ("PGHOST=db | postgres:///shop", "me db:5432 shop"),
        ("PGHOST=other | postgres://u@db", "u db:5432 u"),
        ("PGOPTIONS=-c jit=off | postgres://u@db", "u db:5432 u"),
        ("PGPORT=7 | jdbc:postgresql:shop?user=u", "u localhost:5432 shop"),
        ("host = db hostaddr=::1 dbname='a \\'b' user=c\\ d", "c d [::1]:5432 a 'b"),
    ] {
        for follows_driver in [false, true] {
            let options = accepted(case, follows_driver);
            assert_eq!(destination(&options), expected, "{case}");
            assert!(options.warnings.is_empty(), "{case}: {:?}", options.warnings);
        }
    }
}

#[test]
fn a_url_that_0_2_reads_differently_keeps_its_destination_or_is_rejected() {
    for (case, released, cause) in [
        ("postgres://u@/shop", "u localhost:5432 shop", "the empty host"),
        ("postgres://u@:7/shop?host=/run", "u /run/.s.PGSQL.5432 shop", "read port"),
        ("postgres://u@db:1?port=2", "u db:1 u", "read port"),
        ("postgres://u@db?hostaddr=::1", "u db:5432 u", "hostaddr"),
        ("postgres://u:p@a/b@db/shop", "u db:5432 shop", "read dbname"),
        ("postgres://u@db?service=shop", "u db:5432 u", "service"),
        ("PGPORT=7 | postgres://u@db", "u db:5432 u", "PGPORT"),
        ("PGDATABASE=shop | postgres://u@db", "u db:5432 u", "PGDATABASE"),
        ("PGOPTIONS=-csearch_path=a | postgres://u@db", "u db:5432 u", "PGOPTIONS"),
        ("jdbc:postgresql://db/a+b?user=u", "u db:5432 a+b", "read dbname"),
        ("jdbc:postgresql:///a?user=u&socketFactory=x", "u localhost:5432 a", "socketFactory"),
    ] {
        let options = accepted(case, false);
        assert_eq!(destination(&options), released, "{case}");
        assert!(options.warnings.concat().contains(cause), "{case}: {:?}", options.warnings);
        assert!(rejected(case, true).contains(cause), "{case}");
    }
}

#[test]
fn schemas_and_passwords_have_the_spelling_of_0_2_first() {
    for (case, expected) in [
        ("postgres://u:a+b%2F@c@db?schema=App", "a+b/@c App"),
        ("postgres://u:a/b@db?search_path=a,public", "a/b a"),
        ("postgres://u:1?a=b@db?currentSchema=App", "1?a=b app"),
        ("jdbc:postgresql://db/?user=u&password=a+b&currentSchema=App", "a+b|a b App|app"),
        ("user=u password=a://b search_path='\"A,\"\"b\",c'", "a://b A,\"b"),
        ("PGPASSWORD=p | postgres://u@db?currentSchema=$user", "p $user|u"),
        ("postgres://u:p@db?currentSchema=$user,public", "p $user|u|public"),
    ] {
        let options = accepted(case, true);
        let passwords: Vec<_> = options.passwords.iter().map(|text| text.as_str()).collect();
        assert_eq!(format!("{} {}", passwords.join("|"), options.schemas.join("|")), expected);
    }
}

#[test]
fn a_protection_is_obeyed_or_named_in_a_warning() {
    const FULL: &str = "Require IssuerAndName";
    for (case, expected, ignored) in [
        ("postgres://u@db", "Prefer Nothing", ""),
        ("postgres://u@db?sslmode=disable", "Disable Nothing", ""),
        ("postgres://u@db?sslrootcert=ca.pem", "Require Issuer", ""),
        ("PGSSLCERT=missing.crt | postgres://u@db", "Prefer Nothing", ""),
        ("postgres://u@db?sslcert=ca.pem", "Require Issuer", ""),
        ("postgres://u@db?sslrootcert=system", FULL, ""),
        ("postgres://u@db?sslmode=verify-ca", FULL, ""),
        ("postgres://u@db?sslmode=disable&ssl=true", FULL, ""),
        ("jdbc:postgresql://db/?user=u&sslmode=require&ssl=true", "Require Nothing", ""),
        ("PGSSLMODE=verify-full | postgres://db", FULL, ""),
        ("PGSSLMODE=verify-full | postgres://u@db", FULL, "PGSSLMODE"),
        ("HOME=/user | postgres://u@db?sslmode=require", "Require Issuer", "root.crt"),
        ("postgres://u@db?sslaccept=strict", FULL, "sslaccept"),
        ("postgres://u@db?requiressl=1", "Require Nothing", "requiressl"),
        ("postgres://u@db?sslmode=verify-full&ssl=false", FULL, "sslmode"),
        ("jdbc:postgresql://db/?user=u&ssl", FULL, "ssl"),
    ] {
        let summary = |Options { protection, .. }: &Options| {
            format!("{:?} {:?}", protection.encryption, protection.tls.verification)
        };
        assert_eq!(summary(&accepted(case, true)), expected, "{case}");
        let lenient = accepted(case, false);
        assert_eq!(summary(&lenient) == expected, ignored.is_empty(), "{case}");
        assert_eq!(lenient.warnings.is_empty(), ignored.is_empty(), "{case}");
        assert!(lenient.warnings.concat().contains(ignored), "{case}");
    }
}

#[test]
fn an_unsupported_protection_is_rejected_or_named_in_a_warning() {
    let names = "gssencmode gssEncMode requirepeer sslcertmode sslcrldir sslidentity sslfactory \
        sslhostnameverifier sslMode require_auth ssl_min_protocol_version";
    for name in names.split(' ') {
        let url = format!("postgres://u@db?{name}=require");
        assert!(rejected(&url, true).starts_with(name));
        assert!(accepted(&url, false).warnings.concat().starts_with(name));
    }
}

#[test]
fn errors_never_have_a_part_of_the_password() {
    for url in [
        "postgres://u:123/?hunter@db/shop",
        "postgres://u:hunter/shop",
        "postgres://u:hunter@db:port/shop",
        "postgres://u@db?sslmode=hunter",
        "postgres://u@db?sslkey=hunter",
        "host=db password=123 hunter",
        "host=db password='hunter",
        "host=db;password=hunter",
    ] {
        let error = rejected(url, false);
        assert!(!error.contains("hunter") && !error.contains("123"), "{error}");
    }
}

proptest! {
    #[test]
    fn no_url_of_0_2_gets_another_destination(
        url in "(jdbc:)?postgresql(\\+x)?://(u@)?[ab1é:,/@+]{0,6}\\?((host|port|user|dbname|schema)=[ab1é:,/@+]{0,3}&){0,4}",
    ) {
        let (lenient, strict) = (parse(&url, false), parse(&url, true));
        if let Some(old) = released::parse(&url).and_then(|read| Options::of(&read).ok()) {
            for mut new in strict.into_iter().chain([lenient.unwrap()]) {
                if url.matches("host=").count() > 1 {
                    new.destination.hosts.truncate(old.destination.hosts.len());
                }
                prop_assert_eq!(destination(&new), destination(&old));
                prop_assert_eq!(new.schemas.first(), old.schemas.first());
            }
        }
    }
}

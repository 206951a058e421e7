//! `cli/tests/test_postgres_urls.py` compares URLs with psql and pgjdbc on a real server.
#![cfg(unix)]

use super::*;

/// A case is a URL, optionally after `VARIABLE=value | `. The only file is `/user/.postgresql/root.crt`.
fn parse(case: &str) -> Result<Options, String> {
    let (variable, url) = case.split_once(" | ").unwrap_or(("", case));
    let variable = variable.to_owned();
    let environment = Environment {
        variable: Box::new(move |name| {
            variable.strip_prefix(&format!("{name}=")).map(String::from)
        }),
        user: || Some("me".to_owned()),
        exists: |path| path.as_os_str() == "/user/.postgresql/root.crt",
    };
    Options::parse(url, &environment)
}

fn accepted(case: &str) -> Options {
    parse(case).unwrap_or_else(|error| panic!("{case}: {error}"))
}

fn rejected(case: &str) -> String {
    parse(case).err().unwrap_or_else(|| panic!("{case} is accepted"))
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
        ("postgres://u@/shop?host=a:1&host=b:2", "u a:1,b:2 shop"),
        ("postgres://u@//cloudsql/p:r:i/shop", "u /cloudsql/p:r:i/.s.PGSQL.5432 shop"),
        ("postgres://u@db?options=-c+a%3D1.5", "u db:5432 u -c a=1.5"),
        ("postgres://u@db?options=-c%20a%3D+1", "u db:5432 u -c a=+1"),
        ("postgresql+asyncpg://u@/shop?host=/p:r:i", "u /p:r:i/.s.PGSQL.5432 shop"),
        ("postgres://u@/shop", "u /tmp/.s.PGSQL.5432 shop"),
        ("postgres://u@:7/shop?host=/run", "u /run/.s.PGSQL.7 shop"),
        ("postgres://u@db:1?port=2", "u db:2 u"),
        ("postgres://u@db?hostaddr=::1", "u [::1]:5432 u"),
        ("jdbc:postgresql://db/a+b?user=u", "u db:5432 a b"),
        ("PGPORT=7 | postgres://u@db", "u db:7 u"),
        ("PGDATABASE=shop | postgres://u@db", "u db:5432 shop"),
        ("PGOPTIONS=-csearch_path=a | postgres://u@db", "u db:5432 u -csearch_path=a"),
        ("PGHOST=db | postgres://u@/shop", "u db:5432 shop"),
        ("PGHOST=db | postgres:///shop", "me db:5432 shop"),
        ("PGHOST=other | postgres://u@db", "u db:5432 u"),
        ("PGOPTIONS=-c jit=off | postgres://u@db", "u db:5432 u"),
        ("PGPORT=7 | jdbc:postgresql:shop?user=u", "u localhost:5432 shop"),
        ("host = db hostaddr=::1 dbname='a \\'b' user=c\\ d", "c d [::1]:5432 a 'b"),
    ] {
        assert_eq!(destination(&accepted(case)), expected, "{case}");
    }
}

#[test]
fn a_url_whose_destination_is_not_certain_is_rejected() {
    for (case, cause) in [
        ("postgres://u@db?service=shop", "service"),
        ("PGSERVICE=shop | postgres://u@db", "PGSERVICE"),
        ("jdbc:postgresql:///a?user=u&socketFactory=x", "socketFactory"),
        ("postgres://u@db?schema=a&currentSchema=", "empty schema"),
    ] {
        assert!(rejected(case).contains(cause), "{case}");
    }
}

#[test]
fn a_password_is_decoded_as_its_driver_does() {
    for (case, expected) in [
        ("postgres://u:a+b%2F@c@db", "a+b/@c"),
        ("postgres://u:a/b@db", "a/b"),
        ("postgres://u:1?a=b@db", "1?a=b"),
        ("postgres://u@db?password=a+b", "a+b"),
        ("jdbc:postgresql://db/?user=u&password=a+b%2B", "a b+"),
        ("user=u password=a://b", "a://b"),
        ("PGPASSWORD=p | postgres://u@db", "p"),
    ] {
        assert_eq!(*accepted(case).password.unwrap(), expected, "{case}");
    }
}

#[test]
fn the_literal_spelling_of_a_schema_is_kept_if_the_driver_reads_another_name() {
    for (case, literal, schemas) in [
        ("postgres://u@db", None, ""),
        ("postgres://u@db?currentSchema=a&schema=", None, ""),
        ("postgres://u@db?schema=App", None, "App"),
        ("postgres://u@db?currentSchema=App&schema=b", None, "b"),
        ("postgres://u@db?search_path=a,public", None, "a"),
        ("user=u search_path='\"A,\"\"b\",c'", None, "A,\"b"),
        ("jdbc:postgresql://db/?user=u&currentSchema=App,public", Some("App"), "app"),
        ("jdbc:postgresql://db/?user=u&schema=a+b", Some("a+b"), "a b"),
        ("postgres://u@db?currentSchema=$user,public", Some("$user"), "u|public"),
    ] {
        let options = accepted(case);
        assert_eq!(options.literal_schema.as_deref(), literal, "{case}");
        assert_eq!(options.schemas.join("|"), schemas, "{case}");
    }
}

#[test]
fn a_protection_is_obeyed() {
    const FULL: &str = "Require IssuerAndName";
    for (case, expected) in [
        ("postgres://u@db", "Prefer Nothing"),
        ("postgres://u@db?sslmode=disable", "Disable Nothing"),
        ("postgres://u@db?sslrootcert=ca.pem", "Require Issuer"),
        ("PGSSLCERT=missing.crt | postgres://u@db", "Prefer Nothing"),
        ("postgres://u@db?sslcert=ca.pem", "Require Issuer"),
        ("postgres://u@db?sslrootcert=system", FULL),
        ("postgres://u@db?sslmode=verify-ca", FULL),
        ("postgres://u@db?sslmode=disable&ssl=true", FULL),
        ("jdbc:postgresql://db/?user=u&sslmode=require&ssl=true", "Require Nothing"),
        ("PGSSLMODE=verify-full | postgres://db", FULL),
        ("PGSSLMODE=verify-full | postgres://u@db", FULL),
        ("HOME=/user | postgres://u@db?sslmode=require", "Require Issuer"),
        ("postgres://u@db?sslaccept=strict", FULL),
        ("postgres://u@db?requiressl=1", "Require Nothing"),
        ("postgres://u@db?sslmode=verify-full&ssl=false", FULL),
        ("jdbc:postgresql://db/?user=u&ssl", FULL),
    ] {
        let Protection { encryption, tls, .. } = accepted(case).protection;
        assert_eq!(format!("{encryption:?} {:?}", tls.verification), expected, "{case}");
    }
}

#[test]
fn an_unsupported_protection_is_rejected() {
    let names = "gssencmode gssEncMode requirepeer sslcertmode sslcrldir sslidentity sslfactory \
        sslhostnameverifier sslMode require_auth ssl_min_protocol_version";
    for name in names.split(' ') {
        let url = format!("postgres://u@db?{name}=require");
        assert!(rejected(&url).starts_with(name));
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
        let error = rejected(url);
        assert!(!error.contains("hunter") && !error.contains("123"), "{error}");
    }
}

proptest::proptest! {
    #[test]
    fn no_malformed_url_panics_or_shows_its_password(
        url in "(jdbc:)?postgresql(\\+x)?://u:hunter@?[ab1é:,/@+]{0,6}\\?((host|port|user|dbname|schema)=[ab1é:,/@+]{0,3}&){0,4}",
    ) {
        proptest::prop_assert!(!parse(&url).is_err_and(|error| error.contains("hunter")));
    }
}

#[test]
fn a_password_in_another_parameter_is_rejected_and_not_quoted() {
    for case in [
        "user=u;password=hunter2",
        "host=db,user=u,password=hunter2",
        "host=postgres://u:hunter2@db/shop",
        "jdbc:postgresql://db/shop;user=u;password=hunter2",
        "postgres://u@db/shop&password=hunter2",
        "postgres://db/shop?user=u;Password=hunter2",
        "postgres:///u:hunter2@db/shop",
        "postgres://u:a@b/hunter2@db/shop",
    ] {
        assert!(!rejected(case).contains("hunter2"), "{case}");
    }
    accepted("host=db password=password=");
}

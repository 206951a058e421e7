"""Released and current nodes share the records of one arbiter, and read its URL alike."""

from pathlib import Path

import pytest

from members import KEYS, Fleet, tenures, wrong_deaths, wrong_leaders
from stores import ENCODED_PASSWORD, PASSWORD, Postgres

SETTINGS = {"keys": KEYS[0], "listen_ip": "127.0.0.1", "state_dir": ""}
SCHEMAS = "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename LIKE 'seafoam%'"
LIBPQ = "postgres://shop:{password}@{server}/shop?"
JDBC = "jdbc:postgresql://{server}/shop?user=shop&password={password}&"

# What the administrator has prepared, the URL, and the schema in which the tables must be.
OWN = "CREATE SCHEMA {} AUTHORIZATION shop;".format
PLACES = {
    "default": ("", LIBPQ, "public"),
    "schema of the user": (OWN("shop"), LIBPQ, "shop"),
    "path of the role": (OWN("app") + "ALTER ROLE shop SET search_path = gone, app", LIBPQ, "app"),
    "options": (OWN("app"), LIBPQ + "options=-csearch_path%3Dapp", "app"),
    "prisma": (OWN('"App"'), LIBPQ + "schema=App", "App"),
    "jdbc": (OWN("app"), JDBC + "currentSchema=app,public", "app"),
    "jdbc with capitals": (OWN('"App"') + OWN("app"), JDBC + "currentSchema=App", "App"),
    "starter": (OWN("app"), JDBC + "currentSchema=public&schema=app", "app"),
}
# URLs with which the last release logs in over TLS.
LOGINS = [
    LIBPQ,
    LIBPQ + "sslmode=require&channel_binding=require",
    LIBPQ + "sslmode=no-verify&pool_timeout=5&unheard_of=1",
    LIBPQ + "sslmode=allow",
    LIBPQ + "sslmode=verify-ca&sslrootcert={files}/ca.crt",
    LIBPQ + "sslmode=verify-full&sslrootcert={files}/ca.crt",
    LIBPQ + "user=by_cert&sslcert={files}/by_cert.crt&sslkey={files}/by_cert.key",
    JDBC + "ssl=true&sslrootcert={files}/ca.crt",
    "postgresql+asyncpg://shop:{password}@{server}/shop?ssl=require",
    f"postgres://shop:{PASSWORD}@{{server}}/shop",
    "postgres://plus:a+b@{server}/shop",
    "jdbc:postgresql://{server}/shop?user=plus&password=a%2Bb",
]


def url(template: str, postgres: Postgres) -> str:
    """Fill in a URL."""
    server, files = f"127.0.0.1:{postgres.port}", postgres.servers.directory
    return template.format(server=server, files=files, password=ENCODED_PASSWORD).rstrip("?")


@pytest.mark.parametrize(
    ("store", "job"),
    [("postgres", ""), ("granted", "mailer"), ("kubernetes", ""), ("kubernetes", "mailer")],
)
def test_one_node_leads_through_an_upgrade_and_a_rollback(
    request: pytest.FixtureRequest,
    *,
    program: Path,
    released: Path,
    current: Path,
    store: str,
    job: str,
) -> None:
    server = request.getfixturevalue(store)
    settings = {**SETTINGS, "arbiter": server.url()}
    with Fleet(program, Path(), **settings) as fleet:
        for name in "abc":
            fleet.start(name, released).ask("lead", job)
        fleet.settle()
        claimed = 0
        for library in (current, released):
            waiting = set("abc")
            while waiting:
                # Replacing the leader first makes each version take over from the other.
                fleet.leader()
                last = tenures(fleet.history)[-1]
                name = last.holder if last.holder in waiting else min(waiting)
                waiting.remove(name)
                fleet.members[name].leave()
                if name == last.holder:
                    fleet.leader(above=last.token)
                fleet.start(name, library).ask("lead", job)
                fleet.settle()
                for member in fleet.members.values():
                    assert member.ask("claim", f"order {claimed + 1}") == "0" * claimed + "1"
                    claimed += 1
                assert fleet.unreadable() == {}
        assert len(tenures(fleet.history)) >= 3
        assert wrong_leaders(fleet.history) == []
        assert wrong_deaths(fleet.history) == []
    if isinstance(server, Postgres):
        assert server.ask(SCHEMAS) == "public"


@pytest.mark.parametrize("store", ["granted", "kubernetes"])
def test_each_version_follows_the_other_and_takes_over_after_its_crash(
    request: pytest.FixtureRequest,
    *,
    program: Path,
    released: Path,
    current: Path,
    store: str,
) -> None:
    arbiter = request.getfixturevalue(store).url()
    with Fleet(program, Path(), arbiter=arbiter, last_will="false", **SETTINGS) as fleet:
        leader = fleet.start("a", released)
        tenure = fleet.leader()
        for name, library in (("b", current), ("c", released)):
            follower = fleet.start(name, library)
            fleet.settle()
            follower.until("missing", "", "")
            leader.kill()
            leader, tenure = follower, fleet.leader(above=tenure.token)
        assert wrong_leaders(fleet.history) == []


@pytest.mark.parametrize("place", PLACES)
def test_both_versions_use_one_table_whichever_creates_it(
    program: Path, released: Path, current: Path, postgres: Postgres, place: str
) -> None:
    prepared, template, schema = PLACES[place]
    postgres.ask(prepared)
    for first, second in ((released, current), (current, released)):
        with Fleet(program, Path(), arbiter=url(template, postgres), **SETTINGS) as fleet:
            assert fleet.start("a", first).ask("claim", "order 1") == "1"
            assert fleet.start("b", second).ask("claim", "order 1") == "0"
        assert postgres.ask(SCHEMAS) == schema
        postgres.ask(f'DROP TABLE "{schema}".seafoam_records, "{schema}".seafoam_names')


def test_the_table_is_found_behind_a_schema_that_was_created_later(
    program: Path, released: Path, current: Path, postgres: Postgres
) -> None:
    with Fleet(program, Path(), arbiter=postgres.url(), **SETTINGS) as fleet:
        assert fleet.start("a", released).ask("claim", "order 1") == "1"
        postgres.ask(OWN("shop"))
        assert fleet.start("b", current).ask("claim", "order 2") == "01"
    assert postgres.ask(SCHEMAS) == "public"


def test_each_url_that_connected_with_tls_still_does(
    program: Path, released: Path, current: Path, granted: Postgres
) -> None:
    granted.servers.certificate("by_cert")
    granted.ask("CREATE USER by_cert IN ROLE shop; CREATE USER plus PASSWORD 'a+b' IN ROLE shop")
    rules = Path(granted.ask("SHOW hba_file"))
    rules.write_text("hostnossl all all all reject\n" + rules.read_text())
    granted.ask("SELECT pg_reload_conf()")

    def claims(template: str) -> list[str]:
        with Fleet(program, Path(), arbiter=url(template, granted), **SETTINGS) as fleet:
            members = (fleet.start("a", released), fleet.start("b", current))
            return [member.ask("claim", "order 1") for member in members]

    assert [(each, found) for each in LOGINS if (found := claims(each)) != ["1", "0"]] == []
    assert claims(LIBPQ + "sslmode=disable") == ["?", "?"], "the control: the server demands TLS"

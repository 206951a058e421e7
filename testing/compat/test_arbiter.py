"""Released and current nodes share the records of one arbiter, and read its URL alike."""

from __future__ import annotations

from pathlib import Path

import pytest

from members import KEYS, Fleet, tenures, wrong_deaths, wrong_leaders
from releases import WITH_ROWS, Release
from stores import ENCODED_PASSWORD, PASSWORD, Postgres, convert_store

pytestmark = pytest.mark.with_arbiter

SETTINGS = {"keys": KEYS[0], "listen_ip": "127.0.0.1", "state_dir": ""}
SCHEMAS = "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename LIKE 'seafoam%'"
LIBPQ = "postgres://shop:{password}@{server}/shop?"
JDBC = "jdbc:postgresql://{server}/shop?user=shop&password={password}&"

# What the administrator has prepared, the URL, and the schema in which 0.2.0 has its table.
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
# URLs with which 0.2.0 logs in over TLS.
LOGINS = [
    LIBPQ,
    LIBPQ + "sslmode=require&channel_binding=require",
    LIBPQ + "sslmode=no-verify&pool_timeout=5&unheard_of=1",
    LIBPQ + "sslmode=allow",
    LIBPQ + "sslmode=verify-ca&sslrootcert={files}/ca.crt",
    LIBPQ + "sslmode=verify-full&sslrootcert={files}/ca.crt",
    LIBPQ + "sslmode=require&gssencmode=require&sslcrl={files}/missing.crl",
    LIBPQ + "user=by_cert&sslcert={files}/by_cert.crt&sslkey={files}/by_cert.key",
    JDBC + "ssl=true&sslrootcert={files}/ca.crt",
    "postgresql+asyncpg://shop:{password}@{server}/shop?ssl=require",
    f"postgres://shop:{PASSWORD}@{{server}}/shop",
    "postgres://plus:a+b@{server}/shop",
    "jdbc:postgresql://{server}/shop?user=plus&password=a+b",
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
    defaults: dict[str, str],
) -> None:
    server = request.getfixturevalue(store)
    settings = {**SETTINGS, "arbiter": server.url()}
    with Fleet(program, Path(), **settings) as fleet:
        for name in "abc":
            fleet.start(name, released).ask("lead", job)
        fleet.settle()
        claimed = 0
        for library, own in ((current, defaults), (released, {})):
            waiting = set("abc")
            while waiting:
                # Replacing the leader first makes each version take over from the other.
                fleet.leader()
                last = tenures(fleet.history)[-1]
                name = last.member if last.member in waiting else min(waiting)
                waiting.remove(name)
                fleet.members[name].leave()
                if name == last.member:
                    fleet.leader(above=last.term)
                fleet.start(name, library, **own).ask("lead", job)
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
    defaults: dict[str, str],
) -> None:
    arbiter = request.getfixturevalue(store).url()
    with Fleet(program, Path(), arbiter=arbiter, last_will="false", **SETTINGS) as fleet:
        leader = fleet.start("a", released)
        tenure = fleet.leader()
        for name, library, own in (("b", current, defaults), ("c", released, {})):
            follower = fleet.start(name, library, **own)
            fleet.settle()
            follower.until("missing", "", "")
            leader.kill()
            leader, tenure = follower, fleet.leader(above=tenure.term)
        assert wrong_leaders(fleet.history) == []


@pytest.mark.before_rows
@pytest.mark.parametrize("old_leads", ["true", "false"])
def test_a_job_passes_between_permits_and_a_node_without_peers(
    program: Path, released: Path, current: Path, granted: Postgres, old_leads: str
) -> None:
    settings = {**SETTINGS, "arbiter": granted.url(), "leader_lease_millis": "3000"}
    with Fleet(program, Path(), **settings) as fleet:
        fleet.start("a", released).ask("lead", "mailer")
        tenure = fleet.leader()
        fleet.start("b", current, peers_enabled="false", leader_eligible="false").ask(
            "lead", "mailer"
        )
        fleet.start("c", current)  # it wants no job, and reports the lead instead
        fleet.members["a"].leave()
        tenure = fleet.leader(above=tenure.term)
        assert tenure.member == "b"
        if old_leads == "true":
            fleet.members["c"].leave()
        fleet.start("a", released, leader_eligible=old_leads).ask("lead", "mailer")
        fleet.wait("the permit", lambda: tenures(fleet.history)[-1].member == "a" or None)
        assert wrong_leaders(line for line in fleet.history if line.member != "c") == []


@pytest.mark.before_rows
@pytest.mark.parametrize("old_leads", [True, False])
def test_the_conversion_to_rows_is_rejected_while_a_released_node_runs(
    program: Path, released: Path, current: Path, postgres: Postgres, *, old_leads: bool
) -> None:
    variables = {"SEAFOAM_ARBITER": postgres.url(), "SEAFOAM_CLUSTER_NAME": "shop"}
    with Fleet(program, Path(), arbiter=postgres.url(), cluster_name="shop", **SETTINGS) as fleet:
        old = fleet.start("a", released, leader_eligible=str(old_leads).lower())
        if not old_leads:
            fleet.start("b", current)
        fleet.leader()
        shown = "SELECT 1 FROM seafoam_records WHERE value ~ ' (writer|legacy)=a'"
        fleet.wait("the record", lambda: postgres.ask(shown) or None)
        with pytest.raises(ChildProcessError, match=r"the node a has version 0\.2"):
            convert_store("rows", **variables)
        assert old.ask("claim", "order 1") == "1"
        if old_leads:
            old.kill()
        else:
            old.leave()
        convert_store("rows", **variables)


@pytest.mark.parametrize("place", PLACES)
def test_both_versions_use_one_table_whichever_creates_it(
    *,
    release: Release,
    program: Path,
    released: Path,
    current: Path,
    postgres: Postgres,
    place: str,
) -> None:
    prepared, template, schema = PLACES[place]
    postgres.ask(prepared)
    versions = [(released, {}), (current, {}), (current, {"defaults": "0.3"})]
    for first in range(len(versions)):
        with Fleet(program, Path(), arbiter=url(template, postgres), **SETTINGS) as fleet:
            results = [
                fleet.start(name, library, **own).ask("claim", "order 1")
                for name, (library, own) in zip(
                    "abc", versions[first:] + versions[:first], strict=True
                )
            ]
        # With these defaults a new cluster has rows, which 0.2.0 must find and refuse to use.
        is_too_old = "defaults" in versions[first][1] and release not in WITH_ROWS
        expected = ["1", "?" if is_too_old else "0", "0"]
        assert (results, postgres.ask(SCHEMAS)) == (expected, schema), versions[first]
        postgres.ask(f'DROP TABLE "{schema}".seafoam_records')


def test_the_table_is_found_behind_a_schema_that_was_created_later(
    program: Path, released: Path, current: Path, postgres: Postgres, defaults: dict[str, str]
) -> None:
    with Fleet(program, Path(), arbiter=postgres.url(), **SETTINGS) as fleet:
        assert fleet.start("a", released).ask("claim", "order 1") == "1"
        postgres.ask(OWN("shop"))
        assert fleet.start("b", current, **defaults).ask("claim", "order 2") == "01"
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

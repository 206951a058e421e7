"""What the tests need of a release, of the current version, and of the stores."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from members import KEYS
from releases import (
    RELEASES,
    TREE,
    WITH_ARBITER,
    WITH_CLAIMS,
    WITH_GROUPS,
    WITH_ROWS,
    Release,
    current_library,
)
from stores import POSTGRES, Kubernetes, Postgres, find, servers

MARKERS = {
    "with_groups": WITH_GROUPS,
    "with_claims": WITH_CLAIMS,
    "with_arbiter": WITH_ARBITER,
    "before_arbiter": tuple(release for release in RELEASES if release not in WITH_ARBITER),
    "with_rows": WITH_ROWS,
    "before_rows": tuple(release for release in RELEASES if release not in WITH_ROWS),
}


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run each test for all releases that have what it tests."""
    if "release" in metafunc.fixturenames:
        chosen: tuple[Release, ...] = RELEASES
        for marker, releases in MARKERS.items():
            if metafunc.definition.get_closest_marker(marker):
                chosen = tuple(release for release in chosen if release in releases)
        names = [release.name for release in chosen]
        metafunc.parametrize("release", chosen, ids=names, indirect=True, scope="session")


@pytest.fixture(scope="session")
def release(request: pytest.FixtureRequest) -> Release:
    """Return a release whose files are there."""
    chosen = request.param
    assert isinstance(chosen, Release)
    chosen.tree()
    return chosen


@pytest.fixture(scope="session")
def released(release: Release) -> Path:
    """Return the folder of the released library."""
    return release.library()


@pytest.fixture(scope="session")
def compiled_packages(release: Release) -> None:
    """Compile the released packages and the command before the timeout of a test begins."""
    if release in WITH_CLAIMS:
        release.packages()


@pytest.fixture(scope="session")
def current(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the folder of today's library."""
    return current_library(tmp_path_factory.mktemp("current") / "lib")


def _compile_member(release: Release, library: Path, made: Path) -> Path:
    flags = ["-std=c11", "-Wall", "-Wextra", "-Werror", "-g", f"-I{release.tree() / 'include'}"]
    sources = [str(TREE / "testing" / "compat" / "member.c")]
    if release in WITH_GROUPS:
        sources += ["-DGROUPS", str(TREE / "testing" / "compat" / "groups.c")]
    if release in WITH_CLAIMS:
        sources += ["-DCLAIMS", str(TREE / "testing" / "compat" / "claims.c")]
    link = [f"-L{library}", "-lseafoam", "-lpthread"]
    subprocess.run(["cc", *flags, *sources, "-o", str(made), *link], check=True)
    return made


@pytest.fixture(scope="session")
def program(release: Release, released: Path) -> Path:
    """Return `member.c`, compiled against the header and the library of the release."""
    return _compile_member(release, released, release.folder / "member")


@pytest.fixture
def current_program(
    release: Release, current: Path, tmp_path_factory: pytest.TempPathFactory
) -> Path:
    """Return `member.c` with the header of the release, for tests that need no released library."""
    return _compile_member(release, current, tmp_path_factory.mktemp("member") / "member")


@pytest.fixture(params=["", KEYS[0]], ids=["plain", "sealed"])
def keys(request: pytest.FixtureRequest) -> str:
    """Return the keys of a cluster: none, or one."""
    return str(request.param)


@pytest.fixture
def postgres() -> Iterator[Postgres]:
    """Yield a server whose database is empty."""
    if POSTGRES is None:
        pytest.skip("PostgreSQL is not installed; run `make setup`")
    with servers() as running:
        yield Postgres(running).create()


@pytest.fixture(scope="module")
def kubernetes() -> Iterator[Kubernetes]:
    """Yield an API server whose account has only the verbs that version 0.2.0 asked for."""
    if not find("kube-apiserver"):
        pytest.skip("run tools/setup_kubernetes.sh")
    with servers() as running:
        server = Kubernetes(running).create()
        server.kubectl("create", "serviceaccount", "old")
        server.kubectl("create", "role", "old", "--verb=get,create,update", "--resource=leases")
        server.kubectl("create", "rolebinding", "old", "--role=old", "--serviceaccount=shop:old")
        server.renew_token("old")
        yield server


@pytest.fixture
def granted(postgres: Postgres) -> Postgres:
    """Return a server whose owner has run the statements in the manual of version 0.2.0."""
    postgres.ask(
        "ALTER DATABASE shop OWNER TO admin; REVOKE CREATE ON SCHEMA public FROM PUBLIC;"
        "CREATE TABLE seafoam_records (cluster text NOT NULL, name text NOT NULL,"
        " value text NOT NULL, written text NOT NULL, PRIMARY KEY (cluster, name));"
        "GRANT SELECT, INSERT, UPDATE ON seafoam_records TO shop"
    )
    return postgres


@pytest.fixture(params=["", "0.3"], ids=["old defaults", "new defaults"])
def defaults(request: pytest.FixtureRequest) -> dict[str, str]:
    """Return the settings that only the current nodes get."""
    return {"defaults": request.param} if request.param else {}

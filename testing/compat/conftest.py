"""What the tests need of the last release, of the current version, and of the stores."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from members import KEYS, compile_member
from releases import CURRENT_BUILD, LAST, Packages, build_current, install_library
from samples import RECORDS_ONLY
from stores import POSTGRES, Kubernetes, Postgres, find, servers


@pytest.fixture(scope="session")
def released() -> Path:
    """Return the directory of the last release's library."""
    return LAST.library()


@pytest.fixture(scope="session")
def released_packages() -> Packages:
    """Return the packages of the last release. As a fixture, the build has no timeout."""
    return LAST.packages()


@pytest.fixture(scope="session", autouse=True)
def current(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build today's version, and return the directory of its library."""
    build_current()
    return install_library(CURRENT_BUILD, tmp_path_factory.mktemp("current"))


@pytest.fixture(scope="session")
def program(released: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return `member.c`, compiled with the header and the library of the last release."""
    return compile_member(LAST.tree(), released, tmp_path_factory.mktemp("member"))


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


@pytest.fixture
def granted(postgres: Postgres) -> Postgres:
    """Return a server with the format *records*, in which the nodes cannot create or delete."""
    postgres.ask(RECORDS_ONLY)
    return postgres


@pytest.fixture(scope="module")
def kubernetes() -> Iterator[Kubernetes]:
    """Yield an API server whose account has only the verbs that the last release asked for."""
    if not find("kube-apiserver"):
        pytest.skip("run tools/setup_kubernetes.sh")
    with servers() as running:
        server = Kubernetes(running).create()
        server.kubectl("create", "serviceaccount", "old")
        server.kubectl("create", "role", "old", "--verb=get,create,update", "--resource=leases")
        server.kubectl("create", "rolebinding", "old", "--role=old", "--serviceaccount=shop:old")
        server.renew_token("old")
        yield server

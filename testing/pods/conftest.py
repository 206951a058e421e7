"""Starts the cluster once, judges the history after each test, and reports the times."""

import contextlib
import os
import shutil
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import programs
import pytest
from collector import collect
from confinement import Host, refusal
from history import History
from kubernetes import Cluster
from shop import RECIPES, Recipe, Shop, in_each

from stores import TOP

LOGS = TOP / "build" / "pods"
TIMES = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options."""
    parser.addoption("--wheel", type=Path, help="install this wheel instead of the tree's build")
    names = [recipe.name for recipe in RECIPES]
    parser.addoption("--recipe", action="append", choices=names, help="deploy only these recipes")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Leave out most of the week, unless LONG=1."""
    if os.environ.get("LONG") != "1":
        items[:] = [item for item in items if not item.get_closest_marker("long")]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Print the duration of each test, and the longest pause of the job in each recipe."""
    for line in terminalreporter.config.stash.get(TIMES, []):
        terminalreporter.write_line(line)


@dataclass
class Site:
    """The cluster and what runs in it."""

    cluster: Cluster
    histories: Mapping[str, History]
    database_url: str
    chosen: Sequence[str] | None
    shops: list[Shop] = field(default_factory=list)

    @contextlib.contextmanager
    def deployed(self, *recipes: Recipe) -> Iterator[list[Shop]]:
        """Deploy recipes by the manual for the duration of a block."""
        wanted = [it for it in recipes if not self.chosen or it.name in self.chosen]
        if not wanted:
            pytest.skip("not chosen by --recipe")
        self.shops = [Shop(self.cluster, it, self.histories[it.name]) for it in wanted]
        in_each(self.shops, lambda shop: shop.deploy(self.database_url))
        yield self.shops
        self.cluster.kubectl("delete", "namespace", "--wait=false", *(it.name for it in wanted))
        self.shops = []


@pytest.fixture(scope="session")
def control() -> Iterator[Host]:
    """Yield the first host, with the examples in its directory."""
    if reason := programs.missing() or refusal():
        # A skip would let the release check pass without a single pod.
        pytest.fail(reason, pytrace=False)
    programs.install()
    shutil.rmtree(LOGS, ignore_errors=True)
    LOGS.mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="pods-") as name:
        directory = Path(name)
        directory.chmod(0o755)
        for example in ("examples/deploy", "examples/tutorial"):
            shutil.copytree(TOP / example, directory / example)
        with contextlib.closing(Host.first(directory, programs.TOOLS, LOGS)) as host:
            yield host


@pytest.fixture(scope="session")
def images(control: Host, pytestconfig: pytest.Config) -> Path:
    """Return the directory with the archives of the images."""
    programs.build_images(control.directory / "images", pytestconfig.getoption("wheel"))
    return control.directory / "images"


@pytest.fixture(scope="session")
def site(control: Host, images: Path, pytestconfig: pytest.Config) -> Iterator[Site]:
    """Yield a cluster that has the images, and a database."""
    cluster = Cluster(control, [images / "pause.tar", images / "shop.tar"])
    with collect(control) as histories:
        yield Site(cluster, histories, cluster.start_database(), pytestconfig.getoption("recipe"))


@pytest.fixture
def shops(deployed: list[Shop], request: pytest.FixtureRequest) -> Iterator[list[Shop]]:
    """Yield the module's shops. After the test, their histories must meet all guarantees."""
    began = time.time()
    for shop in deployed:
        shop.measured_from = shop.measured_from or began
    yield deployed
    ended, pauses = time.time(), []
    for shop in deployed:
        if shop.recipe.coordinates:
            pause_s = shop.history.longest_pause_s(shop.measured_from, ended)
            pauses.append(f"{shop.recipe.name} {pause_s:.1f} s")
        shop.measured_from = 0.0
    request.config.stash.setdefault(TIMES, []).append(
        f"{request.node.name}: {ended - began:.0f} s at load {os.getloadavg()[0]:.1f}; "
        f"longest pause of the job: {', '.join(pauses)}"
    )
    assert [(it.recipe.name, text) for it in deployed for text in it.history.violations()] == []

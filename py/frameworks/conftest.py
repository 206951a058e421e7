"""Fixtures that keep the clusters of different tests apart."""

import os
from collections.abc import Iterator

import pytest
from seafoam import _shared, blocking
from support import own

from harness import store_directory
from harness.slow import pytest_collection_modifyitems, pytest_configure  # noqa: F401 - hooks

# For the programs of tests without a `seed`.
os.environ["XDG_STATE_HOME"] = store_directory()


@pytest.fixture(scope="module")
def seed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[blocking.Cluster]:
    """Start a node, which the shared clusters of this process and of its children join."""
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("SEAFOAM_")]:
            patch.delenv(name)
        patch.setenv("SEAFOAM_STORE_DIR", str(tmp_path_factory.mktemp("store")))
        with blocking.Cluster(**own(name="seed")) as cluster:
            patch.setenv("SEAFOAM_CLUSTER_NAME", cluster.get("cluster_name"))
            patch.setenv("SEAFOAM_INITIAL_HOSTS", cluster.local_node().address)
            patch.setenv("SEAFOAM_ARBITER", "none")  # the tests can run in a container
            patch.setenv("SEAFOAM_LISTEN_PORT", "0")
            patch.setenv("SEAFOAM_MULTICAST_ENABLED", "false")
            yield cluster
            _shared.leave()

"""A node that writes to its disk for each call keeps its threads, and a voter also its file."""

import contextlib
import sys
from pathlib import Path

import pytest
from seafoam.blocking import Cluster

from harness import free_port

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

# A process has at most this many threads that wait for the disk.
DISK_THREADS = 4


def node(directory: Path, *, is_voter: bool) -> Cluster:
    port = free_port()
    voter = {"lighthouses": f"127.0.0.1:{port}", "state_dir": str(directory / "state")}
    return Cluster(
        cluster_name=directory.name,
        listen_ip="127.0.0.1",
        listen_port=port,
        multicast_enabled=False,
        store_dir=str(directory / "store"),
        **(voter if is_voter else {"arbiter": "none"}),
    )


def waiting_threads() -> set[str]:
    threads = set()
    for task in Path("/proc/self/task").iterdir():
        with contextlib.suppress(OSError):
            if (task / "comm").read_text() == "seafoam-waits\n":
                threads.add(task.name)
    return threads


def descriptors_of(file: Path) -> set[str]:
    descriptors = set()
    for link in Path("/proc/self/fd").iterdir():
        with contextlib.suppress(OSError):
            if link.readlink() == file:
                descriptors.add(link.name)
    return descriptors


def use(cluster: Cluster, name: str) -> None:
    assert cluster.claim(name, remember=600, timeout=30)
    with cluster.try_lock(name, timeout=30) as lock:
        assert lock


@pytest.mark.parametrize("is_voter", [False, True])
def test_further_calls_start_no_threads(tmp_path: Path, *, is_voter: bool) -> None:
    with node(tmp_path, is_voter=is_voter) as cluster:
        use(cluster, "first")
        seen = set()
        for number in range(30):
            use(cluster, f"name {number}")
            threads = waiting_threads()
            assert threads, "the thread of the last write has exited"
            seen |= threads
    # The margin is for the threads of the start, which may not have exited yet.
    assert len(seen) <= 2 * DISK_THREADS


def test_a_voter_keeps_its_file_open_until_it_closes(tmp_path: Path) -> None:
    file = tmp_path.resolve() / "state" / "claims"
    with node(tmp_path, is_voter=True) as cluster:
        use(cluster, "first")
        descriptors = descriptors_of(file)
        assert len(descriptors) == 1
        for number in range(10):
            use(cluster, f"name {number}")
            assert descriptors_of(file) == descriptors
    assert not descriptors_of(file)


# Safety test: never retried.
@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_voter_notices_that_its_open_file_has_lost_its_name(
    tmp_path: Path, *, is_replaced: bool
) -> None:
    file, copy = tmp_path / "state" / "claims", tmp_path / "copy"
    with node(tmp_path, is_voter=True) as cluster:
        use(cluster, "first")
        if is_replaced:
            copy.write_bytes(file.read_bytes())
            copy.replace(file)
        else:
            file.unlink()
        assert cluster.claim("second", remember=600, timeout=30)
        # What a crash would leave. A node that closes writes the whole file again.
        stored = file.read_bytes()
    file.write_bytes(stored)
    with node(tmp_path, is_voter=True) as cluster:
        assert not cluster.claim("second", remember=600, timeout=30)

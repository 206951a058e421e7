"""A member in the process of the test, and a directory in which other members run."""

import contextlib
import shutil
import signal
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import seafoam
from runtimes import HOSTS, TOP, Command
from seafoam import blocking

from harness import Process, clean_environment, store_directory, until

# Behind a shell's `&`, SIGINT is ignored, and the hosts would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)


@dataclass
class Stage:
    """The cluster and the processes of one test."""

    cluster: blocking.Cluster
    directory: Path
    environment: dict[str, str]
    cleanup: contextlib.ExitStack

    def start(self, command: Command, **more: str) -> Process:
        """Start a process that is killed after the test, with its children."""
        log = self.directory / f"{uuid.uuid4()}.log"
        env = self.environment | more
        process = Process(command, log=log, env=env, cwd=self.directory, own_group=True)
        self.cleanup.callback(lambda: print(process.describe()))
        return self.cleanup.enter_context(process)

    def run(self, host: str, program: Path, **more: str) -> Process:
        """Start a copy of a program in a host. JavaScript finds the package beside the copy."""
        return self.start(HOSTS[host](Path(shutil.copy(program, self.directory))), **more)

    @staticmethod
    def line(process: Process, beginning: str) -> str:
        """Wait for a line of a process, and return its rest."""

        def found() -> list[str]:
            has_exited = process.poll() is not None
            lines = [it for it in process.output().split("\n")[:-1] if it.startswith(beginning)]
            assert lines or not has_exited, f"the process has exited before {beginning!r}"
            return lines

        return until(beginning, found)[0].removeprefix(beginning).strip()


@pytest.fixture
def stage(tmp_path: Path) -> Iterator[Stage]:
    """Yield a cluster on loopback that only the processes of this test join."""
    name, key = f"hosts-{uuid.uuid4()}", seafoam.generate_key()
    cluster = blocking.Cluster(
        name="observer",
        cluster_name=name,
        keys=key,
        arbiter="none",
        store_dir=store_directory(),
        listen_ip="127.0.0.1",
        listen_port=0,
        multicast_enabled=False,
    )
    (tmp_path / "package.json").write_text('{ "type": "module" }\n')
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules" / "seafoam").symlink_to(TOP / "node")
    with cluster, contextlib.ExitStack() as cleanup:
        environment = clean_environment() | {
            "SEAFOAM_CLUSTER_NAME": name,
            "SEAFOAM_KEYS": key,
            "SEAFOAM_ARBITER": "none",
            "SEAFOAM_STORE_DIR": store_directory(),
            "SEAFOAM_LISTEN_IP": "127.0.0.1",
            "SEAFOAM_LISTEN_PORT": "0",
            "SEAFOAM_MULTICAST_ENABLED": "false",
            "SEAFOAM_INITIAL_HOSTS": cluster.local_node().address,
            "PYTHONUNBUFFERED": "1",
            "NO_COLOR": "1",
            # Otherwise Bun sends crash reports, and Deno looks for updates.
            "DO_NOT_TRACK": "1",
            "DENO_NO_UPDATE_CHECK": "1",
            "DENO_DIR": str(tmp_path / "deno"),
        }
        yield Stage(cluster, tmp_path, environment, cleanup)

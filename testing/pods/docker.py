"""A Docker engine in rootless mode, on a host without links."""

import contextlib
import json
import sysconfig
from collections.abc import Iterator
from pathlib import Path

from confinement import Host
from kubernetes import PATIENCE_S, poll

SETTINGS = {
    "rootless": True,
    "hosts": ["unix:///run/docker.sock"],
    "storage-driver": "overlay2",
    "userland-proxy": False,
    "dns": ["127.0.0.1"],
    "deprecated-key-path": "/run/docker-key.json",  # the default is in the machine's /etc
}


@contextlib.contextmanager
def engine(control: Host, images: Path) -> Iterator[Host]:
    """Yield a host whose engine has the images of the Compose files."""
    with contextlib.closing(control.nested()) as host:
        host.shell("ip link set lo up; mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/lib")
        libraries = f"{host.directory}/tools/debian/usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
        variables = (f"LD_LIBRARY_PATH={libraries}", f"XTABLES_LIBDIR={libraries}/xtables")
        config = f"--config-file={host.write('docker.json', json.dumps(SETTINGS))}"
        host.start("dockerd", "env", *variables, "XDG_RUNTIME_DIR=/run", "dockerd", config)
        poll("Docker runs", lambda: host.run("docker", "version"))
        for file in ("tools/postgres.tar", images / "example.tar", images / "tutorial-billing.tar"):
            host.run("docker", "load", f"--input={file}", within_s=PATIENCE_S)
        host.run("docker", "tag", "example", "shop")
        yield host

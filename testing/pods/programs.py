"""Installs the servers into .tools/pods, and builds the images. Only `install` uses the network."""

import shutil
import tempfile
from pathlib import Path

from buildah import Builder, conda, pack_wheel, run

from stores import POSTGRES, TOP, find

TOOLS = TOP / ".tools" / "pods"
CONDA = (
    *(f"kubernetes-{part}=1.34" for part in ("server", "node", "client")),
    *("etcd", "coredns", "docker-compose"),
)
# They are unpacked and not installed, because some would start a service.
DEBIAN = (
    *("containerd", "runc", "containernetworking-plugins", "catatonit", "docker.io", "iptables"),
    *("libxtables12", "libnftnl11", "libmnl0", "libnetfilter-conntrack3", "libnfnetlink0"),
)
PROGRAMS = ("apt-get", "buildah", "bwrap", "ip", "micromamba", "nsenter", "openssl", "setpriv")

PAUSE = """FROM scratch
COPY catatonit /
ENTRYPOINT ["/catatonit", "-P"]
"""
# The import writes the bytecode that each pod would otherwise compile at its start.
APPLICATION = """FROM example
COPY application.py fastapi_app.py
USER 0
RUN python -c "import fastapi_app, uvicorn; uvicorn.Config(fastapi_app.app).load()"
USER 65534
"""
DATABASE = """FROM python:3.15-slim
COPY postgresql /opt/postgresql
COPY postgres.sh /
RUN echo postgres:x:999:999::/:/bin/sh >/etc/passwd && install -d -o 999 /var/lib/postgresql/data
ENV PATH=/opt/postgresql/bin:/bin PGDATA=/var/lib/postgresql/data
USER 999
CMD ["sh", "/postgres.sh"]
"""


def missing() -> str | None:
    """Return which programs the machine lacks, or None."""
    absent = [name for name in PROGRAMS if not find(name)] + ([] if POSTGRES else ["PostgreSQL"])
    return f"not installed: {', '.join(absent)}" if absent else None


def install() -> None:
    """Download the servers, and build the substitute images, unless an earlier call has done so."""
    wanted, stamp = " ".join([*CONDA, *DEBIAN]), TOOLS / "installed"
    if stamp.exists() and stamp.read_text() == wanted:
        return
    shutil.rmtree(TOOLS, ignore_errors=True)
    (TOOLS / "debian").mkdir(parents=True)
    conda(TOOLS / "conda", *CONDA)
    with tempfile.TemporaryDirectory() as downloads:
        run("env", f"--chdir={downloads}", "apt-get", "download", "-qq", *DEBIAN)
        for package in Path(downloads).glob("*.deb"):
            run("dpkg", "--extract", package, TOOLS / "debian")
    (TOOLS / "debian/usr/sbin/iptables").symlink_to("iptables-nft")
    run("chmod", "-R", "a+rX", TOOLS)
    builder = Builder(TOOLS / "images")
    builder.build_base()
    with tempfile.TemporaryDirectory() as name:
        context = Path(name)
        conda(context / "postgresql", "--relocate-prefix=/opt/postgresql", "postgresql=17")
        shutil.copy(Path(__file__).with_name("postgres.sh"), context)
        (context / "Dockerfile").write_text(DATABASE)
        builder.save("postgres:17", TOOLS / "postgres.tar", context)
    stamp.write_text(wanted)


def build_images(directory: Path, wheel: Path | None) -> None:
    """Write NAME.tar for each image, with `wheel` or else with the tree's last build.

    The examples' Dockerfiles build `example` and `tutorial-billing`. `shop` is `example` with the
    application of the check.
    """
    builder = Builder(TOOLS / "images")
    directory.mkdir()
    with tempfile.TemporaryDirectory() as name:
        context = Path(name)
        shutil.copytree(TOP / "examples/python", context / "examples/python")
        shutil.copy(Path(__file__).with_name("application.py"), context)
        shutil.copy(TOOLS / "debian/usr/bin/catatonit", context)
        if wheel:
            (context / "dist").mkdir()
            shutil.copy(wheel, context / "dist")
        else:
            pack_wheel(context / "dist")
        example = (TOP / "examples/deploy/Dockerfile").read_text()
        for tag, recipe in {"pause": PAUSE, "example": example, "shop": APPLICATION}.items():
            (context / "Dockerfile").write_text(recipe)
            builder.save(tag, directory / f"{tag}.tar", context)
        tutorial = (f"--build-context=wheels={context}/dist", TOP / "examples/tutorial")
        builder.save("tutorial-billing", directory / "tutorial-billing.tar", *tutorial)

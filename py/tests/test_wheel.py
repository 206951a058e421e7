"""The wheel: what it contains, and that it works.

SEAFOAM_WHEEL names the one that is tried. `make weekly PART=fresh-clone` builds and passes it.
"""

import email
import os
import re
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
import seafoam
from support import SECONDS, TREE

PACKAGE = TREE / "py" / "python" / "seafoam"
GIVEN = os.environ.get("SEAFOAM_WHEEL")
pytestmark = [pytest.mark.slow, pytest.mark.timeout(240)]


@pytest.fixture(scope="module")
def wheel() -> Path:
    if not GIVEN:
        pytest.skip("SEAFOAM_WHEEL is not set; the part fresh-clone runs these tests")
    return Path(GIVEN)


PROGRAM = """
import asyncio, os
import seafoam
from seafoam import blocking

own = dict(listen_port=0, multicast_enabled=False, cluster_name=f"wheel-{os.getpid()}")
seen = []

async def main():
    async with seafoam.Cluster(name="one", **own) as one:
        events = one.events(kinds="broadcast")
        one.on_broadcast(lambda origin, data: seen.append(data))
        seed = one.local_node().address
        with blocking.Cluster(name="two", initial_hosts=[seed], **own) as two:
            two.ready(2, timeout=20)
            await one.ready(2, timeout=20)
            two.broadcast("hello")
            async for event in events:
                match event:
                    case seafoam.BroadcastEvent(origin=origin, bytes=b"hello"):
                        print(origin.name)
                        break
        while not seen:
            await asyncio.sleep(0.001)

asyncio.run(main())
try:
    seafoam.Cluster(listen_port="many")
except ValueError as error:
    print(error.code)
print(seafoam.__file__)
"""


def test_the_wheel_works(wheel: Path, tmp_path: Path) -> None:
    target = tmp_path / "site"
    pip = [sys.executable, "-m", "pip", "install"]
    quiet = ["--quiet", "--disable-pip-version-check", "--no-deps", "--no-index"]
    subprocess.run([*pip, *quiet, "--no-compile", "--target", str(target), str(wheel)], check=True)
    done = subprocess.run(
        [sys.executable, "-W", "error", "-c", PROGRAM],
        env={**os.environ, "PYTHONPATH": str(target)},
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=SECONDS * 2,
        check=False,
    )
    assert (done.returncode, done.stderr) == (0, "")
    place = target / "seafoam" / "__init__.py"
    assert done.stdout == f"two\ninvalid_config\n{place}\n"


def test_the_wheel_is_tagged_for_the_stable_abi(wheel: Path) -> None:
    _, version, python, abi, platform = wheel.stem.split("-")
    assert (version, python, abi) == (seafoam.__version__, "cp315", "abi3")
    assert "linux" in platform
    if GIVEN:
        assert "manylinux2014" in platform


def test_the_wheel_contains_only_the_package(wheel: Path) -> None:
    expected = {path.name for path in PACKAGE.glob("*.py*") if path.suffix in {".py", ".pyi"}}
    with zipfile.ZipFile(wheel) as archive:
        names = [name for name in archive.namelist() if ".dist-info/" not in name]
        if GIVEN:
            stem = "-".join(wheel.name.split("-")[:2])
            names.remove(f"{stem}.data/scripts/seafoam")
        packed = {Path(name).name for name in names if name.startswith("seafoam/")}
        assert len(packed) == len(names)
        assert packed == expected | {"py.typed", "_native.abi3.so"}
        module = archive.read("seafoam/_native.abi3.so")
        assert b"publish_now" not in module  # the door for measurements
        if GIVEN:
            assert max(map(int, re.findall(rb"GLIBC_2\.(\d+)", module))) <= 17
        about = next(name for name in archive.namelist() if name.endswith(".dist-info/METADATA"))
        metadata = email.message_from_bytes(archive.read(about))
    assert metadata["Requires-Python"] == ">=3.15"
    assert metadata["License-Expression"] == "Apache-2.0"
    assert metadata.get_all("Requires-Dist") is None

"""What the packages for Java contain, with small files in the place of the libraries."""

from __future__ import annotations

import hashlib
import io
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import pytest
from builder import java
from builder.platforms import PLATFORMS
from builder.tree import version

# Where Library.java looks for them.
LIBRARIES = {
    "linux-x64": "libseafoam.so",
    "linux-arm64": "libseafoam.so",
    "linux-x64-musl": "libseafoam.so",
    "linux-arm64-musl": "libseafoam.so",
    "macos-arm64": "libseafoam.dylib",
    "macos-x64": "libseafoam.dylib",
    "windows-x64": "seafoam.dll",
}
STEM = f"seafoam-maven/seafoam/seafoam/{version()}/seafoam-{version()}"


def unpacked(content: bytes) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


@pytest.fixture(scope="module")
def packages(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    if reason := java.lacking():
        pytest.skip(reason)
    folders = {platform: tmp_path_factory.mktemp(platform.name) for platform in PLATFORMS}
    for platform, folder in folders.items():
        (folder / platform.libraries["shared"]).write_text(platform.name)
    return java.build(folders, "the bill", tmp_path_factory.mktemp("dist"))


def test_the_jar_has_the_library_of_every_platform(packages: tuple[Path, Path]) -> None:
    files = unpacked(packages[0].read_bytes())
    natives = {
        path: it.decode() for path, it in files.items() if path.startswith("seafoam/native/")
    }
    assert natives == {f"seafoam/native/{name}/{file}": name for name, file in LIBRARIES.items()}
    assert next(iter(files)) == "META-INF/MANIFEST.MF"
    assert files["META-INF/sbom/cdx.json"] == b"the bill"
    assert files["module-info.class"][6:8] == (66).to_bytes(2, "big"), "the format of Java 22"


def test_the_repository_has_sources_javadoc_and_no_dependencies(
    packages: tuple[Path, Path],
) -> None:
    jar, repository = packages
    files = unpacked(repository.read_bytes())
    for ending in (".jar", "-sources.jar", "-javadoc.jar", ".pom"):
        assert (
            files[f"{STEM}{ending}.sha1"].decode() == hashlib.sha1(files[STEM + ending]).hexdigest()
        )
    assert files[f"{STEM}.jar"] == jar.read_bytes()
    assert {"seafoam/Cluster.java", "seafoam/Node.java"} <= unpacked(
        files[f"{STEM}-sources.jar"]
    ).keys()
    assert (
        b"heartbeatMillis" in unpacked(files[f"{STEM}-javadoc.jar"])["seafoam/seafoam/Config.html"]
    )
    pom = ElementTree.fromstring(files[f"{STEM}.pom"])
    assert pom.findtext("{*}version") == version()
    assert pom.find("{*}dependencies") is None

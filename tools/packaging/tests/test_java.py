"""What the packages for Java contain, with small files in the place of the libraries."""

import hashlib
import io
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import pytest
from builder import java, names
from builder.platforms import PLATFORMS
from builder.tree import TREE, version

# Where Bundle.java looks for them.
LIBRARIES = {
    "linux-x64": "libseafoam.so",
    "linux-arm64": "libseafoam.so",
    "linux-x64-musl": "libseafoam.so",
    "linux-arm64-musl": "libseafoam.so",
    "macos-arm64": "libseafoam.dylib",
    "macos-x64": "libseafoam.dylib",
    "windows-x64": "seafoam.dll",
}
GROUP = names.read().maven_group.replace(".", "/")
STEM = f"seafoam-maven/{GROUP}/seafoam/{version()}/seafoam-{version()}"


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
    return java.build(folders, tmp_path_factory.mktemp("dist"), has_starter=False)


def test_the_jar_has_the_library_of_every_platform(packages: tuple[Path, Path]) -> None:
    files = unpacked(packages[0].read_bytes())
    natives = {
        path: it.decode() for path, it in files.items() if path.startswith("seafoam/native/")
    }
    assert natives == {f"seafoam/native/{name}/{file}": name for name, file in LIBRARIES.items()}
    assert next(iter(files)) == "META-INF/MANIFEST.MF"
    assert b"pkg:cargo/tokio@" in files["META-INF/sbom/cdx.json"]
    assert b"Tokio Contributors" in files["META-INF/licenses/NOTICE"]
    assert b"Apache License" in files["META-INF/licenses/LICENSE"]
    assert files["module-info.class"][6:8] == (69).to_bytes(2, "big"), "the format of Java 25"


def test_the_repository_has_sources_javadoc_and_no_dependencies(
    packages: tuple[Path, Path],
) -> None:
    jar, repository = packages
    files = unpacked(repository.read_bytes())
    for ending in (".jar", "-sources.jar", "-javadoc.jar", ".pom"):
        for kind in ("md5", "sha1"):
            checksum = hashlib.new(kind, files[STEM + ending]).hexdigest()
            assert files[f"{STEM}{ending}.{kind}"].decode() == checksum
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
    required = ("groupId", "name", "description", "url", "licenses/license/name", "scm/url")
    for path in (*required, "developers/developer/name", "scm/connection"):
        assert "@" not in (pom.findtext("{*}" + path.replace("/", "/{*}")) or "@"), path


def test_a_chosen_group_gets_a_relocation_and_a_signed_bundle(
    packages: tuple[Path, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if shutil.which("gpg") is None:
        pytest.skip("gpg is not installed")
    chosen = names.Names(maven_group="org.example", developer="A & B")
    monkeypatch.setattr(names, "read", lambda: chosen)
    (tmp_path / "libseafoam.so").touch()
    _, repository = java.build({PLATFORMS[0]: tmp_path}, tmp_path, has_starter=False)
    files, file = unpacked(repository.read_bytes()), f"seafoam/{version()}/seafoam-{version()}"
    moved = ElementTree.fromstring(files[f"seafoam-maven/seafoam/{file}.pom"])
    assert moved.findtext(".//{*}relocation/{*}groupId") == "org.example"
    pom = ElementTree.fromstring(files[f"seafoam-maven/org/example/{file}.pom"])
    assert pom.findtext(".//{*}developer/{*}name") == "A & B"

    (tmp_path / "gpg").mkdir(mode=0o700)
    monkeypatch.setenv("GNUPGHOME", str(tmp_path / "gpg"))
    sign = [sys.executable, str(TREE / "tools" / "packaging" / "java" / "sign.py")]
    try:
        create = ["gpg", "--batch", "--passphrase=", "--quick-generate-key", "test", "ed25519"]
        subprocess.run(create, check=True)
        subprocess.run([*sign, repository, tmp_path / "bundle.zip"], check=True)
        shutil.unpack_archive(tmp_path / "bundle.zip", tmp_path / "bundle")
        assert [path.name for path in (tmp_path / "bundle").iterdir()] == ["org"]
        for ending in (".jar", "-sources.jar", "-javadoc.jar", ".pom"):
            signed = f"{tmp_path}/bundle/org/example/{file}{ending}"
            subprocess.run(["gpg", "--verify", f"{signed}.asc", signed], check=True)
        wrong = subprocess.run([*sign, packages[0], tmp_path / "wrong.zip"], check=False)
        assert (wrong.returncode, (tmp_path / "wrong.zip").exists()) == (1, False)
    finally:
        subprocess.run(["gpgconf", "--kill", "gpg-agent"], check=True)

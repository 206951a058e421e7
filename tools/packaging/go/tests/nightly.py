"""Build the module as a release does, twice, and run programs with it in bare root folders.

This compiles the optimised engine twice, so `pytest tools/packaging` does not collect it. GO_MODULE
names a module that was built already.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from test_module import (
    HOST,
    IGNORED,
    OWN_PATH,
    TREE,
    VERSION,
    install,
    new_user,
    release,
    run,
    write_program,
)

pytestmark = pytest.mark.timeout(3600)
USER = {"GOFLAGS": "-mod=mod", "GOTOOLCHAIN": "local", "GOWORK": "off", "LD_LIBRARY_PATH": ""}
GLIBC = r"(?<!\S)/\S*(?:ld-linux\S*|lib(?:c|m|dl|pthread)\.so\.\d)"


def clone(folder: Path) -> Path:
    """Return a new checkout of the last commit."""
    run(TREE, "git", "clone", "--quiet", "--shared", "--no-checkout", ".", str(folder))
    run(folder, "git", "checkout", "--quiet", run(TREE, "git", "rev-parse", "HEAD").strip())
    return folder


@pytest.fixture(scope="module")
def module(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked module for this machine."""
    if given := os.environ.get("GO_MODULE"):
        return Path(given).resolve()
    folder = tmp_path_factory.mktemp("first")
    tree = clone(folder / "tree")
    words = ("tools/packaging/build.py", "host", "--no-trials", "--for", "go")
    run(tree, sys.executable, *words, CARGO_TARGET_DIR=str(tree / "target"))
    (archive,) = tree.glob("dist/seafoam-go-*.tar.gz")
    shutil.unpack_archive(archive, folder)
    return folder / archive.name.removesuffix(".tar.gz")


@pytest.fixture
def program(module: Path, tmp_path: Path) -> Path:
    """The folder of a program, as a clone of a team that vendors has it."""
    folder = write_program(tmp_path, OWN_PATH, USER)
    install(folder, str(module), USER)
    run(folder, "go", "mod", "vendor", **USER)
    (folder / ".gitignore").write_text(IGNORED)
    run(folder, "git", "init", "--quiet")
    run(folder, "git", "clean", "-dfXq")
    return folder


def run_in(root: Path) -> str:
    """Run /program with nothing but a root folder and a loopback network."""
    chroot = shutil.which("chroot") or "/usr/sbin/chroot"
    if subprocess.run(["unshare", "-rn", "true"], check=False).returncode != 0:
        pytest.skip("this user cannot create namespaces")
    script = f"ip link set lo up && exec env -i {chroot} . /program"
    return run(root, "unshare", "-rn", "sh", "-c", script)


def test_another_build_has_the_same_bytes(module: Path, tmp_path: Path) -> None:
    tree = clone(tmp_path / "another" / "place")
    # Another home for cargo, with the downloads and the settings of this one.
    home, own = tmp_path / "cargo", Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
    (home / "registry").mkdir(parents=True)
    for name in ("registry/index", "registry/cache", "config.toml"):
        if (own / name).exists():
            (home / name).symlink_to(own / name)
    other = {"CARGO_HOME": str(home), "CARGO_TARGET_DIR": str(tmp_path / "target")}
    other["ZIG_GLOBAL_CACHE_DIR"] = str(tmp_path / "zig")
    said = run(tree, sys.executable, "tools/packaging/rebuild.py", str(module), **other)
    equal = re.findall(r"^equal (\w+) (\S+)$", said, re.MULTILINE)
    listed = re.findall(r"(\w+)  (\S+)", (module / "SHA256SUMS").read_text())
    assert sorted(equal) == sorted(listed) != []

    changed = shutil.copytree(module, tmp_path / "changed")
    with (changed / listed[0][1]).open("ab") as file:
        file.write(b"\0")
    said = run(
        tree, "sh", "-c", f"! {sys.executable} tools/packaging/rebuild.py {changed}", **other
    )
    assert said.count("DIFFERENT") == 1


def test_a_vendored_copy_says_what_it_contains(program: Path) -> None:
    copy = program / "vendor" / OWN_PATH
    run(copy, "sha256sum", "--check", "--strict", "SHA256SUMS")
    components = json.loads((copy / "seafoam.cdx.json").read_text())["components"]
    crates = {f"{each['name']} {each['version']}" for each in components if "hashes" in each}
    notice = " ".join((copy / "NOTICE").read_text().split())
    assert any(each.startswith("tokio ") for each in crates)
    assert [each for each in crates if each not in notice or each.startswith("pyo3")] == []


def test_the_dockerfile_gives_a_program_for_scratch(program: Path, tmp_path: Path) -> None:
    (build,) = re.findall(r"^RUN (go build .*)$", (TREE / "docs/reference/go.md").read_text(), re.M)
    (root := tmp_path / "root").mkdir()
    offline = {**USER, "GOFLAGS": "", "GOPROXY": "off", "CGO_ENABLED": "1"}
    run(program, "sh", "-c", build.replace(" /program", f" {root}/program"), **offline)
    assert "two nodes have met" in run_in(root)
    said = run(program, "sh", "-c", f"! {build}", **{**offline, "CGO_ENABLED": "0"})
    assert "needs CGO_ENABLED=1" in said


def test_a_usual_program_needs_only_glibc(program: Path, tmp_path: Path) -> None:
    root = tmp_path / "root"
    (root / "tmp").mkdir(parents=True)
    settings = {**USER, "GOFLAGS": "", "CGO_ENABLED": "0"}
    run(program, "go", "build", "-o", str(root / "program"), ".", **settings)
    (engine,) = program.glob(f"vendor/{OWN_PATH}/lib/*/engine.bin")
    for name in set(re.findall(GLIBC, run(root, "ldd", "program", str(engine)))):
        (root / name[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(name, root / name[1:])
    assert "two nodes have met" in run_in(root)


@pytest.mark.parametrize("inside", [True, False], ids=["in the library", "as a module"])
def test_a_library_needs_no_replacement(module: Path, tmp_path: Path, inside: bool) -> None:
    """A program imports a library that has relocated the module, and has no `replace` line."""
    user = new_user(tmp_path)
    library, address = tmp_path / "library", f"{HOST}/library.git"
    copy = library / "third_party" / "seafoam" if inside else library
    shutil.copytree(module, copy)
    if inside:
        run(library, "go", "mod", "init", address, **user)
    said = run(copy, "go", "run", "./cmd/relocate", *([] if inside else [address]), **user)
    path = f"{address}/third_party/seafoam" if inside else address
    assert f'Import "{path}"' in said
    run(library, "go", "mod", "tidy", **user)
    release(library)
    program = write_program(tmp_path, path, user)
    run(program, "go", "get", f"{address}@{VERSION}", **user)
    assert "two nodes have met" in run(program, "go", "run", ".", **user)

"""Install the module as a user does: from a git repository, into an empty folder.

The library is that of `cargo build --release -p seafoam-ffi`. The module proxy provides the one
dependency.
"""

import os
import re
import resource
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

pytestmark = [
    pytest.mark.skipif(shutil.which("go") is None, reason="go is not installed"),
    pytest.mark.timeout(600),  # Go compiles its standard library once for each mode
]

TREE = Path(__file__).resolve().parents[4]
BUILT = Path(os.environ.get("LIBRARY_DIR", TREE / "target" / "release"))
HOST = "git.internal"
OWN_PATH = "seafoam.internal/seafoam"
VERSION = "v0.1.0"
# Lines of common .gitignore files for Go and C.
IGNORED = "*.exe\n*.dll\n*.so\n*.dylib\n*.test\n*.out\n*.o\n*.a\n"
REFUSALS = ("refused.go", "scratch_none.go", "unsupported.go")

PROGRAM = """\
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"MODULE"
)

func start(ctx context.Context, seeds ...string) *seafoam.Cluster {
	cluster, err := seafoam.Start(ctx, seafoam.WithListenIP("127.0.0.1"), seafoam.WithListenPort(0),
		seafoam.WithMulticastEnabled(false), seafoam.WithInitialHosts(seeds...))
	if err != nil {
		log.Fatal(err)
	}
	return cluster
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	first := start(ctx)
	node, err := first.LocalNode()
	if err != nil {
		log.Fatal(err)
	}
	second := start(ctx, node.Address)
	if err := second.Ready(ctx, 2); err != nil {
		log.Fatal(err)
	}
	fmt.Println("two nodes have met")
}
"""


def run(folder: Path, *words: str, **environment: str) -> str:
    """Run a command and return its output."""
    done = subprocess.run(
        words,
        cwd=folder,
        env={**os.environ, **environment},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert done.returncode == 0, f"{' '.join(words)}\n{done.stdout}"
    return done.stdout


def publish(folder: Path, path: str) -> None:
    """Make a repository with the module and a tag."""
    libraries = folder / "libraries"
    target = libraries / "x86_64-unknown-linux-gnu"
    target.mkdir(parents=True)
    (target / "libseafoam.so").symlink_to(BUILT / "libseafoam.so")
    module = folder / "seafoam"
    script = str(TREE / "tools" / "packaging" / "go" / "module.py")
    words = ("--libs", str(libraries), "--out", str(module), "--path", path, "--version", VERSION)
    run(folder, sys.executable, script, *words)
    release(module)


def release(module: Path) -> None:
    """Commit a folder, and tag it."""
    run(module, "git", "init", "--quiet")
    run(module, "git", "add", "--force", ".")
    own = ("-c", "user.name=release", "-c", "user.email=release@example.org")
    run(module, "git", *own, "commit", "--quiet", "--message", "Release")
    run(module, "git", "tag", VERSION)


@pytest.fixture
def user(tmp_path: Path) -> dict[str, str]:
    return new_user(tmp_path)


def new_user(tmp_path: Path) -> dict[str, str]:
    """Return the environment of a user who has downloaded nothing yet."""
    return {
        "CGO_ENABLED": "0",
        "GOFLAGS": "-mod=mod -modcacherw",
        "GOMODCACHE": str(tmp_path / "modules"),
        "GOPRIVATE": HOST,
        "GOTOOLCHAIN": "local",
        "GOWORK": "off",
        "LD_LIBRARY_PATH": "",
        # The host is this folder.
        "GIT_CONFIG_COUNT": "1",
        "GIT_CONFIG_KEY_0": f"url.file://{tmp_path}/.insteadOf",
        "GIT_CONFIG_VALUE_0": f"https://{HOST}/",
    }


def write_program(folder: Path, path: str, user: dict[str, str]) -> Path:
    """Make an empty module with a program of two nodes."""
    program = folder / "program"
    program.mkdir()
    (program / "main.go").write_text(PROGRAM.replace("MODULE", path))
    run(program, "go", "mod", "init", "example.org/program", **user)
    return program


def install(program: Path, place: str, user: dict[str, str]) -> None:
    """Run the commands of the manual, and check that Go does not look for the private name."""
    manual = (TREE / "docs/reference/go.md").read_text()
    (commands,) = re.findall(r"```sh\n(go mod edit .*?)```", manual, re.DOTALL)
    commands = commands.replace("PLACE", place).replace("go mod tidy", "go mod tidy -x")
    requests = re.findall(
        r"^# get (\S+)", run(program, "sh", "-ec", commands, **user), re.MULTILINE
    )
    assert [each for each in requests if "seafoam.internal" in each] == []


def test_a_published_module(tmp_path: Path, user: dict[str, str]) -> None:
    """A program gets the module from a git URL."""
    path = f"{HOST}/seafoam.git"
    publish(tmp_path, path)
    program = write_program(tmp_path, path, user)
    begin, used = time.monotonic(), resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    run(program, "go", "get", f"{path}@{VERSION}", **user)
    assert "two nodes have met" in run(program, "go", "run", ".", **user)
    used = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - used
    took = time.monotonic() - begin
    print(f"from go get until two nodes have met: {took:.1f} s, {used:.1f} s of processor time")
    run(program, "go", "build", "-o", "program", ".", **user)
    run(program, "go", "vet", "./...", **user)


def test_a_program_without_a_library(tmp_path: Path, user: dict[str, str]) -> None:
    program = write_program(tmp_path, OWN_PATH, user)
    install(program, str(TREE / "go"), user)
    # With -trimpath, the program does not know where the repository is.
    run(program, "go", "build", "-trimpath", "-o", "program", ".", **user)
    words = (str(program / "program"),)
    for path, reason in (("/nowhere.so", "cannot be used"), ("", "contains no library for")):
        env = {**os.environ, "LD_LIBRARY_PATH": "", "SEAFOAM_LIBRARY": path}
        done = subprocess.run(words, env=env, capture_output=True, text=True, check=False)
        assert done.returncode != 0
        assert reason in done.stderr
        assert "SEAFOAM_LIBRARY" in done.stderr


@pytest.mark.parametrize("cgo", ["0", "1"])
def test_a_replaced_module(tmp_path: Path, user: dict[str, str], cgo: str) -> None:
    """A program names the repository in a `replace` line."""
    publish(tmp_path, OWN_PATH)
    program = write_program(tmp_path, OWN_PATH, user)
    install(program, f"{HOST}/seafoam.git@{VERSION}", user)
    user["CGO_ENABLED"] = cgo
    assert "two nodes have met" in run(program, "go", "run", ".", **user)


def test_a_vendored_module_survives_gitignore(tmp_path: Path, user: dict[str, str]) -> None:
    publish(tmp_path, OWN_PATH)
    program = write_program(tmp_path, OWN_PATH, user)
    install(program, str(tmp_path / "seafoam"), user)
    run(program, "go", "mod", "vendor", **user)
    (program / ".gitignore").write_text(IGNORED)
    run(program, "git", "init", "--quiet")
    run(program, "git", "clean", "-dfXq")  # what a clone lacks
    user["GOFLAGS"] = "-mod=vendor"
    assert "two nodes have met" in run(program, "go", "run", ".", **user)


@pytest.mark.parametrize(
    ("settings", "cure"),
    [
        ({"GOOS": "darwin"}, "only for linux/amd64. To use a library that you have built"),
        ({"GOARCH": "386"}, "runs on 64-bit Linux, macOS and Windows"),
        ({"GOFLAGS": "-tags=seafoam_scratch"}, "no engine for the tag seafoam_scratch"),
    ],
    ids=["no library", "32 bits", "no object"],
)
def test_the_build_says_what_cannot_work(
    tmp_path: Path, user: dict[str, str], settings: dict[str, str], cure: str
) -> None:
    """The constraints choose a file that does not compile, and the compiler prints its text."""
    publish(tmp_path, OWN_PATH)
    module, user = tmp_path / "seafoam", {**user, **settings}
    files = run(module, "go", "list", "-e", "-f", '{{join .GoFiles " "}}', ".", **user).split()
    # Only these files, because another platform needs its own standard library compiled.
    refusals = [each for each in files if each in REFUSALS]
    said = run(module, "sh", "-c", f"! go tool compile -o refused.o {' '.join(refusals)}")
    assert cure in said

"""The module for Go, which contains the libraries of all platforms."""

import json
import shutil
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from builder import archive, command, go_engine, legal, machines, toolchain, trial
from builder.archive import Entry
from builder.platforms import Platform
from builder.problem import ImpossibleError, missing
from builder.runner import Runner
from builder.tree import BUILT, TREE, version

SCRIPT = TREE / "tools" / "packaging" / "go" / "module.py"
RECORD = "BUILD.json"


def build(libraries: Mapping[Platform, Path], dist: Path) -> Path:
    """Write an archive of the module, with the results of `go_engine.build`."""
    module = write_module(libraries)
    # Beside the sources of the package, because `go mod vendor` copies only folders with a package.
    legal.of_binaries(libraries, *go_engine.CRATES, built_with=()).write(module)
    made = dist / f"{module.name}.tar.gz"
    files = {path.relative_to(module.parent): path for path in module.rglob("*") if path.is_file()}
    archive.write(made, {str(name): Entry(path.read_bytes()) for name, path in files.items()})
    return made


def write_module(libraries: Mapping[Platform, Path]) -> Path:
    """Write the module without its notices, and return its folder."""
    work = BUILT / "go"
    module = work / f"seafoam-go-{version()}"
    shutil.rmtree(work, ignore_errors=True)
    (work / "libraries").mkdir(parents=True)
    for platform, built in libraries.items():
        (work / "libraries" / platform.triple).symlink_to(built)
    words = [sys.executable, str(SCRIPT), "--libs", str(work / "libraries")]
    words += ["--out", str(module), "--version", f"v{version()}"]
    command.run(words, log=command.log_file("go"))
    record = {
        "version": version(),
        "commit": commit(),
        "rustc": toolchain.prepare(next(iter(libraries))).version.splitlines(),
        "platforms": [platform.name for platform in libraries],
    }
    (module / RECORD).write_text(json.dumps(record, indent=1) + "\n")
    return module


def commit() -> str | None:
    """Return the commit of the sources, or None if they are not in a repository."""
    if not (TREE / ".git").exists():
        return None
    return command.output(["git", "rev-parse", "HEAD"], cwd=TREE).strip()


def attempt(platforms: Iterable[Platform], made: Path, folder: Path) -> str:
    """Use the module in a program, and run it for each platform that has something to run it.

    Go fetches the dependencies of the module from its proxy.
    """
    if shutil.which("go") is None:
        raise missing("Go", "compiles the trial", "apt install golang, or from go.dev")
    log = command.log_file("try-go")
    shutil.unpack_archive(made, folder)
    (module,) = folder.glob("seafoam-go-*")
    path = (module / "go.mod").read_text().split("module ", 1)[1].split()[0]
    user = folder / "user"
    user.mkdir()
    shutil.copy(trial.PROGRAMS / "meet.go", user / "main.go")
    environment = {"CGO_ENABLED": "0", "GOFLAGS": "-mod=mod", "GOWORK": "off"}
    for words in (
        ["mod", "init", "example.org/meet"],
        ["mod", "edit", "-replace", f"{path}={module}"],
        ["mod", "tidy"],
    ):
        command.run(["go", *words], cwd=user, environment=environment, log=log)
    said = []
    for platform in platforms:
        target = {
            "GOOS": "darwin" if platform.system == "macos" else platform.system,
            "GOARCH": "arm64" if platform.arm64 else "amd64",
        }
        program = folder / f"meet-{platform.name}.exe"
        build = ["go", "build", *(["-tags", "musl"] if platform.musl else []), "-o", str(program)]
        command.run([*build, "."], cwd=user, environment={**environment, **target}, log=log)
        try:
            runner = machines.program(platform)
        except ImpossibleError:
            said.append(f"{platform.name} compiles")
            continue
        started = (*runner.command, str(program))
        result = trial.meet(Runner(started, runner.how, runner.environment), log)
        said.append(f"{platform.name} {runner.how}, {result}")
    return "; ".join(said)

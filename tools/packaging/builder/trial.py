"""Tries finished packages: installs each into an empty folder, where two nodes meet.

The nodes run in a network namespace that has only the loopback interface, where the system allows
it. One of them is killed, and the other one notices.
"""

import hashlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import uuid
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Literal

from builder import command, conda, free_threaded, machines, names, tools, wine
from builder.platforms import Platform
from builder.problem import ImpossibleError, MissingError, ProblemError, missing
from builder.progress import duration, task
from builder.runner import Runner, install_npm, install_wheels
from builder.tree import BUILT, TREE

PROGRAMS = TREE / "tools" / "packaging" / "trial"
_FIRST_PYTHON_PROGRAMS = [
    TREE / "examples" / "python" / name for name in ("hello.py", "until_sigterm.py")
]
# Emulated programs are slow, and more so on a busy machine.
_TIMEOUT_S = 600
ONLY_HERE = "Free-threaded Python is tried on the platform of this machine only"

Status = Literal["passed", "failed", "skipped", "not tried"]


@dataclass(frozen=True)
class Result:
    """What became of the trial of one package.

    It is skipped if this machine lacks something, and not tried if nothing on Linux can run it.
    """

    status: Status
    text: str


def python(platform: Platform, wheel: Path, folder: Path) -> str:
    """Install the wheel into an empty environment, or folder for another platform, and use it."""
    log = command.log_file(f"{platform.name}-try-python")
    if machines.is_native(platform):
        return _python_natively(platform, wheel, folder, tools.python(), log)
    runner, begin = machines.python(platform), time.monotonic()
    site = folder / "site"
    wanted = ["--platform", platform.wheel[-1], "--only-binary=:all:", "--no-deps", "--no-index"]
    install_wheels([*wanted, "--python-version", conda.PYTHON, str(wheel)], site, log)
    _check_command(platform, site / "bin", log)
    environment = {**runner.environment, "PYTHONPATH": str(site)}
    runner = replace(runner, environment=environment)
    _first_python_programs(runner, folder, log)
    runner = replace(runner, command=(*runner.command, str(PROGRAMS / "meet.py")))
    said = f"`pip install` into an empty folder, {runner.how}; {meet(runner, log)}"
    return f"{said} ({_since(begin)} in all)"


def free_threaded_python(platform: Platform, wheel: Path, folder: Path) -> str:
    """Install the wheel for free-threaded Python into an empty environment, and use it."""
    if not machines.is_native(platform):
        raise ImpossibleError(ONLY_HERE)
    log = command.log_file(f"{platform.name}-try-free-threaded-python")
    return _python_natively(platform, wheel, folder, free_threaded.interpreter(), log)


def _python_natively(platform: Platform, wheel: Path, folder: Path, python: str, log: Path) -> str:
    command.run([python, "-m", "venv", str(folder / "venv")], log=log)
    begin = time.monotonic()
    interpreter = str(folder / "venv" / "bin" / "python")
    pip = [interpreter, "-m", "pip", "install", "--no-index", "--disable-pip-version-check"]
    command.run([*pip, str(wheel)], log=log)
    _check_command(platform, folder / "venv" / "bin", log)
    _first_python_programs(Runner((interpreter,), "natively"), folder, log)
    said = meet(Runner((interpreter, str(PROGRAMS / "meet.py")), "natively"), log)
    return f"`pip install` into a new environment; {said} ({_since(begin)} in all)"


def _first_python_programs(python: Runner, folder: Path, log: Path) -> None:
    """Run the programs of the package's README and of the manual."""
    for name in _FIRST_PYTHON_PROGRAMS:
        script = shutil.copy(name, folder)
        greet(replace(python, command=(*python.command, "-u", str(script))), log)
    mailer = (*python.command, "-u", str(TREE / "examples" / "python" / "mailer.py"))
    if isolated(Runner(mailer, python.how, python.environment), log, "takeover.py")[0] != 0:
        raise command.failure(mailer, log)


def node(platform: Platform, packages: tuple[Path, ...], folder: Path) -> str:
    """Install the npm packages into an empty project, and use them."""
    log = command.log_file(f"{platform.name}-try-node")
    runner = machines.node(platform)
    begin = time.monotonic()
    install_npm(packages, folder, log, foreign=not machines.is_native(platform))
    if machines.is_native(platform):
        # Through the script, which needs Node.
        command.run(["node_modules/.bin/seafoam", "--version"], cwd=folder, log=log)
    else:
        scope = folder / "node_modules" / names.read().npm_scope
        _check_command(platform, scope / platform.npm, log)
    script = shutil.copy(PROGRAMS / "meet.mjs", folder)
    words = (*runner.command, str(script))
    said = meet(Runner(words, runner.how, runner.environment, runner.into_file), log)
    return f"`npm install` into an empty project, {runner.how}; {said} ({_since(begin)} in all)"


def c(platform: Platform, archive: Path, folder: Path) -> str:
    """Unpack the archive, build a program against it in each way, and run it."""
    log = command.log_file(f"{platform.name}-try-c")
    shutil.unpack_archive(archive, folder)
    (root,) = folder.glob("seafoam-c-*")
    compiler = machines.compiler(platform)
    said = []
    for package, ways in {"seafoam": "shared", "seafoam-static": "static"}.items():
        program = folder / f"meet-{ways}{'.exe' if platform.system == 'windows' else ''}"
        flags = _pkg_config(root, package)
        words = [*compiler, str(PROGRAMS / "meet.c"), "-o", str(program), *flags]
        command.run(words, log=log)
        said.append(f"{ways} library by pkg-config: {_run_program(platform, program, root, log)}")
    if machines.is_native(platform):
        follow_readme(root, log)
    if machines.is_native(platform) or platform.system == "windows":
        for program in _cmake(platform, root, folder / "build", log):
            _run_program(platform, program, root, log)
        said.append("the same by CMake")
    if platform.system != "macos":
        runner = machines.seafoam(platform)
        agent = str(root / "bin" / platform.libraries["program"])
        agents = Runner((*runner.command, agent), runner.how, runner.environment)
        said.append(f"two agents, {meet(agents, log, 'agents.py')}")
    return "; ".join(said)


def follow_readme(root: Path, log: Path) -> None:
    """Build and run the program of an unpacked archive for C, as its README says."""
    blocks = re.findall(r"```(\w+)\n(.*?)```", (root / "README.md").read_text(), re.DOTALL)
    code = dict(blocks)
    (root / "hello.c").write_text(code["c"])
    command.run(["sh", "-ec", code["sh"]], cwd=root, log=log)
    greet(Runner((str(root / "hello"),), "natively"), log)


def _check_command(platform: Platform, folder: Path, log: Path) -> None:
    """Run the command `seafoam` that was installed into a folder."""
    runner = machines.program(platform)
    words = [*runner.command, str(folder / platform.libraries["program"]), "--version"]
    command.run(words, environment=runner.environment, log=log)


def _cmake(platform: Platform, root: Path, build: Path, log: Path) -> list[Path]:
    """Build the program with CMake and each library."""
    for tool, cure in (("cmake", "from cmake.org"), ("make", "apt install make")):
        if shutil.which(tool) is None:
            raise missing(tool, "builds a trial", cure)
    configure = ["cmake", "-S", str(PROGRAMS), "-B", str(build), f"-DCMAKE_PREFIX_PATH={root}"]
    ending = ""
    if platform.system == "windows":
        (compiler,) = machines.compiler(platform)
        configure += ["-DCMAKE_SYSTEM_NAME=Windows", f"-DCMAKE_C_COMPILER={compiler}"]
        # The archive is outside of the compiler's own folder.
        configure.append("-DCMAKE_FIND_ROOT_PATH_MODE_PACKAGE=BOTH")
        ending = ".exe"
    command.run(configure, log=log)
    command.run(["cmake", "--build", str(build)], log=log)
    return [build / f"meet-{kind}{ending}" for kind in ("seafoam", "static")]


def _pkg_config(root: Path, package: str) -> list[str]:
    """Return the flags for the compiler from the archive's files for pkg-config."""
    if shutil.which("pkg-config") is None:
        raise missing("pkg-config", "finds the library in a trial", "apt install pkg-config")
    words = ["env", f"PKG_CONFIG_LIBDIR={root / 'lib' / 'pkgconfig'}", "pkg-config"]
    return command.output([*words, "--cflags", "--libs", package]).split()


def _run_program(platform: Platform, program: Path, root: Path, log: Path) -> str:
    if platform.system == "macos":
        return "links"
    runner = machines.program(platform)
    environment = {**runner.environment, "LD_LIBRARY_PATH": str(root / "lib")}
    if platform.system == "windows":
        shutil.copy(root / "bin" / "seafoam.dll", program.parent)
    words = (*runner.command, str(program))
    return f"{runner.how}, {meet(Runner(words, runner.how, environment), log)}"


def meet(runner: Runner, log: Path, script: str = "pair.py") -> str:
    """Run two nodes, and return how soon the one that stays noticed that the other was killed."""
    quiet = {"SEAFOAM_LOG_LEVEL": "warn", **runner.environment}
    status, said = isolated(replace(runner, environment=quiet), log, script)
    noticed = re.search(r"noticed the kill after \S+ s", said)
    if status != 0 or "heard hello" not in said or noticed is None:
        raise command.failure(runner.command, log)
    return noticed[0]


def greet(runner: Runner, log: Path) -> None:
    """Run a first program twice at once, with the default ports. Each copy must greet the other."""
    words = ("--copies=2", "--expect=says hello", *runner.command)
    # Where the system has no namespaces, the name keeps other nodes of the machine out.
    environment = {"SEAFOAM_CLUSTER_NAME": f"trial-{uuid.uuid4()}", **runner.environment}
    if isolated(Runner(words, runner.how, environment), log, "terminals.py")[0] != 0:
        raise command.failure(runner.command, log)


def isolated(
    runner: Runner,
    log: Path,
    script: str,
    *,
    cwd: Path | None = None,
    timeout_s: float = _TIMEOUT_S,
) -> tuple[int, str]:
    """Run a program by a script of `tools/packaging/trial`. Return its exit status and output."""
    words = [*_namespace(), tools.python(), str(PROGRAMS / script), *runner.command]
    if "WINEPREFIX" in runner.environment:
        wine.end_server()
    with (
        tempfile.TemporaryFile("w+", errors="replace") as file,
        subprocess.Popen(
            words,
            cwd=cwd,
            env={**os.environ, **runner.environment},
            stdin=subprocess.DEVNULL,
            stdout=file if runner.into_file else subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            start_new_session=True,
        ) as process,
    ):
        try:
            said = process.communicate(timeout=timeout_s)[0] or ""
        except BaseException as error:
            # The program has started others, which would keep their ports.
            os.killpg(process.pid, signal.SIGKILL)
            if isinstance(error, subprocess.TimeoutExpired):
                what = " ".join(runner.command[:6])
                raise ProblemError(f"`{what}` did not end within {duration(timeout_s)}") from None
            raise
        file.seek(0)
        said += file.read()
    with log.open("a") as out:
        print(f"$ {' '.join(words)}\n{said}", file=out)
    return process.returncode, said


@lru_cache
def _namespace() -> tuple[str, ...]:
    """Return what starts a program in a network namespace of its own.

    Some systems allow that only to root. The nodes then use the machine's loopback interface: they
    listen on 127.0.0.1, without multicast.
    """
    words = ("unshare", "--net", *(("--map-root-user",) if os.geteuid() else ()))
    done = subprocess.run([*words, "true"], capture_output=True, check=False)
    return words if done.returncode == 0 else ()


def _since(begin: float) -> str:
    return duration(time.monotonic() - begin)


def attempt(title: str, packages: Iterable[Path], action: Callable[[Path], str]) -> Result:
    """Run the trial of packages in an empty folder, unless the same ones have passed it."""
    digest = hashlib.sha256()
    trials = [*Path(__file__).parent.glob("*.py"), *PROGRAMS.glob("*.*")]
    for file in [*packages, *sorted(trials), *_FIRST_PYTHON_PROGRAMS]:
        digest.update(file.read_bytes())
    passed = BUILT / "passed" / digest.hexdigest()
    if passed.is_file():
        print(f"{title}: passed its trial before", flush=True)
        return Result("passed", passed.read_text())
    # Outside of the project, where nothing of it can be found by accident.
    with tempfile.TemporaryDirectory(prefix="seafoam-") as folder:
        try:
            with task(f"{title}: trial") as running:
                try:
                    running.outcome = text = action(Path(folder).resolve())
                except MissingError as error:
                    running.outcome = "skipped"
                    return Result("skipped", str(error))
                except ImpossibleError as error:
                    running.outcome = "not possible on Linux"
                    return Result("not tried", str(error))
        except ProblemError as error:
            return Result("failed", str(error))
    passed.parent.mkdir(parents=True, exist_ok=True)
    passed.write_text(text)
    return Result("passed", text)

#!/usr/bin/env python3
"""Measures which lines of the coordination code the simulations of `make test` execute.

Unit tests and the fuzzer do not count, because they do not check the guarantees of a cluster.
`build/coverage/missed.txt` receives the other lines.
"""

import json
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
SOURCES = TREE / "proto/src/coordination"
OUTPUT = TREE / "build/coverage"
# In the shared directory, cargo would replace the simulator that other steps run.
TARGET = TREE / os.environ.get("CARGO_TARGET_DIR", "target") / "coverage"
LEAST_PERCENT = 90
LEAST_PERCENT_OF_A_PART = 80

Coverage = dict[Path, dict[int, bool]]
"""For each file and each line with code, whether it was executed."""


def output_of(*command: str | Path, **variables: str) -> str:
    """Run a command, and return its output. If it fails, exit with that output."""
    ended = subprocess.run(
        command,
        cwd=TREE,
        env=os.environ | variables,
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    if ended.returncode != 0:
        sys.exit(f"{ended.stdout}\n{command[0]} exited with {ended.returncode}")
    return ended.stdout


def llvm_tools() -> Path:
    """Return a directory with tools for the compiler's version of LLVM. Install them if needed."""
    of_rustup = Path(output_of("rustc", "--print", "target-libdir").strip()).with_name("bin")
    major = output_of("rustc", "-vV").partition("LLVM version: ")[2].partition(".")[0]
    prefix = TREE / f".tools/llvm-{major}"
    for directory in (of_rustup, prefix / "bin"):
        if (directory / "llvm-cov").exists():
            return directory
    if not shutil.which("micromamba"):
        output_of("rustup", "component", "add", "llvm-tools")
        return of_rustup
    options = ("--yes", "--quiet", "--override-channels", "--channel", "conda-forge")
    output_of("micromamba", "create", *options, "--prefix", prefix, f"llvm-tools={major}")
    return prefix / "bin"


def build() -> str:
    """Return the path of the instrumented simulations."""
    command = ["cargo", "test", "--locked", "--no-run", "--message-format=json-render-diagnostics"]
    command += ["-p", "seafoam-sim", "--test=world", f"--target-dir={TARGET}"]
    wrapper = str(Path(__file__).resolve().with_name("instrumented_rustc.sh"))
    messages = map(json.loads, output_of(*command, RUSTC_WORKSPACE_WRAPPER=wrapper).splitlines())
    artifacts = (each for each in messages if each.get("executable"))
    return next(str(each["executable"]) for each in artifacts if each["target"]["name"] == "world")


def measure(tools: Path, program: str, *arguments: str) -> Coverage:
    """Run the program, and return what it has executed."""
    shutil.rmtree(OUTPUT, ignore_errors=True)
    output_of(program, *arguments, LLVM_PROFILE_FILE=str(OUTPUT / "%p.profraw"))
    profile = OUTPUT / "all.profdata"
    output_of(tools / "llvm-profdata", "merge", *OUTPUT.glob("*.profraw"), "-o", profile)
    options = ["--format=lcov", f"--instr-profile={profile}", f"--object={program}"]
    coverage: Coverage = defaultdict(dict)
    file = Path()
    for line in output_of(tools / "llvm-cov", "export", *options).splitlines():
        field, _, value = line.partition(":")
        if field == "SF":
            file = Path(value)
        elif field == "DA":
            number, count = map(int, value.split(","))
            coverage[file][number] = count > 0
    return {file: lines for file, lines in coverage.items() if file.is_relative_to(SOURCES)}


def reaches(coverage: Coverage, part: Path, least_percent: int) -> bool:
    """Print the coverage of a file or directory, and return whether it is enough."""
    files = (lines for file, lines in coverage.items() if file.is_relative_to(part))
    executed = [is_executed for lines in files for is_executed in lines.values()]
    percent = 100 * sum(executed) / max(len(executed), 1)
    print(f"{part.name:<16}{percent:5.1f} % of {len(executed):5} lines; needs {least_percent} %")
    return percent >= least_percent


def write_missed(coverage: Coverage) -> None:
    """List the lines that were not executed."""
    with (OUTPUT / "missed.txt").open("w", encoding="utf-8") as missed:
        for file, lines in sorted(coverage.items()):
            for number, text in enumerate(file.read_text("utf-8").splitlines(), 1):
                if not lines.get(number, True):
                    print(f"{file.relative_to(SOURCES)}:{number}: {text.strip()}", file=missed)


def main() -> int:
    """Print the coverage of each part, then the counts."""
    tools, program = llvm_tools(), build()
    # The counters are not atomic, and a lost update can make a line look executed.
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    print("The control, which runs no simulation:")
    results = [not reaches(measure(tools, program, "--list"), SOURCES, 1)]
    print("The simulations:")
    coverage = measure(tools, program)
    write_missed(coverage)
    parts = sorted(filter(Path.is_dir, SOURCES.iterdir()))
    results += [reaches(coverage, part, LEAST_PERCENT_OF_A_PART) for part in parts]
    results.append(reaches(coverage, SOURCES, LEAST_PERCENT))
    print(f"{sum(results)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())

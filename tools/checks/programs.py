#!/usr/bin/env python3
"""Run every program that a page shows, pasted into a file in an empty folder.

usage: programs.py [PAGE...]

A block of code is a program if it imports seafoam (`docs.IMPORTS`), unless its first line is a
comment that begins with "Excerpt from". The first block of each manual must be a program. A program
whose text says "terminals" runs twice at once, with the default settings; if it greets, both copies
must print the greeting.

The last line is `N passed, N failed`.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from sources import Tree

from checks.docs import IMPORTS, is_program  # the path above makes them importable
from checks.projects import LANGUAGES, TREE, BuildError, has_tests

TERMINALS = TREE / "tools" / "packaging" / "trial" / "terminals.py"
BLOCK = re.compile(
    r"^(?P<indent> *)```(?P<language>\w+)\n(?P<code>.*?)^(?P=indent)```$", re.MULTILINE | re.DOTALL
)
MANUAL = re.compile(
    r"((py|node|java|tools/packaging/c)/)?README\.md|docs/reference/(python|node|go|c|rust|java)\.md"
)
GREETING = "hello"


@dataclass(frozen=True)
class Block:
    """A block of code. Equal blocks of several pages are equal."""

    language: str
    code: str
    place: str = field(default="control", compare=False)


# Each of these must fail, with this text in its report.
CONTROLS = {
    Block("python", "import seafoam\nasyncio.run(seafoam.Cluster.start())\n"): "NameError",
    Block("js", "import 'seafoam'\nawait Cluster.start()\n"): "ReferenceError",
    Block("python", "import seafoam  # two terminals\nunsent = 'hello'\n"): "did not print",
}


def blocks(page: str, text: str) -> Iterator[Block]:
    """Find the blocks of a page that are in a language of seafoam."""
    for found in BLOCK.finditer(text):
        if found["language"] in IMPORTS:
            line = text.count("\n", 0, found.start()) + 1
            yield Block(found["language"], textwrap.dedent(found["code"]), f"{page}:{line}")


def complaints(page: str, text: str) -> Iterator[str]:
    """Find the faults of a page that show without running anything."""
    found = list(blocks(page, text))
    if MANUAL.fullmatch(page) and found and not is_program(found[0].language, found[0].code):
        yield f"{found[0].place}: the first block of a manual must be a whole program"
    for block in found:
        if "add_signal_handler" in block.code:
            yield f"{block.place}: Windows has no add_signal_handler; use signal.signal"


def namespace() -> tuple[str, ...]:
    """Return the words that give a command a network of its own, if the system allows that."""
    words = ("unshare", "--net", *(("--map-root-user",) if os.geteuid() else ()))
    done = subprocess.run(["env", *words, "true"], capture_output=True, check=False)
    return words if done.returncode == 0 else ()


def fault(block: Block, isolate: Sequence[str]) -> str:
    """Build and run a program. Return its output if it fails, or else an empty string."""
    options = ["--ends"] if has_tests(block.code) or "node:test" in block.code else []
    if "terminals" in block.code:
        options.append("--copies=2")
        if re.search(f"""["']{GREETING}["']""", block.code):
            options.append(f"--expect={GREETING}")
    variables = {name: text for name, text in os.environ.items() if not name.startswith("SEAFOAM_")}
    variables["PORT"] = "0"  # of web servers
    variables["SEAFOAM_ARBITER"] = "none"  # as the pages advise inside a container
    with tempfile.TemporaryDirectory(prefix="seafoam-program-") as folder:
        variables["SEAFOAM_STORE_DIR"] = str(Path(folder, "store"))
        # The first page of the guide exports a name. Other programs must pass their own.
        if not isolate or block.place.startswith("docs/guide/"):
            variables["SEAFOAM_CLUSTER_NAME"] = Path(folder).name
        try:
            command = LANGUAGES[block.language].build(block.code, Path(folder))
        except BuildError as error:
            return str(error)
        words = [*isolate, sys.executable, str(TERMINALS), *options, *command]
        done = subprocess.run(
            words, cwd=folder, env=variables, capture_output=True, text=True, check=False
        )
    return f"{done.stdout}{done.stderr}" if done.returncode != 0 else ""


def main(chosen: Sequence[str]) -> int:
    """Check these pages, or all, and print the counts."""
    names = chosen or [path.as_posix() for path in Tree(TREE).files if path.suffix == ".md"]
    pages = {name: (TREE / name).read_text(encoding="utf-8") for name in names}
    failures = [each for page, text in pages.items() for each in complaints(page, text)]
    found = dict.fromkeys(each for page, text in pages.items() for each in blocks(page, text))
    programs = [each for each in found if is_program(each.language, each.code)]
    able = [each for each in programs if all(map(shutil.which, LANGUAGES[each.language].tools))]
    if not able:
        failures.append("no page has a program: nothing was run")
    isolate, passed = namespace(), 0
    # Programs that share a network could compete for a port.
    with ThreadPoolExecutor(6 if isolate else 1) as pool:
        running = {each: pool.submit(fault, each, isolate) for each in [*able, *CONTROLS]}
    for block, result in running.items():
        report = result.result()
        if CONTROLS[block] in report if block in CONTROLS else not report:
            passed += 1
        else:
            failures.append(f"{block.place}: {block.language}\n{report or 'it must fail'}")
    for failure in failures:
        print(f"FAILED {failure}")
    for block in (each for each in programs if each not in able):
        print(f"SKIP: needs {' and '.join(LANGUAGES[block.language].tools)}")
    skipped = f", {len(programs) - len(able)} skipped" if len(able) < len(programs) else ""
    print(f"{passed} passed, {len(failures)} failed{skipped}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

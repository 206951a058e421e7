#!/usr/bin/env python3
"""Finds texts that tie the project to one machine, and private copies of the test harness."""

import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))

from sources import Tree  # the path above makes it importable

TREE = Path(__file__).resolve().parents[1]
PORT_FINDER = "private port finder (see Processes and ports in docs/internals/testing.md)"
STARTER = "private process starter (use Process of testing/lab/harness)"
BANNED = {
    PORT_FINDER: re.compile(
        r"\b(?:def|fn|func|function|const|int) \w*(?:free|unused|spare|available)_?"
        r"(?:tcp_?|udp_?)?(?:ports?|address(?:es)?) ?(?:\(|= (?:async )?\()"
        # A block that closes its socket immediately after it has read the port.
        r"|^( *)with .*socket.*:\n(?:\1 .*\n)*\1 .*getsockname.*\n(?!\n*\1 )",
        re.IGNORECASE | re.MULTILINE,
    ),
    STARTER: re.compile(r"\b(?:Popen|create_subprocess_exec)\("),
    "path of one machine": re.compile(
        r"(?<![\w.~$}/-])/(?:home|root|Users|work|workspace)/[\w.]"
        r"|\b[A-Z]:\\{1,2}(?:Users|work)\b"
    ),
    "host of a package registry": re.compile(
        r"\b(?:crates\.io|pypi\.org|pythonhosted\.org|npmjs\.(?:org|com)|deb\.debian\.org"
        r"|proxy\.golang\.org|sum\.golang\.org|repo1?\.maven\.(?:apache\.)?org)\b"
    ),
}
ALLOWED = {
    "host of a package registry": ("*Cargo.lock",),  # has the name of cargo's index
    PORT_FINDER: (
        "testing/lab/harness/ports.py",
        "core/tests/net_support/mod.rs",
        "node/test/ports.mjs",
        "cli/src/doctor/host.rs",  # the product
    ),
    STARTER: (
        "testing/lab/harness/process.py",
        "testing/lab/rig/fleet.py",  # needs asyncio
        "testing/bench/rivals/processes.py",  # reads without threads
        "cli/tests/contender.py",  # an application under test
        "py/tests/test_leadership.py",  # likewise
        "tools/*",  # builds, counters, package trials and the test runner
        "*.md",
    ),
}


def findings(path: Path, text: str) -> list[str]:
    """Return the place of each banned text in a file, in the form that editors can jump to."""
    return [
        f"{path.as_posix()}:{text.count(chr(10), 0, found.start()) + 1}: {what}: {found[0]}"
        for what, pattern in BANNED.items()
        if not any(fnmatchcase(path.as_posix(), files) for files in ALLOWED.get(what, ()))
        for found in pattern.finditer(text)
    ]


def main(top: Path = TREE) -> int:
    """Check every text file."""
    tree = Tree(top)
    texts = {path: text for path in tree.files if (text := tree.text(path)) is not None}
    found = [each for path, text in texts.items() for each in findings(path, text)]
    for each in found:
        print(each)
    return 1 if found or not texts else 0


if __name__ == "__main__":
    sys.exit(main())

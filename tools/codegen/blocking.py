"""Python's methods for threads, which follow from those for asyncio.

A class for threads gets each method of the class for asyncio that it does not define itself.
"""

from __future__ import annotations

import re

from codegen.python import PACKAGE
from codegen.text import WIDTH, with_region
from codegen.tree import Sources

_TITLE = "Methods as for asyncio"
# Each class with its modules for asyncio and for threads.
_CLASSES = (
    ("Cluster", "_cluster", "blocking"),
    ("Group", "_group_asyncio", "_group_blocking"),
    ("Keyring", "_keyring_asyncio", "_keyring_blocking"),
)
_METHOD = re.compile(r"^    def (\w+).*\n(?:\n*    [ )].*\n)+", re.MULTILINE)


def _methods(module: str, name: str) -> dict[str, str]:
    """Return the sources of the methods of a class, by their names."""
    body = module.partition(f"\nclass {name}(")[2].partition("\n\n\n")[0]
    return {found[1]: found[0] for found in _METHOD.finditer(body + "\n")}


def _joined(call: re.Match[str]) -> str:
    """Return a call or signature on one line if it fits, as the formatter does."""
    line = re.sub(r"\n *", "", call[0])
    return line if len(line) <= WIDTH else call[0]


def _blocking(source: str) -> str:
    source = re.sub(r"await result\(\s*(.*\))\s*\)", r"\1.wait()", source)
    source = re.sub(r"\b(async|await) ", "", source)
    source = re.sub(r"__a(enter|exit|iter)__", r"__\1__", source)
    return re.sub(r"(?m)^.*\(\n.*\n *\).*", _joined, source)


def write(sources: Sources) -> None:
    """Write the generated part of each class."""
    for name, origin, target in _CLASSES:
        path = f"{PACKAGE}/{target}.py"
        by_hand = with_region(sources.read(path), _TITLE, "")
        skipped = {"blocking", *_methods(by_hand, name)}
        methods = _methods(_blocking(sources.read(f"{PACKAGE}/{origin}.py")), name)
        made = "".join(f"{text}\n" for method, text in methods.items() if method not in skipped)
        sources.write(path, with_region(by_hand, _TITLE, made))

"""Python's methods for threads, which follow from those for asyncio.

A class for threads gets each method of the class for asyncio that it does not define itself.
"""

import re

from codegen.python import PACKAGE
from codegen.text import WIDTH, with_region
from codegen.tree import Sources

_TITLE = "Methods as for asyncio"
# Each class for asyncio and its form for threads, with their modules.
_CLASSES = {
    "_cluster._Start": "blocking._Start",
    "_cluster.Cluster": "blocking.Cluster",
    "_leadership.Tenure": "blocking.Tenure",
    "_group_asyncio.Group": "_group_blocking.Group",
    "_keyring_asyncio.Keyring": "_keyring_blocking.Keyring",
    "_locks_asyncio.Lock": "_locks_blocking.Lock",
    "_map_asyncio.Map": "_map_blocking.Map",
    "limits.AsyncStorage": "limits.Storage",
    "socketio.AsyncManager": "socketio.Manager",
}
_ONLY_FOR_ASYNCIO = ("blocking", "held", "to_thread", "_threads", "_watch_block", "_note_stop")
# What turns the source for asyncio into that for threads, in this order.
_REPLACEMENTS = {
    r"await result\(\s*(.*[\w)])\s*\)": r"\1.wait()",
    r"\(await (self\._ready\(\))\)": r"\1",
    r"(await .*)\.asyncio\b": r"\1",
    r"await (.*\b(?:relay\.ready|relay\.post|rooms\.confirm|box\.get))\(": r"\1_blocking(",
    r", shielded\(.*\)": "",
    r"\brun_async\b": "run_blocking",
    r"\bAsyncIterator\b": "Iterator",
    r"Coroutine\[Any, Any, (\w+)\]": r"\1",
    r"\b(async|await) ": "",
    r"__a(enter|exit|iter)__": r"__\1__",
}
_METHOD = re.compile(r"^(?:    @.*\n)*    (?:async )?def (\w+).*\n(?:\n*    [ )].*\n)*", re.M)


def _class(sources: Sources, name: str) -> tuple[str, str]:
    """Return the path and the source of a class."""
    module, own = name.split(".")
    path = f"{PACKAGE}/{module}.py"
    (source,) = re.findall(rf"\nclass {own}\b.*\n(?:\n*[ )].*\n)+", sources.read(path))
    return path, source


def _joined(call: re.Match[str]) -> str:
    """Return a call or signature on one line if it fits, as the formatter does."""
    line = re.sub(r"\n *", "", call[0])
    return line if len(line) <= WIDTH else call[0]


def _blocking(source: str) -> str:
    for pattern, replacement in _REPLACEMENTS.items():
        source = re.sub(pattern, replacement, source)
    return re.sub(r"(?m)^.*\(\n.*\n *\).*", _joined, source)


def write(sources: Sources) -> None:
    """Write the generated part of each class."""
    for origin, target in _CLASSES.items():
        path, source = _class(sources, target)
        skipped = {*_ONLY_FOR_ASYNCIO, *_METHOD.findall(with_region(source, _TITLE, ""))}
        methods = _METHOD.finditer(_blocking(_class(sources, origin)[1]))
        made = "".join(f"{method[0]}\n" for method in methods if method[1] not in skipped)
        made = made.replace(" ...\n\n", " ...\n")  # no empty line follows an overload
        sources.write(path, sources.read(path).replace(source, with_region(source, _TITLE, made)))

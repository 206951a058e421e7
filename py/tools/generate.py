#!/usr/bin/env python3
"""Write the Python files that follow from the tables of the engine.

The module must be built first: its tables are what is written. `--check` compares only.
"""

from __future__ import annotations

import argparse
import importlib.machinery
import importlib.util
import json
import re
import sys
import textwrap
from pathlib import Path
from types import ModuleType

TREE = Path(__file__).resolve().parents[2]
PACKAGE = TREE / "py" / "python" / "seafoam"
MANIFEST = TREE / "include" / "seafoam-api.json"
NOTE = "Made by py/tools/generate.py from the tables of the engine: do not edit."
DOCS = {
    "NodeStatus": "Status of a node, as this node knows it.",
    "NodeRank": "Role of a node.",
    "EventKind": "Kind of an event.",
    "LinkDirection": "Direction in which a link works, as seen from this node.",
    "ErrorCode": "Kind of failure of a SeafoamError.",
    "LogLevel": "Severity of a log line. As a threshold: this level and all that are more severe.",
    "ValidityState": "Whether this side of a partition has a quorum of the lighthouses.",
    "ValidityBasis": "Source of the list of lighthouses.",
    "TermQuality": "How reliably terms rise after a loss of all stored state.",
    "LeaderScope": "Part of the cluster that one leader leads.",
    "Profile": "Set of defaults for the timing of the failure detector.",
    "Hint": "Result of a TCP probe of an unresponsive node.",
    "JoinReason": "Reason why no member answered at an address.",
}
# The arguments that are no configuration keys.
ON_CALLBACK_ERROR = (
    "Called with each exception of a callback, instead of logging it. A test can pass the method "
    "`append` of a list, and check that the list is empty at the end."
)
LOGGER = (
    "Receives the log lines of this cluster, those of the start included. By default, "
    '`logging.getLogger("seafoam")` does.'
)
TYPES = {
    "int": "int | str",
    "bool": "bool | str",
    "text": "str",
    "ip": "IPv4Address | IPv6Address | str",
    "rule": "int | str",
    "texts": "Collection[str] | str",
    "ints": "Collection[int] | str",
    "map": "Mapping[str, str] | str",
    "word": "IntEnum | str",
    "path": "PathLike[str] | str",
}
# What the fields of events are in Python, by their shape in the manifest. Other shapes are
# enumerations, or the classes of the package.
SHAPES = {
    "u8": "int",
    "u32": "int",
    "u64": "int",
    "u8 or none": "int | None",
    "bool": "bool",
    "text": "str",
    "text or none": "str | None",
    "list of text": "list[str]",
    "bytes": "builtins.bytes",
    "Node or none": "Node | None",
}
# The part of a file that offers the classes of events.
OFFERED = re.compile(r"(?<=^# Events: made by py/tools/generate\.py\n).*?(?=^# end$)", re.M | re.S)


def native() -> ModuleType:
    """Load the native module by itself: the package around it needs what is written here."""
    suffixes = tuple(importlib.machinery.EXTENSION_SUFFIXES)
    paths = [path for path in PACKAGE.glob("_native*") if path.name.endswith(suffixes)]
    if not paths:
        sys.exit("build the module first: maturin develop --release -m py/Cargo.toml")
    loader = importlib.machinery.ExtensionFileLoader("seafoam._native", str(paths[0]))
    spec = importlib.util.spec_from_loader(loader.name, loader)
    if spec is None:
        sys.exit(f"{paths[0]} is not a module")
    module = importlib.util.module_from_spec(spec)
    loader.exec_module(module)
    return module


def words(module: ModuleType) -> str:
    """Return the source of the enumerations."""
    lines = [
        '"""The numbered words of seafoam.',
        "",
        NOTE,
        '"""',
        "",
        "from seafoam._word import Word",
    ]
    for name, rows in module.vocabularies().items():
        lines += ["", "", f"class {name}(Word):", f'    """{DOCS[name]}"""', ""]
        for member, number, _, doc in rows:
            lines += [f"    {member} = {number}", f'    """{doc}"""']
    return "\n".join(lines) + "\n"


def docstring(*paragraphs: str) -> list[str]:
    """Return the lines of a docstring at the depth of a class body."""
    wrapped = ("\n\n".join(textwrap.fill(text, 93) for text in paragraphs)).split("\n")
    inner = [f"    {line}".rstrip() for line in wrapped]
    return [f'    """{inner[0].strip()}', *inner[1:], '    """']


def options(module: ModuleType) -> str:
    """Return the source of the keyword arguments and of the setters."""
    keys = module.config_keys()
    lines = [
        '"""The configuration as keyword arguments and setters.',
        "",
        NOTE,
        '"""',
        "",
        "from __future__ import annotations",
        "",
        "from collections.abc import Callable, Collection, Mapping",
        "from enum import IntEnum",
        "from ipaddress import IPv4Address, IPv6Address",
        "from os import PathLike",
        "from typing import TYPE_CHECKING, TypedDict",
        "",
        "if TYPE_CHECKING:",
        "    from seafoam._log import ClusterLogger",
        "",
        "",
        "class Options(TypedDict, total=False):",
        '    """Keyword arguments of a cluster. None stands for not given.',
        "",
        "    What is not given comes from the key's environment variable, then from its default.",
        '    """',
        "",
    ]
    for key in keys:
        default = f" Default: {key.default}." if key.default else ""
        about = f"Environment: {key.environment}.{default}"
        kind = "bytes | bytearray | memoryview | str" if key.name == "meta" else TYPES[key.shape]
        lines += [f"    {key.name}: {kind} | None", *docstring(key.doc, about)]
    lines += ["    logger: ClusterLogger | None", *docstring(LOGGER)]
    function = "Callable[[BaseException], object] | None"
    lines += [f"    on_callback_error: {function}", *docstring(ON_CALLBACK_ERROR)]
    lines += [
        "",
        "",
        "class LiveSetters:",
        '    """Setters of the keys that can be changed while the cluster runs."""',
        "",
        "    __slots__ = ()",
        "",
        "    def set(self, key: str, value: object) -> None:",
        '        """Change a configuration value by the name of its key."""',
        "        raise NotImplementedError",
    ]
    for key in keys:
        if not key.live or key.shape == "map":
            continue
        lines += [
            "",
            f"    def set_{key.name}(self, value: {TYPES[key.shape]}) -> None:",
            f'        """Change `{key.name}` while the cluster runs."""',
            f'        self.set("{key.name}", value)',
        ]
    return "\n".join(lines) + "\n"


def events() -> dict[str, dict[str, str]]:
    """Return the classes of events, each with the types of its fields."""
    kinds = json.loads(MANIFEST.read_text(encoding="utf-8"))["event_kinds"]
    types = [
        {field["name"]: SHAPES.get(field["shape"], field["shape"]) for field in kind["fields"]}
        for kind in kinds
    ]
    return {f"{kind['name'].title()}Event": each for kind, each in zip(kinds, types, strict=True)}


def stub() -> str:
    """Return the part of the module's stub that declares the classes of events."""
    made = events()
    used = {name for types in made.values() for name in types.values()} - set(SHAPES.values())
    lines = [
        f"# {NOTE}",
        "# A part of `seafoam._native`. There is no module of this name.",
        "import builtins",
        "from typing import ClassVar, final",
        "",
        "from seafoam._native import Node",
        "from seafoam._native_parts import Record",
        f"from seafoam._words import {', '.join(sorted({*used, 'EventKind'} - {'Node'}))}",
    ]
    for name, types in made.items():
        match = ", ".join(f'"{field}"' for field in types) + ("," if len(types) == 1 else "")
        lines += ["", "@final", f"class {name}(Record):"]
        lines += [f"    __match_args__ = ({match})"]
        lines += ["    __hash__: ClassVar[None]  # type: ignore[assignment]"]
        for field, kind in {**types, "kind": "EventKind"}.items():
            lines += ["    @property", f"    def {field}(self) -> {kind}: ..."]
        lines += ["    def __eq__(self, other: object, /) -> bool: ..."]
    return "\n".join(lines) + "\n"


def offered(name: str, source: str, more: str = "") -> str:
    """Return the text of a file of the package that offers the classes of events."""
    names = sorted(events())
    imports = "".join(f"    {each},\n" for each in names)
    exports = "".join(f'    "{each}",\n' for each in names)
    made = f"from {source} import (  # noqa: E402\n{imports})\n{more}\n__all__ += [\n{exports}]\n"
    return OFFERED.sub(lambda _: made, (PACKAGE / name).read_text(encoding="utf-8"))


def union() -> str:
    """Return the source of the type of all events."""
    parts = "\n    | ".join(events())
    return f'\nEvent: TypeAlias = (\n    {parts}\n)\n"""Any event that a subscription yields."""\n'


def files() -> dict[Path, str]:
    """Return what should be in each generated file."""
    module = native()
    return {
        PACKAGE / "_words.py": words(module),
        PACKAGE / "_options.py": options(module),
        PACKAGE / "_native_events.pyi": stub(),
        PACKAGE / "_native.pyi": offered("_native.pyi", "seafoam._native_events"),
        PACKAGE / "__init__.py": offered("__init__.py", "seafoam._native", union()),
    }


def main() -> int:
    """Write the files, or tell which ones are stale."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="compare, write nothing")
    check = parser.parse_args().check
    stale = {path: text for path, text in files().items() if _old(path) != text}
    for path, text in stale.items():
        if not check:
            path.write_text(text, encoding="utf-8")
        print(f"{path.name}: {'is stale' if check else 'written'}")
    return 1 if check and stale else 0


def _old(path: Path) -> str:
    return path.read_text(encoding="utf-8") if path.exists() else ""


if __name__ == "__main__":
    sys.exit(main())

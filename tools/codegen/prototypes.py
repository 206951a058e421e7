"""The functions that the C library exports, from its headers."""

import re
from typing import NamedTuple

from codegen.tree import HEADER, Sources

# Declares the functions that only the bindings call.
FLAT_HEADER = "ffi-c/flat.h"
_PROTOTYPE = re.compile(r"^(?!typedef)(\w[\w *]*?) ?\bseafoam_(\w+)\(([^)]*)\);", re.MULTILINE)
_PARAMETER = re.compile(r"(\w[\w *]*?) ?\b(\w+)(?:,|$)")


class Prototype(NamedTuple):
    """A function. Its types are spelled as in the header, such as `const char *`."""

    name: str
    """Without the prefix `seafoam_`."""
    parameters: dict[str, str]
    """The type of each parameter."""
    result: str


def read(sources: Sources) -> list[Prototype]:
    """Return all functions."""
    text = sources.read(HEADER) + sources.read(FLAT_HEADER)
    return [
        Prototype(name, {own: kind for kind, own in _PARAMETER.findall(parameters)}, result)
        for result, name, parameters in _PROTOTYPE.findall(text)
    ]

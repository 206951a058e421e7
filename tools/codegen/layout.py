"""The layout of a flat batch for Go, Java and Node, from the C header."""

import re
from typing import NamedTuple

from codegen import go
from codegen.java import source
from codegen.text import NOTICE, camel, pascal
from codegen.tree import HEADER, JAVA_CLASSES, SourceError, Sources

_ABOUT = f"The layout of a flat batch and other numbers, which {HEADER} documents."
_NAMES = "`NODE_PORT` is the offset of `port` in `seafoam_flat_node`, in bytes."
_COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)
# The value of SEAFOAM_FLAT_NO_NODE is no `int` in Java. The decoders check the range of an index.
_CONSTANT = re.compile(r"^#define SEAFOAM_((?:FLAT|TO|AWAIT)_(?!NO_NODE)\w+) (\d+)$", re.MULTILINE)
_STRUCT = re.compile(r"typedef struct \{([^{}]*)\} seafoam_flat_(\w+);")
_FIELD = re.compile(r"(\w+) (\w+)(?:\[(\d+)\])?")


class _Type(NamedTuple):
    go: str
    size: int
    alignment: int


_NUMBERS = {"double": _Type("float64", 8, 8)} | {
    f"{name}{8 * size}_t": _Type(f"{name}{8 * size}", size, size)
    for name in ("int", "uint")
    for size in (1, 2, 4, 8)
}


class _Field(NamedTuple):
    name: str
    go_type: str
    offset: int


class _Struct(NamedTuple):
    name: str
    fields: list[_Field]
    size: int


def _structs(header: str) -> list[_Struct]:
    """Return the structs. Implicit padding is an error, because it can depend on the platform."""
    types, structs = dict(_NUMBERS), []
    for body, name in _STRUCT.findall(header):
        fields, size, alignment = [], 0, 1
        where = f"{HEADER}: seafoam_flat_{name}"
        for text in map(str.strip, body.split(";")[:-1]):
            if not (found := _FIELD.fullmatch(text)) or not (kind := types.get(found[1])):
                raise SourceError(f"{where} has `{text}`; the types are {', '.join(types)}")
            if size % kind.alignment:
                raise SourceError(f"{where} needs a field as padding before {found[2]}")
            fields.append(_Field(found[2], f"[{found[3]}]{kind.go}" if found[3] else kind.go, size))
            size += kind.size * int(found[3] or 1)
            alignment = max(alignment, kind.alignment)
        if size % alignment:
            raise SourceError(f"{where} needs a field as padding at its end")
        types[f"seafoam_flat_{name}"] = _Type(f"flat{pascal(name)}", size, alignment)
        structs.append(_Struct(name, fields, size))
    return structs


def _go(constants: dict[str, int], structs: list[_Struct]) -> str:
    values = {camel(name.lower()): str(value) for name, value in constants.items()}
    text = f"{go.HEAD}package seafoam\n{go.block(_ABOUT, 'const', values)}"
    for name, fields, _ in structs:
        width = max(len(camel(field.name)) for field in fields)
        lines = "".join(f"\t{camel(field.name):{width}} {field.go_type}\n" for field in fields)
        text += f"\ntype flat{pascal(name)} struct {{\n{lines}}}\n"
    return text


def write(sources: Sources) -> None:
    """Write structs for Go, and offsets for Java and Node."""
    header = _COMMENT.sub("", sources.read(HEADER))
    numbers = {name: int(value) for name, value in _CONSTANT.findall(header)}
    structs = _structs(header)
    sources.write("go/layout_gen.go", _go(numbers, structs))
    for name, fields, size in structs:
        numbers |= {f"{name}_{field.name}".upper(): field.offset for field in fields}
        numbers[f"SIZE_OF_{name.upper()}"] = size
    java = "".join(f"  static final int {name} = {value};\n" for name, value in numbers.items())
    java = f"final class Layout {{\n{java}\n  private Layout() {{}}\n}}\n"
    doc = source.javadoc(f"{_ABOUT} {_NAMES}", "")
    sources.write(f"{JAVA_CLASSES}/Layout.java", source.file(doc + java))
    node = "".join(f"exports.{name} = {value}\n" for name, value in numbers.items())
    head = f"// {NOTICE}\n\n'use strict'\n\n// {_ABOUT}\n// {_NAMES}\n\n"
    sources.write("node/lib/layout.js", head + node)

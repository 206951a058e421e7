"""The stub of Python's native module, which follows from the declarations in its Rust sources.

The patterns rely on the layout of rustfmt. stubtest compares the result with the compiled module.
"""

import re

from codegen.python import PACKAGE
from codegen.text import NOTICE, listed, prefixed
from codegen.tree import VOCABULARIES, Sources

_HEAD = f"""\
# {NOTICE}
# ruff: noqa
# fmt: off
import builtins
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, Final, Literal, Self, disjoint_base, final, type_check_only

from seafoam import Event
from seafoam._arguments import Kinds, Payload
from seafoam._duration import Duration, Remember
from seafoam._errors import SeafoamError
from seafoam._locks import HoldTimes
from seafoam._words import {", ".join(it.name for it in VOCABULARIES)}

VERSION: Final[str]
PING_NO_DATA: Final[float]
PING_TIMED_OUT: Final[float]
DATACENTER_NONE: Final[int]

@type_check_only
class Record:
    def __copy__(self) -> Self: ...
    def __deepcopy__(self, _memo: object) -> Self: ...
    def __reduce__(self) -> tuple[Any, ...]: ...
    def __eq__(self, other: object, /) -> bool: ...
"""
# The Python type of each Rust type, unless it has the same name.
_TYPES = {
    **dict.fromkeys(("u8", "u16", "u32", "u64", "i32", "i64", "usize", "PyInt"), "int"),
    "f64": "float",
    "String": "str",
    "PyString": "str",
    "PyBytes": "bytes",
    "PyAny": "Any",
    "PyDict": "dict[str, Any]",
    "PyTuple": "tuple[Any, ...]",
    "PyBaseException": "BaseException",
    "AnyEventKind": "EventKind",
    "BlockingEvents": "Events",
    "ByNumber": "dict[int, Any]",
    "EventObject": "Event",
    "Line": "tuple[LogLevel, str, str, str]",
    "Stats": "dict[str, int]",
    "Tags": "dict[str, str]",
    "TaskArguments": "tuple[float, int, str, float | None]",
    # Those of `arguments.rs`.
    "Payload": "Payload",
    "Kinds": "Kinds",
    "TagValue": "str | int",
    "HeadersArgument": "dict[str, str]",
    "TagsArgument": "Mapping[str, str | int]",
    "NodeArgument": "Node | str",
    "NodeArguments": "Iterable[Node | str] | Node",
    "DurationArgument": "Duration",
    "StatusArgument": "NodeStatus | int | str",
    "RankArgument": "NodeRank | int | str",
    "LevelArgument": "LogLevel | int | str",
}
# Other generic types, such as `PyResult`, stand for their content.
_GENERICS = {"": "tuple[{}]", "Option": "{} | None", "Vec": "list[{}]", "BTreeMap": "dict[{}]"}

_DOC = r"(?P<doc>(?:^ *///.*\n)*)"
_ITEM = _DOC + r"(?P<attributes>(?:^ *#\[.*\n)*)^ *(?:pub\(crate\) )?"
_FUNCTION = re.compile(
    _ITEM + r"fn (?P<name>\w+)[^(]*\((?P<parameters>[^{]*?)\)(?: -> (?P<result>.*))? \{", re.M
)
_STRUCT = re.compile(_ITEM + r"struct (?P<name>\w+)", re.M)
# A class in a call of the macro `record!` or `events!`, with its fields and methods.
_RECORD_HEAD = r"(?:^    #.*\n)?^    (?P<name>\w+)[(:].* (?:\|this\||=>) \{\n"
_RECORD = re.compile(_DOC + _RECORD_HEAD + r"(?P<body>(?:.*\n)*?)    \}$", re.M)
_FIELD = re.compile(_DOC + r"^ {8}(?P<name>\w+): (?P<result>.*?) =\s", re.M)


def _type(rust: str) -> str:
    """Return the annotation for a Rust type. Generic types are converted from the inside out."""
    text = re.sub(r"<'\w+>|'\w+,? |&|,(?=\))", "", rust).replace("()", "None")
    text = re.sub(r"\[u8\]|Vec<u8>", "builtins.bytes", text)
    text = re.sub(r"\w+", lambda name: _TYPES.get(name[0], name[0]), text)
    while inner := re.search(r"(\w*)[<(]([^<>()]*)[>)]", text):
        made = _GENERICS.get(inner[1], "{}").format(inner[2])
        text = text[: inner.start()] + made + text[inner.end() :]
    return text


def _docstring(item: re.Match[str]) -> str:
    text = re.sub(r"(?m)^ */// ?", "", item["doc"]).strip()
    text += "\n" * ("\n" in text)
    return prefixed("    ", f'r"""{text}"""'.splitlines()) if text else "    ...\n"


def _parameters(function: re.Match[str]) -> list[str]:
    """Return the parameters that Python passes. Of several signatures, the last one counts."""
    declared = re.findall(r"(\w+): (.*?)(?=, \w+: |,?$)", " ".join(function["parameters"].split()))
    types = {
        name: _type(kind).replace("list[", "Sequence[")
        for name, kind in declared
        if name not in ("py", "slf")
    }
    signature = re.search(r'.*signature = "?\((.*?)\)', function["attributes"])
    parameters = []
    for parameter in signature[1].split(", ") if signature else types:
        name, equals, default = parameter.partition(" = ")
        kind = "" if name == "*" else f": {types.get(name, 'object')}"
        parameters.append(f"{name}{kind}{equals}{default.capitalize()}")
    return parameters


def _function(found: re.Match[str], receiver: str = "self") -> str:
    name, attributes, decorator = found["name"], found["attributes"], ""
    result = _type(found["result"] or "()")
    if "#[new]" in attributes:
        name, receiver, result = "__new__", "cls", "Self"
    elif "#[staticmethod]" in attributes:
        decorator, receiver = "@staticmethod\n", ""
    elif "#[getter]" in attributes:
        decorator = "@property\n"
    parameters = filter(None, [receiver, *_parameters(found)])
    head = listed(f"def {name}(", parameters, f") -> {result}:")
    return decorator + head + _docstring(found)


def _class(head: str, found: re.Match[str], members: list[str]) -> str:
    return f"\n{head}:\n{_docstring(found)}{prefixed('    ', ''.join(members).splitlines())}"


def _record(found: re.Match[str], *, is_event: bool) -> str:
    fields = list(_FIELD.finditer(found["body"]))
    members = [f"__match_args__ = {tuple(field['name'] for field in fields)}\n"]
    if "fn __hash__" not in found["body"]:
        members += ["__hash__: ClassVar[None]  # type: ignore[assignment]\n"]
    if is_event:
        kind = re.sub(r"\B(?=[A-Z])", "_", found["name"].removesuffix("Event")).upper()
        members += [f"@property\ndef kind(self) -> Literal[EventKind.{kind}]: ...\n"]
    for field in fields:
        head = f"@property\ndef {field['name']}(self) -> {_type(field['result'])}:\n"
        members += [head + _docstring(field)]
    members += map(_function, _FUNCTION.finditer(found["body"]))
    return _class(f"@final\nclass {found['name']}(Record)", found, members)


def _struct(found: re.Match[str], source: str) -> str:
    body = source.partition(f"#[pymethods]\nimpl {found['name']} {{")[2].partition("\n}")[0]
    constants = re.findall(r"const (\w+): (.*) =", body)
    members = [f"{name}: ClassVar[{_type(kind)}]\n" for name, kind in constants]
    members += map(_function, _FUNCTION.finditer(body.replace("Self", found["name"])))
    decorator = "disjoint_base" if "subclass" in found["attributes"] else "final"
    return _class(f"@{decorator}\nclass {_type(found['name'])}", found, members)


def write(sources: Sources) -> None:
    """Write the stub."""
    items = []
    for path in sources.find("py/src/*.rs"):
        source, is_event = sources.read(path), path.endswith("event.rs")
        items += [_record(it, is_event=is_event) for it in _RECORD.finditer(source)]
        items += [_struct(it, source) for it in _STRUCT.finditer(source) if "#[pyclass" in it[0]]
        exported = (it for it in _FUNCTION.finditer(source) if "#[pyfunction]" in it["attributes"])
        items += [f"\n{_function(it, receiver='')}" for it in exported]
    text = _HEAD + "".join(items)
    names = re.findall(r"(?m)^(?:class |def |(?=\w+: Final))(?!Record)(\w+)", text)
    sources.write(f"{PACKAGE}/_native.pyi", text + f"\n__all__ = {names}\n")

"""The class `C`, which has a method with Java's types for each function of the C library.

The conventions of the C API determine each method. A pointer and its length become one argument,
results that are stored through pointers are returned, an error is thrown, and a handle cannot be
freed during the call.
"""

import re
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from codegen import prototypes
from codegen.text import camel, listed, pascal, prefixed
from codegen.tree import HEADER, SourceError, Sources

# The number of arguments of `Downcall.call`, which passes each as a long.
_WORDS = 9
_HANDLE = re.compile(r"(const )?seafoam_(cluster|group|events|run|map|flat_cache) \*")


class _Number(NamedTuple):
    """A type of C. An empty conversion is one that `Downcall` or `Frame` cannot make."""

    java: str
    to_word: str
    from_word: str
    """The upper bits of a narrow result are undefined."""
    getter: str
    """The method of `Frame` that reads it."""


_LONG = _Number("long", "{}", "{}", "getLong")
_NUMBERS = {
    "bool": _Number("boolean", "{} ? 1 : 0", "(byte) {} != 0", "getBoolean"),
    "uint8_t": _Number("int", "{} & 0xff", "(int) {} & 0xff", ""),
    "double": _Number("double", "", "", "getDouble"),
    **dict.fromkeys(("int", "int32_t", "uint32_t"), _Number("int", "{}", "(int) {}", "getInt")),
    **dict.fromkeys(("size_t", "int64_t", "uint64_t"), _LONG),
}
_HEAD = """\
/**
 * The functions of the C library. include/seafoam.h documents them.
 *
 * <p>All addresses are looked up at the start, because a lookup allocates.
 */
final class C {
"""


class _Result(NamedTuple):
    java: str
    name: str
    value: str


@dataclass
class _Call:
    """The parts of one method."""

    name: str
    has_result: bool
    parameters: list[str] = field(default_factory=list)
    statements: list[str] = field(default_factory=list)
    """They run before the call."""
    words: list[str] = field(default_factory=list)
    slots: list[str] = field(default_factory=list)
    results: list[_Result] = field(default_factory=list)
    handle: str = ""
    length: str = ""
    """The length of the last parameter, which the next one can take."""

    def add(self, kind: str, name: str) -> None:
        """Add a parameter of the C function."""
        length, self.length = self.length, ""
        own = camel(name)
        if length and kind == "size_t":
            self.words.append(length)
        elif _HANDLE.fullmatch(kind) and not self.name.endswith("_free"):
            self.handle = own
            self._take(f"Handle {own}", "raw")
        elif kind == "const char *":
            self._take(f"String {own}", f'frame.text("{own}", {own})')
        elif kind == "const char *const *":
            self.statements.append(f'var {own}Copy = frame.texts("{own}", {own});')
            self._take(f"List<String> {own}", f"{own}Copy.address()", f"{own}Copy.count()")
        elif kind == "const seafoam_message *":
            self._take(f"Frame.Message {own}", f"frame.message({own})")
        elif kind == "const void *":
            self._take(f"byte[] {own}", f'frame.bytes("{own}", {own})', f"{own}.length")
        elif kind == "void *":
            self._take(f"ByteBuffer {own}", f"Native.address({own})", f"{own}.capacity()")
        elif kind.endswith("**") or (kind.endswith(" *") and kind[:-2] in _NUMBERS):
            self._give(kind[:-1].rstrip(), own)
        elif kind == "size_t":
            self._take(f"long {own}", f'Arguments.notNegative("{own}", {own})')
        else:
            number = _number(kind)
            self._take(f"{number.java} {own}", self.checked(number.to_word, kind).format(own))

    def checked(self, conversion: str, kind: str) -> str:
        """Return a conversion of `_Number`, if it exists."""
        if not conversion:
            raise SourceError(f"Java cannot pass the {kind} of seafoam_{self.name} in this way")
        return conversion

    def _take(self, parameter: str, word: str, length: str = "") -> None:
        self.parameters.append(parameter)
        self.words.append(word)
        self.length = length

    def _give(self, kind: str, name: str) -> None:
        number, slot = _number(kind), len(self.slots)
        self.slots.append(name)
        self.words.append(f"frame.slot({slot})")
        value = f"frame.{self.checked(number.getter, kind)}({slot})"
        if kind == "char *":
            self.results.append(_Result("String", name, f"Native.takeText({value})"))
        elif kind != "seafoam_error *":
            self.results.append(_Result(number.java, name, value))


def _number(kind: str) -> _Number:
    return _LONG if kind.endswith("*") else _NUMBERS[kind]


def _parse(name: str, result: str, parameters: dict[str, str]) -> _Call:
    call = _Call(name, has_result=result != "void")
    for own, kind in parameters.items():
        call.add(kind, own)
    if len(call.words) > _WORDS:
        raise SourceError(f"Java cannot pass more than {_WORDS} arguments to seafoam_{name}")
    if result == "const char *":
        call.results.insert(0, _Result("String", "result", "Native.readText(result)"))
    elif result == "const uint8_t *":
        call.results = [_Result("byte[]", "result", "Native.readBytes(result, frame.getLong(0))")]
    elif call.has_result and "error" not in call.slots:
        value = call.checked(_number(result).from_word, result).format("result")
        call.results.insert(0, _Result(_number(result).java, "result", value))
    return call


def _indented(code: str) -> str:
    return prefixed("  ", code.splitlines())


def _method(call: _Call) -> str:
    words = [call.name.upper(), *call.words, *["0"] * (_WORDS - len(call.words))]
    body = prefixed("", call.statements)
    body += listed(f"{'var result = ' if call.has_result else ''}Downcall.call(", words, ");")
    if "error" in call.slots:
        body += f"Native.check((int) result, frame.getLong({call.slots.index('error')}));\n"
    record, returned = "", "void"
    if len(call.results) == 1:
        returned = call.results[0].java
        body += f"return {call.results[0].value};\n"
    elif call.results:
        returned = f"{pascal(call.name)}Result"
        components = (f"{each.java} {each.name}" for each in call.results)
        record = listed(f"record {returned}(", components, ") {}") + "\n"
        body += listed(f"return new {returned}(", (it.value for it in call.results), ");")
    if "frame." in body:
        body = f"try (var frame = new Frame({len(call.slots)})) {{\n{_indented(body)}}}\n"
    if call.handle:
        body = (
            f"var raw = {call.handle}.acquire();\ntry {{\n{_indented(body)}"
            f"}} finally {{\n  {call.handle}.release();\n}}\n"
        )
    head = listed(f"static {returned} {camel(call.name)}(", call.parameters, ") {")
    return _indented(f"{record}{head}{_indented(body)}}}\n")


def write(sources: Sources, used: Collection[str]) -> str:
    """Return the class with these members: methods, and constants with a function's address."""
    words = "|".join(re.findall(r"^typedef int32_t (\w+);", sources.read(HEADER), re.MULTILINE))
    enumeration = re.compile(rf"\b({words})\b")
    calls = [
        _parse(
            name,
            enumeration.sub("int32_t", result),
            {own: enumeration.sub("int32_t", kind) for own, kind in parameters.items()},
        )
        for name, parameters, result in prototypes.read(sources)
        if camel(name) in used or name.upper() in used
    ]
    known = {member for call in calls for member in (camel(call.name), call.name.upper())}
    if unknown := sorted({*used} - known):
        raise SourceError(f"the C library has no function for C.{', C.'.join(unknown)}")
    addresses = "".join(
        f'  static final MemorySegment {call.name.upper()} = Downcall.find("{call.name}");\n'
        for call in calls
    )
    methods = "\n".join(_method(call) for call in calls if camel(call.name) in used)
    return f"{_HEAD}{addresses}\n  private C() {{}}\n\n{methods}}}\n"

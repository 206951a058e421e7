"""The three layers through which Java calls a function of the C library.

The class `C` has a method with Java's types. It calls a native method of the class `Jni`, which a
row of ffi-c/src/jni/methods.rs implements.

The conventions of the C API determine each method. A pointer and its length become one argument,
results that are stored through pointers are returned, an error is thrown, and a handle cannot be
freed during the call.
"""

import re
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from codegen import exports
from codegen.text import NOTICE, camel, listed, pascal
from codegen.tree import HEADER, SourceError, Sources

_HANDLE = re.compile(r"\*(const|mut) seafoam_(cluster|group|events|run|map|flat_cache)")
# Java's types. A pointer is a long.
_NUMBERS = {
    "bool": "boolean",
    "f64": "double",
    **dict.fromkeys(("c_int", "u8", "u32"), "int"),
    **dict.fromkeys(("usize", "i64", "u64"), "long"),
}
# A native method passes each of them as a long.
_TO_WORD = {"boolean": "{} ? 1 : 0", "double": "Double.doubleToRawLongBits({})"}
_FROM_WORD = {"boolean": "{} != 0", "double": "Double.longBitsToDouble({})", "int": "(int) {}"}
# For each type in ffi-c/src/jni/values.rs, the type in `Jni` and its signature.
_NATIVE = {
    "Long": ("long", "J"),
    "Bytes": ("byte[]", "[B"),
    "Texts": ("byte[]", "[B"),
    "Buffer": ("ByteBuffer", "Ljava/nio/ByteBuffer;"),
}
_JNI = """\
/** The native methods, which only {@link C} and {@link Native} call. Loads the library. */
final class Jni {
  static {
    Library.load(Jni::register);
  }

  private Jni() {}

  private static native boolean register();

  static native byte[] readText(long start);

  static native byte[] readBytes(long start, long length);

  static native ByteBuffer allocateBuffer(long bytes);

  static native void freeBuffer(ByteBuffer buffer);

"""
_METHODS = f"""\
// {NOTICE}

use super::values::{{Buffer, Bytes, Long, Texts}};

super::define_methods! {{
"""


class _Parameter(NamedTuple):
    name: str
    java: str
    """The type in `C`."""
    native: str
    """A key of `_NATIVE`."""
    argument: str
    """The expression that `C` passes to `Jni`."""


class _Result(NamedTuple):
    java: str
    name: str
    value: str


@dataclass
class _Call:
    """The parts of one method."""

    name: str
    result: str
    parameters: list[_Parameter] = field(default_factory=list)
    rust_arguments: list[str] = field(default_factory=list)
    stored: list[str] = field(default_factory=list)
    results: list[_Result] = field(default_factory=list)
    handle: str = ""
    sized: str = ""
    """The last parameter, if the next one can be its length."""

    def add(self, kind: str, name: str) -> None:
        """Add a parameter of the C function."""
        sized, self.sized = self.sized, ""
        own = camel(name)
        if sized and kind == "usize":
            self.rust_arguments.append(f"{sized}.len()")
        elif _HANDLE.fullmatch(kind) and not self.name.endswith("_free"):
            self.handle = own
            self._take(name, "Handle", "Long", "raw")
        elif kind == "*const c_char":
            self._take(name, "String", "Bytes", f'Native.text("{own}", {own})')
        elif kind == "*const *const c_char":
            self._take(name, "List<String>", "Texts", f'Native.texts("{own}", {own})')
            self.sized = name
        elif kind == "*const c_void":
            self._take(name, "byte[]", "Bytes", f'Objects.requireNonNull({own}, "{own}")')
            self.sized = name
        elif kind == "*mut c_void":
            self._take(name, "ByteBuffer", "Buffer", own)
            self.sized = name
        elif kind.startswith("*mut *") or (kind.startswith("*mut ") and kind[5:] in _NUMBERS):
            self._give(kind.removeprefix("*mut "), name)
        elif kind == "usize":
            self._take(name, "long", "Long", f'Arguments.notNegative("{own}", {own})')
        else:
            self._take(name, _type(kind), "Long", _TO_WORD.get(_type(kind), "{}").format(own))

    def _take(self, name: str, java: str, native: str, argument: str) -> None:
        self.parameters.append(_Parameter(name, java, native, argument))
        self.rust_arguments.append(f"{name}.get()")

    def _give(self, kind: str, name: str) -> None:
        word = f"stored[{len(self.stored)}]"
        self.stored.append(name)
        self.rust_arguments.append(f"&raw mut {name}")
        if kind == "*mut c_char":
            self.results.append(_Result("String", camel(name), f"Native.takeText({word})"))
        elif kind != "*mut seafoam_error":
            self.results.append(_result(kind, camel(name), word))


def _type(kind: str) -> str:
    return "long" if kind.startswith("*") else _NUMBERS[kind]


def _result(kind: str, name: str, word: str) -> _Result:
    return _Result(_type(kind), name, _FROM_WORD.get(_type(kind), "{}").format(word))


def _parse(name: str, result: str, parameters: str) -> _Call:
    call = _Call(name, result)
    for own, kind in exports.split(parameters).items():
        call.add(kind, own)
    if result == "*const c_char":
        call.results.insert(0, _Result("String", "result", "Native.readText(result)"))
    elif result == "*const u8":
        call.results = [_Result("byte[]", "result", "Jni.readBytes(result, stored[0])")]
    elif result and "error" not in call.stored:
        call.results.insert(0, _result(result, "result", "result"))
    return call


def _method(call: _Call) -> str:
    """Return the method of `C`."""
    name, indent = camel(call.name), " " * (6 if call.handle else 4)
    body = f"{indent}var stored = new long[{len(call.stored)}];\n" if call.stored else ""
    body += listed(
        f"{indent}{'var result = ' if call.result else ''}Jni.{name}(",
        [*(each.argument for each in call.parameters), "stored" if call.stored else "null"],
        ");",
    )
    if "error" in call.stored:
        body += f"{indent}Native.check((int) result, stored[{call.stored.index('error')}]);\n"
    code, returned = "", "void"
    if len(call.results) == 1:
        returned = call.results[0].java
        body += f"{indent}return {call.results[0].value};\n"
    elif call.results:
        returned = f"{pascal(call.name)}Result"
        components = (f"{each.java} {each.name}" for each in call.results)
        code += listed(f"  record {returned}(", components, ") {}") + "\n"
        body += listed(f"{indent}return new {returned}(", (it.value for it in call.results), ");")
    if call.handle:
        body = (
            f"    var raw = {call.handle}.acquire();\n    try {{\n{body}"
            f"    }} finally {{\n      {call.handle}.release();\n    }}\n"
        )
    parameters = (f"{each.java} {camel(each.name)}" for each in call.parameters)
    return code + listed(f"  static {returned} {name}(", parameters, ") {") + f"{body}  }}\n"


def _declaration(call: _Call) -> str:
    """Return the method of `Jni`."""
    parameters = [f"{_NATIVE[each.native][0]} {camel(each.name)}" for each in call.parameters]
    return listed(f"  static native long {camel(call.name)}(", [*parameters, "long[] stored"], ");")


def _row(call: _Call) -> str:
    """Return the row for the macro in ffi-c/src/jni/mod.rs."""
    signature = "".join(_NATIVE[each.native][1] for each in call.parameters)
    parameters = ", ".join(f"{each.name}: {each.native}" for each in call.parameters)
    return (
        f'    c"{camel(call.name)}" c"({signature}[J)J" ({parameters}) [{", ".join(call.stored)}]\n'
        + listed(f"        => crate::exports::seafoam_{call.name}(", call.rust_arguments, ");")
    )


class Layers(NamedTuple):
    """The classes `C` and `Jni`, and the text of methods.rs."""

    c: str
    jni: str
    rust: str


def write(sources: Sources, used: Collection[str]) -> Layers:
    """Return the code for the methods of these names."""
    words = "|".join(re.findall(r"^typedef int32_t (\w+);", sources.read(HEADER), re.MULTILINE))
    enumeration = re.compile(rf"\b({words})\b")
    calls = [
        _parse(name, enumeration.sub("c_int", result), enumeration.sub("c_int", parameters))
        for name, parameters, result in exports.signatures(sources)
        if camel(name) in used
    ]
    if unknown := sorted(set(used) - {camel(call.name) for call in calls}):
        raise SourceError(f"the C library has no function for C.{', C.'.join(unknown)}")
    head = "/** The functions of the C library. include/seafoam.h documents them. */\n"
    return Layers(
        f"{head}final class C {{\n  private C() {{}}\n\n" + "\n".join(map(_method, calls)) + "}\n",
        _JNI + "\n".join(map(_declaration, calls)) + "}\n",
        _METHODS + "".join(map(_row, calls)) + "}\n",
    )

"""The three layers through which Java calls a function of the C library.

The class `C` has a method with Java's types. It calls a native method of the class `Jni`, which a
row of ffi-c/src/jni/methods.rs implements.

The header's conventions determine each method. A pointer and its length become one argument,
results that are stored through pointers are returned, an error is thrown, and a handle cannot be
freed during the call.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from codegen.text import NOTICE, camel, listed, pascal
from codegen.tree import SourceError

# The library exports these for the bindings of this repository (ffi-c/src/flat_*.rs).
_UNLISTED = """
size_t seafoam_flat_read_node(const seafoam_node *node, void *buffer, size_t capacity);
size_t seafoam_flat_read_nodes(const seafoam_nodes *nodes, void *buffer, size_t capacity);
seafoam_code seafoam_flat_log_of_cluster(const seafoam_cluster *cluster, seafoam_flat_log **log,
  seafoam_error **error);
bool seafoam_flat_log_next_of_cluster(const seafoam_flat_log *log, seafoam_level *level,
  char **cluster, char **node, char **line);
void seafoam_flat_log_free(seafoam_flat_log *log);
seafoam_code seafoam_flat_driver_prepare(const seafoam_config *config, bool is_borrowing,
  seafoam_cluster **cluster, seafoam_flat_driver **driver, seafoam_error **error);
seafoam_flat_command *seafoam_flat_driver_next(const seafoam_flat_driver *driver);
void seafoam_flat_driver_free(seafoam_flat_driver *driver);
const uint8_t *seafoam_flat_command_words(const seafoam_flat_command *command, size_t *length);
seafoam_code seafoam_flat_command_succeed(seafoam_flat_command *command, size_t columns,
  const char *const *values, size_t count, seafoam_error **error);
seafoam_code seafoam_flat_command_fail(seafoam_flat_command *command, const char *state,
  const char *message, seafoam_error **error);
seafoam_code seafoam_flat_leave(const seafoam_cluster *cluster, int64_t timeout_millis,
  seafoam_error **error);
seafoam_code seafoam_flat_readable_async(const seafoam_events *events, seafoam_call **call,
  seafoam_error **error);
seafoam_code seafoam_flat_serve_begin(const seafoam_group *group, uint64_t requests, uint64_t bytes,
  seafoam_events **overdue, seafoam_error **error);
seafoam_code seafoam_flat_serve_respond(const seafoam_group *group, uint64_t id, const void *bytes,
  size_t length, seafoam_error **error);
seafoam_code seafoam_flat_serve_fail(const seafoam_group *group, const char *kind,
  const char *origin, uint64_t id, const char *reason, char **line, seafoam_error **error);
seafoam_code seafoam_flat_serve_reject(const seafoam_group *group, uint64_t id,
  seafoam_error **error);
seafoam_code seafoam_flat_serve_lagged(const seafoam_group *group, uint64_t missed,
  seafoam_error **error);
seafoam_code seafoam_flat_serve_cancel(const seafoam_group *group, seafoam_error **error);
seafoam_code seafoam_flat_serve_end(const seafoam_group *group, bool has_failed,
  seafoam_error **error);
seafoam_code seafoam_flat_shared_config(const seafoam_config *config, seafoam_error **error);
seafoam_code seafoam_flat_shared_check(const seafoam_cluster *cluster, const seafoam_config *config,
  seafoam_error **error);
seafoam_code seafoam_flat_work_returned(const seafoam_cluster *cluster, const char *job,
  uint64_t term, seafoam_error **error);
void seafoam_flat_leave_unconfirmed(const seafoam_group *group, bool has_stopped);
seafoam_code seafoam_flat_cache_open(const seafoam_cluster *cluster, const char *name,
  seafoam_flat_cache **cache, seafoam_error **error);
seafoam_code seafoam_flat_cache_send(const seafoam_flat_cache *cache, bool has_key, const void *key,
  size_t length, seafoam_error **error);
seafoam_code seafoam_flat_cache_flush_async(const seafoam_flat_cache *cache, seafoam_call **call,
  seafoam_error **error);
seafoam_code seafoam_flat_cache_readable_async(const seafoam_flat_cache *cache, seafoam_call **call,
  seafoam_error **error);
seafoam_code seafoam_flat_cache_take(const seafoam_flat_cache *cache, bool *found, bool *has_key,
  seafoam_error **error);
const uint8_t *seafoam_flat_cache_key(const seafoam_flat_cache *cache, size_t *length);
void seafoam_flat_cache_free(seafoam_flat_cache *cache);
"""
_DECLARATION = re.compile(r"^([a-z][\w ]*?[ *]+)seafoam_(\w+)\(([^;]*)\);", re.MULTILINE)
_HANDLE = re.compile(r"(const )?seafoam_(cluster|group|events|run|map|flat_cache) \*")
# Java's types. A pointer is a long.
_NUMBERS = {
    "bool": "boolean",
    "double": "double",
    **dict.fromkeys(("int", "uint8_t", "uint32_t"), "int"),
    **dict.fromkeys(("size_t", "int64_t", "uint64_t"), "long"),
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
        if sized and kind == "size_t":
            self.rust_arguments.append(f"{sized}.len()")
        elif _HANDLE.fullmatch(kind) and not self.name.endswith("_free"):
            self.handle = own
            self._take(name, "Handle", "Long", "raw")
        elif kind == "const char *":
            self._take(name, "String", "Bytes", f'Native.text("{own}", {own})')
        elif kind == "const char *const *":
            self._take(name, "List<String>", "Texts", f'Native.texts("{own}", {own})')
            self.sized = name
        elif kind in ("const void *", "const uint8_t *"):
            self._take(name, "byte[]", "Bytes", f'Objects.requireNonNull({own}, "{own}")')
            self.sized = name
        elif kind == "void *":
            self._take(name, "ByteBuffer", "Buffer", own)
            self.sized = name
        elif kind.endswith("**") or (kind.endswith("*") and kind[:-2] in _NUMBERS):
            self._give(kind[:-1].strip(), name)
        elif kind == "size_t":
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
        if kind == "char *":
            self.results.append(_Result("String", camel(name), f"Native.takeText({word})"))
        elif kind != "seafoam_error *":
            self.results.append(_result(kind, camel(name), word))


def _type(kind: str) -> str:
    return "long" if kind.endswith("*") else _NUMBERS[kind]


def _result(kind: str, name: str, word: str) -> _Result:
    return _Result(_type(kind), name, _FROM_WORD.get(_type(kind), "{}").format(word))


def _parse(name: str, result: str, parameters: str) -> _Call:
    call = _Call(name, result)
    for parameter in parameters.split(",") if parameters != "void" else ():
        kind, own = re.split(r"(?<=[ *])(?=\w+$)", parameter.strip())
        call.add(kind.strip(), own)
    if result == "const char *":
        call.results.insert(0, _Result("String", "result", "Native.readText(result)"))
    elif result == "const uint8_t *":
        call.results = [_Result("byte[]", "result", "Jni.readBytes(result, stored[0])")]
    elif result != "void" and "error" not in call.stored:
        call.results.insert(0, _result(result, "result", "result"))
    return call


def _method(call: _Call) -> str:
    """Return the method of `C`."""
    name, indent = camel(call.name), " " * (6 if call.handle else 4)
    body = f"{indent}var stored = new long[{len(call.stored)}];\n" if call.stored else ""
    body += listed(
        f"{indent}{'' if call.result == 'void' else 'var result = '}Jni.{name}(",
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


def _row(call: _Call, module: str) -> str:
    """Return the row for the macro in ffi-c/src/jni/mod.rs."""
    signature = "".join(_NATIVE[each.native][1] for each in call.parameters)
    parameters = ", ".join(f"{each.name}: {each.native}" for each in call.parameters)
    return (
        f'    c"{camel(call.name)}" c"({signature}[J)J" ({parameters}) [{", ".join(call.stored)}]\n'
        + listed(f"        => crate::{module}::seafoam_{call.name}(", call.rust_arguments, ");")
    )


class Layers(NamedTuple):
    """The classes `C` and `Jni`, and the text of methods.rs."""

    c: str
    jni: str
    rust: str


def write(header: str, used: Collection[str], modules: Mapping[str, str]) -> Layers:
    """Return the code for the methods of these names. `modules` says where each function is."""
    words = "|".join(re.findall(r"^typedef int32_t (\w+);", header, re.MULTILINE))
    text = re.sub(rf"\b({words})\b", "int", header + _UNLISTED)
    calls = [
        _parse(name, result.strip(), " ".join(parameters.split()))
        for result, name, parameters in _DECLARATION.findall(text)
        if camel(name) in used and name in modules
    ]
    if unknown := sorted(set(used) - {camel(call.name) for call in calls}):
        raise SourceError(
            f"the header has no function for C.{', C.'.join(unknown)}: run `make bless`"
        )
    head = "/** The functions of the C library. include/seafoam.h documents them. */\n"
    return Layers(
        f"{head}final class C {{\n  private C() {{}}\n\n" + "\n".join(map(_method, calls)) + "}\n",
        _JNI + "\n".join(map(_declaration, calls)) + "}\n",
        _METHODS + "".join(_row(call, modules[call.name]) for call in calls) + "}\n",
    )

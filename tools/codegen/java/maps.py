"""The methods of `SharedMap`: each call blocking and as a future, with all its overloads."""

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from codegen.calls import Call
from codegen.text import camel, listed

_HEAD = """\
/** The methods of {@link SharedMap} that only call the C library. */
abstract sealed class MapCalls permits SharedMap {
  abstract Handle handle();

"""
# For each shape of an argument: its types, and what the C function receives for each.
_ARGUMENTS = {
    "text": {"String": "{0}"},
    "bytes or text": {"byte[]": "{0}", "String": "Arguments.utf8({0})"},
    "i64": {"long": "{0}"},
    "duration": {"Duration": "Arguments.millis({0})"},
    "duration or none": {"Duration": '{0} == null ? 0 : TaskCalls.positive("{0}", {0})'},
    "u64 or none": {"long": 'Arguments.notNegative("{0}", {0})'},
}
# What the C function receives from an overload without the argument.
_OMITTED = {"duration or none": "0", "u64 or none": "SharedMap.ANY_VERSION"}
# For each shape of a result: its type, and the method that takes it from C.
_AWAITED = {
    "nothing": ("Void", "Results::nothing"),
    "MapEntry or none": ("Optional<MapEntry>", "MapResults::awaitedEntry"),
    "u64 or none": ("OptionalLong", "MapResults::version"),
    "list of MapEntry": ("List<MapEntry>", "MapResults::awaitedEntries"),
    "MapCounter": ("MapCounter", "MapResults::counter"),
}


class _Overload(NamedTuple):
    types: dict[str, str]
    """The type of each parameter."""
    arguments: list[str]


def _overloads(call: Call) -> Iterator[_Overload]:
    """Yield the overloads, beginning with the one that has all arguments."""
    names, shapes = list(map(camel, call.arguments)), list(call.arguments.values())
    required = sum(shape not in _OMITTED for shape in shapes)
    for count in range(len(shapes), required - 1, -1):
        for types in product(*(_ARGUMENTS[shape] for shape in shapes[:count])):
            given = [_ARGUMENTS[shapes[at]][types[at]].format(names[at]) for at in range(count)]
            omitted = [_OMITTED[shape] for shape in shapes[count:]]
            yield _Overload(dict(zip(names[:count], types, strict=True)), given + omitted)


def _methods(call: Call) -> Iterator[str]:
    name, (boxed, finish) = call.name, _AWAITED[call.returns]
    result, returning = ("void", "") if boxed == "Void" else (boxed, "return ")
    overloads = list(_overloads(call))
    link = f"  /** See {{@link SharedMap#{name}({', '.join(overloads[0].types.values())})}}. */\n"
    for types, arguments in overloads:
        declared = [f"{java} {own}" for own, java in types.items()]
        made, start = f"{name}Call({', '.join(types)})", f"C.{camel(f'map_{name}_async')}"
        head = listed(f"  public {result} {name}(", declared, ") throws InterruptedException {")
        yield f"{link}{head}    {returning}{made}.get();\n  }}\n"
        head = listed(f"  public CompletableFuture<{boxed}> {name}Async(", declared, ") {")
        yield f"{link}{head}    return {made}.async();\n  }}\n"
        head = listed(f"  private Call<{boxed}> {name}Call(", declared, ") {")
        body = listed(f"    LongSupplier start = () -> {start}(", ["handle()", *arguments], ");")
        yield f"{head}{body}    return Call.of(start, {finish});\n  }}\n"


def base_class(calls: list[Call]) -> str:
    """Return the class with the calls of a map that wait."""
    chosen = [call for call in calls if call.owner == "Map" and call.flags == {"waits"}]
    return _HEAD + "\n".join(method for call in chosen for method in _methods(call)) + "}\n"

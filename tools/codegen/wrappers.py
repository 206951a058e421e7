"""The wrappers of calls that only pass their arguments and their result on.

The facade and the C function are written by hand. `documentation.py` adds the comments.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from codegen.calls import TABLE, Call
from codegen.text import WIDTH, camel, go_name, listed, prefixed, with_region
from codegen.tree import SourceError, Sources


class _Form(NamedTuple):
    """An argument or a result in one language. `{0}` is the name or the value."""

    declared: str
    converted: str = "{0}"
    prepared: str = ""
    """A statement that runs before the call."""


# For each shape of an argument: the parameter, and what the function below receives.
_ARGUMENTS = {
    "text": {
        "cpp": _Form(
            "std::string_view {0}", "{0}_text.c_str()", 'const detail::Text {0}_text("{0}", {0});'
        ),
        "go": _Form("{0} string", "uintptr(unsafe.Pointer({0}Text))", "{0}Text, err := "),
        "java": _Form("String {0}"),
        "napi": _Form("{0}: String", "&{0}"),
        "js": _Form("{0}", "args.text('{0}', {0})"),
        "ts": _Form("{0}: string"),
        "pyo3": _Form("{0}: &str"),
        "pyi": _Form("{0}: str"),
    },
    "bytes or text": {
        "cpp": _Form("std::string_view {0}", "payload({0}.data()), {0}.size()"),
        "go": _Form(
            "payload []byte",
            "uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload))",
        ),
        "java": _Form("byte[] {0}"),
        "napi": _Form("{0}: &[u8]"),
        "js": _Form("payload", "args.bytes('payload', payload)"),
        "ts": _Form("payload: Uint8Array | string"),
        "pyo3": _Form("{0}: &Bound<'_, PyAny>", "&{0}", 'let {0} = bytes_of("{0}", {0})?;'),
        "pyi": _Form("{0}: Payload"),
    },
}
_ARGUMENTS["node argument"] = {
    **_ARGUMENTS["text"],
    "cpp": _Form("const NodeArgument& {0}", "{0}.c_str()"),
    "js": _Form("{0}", "args.nodeName({0})"),
    "ts": _Form("{0}: NodeArgument"),
    "pyo3": _Form("{0}: &Bound<'_, PyAny>", "&{0}", "let {0} = name_of({0})?;"),
    "pyi": _Form("{0}: Node | str"),
}
# For each shape of a result: its type, and how the result of the function below becomes one.
_RESULTS = {
    "nothing": {
        "cpp": _Form("void", "detail::must({0});"),
        "go": _Form("error"),
        "java": _Form("void", "{0};"),
        "napi": _Form("()"),
        "js": _Form("", "{0}"),
        "ts": _Form("void"),
        "pyo3": _Form("()"),
        "pyi": _Form("None"),
    },
    "bool": {
        "cpp": _Form("bool", "detail::must({0}, &result);\nreturn result;", "bool result = false;"),
        "go": _Form("(bool, error)", "result", "var result bool"),
        "java": _Form("boolean", "return {0};"),
        "napi": _Form("bool"),
        "js": _Form("", "return {0}"),
        "ts": _Form("boolean"),
        "pyo3": _Form("bool"),
        "pyi": _Form("bool"),
    },
    "Node": {
        "cpp": _Form("Node", "return Node(detail::obtain<detail::OwnedNode>(\n    {0}));"),
        "go": _Form("(*Node, error)", "takeNode(result)", "var result uintptr"),
        "java": _Form("Node", "return Results.node({0});"),
        "napi": _Form("Buffer", "Ok(nodes(&[{0}?]))"),
        "js": _Form("", "return decodeNode({0})"),
        "ts": _Form("Node"),
        "pyo3": _Form("Node", "{0}.map(Node)"),
        "pyi": _Form("Node"),
    },
    "list of Node": {
        "cpp": _Form(
            "std::vector<Node>",
            "return detail::list_of(detail::obtain<detail::OwnedNodes>(\n    {0}));",
        ),
        "go": _Form("([]*Node, error)", "takeNodes(result)", "var result uintptr"),
        "java": _Form("List<Node>", "return Results.nodes({0});"),
        "napi": _Form("Buffer", "Ok(nodes(&{0}?))"),
        "js": _Form("", "return decodeNodes({0})"),
        "ts": _Form("Node[]"),
        "pyo3": _Form("Vec<Node>", "{0}.map(nodes)"),
        "pyi": _Form("list[Node]"),
    },
}


class _Parts(NamedTuple):
    """A call in one language."""

    parameters: list[str]
    arguments: list[str]
    statements: list[str]
    result: _Form


def _parts(call: Call, language: str, cased: Callable[[str], str] = str) -> _Parts:
    forms = [(_ARGUMENTS[shape][language], cased(name)) for name, shape in call.arguments.items()]
    return _Parts(
        [form.declared.format(name) for form, name in forms],
        [form.converted.format(name) for form, name in forms],
        [form.prepared.format(name) for form, name in forms if form.prepared],
        _RESULTS[call.returns][language],
    )


def _signature(head: str, parameters: list[str], tail: str) -> str:
    """Return a method's signature as rustfmt writes it."""
    line = f"    {head}({', '.join(parameters)}){tail}"
    if len(line) <= WIDTH:
        return f"{line}\n"
    return f"    {head}(\n{prefixed(' ' * 8, (f'{each},' for each in parameters))}    ){tail}\n"


def _cpp(call: Call) -> str:
    parameters, arguments, statements, result = _parts(call, "cpp")
    passed = ", ".join([f"seafoam_cluster_{call.name}", "raw()", *arguments])
    body = [*statements, *result.prepared.splitlines()]
    body += result.converted.format(passed).splitlines()
    head = listed(f"  {result.declared} {call.name}(", parameters, ") const {")
    return f"{head}{prefixed('    ', body)}  }}\n"


def _go(call: Call) -> str:
    parameters, arguments, statements, result = _parts(call, "go", camel)
    zero = "" if not result.prepared else "false, " if call.returns == "bool" else "nil, "
    body = []
    for statement in statements:
        name = statement.partition("Text, ")[0]
        body += [f'{statement}terminated("{name}", {name})']
        body += ["if err != nil {", f"\treturn {zero}err", "}"]
    passed = ", ".join([f"seafoamCluster{go_name(call.name)}", *arguments])
    if result.prepared:
        body += [result.prepared, f"failure := c.call({passed}, uintptr(unsafe.Pointer(&result)))"]
        body += [f"return {result.converted}, failure"]
    else:
        body += [f"return c.call({passed})"]
    head = f"func (c *Cluster) {go_name(call.name)}({', '.join(parameters)}) {result.declared} {{\n"
    return head + prefixed("\t", body) + "}\n"


def _java(call: Call) -> str:
    parameters, arguments, _, result = _parts(call, "java", camel)
    made = f"C.{camel(f'cluster_{call.name}')}({', '.join(['handle()', *arguments])})"
    head = listed(f"  public {result.declared} {camel(call.name)}(", parameters, ") {")
    return f"{head}    {result.converted.format(made)}\n  }}\n"


def _napi(call: Call) -> str:
    parameters, arguments, _, result = _parts(call, "napi")
    tail = f" -> Result<{result.declared}, Failure> {{"
    made = result.converted.format(f"self.cluster.{call.name}({', '.join(arguments)})")
    head = _signature(f"pub fn {call.name}", ["&self", *parameters], tail)
    return f"    #[napi]\n{head}        guard(|| {made})\n    }}\n"


def _js(call: Call) -> str:
    parameters, arguments, _, result = _parts(call, "js", camel)
    name = camel(call.name)
    body = [f"const given = [{', '.join(arguments)}]"] if arguments else []
    made = f"this.#run(this.{name}, (handle) => handle.{name}({'...given' if arguments else ''}))"
    body.append(result.converted.format(made))
    return f"  {name}({', '.join(parameters)}) {{\n{prefixed('    ', body)}  }}\n"


def _ts(call: Call) -> str:
    parameters, _, _, result = _parts(call, "ts", camel)
    return f"  {camel(call.name)}({', '.join(parameters)}): {result.declared}\n"


def _pyo3(call: Call) -> str:
    parameters, arguments, statements, result = _parts(call, "pyo3")
    closure = f"|cluster| cluster.{call.name}({', '.join(arguments)})"
    made = f"self.call(py, {closure if arguments else f'Cluster::{call.name}'})"
    tail = f" -> PyResult<{result.declared}> {{"
    head = _signature(f"fn {call.name}", ["&self", "py: Python<'_>", *parameters], tail)
    return f"{head}{prefixed(' ' * 8, [*statements, result.converted.format(made)])}    }}\n"


def _pyi(call: Call) -> str:
    parameters, _, _, result = _parts(call, "pyi")
    return f"    def {call.name}({', '.join(['self', *parameters])}) -> {result.declared}: ...\n"


_REGIONS = {
    "include/seafoam/cluster.hpp": _cpp,
    "node/src/cluster.rs": _napi,
    "node/lib/cluster.js": _js,
    "node/types/cluster.d.ts": _ts,
    "py/src/cluster.rs": _pyo3,
    "py/python/seafoam/_native.pyi": _pyi,
}


def _chosen(calls: list[Call]) -> list[Call]:
    chosen = [call for call in calls if "generated" in call.flags]
    for call in chosen:
        is_plain = call.owner == "Cluster" and call.flags == {"generated"} and not call.extras
        if not (
            is_plain and {*call.arguments.values()} <= {*_ARGUMENTS} and call.returns in _RESULTS
        ):
            raise SourceError(
                f"{TABLE}: {call.path} cannot be generated. That takes a call of Cluster that does "
                f"not wait, with arguments of {list(_ARGUMENTS)} and a result of {list(_RESULTS)}"
            )
    return chosen


def write_regions(sources: Sources, calls: list[Call]) -> None:
    """Write the methods of the languages whose classes must be in one file."""
    for path, method in _REGIONS.items():
        methods = "".join(f"{method(call)}\n" for call in _chosen(calls))
        sources.write(path, with_region(sources.read(path), "Wrappers", methods))


def go_methods(calls: list[Call]) -> str:
    """Return the methods of Go's `Cluster`."""
    return "\n".join(map(_go, _chosen(calls)))


def java_methods(calls: list[Call]) -> str:
    """Return the methods of a base class of Java's `Cluster`."""
    return "\n".join(map(_java, _chosen(calls)))

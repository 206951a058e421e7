"""The wrappers of calls that only pass their arguments and their result on.

The facade and the C function are written by hand. `documentation.py` adds the comments.
"""

from collections.abc import Callable
from typing import NamedTuple

from codegen.calls import TABLE, Call
from codegen.text import WIDTH, camel, go_name, listed, prefixed, with_region
from codegen.tree import SourceError, Sources


class _Form(NamedTuple):
    """An argument or a result in one language. `{0}` is the name or the value.

    For a result in JavaScript, `{1}` is the method and a function that makes its call.
    """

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
        "go": _Form("{0} string", '.text("{0}", {0})'),
        "java": _Form("String {0}"),
        "napi": _Form("{0}: String", "&{0}"),
        "js": _Form("{0}", "args.text('{0}', {0})"),
        "ts": _Form("{0}: string"),
        "pyo3": _Form("{0}: &str"),
        "python": _Form("{0}: str"),
    },
    "bytes or text": {
        "cpp": _Form("std::string_view {0}", "payload({0}.data()), {0}.size()"),
        "go": _Form("payload []byte", ".bytes(payload)"),
        "java": _Form("byte[] {0}"),
        "napi": _Form("{0}: &[u8]"),
        "js": _Form("payload", "args.bytes('payload', payload)"),
        "ts": _Form("payload: Uint8Array | string"),
        "pyo3": _Form("{0}: &Payload<'_>", "&{0}", 'let {0} = bytes_of("{0}", {0})?;'),
        "python": _Form("{0}: Payload"),
    },
}
_ARGUMENTS["node argument"] = {
    **_ARGUMENTS["text"],
    "cpp": _Form("const NodeArgument& {0}", "{0}.c_str()"),
    "js": _Form("{0}", "args.nodeName({0})"),
    "ts": _Form("{0}: NodeArgument"),
    "pyo3": _Form("{0}: &NodeArgument<'_>", "&{0}", "let {0} = name_of({0})?;"),
    "python": _Form("{0}: Node | str"),
}
# Arguments for which one language accepts more than the shape, by call, argument and language.
_WIDER = {
    ("set_tag", "value", "pyo3"): _Form("{0}: &TagValue<'_>", "&{0}", "let {0} = tag_text({0})?;"),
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
        "python": _Form("None"),
    },
    "bool": {
        "cpp": _Form("bool", "detail::must({0}, &result);\nreturn result;", "bool result = false;"),
        "go": _Form("(bool, error)", "result != 0"),
        "java": _Form("boolean", "return {0};"),
        "napi": _Form("bool"),
        "js": _Form("", "return {0}"),
        "ts": _Form("boolean"),
        "pyo3": _Form("bool"),
        "python": _Form("bool"),
    },
    "Node": {
        "cpp": _Form("Node", "return Node(detail::obtain<detail::OwnedNode>(\n    {0}));"),
        "go": _Form("(*Node, error)", "takeNode(result)"),
        "java": _Form("Node", "return Results.node({0});"),
        "napi": _Form("Buffer", "Ok(nodes(&[{0}?]))"),
        "js": _Form("", "return decodeNode({0})"),
        "ts": _Form("Node"),
        "pyo3": _Form("Node", "{0}.map(Node)"),
        "python": _Form("Node"),
    },
    "list of Node": {
        "cpp": _Form(
            "std::vector<Node>",
            "return detail::list_of(detail::obtain<detail::OwnedNodes>(\n    {0}));",
        ),
        "go": _Form("([]*Node, error)", "takeNodes(result)"),
        "java": _Form("List<Node>", "return Results.nodes({0});"),
        "napi": _Form("Float64Array", "Ok(self.nodes.list(&{0}?))"),
        # The list is reused while the member table is unchanged, so it must depend on nothing else.
        "js": _Form("", "return this.#listTable({1})"),
        "ts": _Form("Node[]"),
        "pyo3": _Form("Vec<Node>", "{0}.map(nodes)"),
        "python": _Form("list[Node]"),
    },
}
# How each language returns the result of a call that waits, by the type of the result.
# Go and Java name the function that takes the result.
_AWAITED = {
    "nothing": {
        **_RESULTS["nothing"],
        "go": _Form("error", "wait({0})"),
        "java": _Form("void", "Results::nothing"),
        "napi": _Form("NativePending", "Ok(NativePending::done({0}, &self.bell))"),
        "js": _Form("", "await {0}"),
        "pyo3": _Form("Pending", "Ok(Pending::nothing({0}))"),
    },
    "f64": {
        "cpp": _Form("double", _RESULTS["bool"]["cpp"].converted, "double result = 0;"),
        "go": _Form("(time.Duration, error)", "await({0}, finishDuration)"),
        "java": _Form("Duration", "Results::duration"),
        "napi": _Form("NativePending", "Ok(NativePending::millis({0}, &self.bell))"),
        "js": _Form("", "return {0}"),
        "ts": _Form("number"),
        "pyo3": _Form("Pending", "Ok(Pending::of({0}))"),
        "python": _Form("float"),
    },
}


def _results(call: Call) -> dict[str, dict[str, _Form]]:
    return _AWAITED if call.waits else _RESULTS


class _Parts(NamedTuple):
    """A call in one language."""

    parameters: list[str]
    arguments: list[str]
    statements: list[str]
    result: _Form


def _parts(call: Call, language: str, cased: Callable[[str], str] = str) -> _Parts:
    forms = [
        (_WIDER.get((call.name, name, language), _ARGUMENTS[shape][language]), cased(name))
        for name, shape in call.arguments.items()
    ]
    return _Parts(
        [form.declared.format(name) for form, name in forms],
        [form.converted.format(name) for form, name in forms],
        [form.prepared.format(name) for form, name in forms if form.prepared],
        _results(call)[call.returns][language],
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
    parameters, arguments, _, result = _parts(call, "go", camel)
    passed = f"seafoamCluster{go_name(call.name)}{'Async' * call.waits}, pass(){''.join(arguments)}"
    if call.waits:
        parameters.insert(0, "ctx context.Context")
        body = [
            "start := func(call uintptr) error {",
            f"\treturn c.callWith({passed}.word(call))",
            "}",
        ]
        body += ["return " + result.converted.format(f'ctx, "{call.name}", start')]
    elif call.returns == "nothing":
        body = [f"return c.callWith({passed})"]
    else:
        body = [f"result, err := c.get({passed})", f"return {result.converted}, err"]
    head = f"func (c *Cluster) {go_name(call.name)}({', '.join(parameters)}) {result.declared} {{\n"
    return head + prefixed("\t", body) + "}\n"


def _java_waiting(call: Call) -> str:
    parameters, names, _, result = _parts(call, "java", camel)
    name, boxed = camel(call.name), result.declared.capitalize()
    declared = ", ".join(parameters)
    shapes = dict(zip(names, call.arguments.values(), strict=True))
    # A call that waits for its turn must not see later changes of an array.
    copies = (f"{it}.clone()" if shapes[it] == "bytes or text" else it for it in names)
    made = f"{name}Call({', '.join(copies)})"
    start = f"C.{camel(f'cluster_{call.name}_async')}({', '.join(['handle()', *names])})"
    members = [it for it in names if shapes[it] == "node argument"]
    window = "".join(f'.inWindow(List.of("{name}", {it}), 1)' for it in members)
    return (
        f"  public {result.declared} {name}({declared}) throws InterruptedException {{\n"
        f"    {'return ' * (call.returns != 'nothing')}{made}.get();\n  }}\n\n"
        f"  /** See {{@link Cluster#{name}}}. */\n"
        f"  public CompletableFuture<{boxed}> {name}Async({declared}) {{\n"
        f"    return {made}.async();\n  }}\n\n"
        f"  private Call<{boxed}> {name}Call({declared}) {{\n"
        + listed("    return Call.of(", [f"() -> {start}", result.converted], f"){window};")
        + "  }\n"
    )


def _java(call: Call) -> str:
    if call.waits:
        return _java_waiting(call)
    parameters, arguments, _, result = _parts(call, "java", camel)
    made = f"C.{camel(f'cluster_{call.name}')}({', '.join(['handle()', *arguments])})"
    head = listed(f"  public {result.declared} {camel(call.name)}(", parameters, ") {")
    return f"{head}    {result.converted.format(made)}\n  }}\n"


def _napi(call: Call) -> str:
    parameters, arguments, _, result = _parts(call, "napi")
    tail = f" -> Result<{result.declared}> {{"
    made = result.converted.format(f"self.cluster.{call.name}({', '.join(arguments)})")
    head = _signature(f"pub fn {call.name}", ["&self", *parameters], tail)
    return f"    #[napi]\n{head}        guard(|| {made})\n    }}\n"


def _js(call: Call) -> str:
    parameters, arguments, _, result = _parts(call, "js", camel)
    name = camel(call.name)
    body = [f"const given = [{', '.join(arguments)}]"] if arguments else []
    passed = f"this.{name}, (handle) => handle.{name}({'...given' if arguments else ''})"
    made = f"this.#run({passed})"
    if call.waits:
        name, made = f"async {name}", f"this.#settle({passed}, signal)"
        parameters.append("options")
        body.append("const signal = args.onlySignal(options)")
    body.append(result.converted.format(made, passed))
    return f"  {name}({', '.join(parameters)}) {{\n{prefixed('    ', body)}  }}\n"


def _ts(call: Call) -> str:
    parameters, _, _, result = _parts(call, "ts", camel)
    parameters += ["options?: WaitOptions"] * call.waits
    returned = f"Promise<{result.declared}>" if call.waits else result.declared
    return f"  {camel(call.name)}({', '.join(parameters)}): {returned}\n"


def _pyo3(call: Call) -> str:
    parameters, arguments, statements, result = _parts(call, "pyo3")
    closure = f"|cluster| cluster.{call.name}({', '.join(arguments)})"
    made = f"self.call({closure if arguments else f'Cluster::{call.name}'})"
    if call.waits:
        made = f"self.cluster()?.{call.name}({', '.join(arguments)})"
    name, tail = "_" * call.waits + call.name, f" -> PyResult<{result.declared}> {{"
    head = _signature(f"fn {name}", ["&self", *parameters], tail)
    return f"{head}{prefixed(' ' * 8, [*statements, result.converted.format(made)])}    }}\n"


def _python(call: Call) -> str:
    """Return the method that waits for a native one. Other calls are inherited."""
    if not call.waits:
        return ""
    parameters, arguments, _, result = _parts(call, "python")
    body = [f"await result(self._{call.name}({', '.join(arguments)}))"]
    if call.returns != "nothing":
        body = [f"value: {result.declared} = {body[0]}", "return value"]
    if call.name in ("resign", "transfer_leadership"):  # they wait for the leader's work
        body.insert(0, "self._work.before_wait(only_lead=True)")
    head = f"    async def {call.name}({', '.join(['self', *parameters])}) -> {result.declared}:\n"
    return head + prefixed(" " * 8, ['"""."""', *body])


_REGIONS: dict[str, Callable[[Call], str]] = {
    "include/seafoam/cluster.hpp": _cpp,
    "node/src/cluster.rs": _napi,
    "node/lib/cluster.js": _js,
    "node/types/cluster.d.ts": _ts,
    "py/src/cluster.rs": _pyo3,
    "py/python/seafoam/_cluster.py": _python,
}


def _chosen(calls: list[Call]) -> list[Call]:
    chosen = [call for call in calls if "generated" in call.flags]
    for call in chosen:
        is_plain = call.owner == "Cluster" and "optional" not in call.flags and not call.extras
        shapes, results = {*call.arguments.values()}, list(_results(call))
        if not (is_plain and shapes <= {*_ARGUMENTS} and call.returns in results):
            raise SourceError(
                f"{TABLE}: {call.path} cannot be generated. That takes a call of Cluster with "
                f"arguments of {list(_ARGUMENTS)} and a result of {results}"
            )
    return chosen


def write_regions(sources: Sources, calls: list[Call]) -> None:
    """Write the methods of the languages whose classes must be in one file."""
    for path, method in _REGIONS.items():
        methods = "".join(f"{text}\n" for text in map(method, _chosen(calls)) if text)
        sources.write(path, with_region(sources.read(path), "Wrappers", methods))


def go_methods(calls: list[Call]) -> str:
    """Return the methods of Go's `Cluster`."""
    return "\n".join(map(_go, _chosen(calls)))


def java_methods(calls: list[Call]) -> str:
    """Return the methods of a base class of Java's `Cluster`."""
    return "\n".join(map(_java, _chosen(calls)))

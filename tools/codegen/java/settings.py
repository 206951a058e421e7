"""A method of `Config` for each configuration key, and of `Cluster` for each that can change."""

from collections.abc import Iterator

from codegen.java.source import javadoc
from codegen.text import camel, pascal
from codegen.tree import WORD_KEYS, Row, plain_default

# The types that a method takes, and how each value becomes the text of the key.
_FORMS = {
    "text": {"String": "value"},
    "integer": {"int": "Integer.toString(value)"},
    "bool": {"boolean": "Boolean.toString(value)"},
    "list of text": {
        "String...": 'Arguments.commaList("{}", Arrays.asList(value))',
        "List<String>": 'Arguments.commaList("{}", value)',
    },
    "list of integer": {
        "int...": 'Arguments.commaList("{}", Arrays.stream(value).boxed().toList())'
    },
    "map of text to text": {"Map<String, String>": 'Arguments.pairs("{}", value)'},
}


def _forms(key: Row) -> dict[str, str]:
    if key["shape"] == "word":
        return {WORD_KEYS[key["name"]]: "value.toString()"}
    if key["accepts"].startswith("a path"):
        return {"Path": "value.toString()"}
    return _FORMS[key["shape"]]


def _methods(key: Row, result: str, name: str, doc: str) -> Iterator[str]:
    for java, text in _forms(key).items():
        call = f'set("{key["name"]}", {text.format(key["name"])});'
        body = call if result == "void" else f"return {call}"
        yield f"{javadoc(doc)}  public {result} {name}({java} value) {{\n    {body}\n  }}\n"


def _described(key: Row) -> str:
    default = f" Default: `{key['default']}`." if plain_default(key) else ""
    return f"{key['doc']} Takes {key['accepts']}.{default} Variable: `{key['environment']}`."


def _class(name: str, heir: str, result: str, methods: list[str]) -> tuple[str, str]:
    head = "/** The methods for single configuration keys. */\n"
    head += f"abstract sealed class {name} permits {heir} {{\n"
    head += f"  abstract {result} set(String key, String value);\n\n"
    return name, head + "\n".join(methods) + "}\n"


def write(api: Row) -> Iterator[tuple[str, str]]:
    """Return the name and the body of each class."""
    keys = api["config_keys"]
    first = [
        method
        for key in keys
        for method in _methods(key, "Config", camel(key["name"]), _described(key))
    ]
    later = [
        method
        for key in keys
        if key["live"] and key["shape"] in (*_FORMS, "word") and key["name"] != "tags"
        for method in _methods(key, "void", f"set{pascal(key['name'])}", key["doc"])
    ]
    yield _class("ConfigKeys", "Config", "Config", first)
    yield _class("LiveKeys", "ClusterCalls", "void", later)

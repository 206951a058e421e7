"""The files of the Python package that follow from the manifest."""

import textwrap

from codegen.text import NOTICE, pascal, with_region
from codegen.tree import VOCABULARIES, Row, Sources, plain_default

PACKAGE = "py/python/seafoam"
# The arguments that are no configuration keys.
ON_CALLBACK_ERROR = (
    "Called with each exception of a callback, instead of logging it. A test can pass the method "
    "`append` of a list, and check that the list is empty at the end."
)
LOGGER = (
    "Receives the log lines of this cluster, those of the start included. By default, "
    '`logging.getLogger("seafoam")` does.'
)
# The values of a configuration key, by its shape. Text is always accepted.
TYPES = {
    "integer": "int | str",
    "bool": "bool | str",
    "text": "str",
    "list of text": "Collection[str] | str",
    "list of integer": "Collection[int] | str",
    "map of text to text": "Mapping[str, str | int] | str",
    "word": "IntEnum | str",
}
# Keys with the shape `text` that also take other types.
KEY_TYPES = {
    **dict.fromkeys(("listen_ip", "multicast_address"), "IPv4Address | IPv6Address | str"),
    **dict.fromkeys(("state_dir", "keys_file", "admin_token_file"), "PathLike[str] | str"),
    **dict.fromkeys(("tls_cert_file", "tls_key_file", "tls_ca_file"), "PathLike[str] | str"),
    "metrics_token_file": "PathLike[str] | str",
    "validity_rule": "int | str",
    "meta": "bytes | bytearray | memoryview | str",
}


def _type_of(key: Row) -> str:
    is_duration = key["name"].endswith(("_millis", "_seconds"))
    return "int | timedelta | str" if is_duration else TYPES[key["shape"]]


def words(api: Row) -> str:
    """Return the source of the enumerations."""
    lines = [
        '"""The numbered words of seafoam.',
        "",
        NOTICE,
        '"""',
        "",
        "from seafoam._word import Word",
    ]
    for table, name, doc in VOCABULARIES:
        lines += ["", "", f"class {name}(Word):", f'    """{doc}"""', ""]
        for row in api[table]:
            lines += [f"    {row['name'].upper()} = {row['number']}", f'    """{row["doc"]}"""']
    return "\n".join(lines) + "\n"


def docstring(*paragraphs: str) -> list[str]:
    """Return the lines of a docstring at the depth of a class body."""
    wrapped = ("\n\n".join(textwrap.fill(text, 93) for text in paragraphs)).split("\n")
    inner = [f"    {line}".rstrip() for line in wrapped]
    return [f'    """{inner[0].strip()}', *inner[1:], '    """']


def options(api: Row) -> str:
    """Return the source of the keyword arguments and of the setters."""
    keys = api["config_keys"]
    lines = [
        '"""The configuration as keyword arguments and setters.',
        "",
        NOTICE,
        '"""',
        "",
        "from collections.abc import Callable, Collection, Mapping",
        "from datetime import timedelta",
        "from enum import IntEnum",
        "from ipaddress import IPv4Address, IPv6Address",
        "from os import PathLike",
        "from typing import TypedDict",
        "",
        "lazy from seafoam._log import ClusterLogger",
        "",
        "",
        "class Options(TypedDict, total=False):",
        '    """Keyword arguments of a cluster. None stands for not given.',
        "",
        "    What is not given comes from the key's environment variable, then from its default.",
        '    """',
        "",
    ]
    for key in keys:
        default = f" Default: {key['default']}." if plain_default(key) else ""
        about = f"Environment: {key['environment']}.{default}"
        kind = KEY_TYPES.get(key["name"], _type_of(key))
        lines += [f"    {key['name']}: {kind} | None", *docstring(key["doc"], about)]
    lines += ["    logger: ClusterLogger | None", *docstring(LOGGER)]
    function = "Callable[[BaseException], object] | None"
    lines += [f"    on_callback_error: {function}", *docstring(ON_CALLBACK_ERROR)]
    lines += [
        "",
        "",
        "class LiveSetters:",
        '    """Setters of the keys that can be changed while the cluster runs."""',
        "",
        "    __slots__ = ()",
        "",
        "    def set(self, key: str, value: object) -> None:",
        '        """Change a configuration value by the name of its key."""',
        "        raise NotImplementedError",
    ]
    for key in keys:
        name = key["name"]
        if not key["live"] or name == "tags":
            continue
        lines += [
            "",
            f"    def set_{name}(self, value: {_type_of(key)}) -> None:",
            f'        """Change `{name}` while the cluster runs."""',
            f'        self.set("{name}", value)',
        ]
    return "\n".join(lines) + "\n"


def events(api: Row) -> str:
    """Return the lines with which the package exports the classes of events, and their union."""
    names = [f"{pascal(kind['name'])}Event" for kind in api["event_kinds"]]
    imports = "".join(f"    {each},\n" for each in sorted(names))
    exports = "".join(f'    "{each}",\n' for each in sorted(names))
    union = "\n    | ".join(names)
    return (
        f"from seafoam._native import (\n{imports})\n\n"
        f'Event = (\n    {union}\n)\n"""Any event that a subscription yields."""\n\n'
        f"__all__ += [\n{exports}]\n"
    )


def write(sources: Sources) -> None:
    """Write the generated files, and the generated parts of others."""
    api = sources.api
    sources.write(f"{PACKAGE}/_words.py", words(api))
    sources.write(f"{PACKAGE}/_options.py", options(api))
    path = f"{PACKAGE}/__init__.py"
    sources.write(path, with_region(sources.read(path), "Events", events(api)))

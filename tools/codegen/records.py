"""Describes the types of the reference, from the comments of Rust's structs and the manifest."""

import re
from collections.abc import Iterator

from codegen.text import table
from codegen.tree import VOCABULARIES, SourceError, Sources

_API = "proto/src/api"
_STRUCTS = {
    "Joined": f"{_API}/joined.rs",
    "JoinFailure": f"{_API}/joined.rs",
    "KeyInfo": f"{_API}/keys.rs",
    "Lease": f"{_API}/validity.rs",
    "LockOptions": f"{_API}/task.rs",
    "LogRecord": "core/src/log/record.rs",
    "MapChanges": f"{_API}/map.rs",
    "MapCounter": f"{_API}/map.rs",
    "MapEntry": f"{_API}/map.rs",
    "MapEvent": f"{_API}/map.rs",
    "MapInfo": f"{_API}/map.rs",
    "MapOptions": f"{_API}/map.rs",
    "MemberKeys": f"{_API}/keys.rs",
    "PresenceEntry": "core/src/messaging/presence.rs",
    "Receipt": f"{_API}/receipt.rs",
    "RunRecord": f"{_API}/task.rs",
    "TaskOptions": f"{_API}/task.rs",
    "TaskRecord": f"{_API}/task.rs",
    "Validity": f"{_API}/validity.rs",
    "Why": f"{_API}/validity.rs",
}
_ENUMERATIONS = (
    "Hint",
    "LogLevel",
    "MapEventKind",
    "NodeRank",
    "TermQuality",
    "ValidityBasis",
    "ValidityState",
)
_SECTIONS = (*_STRUCTS, *_ENUMERATIONS, "Cluster", "Group", "Job", "Keyring", "Map", "Stats")
_TARGETS = {
    **{name: f"#{name.lower()}" for name in _SECTIONS},
    **{name: f"api.md#{name.lower()}" for name in ("Lock", "Run", "Tenure", "Worker")},
    **dict.fromkeys(("Event", "EventKind", "Events"), "api.md#events"),
    **dict.fromkeys(("Node", "NodeStatus"), "api.md#nodes"),
    "CallbackHandle": "api.md#callbacks",
    "Config": "configuration.md",
    "JoinReason": "api.md#joining",
    "Overlap": "tasks.md#options-and-rules",
    "RunOutcome": "api.md#task-records",
}
_NOTES = {
    "LockOptions": (
        "Python and C take these as arguments. In Node and C, their names end in `Millis` and "
        "`_millis`. Java has no `timeout`. The limit for the wait of `lock` has "
        "[its own default](locks.md#options)."
    ),
    "LogRecord": (
        "Only Rust has `time`. Java names the type `LogLine`, and C passes the fields as "
        "arguments. Python and Go take a logger of `logging` or `slog` instead of a function. "
        "In C and C++, `text` is named `line`."
    ),
    "MapOptions": (
        "Python and C take these as arguments. In Node and C, the names of times end in `Millis` "
        "and `_millis`. Go has `NoCopy` instead of `copy`."
    ),
    "Receipt": (
        "For a message to a group, `missing` also lists members whose application does not read "
        "(see [`publish`](#grouppublish))."
    ),
    "TaskOptions": (
        "Python and C take these as arguments. `grace` is `graceMillis` in Node and "
        "`grace_millis` in C."
    ),
}
# Applied in this order to the type of a field.
_SHAPES = {
    r"Arc<([^<>]+)>": r"\1",
    "Vec<u8>": "bytes",
    r"Vec<(.+)>": r"list of \1",
    r"Option<(.+)>": r"\1 or none",
    r"\b(str|String|Label)\b": "text",
    r"\[u8\]": "bytes",
    "Duration": "duration",
    "SystemTime": "time",
}
_FIELD = re.compile(r"((?: +///.*\n)+)(?: +#.*\n)* +pub (\w+): (.+),\n")
TYPE = re.compile(r"\b[A-Z]\w+")


def link(name: str) -> str:
    """Return a link to the description of a type."""
    if name not in _TARGETS:
        raise SourceError(f"the type {name} has no description: add it to tools/codegen/records.py")
    return f"[{name}]({_TARGETS[name]})"


def sections(sources: Sources) -> Iterator[str]:
    """Yield the headings and tables of the types, in alphabetical order."""
    tables = {
        name: table(("field", "type", "meaning"), _fields(sources, name)) for name in _STRUCTS
    }
    for each in VOCABULARIES:
        if each.name in _ENUMERATIONS:
            rows = ((f"`{row['name']}`", row["doc"]) for row in sources.api[each.table])
            tables[each.name] = table(("value", "meaning"), rows)
    stats = ((f"`{row['name']}`", row["kind"], row["doc"]) for row in sources.api["stats"])
    tables["Stats"] = table(("field", "kind", "meaning"), stats)
    for name in sorted(tables, key=str.lower):
        yield from filter(None, (f"### {name}", tables[name], _NOTES.get(name)))


def _fields(sources: Sources, name: str) -> Iterator[tuple[str, str, str]]:
    body = sources.read(_STRUCTS[name]).partition(f"pub struct {name} {{\n")[2].partition("\n}")[0]
    fields = _FIELD.findall(f"{body}\n")
    if not fields or len(fields) != body.count("    pub "):
        raise SourceError(f"{_STRUCTS[name]} needs a struct {name} with a comment on each field")
    for comment, field, rust_type in fields:
        shape = rust_type
        for pattern, replacement in _SHAPES.items():
            shape = re.sub(pattern, replacement, shape)
        text = " ".join(comment.replace("///", "").split())
        text = re.sub(r"\[`\w+::(\w+)`\]", lambda found: f"`{found[1].lower()}`", text)
        yield f"`{field}`", TYPE.sub(lambda found: link(found[0]), shape), text

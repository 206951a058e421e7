"""Reads the table of calls, and writes it as Rust for the manifest."""

import json
import re
from dataclasses import dataclass

from codegen.text import with_region
from codegen.tree import Row, SourceError, Sources

TABLE = "proto/src/api/calls.md"
OWNERS = ("Cluster", "Job", "Keyring", "Group", "Map", "Process")
_RUST = "proto/src/api/calls.rs"
_FLAGS = frozenset({"waits", "generated", "optional"})
# Each language has its own form of these results, so the manifest prescribes none.
IDIOMS = ("sequence of Tenure", "Worker", "result of the block")
_HEADING = re.compile(
    r"(?P<name>\w+)\((?P<arguments>.*)\) -> (?P<returns>[^;]+)(?P<flags>(; \w+)*)"
)


@dataclass(frozen=True)
class Call:
    """One entry of the table."""

    owner: str
    name: str
    arguments: dict[str, str]
    """The shape of each argument that all languages have."""
    extras: dict[str, str]
    """The shape of each argument that some languages take in another way."""
    returns: str
    flags: frozenset[str]
    summary: str
    details: tuple[str, ...]
    none_if: str
    errors: tuple[str, ...]
    after_errors: str

    @property
    def path(self) -> str:
        """The name with its owner, such as `Group.leave`."""
        return f"{self.owner}.{self.name}"

    @property
    def waits(self) -> bool:
        """Whether the call waits for other nodes or for the system."""
        return "waits" in self.flags

    def row(self) -> Row:
        """Return the row of the manifest."""
        return {
            "name": self.name,
            "arguments": [{"name": name, "shape": shape} for name, shape in self.arguments.items()],
            "returns": "idiom of the language" if self.returns in IDIOMS else self.returns,
            "waits": self.waits,
            "doc": re.sub(r"\{(?:\w+\.)?(\w+)(?:\(\))?\}", r"`\1`", self.summary),
        }


def parse(text: str) -> list[Call]:
    """Return the calls of the table."""
    calls = []
    for section in text.split("\n## ")[1:]:
        title, *entries = section.split("\n### ")
        if title.strip() not in OWNERS:
            raise SourceError(f"{TABLE}: the section {title.strip()!r} is none of {OWNERS}")
        calls += [_call(title.strip(), entry) for entry in entries]
    return calls


def _call(owner: str, entry: str) -> Call:
    heading, _, body = entry.partition("\n")
    found = _HEADING.fullmatch(heading)
    flags = frozenset(found["flags"].split("; ")[1:] if found else ())
    if found is None or not flags <= _FLAGS:
        form = f"name(argument: shape) -> shape; {'; '.join(sorted(_FLAGS))}"
        raise SourceError(f"{TABLE}: the heading {heading!r} does not have the form {form!r}")
    before, *items = f"\n{body}".split("\n- ")
    paragraphs = [" ".join(each.split()) for each in before.split("\n\n") if each.strip()]
    if not paragraphs:
        raise SourceError(f"{TABLE}: {owner}.{found['name']} has no text")
    after = ""
    if items:
        items[-1], _, after = items[-1].partition("\n\n")
    items = [" ".join(item.split()) for item in items]
    arguments = re.split(r", (?=\w+[:?])", found["arguments"])
    if any(each and ": " not in each for each in arguments):
        raise SourceError(f"{TABLE}: an argument of {owner}.{found['name']} has no shape")
    return Call(
        owner=owner,
        name=found["name"],
        arguments=dict(each.split(": ", 1) for each in arguments if each and "?" not in each),
        extras=dict(each.split("?: ", 1) for each in arguments if "?" in each),
        returns=found["returns"],
        flags=flags,
        summary=paragraphs[0],
        details=tuple(paragraphs[1:]),
        none_if=next(
            (item.removeprefix("none ") for item in items if item.startswith("none ")), ""
        ),
        errors=tuple(item for item in items if not item.startswith("none ")),
        after_errors=" ".join(after.split()),
    )


def rows(calls: list[Call], owner: str) -> list[Row]:
    """Return the rows of the calls that this class has in every language."""
    return [call.row() for call in calls if call.owner == owner and "optional" not in call.flags]


def write_rust(sources: Sources, calls: list[Call]) -> None:
    """Write the rows of each table in `calls.rs`."""
    text = sources.read(_RUST)
    for owner in OWNERS:
        text = with_region(text, f"{owner} calls", "".join(map(_rust_row, rows(calls, owner))))
    sources.write(_RUST, text)


def _rust_row(row: Row) -> str:
    arguments = ", ".join(f'{each["name"]}: "{each["shape"]}"' for each in row["arguments"])
    how = "waits" if row["waits"] else "now"
    doc = json.dumps(row["doc"], ensure_ascii=False)
    return f'    {row["name"]}({arguments}) -> "{row["returns"]}", {how},\n        {doc};\n'


def is_in_manifest(sources: Sources, calls: list[Call]) -> bool:
    """Return whether the manifest, which only a compilation rewrites, has these calls."""
    return all(sources.api[f"{owner.lower()}_calls"] == rows(calls, owner) for owner in OWNERS)

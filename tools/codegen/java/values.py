"""Enumerations, records and events."""

from collections.abc import Iterator

from codegen.java.source import javadoc
from codegen.text import camel, listed, pascal
from codegen.tree import VOCABULARIES, Row

_RECORDS = {
    "join_failure": "An address at which no member answered, and the reason.",
    "joined": "The members that answered a join, and the addresses at which none did.",
    "key_info": "The id of an encryption key, and whether the node encrypts with it.",
    "lease": "A leader's lease at one instant. The term is the fencing token.",
    "member_keys": "The ids of a member's encryption keys. The member encrypts with the first one.",
    "node": "A snapshot of a node in the member table. Snapshots of one process are equal: those "
    "with the same name and generation.",
    "receipt": "The members that confirmed a message in time, and those that did not.",
    "validity": "Whether this side of a partition has a quorum, and which voters are missing.",
    "why": "The evidence for the status of a suspected or dead node.",
}
_METHODS = {
    "Node": (
        ("Returns a copy of the metadata.", "byte[] meta", "meta.clone()"),
        (
            "Returns the identity in the certificate of the connection that has carried a group's "
            "message, request or response. It is empty for the nodes of other events and of the "
            "member table, and unless this node has a certificate and no key.",
            "Optional<String> tlsIdentity",
            "SortedCopy.tlsIdentityOf(tags)",
        ),
        (
            "Returns whether the node is alive or suspected.",
            "boolean isHealthy",
            "status == NodeStatus.ALIVE || status == NodeStatus.SUSPECTED",
        ),
    ),
    "PresenceEvent": (
        (
            "Returns the entry.",
            "PresenceEntry entry",
            "new PresenceEntry(node, subject, key, value)",
        ),
    ),
    "Receipt": (("Returns whether all confirmed.", "boolean isComplete", "missing.isEmpty()"),),
}
_AS_TEXT = {"bytes": "payload", "value": "value"}
_ENTRY = "What a member has announced under a subject. Several members can announce the same key."
_MAP_ENTRY = (
    "An entry of a shared map. Its version is below 2^53, and higher than that of each earlier "
    "write to the map. `ttl` is the time until it expires, if it does."
)
_MAP_ENTRY_SHAPES = {"key": "text", "value": "bytes", "version": "u64", "ttl": "Duration or none"}
_TYPES = {
    **dict.fromkeys(("u8", "u16"), "int"),
    **dict.fromkeys(("u32", "u64"), "long"),
    "f64": "double",
    "bool": "boolean",
    "text": "String",
    "bytes": "byte[]",
    "u8 or none": "OptionalInt",
    "map of text to text": "Map<String, String>",
}


def _type(shape: str) -> str:
    if shape in _TYPES:
        return _TYPES[shape]
    if shape.startswith("list of "):
        return f"List<{_type(shape.removeprefix('list of ')).replace('long', 'Long')}>"
    return f"Optional<{_type(shape[:-8])}>" if shape.endswith(" or none") else shape


def _component(field: Row) -> tuple[str, str]:
    richer = {"error": "Optional<SeafoamException>", "ip": "Optional<InetAddress>"}
    return richer.get(field["name"]) or _type(field["shape"]), camel(field["name"])


def _method(doc: str, signature: str, value: str) -> str:
    return f"{javadoc(doc)}  public {signature}() {{\n    return {value};\n  }}\n"


def _enum(name: str, doc: str, rows: list[Row]) -> str:
    constants = ",\n\n".join(
        f'{javadoc(row["doc"])}  {row["name"].upper()}({row["number"]}, "{row["name"]}")'
        for row in rows
    )
    cases = "".join(f"      case {row['number']} -> {row['name'].upper()};\n" for row in rows)
    return f"""{javadoc(f"{doc} Later versions may add constants.", "")}public enum {name} {{
{constants};

  final int number;
  private final String word;

  {name}(int number, String word) {{
    this.number = number;
    this.word = word;
  }}

  static {name} of(int number) {{
    return switch (number) {{
{cases}      default -> throw Library.mismatch("the {name} " + number);
    }};
  }}

  /** Returns the word that logs, variables and the other languages use. */
  @Override
  public String toString() {{
    return word;
  }}
}}
"""


# Records that are equal if these components are. The others change from one snapshot to the next.
_IDENTITY = {"Node": ["name", "generation"]}


def _by_content(name: str, components: list[tuple[str, str]]) -> list[str]:
    """Return the methods of `Object` for a record, whose own would compare arrays by identity."""
    names = _IDENTITY.get(name) or [own for _, own in components]
    same = "".join(f"\n        && Objects.deepEquals({own}, that.{own})" for own in names)
    shown = '\n        + ", '.join(
        f'{own}=" + {own}' + ('.length + " bytes"' if java == "byte[]" else "")
        for java, own in components
    )
    hashed = listed("    return Arrays.deepHashCode(new Object[] {", names, "});")
    bodies = {
        "boolean equals(Object other)": f"    return other instanceof {name} that{same};\n",
        "int hashCode()": hashed,
        "String toString()": f'    return "{name}[{shown}\n        + "]";\n',
    }
    return [f"  @Override\n  public {head} {{\n{body}  }}\n" for head, body in bodies.items()]


def _record(name: str, doc: str, fields: list[Row], kind: str = "") -> str:
    components = [_component(field) for field in fields]
    copies = {"List": "List.copyOf({})", "Map": "SortedCopy.of({})"}
    copied = "".join(
        f"    {own} = {copies[outer].format(own)};\n"
        for java, own in components
        if (outer := java.partition("<")[0]) in copies
    )
    members = [f"  /** Copies the collections. */\n  public {name} {{\n{copied}  }}\n"] * bool(
        copied
    )
    if kind:
        returned = f"    return EventKind.{kind.upper()};\n"
        members.append(f"  @Override\n  public EventKind kind() {{\n{returned}  }}\n")
    for own, noun in _AS_TEXT.items():
        if ("byte[]", own) in components:
            text = f"new String({own}, StandardCharsets.UTF_8)"
            members.append(_method(f"Returns the {noun} as UTF-8 text.", "String text", text))
    members += [_method(*each) for each in _METHODS.get(name, ())]
    if any(java == "byte[]" for java, _ in components):
        members += _by_content(name, components)
    tail = ") implements Event {" if kind else ") {"
    head = listed(f"public record {name}(", (" ".join(each) for each in components), tail)
    return javadoc(doc, "") + head + "\n".join(members) + "}\n"


def _readers(fields: list[Row]) -> Iterator[str]:
    """Return how to read each field from a batch, by the rules of proto/src/api/field.rs."""
    words = iter(("batch.status(at)", "batch.previous(at)"))
    lists = iter(("batch.textLines(at)", "batch.byteLines(at)"))
    has_pair = [field["shape"] for field in fields].count("text") > 1
    pair = iter(("batch.textLines(at).get(0)", "batch.textLines(at).get(1)"))
    places = {
        "Node": "batch.node(at)",
        "Node or none": "Optional.ofNullable(batch.node(at))",
        "u8": "(int) batch.number(at)",
        **dict.fromkeys(("u32", "u64"), "batch.number(at)"),
        "text": "batch.text(at)",
        "bytes": "batch.bytes(at)",
    }
    for field in fields:
        name, shape = field["name"], field["shape"]
        if name in ("error", "label", "headers"):
            yield f"batch.{name}(at)"
        elif shape == "text" and has_pair:
            yield next(pair)
        elif shape in places:
            yield places[shape]
        elif shape == "list of text":
            yield next(lists)
        else:
            forms = {"bool": "{} != 0", "u8 or none": "Batch.optional({})"}
            yield forms.get(shape, f"{shape}.of({{}})").format(next(words))


def _events(kinds: list[Row]) -> Iterator[tuple[str, str]]:
    names = [f"{pascal(kind['name'])}Event" for kind in kinds]
    cases = ""
    for name, kind in zip(names, kinds, strict=True):
        yield name, _record(name, kind["doc"], kind["fields"], kind["name"])
        cases += listed(
            f"      case {kind['number']} -> new {name}(", _readers(kind["fields"]), ");"
        )
    doc = "An event of a cluster or a group. Later versions may add kinds, so a `switch` should "
    head = javadoc(f"{doc}have a `default`.", "")
    head += listed("public sealed interface Event permits ", names, " {")
    yield "Event", head + "  /** Returns the kind of this event. */\n  EventKind kind();\n}\n"
    yield (
        "EventDecoder",
        f"""final class EventDecoder {{
  private EventDecoder() {{}}

  /** Returns the event whose record is at an offset, or null if its kind is unknown. */
  static Event decode(Batch batch, int at) {{
    return switch (batch.kind(at)) {{
{cases}      default -> null;
    }};
  }}
}}
""",
    )


def _stats(rows: list[Row]) -> str:
    methods = "\n".join(
        _method(
            f"{row['doc']} A {row['kind']}.", f"long {camel(row['name'])}", f'values.get("{name}")'
        )
        for row in rows
        for name in [row["name"]]
    )
    return f"""/** A snapshot of the counters and gauges of a node. */
public final class Stats {{
  private final Map<String, Long> values;

  Stats(Map<String, Long> values) {{
    this.values = Collections.unmodifiableMap(values);
  }}

{_method("Returns all values by their names.", "Map<String, Long> asMap", "values")}
{methods}
  @Override
  public String toString() {{
    return "Stats" + values;
  }}
}}
"""


def _limits(api: Row) -> str:
    numbers = {**api["limits"], **api["constants"]}
    constants = ""
    for name, value in numbers.items():
        java = "double" if isinstance(value, float) else "long" if value >= 2**31 else "int"
        what = "limit" if name in api["limits"] else "value that stands for"
        constants += "\n" + javadoc(f"The {what} `{name.lower()}`.")
        literal = f"{value}L" if java == "long" else value
        constants += f"  public static final {java} {name.upper()} = {literal};\n"
    doc = javadoc("The limits of the library, and special values in the fields of a node.", "")
    return f"{doc}public final class Limits {{\n  private Limits() {{}}\n{constants}}}\n"


def write(api: Row) -> Iterator[tuple[str, str]]:
    """Return the name and the body of each class."""
    for table, name, doc in VOCABULARIES:
        yield name, _enum(name, doc, api[table])
    for table, doc in _RECORDS.items():
        yield pascal(table), _record(pascal(table), doc, api[f"{table}_fields"])
    yield from _events(api["event_kinds"])
    presence = next(kind for kind in api["event_kinds"] if kind["name"] == "presence")
    entry = [field for field in presence["fields"] if field["name"] != "joined"]
    yield "PresenceEntry", _record("PresenceEntry", _ENTRY, entry)
    fields = [{"name": name, "shape": shape} for name, shape in _MAP_ENTRY_SHAPES.items()]
    yield "MapEntry", _record("MapEntry", _MAP_ENTRY, fields)
    yield "Stats", _stats(api["stats"])
    yield "Limits", _limits(api)

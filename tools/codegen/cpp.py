"""The C++ headers that follow from the manifest: words, settings and the structs of events."""

from codegen.text import NOTICE, WIDTH, pascal, prefixed, wrap
from codegen.tree import VOCABULARIES, WORD_KEYS, Row, Sources, Vocabulary, plain_default

HEAD = f"// SPDX-License-Identifier: Apache-2.0\n// {NOTICE}\n"

# The functions of the C library that name the values of an enumeration.
NAMERS = {
    "ErrorCode": "seafoam_code_name",
    "EventKind": "seafoam_event_kind_name",
    "Hint": "seafoam_hint_name",
    "JoinReason": "seafoam_join_reason_name",
    "LinkDirection": "seafoam_link_direction_name",
    "LogLevel": "seafoam_log_level_name",
    "MapEventKind": "seafoam_map_event_kind_name",
    "NodeRank": "seafoam_rank_name",
    "NodeStatus": "seafoam_status_name",
    "TermQuality": "seafoam_term_quality_name",
    "ValidityBasis": "seafoam_validity_basis_name",
    "ValidityState": "seafoam_validity_state_name",
}
# The type of a configuration value by its shape, and how it becomes a text.
SHAPES = {
    "text": ("std::string_view", "value"),
    "integer": ("std::int64_t", "std::to_string(value)"),
    "bool": ("detail::Flag", "value.text()"),
    "list of text": ("const detail::List&", "value.text()"),
    "list of integer": ("const std::vector<std::int64_t>&", "detail::joined(value)"),
    "map of text to text": ("const Tags&", "detail::joined(value)"),
}
# The type of a field of an event, by its shape. Other shapes are the name of their type.
FIELDS = {
    **{f"u{bits}": f"std::uint{bits}_t" for bits in (8, 32, 64)},
    "text": "std::string",
    "bytes": "std::string",
    "list of text": "std::vector<std::string>",
    "map of text to text": "Headers",
}


def comment(text: str, indent: str = "") -> str:
    """A text as a documentation comment."""
    lines = [line for part in text.split("\n") for line in wrap(part, WIDTH - len(indent) - 4)]
    return prefixed(f"{indent}/// ", lines)


def enumeration(api: Row, vocabulary: Vocabulary) -> str:
    """One enumeration with the function that names its values."""
    table, kind, doc = vocabulary
    namer = NAMERS.get(kind)
    rows: list[Row] = list(api[table])
    if table == "error_codes":
        rows.insert(0, {"name": "ok", "number": 0, "doc": "The call succeeded."})
    text = comment(f"{doc} Later versions may add values.")
    text += f"enum class {kind} : std::int32_t {{\n"
    for row in rows:
        text += comment(row["doc"], "  ") + f"  {row['name']} = {row['number']},\n"
    text += "};\n\n"
    text += comment(
        f"Returns the word of a value, such as `{rows[-1]['name']}`; `?` for an unknown number."
    )
    text += f"inline std::string_view name({kind} value) noexcept {{\n"
    if namer is None:
        text += "  switch (value) {\n"
        for row in rows:
            text += f'  case {kind}::{row["name"]}:\n    return "{row["name"]}";\n'
        text += '  }\n  return "?";\n}\n'
    else:
        text += f"  return {namer}(static_cast<int>(value));\n}}\n"
    text += f"inline std::ostream& operator<<(std::ostream& out, {kind} value) {{\n"
    return text + "  return out << name(value);\n}\n"


def words(api: Row) -> str:
    """The enumerations and constants."""
    text = HEAD + "#ifndef SEAFOAM_WORDS_HPP\n#define SEAFOAM_WORDS_HPP\n\n"
    text += "#include <cstdint>\n#include <ostream>\n#include <string_view>\n\n"
    text += '#include "../seafoam.h"\n\nnamespace seafoam {\n\n'
    text += "\n".join(enumeration(api, each) for each in VOCABULARIES) + "\n"
    constants = api["constants"]
    text += comment("Value of `Node::ping_millis` for a node that has not been pinged yet.")
    text += f"inline constexpr double ping_no_data = {constants['PING_NO_DATA']};\n"
    text += comment("Value of `Node::ping_millis` for a node whose last ping timed out.")
    text += f"inline constexpr double ping_timed_out = {constants['PING_TIMED_OUT']};\n"
    text += comment("Value of `Node::datacenter` for a node without a datacenter.")
    text += f"inline constexpr std::uint8_t datacenter_none = {constants['DATACENTER_NONE']};\n\n"
    text += comment("Limits. Each name ends with its unit, or counts items.")
    text += "namespace limits {\n"
    for name, value in api["limits"].items():
        text += f"inline constexpr std::int64_t {name} = {value};\n"
    return text + "}  // namespace limits\n\n}  // namespace seafoam\n\n#endif\n"


def setter(row: Row, prefix: str, result: str, tail: str) -> str:
    """The setter of one key, for a configuration or for a running cluster."""
    name = row["name"]
    if row["shape"] == "word":
        kind, text = WORD_KEYS[name], "seafoam::name(value)"
    else:
        kind, text = SHAPES[row["shape"]]
    default = f"default `{plain_default(row)}`; " if plain_default(row) else ""
    when = "can be changed while the cluster runs" if row["live"] else "fixed at start"
    doc = comment(f"{row['doc']}\nTakes {row['accepts']}; {default}{when}.", "  ")
    back = "" if result == "void" else "return "
    body = f'self().set("{name}", {text});'
    return f"{doc}  {result} {prefix}{name}({kind} value){tail} {{\n    {back}{body}\n  }}\n"


def base(name: str, doc: str, setters: str, const: str) -> str:
    """A base class whose setters call `set` of the derived class."""
    return (
        f"{comment(doc)}template <class Self> class {name} {{\npublic:\n{setters}\n"
        f"protected:\n  ~{name}() = default;\n\nprivate:\n"
        f"  {const}Self& self(){' const' if const else ''} {{\n"
        f"    return static_cast<{const}Self&>(*this);\n  }}\n}};\n"
    )


def settings(api: Row) -> str:
    """The setters of all configuration keys."""
    text = HEAD + "#ifndef SEAFOAM_SETTINGS_HPP\n#define SEAFOAM_SETTINGS_HPP\n\n"
    text += '#include "values.hpp"\n#include "words.hpp"\n\nnamespace seafoam {\n\n'
    keys = {row["name"]: row for row in api["config_keys"]}
    typed = "\n".join(setter(row, "", "Self&", "") for row in keys.values())
    text += base("ConfigSetters", "Setters for all configuration keys.", typed, "")
    # Tags have a call of their own, which takes any text.
    live = [keys[row["key"]] for row in api["setters"] if row["key"] != "tags"]
    typed = "\n".join(setter(row, "set_", "void", " const") for row in live)
    doc = "Setters for the keys that can be changed while the cluster runs."
    text += "\n" + base("LiveSetters", doc, typed, "const ")
    return text + "\n}  // namespace seafoam\n\n#endif\n"


def typed_event(row: Row) -> str:
    """The struct of one kind of event. A function of `Event` reads each field."""
    kind, name = row["name"], f"{pascal(row['name'])}Event"
    shapes = {field["name"]: field["shape"] for field in row["fields"]}
    if kind == "validity":
        shapes = {"validity": "Validity"}
    members, values = "", []
    for field, shape in shapes.items():
        required = shape.removesuffix(" or none")
        held = "Error" if field == "error" else FIELDS.get(required, required)
        members += comment(f"See `Event::{field}`.", "  ")
        members += f"  {held if shape == required else f'std::optional<{held}>'} {field};\n"
        # `Event::id` has no value for 0.
        taken = {"id": ".value_or(0)", "headers": ""}.get(field, ".value()" * (shape == required))
        values.append(f"{field}(event.{field}(){taken})")
    initializers = ",\n        ".join(values)
    return (
        f"{comment(row['doc'])}struct {name} {{\n"
        f"  static constexpr EventKind kind = EventKind::{kind};\n{members}\n"
        f"private:\n  friend class Event;\n  explicit {name}(const Event& event)\n"
        f"      : {initializers} {{}}\n}};\n"
    )


def typed_events(api: Row) -> str:
    """The results of `Event::as`."""
    text = HEAD + "#ifndef SEAFOAM_TYPED_EVENTS_HPP\n#define SEAFOAM_TYPED_EVENTS_HPP\n\n"
    text += '#include "event.hpp"\n\nnamespace seafoam {\n\n'
    text += "\n".join(map(typed_event, api["event_kinds"]))
    return text + "\n}  // namespace seafoam\n\n#endif\n"


def write(sources: Sources) -> None:
    """Write the headers."""
    sources.write("include/seafoam/typed_events.hpp", typed_events(sources.api))
    sources.write("include/seafoam/words.hpp", words(sources.api))
    sources.write("include/seafoam/settings.hpp", settings(sources.api))

"""The type declarations and the tables of the Node package that follow from the manifest."""

import json

from codegen.text import NOTICE, camel, with_region
from codegen.tree import VOCABULARIES, WORD_KEYS, Row, Sources, plain_default

_FORMATTER_WIDTH = 110
_TYPES = {
    "integer": "number",
    "bool": "boolean",
    "text": "string",
    "list of text": "string[]",
    "list of integer": "number[]",
    "map of text to text": "Record<string, string>",
}


def _union(doc: str, name: str, words: list[str]) -> str:
    head, quoted = f"export type {name} =", list(map(repr, words))
    text = f"{head} {' | '.join(quoted)}"
    if len(text) > _FORMATTER_WIDTH:
        text = "\n  | ".join([head, *quoted])
    return f"\n/** {doc} */\n{text}\n"


def _member(doc: str, name: str, kind: str) -> str:
    return f"  /** {doc} */\n  {name}: {kind}\n"


def _vocabulary(rows: list[Row], name: str, doc: str) -> str:
    words = [row["name"] for row in rows]
    text = _union(f"{doc} {{@link {name}}} describes the values.", f"{name}Word", words)
    text += f"\n/** {doc} JavaScript uses the words, and other languages these numbers. */\n"
    text += f"export declare const {name}: {{\n"
    for row in rows:
        text += _member(row["doc"], f"readonly {row['name'].upper()}", row["number"])
    return text + "}\n"


def _setting(key: Row) -> str:
    name = key["name"]
    default = f" Default: `{key['default']}`." if plain_default(key) else ""
    doc = f"{key['doc']} Environment: `{key['environment']}`.{default}"
    kind = f"{WORD_KEYS[name]}Word" if name in WORD_KEYS else _TYPES[key["shape"]]
    return _member(f"{doc} Takes {key['accepts']}.", camel(name), kind)


def _statistic(row: Row) -> str:
    return _member(f"{row['doc']} A {row['kind']}.", f"readonly {camel(row['name'])}", "number")


def _tables(api: Row) -> str:
    """Return the part of the manifest that `lib/tables.js` reads."""
    columns = ("name", "accepts", "shape", "live")
    tables = {
        "config": [{column: key[column] for column in columns} for key in api["config_keys"]],
        "vocabularies": {
            name: {row["name"]: row["number"] for row in api[table]}
            for table, name, _ in VOCABULARIES
        },
        "eventFields": {kind["name"]: kind["fields"] for kind in api["event_kinds"]},
        "constants": api["constants"],
    }
    return json.dumps({"notice": NOTICE, **tables}, indent=1) + "\n"


def write(sources: Sources) -> None:
    """Write the vocabularies, the configuration keys and the statistics."""
    api = sources.api
    sources.write("node/lib/manifest.json", _tables(api))
    words = "".join(_vocabulary(api[table], name, doc) for table, name, doc in VOCABULARIES)
    sources.write("node/types/words.d.ts", f"// {NOTICE}\n{words}")
    live = [camel(key["name"]) for key in api["config_keys"] if key["live"]]
    live_doc = "Keys that can be changed while the cluster runs."
    for name, title, text in (
        ("config", "Keys", "".join(map(_setting, api["config_keys"]))),
        ("config", "Live keys", _union(live_doc, "LiveKey", live)),
        ("stats", "Statistics", "".join(map(_statistic, api["stats"]))),
    ):
        path = f"node/types/{name}.d.ts"
        sources.write(path, with_region(sources.read(path), title, text))

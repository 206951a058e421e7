"""The properties and meters of the Spring Boot starter, from the manifest."""

import json

from codegen.text import NOTICE
from codegen.tree import WORD_KEYS, Row, Sources

_TOP = "java/spring/src/main"
# For each shape of a key, the type that an IDE shows and the constant of `Settings.Shape`.
_SHAPES = {
    "text": ("java.lang.String", "TEXT"),
    "integer": ("java.lang.Integer", "TEXT"),
    "bool": ("java.lang.Boolean", "TEXT"),
    "list of text": ("java.util.List<java.lang.String>", "LIST"),
    "list of integer": ("java.util.List<java.lang.Integer>", "LIST"),
    "map of text to text": ("java.util.Map<java.lang.String,java.lang.String>", "MAP"),
}
_OWN = (
    ("seafoam.enabled", "Whether to start a cluster.", True),
    ("seafoam.invalidate-caches", "Whether cache evictions reach all replicas.", False),
    (
        "management.health.seafoam.enabled",
        "Whether to enable the health indicator of seafoam.",
        True,
    ),
)
_LOCK_TIMEOUT = {
    "name": "seafoam.lock-timeout",
    "type": "java.time.Duration",
    "description": "Time for which a scheduler lock waits while the arbiter or the voters are "
    "unavailable. Default: 45s.",
}
_MANIFEST = f"""\
// {NOTICE}

package seafoam.spring;

import java.util.List;

/** The configuration keys and statistics of the engine. */
final class Manifest {{{{
  static final List<Settings.Key> KEYS =
      List.of(
{{keys}});

  static final List<ClusterMetrics.Statistic> STATISTICS =
      List.of(
{{statistics}});

  private Manifest() {{{{}}}}
}}}}
"""


def _shape(key: Row) -> tuple[str, str]:
    if key["shape"] == "word":
        return f"seafoam.{WORD_KEYS[key['name']]}", "WORD"
    # A range such as 9999-10010 is a port too.
    return _SHAPES["text" if key["name"] == "listen_port" else key["shape"]]


def _property(key: Row) -> Row:
    doc = f"{key['doc']} Takes {key['accepts']}.".replace("`", "")
    row = {"name": f"seafoam.{key['name'].replace('_', '-')}", "type": _shape(key)[0]}
    if key["name"] == "cluster_name":
        return row | {"description": f"{doc} Defaults to spring.application.name."}
    return row | {"description": doc} | ({"defaultValue": key["default"]} if key["default"] else {})


def write(sources: Sources) -> None:
    """Write the class `Manifest`, and the metadata with which IDEs complete properties."""
    keys, indent = sources.api["config_keys"], " " * 10
    properties = [
        *map(_property, keys),
        _LOCK_TIMEOUT,
        *(
            {"name": name, "type": "java.lang.Boolean", "description": doc, "defaultValue": default}
            for name, doc, default in _OWN
        ),
    ]
    rows = ",\n".join(f"    {json.dumps(each)}" for each in properties)
    sources.write(
        f"{_TOP}/resources/META-INF/spring-configuration-metadata.json",
        f'{{\n  "properties": [\n{rows}\n  ]\n}}\n',
    )
    sources.write(
        f"{_TOP}/java/seafoam/spring/Manifest.java",
        _MANIFEST.format(
            keys=",\n".join(
                f'{indent}new Settings.Key("{key["name"]}", Settings.Shape.{_shape(key)[1]})'
                for key in keys
            ),
            statistics=",\n".join(
                f'{indent}new ClusterMetrics.Statistic("{row["name"]}", '
                f"{json.dumps(row['kind'] == 'counter')}, {json.dumps(row['doc'])})"
                for row in sources.api["stats"]
            ),
        ),
    )

"""The sources that generators read and write, and the manifest."""

import fnmatch
import json
from functools import cache, cached_property
from pathlib import Path
from typing import Any, NamedTuple

Row = dict[str, Any]

MANIFEST = "include/seafoam-api.json"
HEADER = "include/seafoam.h"
# These files are never saved in the tree. Java's build writes them into a directory of its own.
JAVA_CLASSES = "java/(generated)"


class SourceError(Exception):
    """A source is wrong in a way that only its author can correct."""


def plain_default(key: Row) -> str:
    """Return the default of a configuration key, unless the key's own text states it."""
    return "" if " Default: " in key["doc"] else str(key["default"])


class Vocabulary(NamedTuple):
    """An enumeration: its table in the manifest, its type, and its description."""

    table: str
    name: str
    doc: str


VOCABULARIES = (
    Vocabulary("node_statuses", "NodeStatus", "The status of a node, as this node knows it."),
    Vocabulary("node_ranks", "NodeRank", "The role of a node."),
    Vocabulary("event_kinds", "EventKind", "The kind of an event."),
    Vocabulary("link_directions", "LinkDirection", "The direction in which a link works."),
    Vocabulary("error_codes", "ErrorCode", "The reason why a call failed."),
    Vocabulary("log_levels", "LogLevel", "The severity of a log line, or the lowest one to log."),
    Vocabulary("validity_states", "ValidityState", "The state of the quorum of the voters."),
    Vocabulary("validity_bases", "ValidityBasis", "The origin of the list of voters."),
    Vocabulary("term_qualities", "TermQuality", "How reliably a term exceeds all earlier ones."),
    Vocabulary("leader_scopes", "LeaderScope", "The part of a cluster that has one leader."),
    Vocabulary("profiles", "Profile", "A set of defaults for the timing of the failure detector."),
    Vocabulary("hints", "Hint", "The result of a TCP probe of an unresponsive node."),
    Vocabulary("join_reasons", "JoinReason", "The reason why no member answered at an address."),
    Vocabulary("map_event_kinds", "MapEventKind", "The kind of an event of a map's watch."),
)
# The type of each configuration key that takes a word.
WORD_KEYS = {"leader_scope": "LeaderScope", "log_level": "LogLevel", "profile": "Profile"}


class Sources:
    """The files of the project. Changes stay in memory until `save`."""

    def __init__(self, top: Path) -> None:
        """Read files below `top`."""
        self.top = top
        self._texts: dict[str, str] = {}
        self._stored = cache(self._load)
        self._listed = cache(self._list)

    @cached_property
    def api(self) -> Row:
        """The manifest."""
        manifest: Row = json.loads(self.read(MANIFEST))
        return manifest

    def find(self, pattern: str) -> list[str]:
        """Return the paths that match a pattern, including those of new files."""
        return sorted({*self._listed(pattern), *fnmatch.filter(self._texts, pattern)})

    def read(self, path: str) -> str:
        """Return the text of a file, which is empty if there is none."""
        return (self._texts[path] if path in self._texts else self._stored(path)) or ""

    def write(self, path: str, text: str) -> None:
        """Replace the text of a file."""
        self._texts[path] = text

    def changed(self) -> list[str]:
        """Return the paths of the files that differ from those on disk."""
        saved = (path for path in self._texts if not path.startswith(JAVA_CLASSES))
        return sorted(path for path in saved if self._texts[path] != self._stored(path))

    def save(self) -> None:
        """Write the changes to disk."""
        for path in self.changed():
            (self.top / path).write_text(self._texts[path], encoding="utf-8", newline="\n")

    def _list(self, pattern: str) -> list[str]:
        return [path.relative_to(self.top).as_posix() for path in self.top.glob(pattern)]

    def _load(self, path: str) -> str | None:
        file = self.top / path
        return file.read_text(encoding="utf-8") if file.exists() else None

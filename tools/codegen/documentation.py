"""Where each language declares its calls, and the step that writes their comments."""

import re
from dataclasses import dataclass, field

from codegen import spellings
from codegen.calls import TABLE, Call
from codegen.comments import Block, Docstring, Javadoc, Style, declarations
from codegen.promise import Function, Spelling
from codegen.tree import HEADER, JAVA_CLASSES, SourceError, Sources

_PYTHON = "py/python/seafoam"
_JAVA = "java/src/main/java/seafoam"
_C_FUNCTION = re.compile(
    r"(?P<comment>(?:^///.*\n)+)pub\(crate\) (?:unsafe )?fn (?P<name>seafoam_\w+)", re.MULTILINE
)


@dataclass(frozen=True)
class Place:
    """Files that declare the calls of some classes."""

    owners: str
    files: str
    opening: str
    """A pattern for the first line of the class. Empty for functions outside of classes."""
    function: str
    """A pattern for the beginning of a declaration, up to its name."""
    style: Style


@dataclass(frozen=True)
class Language:
    """The places of a language. It must declare every call that is not listed here."""

    spelling: type[Spelling]
    places: tuple[Place, ...]
    own: tuple[str, ...] = ()
    """Calls that the language has under their usual names, but documents by hand."""
    instead: dict[str, str] = field(default_factory=dict)
    """What replaces each call that the language lacks, in Markdown."""


_CLASSES = "Cluster Job Keyring Group Map"
_JOBS = ("Job.leadership", "Job.is_leader", "Job.lease")
_SETTLED = dict.fromkeys(("Cluster.settled", "Group.settled"), "`ready` without a number")
_CHANGES = {"Map.changes": "`watch`"}
_WEIGHT = {"Cluster.group_with_weight": "`group` with `weight`"}
# Python and Node have named arguments where the other languages have further calls.
_BY_ARGUMENT = {
    **_SETTLED,
    **_CHANGES,
    "Cluster.group_for_sending": "`group` with `reads` set to false",
    **_WEIGHT,
    "Cluster.job": "the argument `job` of the cluster's calls",
    "Job.leadership": "`cluster.leadership` with `job`",
    "Job.lease": "`cluster.lease` with `job`",
    "Group.publish_to": "`publish` with `to`",
    "Group.post_to": "`post` with `to`",
    "Group.publish_subject": "`publish` with `subject`",
    "Group.post_subject": "`post` with `subject`",
    "Group.ask_subject": "`ask` with `subject`",
    "Group.with_headers": "the argument `headers`",
}
_RUSTDOC = Style("///", "# Errors\n")
_C = Style("///", "Errors: ")
_CPP = Style("///", "Throws ")
_GO = Style("//", "Errors: ")
_JAVADOC = Javadoc("*", "@throws SeafoamException ")
_TSDOC = Block("*", "@throws {SeafoamError} ")
_PYO3 = Style("///", "Raises ")
_DOCSTRING = Docstring("", "Raises ")
_RUST_METHOD = "    pub (?:async )?fn "
_DEF = " +(?:async )?def "
_METHOD = r"  (?:public |static )*(?:[\w:<>,\[\]]+ )+"

RUST = Language(
    spellings.Rust,
    (
        Place(_CLASSES, "core/src/**/*.rs", r"impl {owner} \{{", _RUST_METHOD, _RUSTDOC),
        Place("Process", "core/src/**/*.rs", "", "pub fn ", _RUSTDOC),
    ),
    instead={"Process.version": "the constant `VERSION`"},
)
C = Language(
    spellings.C,
    (Place(f"{_CLASSES} Process", "ffi-c/src/*.rs", "", r"pub\(crate\) (?:unsafe )?fn ", _C),),
    own=("Cluster.leadership", "Job.leadership"),
    instead={
        "Cluster.job": "the functions `seafoam_cluster_job_*`",
        "Cluster.keyring": "the functions `seafoam_cluster_keyring_*`",
        "Map.watch": "`seafoam_map_changes` in a loop",
        "Group.with_headers": "`seafoam_group_submit`",
        "Group.ask_subject": "`seafoam_group_submit`",
        "Group.request_event": "`seafoam_group_request`",
        "Group.request_subject_event": "`seafoam_group_request_subject`",
    },
)
CPP = Language(
    spellings.Cpp,
    (
        Place(_CLASSES, "include/seafoam/*.hpp", r"class {owner} .*\npublic:", _METHOD, _CPP),
        Place("Process", "include/seafoam/process.hpp", "", r"inline \S+ ", _CPP),
    ),
    instead=_SETTLED | _CHANGES | _WEIGHT | {"Group.with_headers": "a `Message` with headers"},
)
GO = Language(
    spellings.Go,
    (
        Place(_CLASSES, "go/*.go", "", r"func \(\w \*?{owner}\) ", _GO),
        Place("Cluster", "go/cluster.go", "", "func ", _GO),
        Place("Process", "go/*.go", "", "func ", _GO),
    ),
    instead={
        "Cluster.group_for_sending": "`Group` with `OnlySends()`",
        "Cluster.group_with_weight": "`Group` with `Weight(n)`",
        **_CHANGES,
    },
)
JAVA = Language(
    spellings.Java,
    (
        Place("Cluster Keyring Group", f"{_JAVA}/{{owner}}.java", "", "  public .* ", _JAVADOC),
        Place("Cluster", f"{JAVA_CLASSES}/ClusterCalls.java", "", _METHOD, _JAVADOC),
        Place("Cluster", f"{_JAVA}/Leadership.java", "", _METHOD, _JAVADOC),
        Place("Cluster", f"{_JAVA}/TaskCalls.java", "", "  public .* ", _JAVADOC),
        Place("Cluster", f"{_JAVA}/LockCalls.java", "", "  public .* ", _JAVADOC),
        Place("Map", f"{JAVA_CLASSES}/MapCalls.java", "", "  public .* ", _JAVADOC),
        Place("Map", f"{_JAVA}/SharedMap.java", "", "  public .* ", _JAVADOC),
        Place("Process", f"{_JAVA}/Seafoam.java", "", _METHOD, _JAVADOC),
    ),
    own=("Cluster.close", "Cluster.leadership", *_JOBS),
    instead=_SETTLED | _CHANGES | _WEIGHT,
)
NODE = Language(
    spellings.Node,
    (
        Place(_CLASSES, "node/types/*.d.ts", r"export [a-z ]+ {owner} ", "  (?:static )?", _TSDOC),
        Place("Map", "node/types/map.d.ts", "export [a-z ]+ SharedMap ", "  ", _TSDOC),
        Place("Process", "node/index.d.ts", "", "export declare function ", _TSDOC),
    ),
    instead={
        **_BY_ARGUMENT,
        "Job.is_leader": "`cluster.isLeader` with `job`",
        "Process.version": "the constant `version`",
    },
)
PYTHON = Language(
    spellings.Python,
    (
        Place("Cluster", "py/src/cluster.rs", "impl ClusterBase ", "    fn ", _PYO3),
        Place("Cluster", f"{_PYTHON}/_cluster.py", "class (?:Cluster|_Start)\\b", _DEF, _DOCSTRING),
        Place("Cluster", f"{_PYTHON}/blocking.py", "class (?:Cluster|_Start)\\b", _DEF, _DOCSTRING),
        Place("Cluster", f"{_PYTHON}/_log.py", "class OwnLogger", _DEF, _DOCSTRING),
        Place("Group", f"{_PYTHON}/_group*.py", "class ", _DEF, _DOCSTRING),
        Place("Keyring", f"{_PYTHON}/_keyring*.py", "class ", _DEF, _DOCSTRING),
        Place("Map", f"{_PYTHON}/_map*.py", "class Map(?:Calls)?\\b", _DEF, _DOCSTRING),
        Place("Process", "py/src/*.rs", "", r"(?:pub\(crate\) )?fn ", _PYO3),
        Place("Process", f"{_PYTHON}/_log.py", "", "def ", _DOCSTRING),
    ),
    own=("Cluster.leadership",),
    instead={
        **_BY_ARGUMENT,
        "Job.is_leader": "`cluster.is_leader` with `job`",
        "Process.version": "the constant `__version__`",
    },
)
BINDINGS = (CPP, GO, JAVA, NODE, PYTHON)


def write(sources: Sources, calls: list[Call], language: Language) -> None:
    """Rewrite the comment of each call in one language."""
    spelling = language.spelling(sources.api, calls)
    for call in calls:
        if call.path in language.own:
            continue
        notes: list[list[str]] = []
        for place in language.places:
            if call.owner in place.owners.split():
                for path in sources.find(place.files.format(owner=call.owner)):
                    _write_file(sources, path, place, spelling, call, notes)
        title, name = language.spelling.__name__, spelling.name(call)
        if not notes and call.path not in language.instead:
            raise SourceError(f"{title} has no function {name} for {call.path} of {TABLE}")
        if notes and call.path in language.instead:
            raise SourceError(f"{title} has a function {name}: remove {call.path} from `instead`")


def _write_file(
    sources: Sources,
    path: str,
    place: Place,
    spelling: Spelling,
    call: Call,
    notes: list[list[str]],
) -> None:
    """Rewrite the comments of a call in one file, and append the notes of each to `notes`."""
    text, name, style = sources.read(path), spelling.name(call), place.style
    if f" {name}(" not in text and f" {name}<" not in text:
        return
    opening, pattern = (each.format(owner=call.owner) for each in (place.opening, place.function))
    for found in reversed(list(declarations(text, opening, pattern + name))):
        start, end = style.span(text, found)
        if start == end and "@Override" in text[end : found.start]:
            continue  # Javadoc inherits the comment
        notes.append(style.notes(text[start:end], found.indent))
        function = Function(call, found.parameters, found.result)
        parts = spelling.paragraphs(function), notes[-1], spelling.errors(function)
        text = text[:start] + style.comment(*parts, found.indent) + text[end:]
    sources.write(path, text)


def is_in_header(sources: Sources) -> bool:
    """Return whether the header, which only cargo rewrites, has the C library's comments."""
    header = sources.read(HEADER)
    library = "".join(map(sources.read, sources.find("ffi-c/src/*.rs")))
    return all(
        f"/**\n{function['comment'].replace('///', ' *')} */\n" in header
        for function in _C_FUNCTION.finditer(library)
        if f"{function['name']}(" in header
    )

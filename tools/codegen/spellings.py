"""The words of each language for calls, arguments, errors and other names."""

import re
from dataclasses import replace
from typing import ClassVar

from codegen.calls import IDIOMS, Call
from codegen.promise import Function, Spelling
from codegen.text import camel, go_name, pascal

_GROUP_EVENTS = ("member", "request", "answer", "state", "work")


def _ended(call: Call) -> list[str]:
    """Return the errors of a call whose cluster has ended."""
    if call.owner == "Process" or call.path == "Cluster.start":
        return []
    return ["forked"] if call.path == "Cluster.close" else ["closed", "forked"]


class Rust(Spelling):
    """The facade."""

    null = "`None`"

    def link(self, origin: Call, target: Call) -> str:
        if target.owner == origin.owner:
            return f"[`{target.name}`](Self::{target.name})"
        if target.owner == "Process":
            return f"[`{target.name}`](crate::{target.name})"
        return f"[`{target.owner}::{target.name}`]"

    def row(self, origin: Call, kind: str, name: str) -> str:
        if kind == "event":
            events = "GroupEvent" if origin.owner == "Group" or name in _GROUP_EVENTS else "Event"
            return f"[`{pascal(name)}`](crate::{events}::{pascal(name)}) event"
        if kind == "status":
            return f"[`{pascal(name)}`](crate::NodeStatus::{pascal(name)})"
        return self.code(name)

    def can_fail(self, function: Function) -> bool:
        return (
            re.search(r"-> (Result|Pending|impl Future<Output = Result)<", function.result)
            is not None
        )

    def more_errors(self, function: Function) -> list[str]:
        return [self.code(name) for name in _ended(function.call)]


class C(Spelling):
    """The C library, whose sources are Rust."""

    null = "NULL"
    _PREFIXES: ClassVar = {
        "Cluster": "seafoam_cluster_",
        "Job": "seafoam_cluster_job_",
        "Keyring": "seafoam_cluster_keyring_",
        "Group": "seafoam_group_",
        "Map": "seafoam_map_",
        "Process": "seafoam_",
    }
    _CONSTANTS: ClassVar = {
        "error": "SEAFOAM_",
        "event": "SEAFOAM_EVENT_",
        "status": "SEAFOAM_STATUS_",
    }
    _ARGUMENTS: ClassVar = {
        "count": "most",
        "remember": "remember_millis",
        "timeout": "timeout_millis",
        "ttl": "ttl_millis",
    }

    def name(self, call: Call) -> str:
        return self._PREFIXES[call.owner] + ("use" if call.name == "use_key" else call.name)

    def argument(self, function: Function, name: str) -> str | None:
        # These parameters have other names in C: see ffi-c/generator/exports.rs.
        parameters = re.sub(r"(?=: (?:Option<)?Duration)", "_millis", function.parameters)
        exported = replace(function, parameters=re.sub(r"\w+: &Tags", "names, values", parameters))
        return super().argument(exported, self._ARGUMENTS.get(name, name))

    def link(self, origin: Call, target: Call) -> str:
        return self.code(self.name(target))

    def row(self, origin: Call, kind: str, name: str) -> str:
        constant = self._CONSTANTS[kind] + name.upper() if kind in self._CONSTANTS else name
        return super().row(origin, kind, constant)

    def summary(self, function: Function, text: str) -> str:
        return re.sub("^Returns", "Gets", text) if self.can_fail(function) else text

    def timeout(self) -> str:
        return "A negative {timeout} waits without limit."

    def no_result(self, function: Function) -> str:
        name, kind = re.findall(r"(\w+): \w*Out<([^>]+)>", function.parameters)[0]
        value = {"bool": "false", "u64": "0"}.get(kind, "NULL")
        return f"The call succeeds and `*{name}` is {value}"

    def can_fail(self, function: Function) -> bool:
        return "Result<" in function.result

    def more_errors(self, function: Function) -> list[str]:
        return [self.row(function.call, "error", name) for name in _ended(function.call)]


class Cpp(Spelling):
    """The C++ headers."""

    null = "an empty function"
    node_argument = "a name, an address or a `Node`"
    renamed: ClassVar = {"Keyring.use_key": "use", "Map.delete": "erase"}

    def link(self, origin: Call, target: Call) -> str:
        return super().link(origin, target).replace(".", "::")

    def no_result(self, function: Function) -> str:
        return "Returns `nullopt`"

    def can_fail(self, function: Function) -> bool:
        return "noexcept" not in function.result and function.call.returns not in IDIOMS


class Go(Spelling):
    """The Go package."""

    null = "nil"
    has_durations = True
    renamed: ClassVar = {
        "Cluster.events": "Subscribe",
        "Keyring.use_key": "Use",
        "Process.log_level": "GetLogLevel",
    }
    _NAMES: ClassVar = {
        "error": "Err{}",
        "event": "{}Event",
        "stat": "Stats.{}",
        "status": "Status{}",
    }
    _ZEROS: ClassVar = {"u64 or none": "0", "text or none": "the zero value"}

    def cased(self, name: str) -> str:
        return go_name(name)

    def code(self, text: str) -> str:
        return f'"{text}"'

    def argument(self, function: Function, name: str) -> str | None:
        return camel(name) if super().argument(function, camel(name)) else None

    def link(self, origin: Call, target: Call) -> str:
        return f"[{target.owner}.{self.name(target)}]".replace("[Process.", "[")

    def row(self, origin: Call, kind: str, name: str) -> str:
        return self._NAMES[kind].format(go_name(name)) if kind in self._NAMES else name

    def summary(self, function: Function, text: str) -> str:
        text = re.sub("^Returns whether", "Reports whether", text)
        return f"{self.name(function.call)} {text[0].lower()}{text[1:]}"

    def no_result(self, function: Function) -> str:
        zero = self._ZEROS.get(function.call.returns)
        return f"The result is {zero}, without an error," if zero else ""

    def can_fail(self, function: Function) -> bool:
        return "error" in function.result

    def more_errors(self, function: Function) -> list[str]:
        call, errors = function.call, []
        if call.none_if and not self.no_result(function):
            errors.append(f"ErrNotFound {call.none_if}")
        if "closed" in _ended(call) and call.returns not in IDIOMS:
            errors.append("ErrClosed")
        if call.waits and "ctx" in function.parameters:
            errors.append("the context's error")
        return errors


class Java(Spelling):
    """The Java package."""

    has_durations = True

    def cased(self, name: str) -> str:
        return camel(name)

    def code(self, text: str) -> str:
        return f"{{@code {text}}}"

    def argument(self, function: Function, name: str) -> str | None:
        return super().argument(function, camel(name))

    def link(self, origin: Call, target: Call) -> str:
        if target.owner == "Map":
            return f"{{@link SharedMap#{self.name(target)}}}"
        is_inherited = "generated" in origin.flags or origin.name in ("run_task", "run_as_leader")
        is_near = target.owner == origin.owner and not is_inherited
        owner = "" if is_near else target.owner.replace("Process", "Seafoam")
        return f"{{@link {owner}#{self.name(target)}}}"

    def row(self, origin: Call, kind: str, name: str) -> str:
        if kind == "event":
            return f"{{@link {pascal(name)}Event}}"
        if kind == "stat":
            return f"{{@link Stats#{camel(name)}}}"
        return self.code(name if kind == "key" else name.upper())

    def no_result(self, function: Function) -> str:
        return "The result is empty"


class Node(Spelling):
    """The type declarations of the Node package."""

    node_argument = "a name, an address or a `Node`"
    renamed: ClassVar = {"Keyring.use_key": "use"}

    def cased(self, name: str) -> str:
        return camel(name)

    def argument(self, function: Function, name: str) -> str | None:
        if "options" not in function.parameters:
            return super().argument(function, camel(name))
        is_time = function.call.arguments.get(name, "").startswith("duration")
        return self.code(camel(name) + "Millis" * is_time)

    def row(self, origin: Call, kind: str, name: str) -> str:
        return super().row(origin, kind, camel(name) if kind in ("key", "stat") else name)


class Python(Spelling):
    """The Python package."""

    null = "None"
    node_argument = "a name, an address or a Node"
    renamed: ClassVar = {"Keyring.use_key": "use"}

    def row(self, origin: Call, kind: str, name: str) -> str:
        if kind == "event":
            return f"{pascal(name)}Event"
        return name.upper() if kind == "status" else self.code(name)

    def summary(self, function: Function, text: str) -> str:
        """Use the imperative, for the first verb and for verbs that follow "and" or "or"."""
        verbs = {call.summary.split()[0].lower() for call in self.calls.values()}
        verbs |= {"holds", "leaves", "releases", "replaces", "yields"}

        def imperative(found: re.Match[str]) -> str:
            is_verb = found[0].lower() in verbs
            return re.sub("ies$", "y", found[0]).removesuffix("s") if is_verb else found[0]

        main, which, clause = text.partition(", which ")  # the verbs of a clause have their subject
        return re.sub(r"(?:^|(?<= and )|(?<= or ))\w+", imperative, main) + which + clause

    def timeout(self) -> str:
        return "{timeout} is in seconds; None waits without a limit."

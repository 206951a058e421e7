"""Turns the text of a call into the paragraphs of a comment, in the words of one language."""

import re
from dataclasses import dataclass
from itertools import pairwise
from typing import ClassVar

from codegen.calls import TABLE, Call
from codegen.tree import Row, SourceError

_REFERENCE = re.compile(r"`(?P<code>[^`]+)`|\{(?:(?P<kind>\w+)\.)?(?P<name>\w+)(?P<call>\(\))?\}")
_SENTENCE_END = re.compile(r"(?<=\.) (?=[A-Z{`])")
_CONDITION = re.compile(r",| (if|for|after|of) ")
_TABLES = {
    "error": "error_codes",
    "event": "event_kinds",
    "key": "config_keys",
    "stat": "stats",
    "status": "node_statuses",
}


@dataclass(frozen=True)
class Function:
    """A call as one language declares it."""

    call: Call
    parameters: str
    """The source between the parentheses."""
    result: str
    """The source that follows them."""


class Spelling:
    """How a language names things. By default, it uses the names of the tables."""

    null = "null"
    node_argument = "a name or an address"
    has_durations = False
    """Whether a result that is a time has a type of its own."""
    renamed: ClassVar[dict[str, str]] = {}
    """Names of functions that follow no rule, by the path of their call."""

    def __init__(self, api: Row, calls: list[Call]) -> None:
        """Resolve references in these tables."""
        self.api = api
        self.calls = {call.path: call for call in calls}

    def name(self, call: Call) -> str:
        """Return the name of the function."""
        return self.renamed.get(call.path) or self.cased(call.name)

    def cased(self, name: str) -> str:
        """Return a name of the tables as that of a function."""
        return name

    def code(self, text: str) -> str:
        """Mark a text as code."""
        return f"`{text}`"

    def argument(self, function: Function, name: str) -> str | None:
        """Refer to an argument. Return None if the function does not have it."""
        return self.code(name) if re.search(rf"\b{name}\b", function.parameters) else None

    def link(self, origin: Call, target: Call) -> str:
        """Refer to another call."""
        is_near = target.owner in (origin.owner, "Process")
        return self.code(self.name(target) if is_near else f"{target.owner}.{self.name(target)}")

    def row(self, origin: Call, kind: str, name: str) -> str:
        """Refer to a row of another table."""
        return f"{self.code(name)} event" if kind == "event" else self.code(name)

    def summary(self, function: Function, text: str) -> str:
        """Adapt the first sentence, which begins with a verb such as "Returns"."""
        return text

    def timeout(self) -> str:
        """Return the sentence that explains a timeout, if its type does not."""
        return ""

    def no_result(self, function: Function) -> str:
        """Return how the sentence about a missing result begins. Empty if that is an error."""
        return f"Returns {self.null}"

    def can_fail(self, function: Function) -> bool:
        """Return whether the function itself reports errors."""
        return True

    def more_errors(self, function: Function) -> list[str]:
        """Return the errors that the table leaves out, if the language lists them for each call."""
        return []

    def paragraphs(self, function: Function) -> list[str]:
        """Return the summary and the details."""
        call = function.call
        summary = self.render(function, call.summary)
        if not summary:
            raise SourceError(f"{self.name(call)} lacks an argument that its summary names")
        details = [self._paragraph(function, each) for each in call.details]
        details.append(" ".join(filter(None, self._conventions(function))))
        return [self.summary(function, summary), *filter(None, details)]

    def errors(self, function: Function) -> str:
        """Return the errors as a sentence without its beginning. Empty if there are none."""
        if not self.can_fail(function):
            return ""
        call = function.call
        marked = (re.sub(r"^(?!those )(\w+)", r"{error.\1}", each) for each in call.errors)
        clauses = [self.render(function, each) for each in marked]
        if not any(each.startswith("those of ") for each in call.errors):
            clauses += self.more_errors(function)
        clauses = list(filter(None, clauses))
        text = re.sub("^those of ", "the same as ", clauses[0]) if clauses else ""
        for before, clause in pairwise(clauses):
            text += ("; " if _CONDITION.search(before + clause) else ", ") + clause
        return f"{text}. {call.after_errors}".rstrip() if text else ""

    def render(self, function: Function, text: str) -> str:
        """Replace the references. Return an empty text if the function lacks a named argument."""
        parts = [self._reference(function, found) for found in _REFERENCE.finditer(text)]
        if None in parts:
            return ""
        return _REFERENCE.sub(lambda _: parts.pop(0) or "", text)

    def _paragraph(self, function: Function, text: str) -> str:
        sentences = (self.render(function, each) for each in _SENTENCE_END.split(text))
        return " ".join(filter(None, sentences))

    def _conventions(self, function: Function) -> list[str]:
        """Return the sentences that follow from the shapes of arguments and result."""
        call, sentences = function.call, []
        for name, shape in call.arguments.items():
            if shape == "node argument":
                sentences.append(f"The argument {{{name}}} is {self.node_argument}.")
            elif (name, shape) == ("timeout", "duration"):
                sentences.append(self.timeout())
        if call.returns == "f64" and not self.has_durations:
            sentences.append("The result is in milliseconds.")
        if call.none_if and (beginning := self.no_result(function)):
            sentences.append(f"{beginning} {call.none_if}.")
        return [self.render(function, each) for each in sentences]

    def _reference(self, function: Function, found: re.Match[str]) -> str | None:
        call, kind, name = function.call, found["kind"], found["name"]
        if found["code"]:
            return self.code(found["code"])
        if found["call"]:
            if target := self.calls.get(f"{kind or call.owner}.{name}"):
                return self.link(call, target)
        elif kind:
            if kind in _TABLES and any(row["name"] == name for row in self.api[_TABLES[kind]]):
                return self.row(call, kind, name)
        elif name == "null":
            return self.null
        elif name in call.arguments or name in call.extras:
            return self.argument(function, name)
        raise SourceError(f"{TABLE}: {call.path} refers to {found[0]}, which does not exist")

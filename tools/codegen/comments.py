"""Finds the function of a call in a source file, and rewrites the generated part of its comment.

A comment has three parts: the promise, the notes that are written by hand, and the errors.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from codegen.text import WIDTH, prefixed, wrap

_NOTE = re.compile(r"(<p>)?(Note|Example|Ownership|Threads):")
_ATTRIBUTES = ("#[", "@", "//go:")


@dataclass(frozen=True)
class Declaration:
    """The place and the signature of a function."""

    start: int
    """The offset of its first line."""
    end: int
    """The offset of the end of the signature's last line."""
    indent: str
    parameters: str
    result: str


def declarations(text: str, opening: str, pattern: str) -> Iterator[Declaration]:
    """Yield the first match of `pattern` in each class whose first line matches `opening`.

    Without `opening`, search the whole text.
    """
    blocks = re.finditer(rf"^{opening}.*\n(?:(?: .*)?\n)*", text, re.MULTILINE)
    for start, end in [block.span() for block in blocks] if opening else [(0, len(text))]:
        for found in re.compile(rf"^{pattern}(?=[(<])", re.MULTILINE).finditer(text, start, end):
            if not text.endswith("@overload\n", 0, found.start()):
                yield _declaration(text, found)
                break


def _declaration(text: str, found: re.Match[str]) -> Declaration:
    first = text.index("(", found.end())
    last = text.index(")", first)
    while text.count("(", first, last) != text.count(")", first, last + 1):
        last = text.index(")", last + 1)
    end = text.index("\n", last)
    indent = found[0][: len(found[0]) - len(found[0].lstrip())]
    result = text[last + 1 : end].partition(" {")[0]
    return Declaration(found.start(), end, indent, text[first + 1 : last], result)


@dataclass(frozen=True)
class Style:
    """Comments above a function, with a prefix on each line."""

    prefix: str
    errors: str
    """The words with which the errors begin."""

    def span(self, text: str, declaration: Declaration) -> tuple[int, int]:
        """Return the offsets of the comment, or of its place if there is none."""
        end = _above(text, declaration.start, _ATTRIBUTES)
        return _above(text, end, (self.prefix, "/**")), end

    def lines(self, comment: str, indent: str) -> list[str]:
        """Return the lines of a comment without what makes them a comment."""
        return [
            line.lstrip()[len(self.prefix) :].removeprefix(" ") for line in comment.splitlines()
        ]

    def notes(self, comment: str, indent: str) -> list[str]:
        """Return the lines that are written by hand."""
        notes: list[str] = []
        for line in self.lines(comment, indent):
            if line.startswith(self.errors.strip()):
                break
            if notes or _NOTE.match(line):
                notes.append(line)
        return "\n".join(notes).rstrip().splitlines()

    def comment(self, paragraphs: list[str], notes: list[str], errors: str, indent: str) -> str:
        """Return the whole comment."""
        width = WIDTH - len(indent) - len(self.line_start)
        blocks = [self.fill(each, width) for each in paragraphs]
        blocks += [notes, self.error_lines(errors, width) if errors else []]
        text = "\n\n".join("\n".join(block) for block in blocks if block)
        return self.delimit(text.split("\n"), indent)

    @property
    def line_start(self) -> str:
        """What precedes the text on each line."""
        return f"{self.prefix} "

    def fill(self, text: str, width: int) -> list[str]:
        """Return the lines of a paragraph. A number stays on one line with its unit."""
        joined = re.sub(r"(?<=\d) (?=(?:m?s|[KM]iB)\b)", "\0", text)
        return [line.replace("\0", " ") for line in wrap(joined, width)]

    def error_lines(self, errors: str, width: int) -> list[str]:
        """Return the lines about errors."""
        if self.errors.endswith("\n"):
            return [self.errors.strip(), *self.fill(errors[0].upper() + errors[1:], width)]
        return self.fill(self.errors + errors, width)

    def delimit(self, lines: list[str], indent: str) -> str:
        """Make lines a comment."""
        starts = (self.prefix if line.startswith("\t") else self.line_start for line in lines)
        return prefixed(indent, (start + line for start, line in zip(starts, lines, strict=True)))


def _above(text: str, offset: int, beginnings: tuple[str, ...]) -> int:
    """Return the offset of the lines directly above `offset` that begin in one of these ways."""
    while offset > 0:
        start = text.rfind("\n", 0, offset - 1) + 1
        if not text[start:offset].lstrip().startswith(beginnings):
            break
        offset = start
    return offset


class Block(Style):
    """Comments between `/**` and `*/`."""

    def lines(self, comment: str, indent: str) -> list[str]:
        inner = comment.strip().removeprefix("/**").removesuffix("*/").strip()
        return [re.sub(r"^ *\* ?", "", line) for line in inner.splitlines()]

    @property
    def line_start(self) -> str:
        return " * "

    def delimit(self, lines: list[str], indent: str) -> str:
        if len(lines) == 1 and len(short := f"{indent}/** {lines[0]} */") <= WIDTH:
            return f"{short}\n"
        return f"{indent}/**\n{super().delimit(lines, indent)}{indent} */\n"


class Javadoc(Block):
    """Comments as google-java-format writes them."""

    def comment(self, paragraphs: list[str], notes: list[str], errors: str, indent: str) -> str:
        marked = [paragraphs[0], *(f"<p>{each}" for each in paragraphs[1:])]
        return super().comment(marked, notes, errors, indent)

    def fill(self, text: str, width: int) -> list[str]:
        return wrap(text, width, hanging="    " if text.startswith("@") else "")


class Docstring(Style):
    """Python's strings below the signature."""

    def span(self, text: str, declaration: Declaration) -> tuple[int, int]:
        if declaration.result.endswith(" ..."):
            return declaration.end - len(" ..."), declaration.end
        found = re.compile(r'\n *""".*?"""', re.DOTALL).match(text, declaration.end)
        return found.span() if found else (declaration.end, declaration.end)

    def lines(self, comment: str, indent: str) -> list[str]:
        inner = comment.strip().strip('"')
        return [line.removeprefix(indent + self.line_start) for line in inner.splitlines()]

    @property
    def line_start(self) -> str:
        return "    "

    def delimit(self, lines: list[str], indent: str) -> str:
        quoted = [f'"""{lines[0]}', *lines[1:], '"""'] if lines[1:] else [f'"""{lines[0]}"""']
        return "\n" + prefixed(indent + self.line_start, quoted).rstrip()

"""Comments and files in Java's form."""

import html
import re

from codegen.comments import Block
from codegen.text import NOTICE, WIDTH, wrap

_IMPORTS = (
    "java.lang.foreign.MemorySegment",
    "java.net.InetAddress",
    "java.nio.ByteBuffer",
    "java.nio.charset.StandardCharsets",
    "java.nio.file.Path",
    "java.time.Duration",
    "java.util.Arrays",
    "java.util.Collections",
    "java.util.List",
    "java.util.Map",
    "java.util.Objects",
    "java.util.Optional",
    "java.util.OptionalInt",
    "java.util.OptionalLong",
    "java.util.concurrent.CompletableFuture",
    "java.util.function.LongSupplier",
)


def javadoc(text: str, indent: str = "  ") -> str:
    """Return a comment for a text with Markdown's code spans."""
    escaped = html.escape(text, quote=False).replace("@", "&#64;").replace("*/", "*&#47;")
    escaped = re.sub(r"`([^`]*)`", r"<code>\1</code>", escaped)
    return Block("*", "").delimit(wrap(escaped, WIDTH - len(indent) - 3), indent)


def file(body: str) -> str:
    """Return a source file with the imports that its body needs."""
    code = re.sub(r"/\*\*.*?\*/", "", body, flags=re.DOTALL)
    used = [name for name in _IMPORTS if re.search(rf"\b{name.rpartition('.')[2]}\b", code)]
    imports = "".join(f"import {name};\n" for name in used)
    head = f"// {NOTICE}\n\npackage seafoam;\n\n"
    return head + (f"{imports}\n" if imports else "") + body

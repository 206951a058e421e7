"""Java's generated classes, from the manifest, the headers and the table of calls."""

import re
from pathlib import Path

from codegen.calls import Call
from codegen.java import functions, maps, settings, source, spring, values
from codegen.tree import JAVA_CLASSES, Sources
from codegen.wrappers import java_methods

_CALLS = """\
/** The methods of {@link Cluster} that only call the C library. */
abstract sealed class ClusterCalls extends LiveKeys permits TaskCalls {
  abstract Handle handle();

"""


def write(sources: Sources, calls: list[Call]) -> None:
    """Write all classes except `Layout`, and the files of the Spring Boot starter."""
    bodies = dict([*values.write(sources.api), *settings.write(sources.api)])
    bodies["ClusterCalls"] = f"{_CALLS}{java_methods(calls)}}}\n"
    bodies["MapCalls"] = maps.base_class(calls)
    callers = [*map(sources.read, sources.find("java/src/main/**/*.java")), *bodies.values()]
    used = set(re.findall(r"\bC(?:\.|::)(\w+)", "".join(callers)))
    bodies["C"] = functions.write(sources, used)
    for name, body in bodies.items():
        sources.write(f"{JAVA_CLASSES}/{name}.java", source.file(body))
    spring.write(sources)


def save(sources: Sources, root: Path) -> None:
    """Write the classes to disk, in the directory of their package below `root`."""
    package = root / "seafoam"
    package.mkdir(parents=True, exist_ok=True)
    for path in sources.find(f"{JAVA_CLASSES}/*.java"):
        (package / Path(path).name).write_text(sources.read(path), encoding="utf-8", newline="\n")

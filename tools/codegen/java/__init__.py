"""The classes in java/src/generated, from the manifest and exports."""

import re

from codegen.calls import Call
from codegen.java import functions, maps, settings, source, spring, values
from codegen.tree import Sources
from codegen.wrappers import java_methods

FOLDER = "java/src/generated/java/seafoam"
_CALLS = """\
/** The methods of {@link Cluster} that only call the C library. */
abstract sealed class ClusterCalls extends LiveKeys permits TaskCalls {
  abstract Handle handle();

"""


def write(sources: Sources, calls: list[Call]) -> None:
    """Write all classes, and delete those that are no longer generated."""
    bodies = dict([*values.write(sources.api), *settings.write(sources.api)])
    bodies["ClusterCalls"] = f"{_CALLS}{java_methods(calls)}}}\n"
    bodies["MapCalls"] = maps.base_class(calls)
    callers = [*map(sources.read, sources.find("java/src/main/**/*.java")), *bodies.values()]
    used = set(re.findall(r"\bC(?:\.|::)(\w+)", "".join(callers)))
    bodies["C"] = functions.write(sources, used)
    for path in sources.find(f"{FOLDER}/*.java"):
        sources.write(path, None)
    for name, body in bodies.items():
        sources.write(f"{FOLDER}/{name}.java", source.file(body))
    spring.write(sources)

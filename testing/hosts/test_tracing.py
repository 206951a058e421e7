"""Follows requests through Python, Node, Go and Java, with the SDKs of OpenTelemetry."""

import os
import shutil
import subprocess
import sys

from runtimes import HERE, TOP, installed, node_modules, python_packages

from conftest import Stage
from rig import agents

SOURCES = HERE / "tracing"
REQUESTS = 30


def test_each_handler_joins_the_trace_of_its_caller(stage: Stage) -> None:
    assert agents.build("java")
    go = stage.directory / "relay"
    subprocess.run(["go", "build", "-o", go, "."], cwd=SOURCES, check=True)
    copy = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
    jars = installed("tracing/pom.xml", "mvn", "--batch-mode", copy, "-DoutputDirectory=.")
    classes = f"{agents.TARGET}/java/seafoam.jar:{jars}/*"
    scope = node_modules("tracing/package.json") / "@opentelemetry"
    (stage.directory / "node_modules" / scope.name).symlink_to(scope)
    paths = [python_packages("tracing/requirements.txt"), TOP / "py" / "python"]

    java = ["java", "--enable-native-access=ALL-UNNAMED", "-cp", classes, SOURCES / "Back.java"]
    node = ["node", shutil.copy(SOURCES / "relay.mjs", stage.directory)]
    handlers = [
        stage.start(command, SEAFOAM_NAME=name, SEAFOAM_LIBRARY=str(agents.LIBRARY))
        for name, command in (("node", node), ("go", [go]), ("java", java))
    ]
    for relay in handlers[:2]:
        stage.line(relay, "ready")
    front = stage.start(
        [sys.executable, SOURCES / "front.py"], PYTHONPATH=os.pathsep.join(map(str, paths))
    )
    assert front.wait(120) == 0

    callers = None
    for process in (front, *handlers):
        lines = [line.split() for line in process.output().splitlines()]
        spans = [words[1:4] for words in lines if words[:1] == ["span"]]
        assert len({trace for trace, _, _ in spans}) == REQUESTS
        assert callers in (None, {(trace, parent) for trace, _, parent in spans})
        callers = {(trace, span) for trace, span, _ in spans}

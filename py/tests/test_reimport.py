"""A second import, as under `pytest --cov=shop.jobs`, has the classes of the first one."""

from support import output_of

PROGRAM = """
import pickle, sys

before = set(sys.modules)
import seafoam as first
first.blocking.Cluster
for name in set(sys.modules) - before:
    del sys.modules[name]
import seafoam.blocking

assert seafoam is not first
for name in ("SeafoamError", "LeadershipLost", "NodeStatus", "Word", "Node", "StatusEvent"):
    assert getattr(seafoam, name) is getattr(first, name), name
with seafoam.blocking.Cluster() as cluster:
    assert pickle.loads(pickle.dumps(cluster.local_node().status)) is seafoam.NodeStatus.ALIVE
    try:
        cluster.ready(2, timeout=0)
    except seafoam.SeafoamError as error:
        assert error.code is seafoam.ErrorCode.TIMEOUT
"""


def test_a_second_import_keeps_the_classes() -> None:
    output_of(PROGRAM)


def test_a_second_import_keeps_the_classes_if_all_imports_are_lazy(monkeypatch) -> None:
    monkeypatch.setenv("PYTHON_LAZY_IMPORTS", "all")
    output_of(PROGRAM)


SECOND_INTERPRETER = """
import _interpreters, seafoam
print(_interpreters.exec(_interpreters.create("legacy"), "import seafoam").formatted)
"""


def test_a_second_interpreter_is_rejected_with_a_hint() -> None:
    assert "WSGIApplicationGroup %{GLOBAL}" in output_of(SECOND_INTERPRETER)

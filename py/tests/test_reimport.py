"""A second import, as under `pytest --cov=shop.jobs`, has the classes of the first one."""

from support import output_of

PROGRAM = """
import pickle, sys

before = set(sys.modules)
import seafoam as first, seafoam.blocking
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

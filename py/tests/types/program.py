"""The types that an application gets. mypy reads this file, and nothing runs it.

A line with `type: ignore` is a mistake that the types must reject: mypy reports an unused comment.
"""

from collections.abc import AsyncIterator
from typing import assert_type

import seafoam
from seafoam import blocking


async def with_asyncio() -> None:
    async with seafoam.Cluster(cluster_name="shop", listen_port=0) as cluster:
        assert_type(cluster, seafoam.Cluster)
        assert_type(cluster.local_node().name, str)
        assert_type(await cluster.ready(2), None)
        assert_type(cluster.all_nodes()[0], seafoam.Node)
        async for event in cluster.events(initial=True):
            if isinstance(event, seafoam.StatusEvent):
                assert_type(event.node, seafoam.Node)
            if isinstance(event, seafoam.BroadcastEvent):
                assert_type(event.bytes, bytes)
        cluster.ready(2)  # type: ignore[unused-coroutine]
        cluster.broadcast(1)  # type: ignore[call-overload]
    seafoam.Cluster(listen_prot=0)  # type: ignore[call-arg]
    seafoam.Cluster(multicast_enabled=[])  # type: ignore[arg-type]


def with_threads() -> None:
    with blocking.Cluster(cluster_name="shop") as cluster:
        assert_type(cluster, blocking.Cluster)
        assert_type(cluster.ready(2), None)
        assert_type(cluster.local_node(), seafoam.Node)
        for event in cluster.events():
            if isinstance(event, seafoam.StatusEvent):
                assert_type(event.node, seafoam.Node)
        cluster.ready("two")  # type: ignore[arg-type]
        cluster.local_node().name = "other"  # type: ignore[misc]
    blocking.Cluster(listen_prot=0)  # type: ignore[call-arg]


async def with_streams(group: seafoam.Group) -> None:
    async def words(_sender: seafoam.Node, payload: bytes) -> AsyncIterator[str]:
        yield payload.decode()

    await group.serve(request=words)
    async for part in group.stream("b", "hello"):
        assert_type(part, bytes)
    group.blocking.serve(any_request=lambda request: iter([request.bytes]))
    assert_type(next(group.blocking.stream("b", "hello")), bytes)
    group.blocking.serve(request=words)  # type: ignore[arg-type]

"""Joining by addresses, and tags of several libraries."""

import pytest
import seafoam
from seafoam import ErrorCode, JoinReason, blocking
from support import fails, in_loop, own


def test_join_takes_a_sequence_and_returns_records(cluster: blocking.Cluster) -> None:
    match cluster.join(("127.0.0.1:1",)):
        case seafoam.Joined([], [seafoam.JoinFailure("127.0.0.1:1", reason, message)]):
            assert reason is JoinReason.REFUSED
            assert "no node listens" in message
        case other:
            pytest.fail(f"no match: {other}")
    with pytest.raises(TypeError, match="str"):
        cluster.join("127.0.0.1:1")


@in_loop
async def test_join_of_asyncio_refuses_a_single_text() -> None:
    async with seafoam.Cluster(**own()) as cluster:
        with pytest.raises(TypeError, match="str"):
            await cluster.join("127.0.0.1:1")


def test_single_tags_can_be_set_and_removed() -> None:
    with blocking.Cluster(**own(tags={"role": "db"})) as cluster:
        cluster.set_tag("zone", "a")
        assert cluster.local_node().tags == {"role": "db", "zone": "a"}
        cluster.remove_tag("role")
        cluster.remove_tag("role")
        assert cluster.local_node().tags == {"zone": "a"}
        with fails(ErrorCode.INVALID_CONFIG, match="x=a,b"):
            cluster.set_tag("x", "a,b")
        assert cluster.get("tags") == "zone=a"

"""What the package adds to jobs and claims: arguments, cancellation and the end of a block."""

# Safety tests: never retried.

import asyncio
import math

import pytest
import seafoam
from seafoam import blocking
from support import LONG_LEASE, QUICK_VOTER, SECONDS, in_loop, joined, own


@in_loop
async def test_the_block_of_a_job_resigns_and_is_cancelled_with_its_tenure() -> None:
    async def until_closed(cluster: seafoam.Cluster) -> None:
        async with cluster.leadership(job="mailer"):
            await cluster.close()
            await asyncio.sleep(SECONDS)

    async with joined(2, **LONG_LEASE) as (cluster, other):
        async with other.leadership(job="mailer"):
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(until_closed(cluster), 0.01)
        await other.leave()
        async with cluster.leadership(job="mailer") as tenure:
            assert tenure.job == "mailer"
            assert repr(tenure) == f"<tenure of job mailer, term {tenure.term}, held>"
        assert not tenure.held()
        assert not cluster.is_leader(job="mailer")
        with pytest.raises(seafoam.LeadershipLost):
            await until_closed(cluster)
        assert not cluster.is_leader(job="mailer")


def test_jobs_and_claims_check_their_arguments() -> None:
    with blocking.Cluster(name="n0", **own(**QUICK_VOTER)) as cluster:
        with pytest.raises(TimeoutError, match="get the job mailer"):
            cluster.leadership(job="mailer", timeout=0).__enter__()
        for call in (cluster.is_leader, cluster.lease):
            with pytest.raises(ValueError, match="two words"):
                call(job="two words")
        for remember in (None, -1, math.nan, math.inf):
            with pytest.raises(ValueError, match="remember"):
                cluster.claim("nightly", remember=remember)
        with pytest.raises(TypeError):
            cluster.claim(b"nightly")  # type: ignore[arg-type]
        with pytest.raises(TypeError, match='"forever"'):
            cluster.claim("nightly", remember="always")  # type: ignore[arg-type]
        assert cluster.claim("nightly", remember="forever") is True

"""How work is shared when members join, die or lose each other, in virtual time."""

from collections import Counter

import pytest
from seafoam import sim

FEEDS = [f"feed-{number}" for number in range(60)]
TAGS = {"role": "worker"}
WORKERS = ["n0", "n1", "n2", "n3"]


@pytest.fixture
def cluster() -> sim.Cluster:
    """Return four workers and a member that does other things."""
    cluster = sim.Cluster(WORKERS, seed=1, config={"tags": TAGS})
    cluster.add("web", {"tags": {}})
    cluster.settle()
    return cluster


def owners(member: sim.Member) -> dict[str, str]:
    """Return the owner of each feed, as one member sees it."""
    found = {feed: member.owner(feed, TAGS) for feed in FEEDS}
    return {feed: owner.name for feed, owner in found.items() if owner is not None}


def working(cluster: sim.Cluster) -> Counter[str]:
    """Return how many workers poll each feed at this moment."""
    running = [member for member in cluster.running() if member.name != "web"]
    return Counter(
        feed for member in running for feed, name in owners(member).items() if name == member.name
    )


def test_each_feed_has_one_worker(cluster: sim.Cluster) -> None:
    assert working(cluster) == dict.fromkeys(FEEDS, 1)
    assert set(owners(cluster["web"]).values()) == set(WORKERS)
    # Without tags the other program counts too, and nobody polls its share.
    everybody = [cluster["n0"].owner(feed) for feed in FEEDS]
    assert "web" in {owner.name for owner in everybody if owner is not None}


def test_a_death_moves_the_feeds_of_the_dead_worker_only(cluster: sim.Cluster) -> None:
    before = owners(cluster["n0"])
    cluster.crash("n2")
    assert len(working(cluster)) < len(FEEDS)  # nobody polls the rest until the death is seen
    cluster.advance(3.0)
    assert working(cluster) == dict.fromkeys(FEEDS, 1)
    after = owners(cluster["n0"])
    assert {feed for feed in FEEDS if before[feed] != after[feed]} == {
        feed for feed in FEEDS if before[feed] == "n2"
    }


def test_a_newcomer_takes_feeds_from_all(cluster: sim.Cluster) -> None:
    before = owners(cluster["n0"])
    cluster.add("n4")
    assert set(owners(cluster["n4"]).values()) == {"n4"}  # before it has met the others
    cluster.settle()
    assert working(cluster) == dict.fromkeys(FEEDS, 1)
    after = owners(cluster["n0"])
    assert {after[feed] for feed in FEEDS if before[feed] != after[feed]} == {"n4"}


def test_both_sides_of_a_cut_do_all_of_the_work(cluster: sim.Cluster) -> None:
    cluster.cut(["n0", "n1"])
    cluster.advance(30.0)
    assert working(cluster) == dict.fromkeys(FEEDS, 2)
    cluster.heal()
    cluster.settle()
    assert working(cluster) == dict.fromkeys(FEEDS, 1)

"""The types of leases, and of the events about the leader and the quorum."""

# Safety tests: never retried.

import seafoam
from seafoam import EventKind, NodeRank, TermQuality, ValidityBasis, ValidityState, blocking
from support import SECONDS, own

LIST = "n0=127.0.0.1:1"


def test_a_lease_and_the_events_have_all_fields() -> None:
    with blocking.Cluster(name="n0", **own(lighthouses=LIST, leader_lease_millis=1000)) as cluster:
        events = cluster.events(kinds=EventKind.LEADER, initial=True, timeout=SECONDS)
        # A stall can end a term before its lease is read. Another election then follows.
        for elected in events:
            assert isinstance(elected, seafoam.LeaderEvent)
            leader, lease = cluster.leader(), cluster.lease()
            if elected.leader and lease and lease.term <= elected.term:
                break
        assert lease is not None
        assert lease.term == elected.term
        assert 0 < lease.remaining_millis < 1000
        assert lease.term_quality is TermQuality.DURABLE
        assert leader is not None
        assert leader.rank is NodeRank.LEADER
        assert leader.is_lighthouse
        cluster.set_lighthouses(LIST)  # as one text
        cluster.ready(1, valid=True, timeout=SECONDS)
        validity = next(cluster.events(kinds=EventKind.VALIDITY, initial=True, timeout=SECONDS))
        assert isinstance(validity, seafoam.ValidityEvent)
        assert validity.state is ValidityState.VALID
        assert validity.basis is ValidityBasis.LISTED

"""What a seed decides before the first fault."""

from dataclasses import dataclass

DATABASES = ("postgres", "pgbouncer")
ARBITERS = (*DATABASES, "kubernetes")
STORES = (*ARBITERS, "machine")
NETWORKED = (*ARBITERS, "voters")
"""The deciders whose replicas have a host each."""
DECIDERS = (*NETWORKED, "machine")
ROUND_TRIPS_MS = (70, 1, 5, 30, 2)
DEFAULT_LEASES_S = {
    "postgres": 5.0,
    "pgbouncer": 5.0,
    "kubernetes": 10.0,
    "voters": 3.0,
    "machine": 3.0,
}
TASK_LEASE_BONUS_S = 85.0
ROUND_TRIPS_PER_LEASE = 30

CONNECTION_BUDGET = 3
"""Maximum number of server connections of one node, including those that it has abandoned."""


@dataclass(frozen=True)
class Conditions:
    """The conditions of one rig."""

    decider: str
    seed: int
    round_trip_ms: int
    lease_s: float
    has_peers: bool = True
    has_certificates: bool = False

    @classmethod
    def of(cls, decider: str, seed: int, lease_s: float | None = None) -> Conditions:
        """Any five consecutive seeds have all distances."""
        round_trip_ms = ROUND_TRIPS_MS[seed % len(ROUND_TRIPS_MS)] if decider in ARBITERS else 0
        shortest_s = ROUND_TRIPS_PER_LEASE * round_trip_ms / 1000
        lease_s = max(lease_s or DEFAULT_LEASES_S[decider], shortest_s)
        return cls(decider, seed, round_trip_ms, lease_s)

    @property
    def has_default_leases(self) -> bool:
        """Whether the replicas set no lease and no grace period."""
        return self.lease_s == DEFAULT_LEASES_S[self.decider]

    @property
    def task_lease_s(self) -> float:
        """The time for which a crashed run blocks its task."""
        has_bonus = self.has_default_leases and self.decider in NETWORKED
        return self.lease_s + TASK_LEASE_BONUS_S * has_bonus

    @property
    def has_rows(self) -> bool:
        """Whether the database has one row for each name."""
        return self.decider in DATABASES and self.seed % 4 in (2, 3)

    @property
    def name(self) -> str:
        """The name of the rig in its output, and of its directory."""
        return f"{self.decider}-{self.seed}" + ("" if self.has_peers else "-without-peers")

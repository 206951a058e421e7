"""What a seed decides before the first fault."""

from __future__ import annotations

from dataclasses import dataclass

DATABASES = ("postgres", "pgbouncer")
ARBITERS = (*DATABASES, "kubernetes")
DECIDERS = (*ARBITERS, "voters")
ROUND_TRIPS_MS = (70, 1, 5, 30, 2)
SHORTEST_LEASE_S = 1.0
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
    has_new_defaults: bool

    @classmethod
    def of(cls, decider: str, seed: int, lease_s: float | None = None) -> Conditions:
        """Any five consecutive seeds have all distances, and both kinds of defaults."""
        round_trip_ms = ROUND_TRIPS_MS[seed % len(ROUND_TRIPS_MS)] if decider in ARBITERS else 0
        shortest_s = max(SHORTEST_LEASE_S, ROUND_TRIPS_PER_LEASE * round_trip_ms / 1000)
        return cls(decider, seed, round_trip_ms, lease_s or shortest_s, seed % 3 != 0)

    @property
    def has_rows(self) -> bool:
        """Whether the database has one row for each name."""
        return self.decider in DATABASES and self.seed % 4 in (2, 3)

    @property
    def name(self) -> str:
        """The name of the rig in its output, and of its directory."""
        return f"{self.decider}-{self.seed}"

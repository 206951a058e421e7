"""Tenures: the part that the asyncio and the blocking class share."""

import threading
import time
from contextlib import suppress
from functools import partial

from seafoam._errors import SeafoamTimeoutError
from seafoam._native import ClusterBase, Lease, NativeJob, Pending
from seafoam._work import Hold, next_rank, report_held
lazy from seafoam._words import TermQuality


def role_of(cluster: ClusterBase, job: str | None) -> ClusterBase | NativeJob:
    """Return what a tenure is about: the lead of the cluster, or a job."""
    return cluster if job is None else cluster._job(job)


def wait_for_lease(role: ClusterBase | NativeJob, timeout: float | None) -> Lease | None:
    """Block until this node leads. Return None after `timeout` seconds."""
    began, remaining = time.monotonic(), timeout
    while True:
        # A timeout means that greenlets did not yield, and the node has given up the tenure.
        with suppress(SeafoamTimeoutError):
            done = role._elected(0).wait_for(remaining)
            return None if done is None else done[0]
        if timeout is not None:
            remaining = max(0.0, timeout - (time.monotonic() - began))


class Standing:
    """A tenure: one period of leadership of this node, with one term."""

    def __init__(self, role: ClusterBase | NativeJob, lease: Lease, job: str | None = None) -> None:
        """Create a tenure. Programs get tenures from `Cluster.leadership`."""
        self._role = role
        self._job = job
        self._rank = next_rank()
        self._term = lease.term
        self._term_quality = lease.term_quality
        self._given_back = threading.Lock()
        """Acquired for good by the first call that reports the end of the work."""

    @property
    def job(self) -> str | None:
        """The name of the job, or None for the lead of the cluster."""
        return self._job

    @property
    def term(self) -> int:
        """The fencing token: it is higher than the terms of all earlier tenures of all nodes.

        Write the term to the store before you read anything from it, send the term with each write,
        and let the store reject writes with a lower term. The terms of different jobs are not
        comparable.
        """
        return self._term

    @property
    def term_quality(self) -> TermQuality:
        """How reliably the term is higher than all earlier ones if voters lose their state."""
        return self._term_quality

    def lease(self) -> Lease | None:
        """Return the lease at this instant, or None if this tenure has ended."""
        lease = None if self._role.is_closed() else self._role.lease()
        return lease if lease is not None and lease.term == self._term else None

    def held(self) -> bool:
        """Return whether this node still leads in this tenure. Each call reads the clock.

        It is also false if the caller is inside another hold that has told it to stop.
        """
        return report_held(self._rank, lambda: self.lease() is not None)

    def _end(self) -> Pending:
        """End the tenure. Other blocks can share it, so the core counts each block only once."""
        return self._role._end_tenure(self._term, self._given_back.acquire(blocking=False))

    def _keep(self) -> None:
        """Report the end of the work, and keep the tenure."""
        if self._given_back.acquire(blocking=False):
            self._role._work_returned(self._term)

    def _hold(self, cluster: ClusterBase) -> Hold:
        """Return the hold for the block of this tenure."""
        waits = partial(cluster._work_waits, self._job, self._term)
        return Hold("lead" if self._job is None else "job", lambda: self.lease() is not None, waits)

    def __repr__(self) -> str:
        """Return a text with the term that shows whether the tenure has ended."""
        job = "" if self._job is None else f"job {self._job}, "
        return f"<tenure of {job}term {self._term}, {'held' if self.lease() else 'over'}>"

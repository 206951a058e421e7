"""The report on the work of a simulated cluster. Its fields are those of `GET /work`."""

from typing import NamedTuple

type _Key = tuple[str, list[tuple[str, int | None, int]], tuple[str, str] | None]
type _Group = tuple[
    str, bool, tuple[int, int, int], list[tuple[str, bool, str, int, int]], list[_Key]
]
type Rows = tuple[str | None, int, list[_Group], list[tuple[_Key, list[str]]], list[str]]


class Holder(NamedTuple):
    """A node that works on a key or holds a job."""

    name: str
    """Name of the node."""
    token: int | None
    """The fencing token of the key, or the term of the job. None if the key is not exclusive."""
    since_millis: int
    """Time since the node got the key or the job."""


class Idle(NamedTuple):
    """Why a key or a job has no worker."""

    reason: str
    """The kind of reason, such as `no_leader` or `silent`."""
    message: str
    """The reason in words, with the nodes and times that it involves."""


class KeyWork(NamedTuple):
    """One key of a group."""

    holders: list[Holder]
    """The nodes that work on it, sorted by name."""
    idle: Idle | None
    """Why `holders` is empty, or None if it is not."""


class JobWork(NamedTuple):
    """One job, with its holder and its candidates."""

    holders: list[Holder]
    """The nodes that hold it, sorted by name."""
    idle: Idle | None
    """Why `holders` is empty, or None if it is not."""
    candidates: list[str]
    """The nodes that want the job, including its holder, sorted by name."""


class Worker(NamedTuple):
    """A node that shares the keys of a group."""

    is_exclusive: bool
    """Whether it shares the keys exclusively."""
    state: str
    """Whether it takes work: `ready`, `paused`, `hung` or `leaving`."""
    listed_count: int
    """Number of keys in its list."""
    held_count: int
    """Number of keys on which it works."""


class GroupWork(NamedTuple):
    """The shared keys of one group."""

    is_exclusive: bool
    """Whether any node shares the keys exclusively."""
    key_count: int
    """Number of keys that at least one node lists."""
    idle_count: int
    """Number of these keys without a worker."""
    duplicate_count: int
    """Number of these keys with several workers."""
    workers: dict[str, Worker]
    """The nodes that share keys, by name."""
    keys: dict[str, KeyWork]
    """The keys: those without a worker, then those with several, then the others."""


class WorkReport(NamedTuple):
    """Who works on which keys and jobs, and why some have no worker."""

    leader: str | None
    """Name of the node that assigns the work."""
    idle_count: int
    """Number of keys and jobs without a worker."""
    groups: dict[str, GroupWork]
    """The groups whose members share keys, by name."""
    jobs: dict[str, JobWork]
    """The jobs, by name."""
    unanswered: list[str]
    """Nodes that may have work and did not answer."""


def report_of(rows: Rows) -> WorkReport:
    """Name the fields of a report of the native module."""
    leader, idle_count, groups, jobs, unanswered = rows
    return WorkReport(
        leader,
        idle_count,
        {group[0]: _group(group) for group in groups},
        {job[0]: JobWork(*_key(job), candidates) for job, candidates in jobs},
        unanswered,
    )


def _group(row: _Group) -> GroupWork:
    _, is_exclusive, counts, workers, keys = row
    by_name = {worker[0]: Worker(*worker[1:]) for worker in workers}
    return GroupWork(is_exclusive, *counts, by_name, {key[0]: _key(key) for key in keys})


def _key(row: _Key) -> KeyWork:
    _, holders, idle = row
    return KeyWork([Holder(*holder) for holder in holders], Idle(*idle) if idle else None)

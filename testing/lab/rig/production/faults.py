"""The faults. Each repairs what it has broken, and declares its excuses while they apply."""

import contextlib
import itertools
import math
import random
import secrets
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from harness import until
from rig.production.conditions import ARBITERS, DATABASES, DECIDERS, NETWORKED, STORES, Conditions
from rig.production.history import CutOff, Excuse
from rig.production.replicas import KEYS, WORKER, Replica
from rig.production.site import HOSTS, STORE, VOTERS, Site
from stores import convert_store

Fault = Callable[[Site], None]
FAULTS: dict[Fault, Sequence[str]] = {}
"""Each fault, and the deciders with which it can occur."""
CROWD = 40
RECONNECT_S = 1.0
"""Time that PgBouncer gets to notice that the server is back."""
KEEPALIVE_S = 15.0
"""Time in which the server ends a session whose client has closed it unnoticed."""


def fault(*deciders: str) -> Callable[[Fault], Fault]:
    """Register a fault."""

    def register(function: Fault) -> Fault:
        FAULTS[function] = deciders
        return function

    return register


def possible(decider: str, only: Sequence[str]) -> list[Fault]:
    """Return the faults of a decider, optionally only those with these names."""
    own = (function for function, deciders in FAULTS.items() if decider in deciders)
    return [function for function in own if not only or function.__name__ in only]


def schedule(conditions: Conditions, only: Sequence[str]) -> Iterator[Fault]:
    """Yield rounds that have each fault once, so that a short run has all of them."""
    faults, chance = possible(conditions.decider, only), random.Random(conditions.seed)
    while faults:
        yield from chance.sample(faults, len(faults))


def _outage(site: Site) -> contextlib.AbstractContextManager[None]:
    return site.history.during(Excuse.OUTAGE, RECONNECT_S)


def _lost_writes(site: Site) -> contextlib.AbstractContextManager[None]:
    # A holder whose record is lost can continue until its lease ends.
    return site.history.during(Excuse.LOST_WRITES, site.lease_s)


@contextlib.contextmanager
def _cut_off(site: Site, *hosts: str) -> Iterator[None]:
    names = [replica.name for replica in site.running if replica.host in hosts]
    begin = time.monotonic()
    try:
        yield
    finally:
        for name in names:
            site.history.add(CutOff(name, begin, time.monotonic()))


def _kill(site: Site, victim: Replica) -> None:
    site.history.add(CutOff(victim.name, time.monotonic(), math.inf))
    site.kill(victim)


# Deployments


@fault(*DECIDERS)
def resign(site: Site) -> None:
    """The leader resigns while its work runs."""
    site.holder("lead").resign()
    time.sleep(site.lease_s)


@fault(*STORES)
def deploy(site: Site) -> None:
    """A new replica starts, and an old one leaves."""
    old = site.victim()
    site.start()
    time.sleep(site.leases(0, 0.5))
    site.stop(old)


@fault(*STORES)
def blue_green(site: Site) -> None:
    """New replicas start, and all old ones leave together."""
    old = list(site.running)
    site.start(site.size)
    time.sleep(site.leases(0, 1))
    site.stop(*old)


def _resize(site: Site, count: int) -> None:
    site.stop(*site.random.sample(site.running, max(0, len(site.running) - count)))
    site.start(count - len(site.running))


@fault(*STORES)
def scale(site: Site) -> None:
    """The service scales to between zero and ten replicas, and then to between one and three."""
    count = site.random.choice([0, 0, 1, 4, 10])
    _resize(site, count)
    if count:
        site.await_progress()
    _resize(site, site.random.choice([1, 2, 3, 3, 3, 3]))


@fault(*DATABASES)
def crowd(site: Site) -> None:
    """Forty workers wait for three jobs, and the application needs a connection for each."""
    workers = []
    for host in itertools.islice(itertools.cycle(HOSTS), CROWD):
        workers.append(site.spawn(host, WORKER, site.variables))
        until("the worker starts", lambda: workers[-1].is_ready)
    time.sleep(2 * site.lease_s)
    site.application.fill_pools(CROWD)
    for worker in workers:
        worker.process.terminate()
        worker.await_exit()


@fault(*STORES)
def new_key(site: Site) -> None:
    """All replicas leave, and their successors have another key."""
    site.stop(*site.running)
    site.variables["SEAFOAM_KEYS"] = secrets.token_hex(32)
    site.start(site.size)


def _restart(site: Site, replica: Replica, lease_s: float) -> Replica:
    site.stop(replica)
    site.start(SEAFOAM_LEADER_LEASE_MILLIS=f"{lease_s * 1000:.0f}")
    site.await_progress()
    if replica.host in VOTERS:
        time.sleep(lease_s)  # it does not vote before
    return site.running[-1]


@fault("voters")
def rolling_restart(site: Site) -> None:
    """All replicas leave and start again, one after the other."""
    for replica in site.random.sample(site.running, site.size):
        _restart(site, replica, site.lease_s)


@fault("voters")
def other_lease(site: Site) -> None:
    """Replicas restart one by one with a longer lease and back, and each is then cut off."""
    changed = site.random.sample(site.running, site.random.randint(1, site.size))
    for lease_s in (site.leases(2, 3), site.lease_s):
        for index, replica in enumerate(changed):
            changed[index] = _restart(site, replica, lease_s)
            _drop(site, _both_ways([replica.host], _others(site, replica.host)))
            site.await_progress()


# Processes


@fault(*DECIDERS)
def kill(site: Site) -> None:
    """A replica is killed, and later replaced."""
    _kill(site, site.victim())
    site.linger()
    site.start()


@fault("machine")
def kill_all(site: Site) -> None:
    """All replicas are killed, so that only the directory remembers their claims and tasks."""
    for replica in list(site.running):
        _kill(site, replica)
    site.start(site.size)


@fault(*ARBITERS)
def last_will(site: Site) -> None:
    """A replica is killed while a second member on its host can report that."""
    victim = site.victim()
    neighbour = site.start_neighbour(victim.host)
    until("the neighbour starts", lambda: neighbour.is_ready)
    time.sleep(site.lease_s)
    _kill(site, victim)
    site.start()
    neighbour.process.terminate()
    neighbour.await_exit()


@fault(*DECIDERS)
def pause(site: Site) -> None:
    """A replica is paused."""
    process = site.victim().process
    process.send_signal(signal.SIGSTOP)
    site.linger()
    process.send_signal(signal.SIGCONT)


@fault("voters")
def dropped_keys(site: Site) -> None:
    """A replica drops keys from its list and is slow to stop them, while weights change."""
    slow, stop_s = site.victim(), site.leases(1, 3)
    slow.share(site.random.sample(KEYS, site.random.randrange(len(KEYS) // 2)), stop_s=stop_s)
    for replica in site.running:
        if replica is not slow:
            replica.share(weight=site.random.randint(1, 10))
    time.sleep(2 * stop_s + site.lease_s)
    for replica in site.running:
        replica.share()
    time.sleep(stop_s)  # a cut during a slow stop is beyond the promise


# The network


def _others(site: Site, *hosts: str) -> list[str]:
    return [replica.host for replica in site.running if replica.host not in hosts]


def _both_ways(one: Sequence[str], other: Sequence[str]) -> list[tuple[str, str]]:
    return [*itertools.product(one, other), *itertools.product(other, one)]


def _drop(site: Site, links: Sequence[tuple[str, str]]) -> None:
    deciders = set(VOTERS) if site.has_voters else {STORE}

    def loses_majority(host: str) -> bool:
        unreachable = {other for link in links if host in link for other in link if other != host}
        return 2 * len(unreachable & deciders) > len(deciders)

    with _cut_off(site, *filter(loses_majority, _others(site))):
        site.network.drop(links)
        site.linger()
        site.network.heal()


@fault(*NETWORKED)
def partition(site: Site) -> None:
    """One or two replicas are cut off from the others, and sometimes from the store too."""
    side = [site.victim().host, site.victim().host]
    _drop(site, _both_ways(side, _others(site, *side) + site.random.choice([[], [STORE]])))


@fault(*NETWORKED)
def one_way(site: Site) -> None:
    """A replica receives nothing, or nothing that it sends arrives."""
    host = site.victim().host
    with _cut_off(site, host):
        site.random.choice([site.network.drop_inbound, site.network.drop_outbound])(host)
        site.linger()
        site.network.heal()


def _break_link(site: Site, one: str, other: str) -> None:
    _drop(site, site.random.sample(_both_ways([one], [other]), site.random.randint(1, 2)))


@fault(*NETWORKED)
def peer_link(site: Site) -> None:
    """The link between two replicas fails, in one direction or both."""
    _resize(site, site.size)
    host = site.victim().host
    _break_link(site, host, site.random.choice(_others(site, host)))


@fault(*ARBITERS)
def store_link(site: Site) -> None:
    """The link between a replica and the store fails, in one direction or both."""
    _break_link(site, site.victim().host, STORE)


@fault(*NETWORKED)
def packet_loss(site: Site) -> None:
    """A fifth of all packets is lost."""
    with site.history.during(Excuse.LOST_RESETS, KEEPALIVE_S):
        site.network.lose(20)
        site.linger()
        site.network.heal()


@fault(*ARBITERS)
def slow_store(site: Site) -> None:
    """A round trip to the store takes up to half a lease."""
    site.store_link.round_trip_s = site.leases(0.1, 0.5)
    site.linger()
    site.store_link.round_trip_s = site.conditions.round_trip_ms / 1000


# The store


@fault(*ARBITERS)
def deleted_record(site: Site) -> None:
    """The record of the leader is deleted during a deployment."""
    site.store.delete_leader()
    deploy(site)


@fault(*ARBITERS)
def paused_store(site: Site) -> None:
    """All processes of the store are paused."""
    with site.store.servers.paused(site.store.name):
        site.linger()


@fault(*ARBITERS)
def store_crash(site: Site) -> None:
    """The store crashes, and starts again."""
    with _outage(site):
        site.store.stop()
        time.sleep(site.leases(0, 1))
        site.store.start()


@fault(*DATABASES)
def migration(site: Site) -> None:
    """A migration locks seafoam's table."""
    site.application.migrate(site.leases(2, 5))


@fault(*DATABASES)
def conversion(site: Site) -> None:
    """An operator converts the store to its other format, and back."""
    for target in ("records", "rows") if site.conditions.has_rows else ("rows", "records"):
        convert_store(target, **site.variables)
        time.sleep(site.leases(0, 2))


@fault(*DATABASES)
def backup(site: Site) -> None:
    """A backup runs. VACUUM FULL waits for it, and all of seafoam's statements wait behind that."""
    vacuum = threading.Thread(target=site.database.execute, args=("VACUUM FULL seafoam_records",))

    def meanwhile() -> None:
        vacuum.start()
        time.sleep(site.leases(1, 4))

    site.application.back_up(site.directory / "backup", meanwhile)
    until("VACUUM ends", lambda: not vacuum.is_alive())


@fault(*DATABASES)
def restore(site: Site) -> None:
    """Seafoam's table is restored from a backup while the replicas run."""
    file = site.directory / "backup"
    with _lost_writes(site):
        site.application.back_up(file, lambda: time.sleep(site.leases(0, 2)))
        site.application.restore(file)


@fault(*DATABASES)
def no_free_connection(site: Site) -> None:
    """The database rejects logins, and keeps serving the open connections."""
    with _outage(site):
        site.database.limit_connections(0)
        site.linger()
        site.database.limit_connections(-1)


@fault("postgres")
def stall_at_limit(site: Site) -> None:
    """The database stalls while it rejects logins. The job must resume on an open connection."""
    with _outage(site):
        site.database.limit_connections(0)
        with site.store.servers.paused(site.store.name):
            time.sleep(site.leases(0.6, 2))
        expired = time.monotonic() + site.lease_s
        until("the job resumes", lambda: site.history.last_done.get("job", math.inf) > expired)
        site.database.limit_connections(-1)


@fault(*DATABASES)
def lost_standby(site: Site) -> None:
    """All commits wait for the synchronous standby, which is down."""
    site.database.standby.stop()
    time.sleep(site.leases(2, 5))
    site.database.standby.start()


def _fail_over(site: Site, *, standby_lags: bool) -> None:
    database = site.database
    if standby_lags:
        database.standby.stop()
        time.sleep(site.leases(0, 2))
    with _outage(site):
        database.primary.stop()
        if standby_lags:
            database.standby.start()
        database.promote()


@fault(*DATABASES)
def failover(site: Site) -> None:
    """The primary crashes. The standby has all acknowledged commits, but maybe not waiting ones."""
    _fail_over(site, standby_lags=site.random.choice([False, True]))
    site.database.add_standby()


@fault(*DATABASES)
def lossy_failover(site: Site) -> None:
    """The primary crashes, and an asynchronous standby takes over without the latest commits."""
    with _lost_writes(site):
        site.database.replicate(synchronously=False)
        _fail_over(site, standby_lags=True)
        site.database.add_standby()

"""An old cluster of released processes, whose elections have become slow, is upgraded."""

from __future__ import annotations

import contextlib
import signal
import socket
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest

from members import SECONDS, Fleet, tenures, wrong_leaders
from releases import WITH_AGING, Release

# The ballot counter after 30 days with the default lease, which is renewed once a second.
AGE = 30 * 86_400
# Before version 0.5.0, a candidate catches up with the voters by at most this much in each round.
STEP = 65_536
# Kinds of messages, and offsets in their datagrams. See proto/src/wire.
PING, PREPARE, PROMISE, PROPOSE, RELEASE = 1, 16, 17, 18, 20
KIND_AT, CONFIGURATION_AT, PINGED_AT, COUNTER_AT, OWNER_AT, PRE_VOTE_AT = 7, 13, 17, 21, 25, 49
PLACE_OF_C, REJECTED = 2, 3


@contextlib.contextmanager
def in_place_of_voter(fleet: Fleet, name: str) -> Iterator[socket.socket]:
    """Stop a voter, and yield a socket that receives its datagrams."""
    fleet.members[name].kill()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as port:
        port.bind(("127.0.0.1", fleet.ports[name]))
        port.settimeout(SECONDS)
        yield port


def next_of_kind(port: socket.socket, *kinds: int) -> bytearray:
    """Return the next datagram with one of these kinds of message."""
    return next(
        packet
        for packet in iter(lambda: bytearray(port.recv(2048)), None)
        if packet[KIND_AT] in kinds
    )


def next_prepare(port: socket.socket) -> tuple[int, bytearray]:
    """Return the counter and the bytes of the next PREPARE that is no pre-vote."""
    while (packet := next_of_kind(port, PREPARE))[PRE_VOTE_AT]:
        pass
    return struct.unpack_from("<I", packet, COUNTER_AT)[0], packet


def let_a_month_pass(fleet: Fleet) -> None:
    """Answer the leader like an old voter, until it has raised its counter to `AGE`."""
    leader = fleet.leader().member
    # If the leader loses its lease on a slow machine, the other candidate must not take over.
    fleet.members["e" if leader == "d" else "d"].leave()
    voter = fleet.members["b"].process
    with in_place_of_voter(fleet, "c") as port:
        short_id = next_of_kind(port, PING)[PINGED_AT : PINGED_AT + 4]
        for _ in range(10 * AGE // STEP):
            # The leader ignores the answer if both other voters have responded before it.
            voter.send_signal(signal.SIGSTOP)
            # The leader repeats each of these until the stopped voter responds.
            packet = next_of_kind(port, PREPARE, PROPOSE, RELEASE)
            is_vote = packet[KIND_AT] == PREPARE and not packet[PRE_VOTE_AT]
            if is_vote:
                answer = struct.pack("<BBQBI", PLACE_OF_C, 0, 0, REJECTED, AGE)
                fields = short_id + packet[CONFIGURATION_AT:PRE_VOTE_AT] + answer
                promise = packet[:KIND_AT] + bytes([PROMISE, len(fields)]) + fields
                port.sendto(promise, ("127.0.0.1", fleet.ports[leader]))
            voter.send_signal(signal.SIGCONT)
            if is_vote and struct.unpack_from("<I", packet, COUNTER_AT)[0] >= AGE:
                return
            fleet.watch(0.05)  # time for the voter; if it is too short, the leader asks again
    pytest.fail("the leader does not raise its counter")


def rounds_of_catching_up(fleet: Fleet) -> int:
    """Kill the leader, and return how many rounds its successor spends on raising its counter."""
    fleet.watch(1)  # reads the latest reports of the leader
    leader = tenures(fleet.history)[-1]
    counters: set[int] = set()
    with in_place_of_voter(fleet, "c") as port:
        owner = next_prepare(port)[1][OWNER_AT:PRE_VOTE_AT]
        fleet.members[leader.member].kill()
        while max(counters, default=0) < AGE:
            counter, packet = next_prepare(port)
            if packet[OWNER_AT:PRE_VOTE_AT] != owner:
                counters.add(counter)
            assert len(counters) < 100, "the voters have lost their counter"
    fleet.leader(above=leader.term)
    return sum(STEP <= counter < AGE for counter in counters)


def test_an_old_cluster_recovers_when_it_is_upgraded(
    release: Release, program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    # The counter rises in one step for each renewal. A stall that ends a tenure does no harm here.
    with Fleet(program, tmp_path, lighthouses="abc", leader_lease_millis="1000") as fleet:

        def start(names: Iterable[str], library: Path) -> None:
            for name in sorted(names):
                member = fleet.start(name, library, leader_eligible=str(name in "de").lower())
            fleet.settle()
            member.until("missing", "", "")
            # A restarted voter is silent for a lease. It then learns the counter from the leader.
            fleet.watch(4)

        def start_stopped(library: Path) -> None:
            start(set("abcde") - set(fleet.members), library)

        start_stopped(released)
        let_a_month_pass(fleet)
        start_stopped(released)
        # The control: the cluster has the fault, unless its version has the repair already.
        rounds = rounds_of_catching_up(fleet)
        assert rounds > 10 if release in WITH_AGING else rounds == 0
        start_stopped(released)

        old = tenures(fleet.history)[-1]
        for name in sorted("abcde", key=lambda name: name == old.member):
            fleet.members[name].leave()
            start(name, current)
        fleet.leader(above=old.term)
        assert rounds_of_catching_up(fleet) == 0
        assert wrong_leaders(fleet.history) == []

"""Groups with members of the last release and of the current version."""

import math
import socket
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from harness.holds import Period, violations
from members import KEYS, Fleet, Line, Member, complaints
from releases import CURRENT_PACKAGES

JOBS = [f"job{number}" for number in range(24)]
# Repetitions of a text in a payload of 1 MB and more. The length of the text is odd, so exchanged
# blocks would be noticed.
LARGE = 200_001
# Lengths at which the cipher or the stream changes its way: blocks, vectors, datagrams, encrypted
# frames, and the messages that are read together.
BORDERS = (16, 64, 256, 1024, 1400, 1 << 15, 1 << 16, 1 << 17, 1 << 18, 384 << 10, 1 << 20)
FRAME_HEAD_BYTES = 13


def join(fleet: Fleet, name: str, library: Path) -> Member:
    """Start a member, and wait until all list each other and it has merged the state of another."""
    member = fleet.start(name, library)
    member.ask("join", state_of(name))
    for each in fleet.members.values():
        each.ask("ready", str(len(fleet.members)))
    return member


def state_of(name: str) -> str:
    """Return the state of a member."""
    return f"state-{name}*{LARGE}"


def test_members_exchange_messages_answers_and_states(
    program: Path, released: Path, current: Path, tmp_path: Path, keys: str
) -> None:
    with Fleet(program, tmp_path, lighthouses="b", keys=keys) as fleet:
        fleet.seed_with("ab")
        join(fleet, "a", released)
        join(fleet, "b", current)
        expect_states(fleet, since=0)
        talk(fleet, "a", "b")
        talk(fleet, "b", "a")

        fleet.members["a"].leave()
        begin = len(fleet.history)
        join(fleet, "a", released)
        expect_states(fleet, since=begin)
        talk(fleet, "b", "a")
        talk(fleet, "a", "b")
        assert complaints(fleet.history) == []
        assert fleet.unreadable() == {}
        # The control: garbage must be counted.
        with socket.socket(type=socket.SOCK_DGRAM) as stranger:
            stranger.sendto(b"garbage", ("127.0.0.1", fleet.ports["a"]))
            # A node without a key checks the user of the sender, whose socket must still be open.
            fleet.wait("a counts the garbage", lambda: fleet.unreadable().keys() == {"a"})


def expect_states(fleet: Fleet, since: int) -> None:
    """Wait until a and b have merged the state of each other."""
    wanted = {Line("a", "merged", ("b", state_of("b"))), Line("b", "merged", ("a", state_of("a")))}
    fleet.wait("both merge a state", lambda: wanted <= set(fleet.history[since:]))


def talk(fleet: Fleet, one: str, other: str) -> None:
    """Let a member send messages and requests of all sizes to the only other one."""
    begin = len(fleet.history)
    sender = fleet.members[one]
    payloads = ["small*1", f"large*{LARGE}"]
    for payload in payloads:
        assert sender.ask("publish", payload) == "1 0"
        assert sender.ask("request", f"{other} {payload}") == payload
    assert sender.ask("ask", "small") == f"{other}=small*1"
    assert sender.ask("ask", "no") == f"{other}=not_available"
    assert received(fleet, other, begin) == payloads


def received(fleet: Fleet, name: str, since: int) -> list[str]:
    """Return the messages that a member received, in order."""
    lines = fleet.history[since:]
    return [line.words[1] for line in lines if (line.member, line.kind) == (name, "received")]


def test_a_released_member_gets_payloads_without_their_headers(
    program: Path, released: Path, current: Path, tmp_path: Path, keys: str
) -> None:
    assert current.exists()  # the fixture builds the package
    with Fleet(program, tmp_path, keys=keys) as fleet:
        fleet.seed_with("ab")
        old = join(fleet, "a", released)
        new = fleet.start_python("b", "headers.py", CURRENT_PACKAGES)
        assert new.ask("talk", "a") == "one all"
        assert received(fleet, "a", 0) == ["first*1", f"large*{LARGE}", "last*1"]
        assert old.ask("request", "b echo") == "echo*1"
        assert complaints(fleet.history) == []


def test_streams_and_cancellations_work_between_the_versions(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path, lighthouses="b") as fleet:
        fleet.seed_with("ab")
        old, new = join(fleet, "a", released), join(fleet, "b", current)
        for caller, reader, name in ((new, old, "a"), (old, new, "b")):
            assert caller.ask("stream", f"{name} whole") == "whole*1 end"
            reader.ask("hold")
            caller.ask("abandon", name)
            reader.ask("resume")
            assert caller.ask("request", f"{name} next") == "next*1"
        assert complaints(fleet.history) == []
        assert fleet.unreadable() == {}


def test_encrypted_messages_of_all_sizes_arrive_in_both_directions(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    around = [border + step for border in BORDERS for step in (-1, 0, 1)]
    lengths = sorted({1, *around, *(length - FRAME_HEAD_BYTES for length in around), 64 << 20})
    payloads = [f"x*{length}" for length in lengths]
    with Fleet(program, tmp_path, lighthouses="b", keys=KEYS[0]) as fleet:
        fleet.seed_with("ab")
        join(fleet, "a", released)
        join(fleet, "b", current)
        for one, other in ("ab", "ba"):
            begin = len(fleet.history)
            for payload in payloads[:-1]:
                assert fleet.members[one].ask("publish", payload) == "1 0", (one, payload)
            # On a busy machine, `publish` stops waiting for 64 MiB. The message must still arrive.
            if fleet.members[one].ask("publish", payloads[-1]) != "1 0":
                fleet.wait("the sender warns", lambda: "is slow" in str(complaints(fleet.history)))
                fleet.members[one].until("request", f"{other} room", "room*1")
            assert fleet.members[one].ask("request", f"{other} end") == "end*1"
            assert received(fleet, other, begin) == payloads
        assert fleet.unreadable() == {}


def test_a_lost_connection_neither_loses_nor_repeats_messages(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path, lighthouses="ab") as fleet:
        join(fleet, "a", released)
        join(fleet, "b", current)
        interrupt(fleet, "a", "b")
        interrupt(fleet, "b", "a")
        assert fleet.unreadable() == {}


def interrupt(fleet: Fleet, one: str, other: str) -> None:
    """Break the connections while a member sends more than the other one's queue can take."""
    begin = len(fleet.history)
    sender, reader = fleet.members[one], fleet.members[other]
    payloads = [f"piece-{number}*{LARGE}" for number in range(5)]

    def published() -> int:
        return sum(line.member == one and line.kind == "done" for line in fleet.history[begin:])

    reader.ask("hold")
    for payload in payloads:
        sender.tell("publish", payload)
    fleet.wait("the first message arrives", published)
    assert int(reader.ask("cut")) > 0
    assert published() < len(payloads)
    reader.ask("resume")
    fleet.wait("all messages arrive", lambda: published() == len(payloads))
    # The other program reads all messages before this request.
    assert sender.ask("request", f"{other} end") == "end*1"
    assert received(fleet, other, begin) == payloads


def test_members_divide_work(program: Path, released: Path, current: Path, tmp_path: Path) -> None:
    with Fleet(program, tmp_path, lighthouses="ab") as fleet:
        for name, library in zip("abcd", [released, current] * 2, strict=True):
            join(fleet, name, library).ask("share", ",".join(JOBS))
        fleet.wait("all four have jobs", lambda: divided(fleet))
        for name in "ab":
            fleet.members[name].leave()
            fleet.wait("the others take over", lambda: divided(fleet))
        assert fleet.unreadable() == {}


def test_each_key_keeps_a_worker_while_a_released_member_comes_and_goes(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path, lighthouses="a") as fleet:
        for name in "ab":
            join(fleet, name, current).ask("share", ",".join(JOBS))
        fleet.wait("both have jobs", lambda: divided(fleet))
        first = workers(fleet)
        since = max(shift.start for shift in shifts(fleet.history))

        old = join(fleet, "c", released)
        old.ask("share", ",".join(JOBS))
        fleet.wait("all three have jobs", lambda: divided(fleet))
        assert {pair for pair in workers(fleet) if pair[1] != "c"} <= set(first)
        assert idle_jobs(fleet.history, since) == set()

        old.ask("share", "")
        fleet.wait(
            "the others take over",
            lambda: (
                len(dict(workers(fleet))) == len(JOBS)
                and "c" not in {name for _, name in workers(fleet)}
            ),
        )
        since = max(shift.start for shift in shifts(fleet.history))
        old.leave()
        fleet.wait("the jobs return to their first workers", lambda: workers(fleet) == first)
        assert idle_jobs(fleet.history, since) == set()
        # The control: no job had a worker before the start.
        assert idle_jobs(fleet.history, 0) == set(JOBS)


def test_no_two_members_do_exclusive_work_at_once(
    program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    with Fleet(program, tmp_path, lighthouses="a") as fleet:  # only a can lead
        for name, library in {"a": released, "b": released, "c": current}.items():
            join(fleet, name, library).ask("exclusively", ",".join(JOBS))
        fleet.wait("all three have jobs", lambda: divided(fleet))
        first = fences(fleet)

        leader = fleet.members["a"]
        leader.ask("exclusively", "")
        fleet.wait("a has stopped", lambda: "a" not in dict(workers(fleet)).values())
        leader.leave()
        join(fleet, "a", current).ask("exclusively", ",".join(JOBS))
        fleet.wait("all three have jobs", lambda: divided(fleet))
        later = fences(fleet)
        assert all(later[job] >= first[job] for job in JOBS), (first, later)
        assert double_work(fleet.history) == []
        assert fleet.unreadable() == {}
        # The control: a second worker must be noticed.
        job = workers(fleet)[0][0]
        assert len(double_work([*fleet.history, Line("d", "work", ("1", f"+{job}"))])) >= 1


def fences(fleet: Fleet) -> dict[str, int]:
    """Return the number for writes about each job. A worker has none while its job moves."""
    found: dict[str, int] = {}

    def has_all() -> bool:
        for job, name in workers(fleet):
            if fence := int(fleet.members[name].ask("fence", job)):
                found.setdefault(job, fence)
        return len(found) == len(JOBS)

    fleet.wait("each job has a fence", has_all)
    return found


@dataclass
class Shift:
    """The time for which a member works on a job, in milliseconds. A lasting one never ends."""

    member: str
    job: str
    start: int
    end: float = math.inf


def shifts(history: Iterable[Line]) -> list[Shift]:
    """Return the shifts of all processes, but not those that a process left unfinished."""
    found: list[Shift] = []
    for line in history:
        lasting = {s.job: s for s in found if s.member == line.member and s.end == math.inf}
        if line.kind == "ended":
            found = [shift for shift in found if shift not in lasting.values()]
        elif line.kind == "work":
            millis, *changes = line.words
            for change in changes:
                if change.startswith("+"):
                    found.append(Shift(line.member, change[1:], int(millis)))
                else:
                    lasting[change[1:]].end = int(millis)
    return found


def workers(fleet: Fleet) -> list[tuple[str, str]]:
    """Return each job with each member that works on it."""
    return sorted((s.job, s.member) for s in shifts(fleet.history) if s.end == math.inf)


def divided(fleet: Fleet) -> bool:
    """Return whether each job has one worker, and each member a job."""
    now = workers(fleet)
    return [job for job, _ in now] == sorted(JOBS) and {name for _, name in now} == {*fleet.members}


def idle_jobs(history: Iterable[Line], since: int) -> set[str]:
    """Return the jobs that had no worker at some time, from `since` on."""
    found = shifts(history)
    moments = {since, *(s.end for s in found if since < s.end < math.inf)}

    def worked_at(moment: float) -> set[str]:
        return {s.job for s in found if s.start <= moment < s.end}

    return {job for moment in moments for job in set(JOBS) - worked_at(moment)}


def double_work(history: Iterable[Line]) -> list[str]:
    """Return where two members worked on one job at a time."""
    # Events of work have no token, so the order of the starts takes its place.
    ordered = enumerate(sorted(shifts(history), key=lambda shift: shift.start))
    periods = [Period(s.job, s.member, place, s.start, s.end) for place, s in ordered]
    return [violation.text for violation in violations(periods)]

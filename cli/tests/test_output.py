"""What `status`, `members` and `watch` print, on terminals and into pipes."""

from __future__ import annotations

import fcntl
import functools
import json
import os
import pty
import re
import select
import struct
import termios
from collections.abc import Callable

from endpoint import Json, cluster, member, serving
from program import PROGRAM, environment, run

from harness import LONG_S, Process, until

ABOUT = {"program": "shop 2.1", "host": "rack7", "pid": 4711, "version": "0.2.0", "language": "go"}


def large() -> Json:
    """Return 150 members, of which the last ones by name are in trouble."""
    statuses = ["alive"] * 144 + ["dead"] * 5 + ["suspected"]
    tags = {"role": "api", "zone": "north-1"}
    return cluster(
        *(member(f"n{at:03}", it, about=ABOUT, tags=tags) for at, it in enumerate(statuses))
    )


def on_terminal(words: list[str], env: dict[str, str], is_done: Callable[[str], object]) -> str:
    """Run the command on a terminal of 80 by 24 until its output satisfies a function."""
    main, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
    output = bytearray()

    def read() -> object:
        if select.select([main], [], [], 0.1)[0]:
            output.extend(os.read(main, 2**16))
        return is_done(output.decode(errors="replace"))

    env = {**env, "NO_COLOR": "1", "COLUMNS": "", "LINES": ""}
    with os.fdopen(main), os.fdopen(terminal), Process([PROGRAM, *words], stdout=terminal, env=env):
        until("the output", read)
    return output.decode(errors="replace")


def test_status_applies_the_rules_of_the_endpoint_to_older_nodes() -> None:
    a, b = member("a"), member("b")
    voters = {"state": "valid", "basis": "listed", "seen": ["a", "b"], "needed": 2}
    lost = [member(name, "dead", datacenter=1) for name in "xy"]
    slow = {"state": "warning", "title": "Slow", "detail": "Cause.", "fix": None}
    blocking = {
        **slow,
        "state": "problem",
        "title": "Blocked",
        "fix": "Fix.",
        "blocks_election": True,
    }
    arbiter = {"basis": "listed", "missing": ["(arbiter)"], "needed": 1}
    clusters = {
        "ok: a is alone": cluster(a),
        "ok: All 2 members are healthy": cluster(
            a, b, member("c", "left"), leader=a, quorum=voters
        ),
        "ok: b is alone": cluster(b, quorum={**voters, "basis": "learned"}),
        "problem: Nobody leads": cluster(a, b, quorum=voters),
        "problem: c is dead; 1 voter missing": cluster(
            a, b, member("c", "dead"), leader=a, quorum={**voters, "missing": ["c"]}
        ),
        "problem: The quorum is lost": cluster(
            a, quorum={**voters, "state": "invalid", "seen": ["a"], "missing": ["b", "c"]}
        ),
        "warning: Waiting for a quorum": cluster(a, quorum={**voters, "state": "forming"}),
        "warning: The quorum is being restored": cluster(a, quorum={**voters, "state": "invalid"}),
        "problem: No member leads by the arbiter": cluster(
            a, quorum={**arbiter, "state": "invalid"}
        ),
        "problem: Blocked; Slow": cluster(a, b, quorum=voters, problems=[slow, blocking]),
        "problem: Nobody leads; Slow": cluster(a, b, quorum=voters, problems=[slow]),
        "problem: Datacenter 1 is lost; w is dead": cluster(
            a, *lost, member("z", "left", datacenter=1), member("w", "dead", datacenter=2)
        ),
        "problem: 2 of 4 members are dead; z does not answer": cluster(
            a, *lost, member("z", "suspected", datacenter=1)
        ),
        "warning: b, c and 2 others do not answer": cluster(
            a, *(member(name, "suspected") for name in "bcde")
        ),
        "warning: b does not read from a group; 1 one-way link": cluster(
            a, b, stuck_groups={"b": ["chat"]}, links={"b": "inbound"}
        ),
    }
    for expected, answers in clusters.items():
        with serving(answers) as env:
            code, out, _ = run("status", "--json", env=env)
        health = json.loads(out)
        titles = "; ".join(headline["title"] for headline in health["headlines"])
        assert (code == 0, f"{health['state']}: {titles}") == (expected.startswith("ok"), expected)


def test_status_shows_the_judgement_of_a_newer_node() -> None:
    headline = {"check": "new", "state": "grave", "title": "Unheard of", "detail": "Cause."}
    health = {"state": "grave", "leader": "a", "headlines": [headline]}
    with serving(cluster(member("a"), health=health)) as env:
        assert run("status", env=env)[:2] == (1, "problem: Unheard of (Cause); a leads\n")


def test_a_terminal_shows_trouble_first_and_nothing_scrolls_away() -> None:
    with serving(large()) as env:
        lines = on_terminal(["members"], env, lambda it: re.search("--all.*\n", it)).splitlines()
    assert (len(lines), max(map(len, lines))) == (23, 80)
    assert lines[0].startswith("problem: 5 of 150 members are dead (n144, ")
    assert "HEARD" not in lines[1]
    assert [line.split()[0] for line in lines[2:9]] == [
        *("n149", "n144", "n145", "n146", "n147", "n148", "n000")
    ]
    assert re.match(r"n144 +dead 12 s +process ended .*shop 2.1 +4711@rack7", lines[3])
    assert "130 more members" in lines[-1]


def test_a_pipe_gets_all_members_in_the_stable_table() -> None:
    with serving(large()) as env:
        heading, *rows = run("members", env=env)[1].splitlines()
        everything = run("members", "--all", env=env)[1].splitlines()
    assert heading.split() == ["NAME", "STATUS", "ADDRESS", "PING", "HEARD", "TAGS"]
    assert [row.split()[0] for row in rows] == [f"n{at:03}" for at in range(150)]
    assert (len(everything), "0.2.0 go  role=api,zone=north-1" in everything[-1]) == (152, True)


def test_watch_fits_the_terminal_and_updates_its_durations() -> None:
    with serving(large()) as env:
        text = on_terminal(["watch"], env, lambda it: re.search(r"dead 1[3-9] s", it))
    first = re.sub(r"\x1b\[2?[JK]", "", text.split("\x1b[H")[1]).splitlines()
    assert (len(first), "dead 12 s" in first[4]) == (23, True)


def test_texts_of_members_cannot_control_the_terminal() -> None:
    text = "\x1b[2J\x7f\x9b\u061c\u200f\u2028\u202e\u2067"
    about = {"program": text, "host": text, "language": text, "version": text}
    answers = cluster(member("a", "dead", tags={text: text}, about=about))
    with serving({**answers, "/tags": {text: text}}) as env:
        for line in ("members", "members --all", "members --json", "why", "why --json", "tags"):
            out = run(*line.split(), env=env)[1]
            assert (out.replace("\n", "").isprintable(), "[2J" in out) == (True, True), line
        assert json.loads(run("tags", "--json", env=env)[1]) == {text: text}


def test_an_endless_answer_is_refused() -> None:
    with serving({}) as env:
        code, _, errors = run("members", env=env)
    assert (code, "more than 64 MiB" in errors) == (3, True), errors


def is_full(pipe: int) -> bool:
    return not select.select([], [pipe], [], 0)[1]


# Safety test: never retried.
def test_a_full_pipe_that_does_not_block_loses_nothing() -> None:
    for words in (["completions", "bash"], ["help", "agent"]):
        reader, writer = os.pipe()
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
        os.set_blocking(writer, False)
        with Process([PROGRAM, *words], stdout=writer, env=environment()) as process:
            until("a full pipe", functools.partial(is_full, writer))
            os.close(writer)
            with os.fdopen(reader) as pipe:
                assert (pipe.read(), process.wait(LONG_S)) == (run(*words)[1], 0)

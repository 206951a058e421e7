"""What `status`, `members` and `watch` print, on terminals and into pipes."""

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

from endpoint import Json, cluster, health, member, serving
from program import PROGRAM, environment, run

from harness import LONG_S, Process, until

ABOUT = {"program": "shop 2.1", "host": "rack7", "pid": 4711, "version": "0.6.0", "language": "go"}


def large() -> Json:
    """Return 150 members, of which the last ones by name are in trouble."""
    statuses = ["alive"] * 144 + ["dead"] * 5 + ["suspected"]
    tags = {"role": "api", "zone": "north-1"}
    dead = "n144, n145, n146, n147 and n148 do not respond, and their work has moved."
    return cluster(
        *(member(f"n{at:03}", it, about=ABOUT, tags=tags) for at, it in enumerate(statuses)),
        health=health("problem", "5 of 150 members are dead", dead),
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


def test_status_shows_the_judgement_of_a_newer_node() -> None:
    judgement = health("grave", "Unheard of", "Cause.", leader="a")
    with serving(cluster(member("a"), health=judgement)) as env:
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
    assert (len(everything), "0.6.0 go  role=api,zone=north-1" in everything[-1]) == (152, True)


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

"""One machine without voters: the last release decides by other means than today's store."""

import shlex
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from members import KEYS, SECONDS, Fleet, Member, run_alone
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, LAST, Packages

ADVICE = "stop the processes of 0.6.0 first"
# Longer than a node of the release needs for a free lock, job or claim.
PATIENCE_SECONDS = 5.0
# The commands of `tasks.py` that need a decision.
USES = [("lead", ""), ("lead", "mailer"), ("claim", "order"), ("lock", "migrate"), ("set", "price")]

each_use = pytest.mark.parametrize(("command", "argument"), USES)


@pytest.fixture(params=["sockets", "files", "key"])
def fleet(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Fleet]:
    """Yield a cluster with the kernel names of Linux, those of other systems, or a key."""
    own = {"files": {"test_lock_dir": str(tmp_path)}, "key": {"keys": KEYS[0]}}
    with Fleet(Path(), tmp_path, multicast_enabled="true", **own.get(request.param, {})) as made:
        yield made


def start(fleet: Fleet, name: str, packages: Packages, **settings: str) -> Member:
    """Start `tasks.py`."""
    return fleet.start_python(name, "tasks.py", packages, **settings)


def successes(fleet: Fleet) -> list[str]:
    """Return the members whose commands succeed within the next seconds."""
    return [line.member for line in fleet.watch(PATIENCE_SECONDS) if line.kind == "done"]


@each_use
def test_a_node_fails_until_the_released_one_has_exited(
    fleet: Fleet, released_packages: Packages, command: str, argument: str
) -> None:
    old = start(fleet, "a", released_packages)
    old.ask(command, argument)
    old.process.send_signal(signal.SIGSTOP)
    new = start(fleet, "b", CURRENT_PACKAGES)
    assert [use for use in USES if ADVICE not in new.fails(*use)] == []
    old.kill()
    assert new.ask("claim", "other") == "True"


def test_a_released_node_that_decides_nothing_is_no_obstacle(
    fleet: Fleet, released_packages: Packages
) -> None:
    start(fleet, "a", released_packages)
    new = start(fleet, "b", CURRENT_PACKAGES)
    new.until("members", "", "2")
    for use in USES:
        new.ask(*use)


def test_released_nodes_that_start_later_wait(fleet: Fleet, released_packages: Packages) -> None:
    # Without multicast, only the names of the kernel can keep the released nodes from deciding.
    first, second = (start(fleet, it, CURRENT_PACKAGES, multicast_enabled="false") for it in "ab")
    for member in (first, second):
        assert member.ask("claim", member.name) == "True"
    first.kill()
    assert second.ask("claim", "later") == "True"
    for name, use in zip("cde", USES, strict=False):
        start(fleet, name, released_packages).tell(*use)
    assert successes(fleet) == []
    assert second.ask("claim", "meanwhile") == "True"

    begin = len(fleet.history)
    second.kill()
    assert fleet.members["c"].result(since=begin).kind == "done"


def test_a_job_ends_before_a_released_node_can_start_it(
    fleet: Fleet, released_packages: Packages
) -> None:
    """The node that keeps the released ones waiting exits just after one of them has started."""
    first = start(fleet, "a", CURRENT_PACKAGES)
    assert first.ask("claim", "order") == "True"
    fleet.variables["LOAD"] = "jobs"
    fleet.start_python("b", "load.py", CURRENT_PACKAGES)
    fleet.wait("b has the job", lambda: fleet.last("b", ("steady",)))
    fleet.start_python("c", "load.py", released_packages).ask("leader")
    fleet.watch(seconds=0.3)  # it has asked for the job, and takes its slot in the background
    first.kill()
    began = fleet.wait("c has the job", lambda: fleet.last("c", ("steady",))).words[1]
    fleet.watch(PATIENCE_SECONDS)
    last = fleet.last("b", ("steady",))
    assert last is not None
    assert int(last.words[2]) < int(began)


def test_an_upgrade_keeps_what_was_stored_also_after_a_rollback(
    released_packages: Packages, tmp_path: Path
) -> None:
    old, new, now = released_packages, CURRENT_PACKAGES, int(time.time())
    tokens: list[list[int]] = []
    with Fleet(Path(), tmp_path, state_dir=str(tmp_path / "a")) as fleet:
        for turn, packages in enumerate((old, new, old, new)):
            node = start(fleet, "a", packages)
            # The release knows only its own decisions.
            for earlier in range(0, turn, 1 if packages == new else 2):
                assert node.ask("claim", f"order-{earlier}") == "False"
                assert node.ask("task", f"report {now - 10 + earlier}") == "0"
            assert node.ask("claim", f"order-{turn}") == "True"
            assert node.ask("task", f"report {now - 10 + turn}") == "1"
            uses = (("lead", ""), ("lead", "mailer"), ("await", "migrate"), ("set", "price"))
            tokens.append([int(node.ask(*use)) for use in uses])
            node.leave()
    for before, after in (tokens[:2], tokens[2:]):
        assert all(one < other for one, other in zip(before, after, strict=True)), tokens


def test_each_node_imports_its_copies_at_its_start_but_undoes_no_release(
    released_packages: Packages, tmp_path: Path
) -> None:
    def node(name: str, packages: Packages) -> Member:
        return start(fleet, name, packages, state_dir=str(tmp_path / name))

    def claims(*words: str) -> int:
        command = [CURRENT_COMMAND, "claims", *words, "--cluster-name", cluster]
        return fleet.spawn("operator", command, {}, {}).process.wait(SECONDS)

    cluster = f"copies-{uuid4()}"
    with Fleet(Path(), tmp_path, cluster_name=cluster, keys=KEYS[0]) as fleet:
        fleet.seed_with("ab")
        first, second = (node(name, released_packages) for name in "ab")
        first.until("members", "", "2")
        assert first.ask("claim", "both") == "True"
        first.leave()
        assert second.ask("claim", "only-b") == "True"
        second.leave()

        first = node("a", CURRENT_PACKAGES)
        assert first.ask("claim", "both") == "False"
        assert claims("both", "--release") == 0
        node("b", CURRENT_PACKAGES)
        fleet.wait("b has imported its claim", lambda: claims("only-b") == 0)
        assert first.ask("claim", "both") == "True"


def once(version: str, words: str) -> str:
    """Return a line of shell that runs `seafoam once`."""
    program = {"old": LAST.command(), "new": CURRENT_COMMAND}[version]
    name = (
        "env SEAFOAM_CLUSTER_NAME=seafoam " if version == "new" else ""
    )  # the step of the upgrade
    return f"{name}{shlex.quote(str(program))} once {words}"


@pytest.mark.parametrize(
    "options", ["", "--cluster-name shop", "--state-dir own", "--cluster-name shop --state-dir own"]
)
@pytest.mark.usefixtures("released")
def test_once_knows_the_claims_of_the_release(tmp_path: Path, options: str) -> None:
    calls = [("old", "first"), ("new", "first"), ("new", "second")]
    calls += [("old", "first"), ("old", "third")]
    calls += [("new", name) for name in ("first", "second", "third")]
    lines = [once(version, f"{name} {options} -- echo {name} {version}") for version, name in calls]
    runs = run_alone([f"cd {tmp_path}", *lines], {"XDG_STATE_HOME": str(tmp_path)})
    assert runs == ["first old", "second new", "third old"]


@pytest.mark.usefixtures("released")
def test_runs_of_a_task_of_once_do_not_overlap(tmp_path: Path) -> None:
    lines = [f"cd {tmp_path}"]
    for first, second in (("old", "new"), ("new", "old")):
        slow = f"sh -c 'touch {first}; sleep 2; echo {first}'"
        lines += [once(first, f"--task report --at=now -- {slow} &")]
        lines += [f"until test -e {first}; do sleep 0.05; done"]
        lines += [once("new", f"beside-{first} -- echo unrelated")]
        lines += [once(second, f"--task report --at=now -- echo {second}"), "wait"]
    runs = run_alone(lines, {"XDG_STATE_HOME": str(tmp_path)})
    assert runs == ["unrelated", "old", "new", "unrelated", "new", "old"]


@pytest.mark.usefixtures("released")
def test_the_lead_is_not_shared_with_an_unnamed_node_of_the_release(tmp_path: Path) -> None:
    old, new = (shlex.quote(str(program)) for program in (LAST.command(), CURRENT_COMMAND))
    lines = [
        f"cd {tmp_path}",
        f"{old} lead -- sh -c 'touch leads; until test -e end; do sleep 0.05; done' &",
        "until test -e leads; do sleep 0.05; done",
        f"{new} lead --cluster-name seafoam --timeout 5 -- echo beside 2>&1 |",
        f"grep -o '{ADVICE}' | uniq",
        once("new", "unrelated --cluster-name blog -- echo once"),
        "touch end; wait",
        f"{new} lead --cluster-name seafoam -- echo afterwards",
    ]
    assert run_alone(lines, {"XDG_STATE_HOME": str(tmp_path)}) == [ADVICE, "once", "afterwards"]

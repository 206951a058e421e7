"""What each release has stored opens whole with today's build, and its tokens keep rising.

Stored claims, tasks and locks expire, so nodes and servers get a clock from the sample's time.
"""

import json
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from harness import free_port
from members import Fleet, Member, compile_member, complaints, run_alone
from releases import CURRENT_COMMAND, CURRENT_PACKAGES, TREE
from samples import SHOP, STORED, Clock, copy, facts, identity, restored
from stores import POSTGRES, call

HOUR = 3600
DAY = 24 * HOUR
# Without a stored job, the highest token of a job was that of a permit: the term times this.
PERMITS_PER_TERM = 128
# Samples that cannot be opened side by side: those of voters name fixed addresses, and a cluster
# can use only one store on this machine.
EXCLUSIVE = {"state": "state", "voter": "voter"}
EXCLUSIVE |= dict.fromkeys(("machine", "machine*", "machine-*", "state/a/claims"), "machine")

ClockAt = Callable[[int], Clock]


def each_sample(*patterns: str) -> pytest.MarkDecorator:
    """Run a test for the samples of all releases whose names match a pattern."""
    cases = []
    for pattern in patterns:
        samples = sorted(it for it in STORED.glob(f"*/{pattern}") if it.suffix != ".json")
        assert samples, pattern
        marks = [pytest.mark.xdist_group(EXCLUSIVE[pattern])] if pattern in EXCLUSIVE else []
        cases += [pytest.param(it, id=str(it.relative_to(STORED)), marks=marks) for it in samples]
    return pytest.mark.parametrize("sample", cases)


each_store = each_sample("*.sql", "*.leases", "voter", "machine*")


@pytest.fixture(scope="module")
def clock_at() -> Iterator[ClockAt]:
    # PostgreSQL runs as another user, which cannot read the directories of pytest.
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o755)
        library, source = Path(directory, "clock.so"), Path(__file__).with_name("clock.c")
        flags = ["-std=c23", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC"]
        subprocess.run(["cc", *flags, source, "-o", library], check=True)
        yield lambda seconds: Clock.showing(seconds, library)


@contextmanager
def opened(sample: Path, clock: Clock, **settings: str) -> Iterator[Member]:
    """Yield a node that uses a copy of a sample."""
    if sample.suffix == ".sql" and POSTGRES is None:
        pytest.skip("PostgreSQL is not installed; run `make setup`")
    with restored(sample, clock) as own, Fleet(Path(), Path()) as fleet:
        fleet.variables = clock.variables()
        yield fleet.start_python("a", "tasks.py", CURRENT_PACKAGES, **own, **settings)


@each_store
def test_claims_tasks_and_locks_are_kept(sample: Path, clock_at: ClockAt) -> None:
    stored = facts(sample)
    scheduled, count = stored["scheduled"], stored["claims_won"]
    with opened(sample, clock_at(scheduled + DAY)) as node:
        won = [node.ask("claim", f"'stored {number}'") for number in range(count + 1)]
        assert won == ["False"] * count + ["True"]
        assert node.ask("lock", "migrate") in ("held by 127.0.0.1:9999", "held by a")
        assert node.ask("task", f"report {scheduled}") == "0"
        assert node.ask("task", f"report {scheduled + DAY}") == "1"


@each_sample("postgres-map.sql", "kubernetes.leases", "voter", "machine", "machine-*")
def test_control_everything_has_expired_by_a_later_clock(sample: Path, clock_at: ClockAt) -> None:
    with opened(sample, clock_at(facts(sample)["scheduled"] + 400 * DAY)) as node:
        assert node.ask("claim", "'stored 0'") == "True"
        assert node.ask("lock", "migrate").isdigit()


@each_store
def test_tokens_keep_rising(sample: Path, clock_at: ClockAt) -> None:
    """Tokens also follow the clock. It is behind here, so only the stored numbers raise them."""
    stored, admin = facts(sample), f"127.0.0.1:{free_port()}"
    with opened(sample, clock_at(stored["scheduled"] - HOUR), admin_address=admin) as node:
        assert int(node.ask("lead")) > stored["term"]
        job_token = stored.get("job_token", stored["term"] * PERMITS_PER_TERM)
        assert int(node.ask("lead", "mailer")) > job_token

        # Version 0.2.0 has stored no names of locks.
        locks = json.loads(operate(sample, "locks", "--json", "--admin", admin))
        (lock,) = (it for it in locks if it["name"] in ("migrate", ""))
        # Where the token was not noted, it is known to be the time in microseconds.
        assert lock["token"] >= stored.get("lock_token", stored["scheduled"] * 1_000_000)
        operate(sample, "locks", "--release", "migrate", "--admin", admin)
        assert int(node.ask("await", "migrate")) > lock["token"]
        if "map_version" in stored:
            assert int(node.ask("set", "price")) > stored["map_version"]


def operate(sample: Path, *words: str) -> str:
    """Run the command `seafoam` with the key of a sample, and return its output."""
    variables = [f"SEAFOAM_{key.upper()}={it}" for key, it in identity(sample).items() if it]
    return call("env", *variables, CURRENT_COMMAND, *words)


@pytest.fixture(scope="module")
def current_program(current: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return compile_member(TREE, current, tmp_path_factory.mktemp("member"))


@each_sample("state")
def test_voters_keep_their_list_terms_and_claims(
    sample: Path, clock_at: ClockAt, current_program: Path, current: Path, tmp_path: Path
) -> None:
    hosts = {name: f"127.0.5.{number}" for number, name in enumerate("abcde", start=1)}
    addresses = [f"{name}={host}:21001" for name, host in hosts.items()]
    own = {
        "cluster_name": "seafoam",
        "lighthouses": ",".join(addresses[:3]),
        "listen_port": "21001",
    }
    shutil.copytree(sample, tmp_path, dirs_exist_ok=True)
    text = (sample / "a" / "term").read_text()
    (term,) = map(int, re.findall(r"(?m)^term (\d+)$", text))
    (written_millis,) = map(int, re.findall(r"(?m)^owner (\d+) ", text))
    with Fleet(current_program, tmp_path) as fleet:
        # The clock is behind, so only the stored term raises the next one.
        fleet.variables = clock_at(written_millis // 1000 - HOUR).variables()
        for name, host in hosts.items():
            member = fleet.start(name, current, listen_ip=host, **own)
            assert member.ask("get", "lighthouses") == ",".join(addresses[:4])
        fleet.settle()
        assert fleet.leader().token > term
        # The first two releases had no claims.
        has_claims = sample.parent.name not in ("8c08920", "4a7dfba")
        expected = ("0" if has_claims else "1") * 20 + "1"
        assert fleet.members["e"].ask("claim", "stored  21") == expected
        assert [line for line in complaints(fleet.history) if str(tmp_path) in line] == []


@each_sample("state/a/claims")
def test_one_machine_imports_the_claims_file_of_each_release(
    sample: Path, clock_at: ClockAt, tmp_path: Path
) -> None:
    """Nodes with and without voters have written the same format."""
    lines = sample.read_text().splitlines()[3:]
    expires = min(int(words[3]) for words in map(str.split, lines) if words[3] != "0") // 1000
    for seconds, is_free in ((expires - HOUR, "False"), (expires + HOUR, "True")):
        file = tmp_path / str(seconds) / "claims"
        file.parent.mkdir()
        shutil.copy(sample, file)
        with Fleet(Path(), Path(), cluster_name="seafoam", state_dir=str(file.parent)) as fleet:
            fleet.variables = clock_at(seconds).variables()
            node = fleet.start_python("a", "tasks.py", CURRENT_PACKAGES, keys=SHOP["keys"])
            assert {node.ask("claim", f"'stored {number}'") for number in range(20)} == {is_free}
            node.leave()
        assert file.read_bytes() == sample.read_bytes()


def run_after_once(sample: Path, clock_at: ClockAt, home: Path, lines: list[str]) -> list[str]:
    """Run lines of shell two minutes after a sample of `seafoam once`, and return their output."""
    variables = {"XDG_STATE_HOME": str(copy(sample, home)), "SEAFOAM_CLUSTER_NAME": "seafoam"}
    return run_alone(lines, variables | clock_at(facts(sample)["scheduled"] + 120).variables())


@each_sample("once.tgz")
def test_once_remembers_its_outcomes(sample: Path, clock_at: ClockAt, tmp_path: Path) -> None:
    scheduled = facts(sample)["scheduled"]
    task = f"--task --grace=1h --at={scheduled}"
    expected = {
        "backup": "exit 0",
        "broken": "exit 123",
        "crashed": "exit 123",
        "cleanup": "ran exit 0",
        f"{task} report": "exit 0",
        f"{task} broken-report": "exit 123",
        f"--task --grace=1h --at={scheduled + 60} report": "ran exit 0",
    }
    once = f"{shlex.quote(str(CURRENT_COMMAND))} once"
    lines = ["set +e", *(f"{once} {it} -- printf 'ran '; echo exit $?" for it in expected)]
    lines += [f"{once} broken --release >&2", f"{once} broken -- echo again"]
    assert run_after_once(sample, clock_at, tmp_path, lines) == [*expected.values(), "again"]


@each_sample("once")
def test_once_imports_its_runs(sample: Path, clock_at: ClockAt, tmp_path: Path) -> None:
    scheduled = facts(sample)["scheduled"]
    runs = {
        "stored-claim": "backup",
        "new-claim": "cleanup",
        "stored-task": f"--task report --grace=1h --at={scheduled}",
        "new-task": f"--task report --grace=1h --at={scheduled + 60}",
    }
    command = shlex.quote(str(CURRENT_COMMAND))
    lines = [f"{command} once {words} -- echo {name}" for name, words in runs.items()]
    # The file stays, and must not undo the release.
    lines += [f"{command} claims backup --release"]
    lines += [f"touch {tmp_path}/seafoam/*/local/claims", f"{command} once backup -- echo again"]
    printed = run_after_once(sample, clock_at, tmp_path, lines)
    assert printed == ["new-claim", "new-task", "released", "again"]

"""Maintenance with real agents: changes of voters, reloads, and the rotation of keys."""

import json
import shutil
import signal
import time
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from endpoint import get
from fleet import Agents
from program import errors_of, new_key, running
from seafoam import blocking

from harness import Process, free_port, until


@dataclass
class Voters:
    """Agents with fixed ports, a state directory and a configuration file each."""

    agents: Agents
    ports: dict[str, int] = field(default_factory=lambda: {name: free_port() for name in "abcde"})

    def entry(self, name: str) -> str:
        return f"{name}=127.0.0.1:{self.ports[name]}"

    def configure(self, name: str, voters: str, **more: object) -> Path:
        settings = {
            "name": name,
            "listen_port": self.ports[name],
            "lighthouses": [self.entry(each) for each in voters],
            "state_dir": str(self.agents.folder / f"{name}.state"),
            "leader_lease_millis": 1000,
            **more,
        }
        file = self.agents.folder / f"{name}.toml"
        file.write_text("".join(f"{key} = {json.dumps(it)}\n" for key, it in settings.items()))
        return file

    def start(self, name: str, voters: str, **more: object) -> Process:
        words = ("agent", f"--config={self.configure(name, voters, **more)}")
        agent = running(*words, log=self.agents.folder / name, env=self.agents.environment(name))
        process = self.agents.stack.enter_context(agent)
        until(f"{name} responds", lambda: self.agents.ask("members", node=name)[0] == 0)
        return process

    def listed(self, node: str) -> str:
        rows = json.loads(self.agents.ask("voters", "--json", node=node)[1])
        return "".join(row["name"] for row in rows)

    def get(self, node: str, path: str) -> tuple[int, str]:
        """Send a request to the endpoint of an agent, and return status and body."""
        return get(self.agents.environment(node)["SEAFOAM_ADMIN_ADDRESS"], path)

    def status(self, node: str) -> str:
        return self.agents.ask("status", node=node)[1]

    def wait_until_ok(self, node: str, members: int) -> None:
        line = f"ok: All {members} members are healthy"
        until(line, lambda: self.status(node).startswith(line))


@pytest.fixture
def voters(made: Agents) -> Voters:
    return Voters(made)


# Safety test: never retried.
def test_a_voter_is_replaced_through_a_member_that_does_not_lead(voters: Voters) -> None:
    for name in "abcd":
        voters.start(name, "abc", leader_eligible=name == "b", leader_lease_millis=3000)
    voters.wait_until_ok("a", 4)

    def ask(*words: str) -> tuple[int, str, str]:
        return voters.agents.ask("voters", *words, node="a")

    for words, code, reason in (
        (("remove", "x"), 1, '"x" is not a voter; the list has a, b and c'),
        (("add", "d"), 2, "expected name=host:port or ip:port"),
        (("add", voters.entry("e")), 2, "start it first"),
        (("replace", "c", voters.entry("e")), 1, "start it first"),
    ):
        result = ask(*words)
        assert (result[0], reason in result[2], voters.listed("a")) == (code, True, "abc"), result

    code, out, errors = ask("replace", "c", voters.entry("d"))
    added = f"add {voters.entry('d')}: the voters are a, b, c, d\n"
    assert (code, out) == (0, f"{added}remove c: the voters are a, b, d\n"), errors
    assert "remove c: the leader has proposed a, b, d" in errors
    until("one list", lambda: {voters.listed(name) for name in "abcd"} == {"abd"})


# Safety test: never retried.
def test_status_is_not_ok_until_a_restarted_voter_votes(voters: Voters) -> None:
    lease = {"leader_lease_millis": 3000}
    processes = {it: voters.start(it, "abc", leader_eligible=it == "d", **lease) for it in "abcd"}
    voters.wait_until_ok("d", 4)
    processes["a"].terminate()
    processes["a"].wait()
    began = time.monotonic()
    voters.start("a", "abc", leader_eligible=False, **lease)
    assert voters.get("a", "/readyz?voting=true")[0] == 503
    voters.agents.await_output("a cannot vote yet", "status", node="d")
    until("ok", lambda: any(voters.status(it).startswith("ok: All 4") for it in "ad"))
    assert time.monotonic() - began > 3
    assert voters.get("a", "/readyz?voting=true")[0] == 200
    until("the list", lambda: voters.agents.ask("voters", node="d")[1].count("votes") == 3)


def test_status_is_not_ok_while_a_leader_outlasts_the_restart_of_most_voters(
    voters: Voters,
) -> None:
    lease = {"leader_lease_millis": 6000}
    processes = {it: voters.start(it, "abc", leader_eligible=it == "d", **lease) for it in "abcd"}
    voters.wait_until_ok("d", 4)
    began = time.monotonic()
    for name in "ab":
        processes[name].terminate()
        processes[name].wait()
        voters.start(name, "abc", leader_eligible=False, **lease)
    voters.wait_until_ok("b", 4)
    assert time.monotonic() - began > 6


def test_the_first_voter_names_those_that_it_waits_for(voters: Voters) -> None:
    voters.start("a", "abc")
    voters.agents.await_output("no stored term", "voters", node="a")
    detail = "1 of 3 voters can be reached, 2 needed. Missing: b and c"
    assert voters.status("a") == f"warning: Waiting for a quorum ({detail})\n"


def test_lost_disks_are_named_as_the_reason_why_nobody_leads(voters: Voters) -> None:
    processes = {name: voters.start(name, "abc") for name in "abc"}
    voters.wait_until_ok("c", 3)
    # If no voter has a term, the restart counts as a first start.
    term = voters.agents.folder / "c.state" / "term"
    until("c has stored a term", lambda: term.exists() and "\nterm 0\n" not in term.read_text())
    for name in "ab":
        processes[name].kill()
        processes[name].wait()
        shutil.rmtree(voters.agents.folder / f"{name}.state")
    for name in "ab":
        voters.start(name, "abc")
    cause = "problem: Nobody can be elected (1 of 3 voters can vote, 2 needed: a has no stored term"
    until("the cause", lambda: voters.status("c").startswith(cause))
    assert "delete `term`" in voters.status("c")
    assert "within seconds" not in voters.status("c")
    status, body = voters.get("c", "/readyz?quorum=true")
    assert (status, "no stored term" in body) == (503, True)
    assert 'seafoam_voter_unable{voter="a",state="lost_term"} 1' in voters.get("c", "/metrics")[1]


def rollout_status(voters: Voters, node: str) -> int:
    return voters.get(node, "/readyz?rollout=true")[0]


def test_a_rollout_continues_while_too_few_voters_run_for_a_quorum(voters: Voters) -> None:
    for name in "cb":
        voters.start(name, "abc")
        until(f"{name} is ready", lambda name=name: rollout_status(voters, name) == 200)
    assert voters.get("b", "/readyz?voting=true")[0] == 503


def test_a_rollout_continues_past_members_whose_list_does_not_name_them(voters: Voters) -> None:
    seeds = {"initial_hosts": [voters.entry("c").partition("=")[2]]}
    for name in "ab":
        voters.start(name, "de", **seeds)
    voters.start("c", "abc")
    until(
        "c sees the other list",
        lambda: "seafoam_voter_list_differs{" in voters.get("c", "/metrics")[1],
    )
    until("c is ready", lambda: rollout_status(voters, "c") == 200)
    assert voters.get("c", "/readyz?voting=true")[0] == 503


# Safety test: never retried.
def test_a_rollout_waits_for_a_voter_that_misses_the_quorum(voters: Voters) -> None:
    def key_file(name: str) -> str:
        file = voters.agents.folder / name
        file.touch(0o600)
        file.write_text(new_key())
        return str(file)

    keys = {"keys_file": key_file("keys")}
    processes = {name: voters.start(name, "abc", **keys) for name in "abc"}
    voters.wait_until_ok("c", 3)
    # Without its term, c could not vote after a restart apart from the others.
    until("c has stored its term", lambda: any(voters.agents.folder.glob("c*/**/term")))
    processes["c"].close()
    with voters.start("c", "abc", keys_file=key_file("other")):
        until("c could vote", lambda: voters.get("c", "/readyz?voting=true")[0] == 200)
        assert rollout_status(voters, "c") == 503
    voters.start("c", "abc", **keys)
    until("c is ready", lambda: rollout_status(voters, "c") == 200)
    for name in "ab":
        voters.agents.stack.callback(processes[name].kill)
        processes[name].send_signal(signal.SIGSTOP)
    until("c has lost the quorum", lambda: voters.get("c", "/readyz?quorum=true")[0] == 503)
    assert rollout_status(voters, "c") == 200


def test_once_asks_the_voters_if_no_node_has_the_endpoint_of_the_variable(voters: Voters) -> None:
    voters.start("a", "a")
    config = voters.configure("b", "a")
    once = ("once", "job", f"--config={config}", "--", "echo", "ran")
    results = [voters.agents.ask(*once, node="absent") for _ in range(2)]
    assert results == [(0, "ran\n", ""), (0, "", "")]
    # Without voters, only the absent node could know the claim.
    assert voters.agents.ask("once", "job", "--", "echo", "ran", node="absent")[:2] == (125, "")


def test_both_voter_lists_are_named(voters: Voters) -> None:
    for name, listed in {"a": "abc", "b": "abc", "c": "abc", "d": "abd"}.items():
        voters.start(name, listed)
    title = "Voter lists differ: a,b,c here, but a,b,d on d"
    until("on a", lambda: voters.status("a").startswith(f"problem: {title} ("))
    voters.agents.await_output("a,b,d here, but a,b,c on a, b, c", "status", node="d")
    sample = 'seafoam_voter_list_differs{own="a,b,c",other="a,b,d"} 1'
    assert sample in voters.get("a", "/metrics")[1]
    code, out, _ = voters.agents.ask("doctor", "--json", node="a")
    assert (code, title in out) == (1, True), out


def test_a_reload_retries_a_value_that_was_rejected(voters: Voters) -> None:
    first = voters.start("a", "a")
    voters.configure("a", "ab")
    first.send_signal(signal.SIGHUP)
    voters.agents.await_log("a", "lighthouses is unchanged")
    voters.start("b", "a", leader_eligible=False)
    voters.wait_until_ok("a", 2)

    def reloads() -> bool:
        first.send_signal(signal.SIGHUP)
        return voters.listed("a") == "ab"

    until("the new list", reloads)


def start_with_different_keys(made: Agents) -> tuple[str, str]:
    """Start south after north has rotated. Return the ids of the old and the new key."""
    file = made.folder / "keys"
    file.touch(0o600)
    file.write_text(f"{new_key()}\n{new_key()}\n")
    made.start("north", f"--keys-file={file}")
    old, new = (key["id"] for key in json.loads(made.ask("keys", "--json")[1]))
    assert made.ask("keys", "rotate", new)[0] == 0
    made.start("south", f"--keys-file={file}")
    made.await_output("All 2", "status")
    return old, new


def test_a_key_is_not_retired_while_a_member_encrypts_with_it(made: Agents) -> None:
    old, new = start_with_different_keys(made)
    assert f"key {old} was not retired: south still encrypts" in errors_of(
        made.ask("keys", "retire", old.upper()), code=1
    )
    assert made.ask("keys", "rotate", new)[0] == 0
    assert made.ask("keys", "retire", old) == (0, "", "")


def test_a_member_that_is_cut_off_by_force_is_explained(made: Agents) -> None:
    old, _ = start_with_different_keys(made)
    assert made.ask("keys", "retire", old, "--force") == (0, "", "")
    cause = f"cause          south encrypts with key {old}, which this node lacks"
    made.await_output(cause, "why", "south")


@pytest.mark.slow
def test_the_doctor_ignores_a_counter_that_no_longer_rises(made: Agents) -> None:
    made.start("north")
    stranger = made.start("stranger", "--cluster-name=other")
    made.await_log("north", "another cluster_name")
    code, out, _ = made.ask("doctor", "--json")
    assert (code, "(dropped_foreign_cluster), and the number rises" in out) == (1, True), out
    stranger.kill()
    stranger.wait()
    code, out, _ = made.ask("doctor", "--json")
    assert (code, "(dropped_foreign_cluster), but none in the last" in out) == (0, True), out


def test_status_is_not_ok_on_a_node_that_waits_for_its_name(made: Agents) -> None:
    with blocking.Cluster(name="north", listen_port=0, multicast_enabled=False) as first:
        made.start("north", "--wait-for-name=true", f"--initial-hosts={first.local_node().address}")
        until("the problem", lambda: "has this node's name" in made.ask("status")[1])
        assert made.ask("status")[0] == 1

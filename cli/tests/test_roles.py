"""A role that the programs of three agents take and give up, such as a floating address."""

import contextlib
import random
import time
from pathlib import Path

import pytest
from program import environment, run, running

from harness import LONG_S, free_port, until

NAMES = ("a", "b", "c")
ENDINGS = ("resign", "leave", "stop", "crash")
# Giving the role up takes longer than taking it, so two runs that overlap leave it on no host.
SCRIPT = """if [ "$SEAFOAM_NODE" = "$SEAFOAM_AGENT_NAME" ]; then touch "$1"
else sleep 0.3; rm -f "$1"; fi
"""


@pytest.mark.parametrize("rounds", [4, pytest.param(100, marks=pytest.mark.slow)])
def test_the_role_ends_up_on_the_leader_alone(tmp_path: Path, rounds: int) -> None:
    script, roles = tmp_path / "role.sh", tmp_path / "roles"
    script.write_text(SCRIPT)
    roles.mkdir()
    ports = {name: free_port() for name in NAMES}
    voters = ",".join(f"{name}=127.0.0.1:{port}" for name, port in ports.items())
    stack, chance = contextlib.ExitStack(), random.Random(1)

    def env(name):
        return environment(SEAFOAM_ADMIN_ADDRESS=f"unix:{tmp_path / name}.sock")

    def start(name):
        words = (
            *("agent", f"--name={name}", f"--listen-port={ports[name]}", f"--lighthouses={voters}"),
            *(f"--state-dir={tmp_path / name}", "--on", "leader"),
            f"sh {script} {roles / name}",
        )
        return stack.enter_context(running(*words, log=tmp_path / f"{name}.log", env=env(name)))

    def holder():
        """Return the leader if all agents agree on it, and it alone has the role."""
        leaders = {run("leader", env=env(name))[1].strip() for name in NAMES}
        holders = {path.name for path in roles.iterdir()}
        return leaders.pop() if len(leaders) == 1 and leaders == holders else None

    with stack:
        agents = {name: start(name) for name in NAMES}
        for number in range(rounds):
            ending = ENDINGS[number % len(ENDINGS)]
            until(f"one holder before round {number}", holder)
            time.sleep(chance.uniform(0.4, 1))  # an older run could still remove the role
            leader = until(f"still one holder before round {number}", holder)
            if ending == "crash":
                agents[leader].kill()
            elif ending == "stop":
                agents[leader].terminate()
            else:
                run(ending, env=env(leader))
            if ending != "resign":
                code = agents[leader].wait(LONG_S)
                if ending != "crash":
                    assert (code, (roles / leader).exists()) == (0, False)
                agents[leader] = start(leader)
        until("one holder at the end", holder)

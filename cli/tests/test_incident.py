"""An incident with real agents: `status`, `why`, `doctor` and `forget`."""

import json
import os
import signal
import uuid
from pathlib import Path

from fleet import Agents
from program import environment, errors_of, run, running, without_arbiter

from harness import free_port, until


def findings(output: str) -> list[str]:
    """Return the findings of `doctor --json`, each as result, check and text."""
    return ["{result} {check}: {text}".format(**json.loads(line)) for line in output.splitlines()]


def problems(output: str) -> list[str]:
    return [each for each in findings(output) if each.startswith("problem")]


def test_dead_members_are_explained_and_forgotten(made: Agents) -> None:
    made.start("north")
    made.start("south")
    west = made.start("west", "--program=shop 2.1", "--listen-ip=127.0.0.3")
    east = made.start("east")
    until("health", lambda: made.ask("status") == (0, "ok: All 4 members are healthy\n", ""))
    made.await_output(f"{west.pid}@", "members", "--all")
    assert made.ask("forget", "west")[:2] == (1, "")
    west.kill()
    east.kill()
    line = "problem: 2 of 4 members are dead (east and west)\n"
    south = made.environment("south")["SEAFOAM_ADMIN_ADDRESS"]
    until("two deaths", lambda: made.ask("status")[:2] == (1, line))
    until("at the other node too", lambda: run("--admin", south, "status")[:2] == (1, line))

    code, out, _ = made.ask("why")
    assert (code, out.startswith(f"{line}\neast is dead (for ")) == (0, True), out
    assert (out.count("the process has ended"), "shop 2.1 (rust, seafoam " in out) == (2, True)
    for text, expected in (("127.0.0.3", 0), (made.addresses["west"], 0), ("wst", 1)):
        code, out, _ = made.ask("why", text)
        assert (code, out.startswith("west is dead")) == (expected, True), text

    assert "the closest is west" in errors_of(made.ask("forget", "east", "wst"), code=1)
    assert made.ask("forget", "127.0.0.3") == (0, "forgot west\n", "")
    assert made.ask("forget", "--dead") == (0, "forgot east\n", "")
    until("everywhere", lambda: made.ask("status", node="south")[0] == 0)


def test_the_doctor_tests_the_running_node_from_its_own_port(made: Agents) -> None:
    west = made.start("west")
    seed = made.addresses["west"]
    made.start("north", f"--initial-hosts=localhost:{seed.split(':')[1]}")
    made.await_output("All 2", "status")
    port = made.addresses["north"].split(":")[1]
    for words in ((), ("west", seed)):
        code, out, _ = made.ask("doctor", "--json", *words)
        tested = [each.split(", in ")[0] for each in findings(out) if seed in each]
        assert (code, tested) == (
            0,
            [
                f"ok tcp: {seed} accepts TCP connections",
                f"ok udp: west ({seed}) answers UDP from port {port}",
            ],
        ), out
    assert made.ask("members", "--only=name")[1] == "north\nwest\n"

    # As behind a firewall for UDP, the kernel still accepts connections.
    west.send_signal(signal.SIGSTOP)
    os.waitpid(west.pid, os.WUNTRACED)  # its threads run on until one of them handles the signal
    try:
        code, out, _ = made.ask("doctor", "--json")
    finally:
        west.kill()
    [problem] = problems(out)
    assert (code, f"does not answer UDP from port {port}" in problem) == (1, True)


def test_the_doctor_does_not_judge_defaults_that_no_node_uses(made: Agents) -> None:
    env = without_arbiter(made.environment("none"))
    del env["SEAFOAM_MULTICAST_ENABLED"]
    [problem] = problems(run("doctor", "--json", env=env)[1])
    assert problem.startswith("problem subject: nothing was tested")


def test_the_doctor_reports_a_full_table(made: Agents) -> None:
    made.start("north", "--max-members=2")
    made.start("south", "--max-members=2")
    made.await_output("All 2", "status")
    [problem] = problems(made.ask("doctor", "--json")[1])
    assert problem.startswith("problem member table: ")
    newcomer = ("doctor", "--json", "--time=0.5", "--listen-port=0", made.addresses["north"])
    assert "table is full" in "".join(problems(made.ask(*newcomer, node="none")[1]))


def test_nodes_start_beside_the_one_that_the_variable_names(made: Agents, tmp_path: Path) -> None:
    made.start("north", f"--cluster-name={uuid.uuid4()}")
    env, own = made.environment("north"), f"unix:{tmp_path / 's'}"
    options = ("--listen-port=0", f"--cluster-name={uuid.uuid4()}", "--heartbeat-millis=10")
    lead = ("lead", *options, "--", "echo", "ran")
    assert run(*lead, env=env)[:2] == (0, "ran\n")
    assert run(*lead, env=environment(SEAFOAM_ADMIN_ADDRESS="http://localhost:1/"))[1] == "ran\n"
    assert run("once", "job", "--", "echo", "ran", env=env)[:2] == (0, "ran\n")
    file = tmp_path / "a.toml"
    file.write_text(f'admin_address = "{own}"')
    agent = ("agent", "--name=b", "--listen-port=0")
    with running(*agent, f"--config={file}", log=tmp_path / "b", env=env):
        until("the endpoint of the file", lambda: "b is alone" in run("status", "--admin", own)[1])
    with running(*agent, log=tmp_path / "c", env=env):
        until("a free port", lambda: "127.0.0.1:" in made.log("c").partition("another endpoint")[2])
    assert "in use" in errors_of(
        run(*agent, f"--admin-address={env['SEAFOAM_ADMIN_ADDRESS']}", env=env), code=4
    )


def test_status_names_a_seed_that_has_never_responded(made: Agents, tmp_path: Path) -> None:
    hosts = tmp_path / "hosts"
    seed = f"file:{hosts}"
    for name in ("north", "south"):
        made.start(name, f"--initial-hosts={seed}")
        made.await_output(f"The seed {seed} has never responded", "status", node=name)
        code, status, _ = made.ask("status", node=name)
        assert (code, status.partition(":")[0]) == (1, "warning")
        address = made.addresses.pop(name)
    hosts.write_text(address)
    until("it responds", lambda: made.ask("status")[1].startswith("ok: All 2 members are healthy"))
    until("the mention ends", lambda: "seed" not in made.ask("status")[1])


def test_nodes_are_found_in_a_range_of_ports(tmp_path: Path) -> None:
    # No other program uses this address, so the following ports are free.
    port = free_port()
    env = environment(SEAFOAM_ADMIN_ADDRESS=f"127.73.73.1:{port}-{port + 2}")
    agent, log = ("agent", "--listen-port=0"), tmp_path / "log"
    assert run("status", env=env)[0] == 3
    with running(*agent, "--name=a", log=log, env=env) as first:
        until("the first", lambda: run("status", env=env)[1] == "ok: a is alone\n")
        with running(*agent, "--name=b", log=log, env=env):
            until("both", lambda: "several nodes answer" in run("tags", env=env)[2])
            first.terminate()
            until("the second", lambda: run("status", env=env)[1] == "ok: b is alone\n")

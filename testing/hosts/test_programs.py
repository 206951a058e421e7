"""The programs of the README, one call of each feature, and the shutdown, in each host."""

import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import seafoam
from runtimes import ANYIO, HOSTS, JAVASCRIPT, THREADS, TOP, program_for
from seafoam import NodeStatus, StatusEvent

from harness import LONG_S, until

FEATURES = {
    "callback": "pong",
    "request": "ten",
    "ask": "ten",
    "subject": "ten",
    "serve": "own",
    "presence": "ann",
    "map": "1",
    "watch": "visits",
    "claim": "won lost",
    "lock": "held",
    "task": "1",
    "job": "held",
    "leadership": "held",
    "cache": "tea",
    "keyring": "1",
}


@pytest.mark.parametrize("host", HOSTS)
def test_watch_of_the_readme_prints_a_member_that_comes_and_goes(stage, host):
    example = "node/watch.mjs" if host in JAVASCRIPT else "python/watch.py"
    watch = stage.run(host, TOP / "examples" / example)
    stage.line(watch, "observer alive")
    stage.cluster.leave()
    stage.line(watch, "observer left")


@pytest.mark.parametrize("host", THREADS | ANYIO)
def test_ticker_of_the_readme_sends_and_receives(stage, host, tmp_path):
    # Without its name, the program joins the cluster of this test.
    source = (TOP / "examples/python/ticker.py").read_text()
    program = tmp_path / "source" / "ticker.py"
    program.parent.mkdir()
    program.write_text(source.replace('cluster_name="ticker"', ""))
    with stage.cluster.group("news") as news:
        ticker = stage.run(host, program)
        messages = (it for it in news.events(LONG_S) if isinstance(it, seafoam.MessageEvent))
        assert next(messages).bytes == b"tick"
        news.post("tock")
        stage.line(ticker, "observer tock")


@pytest.mark.parametrize("host", HOSTS)
def test_one_call_of_each_feature(stage, host):
    cluster = stage.cluster
    cluster.on_broadcast(lambda *_: cluster.broadcast("pong"))
    with cluster.group("prices") as prices:
        handlers = {"request": lambda *_: "ten", "subject_request": lambda *_: "ten"}
        threading.Thread(target=prices.serve, kwargs=handlers).start()
        prices.subscribe("tea")
        process = stage.run(host, program_for(host, "features"))
        assert {name: stage.line(process, f"{name}:") for name in FEATURES} == FEATURES


@pytest.mark.parametrize("host", HOSTS)
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT], ids=["SIGTERM", "SIGINT"])
@pytest.mark.parametrize("work", ["job", "task", "lock"])
def test_a_signal_lets_the_work_end_before_its_successor_begins(stage, host, number, work):
    cluster = stage.cluster
    events = cluster.events(kinds="status", timeout=LONG_S)
    process = stage.run(host, program_for(host, "worker"), WORK=work)
    name = stage.line(process, "working:")

    def succeed():
        """Return the output of the process at the moment at which this node gets the work."""
        if work == "task":
            seen = []
            cluster.run_task("work", time.time(), lambda _: seen.append(process.output()))
            return seen[0]
        enter = (
            cluster.lock if work == "lock" else lambda job, **it: cluster.leadership(job=job, **it)
        )
        with enter("work", timeout=LONG_S):
            return process.output()

    with ThreadPoolExecutor() as pool:
        successor = pool.submit(succeed)
        process.send_signal(number)
        time.sleep(0.5)  # in which work that no signal interrupts must keep its place
        (stage.directory / "finish").touch()
        assert "cleaned up" in successor.result(2 * LONG_S)
    ends = (it.status for it in events if isinstance(it, StatusEvent) and it.node.name == name)
    assert next(it for it in ends if it in {NodeStatus.DEAD, NodeStatus.LEFT}) == NodeStatus.LEFT
    until("the exit", lambda: process.poll() is not None)
    assert process.returncode in (0, -signal.SIGINT)

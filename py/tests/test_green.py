"""gevent and eventlet make greenlets of threads: no wait of seafoam may stop the others."""

from importlib.util import find_spec
from itertools import product

import pytest
from support import needs_unix, output_of, python

PATCHES = {
    "threads": "pass",  # the control: the same program without either
    "gevent": "from gevent import monkey; monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
}
IMPORTS = """
import asyncio, logging, threading, time
import seafoam
from seafoam import blocking
"""
BOTH = """
lines = []
handler = logging.Handler()
handler.emit = lambda record: lines.append(record.getMessage())
logging.getLogger("seafoam").addHandler(handler)
logging.getLogger("seafoam").setLevel("INFO")
ticks, heard = [], []

def tick():
    while True:
        time.sleep(0.01)
        ticks.append(None)

def after_ticks(send):
    # The message is never sent if the wait for it stops the other threads.
    def run():
        before = len(ticks)
        while len(ticks) <= before + 5:
            time.sleep(0.01)
        send()

    threading.Thread(target=run).start()

threading.Thread(target=tick, daemon=True).start()
"""
PROGRAMS = {
    "blocking": """
with blocking.Cluster(name="one") as one:
    one.on_broadcast(lambda origin, data: heard.append(data))
    seed = one.local_node().address
    with blocking.Cluster(name="two", initial_hosts=[seed]) as two:
        one.ready(2, timeout=20)
        two.ready(2, timeout=20)
        events, got = one.events(kinds="broadcast", timeout=20), []
        readers = [threading.Thread(target=lambda: got.append(next(events).bytes)) for _ in "ab"]
        for reader in readers:
            reader.start()
        messages = two.events(kinds="message")
        assert messages.next(timeout=0.05) is None
        after_ticks(lambda: one.send("two", "ticked"))
        assert messages.next(timeout=20) is not None, "the wait stopped the others"
        two.broadcast("first")
        two.broadcast("second")
        for reader in readers:
            reader.join(20)
        assert sorted(got) == [b"first", b"second"], got
        assert two.ping_node("one") >= 0
while len(heard) < 2:
    time.sleep(0.01)
while not any("listens on" in line for line in lines):
    time.sleep(0.01)
print("done")
""",
    "asyncio": """
async def main():
    async with seafoam.Cluster(name="one") as one:
        events = one.events(kinds="broadcast")
        one.on_broadcast(lambda origin, data: heard.append(data))
        seed = one.local_node().address
        async with seafoam.Cluster(name="two", initial_hosts=[seed]) as two:
            await one.ready(2, timeout=20)
            await two.ready(2, timeout=20)
            after_ticks(lambda: two.broadcast("hello"))
            async for event in events:
                assert event.bytes == b"hello"
                break
        while not heard or not any("listens on" in line for line in lines):
            await asyncio.sleep(0.01)

asyncio.run(main())
print("done")
""",
}
QUICK = {("gevent", "blocking", "before"), ("gevent", "asyncio", "after")}
CASES = [
    pytest.param(*case, marks=[] if case in QUICK else [pytest.mark.slow])
    for case in product(PATCHES, PROGRAMS, ["before", "after"])
]


@pytest.mark.parametrize(("library", "program", "order"), CASES)
def test_a_member_under_greenlets(library: str, program: str, order: str) -> None:
    if library != "threads" and find_spec(library) is None:
        pytest.skip(f"{library} is not installed")
    parts = [PATCHES[library], IMPORTS] if order == "before" else [IMPORTS, PATCHES[library]]
    source = "\n".join([*parts, BOTH, PROGRAMS[program]])
    assert output_of(source) == "done\n"


@pytest.mark.parametrize("library", ["gevent", pytest.param("eventlet", marks=pytest.mark.slow)])
def test_waits_work_with_more_descriptors_than_select_accepts(library: str) -> None:
    resource = pytest.importorskip("resource")
    if find_spec(library) is None:
        pytest.skip(f"{library} is not installed")
    if 0 <= resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 2048:
        pytest.skip("a process may not open 2,048 files")
    crowd = """
import os, resource
resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
crowd = [os.open(os.devnull, os.O_RDONLY) for _ in range(1100)]
"""
    source = "\n".join([PATCHES[library], IMPORTS, crowd, BOTH, PROGRAMS["blocking"]])
    assert output_of(source) == "done\n"


def test_greenlets_without_their_select_are_refused() -> None:
    if find_spec("gevent") is None:
        pytest.skip("gevent is not installed")
    done = python(
        """
        from gevent import monkey; monkey.patch_all(select=False)
        import seafoam
        try:
            seafoam.blocking.Cluster.start()
        except RuntimeError as error:
            print(error)
        """
    )
    assert "monkey.patch_all()" in done.stdout, done.stderr


def test_a_wait_ignores_the_module_that_eventlet_lists_during_its_import() -> None:
    program = """
        import sys, types
        from seafoam import blocking

        with blocking.Cluster() as cluster:
            sys.modules["select"] = types.SimpleNamespace(select=lambda *_: 1 / 0)
            print(cluster.events(kinds="message").next(0.01))
    """
    assert output_of(program) == "None\n"


FORK_DURING_A_JOB = """
import os, socket
began, steps = threading.Event(), []
reader, writer = socket.socketpair()

def work(run):
    try:
        began.set()
        WAIT
    finally:
        steps.append(os.getpid())

def count_polls():
    from gevent import get_hub
    before = get_hub().loop.iteration
    time.sleep(0.2)
    return get_hub().loop.iteration - before

worker = seafoam.shared().run_as_leader(work, job="mailer")
began.wait()
ended, end = os.pipe()
if not (child := os.fork()):
    os.read(ended, 1)
    time.sleep(1.5)
    with seafoam.shared().lock("table"):
        print(steps, LIBRARY != "gevent" or count_polls() < 100, flush=True)
    raise SystemExit
writer.shutdown(socket.SHUT_WR)
os.write(end, b"x")
worker.stop()
print(os.waitpid(child, 0)[1], len(steps))
"""


@needs_unix
@pytest.mark.parametrize("library", ["gevent", pytest.param("eventlet", marks=pytest.mark.slow)])
@pytest.mark.parametrize("wait", ["run.wait_lost()", "time.sleep(1)", "reader.recv(1)"])
def test_a_job_does_not_continue_in_a_forked_child(library: str, wait: str) -> None:
    if find_spec(library) is None:
        pytest.skip(f"{library} is not installed")
    program = FORK_DURING_A_JOB.replace("WAIT", wait).replace("LIBRARY", repr(library))
    done = python("\n".join([PATCHES[library], IMPORTS, program]))
    assert done.stdout == "[] True\n0 1\n", done.stderr
    assert "Traceback" not in done.stderr


@needs_unix
def test_a_job_can_start_a_process_under_gevent() -> None:
    if find_spec("gevent") is None:
        pytest.skip("gevent is not installed")
    program = """
import os
codes = []

def work(run):
    if not (child := os.fork()):
        time.sleep(0.01)
        os._exit(7)
    codes.append(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
    worker.stop()

worker = seafoam.shared().run_as_leader(work, job="mailer")
worker.wait()
print(codes)
"""
    assert output_of("\n".join([PATCHES["gevent"], IMPORTS, program])) == "[7]\n"


@needs_unix
def test_a_job_is_rejected_in_a_patched_master_of_gunicorn() -> None:
    if find_spec("gevent") is None or find_spec("gunicorn") is None:
        pytest.skip("gevent or gunicorn is not installed")
    done = python("""
        from gevent import monkey; monkey.patch_all()
        import seafoam
        from gunicorn.app.base import BaseApplication

        class Application(BaseApplication):
            def load_config(self):
                self.cfg.set("preload_app", True)

            def load(self):
                seafoam.shared().run_as_leader(print, job="mailer")
                raise SystemExit

        Application().run()
    """)
    assert "post_worker_init" in done.stderr


def test_a_timeout_of_gevent_fails_only_its_request() -> None:
    program = """
        from gevent import monkey; monkey.patch_all()
        import gevent, gevent.event, seafoam.blocking

        def request(_, payload):
            with gevent.Timeout(0.001):
                if payload == b"slow":
                    gevent.event.Event().wait()
            return payload

        with seafoam.blocking.Cluster(name="a") as cluster, cluster.group("work") as group:
            gevent.spawn(group.serve, request=request)
            group.ready()
            for payload in ("slow", "fast"):
                try:
                    print(group.request("a", payload, 20).decode())
                except seafoam.SeafoamError as error:
                    print(error.code)
    """
    assert output_of(program).split() == ["not_available", "fast"]

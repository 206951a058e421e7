"""The recipes of docs/reference/python.md, run as their first lines say."""

import json
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from processes import started
from support import SECONDS, until
from websockets.sync.client import ClientConnection, connect

from harness import Lines, free_port

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("seed")]

TREE = Path(__file__).resolve().parents[2]
RECIPES = TREE / "examples" / "python" / "recipes"
START_SECONDS = 3 * SECONDS


@contextmanager
def copies(*commands: tuple[str, ...], **variables: str) -> Iterator[Lines]:
    with ExitStack() as stack:
        run = (started(*words, folder=RECIPES, pipes=True, **variables) for words in commands)
        yield Lines([stack.enter_context(process) for process in run])


def uvicorn(module: str, port: int) -> tuple[str, ...]:
    return ("-m", "uvicorn", "--log-level", "warning", "--port", str(port), f"{module}:app")


# Safety test: never retried.
def test_apscheduler_runs_each_second_once_although_a_process_is_killed() -> None:
    # The log has the scheduled time of each run, which does not depend on when the run starts.
    log = "import logging, runpy, sys; logging.basicConfig(level='INFO', stream=sys.stdout)"
    recipe, marker = (
        ("-c", f"{log}; runpy.run_path('scheduled.py', {{}}, '__main__')"),
        "scheduled at",
    )
    with copies(recipe, recipe, recipe) as all_:
        runs = [all_.next(marker) for _ in range(3)]
        killed = runs[-1][0]
        killed.kill()
        while sum(process is not killed for process, _ in runs[3:]) < 3:
            runs.append(all_.next(marker))
        all_.next("sends report")
    # Only the run that the kill may have interrupted can start again.
    runs.remove([run for run in runs if run[0] is killed][-1])
    times = [line.partition(marker)[2] for _, line in runs]
    assert len(set(times)) == len(times), times


# Safety test: never retried.
def test_one_worker_of_fastapi_runs_the_job_and_another_follows() -> None:
    with copies(*(uvicorn("background_job", 0) for _ in range(2))) as both:
        first, line = both.next()
        first.send_signal(signal.SIGTERM)
        second, later = both.next()
        assert second is not first
        assert int(later.split()[-1]) > int(line.split()[-1])


def patched_fastapi(patch: str) -> tuple[str, str]:
    setup = "import os, background_job, uvicorn; os.dup2(1, 2)"
    return ("-c", f"{setup}; {patch}; uvicorn.run(background_job.app, port=0)")


# Safety test: never retried.
def test_fastapi_logs_why_its_job_fails_and_retries() -> None:
    with copies(patched_fastapi("background_job.poll_mailbox = lambda run: 1 / 0")) as server:
        for _ in range(2):
            server.next('the job "mailbox" failed')
            server.next("ZeroDivisionError")


# Safety test: never retried.
def test_fastapi_does_not_start_if_its_job_can_never_run() -> None:
    with copies(patched_fastapi("os.environ['SEAFOAM_FALLBACK'] = 'true'")) as server:
        server.next("not_valid")
        server.next("Application startup failed")


# Safety test: never retried.
def test_each_task_of_celery_beat_is_sent_once_through_a_kill() -> None:
    beat = ("-m", "celery", "-A", "tasks", "beat", "-l", "info", "-f", "/dev/stdout")
    with copies(beat, beat, CELERY_BROKER_URL="memory://", DJANGO_SETTINGS_MODULE="") as both:
        sent = [both.next("Sent report") for _ in range(3)]
        killed = sent[-1][0]
        killed.kill()
        while sent[-1][0] is killed:  # its last lines may still be in the pipe
            sent.append(both.next("Sent report"))
        sent.append(both.next("Sent report"))
    times = [int(line.split()[-1]) for _, line in sent]
    assert len(times) == len(set(times))


# Safety test: never retried.
def test_a_management_command_does_its_work_once() -> None:
    command = ("-m", "django", "invoices")
    outputs = []
    for count in (2, 1):
        with ExitStack() as stack:
            options = {"DJANGO_SETTINGS_MODULE": "shop.settings"}
            run = (started(*command, folder=RECIPES, pipes=True, **options) for _ in range(count))
            processes = [stack.enter_context(process) for process in run]
            outputs += [process.communicate(timeout=START_SECONDS)[0] for process in processes]
            assert [process.returncode for process in processes] == [0] * count
    assert sorted(outputs) == ["", "", "invoices sent\n"]


def ask(both: Lines, place: int, line: str) -> str:
    both.processes[place].write_line(line)
    return both.next()[1]


def test_a_cached_function_forgets_in_all_processes() -> None:
    with copies(("prices.py",), ("prices.py",)) as both:
        before = ask(both, 0, "get")
        assert ask(both, 0, "get") == before
        ask(both, 1, "change")
        assert until(lambda: ask(both, 0, "get") != before)


# Safety test: never retried.
@pytest.mark.parametrize(
    "code",
    [
        """
import prices, types
rows = iter([lambda: (prices.prices.invalidate_all(), "old")[1], lambda: "new"])
prices.time = types.SimpleNamespace(time=lambda: next(rows)())
print(*(prices.price("tea").split()[-1] for _ in range(3)))
""",
        """
from django.core.cache import cache
rows = iter([lambda: (cache.delete("tea"), "old")[1], lambda: "new"])
print(*(cache.get_or_set("tea", lambda: next(rows)()) for _ in range(3)))
""",
    ],
    ids=["function", "django"],
)
def test_a_load_that_overlaps_an_invalidation_is_not_kept(code: str) -> None:
    with copies(("-c", code), DJANGO_SETTINGS_MODULE="shop.settings") as process:
        assert process.next()[1] == "old new new"


def test_the_cache_of_django_deletes_in_all_processes() -> None:
    code = "from django.core.cache import cache\nwhile True: print(eval(input()), flush=True)"
    with copies(("-c", code), ("-c", code), DJANGO_SETTINGS_MODULE="shop.settings") as both:
        ask(both, 0, "cache.set_many({'tea': 1, 'rum': 2})")
        assert ask(both, 1, "cache.delete('tea')") == "False"
        assert until(lambda: ask(both, 0, "cache.get_many(['tea', 'rum'])") == "{'rum': 2}")
        ask(both, 1, "cache.clear()")
        assert until(lambda: ask(both, 0, "cache.get('rum')") == "None")


def client(stack: ExitStack, port: int, user: str) -> ClientConnection:
    opened: list[ClientConnection] = []

    def is_open() -> bool:
        try:
            opened.append(connect(f"ws://127.0.0.1:{port}/online/{user}", proxy=None))
        except ConnectionRefusedError:
            return False
        return True

    assert until(is_open)
    return stack.enter_context(opened[0])


def test_users_of_a_killed_server_go_offline() -> None:
    ports = [free_port(), free_port()]
    with copies(*(uvicorn("online", port) for port in ports)) as both, ExitStack() as stack:
        first = client(stack, ports[0], "first")
        client(stack, ports[1], "second")
        while json.loads(first.recv(SECONDS)) != ["first", "second"]:
            pass
        both.processes[1].kill()
        while json.loads(first.recv(SECONDS)) != ["first"]:
            pass

"""A node whose arbiter or seeds do not respond at its start."""

import sys

import pytest
import seafoam
from seafoam import ErrorCode, blocking
from support import SECONDS, fails, own, python, run

from harness import free_port


def test_calls_fail_while_the_database_does_not_respond() -> None:
    url = f"postgres://shop@127.0.0.1:{free_port()}/shop"
    config = own(arbiter=url, keys=[seafoam.generate_key()], listen_ip="127.0.0.1")
    with blocking.Cluster(**config) as cluster:
        news = cluster.group("news")
        with fails(ErrorCode.TIMEOUT, "the store has failed"):
            cluster.ready(timeout=4)
        with fails(ErrorCode.TIMEOUT, "nothing was sent"):
            news.publish(b"lost", 0.1)
        news.post(b"queued")
        with fails(ErrorCode.TIMEOUT, "1 queued messages were not sent"):
            cluster.leave(1)


def test_a_script_reports_the_messages_that_it_could_not_send() -> None:
    program = """
        import sys, seafoam

        seafoam.shared(initial_hosts=sys.argv[1]).broadcast("early")
    """
    errors = python(program, f"127.0.0.1:{free_port()}").stderr
    assert "1 queued messages were not sent" in errors


def test_the_exit_of_a_script_delivers_its_first_message() -> None:
    program = """
        import sys, seafoam

        cluster = seafoam.shared(cluster_name=sys.argv[1], initial_hosts=sys.argv[2])
        cluster.group("news", reads=False).post("early")
    """
    with blocking.Cluster(**own()) as server:
        news = server.group("news")
        events = news.events()
        done = python(program, server.get("cluster_name"), server.local_node().address)
        assert (done.returncode, done.stderr) == (0, "")
        while not isinstance(event := events.next(SECONDS), seafoam.MessageEvent):
            assert event is not None
        assert event.bytes == b"early"


def stranded() -> dict[str, object]:
    return own(initial_hosts=[f"127.0.0.1:{free_port()}"])


def test_the_end_of_a_block_fails_if_messages_were_not_sent() -> None:
    async def post() -> None:
        async with seafoam.Cluster(**stranded()) as cluster:
            cluster.group("news").post(b"lost")

    with fails(ErrorCode.TIMEOUT, "1 queued messages were not sent"):
        run(post())
    with fails(ErrorCode.TIMEOUT, "1 queued"), blocking.Cluster(**stranded()) as cluster:
        cluster.broadcast(b"lost")
        cluster.close()
        sys.exit(0)


def test_the_exception_of_a_block_takes_precedence_over_unsent_messages() -> None:
    def post() -> None:
        with blocking.Cluster(**stranded()) as cluster:
            cluster.broadcast(b"lost")
            raise KeyError

    with pytest.raises(KeyError):
        post()


def test_a_node_gets_shared_keys_only_when_it_has_found_its_cluster() -> None:
    settings = stranded()
    with blocking.Cluster(**settings) as cluster:
        jobs = cluster.group("jobs")
        events = jobs.events()
        jobs.share(["a"])
        assert events.next(2.5) is None
        with blocking.Cluster(**own(cluster_name=settings["cluster_name"])) as other:
            other.add_node(cluster.local_node().address)
            assert isinstance(events.next(SECONDS), seafoam.WorkEvent)

"""Presence entries outlive the handle of their group, and a call in progress keeps the group."""

import gc

import pytest
from seafoam import ErrorCode, RequestEvent
from support import SECONDS, fails, joined_blocking, until


def entries(group):
    return [(entry.node.name, entry.key) for entry in group.presence(">")]


def register(cluster, **options):
    group = cluster.group("directory", **options)
    group.subscribe("questions")
    group.announce("services", "api", "port 8000")


def test_the_entry_stays_and_the_member_only_sends():
    with joined_blocking(2) as (server, client), client.group("directory") as group:
        register(server)
        gc.collect()
        assert until(lambda: entries(group) == [("n0", "api")])
        assert until(lambda: all(group.owner(str(key)).name == "n1" for key in range(30)))
        with fails(ErrorCode.NOT_AVAILABLE):
            group.request("n0", "anyone?", timeout=SECONDS)
        assert group.publish("hello").missing == []
        assert entries(group) == [("n0", "api")]
        server.leave(SECONDS)
        assert until(lambda: entries(group) == [])


def test_a_later_handle_takes_the_entries_over():
    with joined_blocking(2) as (server, client), client.group("directory") as group:
        register(server)
        gc.collect()
        with server.group("directory") as again:
            again.announce("services", "metrics", "port 9000")
            assert entries(again) == [("n0", "api"), ("n0", "metrics")]
            assert until(lambda: entries(group) == entries(again))
            assert until(lambda: any(group.owner(str(key)).name == "n0" for key in range(30)))
        assert until(lambda: entries(group) == [])


@pytest.mark.parametrize("withdraws", [True, False])
def test_the_node_leaves_without_entries_or_with_shared_state(withdraws, caplog):
    with joined_blocking(2) as (server, client), client.group("directory") as group:
        own = server.group("directory", shares_state=not withdraws)
        own.announce("services", "api", "port 8000")
        assert until(lambda: len(group.members()) == 2)
        if withdraws:
            own.withdraw("services", "api")
        del own
        gc.collect()
        assert until(lambda: len(group.members()) == 1)
        assert withdraws or until(lambda: "was garbage collected" in caplog.text)


def test_dropped_groups_cause_one_warning_and_explain_the_limit(caplog):
    with joined_blocking(1) as (cluster,), cluster.group("kept"):
        for number in range(1023):
            cluster.group(f"room-{number}").announce("online", "ann")
        with fails(ErrorCode.BUSY, r'stays in 1023 of them, such as "room-\d+".*call `leave`'):
            cluster.group("one-more")
        assert until(lambda: "stays in the group because it has presence entries" in caplog.text)
        cluster.group("room-0").leave()
    assert 1 <= caplog.text.count("was garbage collected") <= 2  # one per minute


def test_the_responses_to_ask_keep_their_group():
    def ask(cluster):
        group = cluster.group("prices")
        group.ready(2, timeout=SECONDS)
        return group.ask("tea", timeout=SECONDS)

    with joined_blocking(2) as (server, client), server.group("prices") as group:
        answers = ask(client)
        gc.collect()
        with fails(ErrorCode.CONFLICT):
            client.group("prices")
        request = next(it for it in group.events(SECONDS) if isinstance(it, RequestEvent))
        group.reply(request.id, "ten")
        assert [(answer.bytes, answer.error) for answer in answers] == [(b"ten", None)]
        assert until(lambda: len(group.members()) == 1)

"""`status` and the metrics show a member that does not keep up, and the command sends headers."""

import json
import re
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from endpoint import get
from program import run
from seafoam import blocking

from harness import LONG_S, free_port, until


class Shop:
    """A node `front` that only sends, and further members."""

    def __init__(self, stack: ExitStack) -> None:
        self.stack, self.name = stack, uuid.uuid4().hex
        self.endpoints: dict[str, str] = {}
        self.seeds: list[str] = []
        self.front = self.start("front")

    def start(self, name: str) -> blocking.Cluster:
        self.endpoints[name] = f"127.0.0.1:{free_port()}"
        cluster = blocking.Cluster.start(
            name=name,
            cluster_name=self.name,
            listen_port=0,
            multicast_enabled=False,
            arbiter="none",
            initial_hosts=self.seeds,
            admin_address=self.endpoints[name],
        )
        self.stack.callback(cluster.abort)
        self.seeds = [cluster.local_node().address]
        return cluster

    def pair(self, member: str, group: str) -> tuple[blocking.Group, blocking.Group]:
        own, other = self.front.group(group, reads=False), self.start(member).group(group)
        own.ready(2)
        return own, other

    def ask(self, *words: str) -> str:
        return run("--admin", self.endpoints["front"], *words)[1]

    def metrics(self, name: str) -> dict[str, float]:
        text = get(self.endpoints[name], "/metrics")[1]
        pairs = re.findall(r"(?m)^seafoam_group_(\w+\{.*\}) (\S+)$", text)
        return {name.replace('"', ""): float(value) for name, value in pairs}


@pytest.fixture
def shop() -> Iterator[Shop]:
    with ExitStack() as stack:
        yield Shop(stack)


def serve(group: blocking.Group, **handlers: object) -> None:
    threading.Thread(target=lambda: group.serve(**handlers), daemon=True).start()


def test_another_node_names_each_cause_until_it_has_ended(shop: Shop) -> None:
    is_over = threading.Event()
    (orders, slow), (mails, idle) = shop.pair("slow", "orders"), shop.pair("idle", "mails")
    (prices, busy), (news, quick) = shop.pair("busy", "prices"), shop.pair("quick", "news")
    serve(slow, message=lambda *_: is_over.wait(0.1))
    serve(quick, message=lambda *_: None)
    busy.set_max_requests(1)
    serve(busy, request=lambda *_: str(is_over.wait(60)))
    request = threading.Thread(target=lambda: prices.request("busy", "tea", None))
    request.start()
    for _ in range(1000):
        for group in (orders, mails, news):
            group.post(bytes(1000))
    titles = (
        "idle has never read the group mails",
        "busy has no free handler in the group prices",
        "slow is behind in the group orders",
    )
    until("three causes", lambda: all(it in shop.ask("doctor") for it in titles))
    assert "quick" not in shop.ask("status")
    behind = shop.metrics("slow")
    assert behind["trouble{group=orders,cause=behind}"] == 1
    assert behind["oldest_unread_seconds{group=orders}"] >= 5
    assert behind["unread_bytes{group=orders}"] > 100_000
    assert behind["received_bytes_total{group=orders}"] == 1_000_000
    assert shop.metrics("busy")["busy_handlers{group=prices}"] == 1

    is_over.set()
    serve(idle)
    request.join()
    until("the end", lambda: shop.ask("status").startswith("ok"))
    sent = shop.metrics("front")
    assert sent["sent_bytes_total{group=news}"] == 1_000_000
    assert sent["request_duration_seconds_count{group=prices}"] == 1
    assert sent["request_duration_seconds_sum{group=prices}"] >= 5


def test_the_rest_of_a_batch_counts_as_unread(shop: Shop) -> None:
    orders, slow = shop.pair("slow", "orders")
    for _ in range(70):
        orders.publish("tea")
    events = slow.events()
    assert [str(next(events).kind) for _ in range(2)] == ["member", "message"]
    until("the report", lambda: "slow is behind in the group orders" in shop.ask("status"))
    threading.Thread(target=lambda: list(events), daemon=True).start()
    until("its end", lambda: shop.ask("status").startswith("ok"))


def test_a_member_that_admits_each_request_is_not_busy(shop: Shop) -> None:
    prices, member = shop.pair("member", "prices")
    member.set_max_requests(1)
    serve(member, request=lambda *_: str(time.sleep(0.3)))
    for _ in range(30):
        prices.request("member", "tea", LONG_S)
        assert not any(name.startswith("trouble") for name in shop.metrics("member"))


def test_the_number_of_series_is_bounded(shop: Shop) -> None:
    groups = [shop.front.group(f"room-{number}") for number in range(150)]
    labels = [name for name in shop.metrics("front") if name.startswith("unread_bytes")]
    assert (len(groups), len(labels), labels[-1]) == (150, 101, "unread_bytes{group=(others)}")


def test_the_command_sends_and_prints_headers(shop: Shop, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")

    def echo(request: blocking.Request) -> str:
        request.set_response_headers(request.headers)
        return request.subject or ""

    _, member = shop.pair("member", "chat")
    serve(member, any_request=echo)
    member.subscribe("room.*")
    words = ("ask", "chat", "x", "--json", "--header=a=1=2", "--header=b=")
    [answer] = json.loads(shop.ask(*words, "--subject=room.1"))
    assert (answer["text"], answer["headers"]) == ("room.1", {"a": "1=2", "b": ""})
    assert json.loads(shop.ask(*words, "--subject=hall")) == []
    until("the log", lambda: "subject=" in caplog.text)
    assert "1=2" not in caplog.text
    code, _, errors = run("--admin", shop.endpoints["front"], "publish", "chat", "x", "--header=a")
    assert (code, "NAME=VALUE" in errors) == (2, True), errors

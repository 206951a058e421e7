"""Clusters in virtual time: `seafoam.sim`."""

# Safety tests: never retried.

import subprocess
import sys
import threading

import pytest
import seafoam
from seafoam import (
    BroadcastEvent,
    MessageEvent,
    NodeEvent,
    NodeStatus,
    RequestEvent,
    SeafoamLookupError,
    SeafoamTimeoutError,
    SeafoamValueError,
    StatusEvent,
    sim,
)
from support import SECONDS, TREE, fails, python


def statuses(member: sim.Member, of: str, since: float = 0.0) -> list[NodeStatus]:
    """Return what a node was told of another one's status."""
    seen = member.events("status", since=since)
    return [e.status for e in seen if isinstance(e, StatusEvent) and e.node.name == of]


def test_nodes_know_each_other_and_see_a_death() -> None:
    with sim.Cluster(nodes=4, seed=1) as cluster:
        assert [node.name for node in cluster["n2"].all_nodes()] == ["n0", "n1", "n2", "n3"]
        assert cluster["n2"].local_node().name == "n2"
        began = cluster.now
        cluster.crash("n3")
        cluster.advance(3)
        assert cluster.now == pytest.approx(began + 3)
        for member in cluster.running():
            assert statuses(member, "n3", began)[-1] is NodeStatus.DEAD
            dead = member.node("n3")
            assert dead is not None
            assert dead.status is NodeStatus.DEAD
            assert dead.age_millis >= 1000
        assert [node.name for node in cluster["n0"].healthy_nodes()] == ["n0", "n1", "n2"]
        assert cluster["n0"].why("n3").since_millis > 0
        cluster.restart("n3")
        cluster.settle()
        assert statuses(cluster["n0"], "n3")[-1] is NodeStatus.ALIVE


def test_owners_are_those_of_a_real_cluster() -> None:
    tags = {"role": "worker"}
    with sim.Cluster(["one", "two", "three"], configs={"one": {"tags": tags}}) as cluster:
        member = cluster["three"]
        names = {member.name for member in cluster}
        assert {node.name for node in member.owners(b"key", 9)} == names
        assert member.owner("key") == member.owners("key", 1)[0]
        owner = member.owner("key", tags)
        assert owner is not None
        assert owner.name == "one"
        assert member.owner("key", {"role": "web"}) is None


def test_the_same_calls_give_the_same_events() -> None:
    def story(seed: int) -> tuple[int, str]:
        with sim.Cluster(nodes=5, seed=seed, lighthouses=3, loss=0.1) as cluster:
            cluster.crash(cluster.run_until(cluster.leader))
            cluster.advance(10)
            return cluster.fingerprint(), cluster.story(10_000)

    assert story(4) == story(4)
    assert story(4) != story(5)


def test_a_partition_makes_the_minority_invalid_until_it_heals() -> None:
    with sim.Cluster(nodes=5, seed=2, lighthouses=3) as cluster:
        cluster.cut(["n0", "n3"])
        cluster.run_until(lambda: not cluster["n3"].is_valid(), timeout=7)
        verdict = cluster["n3"].validity()
        assert (verdict.seen, verdict.needed) == (["n0"], 2)
        assert cluster["n4"].is_valid()
        assert statuses(cluster["n4"], "n3")[-1] is NodeStatus.DEAD
        cluster.heal()
        cluster.settle(timeout=20)
        assert cluster["n3"].is_valid()


def test_a_link_can_fail_in_one_direction() -> None:
    with sim.Cluster(nodes=2, seed=2) as cluster:
        cluster.cut("n0", "n1", one_way=True)
        cluster["n1"].broadcast("there")
        cluster["n0"].broadcast("back")
        cluster.advance(1)
        assert len(cluster["n0"].events("broadcast")) == 1
        assert cluster["n1"].events("broadcast") == []


def test_leadership() -> None:
    with sim.Cluster(nodes=5, seed=1, lighthouses=["n1", "n2", "n4"]) as cluster:
        first = cluster.run_until(cluster.leader, timeout=10)
        lease = first.lease()
        assert lease is not None
        assert 0 < lease.remaining_millis <= 3000
        heir = next(member for member in cluster if member != first)
        with fails(seafoam.ErrorCode.NOT_LEADER):
            heir.resign()
        handed = first.transfer_leadership(heir)
        cluster.run_until(handed.done, timeout=3)
        assert cluster.leader() == heir
        cluster.advance(1)
        assert {node.leader().name for node in cluster} == {heir.name}  # type: ignore[union-attr]
        resigned = heir.resign()
        cluster.run_until(resigned.done, timeout=3)
        assert not heir.is_leader()


def test_payloads() -> None:
    with sim.Cluster(nodes=["a", "b", "c"], config={"tags": {"role": "cache"}}) as cluster:
        a, b = cluster["a"], cluster["b"]
        label = a.broadcast(b"high tide")
        sent = a.send("b", "for you")
        assert not sent.done()
        cluster.run_until(sent.done, timeout=2)
        cluster.advance(1)
        match b.events(["broadcast", "message"]):
            case [BroadcastEvent(label=seen, bytes=b"high tide"), MessageEvent(bytes=b"for you")]:
                assert seen == label
            case [MessageEvent(bytes=b"for you"), BroadcastEvent(label=seen, bytes=b"high tide")]:
                assert seen == label
            case other:
                pytest.fail(f"{other}")
        a.set_tags({"role": "store"})
        cluster.advance(1)
        assert [e.node.tags for e in b.events("node") if isinstance(e, NodeEvent)] == [
            {"role": "store"}
        ]
        assert b.node(a).tags == {"role": "store"}  # type: ignore[union-attr]
        with pytest.raises(SeafoamLookupError):
            a.send("nobody", "")


def test_nodes_can_leave_and_be_added() -> None:
    with sim.Cluster(nodes=3, configs={"n1": {"datacenter": 4}}) as cluster:
        cluster["n1"].leave()
        cluster.run_until(lambda: not cluster["n1"].is_running(), timeout=6)
        assert statuses(cluster["n0"], "n1")[-1] is NodeStatus.LEFT
        assert len(cluster) == 3
        added = cluster.add("n9", {"datacenter": 7})
        cluster.settle()
        assert cluster["n0"].node("n9").datacenter == 7  # type: ignore[union-attr]
        assert (added.settings()["datacenter"], cluster["n0"].settings()["datacenter"]) == (
            "7",
            "255",
        )
        assert "n9" in cluster
        assert "n5" not in cluster
        assert [member.name for member in cluster.running()] == ["n0", "n2", "n9"]


def test_a_vanished_host_is_declared_dead_but_a_paused_process_is_not() -> None:
    with sim.Cluster(nodes=5, seed=3) as cluster:
        cluster.pause("n4", 5)
        cluster.vanish("n3")
        cluster.advance(8)
        assert NodeStatus.DEAD not in statuses(cluster["n0"], "n4")
        assert statuses(cluster["n0"], "n3")[-1] is NodeStatus.DEAD


def test_an_encrypted_cluster_rejects_a_node_without_the_key() -> None:
    key, other = seafoam.generate_key(), seafoam.generate_key()
    made = sim.Cluster(nodes=3, config={"keys": [key]}, configs={"n2": {"keys": [other]}})
    made.advance(10)
    assert [node.name for node in made["n0"].healthy_nodes()] == ["n0", "n1"]
    assert not made["n2"].node("n0")


def test_a_timeout_lists_the_recent_events() -> None:
    def never() -> bool:
        return False

    with sim.Cluster(nodes=3) as cluster:
        cluster.crash("n2")
        with pytest.raises(
            SeafoamTimeoutError, match=r"never did not become true within 4\.000 s"
        ) as e:
            cluster.run_until(never, timeout=4)
        assert "n2 does not run: it was killed at" in str(e.value)
        assert "n0  status: n2 is dead" in str(e.value)
        with pytest.raises(ZeroDivisionError):
            cluster.run_until(lambda: 1 // 0)


def test_a_dead_node_answers_nothing() -> None:
    with sim.Cluster(nodes=3) as cluster:
        sent = cluster["n1"].send("n2", "late")
        cluster.crash("n1")
        for call in (cluster["n1"].all_nodes, cluster["n1"].validity, cluster["n1"].leave):
            with fails(seafoam.ErrorCode.CLOSED, match="closed: n1 does not run: it was killed"):
                call()
        with fails(match="closed"):
            sent.done()
        assert not cluster["n1"].is_leader()
        assert not cluster["n1"].is_valid()
        assert repr(cluster["n1"]) == "<seafoam.sim.Member n1, not running>"
        assert cluster["n1"].events("status"), "what it saw stays"


@pytest.mark.parametrize(
    ("arguments", "match"),
    [
        ({"nodes": 0}, "0 nodes are refused: it takes 1 to 1000"),
        ({"nodes": ["a", "a"]}, "two nodes are called"),
        ({"nodes": ["white space"]}, "name"),
        ({"nodes": 2, "lighthouses": ["n7"]}, "n7.* is none of the nodes: they are n0, n1"),
        ({"nodes": 2, "configs": {"n7": {}}}, "is none of the nodes"),
        ({"config": {"listen_port": 1}}, "listen_port is not taken by a simulated cluster"),
        ({"config": {"heartbeat_millis": 1}}, "heartbeat_millis"),
        ({"config": {"hartbeat": 1}}, "hartbeat"),
    ],
)
def test_invalid_calls_are_refused(arguments: dict[str, object], match: str) -> None:
    with pytest.raises(SeafoamValueError, match=match):
        sim.Cluster(**arguments)  # type: ignore[arg-type]


def test_invalid_calls_are_refused_after_the_start() -> None:
    with sim.Cluster(nodes=2) as cluster:
        with pytest.raises(SeafoamLookupError, match='"n5" is none of the nodes: they are n0, n1'):
            cluster["n5"]
        with pytest.raises(SeafoamValueError, match="n0 is on both sides"):
            cluster.cut(["n0", "n1"], "n0")
        with pytest.raises(SeafoamValueError, match="restart it instead"):
            cluster.add("n1")
        for seconds in (-1.0, float("nan"), float("inf")):
            with pytest.raises(ValueError, match="seconds = "):
                cluster.advance(seconds)
        with pytest.raises(ValueError, match="loss = 2"):
            cluster.set_loss(2)
        with pytest.raises(SeafoamValueError, match="a delay from"):
            cluster.set_delay(2, 1)
        with pytest.raises(ValueError, match="lighthouses = 3 of 2"):
            sim.Cluster(nodes=2, lighthouses=3)
        assert cluster.now < 5, "nothing of it let time pass"


def test_events_are_kept() -> None:
    with sim.Cluster(nodes=3, seed=1) as cluster:
        assert cluster["n0"].events() == cluster["n0"].events() != []
        assert cluster["n0"].events(since=cluster.now + 1) == []
        assert cluster.timeline("leader") == []
        first, last = cluster.timeline()[0], cluster.timeline()[-1]
        assert first.node in cluster
        assert 0 <= first.seconds <= last.seconds <= cluster.now
        assert [seen.event for seen in cluster.timeline() if seen.node == "n1"] == (
            cluster["n1"].events()
        )


def test_other_threads_can_read_during_a_run() -> None:
    with sim.Cluster(nodes=20) as cluster:
        stop, looks = threading.Event(), list[float]()

        def look() -> None:
            while not looks or not stop.is_set():  # once at least, however late it begins
                looks.append(cluster.now)
                assert len(cluster["n0"].all_nodes()) == 20

        onlooker = threading.Thread(target=look)
        onlooker.start()
        cluster.advance(60)
        stop.set()
        onlooker.join(SECONDS)
        assert looks == sorted(looks)
        assert looks[-1] <= cluster.now


def test_times_can_lie_beyond_the_life_of_a_claim() -> None:
    late = 36 * 86_400
    with sim.Cluster(nodes=2) as cluster:
        end = cluster.now + 1
        assert cluster.run_until(lambda: cluster.now >= end, timeout=late)
        assert cluster["n0"].events(since=late) == []


def test_ctrl_c_ends_a_long_advance() -> None:
    done = python("""
        import signal, threading
        from seafoam import sim

        signal.signal(signal.SIGINT, signal.default_int_handler)  # ignored behind a shell's &
        cluster = sim.Cluster(nodes=30)
        try:
            threading.Timer(0.3, signal.raise_signal, [signal.SIGINT]).start()
            cluster.advance(1e6)
        except KeyboardInterrupt:
            print("interrupted")
    """)
    assert (done.stdout, done.stderr) == ("interrupted\n", "")


def test_the_simulator_is_imported_lazily() -> None:
    done = python("""
        import sys, seafoam
        assert "seafoam.sim" not in sys.modules
        assert "sim" in dir(seafoam) and not hasattr(seafoam, "SimCluster")
        assert seafoam.sim is sys.modules["seafoam.sim"]
        print("fine")
    """)
    assert (done.stdout, done.stderr) == ("fine\n", "")


@pytest.mark.slow
@pytest.mark.parametrize(("file", "count"), [("test_failover.py", 8), ("test_sharing.py", 4)])
def test_the_examples(file: str, count: int) -> None:
    example = TREE / "examples" / "python" / file
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", str(example)],
        capture_output=True,
        text=True,
        timeout=SECONDS * 3,
        check=False,
    )
    assert done.returncode == 0, done.stdout
    assert f"{count} passed" in done.stdout


def test_groups_exchange_messages_and_share_work() -> None:
    with sim.Cluster(nodes=3, seed=2, lighthouses=3) as cluster:
        groups = [member.group("jobs") for member in cluster]
        cluster.run_until(lambda: all(len(group.members()) == 3 for group in groups), timeout=5)
        first = groups[0]
        sent, asked = first.publish(b"hello"), first.ask(b"load?", timeout=5)
        cluster.run_until(sent.done, timeout=5)
        cluster.advance(1)  # the request may arrive later
        for group in groups[1:]:
            events = group.events()
            assert [e.bytes for e in events if isinstance(e, MessageEvent)] == [b"hello"]
            (request,) = [e for e in events if isinstance(e, RequestEvent)]
            group.reply(request.id, group.name)
        cluster.run_until(asked.done, timeout=5)
        assert [(answer.bytes, answer.error) for answer in asked.answers()] == [(b"jobs", None)] * 2

        keys = {f"job {number}" for number in range(20)}
        for group in groups:
            group.share_exclusively(keys)
        cluster.run_until(lambda: sum(len(group.work()) for group in groups) == 20)
        lost = groups[2].work()
        assert groups[2].fence(lost[0]) is not None
        cluster.crash("n2")
        assert groups[2].work() == []
        with fails(match="no longer in the group jobs"):
            groups[2].fence(lost[0])
        cluster.run_until(lambda: {*groups[0].work(), *groups[1].work()} == keys)


def test_a_sender_reaches_a_part_of_a_group_and_owns_no_key() -> None:
    with sim.Cluster(nodes=3) as cluster:
        groups = [member.group("chat", reads=member.name != "n0") for member in cluster]
        cluster.run_until(lambda: all(len(group.members()) == 3 for group in groups))
        cluster.run_until(groups[0].publish(b"hello", to=cluster["n2"]).done)
        counts = [sum(isinstance(e, MessageEvent) for e in group.events()) for group in groups]
        assert counts == [0, 0, 1]
        owners = [groups[0].owner(f"key {number}") for number in range(50)]
        assert {owner and owner.name for owner in owners} == {"n1", "n2"}


def test_all_members_forget_a_dead_one() -> None:
    with sim.Cluster(nodes=3) as cluster:
        cluster.crash("n2")
        cluster.advance(5)
        assert str(cluster["n0"].forget("n2").status) == "dead"
        cluster.run_until(lambda: cluster["n1"].node("n2") is None)


def test_a_message_to_a_lost_member_of_a_group_fails() -> None:
    with sim.Cluster(nodes=2, seed=3) as cluster:
        one, other = (member.group("pair") for member in cluster)
        cluster.run_until(lambda: len(one.members()) == 2)
        cluster.crash("n1")
        sent = one.send("n1", b"late")
        with pytest.raises(SeafoamTimeoutError, match="n1"):
            cluster.run_until(sent.done)
        assert one.publish(b"alone").done()
        other.events()


def test_the_report_shows_keys_and_jobs() -> None:
    with sim.Cluster(nodes=5, seed=1, lighthouses=3) as cluster:
        groups = {member.name: member.group("feeds") for member in cluster}
        jobs = {name: cluster[name].job("mailer") for name in ("n3", "n4")}
        for group in groups.values():
            group.share_exclusively(["a", "b"])
        idle = cluster.work().groups["feeds"].keys["a"].idle
        assert idle is not None
        assert idle.reason in {"no_leader", "new_leader", "moving"}
        cluster.run_until(lambda: cluster.work().idle_count == 0)
        cluster.advance(2)
        report = cluster.run_until(cluster["n0"].survey_work().report)
        feeds, holder = report.groups["feeds"], cluster.leader("mailer")
        (worker,) = feeds.keys["a"].holders
        assert worker.token == groups[worker.name].token("a") is not None
        assert (feeds.key_count, feeds.idle_count, feeds.workers["n1"].listed_count) == (2, 0, 2)
        assert holder is not None
        job = jobs.pop(holder.name)
        assert report.jobs["mailer"].holders[0][:2] == (holder.name, job.term())
        assert report.jobs["mailer"].candidates == ["n3", "n4"]
        job.step_down()
        (other,) = jobs.values()
        cluster.run_until(other.is_leader, timeout=2)
        other.leave()
        cluster.run_until(job.is_leader, timeout=2)
        assert cluster.work("mailer").groups == {}


def test_one_node_wins_a_claim() -> None:
    with sim.Cluster(nodes=4, lighthouses=3) as cluster:
        claims = [member.claim("invoices", remember=86400 * 400) for member in cluster]
        cluster.run_until(lambda: all(claim.done() for claim in claims))
        assert [claim.has_won() for claim in claims].count(False) == 3
        cluster.cut("n3")
        lost = cluster["n3"].claim("reminders", remember="forever", timeout=1)
        assert lost.has_won() is None
        with pytest.raises(TypeError, match="has_won"):
            bool(lost)
        with pytest.raises(ValueError, match="forever"):
            cluster["n0"].claim("reminders")
        with pytest.raises(SeafoamTimeoutError, match="reminders"):
            cluster.run_until(lost.has_won, timeout=10)


def test_a_node_has_a_log() -> None:
    with sim.Cluster(nodes=4, lighthouses=3) as cluster:
        cluster["n0"].group("feeds").share(["a"])
        cluster["n1"].group("feeds").share_exclusively(["a"])
        cluster.advance(1)
        assert any(line.startswith("warn: n1 calls share_") for line in cluster["n0"].log())


@pytest.mark.parametrize("seconds", [1 / 3, 0.1 + 0.2, 1e-9])
def test_any_duration_can_be_simulated(seconds: float) -> None:
    cluster = sim.Cluster(nodes=2)
    cluster.advance(seconds)
    assert cluster.now == pytest.approx(seconds, abs=1e-6)
    with pytest.raises(SeafoamTimeoutError):
        cluster.run_until(lambda: None, timeout=seconds)

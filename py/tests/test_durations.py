"""Every duration can be a `timedelta`."""

import inspect
from datetime import timedelta

import pytest
import seafoam
from seafoam import blocking, sim
from support import own

NOT_DURATIONS = {"scheduled", "loss", "tcp_loss", "return"}
MOMENT = timedelta(milliseconds=10)


def test_every_public_method_converts_its_durations() -> None:
    exported = [
        getattr(module, name) for module in (seafoam, blocking, sim) for name in dir(module)
    ]
    methods = [
        method
        for class_ in filter(inspect.isclass, exported)
        for name, method in inspect.getmembers(class_, inspect.isfunction)
        if not name.startswith("_") and method.__module__.startswith("seafoam")
    ]
    assert blocking.Cluster.run_task in methods
    for method in methods:
        for name, annotation in method.__annotations__.items():
            assert "float" not in str(annotation) or name in NOT_DURATIONS, (method, name)
            # `broadcast` passes its timeout on to another public method.
            if "Duration" in str(annotation) and method.__name__ != "broadcast":
                call = "to_remember(" if name == "remember" else f'to_seconds("{name}"'
                assert call in inspect.getsource(method), (method, name)


def test_a_timedelta_counts_with_its_days_and_fractions(cluster: blocking.Cluster) -> None:
    with pytest.raises(seafoam.SeafoamTimeoutError):
        cluster.ready(2, timeout=MOMENT)
    with pytest.raises(seafoam.SeafoamValueError, match=r"timeout = -0\.01 "):
        cluster.ready(2, timeout=-MOMENT)


def test_another_type_is_rejected_with_the_name_of_the_argument() -> None:
    expected = "at_most takes seconds or a timedelta, not str"
    with blocking.Cluster(**own()) as cluster, pytest.raises(TypeError, match=expected):
        cluster.try_lock("report", at_most="5m")  # type: ignore[arg-type]


@pytest.mark.parametrize("flag", [True, False])
def test_a_boolean_is_no_duration(cluster: blocking.Cluster, flag: bool) -> None:
    with pytest.raises(TypeError, match=r"remember takes seconds.* not bool"):
        cluster.claim("order", remember=flag)
    with pytest.raises(TypeError, match=r"at_most takes seconds.* not bool"):
        cluster.try_lock("report", at_most=flag)


def test_settings_and_subscriptions_take_a_timedelta() -> None:
    with blocking.Cluster(**own(forget_dead_after_seconds=timedelta(days=1))) as cluster:
        assert cluster.get("forget_dead_after_seconds") == "86400"
        cluster.set_heartbeat_millis(timedelta(seconds=1.001))
        assert cluster.get("heartbeat_millis") == "1001"
        with pytest.raises(seafoam.SeafoamValueError, match=r"heartbeat_millis.*100\.5"):
            cluster.set_heartbeat_millis(timedelta(milliseconds=100.5))
        events = cluster.events(kinds=["broadcast"])
        assert (events.next(MOMENT), events.next_batch(MOMENT)) == (None, [])

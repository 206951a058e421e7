"""The log arrives at `logging`, or at the program's own logger."""

import logging
import threading
from collections.abc import Iterator
from queue import Empty, Queue

import pytest
import seafoam
from seafoam import LogLevel, _log, blocking
from support import SECONDS, fails, own, python, refuse_thread, until


@pytest.fixture(autouse=True)
def threshold() -> Iterator[None]:
    before = seafoam.log_level()
    seafoam.set_log_level(LogLevel.INFO)  # the setting of an earlier cluster outlasts it
    yield
    seafoam.set_log_level(before)
    seafoam.set_logger(None)


class Collector(logging.Handler):
    """Hands records over to the test."""

    def __init__(self) -> None:
        super().__init__(level=1)
        self.records: Queue[logging.LogRecord] = Queue()

    def emit(self, record: logging.LogRecord) -> None:
        self.records.put(record)


def test_levels_are_those_of_logging() -> None:
    logger, collector = logging.getLogger("seafoam"), Collector()
    before = logger.level
    logger.addHandler(collector)
    logger.setLevel(1)
    try:
        seafoam.set_log_level(LogLevel.ALL)
        expected = {"trace": 5, "debug": 10, "info": 20, "warn": 30, "error": 40, "fatal": 50}
        for word, number in expected.items():
            seafoam.log(word, f"a {word} line")
            record = collector.records.get(timeout=SECONDS)
            while record.getMessage() != f"a {word} line":
                record = collector.records.get(timeout=SECONDS)
            assert record.levelno == number
    finally:
        logger.removeHandler(collector)
        logger.setLevel(before)


def test_a_custom_logger_gets_the_lines() -> None:
    lines: Queue[tuple[LogLevel, str]] = Queue()
    seafoam.set_logger(lambda level, text: lines.put((level, text)))
    seafoam.set_log_level("warn")
    assert seafoam.log_level() is LogLevel.WARN
    seafoam.log(LogLevel.INFO, "not this")
    seafoam.log(LogLevel.WARN, "this")
    assert lines.get(timeout=SECONDS) == (LogLevel.WARN, "this")
    with pytest.raises(Empty):
        lines.get_nowait()


@pytest.mark.parametrize("error", [ValueError, SystemExit])
def test_a_logger_that_raises_stays_installed(
    caplog: pytest.LogCaptureFixture, error: type[BaseException]
) -> None:
    lines: Queue[str] = Queue()

    def fail(level: LogLevel, text: str) -> None:
        lines.put(text)
        raise error("on purpose")

    with caplog.at_level(logging.ERROR, logger="seafoam"):
        seafoam.set_logger(fail)
        for text in ("one", "two"):
            seafoam.log(LogLevel.ERROR, text)
            assert lines.get(timeout=SECONDS) == text
    assert "the logger failed" in caplog.text


def test_a_refused_thread_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:

    _log.stop()
    lines: Queue[str] = Queue()
    with monkeypatch.context() as full:
        full.setattr(threading.Thread, "start", refuse_thread)
        seafoam.set_logger(lambda _, text: lines.put(text))
        seafoam.log(LogLevel.ERROR, "to standard error")
    seafoam.log(LogLevel.ERROR, "to the logger")
    while lines.get(timeout=SECONDS) != "to the logger":
        pass


def test_invalid_calls_are_refused() -> None:
    with pytest.raises(TypeError, match="a logger is callable"):
        seafoam.set_logger("print")  # type: ignore[arg-type]
    with fails(match="one of all, trace"):
        seafoam.log("loud", "text")
    with fails(match="one of all, trace"):
        seafoam.set_log_level(99)


def test_lines_are_flushed_at_exit() -> None:
    done = python(
        """
        import logging, seafoam
        logging.basicConfig(format="%(name)s %(levelname)s %(message)s")
        with seafoam.blocking.Cluster():
            for number in range(100):
                seafoam.log("warn", f"line {number}")
        """
    )
    assert done.returncode == 0
    lines = [line for line in done.stderr.splitlines() if " line " in line]
    assert lines == [f"seafoam WARNING line {number}" for number in range(100)]


def lines_of(name: str) -> tuple[logging.Logger, Collector]:
    """Return a logger, and what it receives."""
    logger, collector = logging.getLogger(name), Collector()
    logger.handlers, logger.propagate = [collector], False
    logger.setLevel(logging.INFO)
    return logger, collector


def test_each_cluster_can_have_a_logger_of_its_own() -> None:
    common: Queue[str] = Queue()
    seafoam.set_logger(lambda _, text: common.put(text))
    made = []
    for name in ("north", "south"):
        logger, collector = lines_of(f"test.{name}")
        config = own(name=name, logger=logger)
        with blocking.Cluster(**config) as cluster:
            assert cluster.stats()["log_lines_lost"] == 0
        made.append((name, config["cluster_name"], collector))
    _log.stop()  # waits for the threads that call the loggers
    for name, cluster_name, collector in made:
        records = list(collector.records.queue)
        assert any(f"{name}: listens on" in record.getMessage() for record in records)
        origins = {(record.__dict__["cluster"], record.__dict__["node"]) for record in records}
        assert origins == {(cluster_name, name)}
    assert not [text for text in common.queue if "listens on" in text]


def test_a_logger_that_hangs_or_raises_delays_no_other_one(
    caplog: pytest.LogCaptureFixture,
) -> None:
    go = threading.Event()

    class Broken(logging.Handler):
        def handle(self, record: logging.LogRecord) -> bool:
            go.wait(SECONDS)
            raise ValueError("on purpose")

    slow, (logger, collector) = logging.Logger("slow"), lines_of("test.quick")
    slow.addHandler(Broken())
    with (
        blocking.Cluster(**own(logger=slow)) as cluster,
        blocking.Cluster(**own(logger=logger)) as other,
    ):
        collector.records.get(timeout=SECONDS)
        cluster.set_logger(logger)
        other.set_logger(None)
        with caplog.at_level(logging.ERROR, logger="seafoam"):
            go.set()
            until(lambda: "the logger failed" in caplog.text)


def test_the_logger_of_a_cluster_is_checked() -> None:
    with pytest.raises(TypeError, match=r"logger takes a logging\.Logger, not str"):
        blocking.Cluster(**own(logger="web"))
    with blocking.Cluster(**own()) as cluster, pytest.raises(TypeError, match="takes a logging"):
        cluster.set_logger(print)  # type: ignore[arg-type]
    with fails(match="closed"):
        cluster.set_logger(logging.getLogger("late"))


def test_records_name_their_cluster_by_default() -> None:
    done = python(
        """
        import logging, seafoam
        logging.basicConfig(format="%(cluster)s/%(node)s: %(message)s", level="INFO")
        seafoam.log("info", "a line")
        with seafoam.blocking.Cluster(cluster_name="shop", name="a"):
            pass
        """
    )
    assert "/: a line\n" in done.stderr
    assert "shop/a: a: listens on " in done.stderr

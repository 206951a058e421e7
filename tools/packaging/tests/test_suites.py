"""What `make packages TRY=suites` reads and leaves out."""

import pytest
from builder import left_out, suites
from builder.left_out import LEFT_OUT, LeftOut
from builder.platforms import PLATFORMS
from builder.tree import TREE

TESTS = {"python": TREE / "py" / "tests", "node": TREE / "node" / "test"}

PYTEST = """\
...s..F
=========================== short test summary info ============================
SKIPPED [2] tests/test_sim.py:12: reads /proc
SKIPPED [1] tests/test_log.py:40: reads /proc
SKIPPED [1] tests/test_relay.py:9: needs fork: there is none
FAILED tests/test_sim.py::test_payloads - AssertionError: 1 != 2
ERROR tests/test_hosts.py::test_cards[two] - OSError
1 failed, 731 passed, 4 skipped, 1 error in 92.31s (0:01:32)
"""
TAP = """\
TAP version 13
    ok 1 - inside of another one
ok 1 - a node joins
ok 2 - both agree # SKIP Linux alone
not ok 3 - a node leaves
1..3
# tests 4
# pass 2
# fail 1
# skipped 1
"""


@pytest.mark.parametrize("each", LEFT_OUT, ids=lambda each: each.tests)
def test_what_is_left_out_exists_and_has_a_reason(each: LeftOut) -> None:
    source = (TESTS[each.language] / each.file).read_text()
    if each.test:
        assert (f"def {each.test}(" if each.language == "python" else each.test) in source
    assert each.reason


def test_each_platform_leaves_out_its_own() -> None:
    for platform in PLATFORMS:
        where = {kind for each in left_out.of(platform, "python") for kind in each.where}
        assert ("windows" in where) == (platform.system == "windows")
        threaded = left_out.of(platform, "free-threaded-python")
        assert {each.tests for each in threaded} >= {"test_wheel.py"}
        assert any(not each.where for each in left_out.of(platform, "node"))


def test_results_of_pytest() -> None:
    outcome = suites.read_pytest(PYTEST)
    assert outcome.passed == 731
    assert outcome.skipped == {"reads /proc": 3, "needs fork: there is none": 1}
    assert [name.split(" - ")[0].split("::")[1] for name in outcome.failed] == [
        "test_payloads",
        "test_cards[two]",
    ]


def test_a_crash_of_pytest_is_no_success() -> None:
    outcome = suites.read_pytest("....\nSegmentation fault\n")
    assert (outcome.passed, outcome.failed) == (0, ["pytest did not end its run"])


def test_results_of_node() -> None:
    outcome = suites.Outcome()
    suites.read_tap("leave.test.mjs", 1, TAP, outcome)
    suites.read_tap("crash.test.mjs", 139, "TAP version 13\nok 1 - a node joins\n", outcome)
    assert outcome.passed == 2
    assert outcome.skipped == {"Linux alone": 1}
    assert outcome.failed == [
        "leave.test.mjs: a node leaves",
        "crash.test.mjs: ended with status 139",
    ]

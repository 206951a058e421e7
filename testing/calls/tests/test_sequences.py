"""Safety tests: never retried."""

import os
from dataclasses import replace

import pytest
from sequence import FORMS, Sequence

# Together, they have each decider. All end with `close`.
QUICK_SEEDS = {"asyncio": 6, "threads": 4, "node": 2, "c": 8}
# `make nightly` chooses a new one for each run.
FIRST_SEED = int(os.environ.get("FIRST_SEED", "0"))
BOUNDS = {"close", "close with callbacks", "removal", "cancellation"}
BOUNDS_OF_FORM = {
    "asyncio": BOUNDS,
    "threads": BOUNDS - {"cancellation"} | {"Ctrl-C", "removal of a running callback"},
    "node": BOUNDS,
    "c": BOUNDS | {"removal of a running callback"},
}

each_form = pytest.mark.parametrize("form", FORMS)


@each_form
def test_a_short_sequence(judged, form):
    judge = judged(replace(Sequence.of_seed(form, QUICK_SEEDS[form]), steps=40))
    assert judge.violations == []
    assert judge.slowest_s.keys() >= BOUNDS_OF_FORM[form]
    assert len({name for name, outcome in judge.outcomes if outcome == "ok"}) >= 10


@each_form
def test_a_leaked_lock_a_leaked_descriptor_and_a_slow_close_are_found(judged, form):
    judge = judged(Sequence(form, 0, "in-process", "close", steps=0, is_control=True))
    found = {text.partition(":")[0] for text in judge.violations}
    assert found == {"abandoned lock stays held", "descriptors remain", "slow close"}


@pytest.mark.slow
@each_form
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + 36))
def test_a_long_sequence(judged, form, seed):
    assert judged(Sequence.of_seed(form, seed), sanitize=True).violations == []


@pytest.mark.slow
@each_form
@pytest.mark.parametrize("seed", [100, 103, 106])
def test_a_sequence_with_postgresql(judged, database_url, form, seed):
    sequence = replace(Sequence.of_seed(form, seed), decider=database_url)
    assert judged(sequence, sanitize=True).violations == []


@pytest.mark.slow
@each_form
def test_closed_nodes_leave_nothing_behind(judged, form):
    # AddressSanitizer keeps freed memory, which would count as growth.
    judge = judged(replace(Sequence.of_seed(form, 8), steps=0, cycles=200))
    assert judge.violations == []
    assert judge.outcomes["close", "ok"] >= 200

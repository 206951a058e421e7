"""The licence texts that the Go module passes on."""

from dataclasses import replace

import pytest
from builder import bill, go_engine, notices
from builder.platforms import PLATFORMS
from builder.problem import ProblemError


def test_each_linked_crate_has_a_licence_text() -> None:
    crates = bill.crates(PLATFORMS, go_engine.CRATES)
    assert crates
    assert [crate.name for crate in crates if not notices.texts(crate)] == []


def test_a_crate_without_a_file_must_offer_our_licence() -> None:
    (crate,) = (it for it in bill.crates(PLATFORMS, go_engine.CRATES) if it.name == "graviola")
    assert "Apache License 2.0" in notices.texts(crate)[0]
    with pytest.raises(ProblemError, match="no licence text"):
        notices.texts(replace(crate, licence="Apache-2.0 AND ISC"))

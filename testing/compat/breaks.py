"""The known differences between the released interfaces and today's.

`test_names.py` fails on every other difference, and on an entry that matches nothing. A difference
belongs to the last release that had the old form.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from names.model import Fact


@dataclass(frozen=True)
class Difference:
    """Facts of a release that no longer hold."""

    language: str
    commit: str
    patterns: tuple[str, ...]
    """Texts of the form `NAME: PROPERTY`, in which `*` matches anything."""
    changelog: str = ""
    """For a break: a text of its entry under "Breaking changes" in CHANGELOG.md."""
    harmless: str = ""
    """Otherwise: why applications are not affected."""


def matches(pattern: str, fact: Fact) -> bool:
    """Return whether a pattern of a `Difference` describes a fact."""
    return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), ": ".join(fact)))


def _under(prefix: str, *patterns: str) -> tuple[str, ...]:
    return tuple(prefix + pattern for pattern in patterns)


_LONGER_NAMES = "the limit rose, so that nodes can have the names of hosts"
_NOT_CONSTRUCTED = "only the library constructs it: the arguments are private objects"

DIFFERENCES = (
    Difference(
        "node",
        "d1a975f",
        ("seafoam.StartConfig.onCallbackError: is *",),
        harmless="the function always received a `ClusterEvent`, never the global `Event`",
    ),
    Difference(
        "rust",
        "4a7dfba",
        ("seafoam::Settings: consists of *",),
        changelog="`Settings`",
    ),
    Difference("rust", "4a7dfba", ("seafoam::Stats: consists of *",), changelog="`Stats`"),
    Difference("rust", "4a7dfba", ("seafoam::Why: consists of *",), changelog="`Why`"),
    Difference(
        "rust",
        "4a7dfba",
        ("seafoam_proto::GroupFrameKind: consists of *",),
        changelog="`GroupFrameKind`",
    ),
    Difference(
        "rust",
        "4a7dfba",
        _under(
            "seafoam_proto::assignment::",
            *("Ask: *", "Ask::slots: *", "Ask::stopping: *", "Ask::weight: *"),
            *("Assignment: *", "Assignment::slots: *"),
            *("Change: Copy", "Change::added: *", "Change::removed: *"),
            *("Assigner::new: *", "Assigner::on_ask: *", "slot_of: *"),
            *("Worker::ask: *", "Worker::may_work: *", "Worker::on_answer: *"),
        ),
        changelog="`assignment`",
    ),
    Difference(
        "rust",
        "4a7dfba",
        ("seafoam_sim::swarm_options::Action: consists of *",),
        changelog="`swarm_options::Action`",
    ),
    Difference(
        "rust",
        "4a7dfba",
        _under("seafoam_sim::swarm_work::Workers", ": consists of *", "::groups: *", "::look: *"),
        changelog="`swarm_work::Workers`",
    ),
    Difference("rust", "8c08920", ("seafoam::Settings: consists of *",), changelog="`Settings`"),
    Difference(
        "rust",
        "8c08920",
        ("seafoam::api::value::Accepts: consists of *",),
        changelog="`api::value::Accepts`",
    ),
    Difference(
        "rust",
        "8c08920",
        ("seafoam::EVENT_FIELDS: *", "seafoam::api::event::EVENT_FIELDS: *"),
        changelog="`EVENT_FIELDS`",
    ),
    Difference(
        "rust", "8c08920", ("seafoam::Config::listen_port: *",), changelog="`Config::listen_port`"
    ),
    Difference("rust", "8c08920", ("seafoam_fork*",), changelog="`seafoam-fork`"),
    Difference(
        "rust",
        "8c08920",
        (
            *_under("seafoam_sim::", "memberlist*", "parallel::each_seed: *"),
            *_under(
                "seafoam_sim::scenario::",
                *("alone: *", "components: *", "lifeguard: *", "rapid: *"),
                *("Plan: consists of *", "Plan::patience: *", "Sample::mean: *"),
            ),
        ),
        changelog="`seafoam_sim::memberlist`",
    ),
    Difference(
        "rust",
        "8c08920",
        ("seafoam::Events: *", "seafoam::Events::*"),
        harmless="it has a type parameter, whose default is `Event`",
    ),
    Difference(
        "rust",
        "8c08920",
        _under("seafoam::ConfigKey: ", "Send", "Sync", "Unpin", "*UnwindSafe"),
        harmless="rustdoc omits the automatic traits of a type that is hidden now",
    ),
    Difference(
        "rust",
        "8c08920",
        _under("seafoam::proto::", "Notice::Keys::outcome: *", "leadership::ListFile::accepted: *"),
        harmless="the same type is written with another name",
    ),
    Difference(
        "rust",
        "8c08920",
        ("seafoam_sim::Cluster::why: *",),
        harmless="it takes `&self` instead of `&mut self`",
    ),
    Difference(
        "python",
        "4a7dfba",
        ("seafoam*.Tenure.__init__: *cluster*",),
        harmless=_NOT_CONSTRUCTED,
    ),
    Difference(
        "python", "8c08920", ("seafoam*.CallbackHandle.__init__: *",), harmless=_NOT_CONSTRUCTED
    ),
    Difference(
        "go",
        "8c08920",
        ("seafoam.Claim: *",),
        harmless="it had parameters of cgo, which no other package can name",
    ),
    Difference(
        "c",
        "8c08920",
        ("pthread_setcancelstate: *",),
        changelog="`pthread_setcancelstate`",
    ),
    Difference("c", "8c08920", ("SEAFOAM_LIMIT_NAME_BYTES: *",), harmless=_LONGER_NAMES),
    Difference("cpp", "8c08920", ("seafoam::limits::name_bytes: *",), harmless=_LONGER_NAMES),
    Difference("go", "8c08920", ("seafoam.LimitNameBytes: *",), harmless=_LONGER_NAMES),
    Difference("manifest", "8c08920", ("/limits/name_bytes: *",), harmless=_LONGER_NAMES),
)

"""The releases that today's build must stay compatible with, and their files.

A new release is one more row in `RELEASES`.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
BUILD = TREE / "build" / "compat"
# Cargo's folder for everything that is compiled from a released commit. The releases share their
# dependencies there.
TARGET = BUILD / "target"
CURRENT_TARGET = TREE / os.environ.get("CARGO_TARGET_DIR", "target")


class UnavailableError(Exception):
    """The files of a release are not in this clone."""


@dataclass(frozen=True)
class Packages:
    """The directories of the packages for Python and Node of one version."""

    python: Path
    node: Path


CURRENT_PACKAGES = Packages(TREE / "py" / "python", TREE / "node")


@contextmanager
def _building() -> Iterator[None]:
    """Keep other processes from compiling a release, because all share `TARGET`."""
    BUILD.mkdir(parents=True, exist_ok=True)
    with (BUILD / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@dataclass(frozen=True)
class Release:
    """One version that users run."""

    version: str
    commit: str
    corrected: dict[str, str] = field(default_factory=dict)
    """Tests of the release that demand what was a defect or use private parts, each with the
    reason: FILE::TEST, or FILE for a program that cannot leave out one of its tests."""
    replaced: dict[str, str] = field(default_factory=dict)
    """Files of the tests that expect what has changed, each with the reason: today's files are
    used."""
    adapted: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """Texts in files of the release, each followed by its replacement, because the file expects
    more than the documentation of the release promises."""
    broken: dict[str, str] = field(default_factory=dict)
    """Tests or files that demand documented behaviour which has changed, each with the change.
    CHANGELOG.md lists these breaks. The list must not grow."""

    @property
    def left_out(self) -> set[str]:
        """The tests and files that do not run."""
        return {*self.corrected, *self.broken}

    @property
    def name(self) -> str:
        """The version and the commit, because two releases can have one version."""
        return f"{self.version}-{self.commit[:7]}"

    @property
    def folder(self) -> Path:
        """Everything that is made from the commit."""
        return BUILD / self.commit[:7]

    def stored(self, name: str) -> Path:
        """Return the path of something that the release has stored."""
        return TREE / "testing" / "compat" / "stored" / self.commit[:7] / name

    def skipped(self, folder: str) -> list[str]:
        """Return the names of the tests in a directory that do not run."""
        found = [key for key in sorted(self.left_out) if key.startswith(folder) and "::" in key]
        return [key.partition("::")[2] for key in found]

    def tree(self) -> Path:
        """Return the files of the commit, taken out of git at the first call.

        Raises `UnavailableError` in a shallow clone that does not have the commit.
        """
        tree = self.folder / "tree"
        if tree.is_dir():
            return tree
        archive = subprocess.run(
            ["git", "archive", self.commit], cwd=TREE, capture_output=True, check=False
        )
        if archive.returncode != 0:
            raise UnavailableError(
                f"release {self.version} is commit {self.commit}, which this clone does not have; "
                f"`git fetch --unshallow` brings it ({archive.stderr.decode().strip()})"
            )
        self.folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.folder) as fresh:
            Path(fresh, "tree").mkdir()
            subprocess.run(["tar", "-x", "-C", f"{fresh}/tree"], input=archive.stdout, check=True)
            try:
                Path(fresh, "tree").rename(tree)
            except OSError:
                if not tree.is_dir():  # otherwise a concurrent test was faster
                    raise
        return tree

    def tree_to_compile(self) -> Path:
        """Like `tree`, but makes cargo rebuild what another release has left in `TARGET`.

        The releases have the same package names and version, and cargo compares only file times.
        """
        last = TARGET / "last-release"
        if not last.is_file() or last.read_text() != self.commit:
            for root in (*self.tree().rglob("lib.rs"), *self.tree().rglob("main.rs")):
                root.touch()
            TARGET.mkdir(parents=True, exist_ok=True)
            last.write_text(self.commit)
        return self.tree()

    @_building()
    def library(self) -> Path:
        """Return the folder of the shared library, compiled at the first call."""
        folder = self.folder / "lib"
        if not folder.is_dir():
            # Without optimisation, the encryption of a long message stalls the node for seconds.
            self._build("seafoam-ffi", opt_level=2)
            _install(TARGET / "debug" / "libseafoam.so", folder)
        return folder

    @_building()
    def command(self) -> Path:
        """Return the program `seafoam`, compiled at the first call."""
        program = self.folder / "seafoam"
        if not program.is_file():
            self._build("seafoam-cli")
            shutil.copy2(TARGET / "debug" / "seafoam", program)
        return program

    @_building()
    def packages(self) -> Packages:
        """Return the packages for Python and Node, compiled at the first call."""
        folder = self.folder / "packages"
        if not folder.is_dir():
            self._build("seafoam-py", "seafoam-node", "seafoam-cli")
            shutil.copy2(TARGET / "debug" / "seafoam", self.folder / "seafoam")
            fresh = self.folder / "packages.new"
            shutil.rmtree(fresh, ignore_errors=True)
            python = shutil.copytree(self.tree() / "py" / "python", fresh / "python")
            shutil.copy2(TARGET / "debug" / "lib_native.so", python / "seafoam" / "_native.abi3.so")
            node = shutil.copytree(self.tree() / "node", fresh / "node")
            code = "require('./lib/platform.js').platform()"
            platform = subprocess.check_output(["node", "-p", code], cwd=node, text=True).strip()
            shutil.copy2(TARGET / "debug" / "libseafoam_node.so", node / f"seafoam.{platform}.node")
            (node / "node_modules").symlink_to(TREE / "node" / "node_modules")
            fresh.rename(folder)
        return Packages(folder / "python", folder / "node")

    def _build(self, *packages: str, opt_level: int = 0) -> None:
        build = ["cargo", "build", "--quiet", "--locked", *(f"-p{name}" for name in packages)]
        # Level 0 compiles in half of the time.
        fast = {"CARGO_PROFILE_DEV_OPT_LEVEL": str(opt_level), "CARGO_PROFILE_DEV_DEBUG": "0"}
        subprocess.run(
            [*build, "--target-dir", str(TARGET)],
            cwd=self.tree_to_compile(),
            env={**fast, **os.environ},
            check=True,
        )


_NO_LEADER = "a node on loopback could not lead without lighthouses"
_GIVES_UP = "without a timeout, `publish` gives up on a member whose application does not read"
_STAYED = "a voter that was lost after a change of the list could not be removed"
_LOST_VOTER = {
    "sim/tests/world/relist.rs::a_change_is_rejected_until_all_lighthouses_have_the_previous_one": (
        _STAYED
    )
}
_FULL_MINUTE = {"py/frameworks/adapt_limits.py": "tests of `limits` failed across a full minute"}
_MUTE = "a datacenter that could not send did not report the loss of the others"
_ONE_WAY = {
    "sim/tests/world/datacenters.rs::a_one_way_partition_is_reported_by_the_side_that_receives_nothing": _MUTE  # noqa: E501
}
_SPLIT = "nodes whose seed is a load balancer stayed in separate clusters"
_OLD_RULES = {
    **_ONE_WAY,
    "proto/tests/engine/rules.rs::a_seed_that_advertises_another_address_is_contacted_only_once": (
        _SPLIT
    ),
}
_PAGE_SCRIPT = {
    "cli/tests/test_output.py::test_status_agrees_with_the_live_page": (
        "it calls private functions of the admin page's script with a model of its own"
    ),
}
# The test follows today's page, which also changes the directory and variables of its shell.
_TUTORIAL_SHELL = ('"cd examples/tutorial"', '"cd ", "unset SEAFOAM_KEYS"')
_CONTINUES = "without `stop_on_error`, `serve` continues after an exception of a handler"


def _start_leaderless(variable: str, group: str) -> tuple[str, str]:
    """Return a line of a test in C that starts a node, and one that starts it with `fallback`."""
    return (
        f'{variable} = start_node("{group}", "a", "");',
        f'{variable} = NULL; seafoam_config* leaderless = test_config("{group}", "a", "");'
        'CHECK(seafoam_config_set(leaderless, "fallback", "true", NULL) == SEAFOAM_OK);'
        f"CHECK(seafoam_cluster_start(leaderless, &{variable}, NULL) == SEAFOAM_OK);"
        "seafoam_config_free(leaderless);",
    )


def _with_last_arm(end: str) -> tuple[str, str]:
    """Return the end of a `match` in Rust, and the same with an arm for new variants."""
    return end, f"_ => unreachable!(),\n{end}"


# These tests need a node that can have no leader. On loopback, that takes `fallback` now.
_LEADERLESS = {
    "cpp/leadership.cpp": (
        'plain = start("plain", "a")',
        'plain(config("plain", "a").fallback(true))',
    ),
    "ffi-c/tests/leadership.c": _start_leaderless("plain", "plain"),
    "go/tenure_test.go": (
        "start(t).Leadership(soon(t))",
        "start(t, seafoam.WithFallback(true)).Leadership(soon(t))",
    ),
    "node/test/leadership.test.mjs": (
        "[plain] = await cluster(t)",
        "[plain] = await cluster(t, 1, { fallback: true })",
    ),
    "py/tests/test_leadership.py": ("own()) as plain", "own(fallback=True)) as plain"),
    "core/tests/net/leadership.rs": (
        "plain = start(config(&cluster_name()))",
        "plain = start(config(&cluster_name()).fallback(true))",
    ),
}

# No version promises the words of a message.
_REWORDED = {
    "core/tests/net/lifecycle.rs": (
        'assert_eq!(error.message(), "1 of 3 healthy members after 20 ms");',
        'assert!(error.message().starts_with("1 of 3 healthy members after 20 ms"));',
    ),
    "core/tests/net/validity.rs": (
        "are included, 2 needed; \\\n         included:",
        "are reachable, 2 needed; reachable:",
    ),
    "node/test/validity.test.mjs": (
        "are included, 2 needed; included:",
        "are reachable, 2 needed; reachable:",
    ),
}

# No version promises that further groups are refused for ever.
_MORE_GROUPS = (
    'refused(&"d".repeat(60)), Err(ErrorCode::Busy)',
    'refused(&"d".repeat(60)), Ok(())',
)

# Two tests expect no warning at all. Multicast without a key and a cluster name causes one now.
_NAMED_CLUSTER = {
    "core/tests/net/hosts/role.rs": ('[("listen_ip"', '[("cluster_name", "seafoam"), ("listen_ip"')
}

# A receiver cannot know whether a lost sender had more to say. Today's checkers differ only in
# allowing `lagged` then.
_LAGGED_AFTER_A_CRASH = dict.fromkeys(
    ("sim/src/swarm_groups/promises/broadcasts.rs", "sim/src/swarm_groups/promises/delivery.rs"),
    "the last messages of a sender that was killed or cut off were lost without `lagged`",
)

# The simulator of 0.2.0 uses `seafoam_proto::unstable`, which any release can change.
_UNSTABLE = {
    "sim/src/deployments/application.rs": (
        "|engine, now| engine.leave_all_groups(now)",
        "|_, _| ()",
    ),
    "sim/src/deployments/platform.rs": ("EngineExt::drain_tasks", "|_, _| ()"),
    "sim/src/store.rs": (
        "StoreRequest { name, write, .. }: StoreRequest,",
        "access: seafoam_proto::unstable::Access,",
        "let record = self.records.get(&name);",
        """use seafoam_proto::unstable::Access;
        let mut one = |name, write| self.serve(Access::Record { name, write }, clock);
        let (name, write) = match access {
            Access::Record { name, write } => (name, write),
            Access::ReadEach(all) => return StoreResponse::Each(
                all.into_iter().map(|name| one(name, None)).collect()),
            Access::WriteEach(all) => return StoreResponse::Each(
                all.into_iter().map(|(name, write)| one(name, Some(write))).collect()),
            Access::Rows(_) => unreachable!(),
        };
        let record = self.records.get(&name);""",
        "serve(request, clock)",
        "serve(request.access, clock)",
    ),
}

# No version promises that `defaults` rejects the number of a later one.
_LATER_DEFAULTS: dict[str, tuple[str, ...]] = {
    "proto/tests/engine/defaults.rs": ('resolve("0.4", "")', 'resolve("9.9", "")')
}

# More of the module `unstable`, as the simulators of versions 0.3.0 and 0.4.0 use it.
_HOLD_CHANGES: dict[str, tuple[str, ...]] = {
    "sim/src/run.rs": ("poll_hold_change", "advance_holds")
}
_NO_PIPELINING = (", pipelines: true", "")
_PIPELINED = {
    "sim/tests/world/store_load.rs::one_request_renews_a_thousand_rows_and_a_lock_takes_one_round_trip": (  # noqa: E501
        "a lock overtook the request in flight, so that slow commits made renewals time out"
    )
}

# No version promises that a command that succeeds writes no note to standard error.
_WITHOUT_NOTES = (
    "[done.stdout, done.stderr].concat()",
    "[done.stdout, if done.status.success() { Vec::new() } else { done.stderr }].concat()",
)
_NOTES: dict[str, tuple[str, ...]] = {"cli/tests/command/groups.rs": _WITHOUT_NOTES}

# Since 0.3.0, the tests use today's test server. Its manifests have the account in a separate file.
_ACCOUNT = ('apply("deployment.yaml")', 'apply("rbac.yaml")')

# Some tests compare all flags of a table exchange. Released nodes ignore the new one.
_WITHOUT_NEW_FLAG = ("{ flags, .. } => flags,", "{ flags, .. } => flags & !8,")
_KNOWN_FLAGS: dict[str, tuple[str, ...]] = dict.fromkeys(
    ("proto/tests/engine/instances.rs", "proto/tests/engine/joining.rs"), _WITHOUT_NEW_FLAG
)

# Today's tests of the caches need this helper.
_OUTPUT_OF = """def output_of(*arguments):
    done = python(*arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout
"""

# Replacements as in `Release.adapted`, which apply to the tests of all releases.
ADAPTED_IN_ALL: dict[str, tuple[str, ...]] = {
    # The test expects the documented limit that events cannot be pickled. Now they can.
    "py/tests/test_copies.py": ('with pytest.raises(TypeError, match="StatusEvent"):', "if event:"),
}

RELEASES = (
    Release(
        "0.1.0",
        "8c08920d4e919d7d181709830b5e34cb282ae5be",
        corrected={
            "core/tests/engine/hostile.rs::broadcasts_are_delivered_once_and_their_queue_is_bounded": (  # noqa: E501
                "the broadcasts of another member made those of this node fail with `busy`"
            ),
            "core/tests/engine/rules.rs::a_name_is_given_up_to_a_rival_that_speaks_and_to_no_other": (  # noqa: E501
                "a newcomer took the name of a running node"
            ),
            "core/tests/engine/rules.rs::a_seed_that_is_advertised_under_another_address_is_known_once_it_has_answered": _SPLIT,  # noqa: E501
            "core/tests/net/identity.rs::the_older_of_two_with_one_name_gives_way": (
                "a newcomer took the name of a running node"
            ),
            "core/tests/net/identity.rs::the_older_one_gives_way_also_where_nobody_else_had_heard_of_it": (  # noqa: E501
                "a newcomer took the name of a running node"
            ),
            "core/tests/net/messages.rs::tags_are_seen_by_all_from_the_start_and_as_they_change": (
                "the value of a tag could not end with white space"
            ),
            "core/tests/net_hostile.rs::garbage_is_counted_and_never_answered": (
                "a refused connection looked like that of a process that has ended"
            ),
            "core/tests/net_log.rs::the_library_holds_up_neither_signals_nor_whoever_waits_for_the_log": (  # noqa: E501
                "programs that a callback started inherited blocked signals"
            ),
            "ffi-c/tests/misuse.c": "a program could not start with the defaults by passing NULL",
            "fuzz/corpus/engine/5d8a6245ae1dd462": "a newcomer took the name of a running node",
            "node/test/process.test.mjs::workers that are terminated amid busy events harm nobody": (  # noqa: E501
                "the first subscription missed what had arrived before it"
            ),
            "py/tests/test_leadership.py::test_whoever_can_never_lead_is_told_at_once": _NO_LEADER,
            "py/tests/test_refused.py::test_nothing_works_before_the_start": (
                "a program could not subscribe before the start"
            ),
            "sim/tests/world/cluster.rs::of_two_living_nodes_with_one_name_the_older_run_learns_of_it": (  # noqa: E501
                "a newcomer took the name of a running node"
            ),
            "sim/tests/world/datacenters.rs::a_cut_of_one_way_is_told_of_where_nothing_is_heard_and_heals": _MUTE,  # noqa: E501
            "sim/tests/world/relist.rs::the_next_change_waits_for_every_lighthouse": _STAYED,
            "sim/tests/world/scenarios.rs::a_cluster_whose_tables_were_filled_does_as_one_that_came_together": (  # noqa: E501
                "a node at rest sent twice as many datagrams"
            ),
            "sim/tests/world/scenarios.rs::a_node_of_three_hundred_sends_at_rest_what_a_node_of_ten_does": (  # noqa: E501
                "a node at rest sent twice as many datagrams"
            ),
            "sim/tests/world/scenarios.rs::the_others_give_a_row_for_each_case": (
                "a node at rest sent twice as many datagrams"
            ),
            "sim/tests/world/swarm.rs::what_must_hold_holds_for_the_first_seeds": (
                "the event that a node left came before its last broadcasts"
            ),
            "sim/tests/world/swarm.rs::what_must_hold_holds_whatever_programs_do": (
                "the event that a node left came before its last broadcasts"
            ),
            "sim/tests/world/swarm.rs::what_seeds_of_programs_once_found_is_mended": (
                "the event that a node left came before its last broadcasts"
            ),
            "sim/tests/world/swarm.rs::what_seeds_once_found_is_mended": (
                "the event that a node left came before its last broadcasts"
            ),
            "sim/tests/world/validity.rs::beacons_cost_little": (
                "a node at rest sent as much without lighthouses as with them"
            ),
        },
        adapted={
            **_LEADERLESS,
            **_REWORDED,
            # No version promises that a longer name is refused for ever.
            "core/tests/engine/config.rs": ('"n".repeat(65)', '"n".repeat(254)'),
            "core/tests/engine/wire_hostile.rs": ('"x".repeat(65)', '"x".repeat(254)'),
            "py/tests/test_refused.py": ("takes 1 to 64 bytes", "takes 1 to 253 bytes"),
            # After 40 clusters the allocator still grows, which looks like a leak.
            "py/tests/test_lifecycle.py": ("cycles(40)", "cycles(1000)"),
            # The response to an announcement from the same host no longer waits for a timer.
            "fuzz/src/watch.rs": ("per_waiting: 0, others: 0 }", "per_waiting: 0, others: 1 }"),
            # No program can set tags with these names. They hold groups and metadata now.
            "fuzz/src/tags.rs": (
                "    Some(pairs)\n",
                '    pairs.remove("");\n    pairs.remove("=");\n    Some(pairs)\n',
            ),
        },
        replaced={
            "node/test/callbacks.test.mjs": "a flag of the manifest, true everywhere",
            "node/test/programs/stays.mjs": "a newcomer took the name of a running node",
            "scenarios/scenarios.json": "a newcomer took the name of a running node",
        },
    ),
    Release(
        "0.1.0",
        "4a7dfba0e35f586b102c390d77de4e7a58501d10",
        corrected={
            **_OLD_RULES,
            **_LOST_VOTER,
            "cli/tests/test_lead.py::test_without_voters_it_says_so": _NO_LEADER,
            "core/tests/net_admin.rs::the_documentation_lists_every_request": "the page has moved",
            "go/groups_test.go::TestExclusiveWorkNeedsLighthouses": _NO_LEADER,
            "proto/tests/engine/hostile.rs::broadcasts_are_delivered_once_and_their_queue_is_bounded": (  # noqa: E501
                "the broadcasts of another member made those of this node fail with `busy`"
            ),
            "node/test/group.test.mjs::exclusive work needs lighthouses": _NO_LEADER,
            "sim/tests/world/detection.rs::a_member_behind_a_firewall_that_drops_udp_is_logged_once": (  # noqa: E501
                "it depends on the member that chance selects for a table exchange"
            ),
            "sim/tests/world/swarm.rs::the_first_seeds_with_programs_violate_no_invariant": (
                "the broadcasts of other members took the room of this node's own"
            ),
            "sim/tests/world/validity.rs::beacons_add_few_bytes_to_datagrams": (
                "a cluster with voters never came to rest"
            ),
            "py/tests/test_group.py::test_exclusive_work_needs_lighthouses": _NO_LEADER,
            "py/tests/test_leadership.py::test_whoever_can_never_lead_is_told_at_once": _NO_LEADER,
        },
        adapted={
            **_LEADERLESS,
            "cli/tests/groups.rs": _WITHOUT_NOTES,
            "proto/tests/engine/runs.rs": _WITHOUT_NEW_FLAG,
            # An answer of the admin endpoint can gain fields.
            "core/tests/net_admin.rs": ("NODE_FIELDS, &[])", 'NODE_FIELDS, &["about"])'),
            # The sentence for people had wrong grammar. It still begins with the status.
            "cli/tests/test_agent.py": ('"b is dead for "', '"b is dead (for "'),
            **_REWORDED,
            "cpp/groups.cpp": (
                "[&] { b.share_exclusively(keys); }",
                '[&] { Cluster plain(config("plain", "a").fallback(true));'
                'plain.group("feeds").share_exclusively(keys); }',
            ),
            "ffi-c/tests/groups.c": (
                *_start_leaderless("cluster", "group-names"),
                # A program that has begun to leave can send its last messages.
                'CHECK(seafoam_group_publish(b.group, "x", 1, NULL, &error) == SEAFOAM_CLOSED);\n'
                "  seafoam_error_free(error);",
                "",
            ),
            # The protocol has new kinds of messages and records.
            "proto/tests/engine/wire_hostile.rs": (
                *("| Record::Want(_) => 0,", "| _ => 0,"),
                # Two records have gained a field, for which 0 means that it is absent.
                "        let plain = encode(&message, std::slice::from_ref(&record));",
                "let more = [&[0], &more[..]].concat();"
                "let plain = encode(&message, std::slice::from_ref(&record));",
            ),
            # A datagram can begin a later numbering, so that it need not wait for a connection.
            "proto/tests/engine/group_copies.rs": (
                "EPOCH + 1, &[message(1), message(2)]",
                "EPOCH - 1, &[message(1), message(2)]",
            ),
            "core/tests/net/groups.rs": (
                *_MORE_GROUPS,
                # A program that has begun to leave can send its last messages.
                *('assert_eq!(members[1].1.publish(b"x")', "// "),
            ),
            "proto/tests/engine/wire_support/json.rs": (
                *_with_last_arm("    }\n}\n\nfn elect("),
                *_with_last_arm("    }\n}\n\nfn witnesses("),
            ),
            # A node that leaves waits longer for a silent member, to which it owes an answer.
            "sim/tests/world/groups.rs": ("from_millis(200), is_left", "from_secs(2), is_left"),
            # Two tests search the warnings for "multicast". A missing cluster name causes one now.
            "py/tests/test_hosts.py": (
                'in told["warnings"] if all(',
                'in told["warnings"] if "cluster_name is not set" not in text and all(',
            ),
            # No version promises the words of a docstring.
            "py/tests/test_subclass.py": ("join the others", "the cluster"),
            "model/src/lib.rs": ("mod work;", "", "pub use work::", "// "),
            # A node that leaves the cluster now leaves its groups first, which ends their events.
            "scenarios/scenarios.json": (
                '"message a 68656c6c6f", "message a -"]',
                '"message a 68656c6c6f", "message a -", "closed"]',
            ),
            # A successor can begin before the test has seen the end of a killed process.
            "py/tests/exclusive.py": (
                "self.process.kill()\n        self.process.wait()\n",
                "self.stops.append(time.monotonic())\n        self.process.kill()\n"
                "        self.process.wait()\n",
            ),
        },
        replaced={"node/test/callbacks.test.mjs": "it makes every call of today's manifest"},
        broken={
            "core/tests/net/groups.rs::a_slow_reader_slows_the_sender_down": _GIVES_UP,
            "core/tests/net/groups.rs::messages_of_any_size_arrive_once_and_in_order": _GIVES_UP,
            "node/test/group.test.mjs::a signal ends serve, and the next reader gets what arrives": (  # noqa: E501
                "the application leaves the group when `serve` ends"
            ),
            "node/test/group.test.mjs::an exception of a handler rejects serve": _CONTINUES,
            "node/test/group.test.mjs::each message has a receipt of its own": (
                "`publish` right after `leave` sends instead of failing with `closed`"
            ),
            "py/tests/test_group.py::test_an_exception_of_a_handler_ends_serve": _CONTINUES,
            **dict.fromkeys(
                ("model/src/main.rs", "model/src/work.rs", "model/tests/work.rs"),
                "the state machines in `seafoam_proto::assignment` assign keys instead of slots",
            ),
        },
    ),
    Release(
        "0.1.0",
        "e02a003b7a9f7f31662f1f1f978c8e3343e92903",
        corrected={
            **_OLD_RULES,
            **_LOST_VOTER,
            **dict.fromkeys(
                (
                    "py/tests/test_shared.py::test_a_node_finds_the_process_on_a_lower_port",
                    "py/tests/test_shared.py::test_some_settings_keep_the_port_fixed",
                ),
                "they call private functions, whose rule is now in the core and is tested there",
            ),
            **_PAGE_SCRIPT,
            "go/ending_test.go::TestAWaitWithADeadlineIsOneCall": "it calls a private function",
        },
        adapted={
            **_NOTES,
            **_NAMED_CLUSTER,
            "proto/tests/engine/runs.rs": _WITHOUT_NEW_FLAG,
            # The test that is left out must still compile.
            "go/ending_test.go": (
                "seafoam.AwaitCondition(",
                "(func(context.Context, string, func(uintptr) error) error)(nil)(",
            ),
            # A flood is still bounded, but `busy` can come up to 64 MiB later: awaited sends need
            # that room, as they had it in 4a7dfba.
            "core/tests/net/groups.rs": (
                "let count = 2 * (limits::GROUP_QUEUE_BYTES",
                "let count = 4 * (limits::GROUP_QUEUE_BYTES",
                *_MORE_GROUPS,
            ),
            # By accident, this suite has a seed of another cluster. Claims now wait for such a
            # seed, because the node cannot know who decides.
            "py/frameworks/published.py": (
                '    os.environ["SEAFOAM_LISTEN_PORT"]',
                '    os.environ.pop("SEAFOAM_INITIAL_HOSTS", None)\n'
                '    os.environ["SEAFOAM_LISTEN_PORT"]',
            ),
            # No version promises the number of log lines. `publish` has gained a warning.
            "proto/tests/engine/group_slow.rs": (
                'matches!(&warnings[..], [text] if text.contains("peer")',
                'matches!(&warnings[..], [_, text] if text.contains("peer")',
            ),
            # `wire::Message` is documented as open.
            "proto/tests/engine/wire_support/json.rs": _with_last_arm("    }\n}\n\nfn elect("),
        },
        replaced={
            **_LAGGED_AFTER_A_CRASH,
            "core/tests/net/ciphers.rs": "it imports a cipher library, a private dependency",
            "node/test/callbacks.test.mjs": "it makes every call of today's manifest",
        },
    ),
    Release(
        "0.2.0",
        "ea68ba843da1f64628d3050db462efec1ce76685",
        corrected={
            **_OLD_RULES,
            **_PAGE_SCRIPT,
            "proto/tests/engine/group_revision.rs::a_tight_loop_of_posts_is_written_when_it_pauses_or_reaches_a_limit": (  # noqa: E501
                "posts to subjects were held for up to 30 ms"
            ),
            **dict.fromkeys(
                (
                    "sim/tests/world/subjects.rs::an_observer_gets_messages_and_lagged_but_no_requests",
                    "sim/tests/world/subject_faults.rs::deployments_lose_no_message",
                    "sim/tests/world/subject_faults.rs::the_guarantees_hold_for_many_seeds",
                ),
                "the last messages of a sender that was declared dead were lost without `lagged`",
            ),
        },
        adapted={
            **_NOTES,
            **_NAMED_CLUSTER,
            **_UNSTABLE,
            **_KNOWN_FLAGS,
            "cli/tests/test_tutorial.py": ('"make wheels"', '"rm -f dist"', *_TUTORIAL_SHELL),
            "py/tests/support.py": ("def python(", f"{_OUTPUT_OF}\n\ndef python("),
            # The test removes the optional dependencies from its class path. There is a new one.
            "java/spring/src/test/java/seafoam/spring/BareTest.java": (
                "(spring-boot-actuator|",
                "(HikariCP|spring-boot-actuator|",
            ),
        },
        replaced={
            "node/test/callbacks.test.mjs": "it makes every call of today's manifest",
            **_LAGGED_AFTER_A_CRASH,
            "testing/fuzz/src/watch.rs": "it counts each `lagged` as a received message",
            **dict.fromkeys(
                ("py/frameworks/test_caches.py", "py/frameworks/test_projects.py"),
                "they read private state of the caches, which is now in the core",
            ),
        },
    ),
    Release(
        "0.3.0",
        "e82fdf1eba7520139625a8eec86bbf8e63a1558c",
        corrected=_OLD_RULES | _PIPELINED,
        replaced=_FULL_MINUTE,
        adapted={
            **_LATER_DEFAULTS,
            **_HOLD_CHANGES,
            **_KNOWN_FLAGS,
            **_NOTES,
            "sim/src/store/rows.rs": _NO_PIPELINING,
            # Two tests need the default log level, which an earlier file has changed.
            "py/tests/test_log.py": (
                "    yield\n",
                '    seafoam.set_log_level("info")\n    yield\n',
            ),
            # A slow process also warns that the record of the claims is nearly full.
            "cli/tests/test_kubernetes.py": (
                *_ACCOUNT,
                "import ssl",
                "import re, ssl",
                'claim("0.3") == "ran"',
                r're.fullmatch(r"ran(\n.*the claim table is .* full.*)?", claim("0.3"))',
            ),
            "cli/tests/test_tutorial.py": ('"make wheels"', '"rm -f dist"', *_TUTORIAL_SHELL),
            # `lock` failed after 30 s, although its docstring promised to wait through an outage.
            "sim/tests/world/locks.rs": ("(None, 30), ", ""),
            # Replicas that started together lost messages without `lagged`. Today's rig checks that
            # each such report follows a loss.
            "cli/tests/rig/production/message_checks.py": (
                'Traffic) if step.kind == "lagged"',
                'Traffic) if step.kind == "lagged" and step.at > history.all(Traffic)[0].at + 5',
            ),
        },
    ),
    Release(
        "0.4.0",
        "d1a975f543951192aa55f64034b22b08745692f6",
        corrected=_ONE_WAY | _PIPELINED,
        replaced=_FULL_MINUTE,
        adapted={
            **_LATER_DEFAULTS,
            **_HOLD_CHANGES,
            **_KNOWN_FLAGS,
            **_NOTES,
            "cli/tests/test_kubernetes.py": _ACCOUNT,
            "cli/tests/test_tutorial.py": _TUTORIAL_SHELL,
            "sim/src/coordination/store/rows.rs": _NO_PIPELINING,
            "sim/src/trace.rs": ('(["group_frame"])', '(["group_frame", "hold_change"])'),
            "sim/tests/world/map_calls.rs": (
                "as_cache(self.id.unwrap())",
                "as_cache(self.id.unwrap(), false)",
            ),
        },
    ),
    Release(
        "0.5.0",
        "4aa7a83ed7580fadd90d370d4a661354fbc23e0c",
        corrected={
            "sim/tests/world/age.rs::a_node_learns_of_an_early_death_that_it_has_missed": (
                "a table made members suspected without a ping, and after a cut nearly all of them"
            )
        },
        replaced={"go/export_test.go": "it gives the tests of callbacks their private state"},
        adapted={
            "cli/tests/test_kubernetes.py": _ACCOUNT,
            # With this lease, a stall of half a second ends a command that the test then looks for.
            "cli/tests/hosts.py": ("LEASE_MILLIS = 1500", "LEASE_MILLIS = 6000"),
            # No version promises that `defaults` rejects the number of a later one.
            "proto/tests/engine/defaults.rs": ('resolve("0.6", "")', 'resolve("9.9", "")'),
            **_KNOWN_FLAGS,
            # The test expects an empty standard error. A collected group that stays for its
            # presence entries now logs a warning.
            "node/test/process.test.mjs": (
                "await outputOf('presence.mjs', [], { flags: ['--expose-gc'] }), 'api\\n')",
                "(await program('presence.mjs', [], { flags: ['--expose-gc'] })).out, 'api\\n')",
            ),
        },
    ),
)
# The releases that have groups, the admin endpoint and the command `seafoam`.
WITH_GROUPS = RELEASES[1:]
# The releases that have claims, jobs, the kernel lock, the framework integrations and Java.
WITH_CLAIMS = RELEASES[2:]
# The releases that have the arbiter, tasks, locks, subjects and the starter for Spring Boot.
WITH_ARBITER = RELEASES[3:]
# The releases that have rows, maps and `udp = false`.
WITH_ROWS = RELEASES[4:]
# The releases whose elections become slow with age.
WITH_AGING = RELEASES[:6]


def current_library(folder: Path) -> Path:
    """Create a directory with today's shared library, and return it.

    PROFILE=debug takes the debug build, LIBRARY_DIR=folder a library that was built elsewhere.
    """
    built = os.environ.get("LIBRARY_DIR")
    if built is None:
        profile = os.environ.get("PROFILE", "release")
        _build_current("-p", "seafoam-ffi", *(["--release"] * (profile == "release")))
        built = str(CURRENT_TARGET / profile)
    _install(Path(built) / "libseafoam.so", folder)
    return folder


def current_command() -> Path:
    """Return today's program `seafoam`. SEAFOAM=file takes one that was built elsewhere."""
    if built := os.environ.get("SEAFOAM"):
        return Path(built).resolve()
    _build_current("-p", "seafoam-cli")
    return CURRENT_TARGET / "debug" / "seafoam"


def _build_current(*arguments: str) -> None:
    """Call cargo, unless BUILT=1 says that the test runner has done so."""
    if os.environ.get("BUILT") != "1":
        subprocess.run(["cargo", "build", "--quiet", "--locked", *arguments], cwd=TREE, check=True)


def _install(library: Path, folder: Path) -> None:
    """Copy a library to where the loader finds it under its soname."""
    fresh = folder.with_name(f"{folder.name}.new")
    shutil.rmtree(fresh, ignore_errors=True)
    fresh.mkdir(parents=True)
    shutil.copy2(library, fresh / "libseafoam.so.0")
    (fresh / "libseafoam.so").symlink_to("libseafoam.so.0")
    fresh.rename(folder)


if __name__ == "__main__":
    try:
        for each in RELEASES:
            each.library()
    except UnavailableError as error:
        sys.exit(str(error))

"""Rules for the hosted workflows that actionlint does not check."""

import re
from pathlib import Path
from typing import Any

import yaml
from testrun.steps import SCENARIOS, STEPS

TREE = Path(__file__).resolve().parents[2]
GITHUB = TREE / ".github"


def jobs(workflow: str) -> dict[str, Any]:
    found: dict[str, Any] = yaml.safe_load((GITHUB / "workflows" / workflow).read_bytes())["jobs"]
    return found


def test_actions_of_others_are_pinned_by_commit() -> None:
    text = "".join(path.read_text(encoding="utf-8") for path in GITHUB.rglob("*.yml"))
    used = re.findall(r"uses: (?!\./)(\S+)", text)
    assert used
    assert [each for each in used if not re.fullmatch(r".+@[0-9a-f]{40}", each)] == []


def test_nothing_is_published_before_the_tests_and_the_trials_pass() -> None:
    release = jobs("release.yml")
    assert release["test"]["uses"] == "./.github/workflows/ci.yml"
    assert release["check"]["uses"] == "./.github/workflows/release-check.yml"
    publishing = [job for job in release.values() if "id-token" in job["permissions"]]
    assert publishing
    assert all({"test", "check", "try"} <= set(job["needs"]) for job in publishing)


def test_the_page_of_a_release_needs_the_approval_but_no_registry() -> None:
    page = jobs("release.yml")["github"]
    assert (page["needs"], page["environment"]) == (["test", "check", "try", "attest"], "release")


def test_every_scenario_with_checkers_runs_each_night() -> None:
    source = (TREE / "sim" / "src" / "command" / "workloads.rs").read_text(encoding="utf-8")
    scenarios = {"matrix", *re.findall(r'^ +\("(\w+)", \d+, ', source, re.MULTILINE)}
    assert set(jobs("nightly.yml")["simulator"]["strategy"]["matrix"]["scenario"]) == scenarios
    assert set(SCENARIOS) == scenarios - {"maps", "matrix"}


def test_each_push_checks_the_starter_and_the_build_without_runtime() -> None:
    labels = jobs("ci.yml")["more"]["strategy"]["matrix"]["step"]
    assert set(labels) <= {step.label for step in STEPS}
    assert {"bindings/spring starter", "builds/engine without runtime"} <= set(labels)

"""What a person sees: a line for each step, and the lines of the logs that name a failure."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from testrun.counts import Counts, plain_text
from testrun.flaky import go_failures
from testrun.model import MINUTE, Outcome, Result, Step
from testrun.notes import NO_REASON

TAIL_LINES = 40
EVIDENCE_LINES, EVIDENCE_WIDTH = 6, 160

# How the test runners name what failed. Hosted services may keep only the end of the output, so the
# run repeats these lines there.
_EVIDENCE = re.compile(
    r"FAILED|--- FAIL|^not ok|^\u2716|panicked at|CHECK\(|REQUIRE\(|AssertionError|assertion failed"
    r"|(?:Address|Leak|Thread)Sanitizer|runtime error|DATA RACE|exit status|^error|^=> "
)


def progress(place: str, result: Result, log: Path) -> str:
    """Return the line of a step that has ended, and the end of its log if it failed."""
    detail = result.reason or ("" if result.counts == Counts(passed=1) else result.counts.line())
    if result.flaky:
        detail += f" (repeated: {', '.join(result.flaky)})"
    if result.retries:
        detail += f" (retries within tests: {len(result.retries)})"
    head = f"{place} {result.step.label:<46} {result.seconds:>6.1f} s"
    head += f" {result.processor_s:>6.1f} s cpu"
    line = f"{head}  {result.outcome.value}  {detail}".rstrip()
    return f"{line}\n{tail(log)}" if result.outcome is Outcome.FAILED and log.exists() else line


def summary(seconds: float, ended: int, steps: int, running: Mapping[str, float]) -> str:
    """Return the line that shows how far a run is. `running` has the seconds of each such step."""
    names = "; ".join(f"{name} ({it / MINUTE:.0f} min)" for name, it in running.items())
    return f"     ...  {seconds / MINUTE:.0f} min, {ended} of {steps} steps ended; running: {names}"


def totals(seconds: float, results: Sequence[Result], reused: int) -> str:
    """Return the line of a whole run. Its retries include those of the `reused` earlier passes."""
    retries = sum(len(each.flaky) + len(each.retries) for each in results)
    steps = f"steps: {len(results)}, reused passes: {reused}, retries: {retries}"
    return f"{seconds / MINUTE:.1f} minutes; {steps}"


def part(name: str, results: Sequence[Result], reused: int) -> str:
    """Return the line of a part. Its times include those of the `reused` earlier passes."""
    minutes = sum(each.seconds for each in results) / MINUTE
    processor_minutes = sum(each.processor_s for each in results) / MINUTE
    counts = sum((each.counts for each in results), Counts())
    line = f"part {name:<24} {minutes:>5.1f} min {processor_minutes:>5.1f} min cpu  {counts.line()}"
    return f"{line} ({reused} of {len(results)} steps passed earlier)" if reused else line


def tail(log: Path) -> str:
    """Return the last lines of a log, indented, under the name of the file."""
    lines = log.read_text(errors="replace").splitlines()
    left_out = len(lines) - TAIL_LINES
    head = f"    --- {log.parent.name}/{log.name}"
    if left_out > 0:
        head += f" ({left_out} lines above)"
    return "\n".join([head, *(f"    | {line}" for line in lines[-TAIL_LINES:])])


def evidence(log: Path) -> list[str]:
    """Return the first lines of a log that name a failure, cut to a width, without repetitions.

    A line that is continued (`panicked at x.rs:7:`, `error: |-`) is returned with the next one.
    """
    if not log.exists():
        return []
    found: dict[str, None] = {}
    promised = False
    output = plain_text(log.read_text(errors="replace"))
    for name, messages in go_failures(output).items():
        found |= dict.fromkeys(f"{name}: {text}"[:EVIDENCE_WIDTH] for text in messages[-2:])
    for line in output.splitlines():
        text = line.strip()
        if text and (promised or (_EVIDENCE.search(text) and not text.startswith("$ "))):
            found[text[:EVIDENCE_WIDTH]] = None
            promised = text.endswith((":", "|-"))
    return list(found)[:EVIDENCE_LINES]


def findings(results: Sequence[Result], logs: Path) -> list[str]:
    """Return the skips and retries, and then the failures with the lines of the logs for them."""
    found = [line for result in results for line in _skips(result)]
    found += [
        f"retried: {result.step.label}: {retry[: 2 * EVIDENCE_WIDTH]}"
        for result in results
        for retry in result.retries
    ]
    for result in results:
        step = result.step
        if result.counts.failed:
            found.append(_finding("failed", step, result.reason, logs / step.log_name))
        elif result.flaky:
            names = ", ".join(result.flaky)
            found.append(_finding("flaky", step, names, logs / step.first_log_name))
    return found


def _skips(result: Result) -> list[str]:
    reasons = dict(result.skips)
    if (unexplained := result.counts.skipped - sum(reasons.values())) > 0:
        reasons[NO_REASON] = unexplained
    label = result.step.label
    return [f"skipped: {label}: {reason} ({count})" for reason, count in reasons.items()]


def _finding(what: str, step: Step, reason: str, log: Path) -> str:
    lines = (f"    {line}" for line in evidence(log))
    return "\n".join([f"{what}: {step.label}: {reason}", *lines])

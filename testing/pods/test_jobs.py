"""The command `seafoam` as process 1 of the pod in job.yaml."""

import json
import signal

import pytest
import yaml
from kubernetes import poll

from stores import TOP

NAMESPACE = "--namespace=jobs"
WAITS = "trap 'exit 9' TERM; echo started; sleep 600 & wait"
KILLS_ITSELF = "kill -KILL $$$$"  # Kubernetes reads $$ as one $


class Job:
    """A Job of the example, optionally with another command."""

    def __init__(self, cluster, *command: str) -> None:
        manifest = (TOP / "examples/deploy/job.yaml").read_text()
        if command:
            job = yaml.safe_load(manifest)
            job["spec"]["template"]["spec"]["containers"][0]["command"] = ["seafoam", *command]
            job["spec"]["backoffLimit"] = 0  # the tests read the exit code of the first pod
            manifest = json.dumps(job)
        self._cluster = cluster
        self._name = self._kubectl(
            "create", "--filename=-", "--output=name", stdin=manifest
        ).strip()

    def _kubectl(self, *words: str, stdin: str = "") -> str:
        return self._cluster.kubectl(NAMESPACE, *words, stdin=stdin)

    def log(self) -> str:
        return self._kubectl("logs", self._name)

    def terminate(self, after: str) -> None:
        poll(f"the log has {after!r}", lambda: after in self.log())
        self._cluster.send_signal("jobs", self._name, "TERM")

    def exit_code(self) -> int:
        selector = f"--selector=job-name={self._name.partition('/')[2]}"
        code = "--output=jsonpath={..containerStatuses[0].state.terminated.exitCode}"
        return int(poll("the pod has exited", lambda: self._kubectl("get", "pods", selector, code)))


@pytest.fixture(scope="module")
def cluster(site):
    kubectl = site.cluster.kubectl
    kubectl("create", "namespace", "jobs")
    kubectl("label", "namespace", "jobs", "pod-security.kubernetes.io/enforce=restricted")
    kubectl(
        NAMESPACE, "create", "secret", "generic", "shop-keys", f"--from-literal=keys={'7' * 64}"
    )
    kubectl(NAMESPACE, "apply", "--filename=examples/deploy/rbac.yaml")
    yield site.cluster
    kubectl("delete", "namespace", "jobs", "--wait=false")


def test_the_example_runs_its_command_once(cluster) -> None:
    jobs = [Job(cluster), Job(cluster)]
    assert [job.exit_code() for job in jobs] == [0, 0]
    assert sorted(job.log() for job in jobs) == ["", "announced\n"]


def test_exit_codes_and_signals_pass_through(cluster) -> None:
    def jobs(name: str, script: str) -> list[Job]:
        forms = (("once", name), ("once", "--task", name), ("lead", "--job", name))
        return [Job(cluster, *form, "--", "sh", "-c", script) for form in forms]

    failing, killed = jobs("failing", "exit 7"), jobs("killed", KILLS_ITSELF)
    waiting = jobs("waiting", WAITS)
    for job in waiting:
        job.terminate(after="started")
    codes = [[job.exit_code() for job in group] for group in (failing, killed, waiting)]
    assert codes == [[7] * 3, [128 + signal.SIGKILL] * 3, [9] * 3]

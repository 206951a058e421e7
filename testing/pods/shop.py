"""One recipe of the manual in a namespace of its own, and what an operator does with it."""

import re
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from history import EXCLUSIVE, History
from kubernetes import PATIENCE_S, Cluster, poll

from harness import StuckError, until
from stores import TOP

MANUAL = TOP / "docs/reference/kubernetes.md"
REPLICAS = 3
MAP_LEASE_S = 90


@dataclass(frozen=True)
class Recipe:
    """A way to deploy the application."""

    name: str
    file: str
    """The file in examples/deploy that has the application's pods."""
    workload: str = "deployment/shop"
    agents: int = 0
    coordinates: bool = True

    def commands(self) -> list[str]:
        """Return the commands of the manual that deploy it."""
        blocks = re.findall(r"```sh\n(.*?)```", MANUAL.read_text(), re.DOTALL)
        (block,) = (it for it in blocks if f"-f examples/deploy/{self.file}" in it)
        return str(block).replace("\\\n", "").splitlines()


LEASES = Recipe("leases", "deployment.yaml")
POSTGRES = Recipe("postgres", "deployment-postgres.yaml")
VOTERS = Recipe("voters", "kubernetes.yaml", "statefulset/shop")
AGENTS = Recipe("agents", "deployment-voters.yaml", agents=3)
MEMBERS = Recipe("members", "deployment-members.yaml", coordinates=False)
RECIPES = (LEASES, POSTGRES, VOTERS, AGENTS, MEMBERS)


@dataclass
class Shop:
    """The application, deployed by one recipe."""

    cluster: Cluster
    recipe: Recipe
    history: History
    measured_from: float = 0.0
    """The time from which a pause of the job counts for the current test."""

    def kubectl(self, *words: str, stdin: str = "") -> str:
        """Run kubectl in the namespace."""
        return self.cluster.kubectl(f"--namespace={self.recipe.name}", *words, stdin=stdin)

    def deploy(self, database_url: str) -> None:
        """Create the namespace, and type the commands of the manual."""
        name = self.recipe.name
        self.kubectl("create", "namespace", name)
        self.kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted")
        config = self.cluster.write_kubeconfig(f"{name}.kubeconfig", name)
        exports = f"export KUBECONFIG={config} DATABASE_URL={database_url}"
        began = time.time()
        self.cluster.control.shell("\n".join([exports, *self.recipe.commands()]), PATIENCE_S)
        self.await_start(began)

    def apply(self, image: str | None = None) -> None:
        """Apply the application's file, optionally with another image."""
        text = (TOP / "examples/deploy" / self.recipe.file).read_text()
        if image:
            text = text.replace("image: shop", f"image: {image}")
        self.kubectl("apply", "--filename=-", stdin=text)

    def delete(self) -> None:
        """Delete the objects of the application's file, and wait until its pods are gone."""
        self.kubectl("delete", f"--filename=examples/deploy/{self.recipe.file}")
        self.await_stop()

    def delete_and_apply(self) -> None:
        """Delete the application, and start it again."""
        began = time.time()
        self.delete()
        self.apply()
        self.await_start(began)
        self.assert_orderly_restart(began)

    def assert_orderly_restart(self, stopped: float) -> None:
        """Fail unless each replica has left, and the new ones have not waited for a lease."""
        assert len(self.history.since(stopped, "left")) == REPLICAS
        first_count = self.history.since(self.history.stops[-1], "count")[0]
        assert first_count.at - stopped < MAP_LEASE_S * 0.8

    def set_variables(self, *assignments: str) -> None:
        """Begin a rollout with other variables. `NAME-` removes one."""
        self.kubectl("set", "env", self.recipe.workload, *assignments)

    def scale(self, replicas: int) -> None:
        """Change the number of replicas."""
        self.kubectl("scale", self.recipe.workload, f"--replicas={replicas}")

    def crash(self, pod: str) -> None:
        """Make the process of a pod exit without leaving."""
        # All processes of the pod but the first, which the application must not be.
        self.cluster.send_signal(self.recipe.name, pod, "USR1", process=-1)

    def crash_and_await_restart(self, pod: str) -> None:
        """Crash the process of a pod, and wait until the next one has started."""
        began = time.time()
        self.crash(pod)
        until("the pod has restarted", lambda: self.history.since(began, "ready"), PATIENCE_S)

    def pods(self) -> list[dict[str, Any]]:
        """Return the application's pods, including those that are stopping."""
        return self.cluster.items("pods", f"--namespace={self.recipe.name}", "--selector=app=shop")

    def ready_pods(self) -> set[str]:
        """Return the names of the pods that are ready and not stopping."""
        return {
            pod["metadata"]["name"]
            for pod in self.pods()
            if "deletionTimestamp" not in pod["metadata"]
            and any(status["ready"] for status in pod["status"].get("containerStatuses", []))
        }

    def job_holder(self) -> str:
        """Return the pod that works on the job."""
        now = time.time()
        return until("the job runs", lambda: self.history.since(now, "job"), PATIENCE_S)[-1].pod

    def await_waiting(self, reason: str, pods: int = 1) -> None:
        """Wait until some containers cannot start, for a reason that matches a pattern."""

        def waiting() -> int:
            statuses = [pod["status"].get("containerStatuses", []) for pod in self.pods()]
            return sum(bool(re.search(reason, str(status))) for status in statuses)

        poll(f"{pods} pods show {reason}", lambda: waiting() >= pods)

    def await_stop(self) -> None:
        """Wait until no pod is left."""
        poll("the pods are gone", lambda: not self.pods())
        self.history.stops.append(time.time())

    def await_start(self, began: float) -> None:
        """Wait for a start from zero pods. The job's pause counts from the last process's start."""
        self.await_rollout()
        self.measured_from = self.history.since(began, "start")[-1].at

    def await_rollout(self, replicas: int = REPLICAS) -> None:
        """Wait until Kubernetes has replaced all pods, and the application works in them."""
        self.kubectl("rollout", "status", self.recipe.workload)
        ready = poll(
            f"{replicas} pods are ready",
            lambda: pods if len(pods := self.ready_pods()) == replicas else set(),
        )
        self.await_work(ready, members=replicas + self.recipe.agents)

    def await_work(self, pods: set[str], members: int | None = None) -> None:
        """Wait until these pods use every feature from now on, and count this many members."""
        began = time.time()
        try:
            until("the application works", lambda: not self._idle(began, pods, members), PATIENCE_S)
        except StuckError as error:
            raise StuckError(f"{error}; missing: {self._idle(began, pods, members)}") from None

    def _idle(self, began: float, pods: set[str], members: int | None) -> list[str]:
        """Return the features that have not worked since a time."""
        since, idle = self.history.since, []
        heard = {(it.value[0].partition("/")[0], it.pod) for it in since(began, "message")}
        pairs = {(sender, receiver) for sender in pods for receiver in pods - {sender}}
        idle += [f"messages from {sender} to {receiver}" for sender, receiver in pairs - heard]
        counted = {it.pod: it.value for it in since(began, "members")}
        idle += [f"members in {pod}" for pod in pods if members and counted.get(pod) != members]
        if self.recipe.coordinates:
            idle += [f"map in {pod}" for pod in pods - {it.pod for it in since(began, "count")}]
            idle += [kind for kind in EXCLUSIVE if not {it.pod for it in since(began, kind)} & pods]
        return idle

    def await_status(self, text: str) -> None:
        """Wait until `seafoam status` in a pod succeeds with a text."""
        status = ("exec", self.recipe.workload, "--", "seafoam", "status")
        poll(f"the status has {text!r}", lambda: text in self.kubectl(*status))

    def describe(self) -> str:
        """Return the pods, their volumes, and the last lines of the nodes' logs."""
        lines = self.history.since(0, "log", "error", "failure", "start", "stop", "left")[-40:]
        log = [f"{it.at:.1f} {it.process} {it.kind} {it.value or ''}" for it in lines]
        try:
            objects = self.kubectl("get", "pods,persistentvolumeclaims", "--output=wide")
            return "\n".join([objects, *log])
        except ChildProcessError:
            return "\n".join(log)


def in_each(shops: Iterable[Shop], step: Callable[[Shop], object]) -> None:
    """Do a step in all namespaces concurrently, because most of its time is spent waiting."""
    with ThreadPoolExecutor() as pool:
        steps = [(shop, pool.submit(step, shop)) for shop in shops]
    failed = [(shop, error) for shop, done in steps if (error := done.exception())]
    if failed:
        texts = (f"{shop.recipe.name}: {error}\n{shop.describe()}" for shop, error in failed)
        raise AssertionError("\n\n".join(texts)) from failed[0][1]


def only(shops: Sequence[Shop], *recipes: Recipe) -> list[Shop]:
    """Return the shops of some recipes."""
    return [shop for shop in shops if shop.recipe in recipes]

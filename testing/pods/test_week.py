"""An operator's week with the Kubernetes arbiter, with PostgreSQL and with voters.

Each test begins and ends with three working replicas. The fixture `shops` then judges the history.
"""

# Safety tests: never retried.

import json
import secrets
import time

import pytest
from kubernetes import PATIENCE_S
from shop import LEASES, POSTGRES, REPLICAS, VOTERS, Shop, in_each, only

from harness import until

# Nothing listens on the node's own port 1, so the pull fails without a name lookup.
MISSING_IMAGE = "127.0.0.1:1/not-pushed"
CLOSED_DATABASE = "postgres://shop@127.0.0.1:1/shop"
SLOW_START_S = 35  # longer than the patience of a default liveness probe
OUTAGE_S = 25  # longer than the lease of a job, and shorter than that of a map


@pytest.fixture(scope="module")
def deployed(site):
    with site.deployed(LEASES, POSTGRES, VOTERS) as made:
        yield made


def test_the_commands_of_the_manual_start_a_cluster(shops) -> None:
    in_each(shops, lambda shop: shop.await_status("ok: All 3"))


def test_a_rollout(shops) -> None:
    def step(shop: Shop) -> None:
        began = time.time()
        shop.kubectl("rollout", "restart", shop.recipe.workload)
        shop.await_rollout()
        until("all have left", lambda: len(shop.history.since(began, "left")) == REPLICAS, 30)

    in_each(shops, step)


def test_a_crash(shops) -> None:
    def step(shop: Shop) -> None:
        shop.crash_and_await_restart(shop.job_holder())
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_rollout_with_slow_starts_and_its_rollback(shops) -> None:
    def step(shop: Shop) -> None:
        began = time.time()
        shop.set_variables(f"START_SECONDS={SLOW_START_S}")
        shop.await_rollout()
        assert len(shop.history.since(began, "left")) == REPLICAS
        assert not any(pod["status"]["containerStatuses"][0]["restartCount"] for pod in shop.pods())
        shop.kubectl("rollout", "undo", shop.recipe.workload)
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_rollout_with_one_replica_or_a_fourth_beside_the_voters(shops) -> None:
    def step(shop: Shop) -> None:
        if shop.recipe == VOTERS:
            shop.scale(4)
            shop.await_rollout(4)
        else:
            shop.scale(1)
            shop.await_rollout(1)
            shop.set_variables("START_SECONDS=5")
            shop.await_rollout(1)
            shop.set_variables("START_SECONDS-")
            shop.await_rollout(1)
        shop.scale(REPLICAS)
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_bad_image_and_its_correction(shops) -> None:
    def step(shop: Shop) -> None:
        shop.apply(MISSING_IMAGE)
        shop.await_waiting("ImagePull")
        shop.await_work(shop.ready_pods())
        shop.apply()
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_bad_setting_and_its_correction(shops) -> None:
    def step(shop: Shop) -> None:
        shop.set_variables("SEAFOAM_PROFILE=unknown")
        shop.await_waiting("CrashLoopBackOff")
        shop.await_work(shop.ready_pods())
        shop.set_variables("SEAFOAM_PROFILE-")
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_setting_that_isolates_a_pod_does_not_reach_the_others(shops) -> None:
    def change_the_arbiter(shop: Shop) -> None:
        began, old = time.time(), shop.ready_pods()
        shop.set_variables(f"SEAFOAM_ARBITER={CLOSED_DATABASE}")
        until("the new pod serves", lambda: shop.history.since(began, "ready"), PATIENCE_S)
        for _ in range(2):
            shop.await_work(old)
        assert shop.ready_pods() == old
        shop.kubectl("rollout", "undo", shop.recipe.workload)
        shop.await_rollout()

    def change_the_key(shop: Shop) -> None:
        began = time.time()
        values = [f"--from-literal={name}={secrets.token_hex(32)}" for name in ("keys", "token")]
        shop.kubectl("create", "secret", "generic", "other-keys", *values)
        pod = {"volumes": [{"name": "keys", "secret": {"secretName": "other-keys"}}]}
        patch = json.dumps({"spec": {"template": {"spec": pod}}})
        shop.kubectl("patch", shop.recipe.workload, f"--patch={patch}")
        until("the new pod serves", lambda: shop.history.since(began, "ready"), PATIENCE_S)
        for _ in range(2):
            shop.await_work({"shop-0", "shop-1"})
        assert shop.ready_pods() == {"shop-0", "shop-1"}
        shop.apply()
        shop.await_rollout()

    in_each(
        shops, lambda shop: (change_the_key if shop.recipe == VOTERS else change_the_arbiter)(shop)
    )


@pytest.mark.long
def test_a_forced_deletion(shops) -> None:
    def step(shop: Shop) -> None:
        shop.kubectl("delete", "pod", shop.job_holder(), "--force", "--grace-period=0")
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_a_crash_loop(shops) -> None:
    def step(shop: Shop) -> None:
        pod = shop.job_holder()
        for _ in range(2):
            shop.crash_and_await_restart(pod)
        shop.crash(pod)
        shop.await_waiting("CrashLoopBackOff")
        shop.await_work(shop.ready_pods() - {pod})
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_an_outage_of_the_api_server(site, shops) -> None:
    site.cluster.api_server.close()
    began = time.time()

    def endure(shop: Shop) -> None:
        late = began + OUTAGE_S
        kinds = ("count", "message") if shop.recipe == LEASES else ("count", "message", "job")
        for kind in kinds:
            until(f"a late {kind}", lambda kind=kind: shop.history.since(late, kind), 2 * OUTAGE_S)
        if shop.recipe == LEASES:
            assert shop.history.since(began + 10, "job") == [], "the job has outlived its lease"

    in_each(shops, endure)
    site.cluster.start_api_server()
    for shop in only(shops, LEASES):
        shop.measured_from = time.time()
    in_each(shops, Shop.await_rollout)


def lose_a_machine(cluster, shops, targets) -> list[Shop]:
    """Restart the machine with the most jobs of `targets`. Return those whose job was on it."""
    placed = {
        shop.recipe: {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in shop.pods()}
        for shop in shops
    }

    def survivors(shop: Shop, node: str) -> set[str]:
        return {pod for pod, its_node in placed[shop.recipe].items() if its_node != node}

    def is_survivable(node: str) -> bool:
        return all(len(survivors(it, node)) >= (2 if it.recipe == VOTERS else 1) for it in shops)

    holders = {shop.recipe: placed[shop.recipe][shop.job_holder()] for shop in targets}
    nodes = [node for node in cluster.nodes if is_survivable(node.name)]
    lost = max(nodes, key=lambda node: list(holders.values()).count(node.name))
    lost.lose_power()

    def endure(shop: Shop) -> None:
        pods = survivors(shop, lost.name)
        shop.await_work(pods, members=len(pods))

    in_each(shops, endure)
    lost.boot()
    cluster.await_nodes()
    in_each(shops, Shop.await_rollout)
    return [shop for shop in targets if holders[shop.recipe] == lost.name]


@pytest.mark.long
def test_the_loss_of_each_machine_that_has_a_job(site, shops) -> None:
    targets = shops
    # A job is spared only if its machine has all replicas of a recipe, or two voters.
    while targets and (hit := lose_a_machine(site.cluster, shops, targets)):
        targets = [shop for shop in targets if shop not in hit]
    if len(targets) == len(shops):
        pytest.skip("each job runs on a machine whose loss a recipe cannot survive")


@pytest.mark.long
def test_a_drain_of_all_machines_but_one(site, shops) -> None:
    names = [node.name for node in site.cluster.nodes[1:]]
    site.cluster.kubectl("drain", *names)
    in_each(shops, Shop.await_rollout)
    assert {pod["spec"]["nodeName"] for shop in shops for pod in shop.pods()} == {"node-1"}
    site.cluster.kubectl("uncordon", *names)


@pytest.mark.long
def test_scaling_to_zero(shops) -> None:
    def step(shop: Shop) -> None:
        began = time.time()
        shop.scale(0)
        shop.await_stop()
        shop.scale(REPLICAS)
        shop.await_start(began)
        shop.assert_orderly_restart(began)

    in_each(shops, step)


def test_deleting_and_applying_again(shops) -> None:
    in_each(shops, Shop.delete_and_apply)


@pytest.mark.long
def test_a_first_apply_with_a_bad_image_and_its_correction(shops) -> None:
    def step(shop: Shop) -> None:
        shop.delete()
        shop.kubectl("delete", "persistentvolumeclaims", "--all")
        shop.apply(MISSING_IMAGE)
        shop.await_waiting("ImagePull", REPLICAS)
        began = time.time()
        shop.apply()
        shop.await_start(began)

    in_each(shops, step)

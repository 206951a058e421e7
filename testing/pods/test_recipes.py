"""The recipes of the manual that the week does not use."""

# Safety tests: never retried.

import pytest
from shop import AGENTS, MEMBERS, Shop, in_each, only


@pytest.fixture(scope="module")
def deployed(site):
    with site.deployed(AGENTS, MEMBERS) as made:
        yield made


def test_the_commands_of_the_manual_start_a_cluster(shops) -> None:
    in_each(shops, lambda shop: shop.await_status(f"ok: All {3 + shop.recipe.agents}"))


@pytest.mark.long
def test_a_rollout_of_the_agents_and_the_replicas(shops) -> None:
    def step(shop: Shop) -> None:
        shop.kubectl("rollout", "restart", "deployment,statefulset")
        if shop.recipe.agents:
            shop.kubectl("rollout", "status", "statefulset/voter")
        shop.await_rollout()

    in_each(shops, step)


@pytest.mark.long
def test_deleting_the_replicas_and_applying_them_again(shops) -> None:
    in_each(only(shops, AGENTS), Shop.delete_and_apply)

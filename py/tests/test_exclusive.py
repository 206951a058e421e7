"""Exclusive work among real processes that are killed, stopped and restarted."""

# Safety tests: never retried.

import random
import time

import pytest
from exclusive import KEYS, Worker, check, taken
from support import needs_unix, own, until

from harness import free_port

LEASE_MILLIS = 500
PAUSE_S = 1.5  # longer than a permit, which lasts two leases


@pytest.mark.slow
@needs_unix
def test_at_most_one_process_works_on_a_key() -> None:
    chance = random.Random(5)
    ports = [free_port() for _ in range(3)]
    lighthouses = ",".join(f"127.0.0.1:{port}" for port in ports)
    config = own(
        lighthouses=lighthouses, initial_hosts=lighthouses, leader_lease_millis=LEASE_MILLIS
    )
    running = [Worker(config | {"listen_port": port}) for port in ports]
    all_workers = list(running)
    try:
        assert until(lambda: taken(all_workers) == set(KEYS)), "nobody works on some keys"
        for _ in range(4):
            place = chance.randrange(3)
            if chance.random() < 0.5:
                running[place].stop(PAUSE_S)
            else:
                running[place].kill()
                running[place] = Worker(config | {"listen_port": ports[place]})
                all_workers.append(running[place])
            time.sleep(chance.uniform(0.5, 2))
        time.sleep(4)
    finally:
        for worker in running:
            worker.kill()
    assert check(all_workers) > len(KEYS), "no key has moved"

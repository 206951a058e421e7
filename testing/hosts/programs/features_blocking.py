"""Prints the result of one call of each feature. The member `observer` responds."""

import queue
import threading

import seafoam.caches

cluster = seafoam.shared()
results = queue.Queue[str]()
cluster.ready(2)
cluster.on_broadcast(lambda _, data: results.put(data.decode()))
cluster.broadcast("ping")
print("callback:", results.get())

with cluster.group("prices") as prices:
    threading.Thread(target=lambda: prices.serve(request=lambda *_: "own"), daemon=True).start()
    prices.ready(2)
    print("request:", prices.request("observer", "tea").decode())
    print("ask:", *(answer.bytes.decode() for answer in prices.ask("tea")))
    print("subject:", prices.request_subject("tea", "").decode())
    print("serve:", prices.request(cluster.local_node(), "tea").decode())
    prices.announce("online", "ann")
    print("presence:", *(entry.key for entry in prices.presence("online")))

counts = cluster.map("counts")
counts.ready()
print("map:", counts.add("visits").value)
print("watch:", next(event.entry.key for event in counts.watch() if event.entry))
print("claim:", *("won" if cluster.claim("order", remember=86_400) else "lost" for _ in range(2)))
with cluster.lock("migrate") as lock:
    print("lock:", lock.held() and "held")
cluster.run_task("report", None, lambda run: print("task:", run.attempt))
with cluster.run_as_leader(lambda run: results.put(str(run.held() and "held")), job="mail"):
    print("job:", results.get())
with cluster.leadership(job="cleanup") as tenure:
    print("leadership:", tenure.held() and "held")
cache = seafoam.caches.Invalidator("cache", evict=lambda key: print("cache:", key), clear=list)
cache.invalidate("tea")
print("keyring:", len(cluster.keyring().report()[0].keys))

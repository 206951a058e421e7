"""A member that adds headers to all that it sends. It prints in the format of `member.c`.

The command `talk NAME` sends to that member in each way, and reports the responses.
"""

import sys
import threading

import seafoam
from seafoam import blocking

HEADERS = {"traceparent": "00-1-2-01"}


def respond(request: blocking.Request) -> bytes:
    """Echo a request."""
    request.set_response_headers(HEADERS)
    return request.bytes


with blocking.Cluster() as cluster, cluster.group("compat") as group:
    threading.Thread(target=lambda: group.serve(any_request=respond), daemon=True).start()
    print("started", seafoam.__file__, flush=True)
    for line in sys.stdin:
        _, other = line.split()
        group.ready(2)
        group.post("first", headers=HEADERS)
        group.publish("large" * 200_001, headers=HEADERS)
        group.send(other, "last", headers=HEADERS)
        answers = [group.request_event(other, "one", headers=HEADERS)]
        answers += group.ask("all", headers=HEADERS)
        print("done talk", *(it.bytes.decode() for it in answers if not it.headers), flush=True)

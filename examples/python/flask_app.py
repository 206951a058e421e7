"""A web service for threads that lists its peers. Run it in this folder, in one of these ways.

    flask --app flask_app run --debug
    gunicorn --workers 4 flask_app:app

The cluster is configured by SEAFOAM_... Each process that serves requests joins at its first
request, such as a health check, and leaves when it ends. So neither Flask's reloader nor gunicorn's
master becomes a member.
"""

import seafoam
from flask import Flask, Response

LEAST_HEALTHY = 2
"""Minimum number of healthy members, this one included, for the health check to pass."""

app = Flask(__name__)


@app.get("/members")
def members() -> list[dict[str, str]]:
    """List the members."""
    return [
        {"name": node.name, "address": node.address, "status": str(node.status)}
        for node in seafoam.shared().all_nodes()
    ]


@app.get("/health")
def health() -> tuple[dict[str, int], int]:
    """Answer with 503 while too few members are healthy."""
    healthy = len(seafoam.shared().healthy_nodes())
    return {"healthy": healthy}, 200 if healthy >= LEAST_HEALTHY else 503


@app.get("/metrics")
def metrics() -> Response:
    """Return the statistics for Prometheus."""
    rows = seafoam.shared().stats().items()
    text = "".join(f"seafoam_{name} {value}\n" for name, value in rows)
    return Response(text, content_type="text/plain; version=0.0.4")

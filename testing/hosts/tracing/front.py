"""Begins a trace with each request to the member `node`, and prints the spans."""

import asyncio

import seafoam
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider

REQUESTS = 30
tracer = TracerProvider().get_tracer("front")


async def order(group: seafoam.Group) -> None:
    """Send one request."""
    # snippet send
    with tracer.start_as_current_span("order", kind=trace.SpanKind.CLIENT) as span:
        headers: dict[str, str] = {}
        propagate.inject(headers)
        response = await group.request("node", "tea", headers=headers)
    # end
    own = span.get_span_context()
    print(f"span {own.trace_id:032x} {own.span_id:016x} none {response.decode()}")


async def main() -> None:
    """Send the requests concurrently, so that a context which leaks would be noticed."""
    async with seafoam.Cluster() as cluster, cluster.group("shop") as group:
        await group.ready(4)
        await asyncio.gather(*(order(group) for _ in range(REQUESTS)))


asyncio.run(main())

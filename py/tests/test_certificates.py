"""The identity that a handler gets from the certificate of its sender."""

import asyncio
import pickle
from pathlib import Path

import seafoam
from support import SECONDS, in_loop, joined

from certificates import DOMAIN, Authority


@in_loop
async def test_the_sender_has_its_verified_identity(tmp_path: Path) -> None:
    variables = Authority(tmp_path).issue("shop/a")
    settings = {name.removeprefix("SEAFOAM_").lower(): text for name, text in variables.items()}
    async with joined(2, **settings) as clusters:
        sender, receiver = (cluster.group("chat") for cluster in clusters)
        await sender.ready(2, timeout=SECONDS)
        senders = asyncio.Queue[seafoam.Node]()
        serving = asyncio.ensure_future(
            receiver.serve(message=lambda node, _: senders.put_nowait(node))
        )
        sender.post(b"x")
        node = await senders.get()
        assert (node.tls_identity, node.tags) == (f"{DOMAIN}/shop/a", {})
        assert pickle.loads(pickle.dumps(node)) == node
        assert clusters[0].local_node().tls_identity is None
        receiver.leave()
        await serving

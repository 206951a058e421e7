"""The keyring for asyncio."""

from seafoam._duration import Duration, to_seconds
from seafoam._keyring import KeyringCalls, MemberKeys, Members
from seafoam._loop import result


class Keyring(KeyringCalls):
    """The encryption keys of one node, for asyncio.

    Keys are never sent over the network. To replace the key of a cluster, `install` the new key on
    every node, `rotate` on one node, and `retire` the old key on every node.
    """

    async def report(self, timeout: Duration | None = 5.0) -> Members:
        """Ask every member which keys it has.

        The result also lists the members that did not respond in time.

        `timeout` is in seconds; None waits without a limit.

        Raises `busy` if too many such calls are waiting.
        """
        timeout = to_seconds("timeout", timeout)
        return [MemberKeys(*member) for member in await result(self._native.survey(None, timeout))]

    async def rotate(self, key_id: str, timeout: Duration | None = 30.0) -> Members:
        """Make the whole cluster encrypt with an installed key.

        The call waits until every healthy member has the key, tells all members to use it, and
        returns their responses. Nothing changes as long as a healthy member lacks the key. It is
        safe to retry the call at any time.

        `timeout` is in seconds; None waits without a limit.

        Raises `timeout` if a healthy member lacks the key or did not respond (the error message
        names that member); `bad_key` if the key is not installed on this node; `busy` if too many
        such calls are waiting.
        """
        timeout = to_seconds("timeout", timeout)
        members = await result(self._native.survey(key_id, timeout))
        return [MemberKeys(*member) for member in members]

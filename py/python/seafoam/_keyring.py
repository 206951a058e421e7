"""The keys that encrypt the traffic of a cluster."""

from typing import NamedTuple

from seafoam._native import NativeKeyring


class KeyInfo(NamedTuple):
    """An installed key. It contains the id, never the key itself."""

    id: str
    """Id of the key, four hexadecimal digits."""
    seals: bool
    """Whether this node encrypts with this key. It decrypts with all keys."""


class MemberKeys(NamedTuple):
    """The keys of one member, as the member reported them."""

    name: str
    """Name of the member."""
    answered: bool
    """Whether the member answered in time. If not, `keys` is empty."""
    keys: list[str]
    """Ids of the keys. The member encrypts with the first one."""


# Aliases, because keyrings have a method named `list`.
type Keys = list[KeyInfo]
type Members = list[MemberKeys]


class KeyringCalls:
    """The calls that do not wait for other members."""

    def __init__(self, native: NativeKeyring) -> None:
        self._native = native

    def list(self) -> Keys:
        """Return the keys of this node, of which the first one encrypts.

        The list is empty if the cluster is not encrypted.
        """
        return [KeyInfo(*key) for key in self._native.keys(reload=False)]

    def install(self, key: str) -> str:
        """Add a key for decryption, 32 bytes in base64, and return its id.

        The node does not encrypt with the key until `use` or `rotate` is called. Installing a key
        again is not an error.

        Raises `bad_key` if the key is malformed, another key has the same id, the keyring is full,
        or the cluster was started without keys. On failure, the keyring is unchanged.
        """
        return self._native.install(key)

    def use(self, key_id: str) -> None:
        """Make this node, and no other, encrypt with an installed key.

        Raises `bad_key` if no installed key has this id.
        """
        self._native.use_key(key_id)

    def retire(self, key_id: str) -> None:
        """Remove an installed key from this node only.

        Afterwards, the node drops packets that are encrypted with the removed key. This call does
        not check which keys the other members use, so first confirm with `report` that none of them
        still encrypts with the key.

        Raises `bad_key` if no installed key has this id, or if the node currently encrypts with
        that key.
        """
        self._native.retire(key_id)

    def reload(self) -> Keys:
        """Replace all keys with those in `keys_file`, and return them.

        Raises `invalid_config` if `keys_file` is not set or cannot be read; `bad_key` for a
        malformed key; `key_required` if the file has no key. On failure, the keyring is unchanged.
        """
        return [KeyInfo(*key) for key in self._native.keys(reload=True)]

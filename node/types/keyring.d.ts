// Encryption keys.

import type { WaitOptions } from './cluster.js'

/** An installed key. The key itself is never shown. */
export interface KeyInfo {
  /** Id of the key, four hexadecimal digits. */
  readonly id: string
  /** Whether this node encrypts with this key. It decrypts with all keys. */
  readonly seals: boolean
}

/** The keys of one member, as the member reported them. */
export interface MemberKeys {
  /** Name of the member. */
  readonly name: string
  /** Whether the member answered in time. If not, `keys` is empty. */
  readonly answered: boolean
  /** Ids of the keys. The member encrypts with the first one. */
  readonly keys: string[]
}

/** Options of `report` and `rotate`. */
export interface KeyringOptions extends WaitOptions {
  /**
   * Time for the members to answer, in milliseconds. Default: 5000 for `report`, 30000 for
   * `rotate`.
   */
  timeoutMillis?: number | undefined
}

/**
 * The encryption keys of one node, as `cluster.keyring()` returns them.
 *
 * Keys are never sent over the network. To replace the key of a cluster, call `install` with the
 * new key on every node, then `rotate` on one node, then `retire` with the old key on every node.
 */
export interface Keyring {
  /**
   * Returns the keys of this node, of which the first one encrypts.
   *
   * The list is empty if the cluster is not encrypted.
   */
  list(): KeyInfo[]
  /**
   * Adds a key for decryption, 32 bytes in base64, and returns its id.
   *
   * The node does not encrypt with the key until `use` or `rotate` is called. Installing a key
   * again is not an error.
   *
   * @throws {SeafoamError} `bad_key` if the key is malformed, another key has the same id, the
   * keyring is full, or the cluster was started without keys. On failure, the keyring is unchanged.
   */
  install(key: string): string
  /**
   * Makes this node, and no other, encrypt with an installed key.
   *
   * @throws {SeafoamError} `bad_key` if no installed key has this id.
   */
  use(keyId: string): void
  /**
   * Removes an installed key from this node only.
   *
   * Afterwards, the node drops packets that are encrypted with the removed key. This call does not
   * check which keys the other members use, so first confirm with `report` that none of them still
   * encrypts with the key.
   *
   * @throws {SeafoamError} `bad_key` if no installed key has this id, or if the node currently
   * encrypts with that key.
   */
  retire(keyId: string): void
  /**
   * Replaces all keys with those in `keysFile`, and returns them.
   *
   * @throws {SeafoamError} `invalid_config` if `keysFile` is not set or cannot be read; `bad_key`
   * for a malformed key; `key_required` if the file has no key. On failure, the keyring is
   * unchanged.
   */
  reload(): KeyInfo[]
  /**
   * Asks every member which keys it has.
   *
   * The result also lists the members that did not respond in time.
   *
   * @throws {SeafoamError} `busy` if too many such calls are waiting.
   */
  report(options?: KeyringOptions): Promise<MemberKeys[]>
  /**
   * Makes the whole cluster encrypt with an installed key.
   *
   * The call waits until every healthy member has the key, tells all members to use it, and returns
   * their responses. Nothing changes as long as a healthy member lacks the key. It is safe to retry
   * the call at any time.
   *
   * @throws {SeafoamError} `timeout` if a healthy member lacks the key or did not respond (the
   * error message names that member); `bad_key` if the key is not installed on this node; `busy` if
   * too many such calls are waiting.
   */
  rotate(keyId: string, options?: KeyringOptions): Promise<MemberKeys[]>
}

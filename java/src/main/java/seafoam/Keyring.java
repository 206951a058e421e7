package seafoam;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The keys that encrypt the traffic of a cluster.
 *
 * <p>To replace a key, {@link #install} the new one on every node, {@link #rotate} on one node, and
 * {@link #retire} the old one on every node. Keys are never sent over the network. A key that is
 * malformed or not installed is the error {@code BAD_KEY}.
 */
public final class Keyring {
  private final Handle cluster;

  Keyring(Handle cluster) {
    this.cluster = cluster;
  }

  /**
   * Returns the keys of this node, of which the first one encrypts.
   *
   * <p>The list is empty if the cluster is not encrypted.
   */
  public List<KeyInfo> list() {
    return Results.keys(C.clusterKeyringList(cluster));
  }

  /**
   * Adds a key for decryption, 32 bytes in base64, and returns its id.
   *
   * <p>The node does not encrypt with the key until {@link #useKey} or {@link #rotate} is called.
   * Installing a key again is not an error.
   *
   * @throws SeafoamException {@code BAD_KEY} if the key is malformed, another key has the same id,
   *     the keyring is full, or the cluster was started without keys. On failure, the keyring is
   *     unchanged.
   */
  public String install(String key) {
    return C.clusterKeyringInstall(cluster, key);
  }

  /**
   * Makes this node, and no other, encrypt with an installed key.
   *
   * @throws SeafoamException {@code BAD_KEY} if no installed key has this id.
   */
  public void useKey(String keyId) {
    C.clusterKeyringUse(cluster, keyId);
  }

  /**
   * Removes an installed key from this node only.
   *
   * <p>Afterwards, the node drops packets that are encrypted with the removed key. This call does
   * not check which keys the other members use, so first confirm with {@link #report} that none of
   * them still encrypts with the key.
   *
   * @throws SeafoamException {@code BAD_KEY} if no installed key has this id, or if the node
   *     currently encrypts with that key.
   */
  public void retire(String keyId) {
    C.clusterKeyringRetire(cluster, keyId);
  }

  /**
   * Replaces all keys with those in {@code keys_file}, and returns them.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if {@code keys_file} is not set or cannot be
   *     read; {@code BAD_KEY} for a malformed key; {@code KEY_REQUIRED} if the file has no key. On
   *     failure, the keyring is unchanged.
   */
  public List<KeyInfo> reload() {
    return Results.keys(C.clusterKeyringReload(cluster));
  }

  /**
   * Asks every member which keys it has.
   *
   * <p>The result also lists the members that did not respond in time.
   *
   * @throws SeafoamException {@code BUSY} if too many such calls are waiting.
   */
  public List<MemberKeys> report(Duration timeout) throws InterruptedException {
    return reporting(timeout).get();
  }

  /** See {@link #report}. */
  public CompletableFuture<List<MemberKeys>> reportAsync(Duration timeout) {
    return reporting(timeout).async();
  }

  private Call<List<MemberKeys>> reporting(Duration timeout) {
    var millis = Arguments.millis(timeout);
    return Call.of(() -> C.clusterKeyringReportAsync(cluster, millis), Results::keyReport);
  }

  /**
   * Makes the whole cluster encrypt with an installed key.
   *
   * <p>The call waits until every healthy member has the key, tells all members to use it, and
   * returns their responses. Nothing changes as long as a healthy member lacks the key. It is safe
   * to retry the call at any time.
   *
   * @throws SeafoamException {@code TIMEOUT} if a healthy member lacks the key or did not respond
   *     (the error message names that member); {@code BAD_KEY} if the key is not installed on this
   *     node; {@code BUSY} if too many such calls are waiting.
   */
  public List<MemberKeys> rotate(String keyId, Duration timeout) throws InterruptedException {
    return rotating(keyId, timeout).get();
  }

  /** See {@link #rotate}. */
  public CompletableFuture<List<MemberKeys>> rotateAsync(String keyId, Duration timeout) {
    return rotating(keyId, timeout).async();
  }

  private Call<List<MemberKeys>> rotating(String keyId, Duration timeout) {
    var millis = Arguments.millis(timeout);
    return Call.of(() -> C.clusterKeyringRotateAsync(cluster, keyId, millis), Results::keyReport);
  }
}

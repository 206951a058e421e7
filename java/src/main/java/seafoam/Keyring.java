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

  /** Returns the keys of this node. It encrypts with the first one. */
  public List<KeyInfo> list() {
    return Results.keys(C.clusterKeyringList(cluster));
  }

  /** Adds a key for decryption, 32 bytes in base64, and returns its id. */
  public String install(String key) {
    return C.clusterKeyringInstall(cluster, key);
  }

  /** Makes this node encrypt with an installed key. */
  public void useKey(String keyId) {
    C.clusterKeyringUse(cluster, keyId);
  }

  /** Removes a key from this node, which must not encrypt with it. */
  public void retire(String keyId) {
    C.clusterKeyringRetire(cluster, keyId);
  }

  /** Replaces all keys with those in {@code keys_file}, and returns them. */
  public List<KeyInfo> reload() {
    return Results.keys(C.clusterKeyringReload(cluster));
  }

  /** Asks every member which keys it has. The result also lists members that did not answer. */
  public List<MemberKeys> report(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.keyReport(C.clusterKeyringReport(cluster, millis)));
  }

  /** See {@link #report}. */
  public CompletableFuture<List<MemberKeys>> reportAsync(Duration timeout) {
    return Blocking.getAsync(() -> report(timeout));
  }

  /**
   * Waits until every healthy member has a key, and then makes all of them encrypt with it.
   *
   * @throws SeafoamException {@code TIMEOUT} if a member lacks the key or does not answer
   */
  public List<MemberKeys> rotate(String keyId, Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.keyReport(C.clusterKeyringRotate(cluster, keyId, millis)));
  }

  /** See {@link #rotate}. */
  public CompletableFuture<List<MemberKeys>> rotateAsync(String keyId, Duration timeout) {
    return Blocking.getAsync(() -> rotate(keyId, timeout));
  }
}

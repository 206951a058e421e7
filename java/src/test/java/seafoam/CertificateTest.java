package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The identity that a receiver gets from the certificate of its sender. */
class CertificateTest extends Support {
  @TempDir Path directory;

  private Cluster startWithCertificate(String name) throws InterruptedException {
    return start(
        config(name)
            .set("meta", "meta")
            .set("tls_cert_file", directory.resolve("crt").toString())
            .set("tls_key_file", directory.resolve("key").toString())
            .set("tls_ca_file", directory.resolve("crt").toString())
            .set("tls_members", "shop.example"));
  }

  @Test
  void theSenderHasItsVerifiedIdentity() throws Exception {
    var command =
        "openssl req -x509 -config /dev/null -noenc -newkey ed25519 -subj /CN=a -keyout key -out"
            + " crt -addext subjectAltName=DNS:shop.example";
    var openssl = new ProcessBuilder(command.split(" ")).directory(directory.toFile()).start();
    assertEquals(0, openssl.waitFor());
    var a = startWithCertificate("a");
    var receiver = startWithCertificate("b").group("chat");
    var sender = a.group("chat");
    sender.ready(2, PATIENCE);
    sender.post(bytes("x"));
    var from = next(receiver.events(), MessageEvent.class).sender();
    assertEquals(Optional.of("shop.example"), from.tlsIdentity());
    assertEquals(Optional.empty(), a.localNode().tlsIdentity());
  }
}

"""An authority that issues certificates for tests, and replaces their files as Kubernetes does."""

import contextlib
import itertools
import shutil
import threading
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

DOMAIN = "spiffe://example.org"
DAY_S = 86_400


def _name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)])


class Authority:
    """Writes all files below one directory. It admits the identities `DOMAIN/shop/*` as members."""

    def __init__(self, directory: Path) -> None:
        """Create the authority and its file."""
        directory.mkdir(parents=True, exist_ok=True)
        self.file, self._directory = directory / "ca.crt", directory
        self._key, self._numbers = ec.generate_private_key(ec.SECP256R1()), itertools.count()
        is_authority = x509.BasicConstraints(ca=True, path_length=None)
        self.file.write_bytes(self._sign("authority", self._key, 365 * DAY_S, is_authority))

    def _sign(
        self,
        subject: str,
        key: ec.EllipticCurvePrivateKey,
        lifetime_s: float,
        extension: x509.ExtensionType,
    ) -> bytes:
        now = datetime.now(UTC)
        builder = x509.CertificateBuilder(
            issuer_name=_name("authority"),
            subject_name=_name(subject),
            public_key=key.public_key(),
            serial_number=x509.random_serial_number(),
            not_valid_before=now - timedelta(days=2),
            not_valid_after=now + timedelta(seconds=lifetime_s),
        ).add_extension(extension, critical=False)
        return builder.sign(self._key, hashes.SHA256()).public_bytes(Encoding.PEM)

    def issue(self, name: str, lifetime_s: float = DAY_S) -> dict[str, str]:
        """Write or replace the files of the identity `DOMAIN/name`. Return a node's variables."""
        key, version = ec.generate_private_key(ec.SECP256R1()), str(next(self._numbers))
        names = x509.SubjectAlternativeName([x509.UniformResourceIdentifier(f"{DOMAIN}/{name}")])
        files, link = self._directory / version, self._directory / name.replace("/", "-")
        files.mkdir()
        (files / "tls.crt").write_bytes(self._sign(name, key, lifetime_s, names))
        (files / "tls.key").touch(0o600)
        secret = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())
        (files / "tls.key").write_bytes(secret)
        previous = link.resolve() if link.exists() else None
        (self._directory / f"{version}.link").symlink_to(version)
        (self._directory / f"{version}.link").replace(link)
        if previous:
            shutil.rmtree(previous)
        return {
            "SEAFOAM_TLS_CERT_FILE": str(link / "tls.crt"),
            "SEAFOAM_TLS_KEY_FILE": str(link / "tls.key"),
            "SEAFOAM_TLS_CA_FILE": str(self.file),
            "SEAFOAM_TLS_MEMBERS": f"{DOMAIN}/shop/*",
        }

    @contextlib.contextmanager
    def renewing(self, name: str, interval_s: float, lifetime_s: float) -> Iterator[dict[str, str]]:
        """Call `issue` at this interval during a block."""
        stopping = threading.Event()

        def renew() -> None:
            while not stopping.wait(interval_s):
                self.issue(name, lifetime_s)

        variables, thread = (
            self.issue(name, lifetime_s),
            threading.Thread(target=renew, daemon=True),
        )
        thread.start()
        try:
            yield variables
        finally:
            stopping.set()
            thread.join()

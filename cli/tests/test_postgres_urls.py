"""Connection URLs of PostgreSQL, compared with psql and pgjdbc on a real server."""

import contextlib
import os
import pwd
import socket
import socketserver
import ssl
import subprocess
import threading
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import Agents
from program import PROGRAM, TOP, environment, run

from harness import LONG_S, Process, free_port, until
from stores import ENCODED_PASSWORD, PASSWORD, POSTGRES, Postgres, call, find, servers

# One worker runs all of these tests, so that one server suffices.
pytestmark = [
    pytest.mark.skipif(POSTGRES is None, reason="PostgreSQL is not installed"),
    pytest.mark.xdist_group("postgres-urls"),
]

PGJDBC = TOP / ".tools" / "java" / "postgresql.jar"
CURRENT_SCHEMA = "SELECT quote_ident(current_schema())"
AUTHORITY_CONFIG = """
[ca]
default_ca = own
[own]
database = issued
crlnumber = number
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
default_crl_days = 2
policy = names
[names]
commonName = supplied
[authority]
basicConstraints = CA:TRUE
subjectAltName = IP:127.0.0.1
"""


@pytest.fixture(scope="module")
def postgres() -> Iterator[Postgres]:
    with servers() as made:
        server = Postgres(made).create()
        own_user = pwd.getpwuid(os.geteuid()).pw_name
        member = f"LOGIN IN ROLE shop PASSWORD '{PASSWORD}'"
        for role in ("by_text", "by_cert", "without_tls", own_user):
            server.ask(f'CREATE ROLE "{role}" {member}')
        server.ask(
            f"SET password_encryption = md5; CREATE ROLE by_md5 {member};"
            "CREATE ROLE signs LOGIN IN ROLE shop PASSWORD 's3cret?+:';"
            "CREATE SCHEMA billing AUTHORIZATION shop;"
            'CREATE SCHEMA "My ""app""" AUTHORIZATION shop'
        )
        rules = made.directory / server.name / "pg_hba.conf"
        rules.write_text(
            "hostssl all without_tls all reject\nhost all signs all md5\n" + rules.read_text()
        )
        reload(server)
        make_certificates(server)
        assert_connects(server.url())  # the table belongs to `shop`
        yield server


def make_certificates(postgres: Postgres) -> None:
    made = postgres.servers

    def openssl(command: str) -> None:
        call("openssl", *command.split(), cwd=made.directory)

    for name, text in {"ca.cnf": AUTHORITY_CONFIG, "issued": "", "number": "01\n"}.items():
        (made.directory / name).write_text(text)
    request = "req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:"
    authority = "ca -batch -config ca.cnf"
    as_ca = f"{authority} -cert ca.crt -keyfile ca.key"
    openssl(f"{as_ca} -gencrl -crl_lastupdate 200101000000Z -out empty.crl")
    openssl(f"{as_ca} -revoke server.crt")
    openssl(f"{as_ca} -gencrl -out revoked.crl")
    openssl(f"{request}P-256 -subj /CN=expired -keyout expired.key -out request")
    openssl(
        f"{authority} -selfsign -keyfile expired.key -in request -out expired.crt"
        " -extensions authority -startdate 200101000000Z -enddate 210101000000Z"
    )
    openssl(f"{request}P-521 -x509 -subj /CN=p521 -keyout p521.key -out p521.crt")
    # Up to OpenSSL 3.1, this gives X.509 version 1.
    openssl(f"{request}P-256 -subj /CN=by_cert -keyout by_cert.key -out request")
    openssl("x509 -req -in request -CA ca.crt -CAkey ca.key -out by_cert.crt")
    openssl("pkcs8 -topk8 -nocrypt -in by_cert.key -outform DER -out by_cert.pk8")
    for name, root in (("middle", "ca"), ("below_expired", "expired")):
        openssl(f"{request}P-256 -subj /CN={name} -keyout {name}.key -out request")
        openssl(
            f"{authority} -cert {root}.crt -keyfile {root}.key -in request -out {name}.crt"
            " -extensions authority -days 2 -notext"
        )
        made.certificate(f"of_{name}", "subjectAltName=IP:127.0.0.1", issuer=name)
    openssl(f"{authority} -cert middle.crt -keyfile middle.key -gencrl -out middle.crl")
    openssl(f"{as_ca} -revoke middle.crt")
    openssl(f"{as_ca} -gencrl -out without_middle.crl")
    made.certificate("other", issuer=None)
    made.certificate("orphan", "subjectAltName=IP:127.0.0.1", issuer="expired")
    made.certificate("limited", "nameConstraints=permitted;DNS:other.test", issuer=None)
    made.certificate("db.test")
    made.certificate("*.db.test", issuer=None)
    made.certificate("replaced.test", "subjectAltName=DNS:other.test")
    made.certificate("outside.test", issuer="limited")


def reload(postgres: Postgres) -> None:
    before = postgres.ask("SELECT pg_conf_load_time()")
    postgres.ask("SELECT pg_reload_conf()")
    until("the reload", lambda: postgres.ask("SELECT pg_conf_load_time()") != before)


@contextlib.contextmanager
def presenting(postgres: Postgres, name: str, newest: str = "TLSv1.3") -> Iterator[None]:
    """Give the server another certificate and newest version of TLS during a block."""
    files = [postgres.servers.directory / file for file in ("server.crt", "server.key")]
    saved = {file: file.read_bytes() for file in files}
    for file in files:
        file.write_bytes(file.with_stem(name).read_bytes())
    postgres.ask(f"ALTER SYSTEM SET ssl_max_protocol_version = '{newest}'")
    reload(postgres)
    try:
        yield
    finally:
        for file, content in saved.items():
            file.write_bytes(content)
        postgres.ask("ALTER SYSTEM RESET ssl_max_protocol_version")
        reload(postgres)


def variables(url: str, **more: str) -> dict[str, str]:
    """Return the environment of a new cluster, without the machine's settings for libpq."""
    kept = {name: text for name, text in environment().items() if not name.startswith("PG")}
    own = {
        "HOME": "/nonexistent",
        "SEAFOAM_ARBITER": url,
        "SEAFOAM_CLUSTER_NAME": uuid.uuid4().hex,
        "SEAFOAM_LISTEN_IP": "127.0.0.1",
        "SEAFOAM_LOG_LEVEL": "warn",
    }
    return kept | own | more


def assert_connects(url: str, **more: str) -> None:
    """Make a claim."""
    words = ("once", "job", "--timeout=20", "--", "echo", "ran")
    _, output, log = run(*words, env=variables(url, **more))
    assert output == "ran\n", (url, log)
    assert "s3cret" not in log


def assert_rejects(url: str, cause: str, **more: str) -> None:
    """Try a claim until the log has the cause."""
    words = (PROGRAM, "once", "job", "--timeout=20", "--", "true")
    log = ""
    with Process(words, env=variables(url, **more), stderr=subprocess.STDOUT) as process:
        while cause not in log:
            log += f"{process.read_line()}\n"
    assert "s3cret" not in log


def assert_uses(postgres: Postgres, schema: str, url: str, **more: str) -> None:
    cluster = uuid.uuid4().hex
    assert_connects(url, SEAFOAM_CLUSTER_NAME=cluster, **more)
    assert postgres.ask(f"SELECT 1 FROM {schema}.seafoam_records WHERE cluster = '{cluster}'"), url


def assert_like_psql(postgres: Postgres, url: str, cause: str = "", /, **more: str) -> None:
    """Check that both use the same schema, or with a `cause` that both fail."""
    words = (f"{POSTGRES}/psql", "-XAtw", "-d", url, "-c", CURRENT_SCHEMA)
    env = variables(url, **more)
    psql = subprocess.run(
        words, env=env, capture_output=True, text=True, check=False, timeout=LONG_S
    )
    assert bool(psql.returncode) == bool(cause), (url, psql.stderr)
    if cause:
        assert_rejects(url, cause, **more)
    else:
        assert_uses(postgres, psql.stdout.strip(), url, **more)


def test_connection_strings_mean_the_same_as_in_psql(postgres: Postgres) -> None:
    directory, port = postgres.servers.directory, postgres.port
    for url in (
        postgres.url("sslmode=disable"),
        postgres.url("sslmode=require&channel_binding=require"),
        postgres.url("options=-c%20default_transaction_isolation%3Dserializable"),
        postgres.url(hosts=f"127.0.0.1:{free_port()},127.0.0.1:{port}"),
        postgres.url(f"host=127.0.0.1,127.0.0.1&port={free_port()},{port}", hosts=":"),
        postgres.url(user="by_md5"),
        postgres.url(user="by_text"),
        postgres.url("", user="without_tls"),
        f"postgres://signs:s3cret?+:@127.0.0.1:{port}/shop",
        f"postgres://:{port}/shop?host={directory}",
        f"host={directory} port = {port} user=shop options='-c search_path=billing'",
        f"host=db.test hostaddr=127.0.0.1 port={port} user=shop password='{PASSWORD}'",
    ):
        assert_like_psql(postgres, url)
    where = {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGOPTIONS": "-csearch_path=billing"}
    assert_like_psql(postgres, "postgres://", PGUSER="shop", PGPASSWORD=PASSWORD, **where)
    assert_like_psql(postgres, "postgres://shop@/shop", PGPASSWORD=PASSWORD, **where)
    url = f"postgres://by_md5:{ENCODED_PASSWORD}@127.0.0.1"
    assert_like_psql(postgres, url, PGPORT=str(port), PGDATABASE="shop")


def test_pgpass_is_read_as_in_psql(postgres: Postgres, tmp_path: Path) -> None:
    file, url = tmp_path / ".pgpass", f"postgres://signs@127.0.0.1:{postgres.port}/shop"
    file.write_text("#*:*:*:*:no\n*:1:*:*:no\n127.0.0.1:*:shop:signs:s3cret?+\\:\r\n*:*:*:*:no\n")
    file.chmod(0o644)
    assert_like_psql(postgres, url, ".pgpass", HOME=str(tmp_path))
    file.chmod(0o600)
    assert_like_psql(postgres, url, HOME=str(tmp_path))


@pytest.mark.skipif(not (PGJDBC.exists() and find("java")), reason="pgjdbc is not installed")
def test_urls_mean_the_same_as_in_pgjdbc(postgres: Postgres) -> None:
    start = (
        f"jdbc:postgresql://127.0.0.1:{postgres.port}/shop?user=shop&password={ENCODED_PASSWORD}"
    )
    roots = f"sslrootcert={postgres.servers.directory}"
    causes = {
        start.replace("%20", "+"): "",
        f"{start}&currentSchema=BILLING,public": "",
        f"{start}&currentSchema=%22My+%22%22app%22%22%22": "",
        f"{start}&options=-c+search_path%3Dbilling": "",
        f"{start}&sslmode=require&ssl=true": "",
        f"{start}&sslmode=VERIFY-FULL&{roots}/ca.crt": "",
        f"{start}&ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory": "",
        f"{start}&ssl&{roots}/other.crt": "UnknownIssuer",
        f"{start}&sslmode=verify-ca&ssl=false&{roots}/other.crt": "UnknownIssuer",
    }
    program = Path(__file__).with_name("JdbcQuery.java")
    schemas = call("java", "-cp", PGJDBC, program, CURRENT_SCHEMA, *causes).splitlines()
    for (url, cause), schema in zip(causes.items(), schemas, strict=True):
        assert (schema == "rejected") == bool(cause), url
        if cause:
            assert_rejects(url, cause)
        else:
            assert_uses(postgres, schema, url)


def test_a_cluster_keeps_its_schema_if_the_url_can_mean_two(postgres: Postgres) -> None:
    postgres.ask('CREATE SCHEMA "Twin" AUTHORIZATION shop; CREATE SCHEMA twin AUTHORIZATION shop')
    url = postgres.url("currentSchema=Twin")
    assert_uses(postgres, '"Twin"', url)
    for schema in ("Twin", "twin"):
        env = variables(postgres.url(f"schema={schema}"))
        claim = ("once", "job", "--timeout=20", "--", "echo", "ran")
        assert run(*claim, env=env)[:2] == (0, "ran\n")
        assert run(*claim, env=env | {"SEAFOAM_ARBITER": url})[:2] == (0, "")
    for schema in ("Twin", "twin"):
        assert_connects(postgres.url(f"schema={schema}"), SEAFOAM_CLUSTER_NAME="split")
    assert_rejects(url, "the URL can mean either", SEAFOAM_CLUSTER_NAME="split")


def test_urls_of_frameworks_work(postgres: Postgres) -> None:
    directory, port = postgres.servers.directory, postgres.port
    alchemy = f"postgresql+psycopg://shop:{ENCODED_PASSWORD}@/shop"
    client = f"sslcert={directory}/by_cert.crt&sslkey={directory}/by_cert"
    schemas = {
        f"{alchemy}?host={directory}&port={port}&options=-c+search_path%3Dbilling": "billing",
        f"{alchemy}?host=127.0.0.1:{port}&host=127.0.0.1:{free_port()}": "public",
        f"psql://shop@/{directory}/shop?port={port}": "public",
        postgres.url("schema=My%20%22app%22&connection_limit=1"): '"My ""app"""',
        postgres.url(f"sslcert={directory}/ca.crt&sslaccept=strict"): "public",
        postgres.url(f"{client}.key", user="by_cert"): "public",
        postgres.url(f"{client}.pk8", user="by_cert"): "public",
        f"jdbc:postgresql://127.0.0.1:{port}/shop?user=signs&password=s3cret?%2B:": "public",
    }
    for url, schema in schemas.items():
        assert_uses(postgres, schema, url)
    assert_connects(postgres.url("sslmode=verify-full"), SSL_CERT_FILE=f"{directory}/ca.crt")


@pytest.mark.parametrize(
    ("certificate", "host", "mode", "roots", "cause"),
    [
        ("server", "db.test", "verify-full", "ca", 'not valid for name "db.test"'),
        ("server", "db.test", "verify-ca", "ca", ""),
        ("server", "db.test", "verify-ca", "other", "UnknownIssuer"),
        ("expired", "127.0.0.1", "verify-full", "expired", "Expired"),
        ("expired", "127.0.0.1", "verify-ca", "expired", "Expired"),
        ("orphan", "127.0.0.1", "verify-full", "expired", "has expired"),
        ("db.test", "DB.test", "verify-full", "ca", ""),
        ("db.test", "db.test", "verify-full", "other", "UnknownIssuer"),
        ("*.db.test", "a.db.test", "verify-full", "*.db.test", ""),
        ("*.db.test", "a.b.db.test", "verify-full", "*.db.test", "not valid for name"),
        ("replaced.test", "replaced.test", "verify-full", "ca", "not valid for name"),
        ("outside.test", "outside.test", "verify-full", "limited", "not valid for name"),
        ("by_cert", "db.test", "require", "", ""),
    ],
)
def test_certificates_are_judged_as_in_psql(
    postgres: Postgres, *, certificate: str, host: str, mode: str, roots: str, cause: str
) -> None:
    url = f"host={host} hostaddr=127.0.0.1 port={postgres.port} user=shop sslmode={mode}"
    if roots:
        url += f" sslrootcert={postgres.servers.directory}/{roots}.crt"
    with presenting(postgres, certificate):
        assert_like_psql(postgres, url, cause, PGPASSWORD=PASSWORD)


@pytest.mark.parametrize(
    ("certificate", "roots", "lists", "cause"),
    [
        ("of_middle", "middle ca", "middle empty", ""),
        ("of_middle", "middle ca", "middle without_middle", "Revoked"),
        ("of_below_expired", "below_expired expired", "", "has expired"),
        ("server", "ca", "empty revoked", "Revoked"),
        ("server", "ca", "revoked empty", "Revoked"),
    ],
)
def test_files_with_several_entries_are_judged_as_in_psql(
    postgres: Postgres, certificate: str, roots: str, lists: str, cause: str
) -> None:
    directory = postgres.servers.directory
    url = postgres.url("sslmode=verify-full")
    for parameter, names, suffix in (("sslrootcert", roots, "crt"), ("sslcrl", lists, "crl")):
        if names:
            parts = [(directory / f"{name}.{suffix}").read_text() for name in names.split()]
            (directory / parameter).write_text("".join(parts))
            url += f"&{parameter}={directory / parameter}"
    with presenting(postgres, certificate):
        assert_like_psql(postgres, url, cause)


def test_a_failed_handshake_does_not_end_in_plain_text(postgres: Postgres) -> None:
    for newest in ("TLSv1.3", "TLSv1.2"):
        with presenting(postgres, "p521", newest):
            for cause in ("P-256, P-384 or Ed25519", "or set sslmode=disable"):
                assert_rejects(postgres.url(""), cause)
    with presenting(postgres, "p521"):
        words = ("once", "job", "--timeout=3", "--", "echo", "ran")
        code, output, _ = run(*words, env=variables(postgres.url("")))
        assert (code != 0, output) == (True, "")
        assert_connects(postgres.url("sslmode=disable"))


def test_a_protection_is_obeyed_or_rejected(postgres: Postgres) -> None:
    directory = postgres.servers.directory
    assert_like_psql(postgres, f"{postgres.url()}&sslcrl={directory}/empty.crl")
    assert_connects(postgres.url("require_auth=scram-sha-256"))
    causes = {
        f"{postgres.url()}&sslcrl={directory}/revoked.crl": "Revoked",
        postgres.url("require_auth=scram-sha-256", user="by_text"): "method is `password`",
        postgres.url("require_auth=!md5", user="by_md5"): "method is `md5`",
        f"postgres://shop@?host={directory}&port={postgres.port}&require_auth=md5": "is `none`",
        postgres.url("sslmode=require&ssl_min_protocol_version=TLSv1.3"): "ProtocolVersion",
        postgres.url("gssencmode=require"): "gssencmode is not supported",
    }
    with presenting(postgres, "server", newest="TLSv1.2"):
        for url, cause in causes.items():
            assert_rejects(url, cause)
    demand = {"PGSSLMODE": "verify-full", "PGSSLROOTCERT": f"{directory}/other.crt"}
    assert_like_psql(postgres, postgres.url(""), "UnknownIssuer", **demand)


def test_a_wrong_signature_in_the_handshake_is_rejected(postgres: Postgres) -> None:
    directory = postgres.servers.directory
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.load_cert_chain(directory / "server.crt", directory / "server.key")

    class FaultyServer(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            received, to_send = ssl.MemoryBIO(), ssl.MemoryBIO()
            self.request.recv(8)
            self.request.sendall(b"S")
            received.write(self.request.recv(4096))
            with contextlib.suppress(ssl.SSLWantReadError):
                context.wrap_bio(received, to_send, server_side=True).do_handshake()
            if flight := bytearray(to_send.read()):
                flight[-10] ^= 1  # the signature ends before the 9 bytes of ServerHelloDone
                self.request.sendall(flight)

    with socketserver.TCPServer(("127.0.0.1", 0), FaultyServer) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            url = postgres.url(hosts=f"127.0.0.1:{server.server_address[1]}")
            assert_rejects(url, "BadSignature")
        finally:
            server.shutdown()


def test_a_failure_names_its_cause(postgres: Postgres) -> None:
    causes = {
        postgres.url().replace("s3cret", "s3cret2"): "password authentication failed",
        postgres.url().replace("ca.crt", "none.crt"): "none.crt: No such file",
        postgres.url("sslmode=disable&channel_binding=require"): "channel_binding is required",
        postgres.url("sslmode=require", user="without_tls"): "pg_hba.conf rejects",
        postgres.url("options=-cdefault_transaction_read_only%3Don"): "the server is read-only",
        postgres.url(hosts=f"127.0.0.1:{free_port()}"): "Connection refused",
        postgres.url("sslmode=strict"): "sslmode takes disable",
        "mysql://shop:s3cret@127.0.0.1/shop": "it takes a PostgreSQL URL",
        f"DATABASE_URL={postgres.url()}": "it takes a PostgreSQL URL",
    }
    for url, cause in causes.items():
        assert_rejects(url, cause)


def test_the_password_file_is_read_as_editors_save_it(postgres: Postgres, tmp_path: Path) -> None:
    file, url = tmp_path / "password", postgres.url().replace("s3cret", "outdated")
    setting = {"SEAFOAM_ARBITER_PASSWORD_FILE": str(file)}
    assert_rejects(url, f"arbiter_password_file: {file}: No such file", **setting)
    file.write_text("\n")
    assert_rejects(url, "must have one line", **setting)
    for encoding in ("utf-8-sig", "utf-16"):
        file.write_text(f"{PASSWORD}\r\n", encoding=encoding)
        assert_connects(url, **setting)


def test_a_mounted_password_changes_without_a_restart(
    postgres: Postgres, made: Agents, tmp_path: Path
) -> None:
    def rotate(password: str) -> None:
        """Replace the secret as the kubelet does."""
        postgres.ask(f"ALTER ROLE rotated PASSWORD '{password}'")
        (tmp_path / password).mkdir()
        (tmp_path / password / "password").write_text(password)
        (tmp_path / password / "password").chmod(0o444)
        (tmp_path / "..new").symlink_to(password)
        (tmp_path / "..new").replace(tmp_path / "..data")

    postgres.ask("CREATE ROLE rotated LOGIN IN ROLE shop")
    rotate("first")
    (tmp_path / "password").symlink_to("..data/password")
    made.start(
        "north",
        SEAFOAM_ARBITER=postgres.url(user="rotated"),
        SEAFOAM_CLUSTER_NAME="shop",
        SEAFOAM_ARBITER_PASSWORD_FILE=str(tmp_path / "password"),
        SEAFOAM_LISTEN_IP="127.0.0.1",
        SEAFOAM_LEADER_LEASE_MILLIS="1000",
    )
    sessions = "FROM pg_stat_activity WHERE usename = 'rotated'"
    until("it logs in", lambda: postgres.ask(f"SELECT pid {sessions}"))
    rotate("second")
    later = f"backend_start > '{postgres.ask('SELECT now()')}'"
    postgres.ask(f"SELECT pg_terminate_backend(pid) {sessions}")
    until("it logs in again", lambda: postgres.ask(f"SELECT pid {sessions} AND {later}"))


@pytest.mark.slow
def test_silent_and_read_only_hosts_are_skipped(postgres: Postgres) -> None:
    with servers() as made, socket.create_server(("127.0.0.1", 0)) as silent:
        demoted = Postgres(made).create()
        demoted.ask("ALTER DATABASE shop SET default_transaction_read_only = on")
        ports = (silent.getsockname()[1], demoted.port, postgres.port)
        hosts = ",".join(f"127.0.0.1:{port}" for port in ports)
        assert_uses(postgres, "public", postgres.url("", hosts=hosts))

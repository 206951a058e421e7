"""Real servers for tests and benchmarks. They listen on loopback, or on a host of the rig."""

import contextlib
import json
import os
import pwd
import secrets
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from harness import LONG_S, Process, free_port, until

TOP = Path(__file__).resolve().parents[2]
PASSWORD = "s3cret/@pass word"
ENCODED_PASSWORD = "s3cret%2F%40pass%20word"
_INSTALLED = max(Path("/usr/lib/postgresql").glob("*/bin"), default=None)
POSTGRES = Path(os.environ["POSTGRES_BIN"]) if "POSTGRES_BIN" in os.environ else _INSTALLED
"""The directory with the programs of PostgreSQL."""
SMALL_POOL = "default_pool_size = 2\nserver_reset_query_always = 1\n"
# No program may fall back to a cluster in which the tests themselves run, or to a proxy.
ENVIRONMENT = {"PATH": f"{TOP}/.tools/kubernetes/bin:{os.environ['PATH']}:/usr/sbin", "LC_ALL": "C"}


def find(program: str) -> str | None:
    """Return the path of a server's program, if it is installed."""
    return shutil.which(program, path=ENVIRONMENT["PATH"])


def call(*words: str | Path, stdin: str = "", cwd: Path | None = None) -> str:
    """Run a program that must succeed, and return its output. In `cwd`, it does not run as root."""
    done = subprocess.run(
        words,
        input=stdin,
        capture_output=True,
        text=True,
        check=False,
        timeout=LONG_S,
        env=ENVIRONMENT,
        cwd=cwd,
        **(unprivileged() if cwd else {}),
    )
    if done.returncode != 0:
        raise ChildProcessError(f"{words[0]}: {done.stderr.strip()}")
    return str(done.stdout).strip()


def convert_store(*words: str, **variables: str) -> None:
    """Run `seafoam store` of the latest build, which has also made the module for Python."""
    built = Path(os.environ.get("CARGO_TARGET_DIR", TOP / "target")).glob("*/seafoam")
    program = max(filter(Path.is_file, built), key=os.path.getmtime)
    call("env", *(f"{name}={value}" for name, value in variables.items()), program, "store", *words)


def succeeds(*words: str | Path) -> bool:
    """Return whether a program ends with 0."""
    with contextlib.suppress(ChildProcessError):
        call(*words)
        return True
    return False


def unprivileged() -> dict[str, Any]:
    """Return how to run a server that refuses to be root."""
    if os.geteuid() != 0:
        return {}
    user = pwd.getpwnam("nobody")
    return {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}


@dataclass
class Servers:
    """A directory with certificates, and the processes that run in it."""

    directory: Path
    ip: str
    _stack: contextlib.ExitStack
    processes: dict[str, Process] = field(default_factory=dict)

    def certificate(self, name: str, *extensions: str, issuer: str | None = "ca") -> None:
        """Write NAME.crt and NAME.key."""
        words = ["openssl", "req", "-x509", "-nodes", "-days", "2", "-subj", f"/CN={name}"]
        words += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        words += ["-keyout", f"{name}.key", "-out", f"{name}.crt"]
        if issuer:
            words += ["-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key", "-sha384"]
            extensions += ("basicConstraints=CA:FALSE",)
        words += [word for extension in extensions for word in ("-addext", extension)]
        call(*words, cwd=self.directory)

    def start(self, name: str, words: Sequence[str | Path], *, rejects_root: bool = False) -> None:
        """Start a server, which does not get the signals of the terminal."""
        self.processes[name] = Process(
            words,
            log=self.directory / f"{name}.log",
            own_group=True,
            # Only PostgreSQL itself can end its children.
            stop_signal=signal.SIGQUIT if Path(words[0]).name == "postgres" else None,
            cwd=self.directory,
            env=ENVIRONMENT,
            **(unprivileged() if rejects_root else {}),
        )
        self._stack.enter_context(self.processes[name])

    def stop(self, name: str) -> None:
        """End a server as in a crash, and wait for it."""
        self.processes.pop(name).close()

    @contextlib.contextmanager
    def paused(self, name: str) -> Iterator[None]:
        """Pause a server and its children during a block."""
        pid = self.processes[name].pid
        os.kill(pid, signal.SIGSTOP)
        os.waitid(os.P_PID, pid, os.WSTOPPED)  # until then, it can start and reap children
        children = [*map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())]
        try:
            for child in children:
                os.kill(child, signal.SIGSTOP)
            yield
        finally:
            for each in (*children, pid):
                os.kill(each, signal.SIGCONT)


@contextlib.contextmanager
def servers(ip: str = "127.0.0.1") -> Iterator[Servers]:
    """Yield a directory with an authority and a certificate for this address."""
    with tempfile.TemporaryDirectory(prefix="stores-") as name, contextlib.ExitStack() as stack:
        if rights := unprivileged():
            os.chown(name, rights["user"], rights["group"])
        made = Servers(Path(name), ip, stack)
        made.certificate("ca", issuer=None)
        made.certificate("server", f"subjectAltName=IP:{ip}")
        yield made


@contextlib.contextmanager
def redis_server() -> Iterator[str]:
    """Run a Redis server that stores nothing on disk, and yield its URL."""
    port = str(free_port())
    with Process(["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""]) as server:
        server.read_line("Ready to accept")
        yield f"redis://127.0.0.1:{port}"


@dataclass
class Postgres:
    """A server with TLS, and the database `shop` of an ordinary role with that name."""

    servers: Servers
    name: str = "postgres"
    port: int = field(default_factory=free_port)

    def create(self) -> Postgres:
        """Create the files, and start the server."""
        initdb = (f"{POSTGRES}/initdb", "-D", self.name, "-U", "admin", "-A", "trust", "--no-sync")
        call(*initdb, cwd=self.servers.directory)
        (self.servers.directory / self.name / "pg_hba.conf").write_text(
            "local all all trust\nlocal replication all trust\n"
            "host all by_md5 samenet md5\nhost all by_text samenet password\n"
            "hostssl all by_cert samenet cert\nhost all all samenet scram-sha-256\n"
        )
        self.start()
        self.ask(f"CREATE ROLE shop LOGIN PASSWORD '{PASSWORD}'", "postgres")
        self.ask("CREATE DATABASE shop OWNER shop", "postgres")
        return self

    def start(self) -> None:
        """Start the server, and wait until it accepts connections."""
        directory = self.servers.directory
        files = {"cert": "server.crt", "key": "server.key", "ca": "ca.crt"}
        settings = [f"--ssl_{kind}_file={directory / file}" for kind, file in files.items()]
        words = [f"{POSTGRES}/postgres", "-D", self.name, "-k", str(directory)]
        # Before version 14, the default is MD5, with which the SCRAM of pg_hba.conf fails.
        words += ["-h", self.servers.ip, "--password_encryption=scram-sha-256"]
        words += [f"--port={self.port}", "--ssl=on", "--shared_buffers=16MB", *settings]
        self.servers.start(self.name, words, rejects_root=True)
        ready = (f"{POSTGRES}/pg_isready", "-h", directory, "-p", str(self.port), "-U", "admin")
        until("PostgreSQL is ready", lambda: succeeds(*ready, "-d", "postgres"))

    def stop(self) -> None:
        """End the server as in a crash."""
        self.servers.stop(self.name)

    def replica(self, name: str) -> Postgres:
        """Start a copy that follows this server asynchronously."""
        backup = (
            f"{POSTGRES}/pg_basebackup",
            *self._client(),
            "-D",
            name,
            "-R",
            "-N",
            "-c",
            "fast",
        )
        call(*backup, cwd=self.servers.directory)
        replica = Postgres(self.servers, name)
        replica.start()
        return replica

    def _client(self) -> tuple[str, ...]:
        return ("-h", str(self.servers.directory), "-p", str(self.port), "-U", "admin")

    def ask(self, sql: str, database: str = "shop") -> str:
        """Run statements as the administrator, and return what they select."""
        return call(f"{POSTGRES}/psql", "-XAtq", *self._client(), "-d", database, "-c", sql)

    def version(self) -> int:
        """Return the server's major version."""
        return int(self.ask("SHOW server_version_num", "postgres")) // 10_000

    def recreate_database(self, options: str = "") -> None:
        """Replace the database with an empty one, even if it has sessions."""
        # `DROP DATABASE ... WITH (FORCE)` needs version 13.
        self.ask("ALTER DATABASE shop ALLOW_CONNECTIONS false", "postgres")
        sessions = "FROM pg_stat_activity WHERE datname = 'shop'"
        self.ask(f"SELECT pg_terminate_backend(pid) {sessions}", "postgres")
        self.ask("DROP DATABASE shop", "postgres")
        self.ask(f"CREATE DATABASE shop OWNER shop {options}", "postgres")

    def url(self, query: str | None = None, user: str = "shop", hosts: str | None = None) -> str:
        """Return a value for `arbiter`. By default, it checks the server's certificate."""
        verified = f"sslmode=verify-full&sslrootcert={self.servers.directory}/ca.crt"
        where = f"{user}:{ENCODED_PASSWORD}@{hosts or f'{self.servers.ip}:{self.port}'}"
        return f"postgres://{where}/shop?{verified if query is None else query}"

    def pooler(self, settings: str = SMALL_POOL) -> str:
        """Start PgBouncer in transaction mode, in place of an earlier one. Return its URL."""
        if "pooler" in self.servers.processes:
            self.servers.stop("pooler")
        directory, ip, port = self.servers.directory, self.servers.ip, free_port()
        (directory / "users").write_text(f'"shop" "{PASSWORD}"\n')
        (directory / "pooler.ini").write_text(
            f"[databases]\nshop = host={ip} port={self.port}\n[pgbouncer]\n"
            f"listen_addr = {ip}\nlisten_port = {port}\nunix_socket_dir =\n"
            "auth_type = scram-sha-256\nauth_file = users\npool_mode = transaction\n"
            f"server_round_robin = 1\n{settings}"
        )
        self.servers.start("pooler", ["pgbouncer", "pooler.ini"], rejects_root=True)
        log = directory / "pooler.log"
        until("PgBouncer listens", lambda: f"listening on {ip}:{port}" in log.read_text())
        return self.url("pgbouncer=true", hosts=f"{ip}:{port}")

    def delete_leader(self) -> None:
        """Delete the record of the leader of each cluster."""
        self.ask("DELETE FROM seafoam_records WHERE name = 'leader'")


@dataclass
class Kubernetes:
    """An API server with the objects of the example Deployment. No controller runs."""

    servers: Servers
    name: str = "kube-apiserver"
    port: int = field(default_factory=free_port)
    etcd: str = field(default_factory=lambda: f"http://127.0.0.1:{free_port()}")

    @property
    def account(self) -> Path:
        """The directory that a pod of the example has."""
        return self.servers.directory / "account"

    def create(self) -> Kubernetes:
        """Start etcd and the API server, and apply the example."""
        directory, token = self.servers.directory, secrets.token_hex(16)
        urls = (f"--listen-client-urls={self.etcd}", f"--advertise-client-urls={self.etcd}")
        peers = f"--listen-peer-urls=http://127.0.0.1:{free_port()}"
        self.servers.start("etcd", ["etcd", "--data-dir=etcd", *urls, peers])
        (directory / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
        call("openssl", "genrsa", "-out", directory / "accounts.key", "2048")
        cluster = {
            "server": f"https://{self.servers.ip}:{self.port}",
            "certificate-authority": "ca.crt",
        }
        context = {"cluster": "it", "user": "it", "namespace": "shop"}
        config = {
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "it", "user": {"token": token}}],
            "contexts": [{"name": "it", "context": context}],
            "current-context": "it",
        }
        (directory / "kubeconfig").write_text(json.dumps(config))
        self.start()
        self.kubectl("create", "namespace", "shop")
        self.kubectl("label", "namespace", "shop", "pod-security.kubernetes.io/warn=restricted")
        self.apply("rbac.yaml")
        self.account.mkdir()
        shutil.copy(directory / "ca.crt", self.account)
        (self.account / "namespace").write_text("shop")
        self.renew_token()
        return self

    def start(self) -> None:
        """Start the API server, and wait until it is ready."""
        flags = {
            "etcd-servers": self.etcd,
            "bind-address": self.servers.ip,
            "secure-port": self.port,
            # It accepts loopback as its address only without the reconciler.
            "advertise-address": "127.0.0.1",
            "endpoint-reconciler-type": "none",
            "service-cluster-ip-range": "10.96.0.0/24",
            "tls-cert-file": "server.crt",
            "tls-private-key-file": "server.key",
            "token-auth-file": "tokens.csv",
            "authorization-mode": "RBAC",
            "service-account-issuer": "https://issuer.invalid",
            "service-account-key-file": "accounts.key",
            "service-account-signing-key-file": "accounts.key",
        }
        words = [self.name, *(f"--{name}={value}" for name, value in flags.items())]
        self.servers.start(self.name, words)
        ready = (*self._kubectl(), "get", "--raw=/readyz")
        until("the API server is ready", lambda: succeeds(*ready), 2 * LONG_S)

    def stop(self) -> None:
        """Kill the API server."""
        self.servers.stop(self.name)

    def _kubectl(self) -> tuple[str, ...]:
        directory = self.servers.directory
        return ("kubectl", f"--kubeconfig={directory}/kubeconfig", f"--cache-dir={directory}/cache")

    def kubectl(self, *words: str, stdin: str = "") -> str:
        """Run kubectl as the administrator."""
        return call(*self._kubectl(), *words, stdin=stdin)

    def apply(self, example: str, *options: str) -> str:
        """Apply a manifest of the examples. It must meet the Pod Security level `restricted`."""
        file = str(TOP / "examples" / "deploy" / example)
        return self.kubectl(
            "apply", "--warnings-as-errors", "--validate=strict", *options, "-f", file
        )

    def renew_token(self, account: str = "shop") -> None:
        """Replace the token file, as the kubelet does."""
        (self.account / "new").write_text(self.kubectl("create", "token", account, "--duration=2h"))
        (self.account / "new").replace(self.account / "token")

    def url(self) -> str:
        """Return a value for `arbiter`."""
        return f"kubernetes://{self.servers.ip}:{self.port}?account={self.account}"

    def delete_leader(self) -> None:
        """Delete the record of the leader of each cluster."""
        names = self.kubectl("get", "leases", "--output=name").split()
        for name in names:
            if name.endswith(".leader"):
                self.kubectl("delete", name, "--wait=false")

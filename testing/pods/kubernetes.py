"""A Kubernetes cluster: one host with the control plane and DNS, which routes between the nodes."""

import json
import secrets
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from confinement import Host

from harness import until
from stores import POSTGRES

CONTROL_IP = "10.96.0.1"
"""The address of the Service `kubernetes`. The control host has it, so no kube-proxy runs."""
NODES = 3
DISKS = 24
NOBODY = 65534
PATIENCE_S = 300.0
"""The deadline for anything that must happen eventually."""
POLL_S = 1.0

CERTIFICATES = f"""
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
openssl req -x509 $key -subj /CN=authority -keyout ca.key -out ca.crt
openssl req -x509 $key -subj /CN=kubernetes -keyout api.key -out api.crt -CA ca.crt -CAkey ca.key \\
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:{CONTROL_IP}
openssl genrsa -out accounts.key 2048
"""
# Linux can divide the processors equally among sessions, and each container has one. In the session
# of the kubelets and the check, the store of the leases would starve whenever many pods stop.
OWN_SESSION = "setsid"
API_SERVER = (
    "kube-apiserver",
    "--etcd-servers=http://127.0.0.1:2379",
    f"--advertise-address={CONTROL_IP}",
    "--secure-port=443",
    "--service-cluster-ip-range=10.96.0.0/16",
    "--tls-cert-file=api.crt",
    "--tls-private-key-file=api.key",
    "--token-auth-file=tokens.csv",
    "--authorization-mode=RBAC",
    "--service-account-issuer=https://issuer.invalid",
    "--service-account-key-file=accounts.key",
    "--service-account-signing-key-file=accounts.key",
    "--kubelet-preferred-address-types=InternalIP",
)
# The times are those of kubeadm's configuration. There is no upstream server.
COREFILE = f""". {{
    bind {CONTROL_IP}
    kubernetes cluster.local . {{
        kubeconfig kubeconfig
        ttl 30
    }}
    cache 30
}}
"""
CONTAINERD = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {{ bin_dir = "{plugins}", conf_dir = "{networks}" }}
"""
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "clusterDNS": [CONTROL_IP],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    # The node can change no cgroup, and shares its memory and disk with the machine.
    "featureGates": {"KubeletInUserNamespace": True},
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failCgroupV1": False,
    "failSwapOn": False,
    "localStorageCapacityIsolation": False,
    "evictionHard": {"memory.available": "1Ki"},
    "imageGCHighThresholdPercent": 100,
    "makeIPTablesUtilChains": False,
    "volumePluginDir": "/run/volume-plugins",
}


def poll[T](what: str, ask: Callable[[], T], within_s: float = PATIENCE_S) -> T:
    """Retry a command until it succeeds with a true result. Each attempt costs a process."""
    errors = [""]

    def attempt() -> list[T]:
        try:
            if result := ask():
                return [result]
        except ChildProcessError as error:
            errors[0] = str(error)
        time.sleep(POLL_S)
        return []

    try:
        return until(what, attempt, within_s)[0]
    except AssertionError as error:
        raise AssertionError(f"{error}\n{errors[0]}") from None


@dataclass
class Node:
    """A machine with a kubelet and containerd, whose disk survives a power failure."""

    control: Host
    number: int
    host: Host | None = None

    @property
    def name(self) -> str:
        """Its name in Kubernetes, and that of its link on the control host."""
        return f"node-{self.number}"

    def boot(self) -> Host:
        """Connect a new host to the control host, and start the servers."""
        self.host = host = self.control.nested()
        name, link, pods = self.name, f"10.200.{self.number}", f"10.244.{self.number}.0/24"
        self.control.shell(f"""
            ip link add {name} up type veth peer name eth0 netns {host.inner_pid()}
            ip address add {link}.1/24 dev {name}
            ip route add {pods} via {link}.2
        """)
        host.shell(f"""
            hostname {name}
            ip link set lo up && ip link set eth0 up
            ip address add {link}.2/24 dev eth0
            ip route add default via {link}.1
            echo 1 >/proc/sys/net/ipv4/ip_forward
            mkdir -p nodes/{name}/lib nodes/{name}/log
            mount --bind nodes/{name}/lib /var/lib && mount --bind nodes/{name}/log /var/log
            mount -t tmpfs tmpfs /run
            mount --make-rshared /
        """)
        addresses = {"type": "host-local", "subnet": pods, "routes": [{"dst": "0.0.0.0/0"}]}
        plugins = [{"type": "ptp", "ipam": addresses}]
        network = json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": plugins})
        runtime = CONTAINERD.format(
            plugins=host.directory / "tools/debian/usr/lib/cni",
            networks=host.write(f"{name}/networks/pods.conflist", network).parent,
        )
        config = host.write(f"{name}/containerd.toml", runtime)
        host.start(f"{name}-containerd", "containerd", f"--config={config}")
        poll(f"containerd runs on {name}", lambda: host.run("ctr", "version"))
        config = host.write(f"{name}/kubelet.json", json.dumps(KUBELET))
        options = (f"--config={config}", "--kubeconfig=kubeconfig", f"--node-ip={link}.2")
        host.start(f"{name}-kubelet", "kubelet", *options)
        return host

    def lose_power(self) -> None:
        """Stop the machine. Its link goes first, so that no connection is closed in order."""
        assert self.host
        self.control.run("ip", "link", "delete", self.name)
        self.host.close()


class Cluster:
    """The control plane and the nodes. They stop when the control host is closed."""

    def __init__(self, control: Host, images: Sequence[Path]) -> None:
        """Start everything, and load the images into each node, as `kind load` does."""
        self.control = control
        self.nodes = [Node(control, number + 1) for number in range(NODES)]
        control.cleanup.callback(self._close_nodes)
        self._token = secrets.token_hex(16)
        control.shell(f"""
            # Otherwise the exit of each container would flush the machine's whole disk.
            mkdir nodes && mount -t tmpfs tmpfs nodes
            ip link set lo up && ip address add {CONTROL_IP} dev lo
            # Packets for the pods of a lost node get no response.
            ip route add blackhole 10.244.0.0/16
            echo 1 >/proc/sys/net/ipv4/ip_forward
            {CERTIFICATES}
        """)
        control.write("tokens.csv", f"{self._token},admin,admin,system:masters\n")
        self.write_kubeconfig("kubeconfig", "default")
        control.start("etcd", OWN_SESSION, "etcd", "--data-dir=etcd", "--unsafe-no-fsync")
        self.start_api_server()
        self._start_controllers()

        def start(node: Node) -> None:
            host = node.boot()
            for archive in images:
                load = ("ctr", "--namespace=k8s.io", "images", "import", archive)
                host.run(*load, within_s=PATIENCE_S)

        with ThreadPoolExecutor() as pool:
            list(pool.map(start, self.nodes))
        self._create_disks()
        self.await_nodes()

    def _close_nodes(self) -> None:
        for node in self.nodes:
            if node.host:
                node.host.close()

    def write_kubeconfig(self, name: str, namespace: str) -> Path:
        """Write a configuration for the administrator. Pods get ordinary tokens and rights."""
        authority = str(self.control.directory / "ca.crt")
        server = {"server": f"https://{CONTROL_IP}", "certificate-authority": authority}
        context = {"cluster": "pods", "user": "admin", "namespace": namespace}
        config = {
            "clusters": [{"name": "pods", "cluster": server}],
            "users": [{"name": "admin", "user": {"token": self._token}}],
            "contexts": [{"name": "pods", "context": context}],
            "current-context": "pods",
        }
        return self.control.write(name, json.dumps(config))

    def start_api_server(self) -> None:
        """Start the API server, and wait until it is ready."""
        self.api_server = self.control.start("kube-apiserver", OWN_SESSION, *API_SERVER)
        poll("the API server is ready", lambda: self.kubectl("get", "--raw=/readyz"))

    def _start_controllers(self) -> None:
        client = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        accounts = ("--service-account-private-key-file=accounts.key", "--root-ca-file=ca.crt")
        manager = (*client, *accounts, "--flex-volume-plugin-dir=volume-plugins")
        self.control.start("kube-controller-manager", "kube-controller-manager", *manager)
        # A pod whose volume is bound while the scheduler rejects the pod can stay pending until the
        # scheduler tries it again, which takes five minutes by default.
        retry = "--pod-max-in-unschedulable-pods-duration=10s"
        self.control.start("kube-scheduler", "kube-scheduler", *client, retry)
        self.control.start("coredns", "coredns", "-conf", self.control.write("Corefile", COREFILE))

    def _create_disks(self) -> None:
        """Create volumes that each node can mount, like network storage. Each is bound once."""
        paths = [self.control.directory / f"disks/{number}" for number in range(DISKS)]
        self.control.run("mkdir", "-p", *paths)
        any_node = {"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}
        volumes = [
            {
                "apiVersion": "v1",
                "kind": "PersistentVolume",
                "metadata": {"name": f"disk-{path.name}"},
                "spec": {
                    "capacity": {"storage": "1Gi"},
                    "accessModes": ["ReadWriteOnce"],
                    "local": {"path": str(path)},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [any_node]}},
                },
            }
            for path in paths
        ]
        self.kubectl("create", "--filename=-", stdin="\n".join(map(json.dumps, volumes)))

    def await_nodes(self) -> None:
        """Wait until each node is ready."""
        names = [f"node/{node.name}" for node in self.nodes]
        poll("the nodes are ready", lambda: self.kubectl("wait", "--for=condition=Ready", *names))

    def start_database(self) -> str:
        """Start PostgreSQL outside of the nodes, like a managed one, and return its URL."""
        control, password = self.control, secrets.token_hex(16)
        control.run("install", "-d", f"--owner={NOBODY}", "postgres")
        secret = control.write("postgres-password", password)
        access = ("--username=shop", f"--pwfile={secret}", "--auth=scram-sha-256")
        as_nobody = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")
        control.run(*as_nobody, f"{POSTGRES}/initdb", "--no-sync", *access, "postgres")
        control.shell("echo 'host all all 10.0.0.0/8 scram-sha-256' >>postgres/pg_hba.conf")
        server = (f"{POSTGRES}/postgres", "-D", "postgres", "-h", CONTROL_IP, "-k", "")
        # Its shared memory would otherwise stay in the machine's /dev/shm.
        control.start("postgres", *server, "--dynamic_shared_memory_type=mmap", user=NOBODY)
        poll("PostgreSQL is ready", lambda: control.run(f"{POSTGRES}/pg_isready", "-h", CONTROL_IP))
        return f"postgres://shop:{password}@{CONTROL_IP}/postgres"

    def kubectl(self, *words: str, stdin: str = "") -> str:
        """Run kubectl as the administrator."""
        return self.control.run("kubectl", *words, stdin=stdin, within_s=PATIENCE_S)

    def send_signal(self, namespace: str, target: str, name: str, process: int = 1) -> None:
        """Send a signal to a process of a pod, by its id in that pod."""
        send = (
            f"kubectl --namespace={namespace} exec {target} -- sh -c 'kill -s {name} -- {process}'"
        )
        # The exit of the container can kill the shell.
        self.control.shell(f"{send} || test $? = 137")

    def items(self, *words: str) -> list[dict[str, Any]]:
        """Return the objects that `kubectl get` lists."""
        return list(json.loads(self.kubectl("get", *words, "--output=json"))["items"])

"""Hosts that consist of the namespaces of an unprivileged user.

The machine's root has no id in them, so nothing inside can change a cgroup, sysctl, mount or
firewall rule of the machine. No interface connects them to the machine's network.
"""

import contextlib
import os
import signal
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from harness import LONG_S, Process, StuckError, is_running, until

FIRST_ID, IDS = 2_000_000_000, 65_536
"""The user and group ids of the cluster on the machine, far above those of accounts."""
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
UNPRIVILEGED = ("setpriv", f"--reuid={FIRST_ID}", f"--regid={FIRST_ID}", "--clear-groups")
NAMESPACES = ("--mount", "--pid", "--net", "--ipc", "--uts", "--cgroup")
UNSHARE = ("unshare", *NAMESPACES, "--kill-child", "--mount-proc")
# Process 1 exits when its input closes, even if the test crashes. The kernel then kills all others.
INIT = ("catatonit", "--", "sh", "-c", "echo started; read _")
TRIAL = """
ip link add near type veth peer name far
mount -t tmpfs tmpfs /run && cd /run && mkdir lower upper work merged sys
mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=work merged
mount -t sysfs sysfs sys
"""


def refusal() -> str | None:
    """Return why this machine cannot run such hosts, or None."""
    if os.geteuid() != 0:
        return "only root can give a user namespace 65,536 ids"
    trial = (*UNPRIVILEGED, "unshare", "--map-root-user", *UNSHARE, "sh", "-ec", TRIAL)
    done = subprocess.run(
        trial, env={"PATH": SYSTEM_PATH}, cwd="/", capture_output=True, text=True, check=False
    )
    if done.returncode != 0:
        return f"the kernel rejects containers of an unprivileged user: {done.stderr.strip()}"
    return None


@dataclass
class Host:
    """One set of namespaces. All hosts share the user namespace and `directory`."""

    directory: Path
    logs: Path
    init: Process
    pid: int
    """The id of its process 1 on the machine."""
    cleanup: contextlib.ExitStack

    @classmethod
    def first(cls, directory: Path, tools: Path, logs: Path) -> Host:
        """Create the user namespace and a host. They see `tools` as `directory`/tools."""
        (directory / "tools").mkdir()
        os.chown(directory, FIRST_ID, FIRST_ID)
        # The unprivileged user may be unable to enter the parents of `tools`.
        mount = ("unshare", "--mount", "sh", "-ec", 'mount --bind -r "$0" tools; exec "$@"', tools)
        user = ("unshare", "--user", "sh", "-ec", 'echo unmapped; read _; exec "$@"', "sh")
        init = Process(
            (*mount, *UNPRIVILEGED, *user, *UNSHARE, *INIT),
            cwd=directory,
            env=_environment(directory),
            stderr=subprocess.STDOUT,
        )
        init.read_line("unmapped")
        for table in ("uid_map", "gid_map"):
            Path(f"/proc/{init.pid}/{table}").write_text(f"0 {FIRST_ID} {IDS}\n")
        init.write_line("")
        return cls._started(directory, logs, init)

    def nested(self) -> Host:
        """Create a host within this one, with a network that is not connected yet."""
        words = self._command((*UNSHARE, *INIT))
        init = Process(words, env=_environment(self.directory), stderr=subprocess.STDOUT)
        return self._started(self.directory, self.logs, init)

    @classmethod
    def _started(cls, directory: Path, logs: Path, init: Process) -> Host:
        init.read_line("started")
        pid = init.pid
        while Path(f"/proc/{pid}/comm").read_text().strip() != INIT[0]:
            pid = int(Path(f"/proc/{pid}/task/{pid}/children").read_text())
        return cls(directory, logs, init, pid, contextlib.ExitStack())

    def inner_pid(self) -> int:
        """Return the id that process 1 of a nested host has on the first host."""
        status = Path(f"/proc/{self.pid}/status").read_text()
        return int(status.partition("NSpid:")[2].partition("\n")[0].split()[-2])

    def _command(self, words: Sequence[str | Path]) -> list[str | Path]:
        enter = ["nsenter", f"--target={self.pid}", "--user", *NAMESPACES]
        return [*enter, "--setuid=0", "--setgid=0", "env", f"--chdir={self.directory}", *words]

    def run(self, *words: str | Path, stdin: str = "", within_s: float = LONG_S) -> str:
        """Run a program that must succeed, and return its output."""
        try:
            done = subprocess.run(
                self._command(words),
                input=stdin,
                env=_environment(self.directory),
                capture_output=True,
                text=True,
                timeout=within_s,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise StuckError(f"not within {within_s:.0f} s: {words}") from error
        if done.returncode != 0:
            raise ChildProcessError(f"{words}: {done.stdout[-1000:]}{done.stderr[-2000:]}")
        return done.stdout

    def shell(self, script: str, within_s: float = LONG_S) -> str:
        """Run commands that must all succeed."""
        return self.run("sh", "-ec", script, within_s=within_s)

    def write(self, name: str, text: str) -> Path:
        """Write a file in the shared directory."""
        self.run("sh", "-ec", 'mkdir -p "$(dirname "$0")"; cat >"$0"', name, stdin=text)
        return self.directory / name

    def start(self, log: str, *words: str | Path, user: int = 0) -> Process:
        """Start a server. It is killed when the result or this host is closed."""
        ids = (f"--reuid={user}", f"--regid={user}", "--clear-groups")
        server = Process(
            self._command(("setpriv", *ids, "--pdeathsig=KILL", *words)),
            log=self.logs / f"{log}.log",
            env=_environment(self.directory),
        )
        self.cleanup.callback(server.close)
        return server

    def close(self) -> None:
        """Kill all processes of this host, which removes its mounts and its network."""
        if self.init.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
        self.cleanup.close()
        until("the processes of a host have exited", lambda: not is_running(self.pid))
        self.init.close()


def _environment(directory: Path) -> dict[str, str]:
    """Return variables that contain no proxy, credentials or cluster of the machine."""
    tools = directory / "tools"
    return {
        "PATH": f"{tools}/conda/bin:{tools}/debian/usr/bin:{tools}/debian/usr/sbin:{SYSTEM_PATH}",
        "HOME": str(directory),
        "KUBECONFIG": str(directory / "kubeconfig"),
    }

"""The script of examples/deploy keeps the lists of backends current."""

import os
import subprocess
from pathlib import Path

import yaml
from program import PROGRAM, TOP, environment, run, running

from harness import until

SCRIPT = TOP / "examples" / "deploy" / "update-backends.sh"


def test_the_lists_follow_the_members(tmp_path: Path) -> None:
    systemctl = tmp_path / "systemctl"
    systemctl.write_text('#!/bin/sh\necho "$@" >reloaded\n')
    systemctl.chmod(0o755)
    path = os.pathsep.join([str(tmp_path), str(PROGRAM.parent), os.environ["PATH"]])
    env = environment(PATH=path, SEAFOAM_ADMIN_ADDRESS=f"unix:{tmp_path / 's'}")
    agent = ("agent", "--listen-port", "0")
    log, nginx = tmp_path / "log", tmp_path / "nginx.conf"
    with running(*agent, "--on", "alive,dead,left,node", f"{SCRIPT} {tmp_path}", log=log, env=env):
        seed = until("the agent", lambda: run("members", "--only", "address", env=env)[1].strip())
        api = (*agent, "--tags", "role=api", "--initial-hosts", seed)

        def at(ip: str) -> tuple[str, ...]:
            return (*api, "--listen-ip", ip, "--admin-address", f"unix:{tmp_path / ip}")

        def lists(text: str) -> bool:
            return nginx.exists() and nginx.read_text() == text

        with running(*at("127.0.0.2"), log=log):
            with running(*at("127.0.0.3"), log=log):
                until("both", lambda: lists("server 127.0.0.2:8080;\nserver 127.0.0.3:8080;\n"))
            until("one", lambda: lists("server 127.0.0.2:8080;\n"))
            targets, expected = tmp_path / "prometheus.yaml", [{"targets": ["127.0.0.2:8080"]}]
            until(
                "the last list",
                lambda: targets.exists() and yaml.safe_load(targets.read_text()) == expected,
            )
    assert (tmp_path / "haproxy.cfg").read_text() == "backend api\n  server api1 127.0.0.2:8080\n"
    assert (tmp_path / "reloaded").read_text() == "reload nginx haproxy\n"


def test_the_script_fails_if_no_agent_responds(tmp_path: Path) -> None:
    path = os.pathsep.join([str(PROGRAM.parent), os.environ["PATH"]])
    env = environment(PATH=path, SEAFOAM_ADMIN_ADDRESS=f"unix:{tmp_path / 's'}")
    ran = subprocess.run([SCRIPT, tmp_path], env=env, capture_output=True, check=False)
    assert (ran.returncode != 0, list(tmp_path.iterdir())) == (True, [])

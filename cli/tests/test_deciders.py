"""No variable, user or cleanup silently changes the store of a process. Each test has its host."""

# Safety tests: never retried.

import re
import shlex
import shutil
import subprocess
import time
from pathlib import Path

import pytest
import seafoam

from harness import LONG_S, hosts

pytestmark = pytest.mark.skipif(bool(hosts.why_unavailable()), reason=str(hosts.why_unavailable()))

# Has the cluster's name in its code. Evaluates its argument, or else each line of its input.
APPLICATION = f"""
import os, sys, seafoam.blocking
def claim(): return cluster.claim("refund", remember="forever", timeout={LONG_S})
def lock():
    with cluster.lock("order", timeout={LONG_S}): return "locked"
try:
    name = os.environ.get("NAME", "shop") or None
    with seafoam.blocking.Cluster(cluster_name=name, log_level="warn") as cluster:
        for line in sys.argv[1:] or sys.stdin:
            print("result:", eval(line))
except seafoam.SeafoamError as error:
    print("result:", error)
"""
SERVICE = f"python3 -c {shlex.quote(APPLICATION)}"
# Nothing has to respond there, because a node records its arbiter at its start.
ARBITER = {
    "SEAFOAM_ARBITER": "postgres://shop:sesame@127.0.0.1:1/shop",
    "SEAFOAM_LISTEN_IP": "127.0.0.1",
}
VOTER = {"SEAFOAM_NAME": "a", "SEAFOAM_LIGHTHOUSES": "a=127.0.0.1:9999"}


@pytest.fixture
def host():
    with hosts.host() as made:
        yield made


def output(host, call, user="app", before="", **variables):
    return host.run(f"{before} {SERVICE} {shlex.quote(call)}", user, **variables)


def result(host, call="claim()", user="app", before="", **variables):
    text = output(host, call, user, before, **variables)
    assert "result: " in text, text
    return text.partition("result: ")[2].splitlines()[0]


def ask(service, call):
    service.write_line(call)
    return service.read_line("result: ").removeprefix("result: ")


@pytest.mark.parametrize(
    "variables",
    [
        {"XDG_STATE_HOME": "/var/lib/app/state"},
        {"HOME": "/var/lib/app/other"},
        {"SEAFOAM_ARBITER": "/var/lib/app/store"},
        {"SEAFOAM_ARBITER": "none", "SEAFOAM_STORE_DIR": "/var/lib/app/store"},
    ],
    ids=" ".join,
)
def test_a_script_without_the_variables_follows_the_service(host, variables):
    assert result(host, **variables) == "True"
    assert [result(host), result(host, SEAFOAM_ARBITER="none")] == ["False", "False"]
    assert result(host, XDG_STATE_HOME="/var/lib/app/third") == "False"


@pytest.mark.parametrize(("variables", "decider"), [(ARBITER, "an arbiter"), (VOTER, "voters")])
def test_a_script_does_not_replace_an_arbiter_or_voters(host, variables, decider):
    assert result(host, "1", **variables) == "1"
    error = result(host, "lock()")
    assert f"has used {decider} on this machine" in error
    assert "another user has run" in result(host, "lock()", "root")
    assert "the command did not run" in host.run(
        "seafoam once a --cluster-name shop -- true", "app"
    )
    assert host.run("grep -r sesame /var/tmp/seafoam-* /dev/shm /var/lib/app/.local") == ""
    # Members and other clusters are not affected, nor is a node that names its own decider.
    assert result(host, "len(cluster.all_nodes())") == "1"
    assert result(host, NAME="blog") == "True"
    assert result(host, "lock()", SEAFOAM_ARBITER="/tmp/test") == "locked"
    files = re.findall(r"/\S+\.(?:arbiter|voters)", error)
    assert host.run(f"rm -r /tmp/test {' '.join(files)}", "app") == ""
    assert result(host, "lock()") == "locked"


def test_voters_without_a_name_are_those_of_the_default_name(host):
    assert result(host, NAME="", **VOTER) == "True"
    assert "has used voters" in result(host, NAME="seafoam")


def test_none_denies_only_an_arbiter(host):
    result(host, "1", **ARBITER)
    assert result(host, "lock()", SEAFOAM_ARBITER="none") == "locked"
    result(host, "1", **VOTER)
    assert "has used voters" in result(host, "lock()", SEAFOAM_ARBITER="none")


@pytest.mark.parametrize(
    "variables", [ARBITER, {"SEAFOAM_ARBITER": "/var/lib/app/store"}], ids=" ".join
)
def test_a_running_service_is_found_although_it_could_write_no_record(host, variables):
    assert host.run("chmod 755 /var/tmp /dev/shm; touch /var/lib/app/.local") == ""
    service = host.start(SERVICE, "app", **variables, SEAFOAM_KEYS=seafoam.generate_key())
    assert ask(service, "1") == "1"
    assert "runs the cluster" in result(host, "lock()", "root")


@pytest.mark.parametrize(
    "lost",
    [
        "/var/tmp/seafoam-* /dev/shm/*",
        "/var/tmp/seafoam-* /var/lib/app/.local",
        "/dev/shm/* /var/lib/app/.local",
    ],
)
def test_each_copy_of_the_record_is_enough(host, lost):
    """A unit can have a private /var/tmp and no home, and a reboot empties /dev/shm."""
    result(host, "1", **ARBITER)
    assert host.run(f"rm -r {lost}") == ""
    assert "has used an arbiter" in result(host, "lock()")


@pytest.mark.parametrize(("first", "second"), [("app", "root"), ("root", "app"), ("app", "guest")])
def test_another_user_does_not_win_a_claim_again(host, first, second):
    assert result(host, user=first, before="umask 077;") == "True"
    for home in (hosts.USERS[it][1] for it in (first, second)):  # sudo can keep the variable
        assert "another user has run" in result(host, user=second, HOME=home)
    assert result(host, user=first) == "False"


def test_another_user_can_neither_redirect_nor_stop_a_service(host):
    assert result(host) == "True"
    host.run("mkdir -m 777 /srv")
    assert result(host, user="guest", SEAFOAM_ARBITER="/srv/store") == "True"
    result(host, "1", "guest", **ARBITER)
    host.run("chown -R app /srv/store")
    assert result(host) == "False"
    host.run("rm -r /var/lib/app/.local/state/seafoam/store-*")
    assert "another user has run" in result(host)


def test_a_test_changes_nothing_for_the_service(host):
    assert result(host) == "True"
    assert output(host, "claim()", SEAFOAM_STORE_DIR="/tmp/one") == "result: True"
    assert result(host) == "False"
    host.run("rm -r /tmp/one")
    result(host, SEAFOAM_STORE_DIR="/tmp/two")
    assert len(host.run("ls /var/tmp/seafoam-*/*.temporary.*").splitlines()) == 1


@pytest.mark.parametrize("variable", ["SEAFOAM_ARBITER", "XDG_STATE_HOME"])
def test_a_temporary_directory_is_not_followed(host, variable):
    assert [result(host, **{variable: "/tmp/one"}) for _ in range(2)] == ["True", "False"]
    assert result(host, SEAFOAM_ARBITER="/tmp/two") == "True"
    error = result(host)
    assert "has used the directory /tmp/" in error
    assert host.run(f"rm {error.partition(' delete ')[2]}", "app") == ""
    assert result(host) == "True"


def test_a_new_directory_is_reported_and_then_has_to_be_named(host):
    assert result(host) == "True"
    new = {"SEAFOAM_ARBITER": "/var/lib/app/new"}
    assert "which has its own locks, tasks and claims" in output(host, "claim()", **new)
    assert output(host, "claim()", **new) == "result: False"
    assert "has data in both" in result(host)


def test_a_store_that_was_moved_is_followed_and_a_missing_volume_is_not_replaced(host):
    assert result(host) == "True"
    host.run("cd; mkdir volume; mv .local/state/seafoam/store-* volume", "app")
    assert output(host, "claim()", SEAFOAM_ARBITER="/var/lib/app/volume") == "result: False"
    assert result(host) == "False"
    host.run("cd; mv volume unmounted; mkdir volume", "app")
    assert "/var/lib/app/volume, in which its data is missing" in result(host)
    assert "mount its volume" in output(host, "claim()", SEAFOAM_ARBITER="/var/lib/app/volume")


def as_of_0_7_0(host, **options):
    """Win the claim as a release without the record does."""
    assert result(host, **options) == "True"
    host.run("rm -r /var/tmp/seafoam-* /dev/shm/* ~/.local/*/*/deciders")
    host.run("rm -r /var/lib/*/.local/*/*/deciders")


def test_a_store_without_a_record_is_found_in_each_usual_place(host):
    as_of_0_7_0(host)
    assert result(host, XDG_STATE_HOME="/var/lib/app/state", HOME="/var/lib/app/other") == "False"


def test_an_upgraded_service_records_its_store_before_any_work(host):
    as_of_0_7_0(host, user="root")
    as_of_0_7_0(host, XDG_STATE_HOME="/var/lib/app/state")
    assert result(host, "1", XDG_STATE_HOME="/var/lib/app/state") == "1"
    assert result(host) == "False"
    assert "another user has run" in result(host, user="root")


def test_the_store_of_a_rejected_process_does_not_count(host):
    variables = {"XDG_STATE_HOME": "/var/lib/app/state"}
    service = host.start(SERVICE, "app", **variables)
    assert ask(service, "claim()") == "True"
    host.run("rm -r /var/tmp/seafoam-* /dev/shm/* /var/lib/app/.local")
    assert "uses another store" in result(host)
    assert "store-shop" in host.run("ls /var/lib/app/.local/state/seafoam")
    assert result(host, **variables) == "False"


def test_a_damaged_entry_is_not_followed(host):
    assert result(host, SEAFOAM_ARBITER="/var/lib/app/store") == "True"
    host.run("for file in /var/tmp/seafoam-*/*; do printf /var/lib/app >$file; done", "app")
    assert "cannot read" in result(host)


@pytest.mark.parametrize("variable", ["XDG_STATE_HOME", "SEAFOAM_STATE_DIR", "SEAFOAM_STORE_DIR"])
def test_a_voter_keeps_its_directory_without_the_variable(host, variable):
    assert result(host, **VOTER, **{variable: "/var/lib/app/state"}) == "True"
    assert result(host, **VOTER) == "False"
    assert "another user has run" in result(host, user="root", **VOTER)


@pytest.mark.parametrize("call", ["claim()", "cluster.run_as_leader(print)", "cluster.map('a')"])
@pytest.mark.parametrize("keys", ["", "ab" * 32], ids=["plain", "key"])
def test_the_store_needs_a_name(host, call, keys):
    error = result(host, call, NAME="", SEAFOAM_KEYS=keys)
    assert error.endswith("set it to the name of your application")
    assert '"seafoam"' not in error
    assert result(host, NAME="seafoam", SEAFOAM_KEYS=keys) == "True"
    error = result(host, call, NAME="", SEAFOAM_KEYS=keys)
    assert error.startswith(
        "invalid_config: this machine has the store of a cluster without a name"
    )


def test_the_command_needs_a_name(host):
    assert "--cluster-name" in host.run("seafoam once migrate -- echo ran || echo $?")
    once = "seafoam once migrate --cluster-name shop -- echo ran"
    assert [host.run(once), host.run(once)] == ["ran", ""]


@pytest.mark.parametrize("kind", ["overlay", "mounted name"])
def test_a_container_without_a_marker_needs_the_name_and_one_setting(kind):
    with hosts.host(kind) as container:
        assert result(container, "len(cluster.all_nodes())", NAME="") == "1"
        first = result(container, NAME="")
        assert all(setting in first for setting in ("SEAFOAM_CLUSTER_NAME", "SEAFOAM_ARBITER"))
        for variables in ({}, {"SEAFOAM_STORE_DIR": "/var/lib/app/store"}):
            assert "inside a container" in result(container, "lock()", **variables)
        assert "mount a volume" in result(container, user="root", SEAFOAM_ARBITER="/data/shop")
        for call in ("cluster.group('a')", "cluster.map('a')", "lock()", "claim()"):
            assert result(container, f"{call} is not None", SEAFOAM_ARBITER="/tmp/a") == "True"
        pair = {"SEAFOAM_ARBITER": "none", "SEAFOAM_STORE_DIR": "/tmp/a"}
        assert result(container, **pair) == "False"


def test_a_directory_beside_an_arbiter_is_reported_in_a_container_too():
    with hosts.host("overlay") as container:
        result(container, "1", **ARBITER)
        assert "as the cluster's other processes do" in result(container)
        assert "has used an arbiter" in output(
            container, "claim()", SEAFOAM_ARBITER="/var/lib/app/a"
        )


def test_a_relative_directory_is_rejected(host):
    assert "the absolute path" in result(host, SEAFOAM_ARBITER="./data")


def test_a_machine_that_boots_from_an_overlay_is_no_container():
    with hosts.host("booted overlay") as machine:
        assert result(machine, "lock()") == "locked"


def test_a_user_namespace_can_use_a_directory_below_one_of_root(host):
    namespace = "unshare --map-current-user"
    if host.run(f"{namespace} true", "app"):
        pytest.skip("needs user namespaces")
    assert result(host, before=namespace, SEAFOAM_ARBITER="/tmp/guide") == "True"


@pytest.fixture
def confined(tmp_path):
    """Yield a host, and the variable that preloads `confined.c`."""
    source, library = Path(__file__).with_name("confined.c"), tmp_path / "confined.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    with hosts.host("machine", tmp_path) as made:
        made.run("mkdir /srv")
        yield made, {"LD_PRELOAD": str(library)}


def test_a_volume_of_gvisor_holds_a_store_but_proves_no_exit(confined):
    host, preload = confined
    assert "inside a container" in result(host, user="root", **preload, CONFINED="gvisor")
    for sandbox, files in (("gvisor", "0"), ("none", "1")):
        variables = {**preload, "CONFINED": sandbox, "NAME": sandbox}
        service = host.start(SERVICE, **variables, SEAFOAM_ARBITER=f"/srv/{sandbox}")
        assert ask(service, "claim()") == "True"
        assert host.run(f"find /srv/{sandbox} -path '*/processes/*' | wc -l") == files


def test_a_unit_without_unix_sockets_learns_the_option(confined):
    host, preload = confined
    assert "add AF_UNIX" in result(host, "lock()", "root", **preload, CONFINED="systemd")
    assert result(host, "1", "root", **preload, **ARBITER, CONFINED="systemd") == "1"


@pytest.mark.skipif(not shutil.which("systemd-tmpfiles"), reason="needs systemd-tmpfiles")
def test_the_cleanup_of_temporary_directories_spares_a_store_and_the_record(host):
    service = host.start(SERVICE, "nobody")
    assert ask(service, "lock()") == "locked"
    result(host, "1", "nobody", NAME="blog", **ARBITER)
    # As if 0.7.0 had created the store. The file `control` must not survive.
    host.run("find /tmp/seafoam-* -type f -exec chmod 600 {} +; touch /tmp/control")
    assert result(host, "lock()", "nobody") == "locked"
    time.sleep(1.1)  # the files must exceed the age in the rules
    rules = r"d /tmp 1777 0 0 1s\nd /var/tmp 1777 0 0 1s\n"
    host.run(f"printf '{rules}' | systemd-tmpfiles --clean -")
    assert host.run("ls -d /tmp/control /tmp/seafoam-* 2>/dev/null") == "/tmp/seafoam-65534"
    assert [ask(service, "lock()"), result(host, "lock()", "nobody")] == ["locked"] * 2
    assert "has used an arbiter" in result(host, "lock()", "nobody", NAME="blog")

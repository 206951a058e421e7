"""The admin endpoint: what clients of the last release send and read, with the current version."""

import json
import subprocess
import sys
import time
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

import pytest
from jsonschema import ValidationError, validate

from members import KEYS, SECONDS, Fleet
from releases import LAST, Packages

OPENAPI = "/openapi.json"
# The values of parameters that several requests have.
COMMON_PARAMETERS = {"force": "false", "subject": "room.1", "voting": "false"}


class Client:
    """Sends requests as a description of the endpoint documents them, and checks the answers."""

    def __init__(self, fleet: Fleet, name: str, description: dict[str, Any]) -> None:
        """Ask the member with this name."""
        self.name = name
        self.address = fleet.members[name].ask("get", "admin_address")
        self.headers = authorization(self.address)
        self.used: set[str] = set()
        self._paths = description["paths"]
        self._components = description["components"]

    def ask(self, request: str, query: str = "", body: str = "", **path: str) -> Any:  # noqa: ANN401
        """Send a documented request with all of its parameters, and return the answer."""
        method, _, template = request.partition(" ")
        documented = self._paths[template][method.lower()]
        wanted = {one["name"] for one in documented["parameters"] if one["in"] == "query"}
        for name in (wanted - parse_qs(query).keys()) & COMMON_PARAMETERS.keys():
            query = f"{query}&{name}={COMMON_PARAMETERS[name]}".lstrip("&")
        assert parse_qs(query).keys() == wanted, request
        self.used.add(request)
        connection = HTTPConnection(self.address, timeout=SECONDS)
        connection.request(
            method, f"{template.format(**path)}?{query}", body.encode(), self.headers
        )
        answer = connection.getresponse()
        if answer.headers.get_content_type() == "text/event-stream":
            text = next(line[5:] for line in answer if line.startswith(b"data:"))
        else:
            text = answer.read()
        connection.close()
        assert answer.status == 200, (request, text)
        ((kind, content),) = documented["responses"]["200"]["content"].items()
        if kind in ("text/html", "text/plain"):
            return text.decode()
        # Only these two responses describe their nodes with `about`.
        has_about = request in ("GET /members", "GET /members/{name}")
        self.check(json.loads(text), content["schema"], "" if has_about else "about")
        return json.loads(text)

    def check(self, value: object, schema: dict[str, Any], optional: str = "") -> None:
        """Fail if a documented field is missing or has another type."""
        validate(value, {**schema, "components": strict(self._components, optional)})


def strict(schema: Any, optional: str = "") -> Any:  # noqa: ANN401
    """Make all fields in a schema required, except the one named `optional`."""
    if isinstance(schema, list):
        return [strict(entry, optional) for entry in schema]
    if not isinstance(schema, dict):
        return schema
    inner = {key: strict(value, optional) for key, value in schema.items()}
    if "properties" not in inner:
        return inner
    return {**inner, "required": [name for name in inner["properties"] if name != optional]}


def authorization(address: str) -> dict[str, str]:
    """Return the header with the token that the command of the last release prints."""
    words = [LAST.command(), "keys", "token", "--admin", address]
    token = subprocess.check_output(words, env={"SEAFOAM_KEYS": KEYS[0]}, text=True)
    return {"Authorization": f"Bearer {token.strip()}"}


def get(address: str, path: str) -> str:
    """Return the body of an answer."""
    connection = HTTPConnection(address, timeout=SECONDS)
    connection.request("GET", path, headers=authorization(address))
    return connection.getresponse().read().decode()


@pytest.mark.parametrize("asked", ["a", "b"], ids=["released", "current"])
def test_documented_requests_get_the_documented_answers(
    *,
    program: Path,
    released: Path,
    released_packages: Packages,
    current: Path,
    tmp_path: Path,
    asked: str,
) -> None:
    settings = {"keys": KEYS[0], "tags": "role=api"}
    with Fleet(program, tmp_path, lighthouses="ab", **settings) as fleet:
        for name, library in {"a": released, "b": current}.items():
            fleet.start(name, library, admin_address="127.0.0.1:0").ask("join")
        for member in fleet.members.values():
            member.ask("ready", "2")
        description = json.loads(get(fleet.members["a"].ask("get", "admin_address"), OPENAPI))
        # The upgrade page announces the removal of this request, whose response was always empty.
        del description["paths"]["/config/defaults"]
        clients = {name: Client(fleet, name, description) for name in "ab"}
        client = clients.pop(asked)
        (other,) = clients.values()
        read(client, other)
        lead(fleet, client, other)
        client.ask("POST /leader/transfer", f"to={other.name}")
        lead(fleet, client, other)
        client.ask("POST /leader/resign")
        fleet.start("c", released).ask("join")
        use_claims_and_work(fleet, client)
        use_subjects(fleet, client, released_packages)
        use_records(fleet, client)
        change_voters(fleet, client, released)
        for request in ("GET /maps", "GET /locks"):
            client.ask(request)
        client.ask("GET /status", "cached=false")
        client.ask("DELETE /locks", "name=compat")
        client.ask("DELETE /tasks", "name=report")
        act(client, other)
        documented = {
            f"{method.upper()} {path}"
            for path, methods in description["paths"].items()
            for method in methods
        }
        assert client.used == documented


def read(client: Client, other: Client) -> None:
    """Send all requests that change nothing."""
    client.ask("GET /")
    client.ask("GET /page/{file}", file="app.js")
    client.ask("GET /openapi.json")
    client.ask("GET /healthz")
    client.ask("GET /readyz", "members=2&quorum=false&rollout=false")
    client.ask("GET /config")
    client.ask("GET /stats")
    client.ask("GET /metrics")
    client.ask("GET /quorum")
    client.ask("GET /groups")
    client.ask("GET /keys")
    client.ask("GET /keys/report", "timeout=5")
    client.ask("GET /tags")
    client.ask("GET /events", "kinds=status&initial=true")
    query = "status=alive,dead&datacenter=255&tag=role%3Dapi&group=compat"
    members = client.ask("GET /members", query)
    assert [member["name"] for member in members["members"]] == ["a", "b"]
    node = client.ask("GET /members/{name}", name=other.name)
    # The control: a missing field and another type must be noticed.
    schema = {"$ref": "#/components/schemas/Member"}
    for changed in ({**node, "port": "1"}, {key: node[key] for key in node if key != "port"}):
        with pytest.raises(ValidationError):
            client.check(changed, schema)


def lead(fleet: Fleet, one: Client, other: Client) -> None:
    """Wait until one member leads. If the other one does, it hands the lead over."""

    def leads() -> bool:
        if other.ask("GET /leader")["is_leader"]:
            other.ask("POST /leader/transfer", f"to={one.name}")
        return bool(one.ask("GET /leader")["is_leader"])

    fleet.wait(f"{one.name} leads", leads)


def use_claims_and_work(fleet: Fleet, client: Client) -> None:
    """Send the requests about claims and work. The member `c` leaves and is forgotten."""

    def has_c(status: str) -> bool:
        members = json.loads(get(client.address, f"/members?status={status}"))["members"]
        return any(member["name"] == "c" for member in members)

    client.ask("POST /claims", "remember=60&timeout=10", "compat")
    client.ask("GET /work", "name=compat&limit=10&timeout=5")
    fleet.wait("c has joined", lambda: has_c("alive"))
    fleet.members["c"].leave()
    fleet.wait("c has left", lambda: has_c("left"))
    client.ask("POST /members/{name}/forget", name="c")


def use_subjects(fleet: Fleet, client: Client, packages: Packages) -> None:
    """Send the requests about subjects. The subscriber `d` joins and leaves."""
    command = [sys.executable, Path(__file__).with_name("subjects.py")]
    variables = {"PYTHONPATH": str(packages.python), "GROUP": "compat"}
    member = fleet.members["d"] = fleet.spawn("d", command, variables, {"listen_port": "0"})
    member.until("members", "", "3")
    member.ask("subscribe", "room.*")
    member.ask("announce", "room.1 ada away")
    assert "ada" in str(client.ask("GET /groups/{name}/presence", "limit=5", name="compat"))
    reply = client.ask("POST /groups/{name}/request", "timeout=5", "who", name="compat")
    assert reply["text"] == "d"
    member.leave()


def use_records(fleet: Fleet, client: Client) -> None:
    """Send the requests about stored claims and tasks."""
    client.ask("GET /claims", "name=compat")
    client.ask("DELETE /claims", "name=compat")
    command = [LAST.command(), "once", "--task", "report", f"--at={int(time.time())}", "--", "true"]
    assert fleet.spawn("once", command, {}, {"listen_port": "0"}).process.wait(SECONDS) == 0
    assert [task["name"] for task in client.ask("GET /tasks")] == ["report"]


def change_voters(fleet: Fleet, client: Client, library: Path) -> None:
    """Add the voter `e`, and remove it."""
    member, entry = fleet.start("e", library), fleet.listed("e")
    fleet.settle()
    fleet.wait("e is a voter", lambda: client.ask("POST /voters", body=entry)["complete"])
    assert len(client.ask("GET /voters")) == 3
    fleet.wait("e is no voter", lambda: client.ask("DELETE /voters/{name}", name="e")["complete"])
    member.leave()


def act(client: Client, other: Client) -> None:
    """Send all requests that change something, except those for the leader."""
    client.ask("POST /members/{name}/ping", name=other.name)
    client.ask("POST /members/{name}/send", body="hello", name=other.name)
    client.ask("POST /broadcast", "receipt=5", "hello")
    client.ask("POST /groups/{name}/publish", body="hello", name="compat")
    (reply,) = client.ask("POST /groups/{name}/ask", "timeout=5", "hello", name="compat")
    assert reply["text"] == "hello"
    client.ask("PUT /tags", body='{"role": "api", "zone": "a"}')
    assert client.ask("PATCH /tags", body='{"zone": null}') == {"role": "api"}
    (key,) = client.ask("GET /keys")
    client.ask("POST /keys/{id}/rotate", "timeout=5", id=key["id"])
    client.ask("DELETE /keys/{id}", id=client.ask("POST /keys", body=KEYS[1])["id"])
    client.ask("POST /leave", "timeout=5")

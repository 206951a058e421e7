"""A member of a group, like `peer.py`. It runs with the released or the current package.

Events: `subject_message TEXT`.
Commands: `members`, `publish SUBJECT TEXT`, `presence SUBJECT`, and other calls of a
group with their arguments. A request is answered with the name of the node.
"""

import os
import sys
import threading

import seafoam

cluster = seafoam.shared()
group = cluster.group(os.environ.get("GROUP", "mixed"))


def say(*words: object) -> None:
    """Print an event in one write, because several threads do so."""
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


def read() -> None:
    """Report messages, and respond to requests."""
    for event in group:
        if hasattr(event, "id"):
            group.reply(event.id, cluster.local_node().name)
        elif isinstance(event, seafoam.SubjectMessageEvent):
            say(event.kind, event.bytes.decode())


def obey(command: str, *words: str) -> object:
    """Run a command, and return its result."""
    if command == "members":
        return len(group.members())
    if command == "publish":
        return group.publish(words[1], subject=words[0]).is_complete
    if command == "presence":
        return ",".join(entry.key for entry in group.presence(*words)) or "-"
    try:
        result = getattr(group, command)(*words)
    except seafoam.SeafoamError as error:
        return error.code
    return result and result.decode()


threading.Thread(target=read, daemon=True).start()
say("started", seafoam.__file__)
for line in sys.stdin:
    say("done", line.split()[0], obey(*line.split()))

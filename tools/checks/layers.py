#!/usr/bin/env python3
"""Checks the layers of the engine: their order, their call cycles and their largest types.

Imports do not show a cycle between files that add methods to one type, so this check follows calls.
A call on `self` goes to that method of the same type. Any other call goes to the method of
its name, if only one file of the crate defines it.
"""

import re
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from checks.imports import MOST_FILES, Crate, Name, code_of, cycles, read, report

SOURCE = Path(__file__).resolve().parents[2] / "proto" / "src"
_FEATURES = ("membership", "messaging", "coordination", "maps", "engine")
# Each directory, and those that it must not use. Any other module has the rule of `context`.
LAYERS: dict[str, tuple[str, ...]] = {
    "support": (*_FEATURES, "context", "secure", "wire", "api"),
    "api": (*_FEATURES, "context"),
    "wire": (*_FEATURES, "context", "secure"),
    "secure": (*_FEATURES, "context"),
    "context": ("messaging", "coordination", "maps", "engine"),
    "membership": ("messaging", "coordination", "maps", "engine"),
    "messaging": ("coordination", "maps", "engine"),
    "messaging/transport": ("messaging/groups", "messaging/subjects"),
    "messaging/subjects": ("messaging/groups", "messaging/transport"),
    "maps": ("messaging", "engine"),
    "coordination": ("messaging", "maps", "engine"),
    "coordination/election": ("coordination/claims", "coordination/arbiter", "coordination/tasks"),
    "coordination/claims": ("coordination/election", "coordination/arbiter", "coordination/work"),
    "engine": (),
    "unstable": (),
}
# What a directory or file may use nevertheless.
EXCEPTIONS = {
    # Keys are divided among the members of a group.
    "coordination/work": "messaging/groups/shared_work",
    "coordination/layer": "messaging/groups",
    # A group carries the packets of maps.
    "maps/layer": "messaging",
    # Both need the same majority.
    "coordination/claims": "coordination/election/rules",
    # The files that the driver stores.
    "output": "coordination/election",
}
MOST_METHODS = 50
# These types compose a layer, and forward its calls. The limit on methods does not apply to them.
LAYER_TYPES = {"Membership", "Coordination", "Engine"}
# The directories whose files call each other more. Only lower these.
LARGE_CYCLES = {"membership": 26, "coordination/layer": 10}


def _method(owner: str, body: str = "") -> str:
    return f"impl {owner} {{\n    fn control(&self) {{ {body} }}\n}}\n"


# The controls: each of these additions to a file must be reported.
CONTROLS = {
    "wire/message": "use crate::election::TermFile;\n",
    "api/rules": "use crate::{limits, membership::members::Member};\n",
    "context": "use crate::coordination::holds::HoldKey;\n",
    "membership/links": "use super::super::messaging::groups::Groups;\n",
    "timers": "use crate::engine::Engine;\n",
    "messaging/groups/peer": "use crate::coordination::work::Work;\n",
    "coordination/work/jobs": "use crate::messaging::transport::Channel;\n",
    "messaging/groups/group": _method("Group", "self.on_incoming();"),
    "coordination/election/voter_list": _method("VoterList", "node.adopt_list();"),
    "coordination/claims/kept_rows": _method("KeptRows", "claims.can_stay_for_holders();"),
    "coordination/claims/keeper": _method("Keeper") * MOST_METHODS,
}

# Methods of the standard library's collections and iterators that types of the layers have too.
_STANDARD = {"any", "contains", "find", "get", "is_empty", "iter", "iter_mut", "len", "next"}
_STANDARD |= {"get_mut", "join", "keys", "remove", "retain", "take"}
_IMPL = re.compile(r"^impl(?:<[^>]*>)? (\w+)(?:<[^>]*>)? \{\n(.*?)^\}", re.MULTILINE | re.DOTALL)
_METHOD = re.compile(r"^    (?:pub\S* )?(?:const )?fn (\w+)", re.MULTILINE)
_CALL = re.compile(r"(\bself\s*\.|\bSelf::|\.|\w::)(\w+)\(")


@cache
def _blocks(code: str) -> list[tuple[str, str]]:
    """Return the type and the body of each `impl` block."""
    return _IMPL.findall(code)


def calls(files: Mapping[Name, str], crate: Mapping[Name, str]) -> dict[Name, set[Name]]:
    """Return the files of a layer whose methods each of them calls."""
    homes: defaultdict[str, dict[str, Name]] = defaultdict(dict)
    for file, code in crate.items():
        for owner, body in _blocks(code):
            for method in _METHOD.findall(body):
                homes[method][owner] = file
    blocks = [(file, *block) for file, code in files.items() for block in _blocks(code)]
    called: dict[Name, set[Name]] = {file: set() for file in files}
    for file, owner, body in blocks:
        for receiver, method in _CALL.findall(body):
            found = homes.get(method, {})
            if receiver.lower().startswith("self"):
                called[file].update([found[owner]] if owner in found else [])
            elif len(set(found.values())) == 1 and method not in _STANDARD:
                called[file].update(found.values())
    return {file: others & set(files) for file, others in called.items()}


def _is_in(module: Name, directory: str) -> bool:
    return f"{'/'.join(module)}/".startswith(f"{directory}/")


def problems(modules: Mapping[Name, str], around: Name | None = None) -> Iterator[str]:
    """Describe each violation, or only those in the layers that contain the module `around`."""
    crate = {name: code_of(text) for name, text in modules.items()}
    imports = Crate(modules).imports()
    layers = {name[0]: LAYERS["context"] for name in modules if name} | LAYERS
    for layer, others in layers.items():
        if around and not _is_in(around, layer):
            continue
        files = {name: code for name, code in crate.items() if _is_in(name, layer)}
        if not files:
            yield f"{layer} does not exist"
        for name in files:
            allowed = [used for user, used in EXCEPTIONS.items() if _is_in(name, user)]
            for used in sorted(imports[name]):
                is_above = any(_is_in(used, other) for other in others)
                if is_above and not any(_is_in(used, other) for other in allowed):
                    yield f"{'::'.join(name)} must not use {'::'.join(used)}"
        for cycle in cycles(calls(files, crate)):
            large = (n for path, n in LARGE_CYCLES.items() if all(_is_in(f, path) for f in cycle))
            if len(cycle) > (most := next(large, MOST_FILES)):
                listed = " ".join("::".join(name) for name in cycle)
                yield f"{len(cycle)} files call each other, and {most} is the most: {listed}"
    counts = Counter(
        "::".join((*name[:2], owner))
        for name, code in crate.items()
        for owner, body in _blocks(code)
        if owner not in LAYER_TYPES
        for _ in _METHOD.findall(body)
    )
    for owner, count in counts.items():
        if count > MOST_METHODS:
            yield f"{owner} has {count} methods, and {MOST_METHODS} is the most"


def main() -> int:
    """Check the sources and the controls."""
    modules = read(SOURCE)
    verdicts = [list(problems(modules))]
    for path, text in CONTROLS.items():
        module = tuple(path.split("/"))
        changed = problems({**modules, module: text + modules[module]}, module)
        verdicts.append([] if set(changed) - set(verdicts[0]) else [f"the check misses {text!r}"])
    return report(verdicts)


if __name__ == "__main__":
    sys.exit(main())

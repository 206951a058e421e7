"""The asynchronous forms of the C functions that wait.

A blocking function starts its operation with `let call = ...;` and then waits for it. The
asynchronous form has the same statements up to that one, and the parameters that they use.
"""

import re

from codegen import exports
from codegen.text import NOTICE, WIDTH, prefixed, wrap
from codegen.tree import SourceError, Sources

_TARGET = "ffi-c/src/async_calls.rs"
_START = re.compile(r"(?:    .*\n)*?    let call =[^;]*;\n")
# For the first result of a blocking function, the suffix of the function that takes it.
_FINISH = {
    "": "",
    "bool": "_bool",
    "f64": "_double",
    "u64": "_lease",
    "i64": "_counter",
    "seafoam_entry": "_entry",
    "seafoam_entries": "_entries",
    "seafoam_changes": "_changes",
    **{
        f"seafoam_{it}": f"_{it}"
        for it in ("event", "joined", "key_report", "presence", "receipt", "run", "tasks")
    },
}
_HEAD = f"""\
// {NOTICE}

use std::time::Duration;

use seafoam_core::{{Cluster, Group, Map, Result, limits}};

use crate::abi::{{Out, Texts}};
use crate::call::{{WithoutValue, seafoam_call}};
use crate::claim::remembered;
use crate::group::MOST_NAMES;
use crate::invalidator::{{cache_key, seafoam_invalidator}};
use crate::job::job_deposed;
use crate::lock::{{Locked, lock_options}};
use crate::map::condition;
use crate::run::seafoam_run;
"""
_NOTES = """\
///
/// Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
/// Threads: any.
/// Errors: those that are found before the call starts. All others arrive with its result.
"""


def _function(name: str, parameters: str, start: str) -> str:
    inputs = {own: kind for own, kind in exports.split(parameters).items() if "Out<" not in kind}
    used = [f"{own}: {kind}," for own, kind in inputs.items() if re.search(rf"\b{own}\b", start)]
    results = re.findall(r"(\w+): \w*Out<(?:\*mut )?(\w+)>", parameters)
    result_name, result = results[0] if results else ("", "")
    if result not in _FINISH:
        raise SourceError(f"{name} has a result of {result}, which is none of {list(_FINISH)}")
    suffix = "_version" if result_name == "version" else _FINISH[result]
    summary = f"Starts `{name}`, whose result `seafoam_call_finish{suffix}` gets."
    if len(used) < len(inputs):
        summary += " It has no timeout: free the call to end the wait."
    used.append("call: Out<*mut seafoam_call>,")
    notes = "" if name.startswith("seafoam_flat_") else _NOTES
    return (
        f"\n{prefixed('/// ', wrap(summary, WIDTH - 4))}{notes}"
        f"pub(crate) fn {name}_async(\n{prefixed('    ', used)}) -> Result<()> {{\n"
        f"    let out = call;\n{start}    out.give(seafoam_call::new(call));\n    Ok(())\n}}\n"
    )


def write(sources: Sources) -> None:
    """Write all asynchronous forms."""
    library = "".join(sources.read(it) for it in sources.find("ffi-c/src/*.rs") if it != _TARGET)
    functions = (
        _function(found["name"], found["parameters"], start[0])
        for found in exports.FUNCTION.finditer(library)
        if (start := _START.match(found["body"]))
    )
    sources.write(_TARGET, _HEAD + "".join(functions))

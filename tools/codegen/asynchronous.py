"""The asynchronous forms of the C functions that wait.

A blocking function starts its operation with `let call = ...;` and then waits for it. The
asynchronous form has the same statements up to that one, without those about results.
"""

from __future__ import annotations

import re

from codegen.text import NOTICE, WIDTH, prefixed, wrap
from codegen.tree import SourceError, Sources

_TARGET = "ffi-c/src/async_calls.rs"
_FUNCTION = re.compile(
    r'"C" fn (?P<name>\w+)\(\n(?P<parameters>(?:    .*\n)+)\) -> seafoam_code \{\n'
    r"    fallible!\(error, \{\n(?P<start>(?:        .*\n)*?        let call =[^;]*;\n)"
)
# For the first result of a blocking function, the suffix of the function that takes it.
_FINISH = {
    "seafoam_error": "",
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

use std::ffi::{{c_char, c_void}};
use std::time::Duration;

use seafoam_core::limits;

use crate::abi::{{bytes, fallible, handle, maybe_text, out, text, texts, timeout, unless_zero}};
use crate::call::{{WithoutValue, seafoam_call}};
use crate::cluster::seafoam_cluster;
use crate::error::{{seafoam_code, seafoam_error}};
use crate::group::{{MOST_NAMES, seafoam_group}};
use crate::invalidator::{{cache_key, seafoam_invalidator}};
use crate::job::job_deposed;
use crate::lock::{{Locked, lock_options}};
use crate::map::{{condition, seafoam_map}};
use crate::run::seafoam_run;
"""
_NOTES = """\
///
/// Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
/// Threads: any.
/// Errors: those that are found before the call starts. All others arrive with its result.
"""


def _function(found: re.Match[str]) -> str:
    name = found["name"]
    lines = found["start"].splitlines(keepends=True)
    start = "".join(line for line in lines if "out!(" not in line)
    parameters = re.findall(r"(\w+): (.*),", found["parameters"])
    inputs = {own: kind for own, kind in parameters if not kind.startswith("*mut")}
    used = [f"{own}: {kind}," for own, kind in inputs.items() if re.search(rf"\b{own}\b", start)]
    result = parameters[len(inputs)][1].split()[-1]
    if result not in _FINISH:
        raise SourceError(f"{name} has a result of {result}, which is none of {list(_FINISH)}")
    suffix = "_version" if parameters[len(inputs)][0] == "version" else _FINISH[result]
    summary = f"Starts `{name}`, whose result `seafoam_call_finish{suffix}` gets."
    if len(used) < len(inputs):
        summary += " It has no timeout: free the call to end the wait."
    used += ["call: *mut *mut seafoam_call,", "error: *mut *mut seafoam_error,"]
    notes = "///\n/// cbindgen:ignore\n" if name.startswith("seafoam_flat_") else _NOTES
    return (
        f"\n{prefixed('/// ', wrap(summary, WIDTH - 4))}{notes}#[unsafe(no_mangle)]\n"
        f'pub unsafe extern "C" fn {name}_async(\n{prefixed("    ", used)}) -> seafoam_code {{\n'
        f"    fallible!(error, {{\n        let out = out!(call);\n{start}"
        "        out.give(seafoam_call::new(call));\n        Ok(())\n    })\n}\n"
    )


def write(sources: Sources) -> None:
    """Write all asynchronous forms."""
    library = "".join(sources.read(it) for it in sources.find("ffi-c/src/*.rs") if it != _TARGET)
    sources.write(_TARGET, _HEAD + "".join(map(_function, _FUNCTION.finditer(library))))

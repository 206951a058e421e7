"""The functions that the C library exports.

Each function `pub(crate) fn seafoam_...` in ffi-c/src has Rust's types. Its export has the same
name and comment and C's types, which follow from the tables below. Other types stay as they are.

A function that returns a `Result` gets the parameter `error`, and returns a code. Any other one
returns 0, false, -1 or NULL instead of `None`, and if an argument is not accepted.
"""

import re
from typing import NamedTuple

from codegen.text import NOTICE, prefixed
from codegen.tree import Sources

TARGET = "ffi-c/src/exports.rs"
FUNCTION = re.compile(
    r"(?P<comment>(?:^///.*\n)+)pub\(crate\) (?:unsafe )?fn (?P<name>seafoam_\w+)(?:<'a>)?"
    r"\((?P<parameters>[^)]*)\)(?: -> (?P<result>.+))? \{\n(?P<body>(?:(?: .*)?\n)*)",
    re.MULTILINE,
)


class _Form(NamedTuple):
    """A parameter in C. `{0}` is its name, and `{1}` the first group of its pattern."""

    declared: str
    argument: str = "{0}"
    prepared: str = ""
    """A statement that runs before any argument is checked."""


_BYTES = "abi::read_bytes({0}, %s, {quoted}){check}"
_PARAMETERS = {
    "&Cluster": _Form("{0}: *const seafoam_cluster", "{handle}.running(){check}"),
    "&Group": _Form("{0}: *const seafoam_group", "&{handle}.0"),
    "&Map": _Form("{0}: *const seafoam_map", "&{handle}.0"),
    r"&(seafoam_\w+)": _Form("{0}: *const {1}", "{handle}"),
    r"&NonConst<(\w+)>": _Form("{0}: *mut {1}", "{handle}"),
    r"Option<&(seafoam_\w+)>": _Form("{0}: *const {1}", "{0}.as_ref()"),
    r"Box<(\w+)>": _Form("{0}: *mut {1}", "abi::reclaim({0})?"),
    r"Option<Box<(\w+)>>": _Form("{0}: *mut {1}", "abi::reclaim({0})"),
    "&str": _Form("{0}: *const c_char", "abi::read_text({0}, {quoted}){check}"),
    "Option<&str>": _Form("{0}: *const c_char", "abi::read_optional_text({0}, {quoted}){check}"),
    r"&\[u8\]": _Form("{0}: *const c_void, length: usize", _BYTES % "length"),
    "&OwnerKey": _Form("{0}: *const c_void, key_length: usize", _BYTES % "key_length"),
    "&Texts<'_, (.+)>": _Form(
        "{0}: *const *const c_char, count: usize",
        "&abi::read_texts({0}, count, {1}, {quoted}){check}",
    ),
    "&Tags": _Form(
        "names: *const *const c_char, values: *const *const c_char, count: usize",
        "&abi::read_pairs(names, values, count){check}",
    ),
    "&mut Buffer": _Form(
        "{0}: *mut c_void, capacity: usize", "abi::buffer_at({0}, capacity){check}"
    ),
    "Duration": _Form("{0}_millis: i64", "abi::timeout({0}_millis)"),
    "Option<Duration>": _Form("{0}_millis: u64", "abi::unless_zero({0}_millis)"),
    "UserData": _Form(
        "{0}: *mut c_void, drop: seafoam_drop", prepared="let {0} = UserData::new({0}, drop);"
    ),
    "MaybeOut<(.+)>": _Form("{0}: *mut {1}", prepared="let {0} = Out::new({0});"),
    "Out<(.+)>": _Form(
        "{0}: *mut {1}", prepared="let {0} = Out::new({0}).required({quoted}){check};"
    ),
    "(.+)": _Form("{0}: {1}"),
}
# For each result: its type in C, and the conversion of the value `{}`.
_RESULTS = {
    "&(?:'static )?CStr(?:ing)?": ("*const c_char", "{}.as_ptr()"),
    r"&(\w+)": (r"*const \1", "std::ptr::from_ref({})"),
    r"Box<(\w+)>": (r"*mut \1", "Box::into_raw({})"),
    "(.*)": (r"\1", "{}"),
}
_HEAD = f"""\
// {NOTICE}

#![allow(clippy::all, clippy::semicolon_if_nothing_returned)]
#![allow(unused_braces, unused_imports, unused_unsafe)]

use std::ffi::{{c_char, c_int, c_void}};

use seafoam_core::limits;

use crate::abi::{{self, Out, UserData, seafoam_drop}};
"""


def signatures(sources: Sources) -> list[tuple[str, str, str]]:
    """Return the name, the parameters and the result of each export."""
    return re.findall(r'"C" fn seafoam_(\w+)\(([^)]*)\)(?: -> (.+))? \{', sources.read(TARGET))


def split(parameters: str) -> dict[str, str]:
    """Return the type of each parameter of a Rust function."""
    return dict(re.findall(r"(\w+): (.+?)(?=, \w+: |,?$)", " ".join(parameters.split())))


def _forms(parameters: str, *, can_fail: bool) -> list[_Form]:
    forms = []
    for name, kind in split(parameters).items():
        found, form = next(
            (found, form)
            for pattern, form in _PARAMETERS.items()
            if (found := re.fullmatch(pattern, kind))
        )
        words = {
            "quoted": f'"{name}"',
            "check": "?" if can_fail else ".ok()?",
            "handle": f'abi::borrow({name}, "{name}")?' if can_fail else f"{name}.as_ref()?",
        }
        forms.append(_Form(*(part.format(name, *found.groups(), **words) for part in form)))
    return forms


def declared(parameters: str) -> list[str]:
    """Return the parameters of an export, without `error`."""
    return [
        each for form in _forms(parameters, can_fail=True) for each in form.declared.split(", ")
    ]


def _plain_result(result: str, call: str) -> tuple[str, str]:
    """Return the type in C of a result that is no `Result`, and the expression for its value."""
    if optional := re.fullmatch("Option<(.+)>", result):
        result, call = optional[1], f"{call}?"
    return next(
        (found.expand(kind), f"Some({conversion.format(call)})")
        for pattern, (kind, conversion) in _RESULTS.items()
        if (found := re.fullmatch(pattern, result))
    )


def _export(module: str, function: re.Match[str]) -> str:
    # A lifetime says from which argument the result is borrowed. C has only the comment.
    name, result = function["name"], (function["result"] or "").replace("'a ", "")
    given = function["parameters"].replace("'a ", "")
    can_fail = result.startswith("Result<")
    forms = _forms(given, can_fail=can_fail)
    parameters = declared(given)
    call = f"crate::{module}::{name}({', '.join(form.argument for form in forms)})"
    if can_fail:
        parameters.append("error: *mut *mut seafoam_error")
        result, runner = "seafoam_code", "abi::run_fallible(error, "
    else:
        (result, call), runner = _plain_result(result, call), "abi::guard("
    # User data must be dropped and optional results cleared, even if another statement fails.
    prepared = sorted(filter(None, (form.prepared for form in forms)), key=lambda it: "?" in it)
    unlisted = "///\n/// cbindgen:ignore\n" * name.startswith("seafoam_flat_")
    return (
        f'\n{function["comment"]}{unlisted}#[unsafe(no_mangle)]\npub unsafe extern "C" fn {name}(\n'
        f"{prefixed('    ', (f'{each},' for each in parameters))}){result and ' -> ' + result} {{\n"
        "    // SAFETY: the caller passes the pointers that the header describes.\n"
        f"    unsafe {{ {runner}|| {{\n{prefixed(' ' * 8, [*prepared, call])}    }}) }}\n}}\n"
    )


def write(sources: Sources) -> None:
    """Write all exports, in the order of the modules in lib.rs. The header keeps that order."""
    imports, exports = "", ""
    for module in re.findall(r"^mod (\w+);", sources.read("ffi-c/src/lib.rs"), re.MULTILINE):
        if functions := list(FUNCTION.finditer(sources.read(f"ffi-c/src/{module}.rs"))):
            imports += f"use crate::{module}::*;\n"
            exports += "".join(_export(module, each) for each in functions)
    sources.write(TARGET, _HEAD + imports + exports)

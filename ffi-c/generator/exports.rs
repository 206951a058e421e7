//! The functions that the library exports.
//!
//! An export has the name and the comment of its function, and C's types, which follow from `form`
//! and `plain_result`. Other types stay as they are.
//!
//! A function that returns a `Result` gets the parameter `error`, and returns a code. Any other one
//! returns 0, false, -1 or NULL instead of `None`, and if an argument is not accepted.

use super::function::{Function, Parameter};
use super::{between, lines};

pub(super) const IMPORTS: &str = "\
use std::ffi::{c_char, c_int, c_void};

use seafoam_core::limits;

use crate::abi::{self, Out, UserData, seafoam_drop};
";

/// A parameter in C.
struct Form {
    /// One or more parameters, between commas.
    declared: String,
    /// The expression that is passed to the function.
    argument: String,
    /// A statement that runs before any argument is checked.
    prepared: Option<String>,
}

impl Form {
    fn new(declared: String, argument: String) -> Self {
        Self { declared, argument, prepared: None }
    }

    fn prepared(declared: String, name: &str, value: &str) -> Self {
        Self { declared, argument: name.into(), prepared: Some(format!("let {name} = {value};")) }
    }
}

pub(super) fn export(module: &str, function: &Function) -> String {
    let Function { comment, name, .. } = function;
    let can_fail = function.result.starts_with("Result<");
    let forms: Vec<_> = function.parameters.iter().map(|it| form(it, can_fail)).collect();
    let mut parameters: Vec<_> = forms.iter().flat_map(|it| it.declared.split(", ")).collect();
    let arguments: Vec<_> = forms.iter().map(|form| form.argument.as_str()).collect();
    let call = format!("crate::{module}::{name}({})", arguments.join(", "));
    let (runner, (result, call)) = if can_fail {
        parameters.push("error: *mut *mut seafoam_error");
        ("abi::run_fallible(error, ", ("seafoam_code".to_owned(), call))
    } else {
        ("abi::guard(", plain_result(&function.result, &call))
    };

    // User data must be dropped and optional results cleared, even if another statement fails.
    let mut statements: Vec<_> = forms.iter().filter_map(|form| form.prepared.as_ref()).collect();
    statements.sort_by_key(|statement| statement.contains('?'));
    statements.push(&call);

    let (parameters, statements) =
        (lines("    ", parameters, ","), lines("        ", statements, ""));
    let arrow = if result.is_empty() { "" } else { " -> " };
    format!(
        r#"
{comment}#[unsafe(no_mangle)]
pub unsafe extern "C" fn {name}(
{parameters}){arrow}{result} {{
    // SAFETY: the caller passes the pointers that the header describes.
    unsafe {{ {runner}|| {{
{statements}    }}) }}
}}
"#
    )
}

fn form(Parameter { name, kind }: &Parameter, can_fail: bool) -> Form {
    let check = if can_fail { "?" } else { ".ok()?" };
    if let Some(form) = handle_form(name, kind, can_fail) {
        return form;
    }
    if let Some(most) = between(kind, "&Texts<'_, ", ">") {
        return Form::new(
            format!("{name}: *const *const c_char, count: usize"),
            format!("&abi::read_texts({name}, count, {most}, {name:?}){check}"),
        );
    }
    if let Some(result) = between(kind, "MaybeOut<", ">") {
        return Form::prepared(
            format!("{name}: *mut {result}"),
            name,
            &format!("Out::new({name})"),
        );
    }
    if let Some(result) = between(kind, "Out<", ">") {
        let value = format!("Out::new({name}).required({name:?}){check}");
        return Form::prepared(format!("{name}: *mut {result}"), name, &value);
    }
    let text = |read| {
        Form::new(format!("{name}: *const c_char"), format!("abi::{read}({name}, {name:?}){check}"))
    };
    let bytes = |length| {
        Form::new(
            format!("{name}: *const c_void, {length}: usize"),
            format!("abi::read_bytes({name}, {length}, {name:?}){check}"),
        )
    };
    let millis = |number, read| {
        Form::new(format!("{name}_millis: {number}"), format!("abi::{read}({name}_millis)"))
    };
    match kind.as_str() {
        "&str" => text("read_text"),
        "Option<&str>" => text("read_optional_text"),
        "&[u8]" => bytes("length"),
        "&OwnerKey" => bytes("key_length"),
        "Duration" => millis("i64", "timeout"),
        "Option<Duration>" => millis("u64", "unless_zero"),
        "&Tags" => Form::new(
            "names: *const *const c_char, values: *const *const c_char, count: usize".into(),
            format!("&abi::read_pairs(names, values, count){check}"),
        ),
        "&mut Buffer" => Form::new(
            format!("{name}: *mut c_void, capacity: usize"),
            format!("abi::buffer_at({name}, capacity){check}"),
        ),
        "UserData" => Form::prepared(
            format!("{name}: *mut c_void, drop: seafoam_drop"),
            name,
            &format!("UserData::new({name}, drop)"),
        ),
        _ => Form::new(format!("{name}: {kind}"), name.clone()),
    }
}

/// Returns the form of a handle that the function borrows or frees.
fn handle_form(name: &str, kind: &str, can_fail: bool) -> Option<Form> {
    let (handle, check) = if can_fail {
        (format!("abi::borrow({name}, {name:?})?"), "?")
    } else {
        (format!("{name}.as_ref()?"), ".ok()?")
    };
    let (pointer, argument) = if kind == "&Cluster" {
        ("*const seafoam_cluster".to_owned(), format!("{handle}.running(){check}"))
    } else if let Some(inner @ ("Group" | "Map")) = kind.strip_prefix('&') {
        (format!("*const seafoam_{}", inner.to_lowercase()), format!("&{handle}.0"))
    } else if let Some(inner) = kind.strip_prefix("&seafoam_") {
        (format!("*const seafoam_{inner}"), handle)
    } else if let Some(inner) = between(kind, "&NonConst<", ">") {
        (format!("*mut {inner}"), handle)
    } else if let Some(inner) = between(kind, "Option<&seafoam_", ">") {
        (format!("*const seafoam_{inner}"), format!("{name}.as_ref()"))
    } else if let Some(inner) = between(kind, "Box<", ">") {
        (format!("*mut {inner}"), format!("abi::reclaim({name})?"))
    } else {
        let inner = between(kind, "Option<Box<", ">>")?;
        (format!("*mut {inner}"), format!("abi::reclaim({name})"))
    };
    Some(Form::new(format!("{name}: {pointer}"), argument))
}

/// Returns the type in C of a result that is no `Result`, and the expression for its value.
fn plain_result(result: &str, call: &str) -> (String, String) {
    let (result, call) = match between(result, "Option<", ">") {
        Some(inner) => (inner, format!("{call}?")),
        None => (result, call.to_owned()),
    };
    let (kind, value) = if matches!(result, "&CStr" | "&CString" | "&'static CStr") {
        ("*const c_char".to_owned(), format!("{call}.as_ptr()"))
    } else if let Some(inner) = result.strip_prefix('&') {
        (format!("*const {inner}"), format!("std::ptr::from_ref({call})"))
    } else if let Some(inner) = between(result, "Box<", ">") {
        (format!("*mut {inner}"), format!("Box::into_raw({call})"))
    } else {
        (result.to_owned(), call)
    };
    (kind, format!("Some({value})"))
}

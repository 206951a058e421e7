//! Writes the functions that C calls, from those with Rust's types in `src`.
//!
//! It reads the sources as text that rustfmt has formatted, so that a build needs no further crate.

mod asynchronous;
mod exports;
mod function;

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

/// The module that `asynchronous` writes.
const ASYNC_CALLS: &str = "async_calls";

/// Writes `async_calls.rs`, `exports.rs` and `flat_exports.rs` into `out`.
pub(crate) fn write(src: &Path, out: &Path) -> io::Result<()> {
    let root = read(&src.join("lib.rs"))?;
    let names: Vec<_> = root.lines().filter_map(module_name).collect();
    let mut modules = BTreeMap::new();
    for &name in names.iter().filter(|name| **name != ASYNC_CALLS) {
        modules.insert(name, function::parse(&read(&src.join(format!("{name}.rs")))?)?);
    }
    let async_calls = asynchronous::module(modules.values().flatten())?;
    modules.insert(ASYNC_CALLS, function::parse(&async_calls)?);
    fs::write(out.join("async_calls.rs"), async_calls)?;

    // The header keeps this order, which is that of the modules in lib.rs.
    let (mut public, mut flat) = (exports::IMPORTS.to_owned(), String::new());
    for module in names.into_iter().filter(|name| !modules[name].is_empty()) {
        public += &format!("use crate::{module}::*;\n");
        for function in &modules[module] {
            let file = if function.is_flat() { &mut flat } else { &mut public };
            *file += &exports::export(module, function);
        }
    }
    fs::write(out.join("exports.rs"), public)?;
    fs::write(out.join("flat_exports.rs"), flat)
}

/// Reads a source file, even if git has checked it out with Windows's line ends.
fn read(path: &Path) -> io::Result<String> {
    Ok(fs::read_to_string(path)?.replace("\r\n", "\n"))
}

fn module_name(line: &str) -> Option<&str> {
    between(line, "mod ", ";").or(between(line, "mod ", " {").filter(|name| *name == ASYNC_CALLS))
}

/// Returns the rest of a text that has this beginning and this end.
fn between<'text>(text: &'text str, beginning: &str, end: &str) -> Option<&'text str> {
    text.strip_prefix(beginning)?.strip_suffix(end)
}

/// Returns a line for each item.
fn lines(prefix: &str, items: impl IntoIterator<Item = impl AsRef<str>>, suffix: &str) -> String {
    items.into_iter().map(|item| format!("{prefix}{}{suffix}\n", item.as_ref())).collect()
}

//! Finds the functions `pub(crate) fn seafoam_...` of a module.

use std::io;

/// A function with Rust's types. They lack the lifetime `'a`, which C has only in the comment.
pub(super) struct Function {
    /// Its lines, each with `///`.
    pub(super) comment: String,
    pub(super) name: String,
    pub(super) parameters: Vec<Parameter>,
    /// Empty if it has none.
    pub(super) result: String,
    pub(super) body: String,
}

pub(super) struct Parameter {
    pub(super) name: String,
    pub(super) kind: String,
}

impl Function {
    /// Returns whether only the bindings call it. It is then not part of the ABI.
    pub(super) fn is_flat(&self) -> bool {
        self.name.starts_with("seafoam_flat_")
    }
}

pub(super) fn parse(source: &str) -> io::Result<Vec<Function>> {
    const VISIBILITY: &str = "\npub(crate) ";
    let mut functions = Vec::new();
    for (at, _) in source.match_indices(VISIBILITY) {
        let item = &source[at + VISIBILITY.len()..];
        let item = item.strip_prefix("unsafe ").unwrap_or(item);
        if let Some(text) = item.strip_prefix("fn ").filter(|text| text.starts_with("seafoam_")) {
            functions.push(function(&source[..at], text).ok_or_else(|| {
                let line = text.lines().next().unwrap_or_default();
                io::Error::other(format!("`fn {line}` needs a comment, and the format of rustfmt"))
            })?);
        }
    }
    Ok(functions)
}

/// Takes the source up to the line of a function, and that from its name on.
fn function(before: &str, text: &str) -> Option<Function> {
    let mut comment: Vec<_> = before.lines().rev().take_while(|it| it.starts_with("///")).collect();
    if comment.is_empty() {
        return None;
    }
    comment.reverse();
    let (signature, rest) = text.split_once(" {\n")?;
    let signature = signature.replace("<'a>", "").replace("'a ", "");
    let (name, signature) = signature.split_once('(')?;
    let (list, result) = signature.split_once(')')?;
    Some(Function {
        comment: super::lines("", comment, ""),
        name: name.to_owned(),
        parameters: parameters(list)?,
        result: result.trim_start_matches(" -> ").to_owned(),
        body: rest.split_once("\n}\n")?.0.to_owned() + "\n",
    })
}

fn parameters(list: &str) -> Option<Vec<Parameter>> {
    let mut depth = 0;
    let is_separator = |letter| {
        depth += i32::from(letter == '<') - i32::from(letter == '>');
        letter == ',' && depth == 0
    };
    let items = list.split(is_separator).map(str::trim).filter(|item| !item.is_empty());
    items
        .map(|item| {
            let (name, kind) = item.split_once(": ")?;
            Some(Parameter { name: name.trim_start_matches("mut ").into(), kind: kind.into() })
        })
        .collect()
}

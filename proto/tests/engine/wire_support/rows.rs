//! The layout of committed JSON files: each element of a list is one line, so that a diff shows the
//! row that changed.

use serde_json::Value;

/// Returns the text of a file with this value.
pub fn one_row_a_line(value: &Value) -> String {
    indented(value, "") + "\n"
}

fn indented(value: &Value, indent: &str) -> String {
    let inner = format!("{indent}  ");
    let block = |open: char, lines: Vec<String>, close: char| {
        format!("{open}\n{inner}{}\n{indent}{close}", lines.join(&format!(",\n{inner}")))
    };
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let field = |(name, value): (&String, &Value)| {
                format!("{}: {}", Value::from(name.as_str()), indented(value, &inner))
            };
            block('{', fields.iter().map(field).collect(), '}')
        }
        Value::Array(rows) if !rows.is_empty() => {
            block('[', rows.iter().map(Value::to_string).collect(), ']')
        }
        Value::Null
        | Value::Bool(_)
        | Value::Number(_)
        | Value::String(_)
        | Value::Array(_)
        | Value::Object(_) => value.to_string(),
    }
}

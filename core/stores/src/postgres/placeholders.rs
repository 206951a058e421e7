//! Converts statements with the parameters `$1` to `$n` into one text with JDBC's `?`.

use std::io;

use super::connection::Statement;

/// Returns the statements with semicolons between them, and one value for each `?`. Their comments must have no
/// quotes and no dollar signs.
pub(super) fn positional(statements: &[Statement<'_>]) -> io::Result<(String, Vec<String>)> {
    let mut texts = Vec::new();
    let mut ordered = Vec::new();
    for (sql, values) in statements {
        // Only statements without parameters have dollar quotes.
        texts.push(if values.is_empty() {
            (*sql).to_owned()
        } else {
            replace_parameters(sql, values, &mut ordered)?
        });
    }
    if ordered.iter().any(|value| value.contains('\0')) {
        return Err(io::Error::other("a value contains NUL"));
    }
    Ok((texts.join(";"), ordered))
}

/// Replaces each `$n` outside of quotes with `?`, and appends its value to `ordered`.
fn replace_parameters(sql: &str, values: &[&str], ordered: &mut Vec<String>) -> io::Result<String> {
    let mut text = String::with_capacity(sql.len());
    let mut open_quote = None;
    let mut characters = sql.chars().peekable();
    while let Some(character) = characters.next() {
        match (open_quote, character) {
            (None, '$') => {
                let digits: String =
                    std::iter::from_fn(|| characters.next_if(char::is_ascii_digit)).collect();
                let index = digits.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
                let value = index
                    .and_then(|index| values.get(index))
                    .ok_or_else(|| io::Error::other(format!("there is no parameter ${digits}")))?;
                ordered.push((*value).to_owned());
                text.push('?');
                continue;
            }
            (None, '\'' | '"') => open_quote = Some(character),
            (Some(quote), _) if quote == character => open_quote = None,
            _ => {}
        }
        text.push(character);
    }
    Ok(text)
}

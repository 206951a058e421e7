//! The accesses of an exchange, as parameters of its statement.

use seafoam_proto::unstable::rows::{NewRow, RowAccess};

/// The names and types of the fields of an access.
const FIELDS: [(&str, &str); 11] = [
    ("record", "text"),
    ("key", "bytea"),
    ("is_write", "boolean"),
    ("expected", "text"),
    ("kind", "text"),
    ("name", "bytea"),
    ("holder", "bytea"),
    ("new_token", "bigint"),
    ("held", "bigint"),
    ("kept", "bigint"),
    ("new_value", "bytea"),
];
/// The number of the first of these parameters.
const FIRST: usize = 5;

/// The parts of a statement that depend on the number of accesses.
///
/// The server sets up each step of a plan for each execution, which takes longer than the work on one row. A single
/// access therefore has a parameter for each field, and needs no step to parse, sort or match. Several are JSON.
pub(super) struct Accesses {
    /// Joins the relation `access`, which has the [`FIELDS`], to the one row of the header.
    pub(super) join: String,
    /// All nodes lock rows in the same order, which rules out deadlocks.
    pub(super) order: &'static str,
    /// Whether the relation `written` has the key of an access.
    pub(super) is_written: &'static str,
}

impl Accesses {
    pub(super) fn new(is_single: bool) -> Self {
        if is_single {
            let column = |(number, (name, kind))| format!("${number}::{kind} AS {name}");
            let columns: Vec<_> = (FIRST..).zip(FIELDS).map(column).collect();
            let join = format!("CROSS JOIN (SELECT {}) access", columns.join(", "));
            return Self { join, order: "", is_written: "EXISTS (SELECT FROM written)" };
        }
        let columns = FIELDS.map(|(name, kind)| format!("{name} {kind}")).join(", ");
        Self {
            // A left join reads the header first, so all accesses get the same clock.
            join: format!("LEFT JOIN json_to_recordset(${FIRST}::json) access({columns}) ON true"),
            order: "ORDER BY key",
            is_written: "key IN (SELECT key FROM written)",
        }
    }
}

/// Returns the values of the parameters in [`Accesses::join`].
pub(super) fn parameters(accesses: &[RowAccess]) -> Vec<String> {
    if let [access] = accesses {
        return fields(access).into();
    }
    let object = |access| {
        let names = FIELDS.iter().map(|(name, _)| name);
        // No field has a quote or a control character.
        let member =
            |(name, value): (_, String)| format!(r#""{name}":"{}""#, value.replace('\\', r"\\"));
        format!("{{{}}}", names.zip(fields(access)).map(member).collect::<Vec<_>>().join(","))
    };
    vec![format!("[{}]", accesses.iter().map(object).collect::<Vec<_>>().join(","))]
}

/// Returns the values of the [`FIELDS`]. Only texts of seafoam or the server appear literally.
fn fields(RowAccess { record, key, expected, write }: &RowAccess) -> [String; FIELDS.len()] {
    let unused = NewRow::default();
    let NewRow { kind, name, holder, token, content } = write.as_ref().unwrap_or(&unused);
    [
        record.to_string(),
        bytea(key),
        write.is_some().to_string(),
        expected.clone().unwrap_or_default(),
        (*kind).to_owned(),
        bytea(name.replace('\0', " ").as_bytes()),
        bytea(holder.replace('\0', " ").as_bytes()),
        token.to_string(),
        content.held.as_micros().to_string(),
        content.kept.as_micros().to_string(),
        bytea(&content.value),
    ]
}

fn bytea(bytes: &[u8]) -> String {
    [r"\x", &base16ct::lower::encode_string(bytes)].concat()
}

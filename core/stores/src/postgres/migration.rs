//! The SQL that creates the tables. Nodes run it, and `seafoam sql` prints it.

use postgres_protocol::escape::{escape_identifier as identifier, escape_literal as literal};

/// A table of the arbiter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Table {
    /// Each cluster needs it.
    Records,
    /// The row format needs it too.
    Names,
}

impl Table {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Records => "seafoam_records",
            Self::Names => "seafoam_names",
        }
    }

    pub(super) fn name_in(self, schema: Option<&str>) -> String {
        schema.map_or_else(String::new, |schema| identifier(schema) + ".") + self.name()
    }

    const fn columns(self) -> &'static str {
        match self {
            Self::Records => {
                "cluster text NOT NULL, name text NOT NULL, value text NOT NULL, \
                 written text NOT NULL, PRIMARY KEY (cluster, name)"
            }
            // The WAL omits the leading columns that an update leaves unchanged.
            Self::Names => {
                "cluster text NOT NULL, record text NOT NULL, key bytea NOT NULL, kind text NOT NULL, \
                 name text NOT NULL, holder text NOT NULL, token bigint NOT NULL, \
                 held_until timestamptz NOT NULL, kept_until timestamptz NOT NULL, \
                 value bytea NOT NULL, PRIMARY KEY (cluster, record, key)"
            }
        }
    }

    pub(super) const fn privileges(self) -> &'static str {
        match self {
            Self::Records => "SELECT, INSERT, UPDATE",
            Self::Names => "SELECT, INSERT, UPDATE, DELETE",
        }
    }
}

/// Which roles lose the privileges that `ALTER DEFAULT PRIVILEGES` gives them on the new table. Anonymous
/// roles, whose privileges no login inherits, always lose all of them. Other roles can still read, because a
/// backup fails on a table that it cannot read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Writers {
    /// Roles of logins keep their privileges. They may be those of other replicas.
    Logins,
    OwnerOnly,
}

/// Returns the statements that create a table of the arbiter in PostgreSQL, and let these roles use it.
/// They leave an existing table as it is. Without a schema, the search path applies.
#[must_use]
pub fn migration(table: Table, schema: Option<&str>, roles: &[&str]) -> String {
    let writers = if roles.is_empty() { Writers::Logins } else { Writers::OwnerOnly };
    let mut sql = create_table(table, schema, writers) + ";\n";
    for grant in roles.iter().flat_map(|role| grants(table, schema, role)) {
        sql += &format!("{grant};\n");
    }
    sql
}

/// Returns a migration that fits into an error message. It leaves default privileges as they are.
pub(super) fn shortest_migration(table: Table, schema: &str, role: &str) -> String {
    let create_schema = format!("CREATE SCHEMA IF NOT EXISTS {}", identifier(schema));
    let mut statements = Vec::new();
    if schema != "public" {
        statements.push(create_schema);
    }
    statements.push(format!(
        "CREATE TABLE IF NOT EXISTS {} ({})",
        table.name_in(Some(schema)),
        table.columns()
    ));
    statements.extend(grants(table, Some(schema), role));
    statements.join("; ")
}

fn grants(table: Table, schema: Option<&str>, role: &str) -> Vec<String> {
    let role = identifier(role);
    let private = schema.filter(|schema| *schema != "public").map(identifier);
    let usage = private.map(|schema| format!("GRANT USAGE ON SCHEMA {schema} TO {role}"));
    let table = format!("GRANT {} ON {} TO {role}", table.privileges(), table.name_in(schema));
    usage.into_iter().chain([table]).collect()
}

/// Returns one statement. It has no percent sign and no colon, which migration tools take for placeholders.
///
/// It creates the schema and the table if they are missing. It then revokes what default privileges
/// have granted on the new table: all writes from `PUBLIC`, and from the other roles what
/// [`Writers`] describes.
pub(super) fn create_table(table: Table, schema: Option<&str>, writers: Writers) -> String {
    let (columns, table) = (table.columns(), table.name_in(schema));
    let name = literal(&table);
    // IF NOT EXISTS would need the privilege to create schemas.
    let create_schema = schema.map(identifier).map_or_else(String::new, |schema| {
        let name = literal(&schema);
        format!("\n  IF to_regnamespace({name}) IS NULL THEN CREATE SCHEMA {schema}; END IF;")
    });
    let revoke = |what: &str| literal(&format!("REVOKE {what} ON {table} FROM "));
    let revoke_all = revoke("ALL");
    let writes = "INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER";
    let of_logins = match writers {
        Writers::Logins => String::new(),
        Writers::OwnerOnly => format!("\n    ELSE\n      EXECUTE {} || other;", revoke(writes)),
    };
    let body = format!(
        "
DECLARE other regrole;
BEGIN{create_schema}
  IF to_regclass({name}) IS NOT NULL THEN RETURN; END IF;
  CREATE TABLE {table} (
    {columns});
  REVOKE {writes} ON {table} FROM PUBLIC;
  FOR other IN SELECT DISTINCT grantee FROM pg_class, aclexplode(relacl)
    WHERE oid = to_regclass({name}) AND grantee NOT IN (0, relowner)
  LOOP
    IF NOT EXISTS (SELECT FROM pg_roles WHERE rolcanlogin AND NOT rolsuper
      AND NOT pg_has_role(oid, current_user, 'USAGE') AND pg_has_role(oid, other, 'USAGE'))
    THEN
      EXECUTE {revoke_all} || other;{of_logins}
    END IF;
  END LOOP;
END
"
    );
    format!("DO {}", dollar_quoted(&body))
}

/// Returns a statement that gives a new table to another role. The table has the default privileges of its creator, so
/// this adds the readers that those of the owner name, such as the role of a backup. Anonymous roles get nothing.
pub(super) fn change_owner(table: Table, schema: &str, owner: &str) -> String {
    let (table, owner) = (table.name_in(Some(schema)), identifier(owner));
    let grant = literal(&format!("GRANT SELECT ON {table} TO "));
    let (role, schema) = (literal(&owner), literal(&identifier(schema)));
    let body = format!(
        "
DECLARE other regrole;
BEGIN
  ALTER TABLE {table} OWNER TO {owner};
  FOR other IN SELECT DISTINCT grantee FROM pg_default_acl, aclexplode(defaclacl)
    WHERE defaclrole = to_regrole({role}) AND defaclnamespace IN (0, to_regnamespace({schema})::oid)
    AND defaclobjtype = 'r' AND privilege_type = 'SELECT' AND grantee NOT IN (0, defaclrole)
  LOOP
    IF EXISTS (SELECT FROM pg_roles WHERE rolcanlogin AND NOT rolsuper
      AND NOT pg_has_role(oid, to_regrole({role}), 'USAGE') AND pg_has_role(oid, other, 'USAGE'))
    THEN
      EXECUTE {grant} || other;
    END IF;
  END LOOP;
END
"
    );
    format!("DO {}", dollar_quoted(&body))
}

/// Quotes a body with a tag that it does not contain.
pub(super) fn dollar_quoted(body: &str) -> String {
    let mut quote = "$$".to_owned();
    while body.contains(&quote) {
        quote.insert(1, 'x');
    }
    format!("{quote}{body}{quote}")
}

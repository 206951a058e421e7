//! Extends the grants on the records to a table of names that a node has created without being asked.
//!
//! An administrator may not know that table, and grant a new role only the records. No node of the owner
//! may be running then, so the first node leaves a function that runs as the owner. It takes no input, and only
//! repeats what the owner has granted, so every role may call it.

use postgres_protocol::escape::{escape_identifier as identifier, escape_literal as literal};

use super::sql::Tables;
use crate::postgres::connection::Failure;
use crate::postgres::migration::{Table, dollar_quoted};
use crate::postgres::pool::Pool;

/// Has a row if the function `$1` is that of the owner of the table `$2`, and would grant that table to this role
/// because of its grant on `$3`. Databases keep the function that version 0.4.0 has stored, which skips each role
/// that may update the table.
const COVERS_ROLE: &str = "SELECT 1 FROM pg_proc p, pg_class names, pg_class records, aclexplode(records.relacl) \
    WHERE p.oid = to_regprocedure($1) AND names.oid = to_regclass($2) AND records.oid = to_regclass($3) \
    AND proowner = names.relowner AND has_function_privilege(p.oid, 'EXECUTE') AND privilege_type = 'UPDATE' \
    AND CASE WHEN grantee <> 0 THEN pg_has_role(grantee, 'USAGE') AND NOT (has_table_privilege(grantee, $2, 'UPDATE') \
      AND (prosrc NOT LIKE '%''DELETE''%' OR has_table_privilege(grantee, $2, 'DELETE'))) END";

fn function(schema: &str) -> String {
    identifier(schema) + ".seafoam_copy_grants()"
}

/// Returns the statement that creates the function. That grants the table of names to each role
/// that may update the records, and lacks `UPDATE` or `DELETE` on the names. Its fixed search path
/// keeps a caller from substituting objects of its own.
pub(in crate::postgres) fn create_function(schema: &str) -> String {
    let Tables { records, names } = Tables::new(schema);
    let grant = literal(&format!("GRANT {} ON {names} TO ", Table::Names.privileges()));
    let (records, names) = (literal(&records), literal(&names));
    let body = dollar_quoted(&format!(
        "DECLARE other regrole; BEGIN \
           FOR other IN SELECT grantee FROM pg_class, aclexplode(relacl) \
             WHERE oid = {records}::regclass AND privilege_type = 'UPDATE' AND grantee <> 0 \
             AND NOT (has_table_privilege(grantee, {names}, 'UPDATE') \
               AND has_table_privilege(grantee, {names}, 'DELETE')) \
           LOOP EXECUTE {grant} || other; END LOOP; \
         END"
    ));
    format!(
        "CREATE OR REPLACE FUNCTION {} RETURNS void LANGUAGE plpgsql \
         SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS {body}",
        function(schema)
    )
}

pub(in crate::postgres) fn change_owner(schema: &str, owner: &str) -> String {
    format!("ALTER FUNCTION {} OWNER TO {}", function(schema), identifier(owner))
}

/// Returns whether the function would give this role the privileges that it lacks. A table from a migration has none.
pub(in crate::postgres) async fn covers_role(pool: &Pool, schema: &str) -> Result<bool, Failure> {
    let Tables { records, names } = Tables::new(schema);
    Ok(!pool.read(&[(COVERS_ROLE, &[&function(schema), &names, &records])]).await?.is_empty())
}

/// Calls the function. Returns false if it does not cover this role.
pub(super) async fn copy(pool: &Pool, schema: &str) -> Result<bool, Failure> {
    if !covers_role(pool, schema).await? {
        return Ok(false);
    }
    pool.write(&[(&format!("SELECT {}", function(schema)), &[])]).await?;
    Ok(true)
}

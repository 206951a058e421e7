//! Extends the grants on the records to a table of names that a node has created without being asked.
//!
//! A setup for version 0.3.0 does not know that table, and grants a new role only the records. No node of the owner
//! may be running then, so the first node leaves a function that runs as the owner. It takes no input, and only
//! repeats what the owner has granted, so every role may call it.

use postgres_protocol::escape::{escape_identifier as identifier, escape_literal as literal};

use super::sql::Tables;
use crate::postgres::connection::Failure;
use crate::postgres::migration::{Table, dollar_quoted};
use crate::postgres::pool::Pool;

/// Has a row if the function exists, and is that of the table's owner.
const IS_TRUSTED: &str = "SELECT 1 FROM pg_proc p, pg_class c \
    WHERE p.oid = to_regprocedure($1) AND c.oid = to_regclass($2) AND proowner = relowner";

fn function(schema: &str) -> String {
    identifier(schema) + ".seafoam_copy_grants()"
}

pub(in crate::postgres) async fn create_function(pool: &Pool, schema: &str) -> Result<(), Failure> {
    let Tables { records, names } = Tables::new(schema);
    let grant = literal(&format!("GRANT {} ON {names} TO ", Table::Names.privileges()));
    let (records, names) = (literal(&records), literal(&names));
    let body = dollar_quoted(&format!(
        "DECLARE other regrole; BEGIN \
           FOR other IN SELECT grantee FROM pg_class, aclexplode(relacl) \
             WHERE oid = {records}::regclass AND privilege_type = 'UPDATE' AND grantee <> 0 \
             AND NOT has_table_privilege(grantee, {names}, 'UPDATE') \
           LOOP EXECUTE {grant} || other; END LOOP; \
         END"
    ));
    let create = format!(
        "CREATE OR REPLACE FUNCTION {} RETURNS void LANGUAGE plpgsql \
         SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS {body}",
        function(schema)
    );
    pool.write(&[(&create, &[])]).await.map(drop)
}

/// Calls the function. Returns false if there is none, as for a table from a migration.
pub(super) async fn copy(pool: &Pool, schema: &str) -> Result<bool, Failure> {
    let (function, names) = (function(schema), Tables::new(schema).names);
    if pool.read(&[(IS_TRUSTED, &[&function, &names])]).await?.is_empty() {
        return Ok(false);
    }
    pool.write(&[(&format!("SELECT {function}"), &[])]).await.map(|_| true)
}

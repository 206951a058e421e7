//! `seafoam sql`: the migration that creates the table of the arbiter.

use clap::Args;
use seafoam::unstable::{Table, migration};

use crate::outcome::Outcome;
use crate::show;

/// PostgreSQL truncates longer names.
const NAME_BYTES: usize = 63;

#[derive(Args)]
pub struct Sql {
    /// Schema of the table, which the URL of the arbiter must name too [default: the search path]
    #[arg(long, value_name = "NAME", value_parser = name)]
    schema: Option<String>,

    /// Role that runs nodes, and may be given several times; no other role can then change the table
    #[arg(long = "role", value_name = "NAME", value_parser = name)]
    roles: Vec<String>,

    /// Create the additional table of the row format
    #[arg(long)]
    rows: bool,
}

impl Sql {
    pub fn run(self) -> Outcome {
        let roles: Vec<_> = self.roles.iter().map(String::as_str).collect();
        let table = if self.rows { Table::Names } else { Table::Records };
        show::print(&migration(table, self.schema.as_deref(), &roles)).map(|()| 0)
    }
}

fn name(text: &str) -> Result<String, String> {
    if (1..=NAME_BYTES).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(text.to_owned());
    }
    Err(format!("it takes 1 to {NAME_BYTES} bytes without control characters"))
}

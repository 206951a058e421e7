//! `seafoam announce`: keeps a presence entry until the command ends.

use clap::Args;

use crate::config::Source;
use crate::guest;
use crate::outcome::Outcome;
use crate::query::Payload;
use crate::show::complain;

/// Options of `seafoam announce`.
#[derive(Args, Debug)]
pub struct Announce {
    /// Name of the group
    group: String,

    /// Subject of the entry, such as room.42
    subject: String,

    /// Key of the entry, such as the id of a user
    key: String,

    #[command(flatten)]
    value: Payload,

    #[command(flatten)]
    source: Source,
}

impl Announce {
    pub async fn run(self) -> Outcome {
        let Self { group, subject, key, value, source } = self;
        let value = value.read()?;
        guest::run("announce", &source, async |cluster| {
            let group = cluster.group_for_sending(&group)?;
            guest::find_members(&group).await?;
            group.announce(&subject, &key, &value).await?;
            complain(&format!("announced {key} under {subject}"));
            guest::read(group, |_| Ok(true)).await
        })
        .await
    }
}

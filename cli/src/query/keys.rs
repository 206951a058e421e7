//! `seafoam keys`: the keys that encrypt the cluster's traffic.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use super::{Query, seconds};
use crate::client::{Key, MemberKeys, Request, Target, encoded};
use crate::input;
use crate::outcome::{Failure, Outcome, yes_or_no};
use crate::show::{Cell, Style, Table, print, printable};
use crate::stdio::Blocking;

/// Options of `seafoam keys`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Keys {
    #[command(subcommand)]
    action: Option<Action>,

    #[command(flatten)]
    list: Query,
}

#[derive(Args, Debug)]
struct Survey {
    /// Time for the members to respond
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    #[command(flatten)]
    query: Query,
}

#[derive(Subcommand, Debug)]
enum Action {
    /// Print a new key, for the configuration of all nodes
    Generate,
    /// Print a token for other clients of the endpoint of a node with keys, such as curl. It is
    /// valid until the node restarts or retires the key
    Token(Target),
    /// Show which member has which keys
    Report(Survey),
    /// Add a key to this node, from a file or, with `-`, from standard input
    Install {
        /// File with one key, which does not appear in the list of processes as an argument would
        file: PathBuf,
        #[command(flatten)]
        query: Query,
    },
    /// Make the whole cluster encrypt with a key that all members have
    Rotate {
        /// Id of the key, four hexadecimal digits
        id: String,
        #[command(flatten)]
        survey: Survey,
    },
    /// Remove a key from this node, unless a member still encrypts with it
    Retire {
        /// Id of the key, four hexadecimal digits
        id: String,
        /// Do not ask the members. Those that encrypt with the key are cut off
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        target: Target,
    },
}

impl Keys {
    pub async fn run(self) -> Outcome {
        match self.action {
            None => list(&self.list).await,
            Some(Action::Generate) => print(&seafoam::generate_key()?).map(|()| 0),
            Some(Action::Token(target)) => {
                print(&target.only_client().await?.key_token().await?).map(|()| 0)
            }
            Some(Action::Report(survey)) => report(&survey, Request::get("/keys/report")).await,
            Some(Action::Install { file, query }) => install(&file, &query).await,
            Some(Action::Rotate { id, survey }) => {
                report(&survey, Request::post(format!("/keys/{}/rotate", encoded(&id)))).await
            }
            Some(Action::Retire { id, force, target }) => {
                let path = format!("/keys/{}{}", encoded(&id), if force { "?force" } else { "" });
                target.only_client().await?.ask(Request::delete(path)).await?;
                Ok(0)
            }
        }
    }
}

async fn list(query: &Query) -> Outcome {
    let for_people = |keys: &Vec<Key>| {
        let usage = |key: &Key| if key.seals { "encrypts and decrypts" } else { "decrypts" };
        Table::of(&["KEY", "USE"], keys.iter().map(|key| [&key.id, usage(key)]))
            .print_or("this node has no key, so only a certificate could encrypt its traffic")
    };
    yes_or_no(!query.show(Request::get("/keys"), for_people).await?.is_empty())
}

async fn report(Survey { timeout, query }: &Survey, request: Request) -> Outcome {
    let row = |MemberKeys { name, answered, keys }: &MemberKeys| match answered {
        true => [name.into(), keys.join(", ").into()],
        false => [name.into(), Cell("no answer".to_owned(), Style::Bad)],
    };
    let for_people =
        |members: &Vec<MemberKeys>| Table::of(&["MEMBER", "KEYS"], members.iter().map(row)).print();
    let members = query.show(request.timeout(*timeout), for_people).await?;
    yes_or_no(members.iter().all(|member| member.answered))
}

async fn install(file: &std::path::Path, query: &Query) -> Outcome {
    let read = if file.as_os_str() == "-" {
        input::text(Blocking(std::io::stdin()))
    } else {
        input::file(file)
    };
    let refused = |why| Failure::usage(format!("cannot read the key in {}: {why}", file.display()));
    let text = read.map_err(refused)?;
    let key = match *input::values(&text) {
        [key] => key,
        ref lines => return Err(refused(format!("expected one key, found {} lines", lines.len()))),
    };
    let client = query.target.only_client().await?;
    let for_people = |installed: &Key| print(&printable(&installed.id));
    client.print(Request::post("/keys").body(key), query.json, for_people).await?;
    Ok(0)
}

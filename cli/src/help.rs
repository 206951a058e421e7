//! The layout of the help: commands under headings, and examples for each.
//!
//! `-h` and `--help` print a summary. `seafoam help COMMAND` adds the settings and the longer texts.

use std::fmt::Write;

use clap::{Arg, ArgAction, Command, CommandFactory};

use crate::CommandLine;

/// The headings, with the names of their commands.
const GROUPS: [(&str, &str); 5] = [
    ("Common", "status members why doctor page agent play"),
    ("Membership", "watch events ping tags leave forget"),
    ("Messaging", "broadcast send groups publish subscribe request ask presence announce"),
    ("Coordination", "lead once work tasks locks claims leader resign maps map"),
    ("Administration", "voters keys sql store completions manual"),
];

/// Each line is shown in the help of its command.
const EXAMPLES: &str = "\
status --admin 127.0.0.1:7373-7404
members --status alive --tag role=api --only ip
why west
doctor --config app.toml
page
agent --config app.toml
play --nodes 20
watch --tag role=api
events --kinds status,leader
ping west
tags role=api
leave
forget west
broadcast hello
send west hello
groups --json
publish chat --subject room.lobby hello
subscribe chat room.lobby
request shop prices apple
ask shop stats
presence chat room.lobby --watch
announce chat room.lobby ann online
lead --job beat -- celery -A shop beat
once migrate-42 --config app.toml -- ./migrate
once migrate-42 --config app.toml --release
once backup --task --config app.toml -- ./backup
work mailer
tasks
tasks --remove report
locks
locks --release migrate
claims migrate-42
claims --cluster-name shop migrate-42 --release
leader --is-me
resign --to west
maps --json
map --config app.toml limits list user:
map flags set checkout off --ttl 600
voters replace c d=10.0.0.4:9999
keys generate
sql --role shop
store
store rows
completions bash
manual members";

/// Returns the command line with its help.
pub fn program() -> Command {
    let program = CommandLine::command().mut_subcommands(with_examples);
    let mut template = "{about}\n\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        let _ = writeln!(template, "\n{heading} commands:");
        // Windows has no `lead`.
        for command in names.split(' ').filter_map(|name| program.find_subcommand(name)) {
            let about = command.get_about().unwrap_or_default();
            let _ = writeln!(template, "  {:13}{about}", command.get_name());
        }
    }
    let help = Arg::new("help")
        .short('h')
        .long("help")
        .help("Print a summary; `seafoam help [COMMAND]` adds details and settings")
        .action(ArgAction::HelpShort)
        .global(true)
        .display_order(999);
    program
        .help_template(template + "\nOptions:\n{options}{after-help}")
        .disable_help_flag(true)
        .arg(help)
}

/// Puts the examples of a command before the texts that end its help.
fn with_examples(command: Command) -> Command {
    let mut examples = "Examples:".to_owned();
    for line in EXAMPLES.lines().filter(|line| line.split(' ').next() == Some(command.get_name())) {
        let _ = write!(examples, "\n  seafoam {line}");
    }
    let before = |text| format!("{examples}\n\n{text}");
    match (command.get_after_long_help().map(before), command.get_after_help().map(before)) {
        (Some(long), _) => command.after_long_help(long).after_help(examples),
        (None, short) => command.after_help(short.unwrap_or(examples)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names() -> Vec<String> {
        program().get_subcommands().map(|command| command.get_name().to_owned()).collect()
    }

    /// Returns what a command line prints in a terminal of 100 columns.
    fn printed(line: &str) -> String {
        let parsed = program().term_width(100).try_get_matches_from(line.split_whitespace());
        parsed.expect_err("a help").to_string()
    }

    #[test]
    fn each_command_is_listed_once_and_fits_80_columns() {
        let help = printed("seafoam --help");
        for name in names() {
            let start = format!("  {name} ");
            let rows: Vec<_> = help.lines().filter(|line| line.starts_with(&start)).collect();
            assert!(matches!(rows[..], [row] if row.len() <= 80), "{name}: {rows:?}");
        }
    }

    #[test]
    fn each_summary_has_an_example_and_at_most_60_lines() {
        assert!(printed("seafoam --help").lines().count() <= 60);
        for name in names() {
            let help = printed(&format!("seafoam {name} --help"));
            assert!(help.contains(&format!("Examples:\n  seafoam {name}")), "{help}");
            assert!(help.lines().count() <= 60, "{help}");
        }
    }

    #[test]
    fn the_examples_are_accepted() {
        for line in EXAMPLES.lines().filter(|line| cfg!(unix) || !line.starts_with("lead ")) {
            let words = std::iter::once("seafoam").chain(line.split(' '));
            if let Err(error) = program().try_get_matches_from(words) {
                panic!("{line}: {error}");
            }
        }
    }

    #[test]
    fn the_full_help_adds_the_settings_and_exit_codes() {
        let (summary, full) = (printed("seafoam once --help"), printed("seafoam help once"));
        for part in ["--leader-lease-millis", "Exit codes:"] {
            assert!(full.contains(part) && !summary.contains(part), "{part}");
        }
        assert!(printed("seafoam help").contains("Exit codes:"));
    }
}

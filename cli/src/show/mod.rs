//! Output for people: tables, colours and times.

mod screen;
mod table;
mod text;

pub use screen::{Screen, Style, complain, print, print_as_json, print_json, while_read, write};
pub use seafoam::unstable::{count, list};
pub use table::{Cell, Table, cut};
pub use text::{printable, printable_json, printable_payload, span, time_of_day, verb_of};

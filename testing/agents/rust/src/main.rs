//! The agent in Rust. ../../README.md describes its roles.
#![allow(clippy::print_stdout, clippy::print_stderr)] // what the tests read

mod caller;
mod holder;
mod holds;
mod listener;
mod load;
mod member;
mod nested;

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// Returns an argument of the command line. The role has the index 1.
fn argument(index: usize) -> Outcome<String> {
    Ok(std::env::args().nth(index).ok_or("an argument is missing")?)
}

fn main() -> Outcome {
    match &*argument(1)? {
        "member" => member::run(),
        "listener" => listener::run(),
        "caller" => caller::run(),
        "holder" => holder::run(),
        "nested" => nested::run(),
        role => Err(format!("{role} is not a role").into()),
    }
}

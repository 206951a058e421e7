//! The program `seafoam play`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

/// Returns the answer to `GET /` at the address that the program prints.
fn page(out: impl Read) -> std::io::Result<String> {
    let mut url = String::new();
    BufReader::new(out).read_line(&mut url)?;
    let at = url.trim().trim_start_matches("http://").trim_end_matches('/');
    let mut stream = TcpStream::connect(at)?;
    write!(stream, "GET / HTTP/1.1\r\nHost: {at}\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

#[test]
fn the_page_is_at_the_printed_address() {
    let mut program = Command::new(env!("CARGO_BIN_EXE_seafoam"))
        .args(["play", "--no-open", "--nodes", "3"])
        .stdout(Stdio::piped())
        .spawn()
        .expect("it starts");
    let answer = page(program.stdout.take().expect("a pipe"));
    program.kill().expect("it runs");
    program.wait().expect("it ends");
    let answer = answer.expect("an answer");
    assert!(answer.starts_with("HTTP/1.1 200 ") && answer.contains("page/play.js"), "{answer}");
}

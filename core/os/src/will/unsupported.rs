//! The interface of `linux.rs` for systems on which no connection can be opened.

#![allow(missing_docs, reason = "linux.rs documents the interface")]

use std::io;
use std::task::{Context, Poll};

#[must_use]
pub fn place() -> Option<String> {
    None
}

#[derive(Debug)]
enum Never {}

#[derive(Debug)]
pub struct Children(Never);

impl Children {
    pub fn new() -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[derive(Debug)]
pub struct Sender(Never);

impl Sender {
    pub fn connect(_: &str) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub fn send(&self, _: &[u8], _: Option<&Children>) -> io::Result<()> {
        match self.0 {}
    }

    pub fn send_from_reserve(&self, _: &[u8]) -> io::Result<()> {
        match self.0 {}
    }

    pub fn poll_room(&self, _: &mut Context<'_>) -> Poll<()> {
        match self.0 {}
    }

    pub fn poll_closed(&self, _: &mut Context<'_>) -> Poll<()> {
        match self.0 {}
    }
}

#[derive(Debug)]
pub struct Listener(Never);

impl Listener {
    pub fn bind(_: &str) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub async fn accept(&self) -> io::Result<Receiver> {
        match self.0 {}
    }
}

#[derive(Debug)]
pub struct Receiver(Never);

impl Receiver {
    pub async fn receive(&mut self, _: &mut [u8]) -> io::Result<usize> {
        match self.0 {}
    }

    pub async fn process_ended(&self) -> io::Result<()> {
        match self.0 {}
    }

    pub async fn children_ended(&self) -> io::Result<()> {
        match self.0 {}
    }
}

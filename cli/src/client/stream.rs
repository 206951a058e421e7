//! A stream of server-sent events
//! (<https://html.spec.whatwg.org/multipage/server-sent-events.html>).

use std::time::Duration;

use http_body_util::BodyExt;
use hyper::body::Incoming;

use crate::outcome::{Failure, Outcome, UNREACHABLE};

/// Longest silence of a living endpoint, which sends a comment every second.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum size of an event. The largest one is a message of 64 KiB in base64 and as text.
const MAX_EVENT_BYTES: usize = 1 << 20;

/// The events that follow on one connection.
pub struct EventStream {
    body: Incoming,
    lines: Lines,
}

impl EventStream {
    pub(super) fn new(body: Incoming) -> Self {
        Self { body, lines: Lines::default() }
    }

    /// Returns the data of the next event, a JSON object.
    ///
    /// # Errors
    /// `UNREACHABLE` when the connection ends.
    pub async fn next(&mut self) -> Outcome<String> {
        loop {
            if let Some(data) = self.lines.event()? {
                return Ok(data);
            }
            let ended = |why: String| Failure::new(UNREACHABLE, format!("no more events: {why}"));
            let frame = tokio::time::timeout(IDLE_TIMEOUT, self.body.frame()).await;
            match frame.map_err(|_| ended("the node has fallen silent".to_owned()))? {
                Some(Ok(frame)) => {
                    self.lines.buffer.extend_from_slice(frame.data_ref().map_or(&[], |data| data));
                }
                Some(Err(error)) => return Err(ended(error.to_string())),
                None => return Err(ended("the node has closed the connection".to_owned())),
            }
        }
    }
}

/// Splits the received bytes into events.
#[derive(Default)]
struct Lines {
    buffer: Vec<u8>,
    /// The lines of data, each with a line end.
    data: String,
}

impl Lines {
    /// Takes complete lines up to the end of an event, and returns its data.
    fn event(&mut self) -> Outcome<Option<String>> {
        while let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.buffer.drain(..=end).collect();
            let line = String::from_utf8_lossy(&line);
            let line = line.trim_end_matches(['\r', '\n']);
            if let Some(data) = line.strip_prefix("data:") {
                self.data.extend([data.strip_prefix(' ').unwrap_or(data), "\n"]);
            } else if line.is_empty() && !self.data.is_empty() {
                self.data.pop(); // the last line end is not part of the data
                return Ok(Some(std::mem::take(&mut self.data)));
            }
        }
        if self.buffer.len() + self.data.len() > MAX_EVENT_BYTES {
            return Err(Failure::new(UNREACHABLE, "this is not a stream of seafoam's events"));
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_arrive_in_any_pieces() {
        let text = ": hello\n\nevent: status\ndata: {\"kind\":\r\ndata: \"status\"}\n\n:\ndata:1\n\ndata: 2";
        for size in 1..text.len() {
            let mut lines = Lines::default();
            let mut events = Vec::new();
            for piece in text.as_bytes().chunks(size) {
                lines.buffer.extend_from_slice(piece);
                while let Some(event) = lines.event().expect("a short line") {
                    events.push(event);
                }
            }
            assert_eq!(events, ["{\"kind\":\n\"status\"}", "1"], "pieces of {size} bytes");
        }
    }

    #[test]
    fn an_endless_event_is_refused() {
        for piece in ["x".repeat(1 << 16), format!("data:{}\n", "x".repeat(1 << 16))] {
            let mut lines = Lines::default();
            let is_refused = (0..20).any(|_| {
                lines.buffer.extend_from_slice(piece.as_bytes());
                lines.event().is_err()
            });
            assert!(is_refused);
        }
    }
}

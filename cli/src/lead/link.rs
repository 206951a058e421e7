//! Messages between the member, which knows the lease, and the guard, which ends the command.

use std::io;

use super::times::Moment;

/// Size of each message: its kind and a number.
pub const BYTES: usize = 9;

/// A message of the member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// The lease ends at this moment. The first such message starts the command.
    Until(Moment),
    /// Send this signal to the command.
    Signal(i32),
    /// The lease is over: kill the command.
    Kill,
}

/// A message of the guard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Report {
    /// The command runs as this process, which leads a process group.
    Started(i32),
    /// The command could not be started, with the number of the error.
    Failed(i32),
    /// The command has ended with this exit code.
    Exited(i32),
    /// The command was killed by this signal.
    Killed(i32),
    /// Nothing of the command runs any more. Tells whether the guard has ended it.
    Over { by_guard: bool },
}

fn frame(kind: u8, number: u64) -> [u8; BYTES] {
    let mut bytes = [0; BYTES];
    let (first, rest) = bytes.split_at_mut(1);
    first.fill(kind);
    rest.copy_from_slice(&number.to_le_bytes());
    bytes
}

fn parts(bytes: &[u8; BYTES]) -> (u8, u64) {
    let [kind, number @ ..] = *bytes;
    (kind, u64::from_le_bytes(number))
}

fn encode_i32(number: i32) -> u64 {
    u64::from(number.cast_unsigned())
}

fn decode_i32(number: u64) -> i32 {
    u32::try_from(number).unwrap_or(0).cast_signed()
}

fn unknown(kind: u8) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("unknown message {kind}"))
}

impl Order {
    pub fn bytes(self) -> [u8; BYTES] {
        match self {
            Self::Until(at) => frame(b'U', u64::try_from(at.as_nanos()).unwrap_or(u64::MAX)),
            Self::Signal(number) => frame(b'S', encode_i32(number)),
            Self::Kill => frame(b'K', 0),
        }
    }

    pub fn parse(bytes: &[u8; BYTES]) -> io::Result<Self> {
        match parts(bytes) {
            (b'U', nanos) => Ok(Self::Until(Moment::from_nanos(nanos))),
            (b'S', number) => Ok(Self::Signal(decode_i32(number))),
            (b'K', _) => Ok(Self::Kill),
            (kind, _) => Err(unknown(kind)),
        }
    }
}

impl Report {
    pub fn bytes(self) -> [u8; BYTES] {
        match self {
            Self::Started(pid) => frame(b'P', encode_i32(pid)),
            Self::Failed(error) => frame(b'F', encode_i32(error)),
            Self::Exited(code) => frame(b'X', encode_i32(code)),
            Self::Killed(signal) => frame(b'K', encode_i32(signal)),
            Self::Over { by_guard } => frame(b'O', u64::from(by_guard)),
        }
    }

    pub fn parse(bytes: &[u8; BYTES]) -> io::Result<Self> {
        match parts(bytes) {
            (b'P', pid) => Ok(Self::Started(decode_i32(pid))),
            (b'F', error) => Ok(Self::Failed(decode_i32(error))),
            (b'X', code) => Ok(Self::Exited(decode_i32(code))),
            (b'K', signal) => Ok(Self::Killed(decode_i32(signal))),
            (b'O', by_guard) => Ok(Self::Over { by_guard: by_guard != 0 }),
            (kind, _) => Err(unknown(kind)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_survive_the_way() {
        for order in [Order::Until(Moment::new(12, 345)), Order::Signal(15), Order::Kill] {
            assert_eq!(Order::parse(&order.bytes()).expect("known"), order);
        }
        for report in [
            Report::Started(4_194_303),
            Report::Failed(2),
            Report::Exited(-1),
            Report::Killed(9),
            Report::Over { by_guard: true },
        ] {
            assert_eq!(Report::parse(&report.bytes()).expect("known"), report);
        }
        assert!(Order::parse(&[0; BYTES]).is_err());
    }
}

//! Reading the small files that settings name. They can be pipes, such as `<(command)` of a shell.

use std::fs::File;
use std::io::{self, Read};
use std::time::{Duration, Instant};

/// Interval at which an empty pipe is read again.
const PAUSE: Duration = Duration::from_millis(10);

/// Reads a file of [`crate::open_at_once`] to its end. If `bytes` has room for `most + 1`
/// bytes, it never moves.
///
/// # Errors
/// If the file has more than `most` bytes, or is a pipe whose writer does not finish within
/// `patience`.
pub fn read_into(
    file: &File,
    bytes: &mut Vec<u8>,
    most: u64,
    patience: Duration,
) -> io::Result<()> {
    let (is_pipe, began) = (crate::is_pipe(&file.metadata()?), Instant::now());
    // One byte more than allowed shows that the file is too long.
    let mut limited = file.take(most + 1);
    loop {
        match limited.read_to_end(bytes) {
            Ok(_) if bytes.len() as u64 > most => {
                return Err(io::Error::other(format!("it is longer than {most} bytes")));
            }
            Ok(_) if is_pipe && bytes.is_empty() => {} // the writer may not have opened it yet
            Ok(_) => return Ok(()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        if began.elapsed() >= patience {
            let what = if bytes.is_empty() {
                "nothing was written to it"
            } else {
                "its writer did not close it"
            };
            return Err(io::Error::other(format!("it is a pipe, and {what} within {patience:?}")));
        }
        std::thread::sleep(PAUSE);
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn a_named_pipe_is_read_if_it_has_a_writer_and_never_blocks() -> io::Result<()> {
        let path = std::env::temp_dir().join(format!("seafoam-pipe-{}", std::process::id()));
        assert!(std::process::Command::new("mkfifo").arg(&path).status()?.success());
        let (file, mut bytes) = (crate::open_at_once(&path)?, Vec::new());
        let error = read_into(&file, &mut bytes, 9, Duration::ZERO).expect_err("no writer");
        assert!(error.to_string().contains("nothing was written"), "{error}");
        std::thread::scope(|scope| {
            scope.spawn(|| std::fs::write(&path, "key"));
            read_into(&file, &mut bytes, 9, Duration::from_secs(60))
        })?;
        assert_eq!(bytes, b"key");
        std::fs::remove_file(path)
    }
}

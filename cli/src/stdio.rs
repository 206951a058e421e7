//! Standard streams that another program has made non-blocking, as Node.js does with its pipes.

use std::io::{ErrorKind, Read, Result, Write};
#[cfg(unix)]
use std::os::fd::AsFd as Stream;
#[cfg(windows)]
use std::os::windows::io::AsHandle as Stream;

/// Waits for a stream instead of failing with `WouldBlock`. The stream keeps its mode, because other
/// processes share it.
pub struct Blocking<T>(pub T);

impl<T: Stream> Blocking<T> {
    fn repeat<R>(&mut self, writes: bool, mut call: impl FnMut(&mut T) -> Result<R>) -> Result<R> {
        loop {
            match call(&mut self.0) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => wait(&self.0, writes)?,
                result => return result,
            }
        }
    }
}

impl<T: Read + Stream> Read for Blocking<T> {
    fn read(&mut self, bytes: &mut [u8]) -> Result<usize> {
        self.repeat(false, |stream| stream.read(bytes))
    }
}

impl<T: Write + Stream> Write for Blocking<T> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.repeat(true, |stream| stream.write(bytes))
    }

    fn flush(&mut self) -> Result<()> {
        self.repeat(true, T::flush)
    }
}

#[cfg(unix)]
fn wait(stream: &impl Stream, writes: bool) -> Result<()> {
    use rustix::event::{PollFd, PollFlags, poll};

    let flags = if writes { PollFlags::OUT } else { PollFlags::IN };
    rustix::io::retry_on_intr(|| poll(&mut [PollFd::new(stream, flags)], None))?;
    Ok(())
}

/// The standard streams of Windows always block.
#[cfg(windows)]
fn wait(_: &impl Stream, _: bool) -> Result<()> {
    Err(ErrorKind::WouldBlock.into())
}

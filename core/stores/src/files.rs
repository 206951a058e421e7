//! Reads the certificates and passwords for a store. An error names the file.

use std::io;
use std::path::Path;
use std::time::Duration;

use zeroize::Zeroizing;

use seafoam_os::read_into;

/// Maximum size of a file. All public authorities together have a quarter of a megabyte.
const FILE_BYTES: u64 = 16 << 20;
/// Time that the writer of a pipe may take.
const PIPE_PATIENCE: Duration = Duration::from_secs(1);

pub(super) fn read(path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::new());
    let outcome = seafoam_os::open_at_once(path).and_then(|file| {
        // A buffer that grows leaves copies of a secret behind.
        bytes.reserve(file.metadata()?.len().min(FILE_BYTES) as usize + 1);
        read_into(&file, &mut bytes, FILE_BYTES, PIPE_PATIENCE)
    });
    outcome.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    Ok(bytes)
}

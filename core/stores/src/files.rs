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

/// Removes a byte-order mark, and converts the UTF-16 that PowerShell writes to UTF-8.
pub(super) fn read(path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::new());
    let outcome = seafoam_os::open_at_once(path).and_then(|file| {
        // A buffer that grows leaves copies of a secret behind.
        bytes.reserve(file.metadata()?.len().min(FILE_BYTES) as usize + 1);
        read_into(&file, &mut bytes, FILE_BYTES, PIPE_PATIENCE)
    });
    outcome.map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    Ok(Zeroizing::new(match bytes.as_slice() {
        [0xff, 0xfe, text @ ..] => from_utf16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => from_utf16(text, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, text @ ..] | text => text.to_vec(),
    }))
}

#[cfg(feature = "postgres")]
pub(super) fn read_text(path: &Path) -> io::Result<Zeroizing<String>> {
    Ok(Zeroizing::new(String::from_utf8_lossy(&read(path)?).into_owned()))
}

fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Vec<u8> {
    let units = Zeroizing::new(bytes.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>());
    String::from_utf16_lossy(&units).into_bytes()
}

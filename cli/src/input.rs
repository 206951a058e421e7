//! Text files, as any editor on any system saves them.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use seafoam::api::text::{bare, decoded, trimmed};

/// Maximum size of a file.
const MAX_BYTES: u64 = 1 << 20;

/// Reads a file as [`text`] does.
pub fn file(path: &Path) -> Result<String, String> {
    text(File::open(path).map_err(|error| error.to_string())?)
}

/// Reads text that is [`decoded`] without an error. The line ends of old Macs become line feeds.
///
/// # Errors
/// Returns the reason, without the name of the file.
pub fn text(source: impl Read) -> Result<String, String> {
    let mut bytes = Vec::new();
    source.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(format!("it is larger than the limit of {} MiB", MAX_BYTES >> 20));
    }
    let text = decoded(&bytes);
    if let Some((valid, _)) = text.split_once([char::REPLACEMENT_CHARACTER, '\0']) {
        let line = 1 + valid.matches('\n').count();
        return Err(format!("line {line} is not UTF-8; save the file as UTF-8"));
    }
    Ok(if text.contains('\n') { text.to_string() } else { text.replace('\r', "\n") })
}

/// Returns the lines of a file of keys, without comments, blank lines and quotes.
pub fn values(text: &str) -> Vec<&str> {
    let lines = text.lines().map(|line| trimmed(line.split('#').next().unwrap_or_default()));
    lines.map(bare).filter(|line| !line.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_other_systems_are_read() {
        let lines = "name = \"north\"\r\n";
        let wide = |mark: [u8; 2], unit: fn(u16) -> [u8; 2]| {
            mark.into_iter().chain(lines.encode_utf16().flat_map(unit)).collect::<Vec<u8>>()
        };
        for bytes in [
            format!("\u{feff}{lines}").into_bytes(),
            wide([0xff, 0xfe], u16::to_le_bytes),
            wide([0xfe, 0xff], u16::to_be_bytes),
        ] {
            assert_eq!(text(&*bytes).as_deref(), Ok(lines));
        }
        assert_eq!(text(&b"# a\rb\r"[..]).as_deref(), Ok("# a\nb\n"));
    }

    #[test]
    fn other_files_are_refused_with_the_reason() {
        let refused = |bytes: &[u8]| text(bytes).expect_err("no text");
        assert_eq!(refused(b"a\n# caf\xe9"), "line 2 is not UTF-8; save the file as UTF-8");
        assert!(refused(b"a\0=\0").starts_with("line 1 is not UTF-8"));
        assert!(refused(b"\xff\xfea").starts_with("line 1 is not UTF-8"));
        let endless = text(std::io::repeat(b'#'));
        assert_eq!(endless, Err("it is larger than the limit of 1 MiB".to_owned()));
    }

    #[test]
    fn comments_and_quotes_are_not_part_of_a_value() {
        assert_eq!(values("# new\r\n\r\n \"abc=\" # since May\r\n"), ["abc="]);
    }
}

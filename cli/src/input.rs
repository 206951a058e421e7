//! Text files, as any editor on any system saves them.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use seafoam::api::text::{bare, trimmed};

/// Maximum size of a file.
const MAX_BYTES: u64 = 1 << 20;

/// Reads a file as [`text`] does.
pub fn file(path: &Path) -> Result<String, String> {
    text(File::open(path).map_err(|error| error.to_string())?)
}

/// Reads UTF-8, or UTF-16 with a byte-order mark, as PowerShell writes it. The line ends of old Macs
/// become line feeds.
///
/// # Errors
/// Returns the reason, without the name of the file.
pub fn text(source: impl Read) -> Result<String, String> {
    let mut bytes = Vec::new();
    source.take(MAX_BYTES + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(format!("it is larger than the limit of {} MiB", MAX_BYTES >> 20));
    }
    let text = match bytes.as_slice() {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => String::from_utf8(bytes).map_err(|error| {
            let valid = error.as_bytes().iter().take(error.utf8_error().valid_up_to());
            let line = 1 + valid.filter(|byte| **byte == b'\n').count();
            format!("line {line} is not UTF-8")
        }),
    };
    let text = text.and_then(|text| {
        if text.contains('\0') { Err("it is not text in UTF-8".to_owned()) } else { Ok(text) }
    });
    let text = text.map_err(|why| format!("{why}; save the file as UTF-8"))?;
    let text = text.trim_start_matches('\u{feff}');
    Ok(if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") })
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, rest) = bytes.as_chunks();
    let units: Vec<u16> = pairs.iter().copied().map(unit).collect();
    let text = String::from_utf16(&units).ok().filter(|_| rest.is_empty());
    text.ok_or_else(|| "it begins as UTF-16, but is damaged".to_owned())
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
        assert!(refused(b"a\0=\0").starts_with("it is not text"));
        assert!(refused(b"\xff\xfea").contains("damaged"));
        let endless = text(std::io::repeat(b'#'));
        assert_eq!(endless, Err("it is larger than the limit of 1 MiB".to_owned()));
    }

    #[test]
    fn comments_and_quotes_are_not_part_of_a_value() {
        assert_eq!(values("# new\r\n\r\n \"abc=\" # since May\r\n"), ["abc="]);
    }
}

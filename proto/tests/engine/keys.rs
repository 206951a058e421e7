//! Keys in the text forms and file encodings that `keys` and `keys_file` accept.

use seafoam_proto::secure::KeyList;
use seafoam_proto::{Config, ErrorCode};

use crate::wire_support::json::hex;

/// A key whose text contains a plus sign and a slash, so that the two alphabets of base64 differ.
const KEY: &str = "+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/v7+/s=";

fn bytes() -> Vec<u8> {
    [0xfb].repeat(32)
}

/// Returns what the configuration shows of its keys, or the error message.
fn read(text: &str) -> Result<String, String> {
    let settings = Config::new().without_env().keys(text).resolve();
    settings.map(|it| it.get("keys").unwrap()).map_err(|error| {
        assert_eq!(error.code(), ErrorCode::BadKey);
        error.message().to_owned()
    })
}

#[test]
fn every_text_form_gives_the_same_key() {
    let expected = read(KEY).unwrap();
    assert!(expected.starts_with("key 1: 32 bytes"), "{expected}");
    let url = KEY.replace('+', "-").replace('/', "_");
    for text in [
        KEY.trim_end_matches('=').to_owned(),
        url.trim_end_matches('=').to_owned(),
        url,
        hex(&bytes()),
        hex(&bytes()).to_uppercase(),
        format!("\"{KEY}\""),
        format!("'{KEY}'\n"),
        format!("\u{feff}{KEY}\r\n"),
        format!("{KEY} # since May"),
        format!("# old Macintosh\r{KEY}\r"),
        format!("# Windows\r\n\r\n{KEY}\r\n"),
    ] {
        assert_eq!(read(&text), Ok(expected.clone()), "{text:?}");
    }
}

#[test]
fn an_error_names_the_mistake_and_does_not_quote_the_key() {
    let again = "Ky92NysvdjcrL3Y3Ky92NysvdjcrL3Y3Ky92NysvdjcrL3M9Ky92NysvdjcrL3M9";
    let mixed = KEY.replacen('+', "-", 1);
    let cases = [
        (KEY[..40].to_owned(), "a key has 32 bytes, and this one has 30"),
        (hex(&bytes())[..32].to_owned(), "32 hexadecimal digits are 16 bytes"),
        (mixed, "both alphabets of base64"),
        (again.to_owned(), "encoded twice"),
        (format!("SEAFOAM_KEYS={KEY}"), "without a name and an equals sign"),
        ("-----BEGIN PRIVATE KEY-----".to_owned(), "PEM"),
        (format!("{} {}", &KEY[..20], &KEY[20..]), "contains white space"),
        (format!("\u{1b}[32m{KEY}\u{1b}[0m"), "contains control characters"),
        ("correct horse battery staple".to_owned(), "is not a key"),
    ];
    for (text, why) in cases {
        let message = read(&text).expect_err(&text);
        assert!(message.contains(why), "{text}: {message}");
        let secret = text.trim_start_matches("SEAFOAM_KEYS=");
        assert!(!message.contains(&secret[..6]), "{text}: {message}");
        assert!(!message.contains("correct"), "{message}");
    }
}

/// Returns what is shown of the keys in a file, or the error message.
fn read_file(bytes: &[u8]) -> Result<String, String> {
    KeyList::read(bytes).map(|list| list.shown()).map_err(|error| error.message().to_owned())
}

#[test]
fn a_key_file_may_have_any_common_encoding() {
    let expected = read(KEY).unwrap();
    let text = format!("# cl\u{e9}s du r\u{e9}seau\r\n{KEY}\r\n");
    let utf16 = |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<_>>();
    let latin = text.chars().map(|each| u8::try_from(each).unwrap()).collect();
    for (form, file) in [
        ("UTF-8", text.clone().into_bytes()),
        ("UTF-8 with its mark", [b"\xef\xbb\xbf", text.as_bytes()].concat()),
        ("UTF-16, little endian", [vec![0xff, 0xfe], utf16(u16::to_le_bytes)].concat()),
        ("UTF-16, big endian", [vec![0xfe, 0xff], utf16(u16::to_be_bytes)].concat()),
        ("Latin-1", latin),
        ("raw bytes", bytes()),
    ] {
        assert_eq!(read_file(&file), Ok(expected.clone()), "{form}");
    }
}

#[test]
fn ambiguous_key_files_are_rejected() {
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let cases = [
        (utf16("\u{feff}fifteen letters"), "15 bytes is not a key"),
        (utf16(KEY), "its 88 bytes are not text in UTF-8"),
        ([bytes(), vec![0x00, b'\n']].concat(), "its 34 bytes are not text"),
        (b"12345678901234567890123456789012".to_vec(), "32 hexadecimal digits are 16 bytes"),
        (b"a passphrase of thirty-two bytes".to_vec(), "32 bytes is not a key"),
    ];
    for (file, why) in cases {
        let message = read_file(&file).expect_err(why);
        assert!(message.contains(why), "{message}");
    }
}

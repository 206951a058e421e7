//! The content of an ABOUT record.

use super::DecodeError;
use super::fields::{Reader, Sink};
use crate::api::about::About;
use crate::limits;

/// Longest content. With it, the record still fits into the smallest encrypted datagram.
pub(super) const MAX_BYTES: usize = 400;

/// Encodes a description. Texts that exceed their limit are cut.
pub(crate) fn encode(about: &About) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_varint(about.pid.into());
    bytes.put_varint(about.started_millis);
    bytes.put_text(&about.program, limits::PROGRAM_BYTES);
    bytes.put_text(&about.language, limits::LANGUAGE_BYTES);
    bytes.put_text(&about.version, limits::LANGUAGE_BYTES);
    bytes.put_text(&about.host, limits::PROGRAM_BYTES);
    bytes
}

/// Decodes a description. Ignores further bytes, because later versions may append fields.
pub(crate) fn decode(bytes: &[u8]) -> Result<About, DecodeError> {
    let mut reader = Reader::new(bytes);
    let (pid, started_millis) = (reader.varint_u32()?, reader.varint()?);
    let mut text = || reader.text(MAX_BYTES).map(str::to_owned);
    Ok(About {
        program: text()?,
        language: text()?,
        version: text()?,
        host: text()?,
        pid,
        started_millis,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_are_cut_between_characters_and_fit_the_record() {
        let long = "€".repeat(200);
        let [program, language, version, host] = [(); 4].map(|()| long.clone());
        let (pid, started_millis) = (u32::MAX, u64::MAX);
        let bytes = encode(&About { program, language, version, host, pid, started_millis });
        assert!(bytes.len() <= MAX_BYTES);
        let about = decode(&bytes).unwrap();
        assert_eq!((about.program, about.language), ("€".repeat(42), "€".repeat(10)));
        assert_eq!((about.pid, about.started_millis), (pid, started_millis));
        assert!(decode(&bytes[..bytes.len() - 1]).is_err());
    }
}

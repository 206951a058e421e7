//! Channel binding `tls-server-end-point`: the hash of the server's certificate (RFC 5929, section 4.1).

use ring::digest::{self, Algorithm, SHA256, SHA384, SHA512};

/// Object identifiers of signature algorithms, without their last byte: 1.2.840.113549.1.1 (RFC 4055)
/// and 1.2.840.10045.4.3 (RFC 5758).
const RSA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01];
const ECDSA: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03];

/// Returns `None` if the signature algorithm of the certificate names no known hash function.
pub(super) fn server_end_point(certificate: &[u8]) -> Option<Vec<u8>> {
    // A certificate is a sequence of its content, the signature algorithm and the signature.
    let (_, after_content) = element(element(certificate)?.0)?;
    let (identifier, _) = element(element(after_content)?.0)?;
    let hash: &Algorithm = match identifier.split_last()? {
        (4 | 5 | 11, RSA) | (2, ECDSA) => &SHA256, // also for MD5 and SHA-1
        (12, RSA) | (3, ECDSA) => &SHA384,
        (13, RSA) | (4, ECDSA) => &SHA512,
        _ => return None,
    };
    Some(digest::digest(hash, certificate).as_ref().to_vec())
}

/// Splits DER into the content of its first element, and the rest.
fn element(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    match *bytes {
        [_, length @ ..=0x7f, ref rest @ ..] | [_, 0x81, length, ref rest @ ..] => {
            rest.split_at_checked(length.into())
        }
        [_, 0x82, high, low, ref rest @ ..] => {
            rest.split_at_checked(u16::from_be_bytes([high, low]).into())
        }
        _ => None,
    }
}

//! Reads certificates, private keys and lists of identities. An error names the setting, the file and the cause.

use std::path::Path;
use std::time::Duration;

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{Error, crypto};
use seafoam_os::{check_private, open_at_once, read_into};
use zeroize::Zeroizing;

use super::trust::Authorities;
use crate::Settings;
use crate::api::identity::{file_of, is_pattern};
use crate::api::text::{bare, decoded, shown, shown_path};
use crate::limits::IDENTITY_PATTERNS;

/// Maximum size of a file.
const FILE_BYTES: u64 = 1 << 20;
/// Maximum size of a node's certificate with its intermediate ones. Members reject longer messages of a handshake.
const CHAIN_BYTES: usize = 16 << 10;
/// The first byte of DER, and so also of PKCS #12.
const SEQUENCE: u8 = 0x30;

/// The settings that name the files.
pub(crate) struct Sources {
    pub(super) certificate: String,
    pub(super) key: String,
    pub(super) authorities: String,
    pub(super) members: Vec<String>,
    pub(super) admins: Vec<String>,
}

impl Sources {
    /// Returns `None` for a node without a certificate.
    pub(crate) fn of(settings: &Settings) -> Option<Self> {
        Some(Self {
            certificate: settings.tls_cert_file.clone()?,
            key: settings.tls_key_file.clone()?,
            authorities: settings.tls_ca_file.clone()?,
            members: settings.tls_members.clone(),
            admins: settings.tls_admins.clone(),
        })
    }
}

pub(super) fn failure(setting: &str, path: &str, cause: &str) -> String {
    format!("{setting} = {}: {cause}", shown_path(path))
}

fn read(path: &str, is_secret: bool) -> Result<Zeroizing<Vec<u8>>, String> {
    let file = open_at_once(Path::new(path)).map_err(|error| error.to_string())?;
    let data = file.metadata().map_err(|error| error.to_string())?;
    // A pipe could not be read again.
    if !data.is_file() {
        return Err("it is not a file".to_owned());
    }
    if is_secret {
        check_private(&file)?;
    }
    // A buffer that grows leaves copies of a secret behind, and the file of a certificate can have the key too.
    let mut bytes = Zeroizing::new(Vec::with_capacity(data.len().min(FILE_BYTES) as usize + 1));
    read_into(&file, &mut bytes, FILE_BYTES, Duration::ZERO).map_err(|error| error.to_string())?;
    Ok(bytes)
}

/// The errors of the parser are dropped, because they can quote a private key.
fn certificates(path: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let bytes = read(path, false)?;
    let whole = CertificateDer::from(&bytes[..]);
    if webpki::anchor_from_trusted_cert(&whole).is_ok() {
        return Ok(vec![whole.into_owned()]);
    }
    // `cat` joins two files in one line if the first lacks its last line break.
    let text = decoded(&bytes).replace("----------BEGIN", "-----\n-----BEGIN");
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    match all {
        Ok(all) if all.is_empty() => Err(lacks("certificate", &bytes)),
        Ok(all) => Ok(all),
        Err(_) => Err("its PEM is damaged or incomplete".to_owned()),
    }
}

fn lacks(what: &str, bytes: &[u8]) -> String {
    let hint = match bytes.first() {
        None => ", because it is empty",
        Some(&SEQUENCE) => "; convert PKCS #12 with `openssl pkcs12 -noenc`",
        Some(b'{') => "; extract the field from its JSON, for example with `jq -r`",
        Some(_) if bytes.starts_with(b"LS0tLS1") => "; decode it with `base64 -d`",
        Some(_) => "",
    };
    format!("it has no {what} in PEM or DER format{hint}")
}

fn private_key(path: &str) -> Result<PrivateKeyDer<'static>, String> {
    let bytes = read(path, true)?;
    let text = decoded(&bytes);
    if text.contains("BEGIN ENCRYPTED") || text.contains("4,ENCRYPTED") {
        return Err("the key has a password: remove it with `openssl pkey`".to_owned());
    }
    let from_der = |_| PrivateKeyDer::try_from(&bytes[..]).map(|key| key.clone_key());
    let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).or_else(from_der);
    key.map_err(|_| lacks("private key", &bytes))
}

pub(super) fn chain(path: &str) -> Result<Vec<CertificateDer<'static>>, String> {
    let chain =
        certificates(path).and_then(|chain| match chain.iter().map(|each| each.len()).sum() {
            0..=CHAIN_BYTES => Ok(chain),
            bytes => {
                Err(format!("its certificates have {bytes} bytes, and {CHAIN_BYTES} is the most"))
            }
        });
    chain.map_err(|cause| failure("tls_cert_file", path, &cause))
}

/// Reads the private key of a certificate.
pub(super) fn with_key(
    chain: Vec<CertificateDer<'static>>,
    path: &str,
) -> Result<CertifiedKey, String> {
    let load = || {
        let key = crypto::ring::sign::any_supported_type(&Zeroizing::new(private_key(path)?));
        let unsupported =
            "the key is damaged, or none of RSA with 2048 to 4096 bits, P-256, P-384 and Ed25519";
        let pair = CertifiedKey::new(chain, key.map_err(|_| unsupported)?);
        match pair.keys_match() {
            Err(Error::InconsistentKeys(_)) => {
                Err("it is not the key of the first certificate in tls_cert_file".to_owned())
            }
            // The verification of the certificate explains other errors.
            Ok(()) | Err(_) => Ok(pair),
        }
    };
    load().map_err(|cause| failure("tls_key_file", path, &cause))
}

pub(super) fn authorities(path: &str) -> Result<Authorities, String> {
    let all = certificates(path).and_then(|all| Authorities::new(&all));
    all.map_err(|cause| failure("tls_ca_file", path, &cause))
}

/// Returns the patterns of a list, including those in its files.
pub(super) fn patterns(setting: &str, entries: &[String]) -> Result<Vec<String>, String> {
    let mut all = Vec::new();
    for entry in entries {
        match file_of(entry) {
            Some(path) => {
                all.extend(listed(path).map_err(|cause| failure(setting, entry, &cause))?);
            }
            None => all.push(entry.clone()),
        }
    }
    Ok(all)
}

fn listed(path: &str) -> Result<Vec<String>, String> {
    let text = decoded(&read(path, false)?);
    let lines = text.lines().map(bare).zip(1..);
    let entries = lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    let pattern = |(line, number): (&str, usize)| match is_pattern(line) && !line.contains(',') {
        true => Ok(line.to_owned()),
        false => {
            Err(format!("line {number} is {}: write one URI or DNS name per line", shown(line)))
        }
    };
    let all: Vec<_> = entries.map(pattern).collect::<Result<_, _>>()?;
    match all.len() {
        0..=IDENTITY_PATTERNS => Ok(all),
        count => Err(format!("it has {count} entries, and {IDENTITY_PATTERNS} is the most")),
    }
}

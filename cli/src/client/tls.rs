//! The certificates with which the command reaches an endpoint.

use seafoam::api::environment::WITHHELD;
use seafoam::api::text::trimmed;
use seafoam::unstable::AdminConnector;
use seafoam::{Result, Settings};

use super::variable;

const CA_VARIABLE: &str = "SEAFOAM_TLS_CA_FILE";
/// Variable that names the file with the private key of the certificate.
pub const TLS_KEY_VARIABLE: &str = "SEAFOAM_TLS_KEY_FILE";

/// Returns `None` if the environment names no authorities. The command then uses plain HTTP.
pub(super) fn of_environment() -> Option<Result<AdminConnector>> {
    let authorities = variable(CA_VARIABLE)?;
    let members = variable("SEAFOAM_TLS_MEMBERS").unwrap_or_default();
    let members = members.split([',', '\n']).map(trimmed).filter(|entry| !entry.is_empty());
    let key = variable(TLS_KEY_VARIABLE).filter(|path| path != WITHHELD);
    let certificate = variable("SEAFOAM_TLS_CERT_FILE");
    let own = certificate.as_deref().zip(key.as_deref());
    Some(AdminConnector::new(&authorities, &members.map(str::to_owned).collect::<Vec<_>>(), own))
}

pub(super) fn of_settings(settings: &Settings) -> Option<Result<AdminConnector>> {
    let own = settings.tls_cert_file.as_deref().zip(settings.tls_key_file.as_deref());
    Some(AdminConnector::new(settings.tls_ca_file.as_deref()?, &settings.tls_members, own))
}

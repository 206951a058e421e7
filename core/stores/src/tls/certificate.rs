//! The fields of a certificate that rustls does not expose (RFC 5280, section 4.1), decoded by `der`.

use std::time::Duration;

use der::asn1::{AnyRef, GeneralizedTime, ObjectIdentifier, UtcTime};
use der::{Decode, Encode, Tag, TagNumber, Tagged};
use tokio_rustls::rustls::CertificateError;
use tokio_rustls::rustls::pki_types::{SubjectPublicKeyInfoDer, UnixTime};

const COMMON_NAME: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.4.3");
const ALTERNATIVE_NAMES: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.17");
const NAME_CONSTRAINTS: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.5.29.30");
const VERSION: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(0) };
const EXTENSIONS: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(3) };
const DNS_NAME: Tag = Tag::ContextSpecific { constructed: false, number: TagNumber(2) };
const IP_ADDRESS: Tag = Tag::ContextSpecific { constructed: false, number: TagNumber(7) };

type Sequence<'a> = Vec<AnyRef<'a>>;

pub(super) struct Certificate<'a> {
    pub(super) is_version_1: bool,
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "for channel binding"))]
    pub(super) signature_algorithm: ObjectIdentifier,
    validity: [AnyRef<'a>; 2],
    issuer: Sequence<'a>,
    subject: Sequence<'a>,
    public_key: AnyRef<'a>,
    extensions: Vec<Sequence<'a>>,
}

impl<'a> Certificate<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let content = signed_part(bytes)?;
        let is_version_1 = content.first()?.tag() != VERSION;
        let fields = if is_version_1 { &content } else { &content[1..] };
        let [_serial, algorithm, issuer, validity, subject, public_key, optional @ ..] = fields
        else {
            return None;
        };
        let algorithm = algorithm.decode_as::<Sequence<'_>>().ok()?;
        Some(Self {
            is_version_1,
            signature_algorithm: algorithm.first()?.decode_as().ok()?,
            validity: validity.decode_as::<Sequence<'_>>().ok()?.try_into().ok()?,
            issuer: issuer.decode_as().ok()?,
            subject: subject.decode_as().ok()?,
            public_key: *public_key,
            extensions: match optional.iter().find(|field| field.tag() == EXTENSIONS) {
                Some(field) => Vec::from_der(field.value()).ok()?,
                None => Vec::new(),
            },
        })
    }

    pub(super) fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'static>> {
        Some(self.public_key.to_der().ok()?.into())
    }

    /// Compares only the names, and is false for a self-signed certificate.
    pub(super) fn is_issued_by(&self, other: &Self) -> bool {
        self.issuer != self.subject && self.issuer == other.subject
    }

    pub(super) fn check_validity(&self, now: UnixTime) -> Result<(), CertificateError> {
        let now = Duration::from_secs(now.as_secs());
        match self.validity.map(since_epoch) {
            [_, None] => Err(CertificateError::BadEncoding),
            [_, Some(end)] if end < now => Err(CertificateError::Expired),
            [Some(start), _] if now < start => Err(CertificateError::NotValidYet),
            _ => Ok(()), // `der` cannot represent a start before 1970
        }
    }

    /// Returns the common name, unless there are alternative names of the host's kind, which replace it.
    pub(super) fn common_name(&self, is_for_ip_address: bool) -> Option<&'a str> {
        if let Some(names) = self.extension(ALTERNATIVE_NAMES) {
            let kind = if is_for_ip_address { IP_ADDRESS } else { DNS_NAME };
            if Sequence::from_der(names).ok()?.iter().any(|name| name.tag() == kind) {
                return None;
            }
        }
        let mut attributes =
            self.subject.iter().filter_map(|set| Sequence::from_der(set.value()).ok());
        str::from_utf8(attributes.find_map(|attribute| value_of(&attribute, COMMON_NAME))?).ok()
    }

    pub(super) fn has_name_constraints(&self) -> bool {
        self.extension(NAME_CONSTRAINTS).is_some()
    }

    fn extension(&self, wanted: ObjectIdentifier) -> Option<&'a [u8]> {
        self.extensions.iter().find_map(|extension| value_of(extension, wanted))
    }
}

/// Returns when a revocation list was issued, which is its first time (RFC 5280, section 5.1).
pub(super) fn date_of_list(bytes: &[u8]) -> Option<Duration> {
    signed_part(bytes)?.into_iter().find_map(since_epoch)
}

fn signed_part(bytes: &[u8]) -> Option<Sequence<'_>> {
    Sequence::from_der(bytes).ok()?.first()?.decode_as().ok()
}

/// An attribute and an extension both begin with their identifier, and end with their value.
fn value_of<'a>(entry: &[AnyRef<'a>], wanted: ObjectIdentifier) -> Option<&'a [u8]> {
    let [identifier, .., value] = entry else { return None };
    (identifier.decode_as::<ObjectIdentifier>().ok()? == wanted).then(|| value.value())
}

fn since_epoch(time: AnyRef<'_>) -> Option<Duration> {
    match time.decode_as::<UtcTime>() {
        Ok(short) => Some(short.to_unix_duration()),
        Err(_) => Some(time.decode_as::<GeneralizedTime>().ok()?.to_unix_duration()),
    }
}

//! A record with claims. The hash of a name selects one of 64 such records, so their number stays
//! constant, and each write removes the expired claims of its record.

use std::sync::Arc;

use base64ct::{Base64Unpadded, Encoding};

use super::budget::Account;
use super::record::field;
use crate::support::paged::PagedMap;
use crate::wire::ClaimKey;

pub(super) const BUCKETS: u8 = 64;
/// Maximum number of claims in one record. With [`limits::CLAIMS`](crate::limits::CLAIMS) claims, a
/// record has 1,563 on average, with a standard deviation of 40.
pub(super) const ROWS: usize = 2048;
pub(super) const ROW_BYTES: usize = 32;

/// One claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct BucketRow {
    /// End of the claim by the store's clock, in milliseconds since the epoch.
    pub(super) expires: u64,
    /// The call that has written the row, until it has confirmed that it won.
    pub(super) caller: Option<u64>,
}

impl BucketRow {
    pub(super) fn encode(self) -> [u8; 16] {
        (u128::from(self.caller.unwrap_or(0)) << 64 | u128::from(self.expires)).to_le_bytes()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (expires, caller) = bytes.split_first_chunk()?;
        let caller = Some(u64::from_le_bytes(*caller.first_chunk()?)).filter(|caller| *caller != 0);
        Some(Self { expires: u64::from_le_bytes(*expires), caller })
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Bucket {
    /// Number of writes. It makes each value differ from the previous one.
    pub(super) writes: u64,
    pub(super) account: Account,
    pub(super) rows: PagedMap<ClaimKey, BucketRow>,
}

pub(super) const fn index_of(key: &ClaimKey) -> u8 {
    key[0] % BUCKETS
}

pub(super) fn name_of(index: u8) -> Arc<str> {
    format!("claims-{index:02}").into()
}

impl Bucket {
    pub(super) fn encode(&self) -> String {
        let mut bytes = Vec::with_capacity(self.rows.len() * ROW_BYTES);
        for (key, row) in &self.rows {
            bytes.extend(key);
            bytes.extend(row.encode());
        }
        let (count, rows) = (self.rows.len(), Base64Unpadded::encode_string(&bytes));
        format!(
            "format=1 writes={}{} count={count} rows={rows}",
            self.writes,
            self.account.encode()
        )
    }

    /// Returns `None` if the text is malformed, or of a later format.
    pub(super) fn decode(text: &str) -> Option<Self> {
        field(text, "format").filter(|format| *format == "1")?;
        let bytes = Base64Unpadded::decode_vec(field(text, "rows")?).ok()?;
        let count: usize = field(text, "count")?.parse().ok().filter(|count| *count <= ROWS)?;
        let rows = bytes.chunks(ROW_BYTES).map(|row| {
            let (key, row) = row.split_first_chunk()?;
            Some((*key, BucketRow::decode(row)?))
        });
        let (writes, rows) = (field(text, "writes")?.parse().ok()?, rows.collect::<Option<_>>()?);
        Some(Self { writes, account: Account::decode(text), rows })
            .filter(|bucket| bucket.rows.len() == count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_has_the_documented_text_and_a_part_of_it_is_rejected() {
        let rows = [([1; 16], BucketRow { expires: 2, caller: Some(3) })].into_iter().collect();
        let bucket = Bucket { writes: 9, rows, ..Bucket::default() };
        let text = "format=1 writes=9 count=1 rows=AQEBAQEBAQEBAQEBAQEBAQIAAAAAAAAAAwAAAAAAAAA";
        assert_eq!((&*bucket.encode(), Bucket::decode(text)), (text, Some(bucket)));
        assert!((0..text.len()).all(|length| Bucket::decode(&text[..length]).is_none()));
    }

    #[test]
    fn a_full_record_is_within_the_size_that_stores_must_accept() {
        let row = BucketRow { expires: u64::MAX, caller: None };
        let rows = (0..ROWS as u128).map(|number| (number.to_le_bytes(), row)).collect();
        assert!(Bucket { writes: u64::MAX, rows, ..Bucket::default() }.encode().len() <= 100_000);
    }
}

//! The piece of the message JOB_LEASE (kind 63: from u32, configuration u64 of the election).
//!
//! | field | type | meaning |
//! | --- | --- | --- |
//! | direction | u8 | 0 request to a voter, 1 its response |
//! | sent | u64 | time of the request by the clock of its sender; the response repeats it |
//! | rows | 17 bytes each | score u64 of `#` and the job's name with the empty name, version u64, intent u8: 0 begin, 1 renew, 2 release |
//!
//! A response has the rows that the voter has granted.

use super::DecodeError;
use super::fields::{Reader, Sink};
use crate::time::Time;

/// Number of rows that fit into the smallest datagram that can be configured.
pub(crate) const JOB_LEASE_ROWS: usize = 24;

/// What a process asks of the voters about a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Intent {
    /// It has been nominated, and wants to begin.
    Begin = 0,
    /// It has begun under this version.
    Renew = 1,
    /// Its work under this version has stopped, or will never begin.
    Release = 2,
}

/// A request about one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct JobLeaseRow {
    /// Hash of the job's name.
    pub(crate) job: u64,
    pub(crate) version: u64,
    pub(crate) intent: Intent,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JobLeaseMessage {
    pub(crate) is_response: bool,
    pub(crate) sent: Time,
    pub(crate) rows: Vec<JobLeaseRow>,
}

impl JobLeaseMessage {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![u8::from(self.is_response)];
        bytes.put_u64(self.sent.0);
        for row in &self.rows {
            bytes.put_u64(row.job);
            bytes.put_u64(row.version);
            bytes.push(row.intent as u8);
        }
        bytes
    }

    pub(crate) fn decode(piece: &[u8]) -> Result<Self, DecodeError> {
        let mut fields = Reader::new(piece);
        let (direction, sent) = (fields.u8()?, Time(fields.u64()?));
        let rows = fields.rest().chunks(17).map(|row| {
            let mut row = Reader::new(row);
            let (job, version) = (row.u64()?, row.u64()?);
            let intent = match row.u8()? {
                0 => Intent::Begin,
                1 => Intent::Renew,
                2 => Intent::Release,
                _ => return Err(DecodeError::BadField("intent")),
            };
            Ok(JobLeaseRow { job, version, intent })
        });
        let rows: Vec<_> = rows.collect::<Result<_, _>>()?;
        if direction > 1 || rows.len() > JOB_LEASE_ROWS {
            return Err(DecodeError::BadField("job lease"));
        }
        Ok(Self { is_response: direction == 1, sent, rows })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Context;
    use crate::output::Transmit;
    use crate::wire::Message;

    #[test]
    fn the_longest_message_fits_into_the_smallest_datagram_and_is_read_as_it_was_sent() {
        let intents = [Intent::Begin, Intent::Renew, Intent::Release].into_iter().cycle();
        let rows = (0..).zip(intents).map(|(job, intent)| JobLeaseRow { job, version: 7, intent });
        let rows = rows.take(JOB_LEASE_ROWS).collect();
        let message = JobLeaseMessage { is_response: true, sent: Time(9), rows };
        let bytes = message.encode();
        assert_eq!(JobLeaseMessage::decode(&bytes), Ok(message));
        assert!(JobLeaseMessage::decode(&bytes[..bytes.len() - 1]).is_err());

        let mut ctx = Context::for_test(&[]);
        ctx.settings.max_datagram_bytes = 512;
        let (to, length) = (ctx.me().address, bytes.len());
        ctx.send_piece(to, &Message::JobLease { from: 1, configuration: 2 }, bytes);
        let sent = ctx.transmits.pop_front();
        assert!(matches!(sent, Some(Transmit::Datagram { bytes, .. }) if bytes.len() > length));
    }
}

//! All queues and tables stay within their limits, also those for a member that does not read.

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, What};

pub(super) struct Bounds;

impl Promise for Bounds {
    fn name(&self) -> &'static str {
        "queues have limits"
    }

    fn observe(&mut self, _: &Facts, deed: &Deed) -> Result<(), String> {
        if let What::Holds { what, now, most } = deed.what
            && now > most
        {
            return Err(format!("{now} {what}, and the limit is {most}"));
        }
        Ok(())
    }
}

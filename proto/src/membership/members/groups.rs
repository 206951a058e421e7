//! Number of members in each datacenter. Nodes without a datacenter (255) form a group too.

use crate::support::sorted::SortedMap;
use crate::wire::Status;

/// Number of members in one datacenter.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct DatacenterCount {
    /// ALIVE or SUSPECTED members.
    pub(crate) healthy: usize,
    /// DEAD members.
    pub(crate) dead: usize,
}

/// All datacenters with healthy or dead members, at most 256.
#[derive(Default)]
pub(crate) struct DatacenterCounts {
    groups: SortedMap<u8, DatacenterCount>,
    /// Rises when a datacenter gains or loses a healthy member.
    pub(crate) stamp: u64,
}

impl DatacenterCounts {
    /// Counts a member that moves from one datacenter and status to another. `None` stands for a
    /// member that is not in the table before or after the change.
    pub(crate) fn change(&mut self, from: Option<(u8, Status)>, to: Option<(u8, Status)>) {
        if from == to {
            return;
        }
        let healthy_in = |place: Option<(u8, Status)>| {
            place.filter(|(_, status)| status.is_healthy()).map(|(number, _)| number)
        };
        self.stamp += u64::from(healthy_in(from) != healthy_in(to));
        if let Some((number, status)) = from
            && let Some(group) = self.groups.get_mut(&number)
        {
            group.healthy -= usize::from(status.is_healthy());
            group.dead -= usize::from(status == Status::Dead);
            if group.healthy + group.dead == 0 {
                self.groups.remove(&number);
            }
        }
        if let Some((number, status)) = to
            && (status.is_healthy() || status == Status::Dead)
        {
            let group = self.groups.get_or_insert_with(number, DatacenterCount::default);
            group.healthy += usize::from(status.is_healthy());
            group.dead += usize::from(status == Status::Dead);
        }
    }

    pub(crate) fn get(&self, number: u8) -> DatacenterCount {
        self.groups.get(&number).copied().unwrap_or_default()
    }

    pub(crate) fn healthy(&self, number: u8) -> usize {
        self.get(number).healthy
    }

    /// Number of datacenters.
    pub(crate) fn len(&self) -> usize {
        self.groups.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u8, DatacenterCount)> {
        self.groups.iter().map(|(number, group)| (*number, *group))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_counted_by_datacenter_and_status() {
        let mut groups = DatacenterCounts::default();
        groups.change(None, Some((1, Status::Alive)));
        groups.change(None, Some((1, Status::Alive)));
        groups.change(None, Some((2, Status::Alive)));
        assert_eq!((groups.len(), groups.healthy(1), groups.healthy(2)), (2, 2, 1));
        groups.change(Some((1, Status::Alive)), Some((1, Status::Suspected)));
        groups.change(Some((1, Status::Suspected)), Some((1, Status::Dead)));
        assert_eq!((groups.healthy(1), groups.get(1).dead), (1, 1));
        groups.change(Some((2, Status::Alive)), Some((2, Status::Left)));
        assert_eq!((groups.len(), groups.healthy(2)), (1, 0));
        groups.change(Some((2, Status::Left)), None);
        assert_eq!(groups.iter().map(|(number, _)| number).collect::<Vec<_>>(), [1]);
    }
}

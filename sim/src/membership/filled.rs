//! Clusters whose members know each other from the start.

use seafoam_proto::wire::MemberRecord;

use crate::world::World;

impl World {
    /// Starts `count` nodes and fills their member tables directly, without the network.
    ///
    /// Joining costs O(n²) and far more than running the cluster afterwards. The tables share the
    /// memory of the names.
    pub fn start_filled(&mut self, count: usize) {
        let nodes: Vec<usize> = (0..count).map(|_| self.start(&[])).collect();
        let own = |node: &usize| self.engine(*node).map(seafoam_proto::Engine::bench_record);
        let records: Vec<MemberRecord> = nodes.iter().filter_map(own).collect();
        for (place, node) in nodes.iter().enumerate() {
            let others = records.iter().enumerate().filter(|(other, _)| *other != place);
            let others = others.map(|(_, record)| record.clone());
            self.command(*node, |engine, now| engine.bench_fill(now, others));
        }
    }

    /// Like [`start_filled`](Self::start_filled), but the tables share each entry until a node changes it.
    #[doc(hidden)]
    pub fn start_filled_shared(&mut self, count: usize) {
        let nodes: Vec<usize> = (0..count).map(|_| self.start(&[])).collect();
        self.share_entries(nodes);
    }

    /// Fills the tables of these running nodes with each other.
    pub(crate) fn share_entries(&mut self, nodes: Vec<usize>) {
        let entry_of =
            |&node: &usize| Some((node, self.engine(node)?.bench_entry(self.clock_of(node))));
        let entries: Vec<_> = nodes.iter().filter_map(entry_of).collect();
        for node in nodes {
            let others = entries.iter().filter(|(other, _)| *other != node);
            let others = others.map(|(_, entry)| entry.clone());
            self.command(node, |engine, _| engine.bench_fill_shared(others));
        }
    }
}

//! Merges the miners' block trees, and describes each change in one line.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::NodeId;
use splitbrain_core::workload::ledger::Payment;

/// One miner's current state.
pub(super) struct Snapshot {
    /// The hash, parent hash and label of its latest blocks, with parents first.
    pub(super) blocks: Vec<(String, String, String)>,
    /// The block that it is mining on, or `None` if it shows no tree.
    pub(super) head: Option<String>,
    /// Its confirmed payments, or `None` if the read failed.
    pub(super) payments: Option<BTreeSet<Payment>>,
    pub(super) connected: bool,
}

#[derive(Default)]
pub(super) struct ChainLog {
    blocks: BTreeMap<String, Block>,
    /// The hashes of the blocks that have a child.
    parents: BTreeSet<String>,
    forks: usize,
    miners: BTreeMap<NodeId, Snapshot>,
}

struct Block {
    parent: String,
    /// Counted from the oldest known block, which may not be the first one after a restart.
    height: usize,
    branch: usize,
}

impl ChainLog {
    pub(super) fn update(&mut self, node: NodeId, mut new: Snapshot) -> Vec<String> {
        let mut lines: Vec<_> = new.blocks.iter().filter_map(|block| self.add(block)).collect();
        if let Some(old) = self.miners.remove(&node) {
            if old.connected != new.connected {
                let state = if new.connected { "is connected again" } else { "is mining alone" };
                lines.push(format!("network    {node} {state}"));
            }
            let heads = old.head.as_deref().zip(new.head.as_deref());
            lines.extend(heads.and_then(|(old, new)| self.reorg(node, old, new)));
            if let Some((old, new)) = old.payments.as_ref().zip(new.payments.as_ref()) {
                for (event, left, right) in [("REVERSED", old, new), ("confirmed", new, old)] {
                    lines.extend(left.difference(right).map(|Payment { coin, to }| {
                        format!("{event:<10} {node}: coin {coin} paid to {to}")
                    }));
                }
            }
            new.payments = new.payments.or(old.payments);
        } else if new.head.is_none() {
            lines.push(format!("warning: to see {node}'s blocks, call shapes.tree in show_shapes"));
        } else {
            // A chain that was loaded from disk would scroll the instructions away.
            lines = Vec::from_iter(lines.pop().filter(|_| self.miners.is_empty()));
        }
        self.miners.insert(node, new);
        lines
    }

    /// Records a block, and describes it if it is new.
    fn add(&mut self, (hash, parent, label): &(String, String, String)) -> Option<String> {
        if self.blocks.contains_key(hash) {
            return None;
        }
        let is_fork = !self.parents.insert(parent.clone());
        self.forks += usize::from(is_fork);
        let (height, branch) = self.blocks.get(parent).map_or((0, 0), |it| (it.height, it.branch));
        let (event, branch) = if is_fork { ("fork", self.forks) } else { ("block", branch) };
        let block = Block { parent: parent.clone(), height: height + 1, branch };
        let name = block.name();
        self.blocks.insert(hash.clone(), block);
        Some(format!("{event:<10} {name:<5} hash {hash:<6.6}  parent {parent:<6.6}  {label:.30}"))
    }

    /// Describes a change of head, unless the new chain just extends the old one.
    fn reorg(&self, node: NodeId, old: &str, new: &str) -> Option<String> {
        let (from, to) = (self.blocks.get(old)?.name(), self.blocks.get(new)?.name());
        if self.ancestry(new).any(|hash| hash == old) {
            return None;
        }
        let kept: BTreeSet<_> = self.ancestry(new).collect();
        let count = self.ancestry(old).take_while(|hash| !kept.contains(hash)).count();
        let blocks = if count == 1 { "block" } else { "blocks" };
        Some(format!("reorg      {node} switches from {from} to {to}, dropping {count} {blocks}"))
    }

    /// A block and its known ancestors. The length is limited in case a buggy node shows a cycle.
    fn ancestry(&self, hash: &str) -> impl Iterator<Item = &str> {
        let first = self.blocks.get_key_value(hash);
        std::iter::successors(first, |(_, block)| self.blocks.get_key_value(&block.parent))
            .take(self.blocks.len())
            .map(|(hash, _)| hash.as_str())
    }
}

impl Block {
    /// The branch and height, such as `B12`.
    fn name(&self) -> String {
        format!("{}{}", ('A'..='Z').nth(self.branch % 26).unwrap_or('A'), self.height)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reports a chain with one letter for each block, and the recipients of coin 1.
    fn report(log: &mut ChainLog, node: u16, chain: &str, paid: Option<&[u64]>) -> Vec<String> {
        let hashes: Vec<String> = format!("0{chain}").chars().map(String::from).collect();
        let blocks = hashes.windows(2).map(|it| (it[1].clone(), it[0].clone(), "-".into()));
        let payments = paid.map(|all| all.iter().map(|&to| Payment { coin: 1, to }).collect());
        let (blocks, head) = (blocks.collect(), hashes.last().cloned());
        log.update(NodeId(node), Snapshot { blocks, head, payments, connected: true })
    }

    #[test]
    fn a_longer_branch_reverses_a_payment() {
        let log = &mut ChainLog::default();
        assert_eq!(report(log, 0, "ab", Some(&[7])).len(), 1);
        assert!(report(log, 1, "a", None).is_empty());
        assert_eq!(
            report(log, 1, "axy", None),
            [
                "fork       B2    hash x       parent a       -",
                "block      B3    hash y       parent x       -"
            ]
        );
        assert!(report(log, 0, "ab", None).is_empty(), "a failed read reverses nothing");
        assert_eq!(
            report(log, 0, "axy", Some(&[8])),
            [
                "reorg      n1 switches from A2 to B3, dropping 1 block",
                "REVERSED   n1: coin 1 paid to 7",
                "confirmed  n1: coin 1 paid to 8"
            ]
        );
    }
}

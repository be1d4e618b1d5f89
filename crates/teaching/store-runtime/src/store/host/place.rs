//! The cluster configuration that a server needs at startup.

use std::{fmt, io};

use splitbrain_core::NodeId;
use splitbrain_core::consensus::JUDGED;
use splitbrain_core::place::Layout;

pub(super) const MACHINES_MAX: u16 = 256;
/// The value of the `shards` parameter on real servers.
const SHARDS: u64 = 18;

/// A server's identity and its cluster's initial configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    pub(super) id: NodeId,
    pub(super) machines: u16,
    members: Vec<NodeId>,
}

impl Place {
    /// Describes node `id` in a cluster of `machines` nodes, named `n1`, `n2` and so on.
    ///
    /// `members` must be the initial membership, even if nodes have since joined or left. All other
    /// nodes are spares. The `shards` parameter is always 18.
    ///
    /// # Errors
    /// If a node ID is out of range, `members` is empty, or `machines` is not between 1 and 256.
    pub fn new(id: NodeId, machines: usize, members: &[NodeId]) -> io::Result<Self> {
        let invalid = |why: String| Err(io::Error::new(io::ErrorKind::InvalidInput, why));
        let Ok(machines @ 1..=MACHINES_MAX) = u16::try_from(machines) else {
            return invalid(format!(
                "a cluster must have 1 to {MACHINES_MAX} machines, not {machines}"
            ));
        };
        if let Some(stranger) = members.iter().chain([&id]).find(|node| node.0 >= machines) {
            return invalid(format!("unknown machine {stranger}: expected n1 to n{machines}"));
        }
        if members.is_empty() {
            return invalid("a cluster needs at least one member".into());
        }
        let members = NodeId::all(machines).filter(|node| members.contains(node)).collect();
        Ok(Self { id, machines, members })
    }

    pub(super) fn layout(&self) -> Layout {
        let all = NodeId::all(self.machines);
        Layout {
            parts: vec![("machine".into(), all.clone().collect())],
            spare: all.filter(|node| !self.members.contains(node)).collect(),
            parameters: [("shards".into(), SHARDS), (JUDGED.into(), 0)].into(),
        }
    }
}

/// Describes everything that must stay the same across restarts. This string is stored in the log.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of a cluster that began with {:?}", self.id, self.members)
    }
}

//! How many nodes a kill or a pause hits.

use std::str::FromStr;

/// The nodes that a kill or a pause hits at once. They are chosen at random.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Victims {
    /// One node.
    One,
    /// The largest minority, and at least one node.
    Minority,
    /// The smallest majority.
    Majority,
    /// All nodes.
    All,
}

impl Victims {
    /// Their number in a cluster of this size.
    pub(super) fn count(self, nodes: u16) -> usize {
        usize::from(match self {
            Self::One => 1,
            Self::Minority => (nodes.saturating_sub(1) / 2).max(1),
            Self::Majority => nodes / 2 + 1,
            Self::All => nodes,
        })
    }
}

impl FromStr for Victims {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        match name {
            "one" => Ok(Self::One),
            "minority" => Ok(Self::Minority),
            "majority" => Ok(Self::Majority),
            "all" => Ok(Self::All),
            _ => Err("expected one, minority, majority or all".into()),
        }
    }
}

//! Identifiers of nodes, processes, operations and requests.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Identifies a node in the cluster. The first node is `NodeId(0)`, which is displayed as `n1`.
///
/// ```
/// # use splitbrain_core::NodeId;
/// assert_eq!(NodeId(0).to_string(), "n1");
/// assert_eq!("n3".parse(), Ok(NodeId(2)));
/// ```
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct NodeId(pub u16);

impl NodeId {
    /// The node named `n0`. Maelstrom numbers its nodes from `n0`, while splitbrain starts at `n1`.
    pub const N0: Self = Self(u16::MAX);

    /// Returns the node's zero-based index in the cluster.
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// Returns an iterator over all IDs in a cluster of `count` nodes.
    pub fn all(count: u16) -> impl DoubleEndedIterator<Item = Self> + Clone {
        (0..count).map(Self)
    }
}

impl Ord for NodeId {
    /// Compares the numbers in the names, so `n0` comes first.
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.wrapping_add(1).cmp(&other.0.wrapping_add(1))
    }
}

impl PartialOrd for NodeId {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0.wrapping_add(1))
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for NodeId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.strip_prefix('n')
            .filter(|digits| *digits == "0" || !digits.starts_with(['+', '0']))
            .and_then(|digits| digits.parse::<u16>().ok())
            .map(|number| Self(number.wrapping_sub(1)))
            .ok_or_else(|| format!("invalid node name {text:?}: expected n1, n2, ..."))
    }
}

impl Serialize for NodeId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;
        impl de::Visitor<'_> for Name {
            type Value = NodeId;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a node name such as \"n1\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<NodeId, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_str(Name)
    }
}

/// Identifies a client process, which has at most one operation in flight. After an operation with
/// an unknown outcome, the client continues under a new process ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ProcessId(pub u32);

impl fmt::Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", u64::from(self.0) + 1)
    }
}

/// The position of an operation in its [`History`](crate::History).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OperationId(pub u32);

impl OperationId {
    /// Returns the ID as a `usize` index.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// Identifies a client request at the node that received it. You can store it in the node's state
/// or log, and use it to reply later from any handler.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestId {
    /// The client that sent the request.
    pub client: u32,
    /// The request's sequence number, unique per client.
    pub sequence: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_names_round_trip_and_reject_others() {
        for id in [0, 1, 8, 9, 41, u16::MAX] {
            assert_eq!(NodeId(id).to_string().parse(), Ok(NodeId(id)));
        }
        for bad in ["", "n", "n00", "n01", "n-1", "n+1", "x1", "n65537", "n1 "] {
            assert!(bad.parse::<NodeId>().is_err(), "{bad:?} must be refused");
        }
        assert_eq!("n0".parse(), Ok(NodeId::N0));
        assert!(NodeId::N0 < NodeId(0) && NodeId(0) < NodeId(1));
    }
}

//! The greeting: the first line of a link, which says who connects to whom, and in which cluster.
//!
//! PROBLEM     Two clusters may have the same names and addresses. If a server of one reaches the
//!             other, their logs mix, and nothing in Raft notices it.
//! IDEA        A cluster has a random id. Its first member draws it, when all others have said that
//!             they have none. A server without an id takes the first one by which it is greeted.
//! RULES       1. Servers with different ids do not talk.
//!             2. Servers with different versions of the protocol do not talk.
//!             3. A server with data but no id takes one only after it was greeted without
//!                one. Otherwise it was not there when the id was drawn, and may be of any cluster.
//!             4. A server names its own address. Its peer may have missed that it has joined, and
//!                could never answer it otherwise.
//! MESSAGES    `SPLITBRAIN 2 SERVICE NODES FROM TO CLUSTER ADDRESS`. The answer is `+OK CLUSTER`,
//!             or `-` and a reason. NODES is `any` if the number of servers may change. ADDRESS may
//!             be missing.

use std::fmt;
use std::str::FromStr;

use splitbrain_core::NodeId;

use crate::Address;

const MAGIC: &[u8] = b"SPLITBRAIN ";
const VERSION: &str = "2";
/// What to do about a peer with another version of the protocol.
pub(super) const UPGRADE: &str =
    "the servers use different protocol versions; stop them all, and upgrade them together";
const GREETING_MAX: usize = 400;

/// What a server knows of the id of its cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClusterId {
    /// Nothing, and it takes any.
    Open,
    /// Nothing, and it takes none yet (rule 3).
    Old,
    Known(u64),
}

/// Who greets: a server of this service, in a cluster of this size.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Greeting {
    service: String,
    /// The number of servers, if it never changes.
    nodes: Option<u16>,
    /// The server itself.
    pub(super) from: NodeId,
    pub(super) cluster: ClusterId,
    /// Where the others find it (rule 4).
    pub(super) address: Option<Address>,
}

/// Who has opened a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Caller {
    Client,
    /// A peer, with the length of its greeting.
    Peer(usize, Greeting),
}

impl ClusterId {
    pub(crate) const fn is_known(self) -> bool {
        matches!(self, Self::Known(_))
    }

    /// What a server knows after the greeting of a peer; `None` if the two must not talk.
    const fn with(self, other: Self) -> Option<Self> {
        match (self, other) {
            (Self::Known(one), Self::Known(other)) if one != other => None, // rule 1
            (Self::Known(_), Self::Old) | (Self::Old, Self::Known(_)) => None, // rule 3
            (Self::Known(id), _) | (_, Self::Known(id)) => Some(Self::Known(id)),
            _ => Some(Self::Open),
        }
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Open => f.write_str("open"),
            Self::Old => f.write_str("old"),
            Self::Known(id) => write!(f, "{id:016x}"),
        }
    }
}

impl FromStr for ClusterId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "open" => Ok(Self::Open),
            "old" => Ok(Self::Old),
            id => u64::from_str_radix(id, 16)
                .map(Self::Known)
                .map_err(|_| format!("{id:?} is not a valid cluster ID")),
        }
    }
}

impl Greeting {
    /// The greeting of a server whose cluster has no id.
    pub(crate) fn new(service: &str, from: NodeId, nodes: Option<u16>) -> Self {
        Self { service: service.into(), nodes, from, cluster: ClusterId::Open, address: None }
    }

    /// The greeting of a server of the store.
    pub(crate) fn of_store(from: NodeId, cluster: ClusterId) -> Self {
        Self { cluster, ..Self::new("raft", from, None) }
    }

    /// The line for a peer.
    pub(super) fn to(&self, to: NodeId) -> String {
        let nodes = self.nodes.map_or_else(|| "any".into(), |nodes| nodes.to_string());
        let Self { service, from, cluster, .. } = self;
        let address = self.address.as_ref().map(|at| format!(" {at}")).unwrap_or_default();
        format!("SPLITBRAIN {VERSION} {service} {nodes} {from} {to} {cluster}{address}\n")
    }

    /// The answer of the server `to` to a greeting that it cannot read.
    pub(super) fn refusal_of(&self, to: NodeId) -> String {
        let of = self.nodes.map_or_else(String::new, |nodes| format!("{nodes} servers of "));
        format!("this is {to} of {of}{}", self.service)
    }

    /// Reads the first bytes of a connection. `None` if it is not clear yet who has opened it.
    ///
    /// # Errors
    /// If the greeting is not meant for this server.
    pub(super) fn read(&self, bytes: &[u8]) -> Result<Option<Caller>, String> {
        let known = bytes.len().min(MAGIC.len());
        if known > 0 && bytes[..known] != MAGIC[..known] {
            return Ok(Some(Caller::Client));
        }
        let Some(end) = bytes.iter().take(GREETING_MAX).position(|byte| *byte == b'\n') else {
            return if bytes.len() < GREETING_MAX { Ok(None) } else { Err("too long".into()) };
        };
        let line = String::from_utf8_lossy(&bytes[..=end]);
        let word = |at: usize| line.trim_end().split(' ').nth(at);
        if word(1) != Some(VERSION) {
            return Err(UPGRADE.into()); // rule 2
        }

        let from = word(4).and_then(|sender| sender.parse::<NodeId>().ok());
        let cluster = word(6).and_then(|cluster| cluster.parse().ok());
        let address = word(7).and_then(|address| address.parse().ok());
        let peer = from.zip(cluster).map(|(from, cluster)| Self {
            from,
            cluster,
            address,
            ..self.clone()
        });
        let peer = peer.filter(|peer| {
            let is_peer =
                peer.from != self.from && peer.from.0 < self.nodes.unwrap_or(NodeId::N0.0);
            is_peer && peer.to(self.from) == line
        });
        Ok(Some(Caller::Peer(end + 1, peer.ok_or_else(|| self.refusal_of(self.from))?)))
    }

    /// Takes what a peer says of its cluster. Returns the answer to its greeting.
    ///
    /// # Errors
    /// If the two must not talk.
    pub(super) fn welcome(&mut self, peer: NodeId, theirs: ClusterId) -> Result<String, String> {
        let (me, own) = (self.from, self.cluster);
        let of = |cluster| match cluster {
            ClusterId::Known(_) => format!("the cluster {cluster}"),
            _ => "a cluster without an id".into(),
        };
        let both = own.with(theirs).ok_or_else(|| {
            format!(
                "cluster mismatch: {me}'s directory belongs to {}, but {peer}'s belongs to {}",
                of(own),
                of(theirs)
            )
        })?;
        self.cluster = both;
        Ok(format!("+OK {both}\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::ClusterId::{Known, Old, Open};
    use super::*;

    #[test]
    fn only_a_peer_of_this_server_is_welcome() {
        let me = Greeting::new("raft", NodeId(1), Some(3));
        let read = |text: &str| me.read(text.as_bytes());
        let peer = Greeting::new("raft", NodeId(2), Some(3));
        let line = peer.to(NodeId(1));
        assert_eq!(line, "SPLITBRAIN 2 raft 3 n3 n2 open\n");
        let caller = Caller::Peer(line.len(), peer.clone());
        assert_eq!(read(&format!("{line}more")), Ok(Some(caller)));
        for client in ["PING\r\n", "*1\r\n", "S3", "SET a 1\r\n", "{"] {
            assert_eq!(read(client), Ok(Some(Caller::Client)), "{client:?}");
        }
        for (unclear, _) in line.char_indices() {
            assert_eq!(read(&line[..unclear]), Ok(None), "{unclear} letters");
        }
        let store = Greeting::of_store(NodeId(6), Known(10)).to(NodeId(1));
        assert_eq!(store, "SPLITBRAIN 2 raft any n7 n2 000000000000000a\n");
        let address = "db7:1".parse().ok();
        let named = Greeting { address, ..Greeting::of_store(NodeId(6), Open) };
        let read_by_store = Greeting::of_store(NodeId(1), Old).read(named.to(NodeId(1)).as_bytes());
        assert!(matches!(read_by_store, Ok(Some(Caller::Peer(_, it))) if it == named));
        let wrong = [peer.to(NodeId(0)), me.to(NodeId(1)), line.replace("raft", "abd"), store];
        for wrong in wrong {
            assert_eq!(read(&wrong), Err("this is n2 of 3 servers of raft".into()), "{wrong:?}");
        }
        assert!(read(&"SPLITBRAIN ".repeat(80)).is_err());
    }

    #[test]
    fn a_peer_with_another_version_is_told_to_upgrade() {
        let me = Greeting::of_store(NodeId(0), Old);
        for line in ["SPLITBRAIN 1 raft any n2 n1\n", "SPLITBRAIN 3 raft any n2 n1 open\n"] {
            assert_eq!(me.read(line.as_bytes()), Err(UPGRADE.into()));
        }
    }

    #[test]
    fn a_server_talks_only_with_its_own_cluster() {
        for (own, theirs, after) in [
            (Known(1), Known(1), Some(Known(1))),
            (Known(1), Known(2), None),
            (Known(1), Open, Some(Known(1))),
            (Known(1), Old, None),
            (Open, Known(2), Some(Known(2))),
            (Old, Known(2), None),
            (Old, Old, Some(Open)),
        ] {
            let mut me = Greeting::of_store(NodeId(0), own);
            let is_welcome = me.welcome(NodeId(1), theirs).is_ok();
            assert_eq!((is_welcome, me.cluster), (after.is_some(), after.unwrap_or(own)));
        }
    }
}

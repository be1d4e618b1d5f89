//! The names of the nodes: for their programs, for people, and for judges.
//!
//! RULES       Programs get the names that the user chose, whatever they are. Logs, pictures and
//!             error messages use the same names. A judge knows only numbers. If all names are an
//!             `n` with a number, as in Maelstrom, the judge gets this number. Otherwise it gets
//!             the position of the node.

use std::collections::BTreeMap;

use serde_json::Value;
use splitbrain_core::{Cut, Fault, NodeId, Target};

use super::{HostError, TestOptions};
use crate::protocol::renamed;
use crate::service::Service;

/// The names of a cluster's nodes. Inside the host, a node is its position: the first is
/// `NodeId(0)`.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    names: Vec<String>,
    places: BTreeMap<String, NodeId>,
    numbers: Vec<NodeId>,
}

impl Names {
    /// The names from the options.
    pub(crate) fn new(options: &TestOptions) -> Result<Self, HostError> {
        let nodes = NodeId::all(options.node_count);
        let names: Vec<String> = match &options.node_names[..] {
            [] => nodes.clone().map(|node| node.to_string()).collect(),
            names => names.to_vec(),
        };
        let refuse = |why: String| Err(HostError::Unsupported(why));
        if names.len() != usize::from(options.node_count) {
            return refuse(format!("{} names for {} nodes", names.len(), options.node_count));
        }
        for name in &names {
            let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
            if name.is_empty() || !name.chars().all(plain) || name.starts_with('.') {
                return refuse(format!("invalid node name {name:?}: use letters and digits"));
            }
            let digits = name.strip_prefix('c').unwrap_or("");
            let client = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
            if client || Service::named(name).is_some() {
                return refuse(format!(
                    "invalid node name {name}: it is reserved for a client or service"
                ));
            }
        }
        let places: BTreeMap<String, NodeId> = names.iter().cloned().zip(nodes.clone()).collect();
        if places.len() < names.len() {
            return refuse("two nodes have the same name".into());
        }
        let numbers = names.iter().map(|name| name.parse()).collect::<Result<_, _>>();
        Ok(Self { numbers: numbers.unwrap_or_else(|_| nodes.collect()), names, places })
    }

    /// All names, in the order of the nodes' positions.
    pub(crate) fn all(&self) -> &[String] {
        &self.names
    }

    /// The node's name.
    pub(crate) fn of(&self, node: NodeId) -> &str {
        self.names.get(node.index()).map_or("?", String::as_str)
    }

    /// The node with this name.
    pub(crate) fn find(&self, name: &str) -> Option<NodeId> {
        self.places.get(name).copied()
    }

    /// The number of a node for the judge, in place of its position.
    pub(crate) fn number(&self, node: NodeId) -> NodeId {
        self.numbers.get(node.index()).copied().unwrap_or(node)
    }

    /// If judges use other names than the user: a remark that translates them.
    pub(crate) fn remark(&self) -> Option<(String, String)> {
        let differ = self.names.iter().zip(&self.numbers).any(|(name, id)| *name != id.to_string());
        let numbers: Vec<String> = self.numbers.iter().map(NodeId::to_string).collect();
        differ.then(|| (format!("{} here are", numbers.join(" ")), self.names.join(" ")))
    }

    /// A message body of the host, with the nodes' real names in place of n1, n2, ...
    pub(crate) fn spelled(&self, body: String) -> String {
        let own = |name: String| {
            let node = name.parse::<NodeId>().ok();
            node.and_then(|node| self.names.get(node.index()).cloned()).unwrap_or(name)
        };
        let spelled = |value: Value| renamed(value, &own).to_string();
        serde_json::from_str(&body).map_or(body, spelled)
    }

    /// The fault with the judge's numbers of the nodes.
    pub(crate) fn told(&self, fault: &Fault) -> Fault {
        let target = |target: &Target| match target {
            Target::Node(node) => Target::Node(self.number(*node)),
            Target::Role(role) => Target::Role(role.clone()),
        };
        let all = |nodes: &Vec<NodeId>| nodes.iter().map(|node| self.number(*node)).collect();
        match fault {
            Fault::Partition { cut, mode } => {
                let cut = match cut {
                    Cut::Isolate(node) => Cut::Isolate(target(node)),
                    Cut::Groups(groups) => Cut::Groups(groups.iter().map(all).collect()),
                    Cut::MajoritiesRing { order } => Cut::MajoritiesRing { order: all(order) },
                    other => other.clone(),
                };
                Fault::Partition { cut, mode: *mode }
            }
            Fault::Crash { target: node, moment, disk } => {
                Fault::Crash { target: target(node), moment: *moment, disk: *disk }
            }
            Fault::Pause { target: node } => Fault::Pause { target: target(node) },
            other => other.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Result<Names, HostError> {
        let node_names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let node_count = u16::try_from(names.len()).unwrap();
        Names::new(&TestOptions { node_count, node_names, ..TestOptions::maelstrom("x") })
    }

    #[test]
    fn judges_get_the_numbers_in_names_or_else_positions() {
        let counted = names(&["n0", "n1", "n7"]).unwrap();
        assert_eq!((counted.number(NodeId(0)), counted.number(NodeId(2))), (NodeId::N0, NodeId(6)));
        assert_eq!((counted.find("n1"), counted.find("n2")), (Some(NodeId(1)), None));
        assert_eq!(counted.remark(), None);
        let own = names(&["alice", "bob"]).unwrap();
        assert_eq!((own.of(NodeId(1)), own.number(NodeId(1))), ("bob", NodeId(1)));
        assert_eq!(own.remark(), Some(("n1 n2 here are".into(), "alice bob".into())));
        let topology = r#"{"topology":{"n1":["n2"],"n2":["n1"]},"type":"topology"}"#;
        let spelled = r#"{"topology":{"alice":["bob"],"bob":["alice"]},"type":"topology"}"#;
        assert_eq!(own.spelled(topology.into()), spelled);
    }

    #[test]
    fn faults_are_told_with_the_numbers_of_the_nodes() {
        let names = names(&["n0", "n1"]).unwrap();
        let cut = Cut::Groups(vec![vec![NodeId(0)], vec![NodeId(1)]]);
        let fault = Fault::Partition { cut, mode: splitbrain_core::CutMode::Drop };
        assert!(names.told(&fault).to_string().contains("n0"), "{}", names.told(&fault));
    }

    #[test]
    fn names_that_would_be_mistaken_are_refused() {
        for bad in [&["n1", "n1"][..], &["c3"], &["seq-kv"], &["a b"], &[""], &["../n1"]] {
            assert!(names(bad).is_err(), "{bad:?}");
        }
        assert!(names(&["cat", "db-1.example"]).is_ok());
    }
}

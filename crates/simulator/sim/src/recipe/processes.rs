//! What a recipe says about nodes that are programs of their own.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use splitbrain_core::NodeId;

/// How the programs of a cluster are named and run.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Processes {
    /// Whether each node is a simulated machine. Otherwise the program supports lockstep.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub simulated: bool,
    /// Whether threads sometimes stand still for a while.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stalls: bool,
    /// Which splitbrain simulated the machines. `None` means one that did not record this.
    #[serde(alias = "revision", deserialize_with = "migrate_saved_by")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub saved_by: Option<String>,
    /// Whether the programs count the nodes from n0. The last node has this name, so that all
    /// others have the same name for the programs as in the verdict.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub from_zero: bool,
    /// The names that the programs use for the nodes, if they are not numbered.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// What runs on each node, if the nodes differ. Their links are then TCP.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<Installed>,
}

/// Earlier recipes have the number of their machines' revision instead, which names no program.
fn migrate_saved_by<'de, D: Deserializer<'de>>(input: D) -> Result<Option<String>, D::Error> {
    Ok(Value::deserialize(input)?.as_str().map(String::from))
}

/// What is installed on one machine.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Installed {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// A folder whose copy is on the disk from the start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// Whether the program gets the workload's requests, in Maelstrom's protocol.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub takes_requests: bool,
}

impl Processes {
    /// The name of a node for the programs, in a cluster of `count` nodes.
    pub fn name(&self, node: NodeId, count: u16) -> String {
        match self.names.get(node.index()) {
            Some(name) => name.clone(),
            None if self.from_zero && node.0 + 1 == count => "n0".into(),
            None => node.to_string(),
        }
    }

    /// Says which names differ from those in the verdict, if any do.
    pub fn legend(&self, count: u16) -> Option<String> {
        let pairs = NodeId::all(count).map(|node| (node.to_string(), self.name(node, count)));
        let differing = pairs.filter(|(ours, theirs)| ours != theirs);
        let said: Vec<String> = differing.map(|(ours, it)| format!("{ours} is {it}")).collect();
        (!said.is_empty()).then(|| format!("for the programs, {}", said.join(", ")))
    }

    pub(crate) fn check(&self, nodes: u16) -> Result<(), String> {
        let is_plain = |name: &String| {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
            (1..64).contains(&name.len()) && name.chars().all(is_allowed)
        };
        for (count, what) in [(self.names.len(), "names"), (self.machines.len(), "machines")] {
            if count != 0 && count != usize::from(nodes) {
                return Err(format!("there are {count} {what} for {nodes} nodes"));
            }
        }
        for (at, name) in self.names.iter().enumerate() {
            if !is_plain(name) {
                return Err(format!("invalid node name {name:?}: use letters and digits"));
            }
            if self.names[..at].contains(name) {
                return Err("two nodes have the same name".into());
            }
        }
        match self.machines.iter().position(|it| it.command.is_empty()) {
            Some(at) => Err(format!("machine {} has no command", at + 1)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn from_zero_only_the_last_node_has_another_name() {
        let processes = Processes { from_zero: true, ..Processes::default() };
        let names: Vec<_> = NodeId::all(3).map(|node| processes.name(node, 3)).collect();
        assert_eq!(names, ["n1", "n2", "n0"]);
        assert_eq!(processes.legend(3).unwrap(), "for the programs, n3 is n0");
        assert_eq!(Processes::default().legend(3), None);
    }

    #[test]
    fn a_revision_is_read_as_an_unknown_program() {
        let saved_by = |json| serde_json::from_str::<Processes>(json).unwrap().saved_by;
        assert_eq!(saved_by(r#"{"simulated": true, "revision": 3}"#), None);
        assert_eq!(saved_by(r#"{"saved_by": "0.5.0+1f"}"#).unwrap(), "0.5.0+1f");
    }

    #[test]
    fn names_must_fit_the_cluster() {
        let check = |names: &[&str]| {
            let names = names.iter().map(ToString::to_string).collect();
            Processes { names, ..Processes::default() }.check(2)
        };
        assert_eq!(check(&["db", "web-1"]), Ok(()));
        for wrong in [&["db"][..], &["db", "db"], &["db", "a b"], &["db", ""]] {
            assert!(check(wrong).is_err(), "{wrong:?}");
        }
    }
}

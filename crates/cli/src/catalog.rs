//! The built-in nodes by name: `splitbrain list`, and the error for a name that is not there.

use anyhow::{Result, anyhow, bail};
use splitbrain_builder::{Kind, Node};
use splitbrain_runner::columns;
use splitbrain_term::{nearest, write_out};

/// The headings in the list of all built-in nodes.
const NODES: &str = "Nodes, with their workloads:\n\n";
const VARIANTS: &str = "\nVariants with one harmless change:\n\n";
const BUGS: &str = "\nSome variants with a planted bug (for more, try 'splitbrain list raft'):\n\n";

/// The node with this name.
pub(crate) fn find(name: &str) -> Result<Node> {
    if let Some(node) = splitbrain_builder::find(name)? {
        return Ok(node);
    }
    let all = splitbrain_builder::all()?;
    Err(match nearest(name, all.iter().map(|node| &*node.name)) {
        Some(near) => anyhow!("unknown node {name:?}; did you mean {near:?}?"),
        None => anyhow!("unknown node {name:?} (see 'splitbrain list')"),
    })
}

/// The node with this name, if it is meant for the simulator.
pub(crate) fn simulated(name: &str) -> Result<Node> {
    let node = find(name)?;
    match node.header("scenario") {
        _ if node.is_simulated() => Ok(node),
        // This bug shows only after many steps in one particular order.
        Some(demo) => {
            bail!("{name:?} is only available in a demo: splitbrain demo {demo} --node {name}")
        }
        None => bail!("{name:?} only works with the explorer: splitbrain explore {name}"),
    }
}

/// Lists the built-in nodes. Copies that the guide does not tell of are listed only if there is a
/// filter.
pub(crate) fn list(filter: &str) -> Result<u8> {
    let all = splitbrain_builder::all()?;
    let heading_of = |node: &Node| match (&node.patch, node.kind) {
        (None, _) => NODES,
        (Some(_), Kind::Bug) => BUGS,
        (Some(_), _) => VARIANTS,
    };
    let is_wanted = |node: &&Node| match filter {
        "" => node.patch.is_none() || node.header("guide").is_some(),
        _ => node.name.contains(filter),
    };
    let mut text = String::new();
    for heading in [NODES, VARIANTS, BUGS] {
        if filter.is_empty() {
            text += heading;
        }
        for node in all.iter().filter(is_wanted).filter(|node| node.is_simulated()) {
            if heading_of(node) == heading {
                text +=
                    &columns::entry(&node.name, &format!("{}: {}", node.workload, node.summary));
            }
        }
    }
    if text.is_empty() {
        return simulated(filter).map(|_| 0);
    }
    write_out(&text)?;
    Ok(0)
}

//! Exposes the built-in nodes for testing in the simulator, under their released names.
//!
//! This crate is for programs that link the nodes directly. splitbrain itself does not need it,
//! because `splitbrain-builder` compiles one node at a time. Its functions are `#[inline]`, so a
//! node's simulator is compiled only by programs that use it.

#[cfg(feature = "all")]
mod shared;

use splitbrain_checkers::Judge;
use splitbrain_core::Node;
use splitbrain_runner::Settings;
use splitbrain_sim::Subject;

#[cfg(feature = "all")]
pub use shared::{Shared, erased};

/// Returns the node type `N` under a name. It is tested against the guarantees of the node with
/// that name.
pub fn subject<N: Node<Api: Judge>>(name: &str) -> Box<dyn Subject> {
    Box::new(settings::<N::Api>(name).subject::<N>(name))
}

/// The settings of the built-in node `name`. Any other copy of a built-in node, such as
/// `raft/mine`, has those of that node, and all other names have the standard ones.
fn settings<W: Judge>(name: &str) -> Settings {
    let find = |name| {
        let name = splitbrain_builder::current_name(name, Some(W::NAME));
        splitbrain_builder::find(&name).expect("the tests read every description")
    };
    let node = find(name).or_else(|| find(name.split('/').next()?));
    let read = node.map(|node| Settings::from_json(&node.settings()));
    read.transpose().expect("the tests read every description").unwrap_or_default()
}

/// Returns one of the two nodes of `splitbrain demo`.
#[inline]
pub fn of_the_demo(name: &str) -> Option<Box<dyn Subject>> {
    match name {
        "abd" => Some(subject::<splitbrain_algorithms::abd::Abd>(name)),
        "primary-backup" => {
            Some(subject::<splitbrain_algorithms::primary_backup::PrimaryBackup>(name))
        }
        _ => None,
    }
}

/// Returns every node of the library, in the order of [`CATALOG`](splitbrain_algorithms::CATALOG).
#[cfg(feature = "all")]
#[inline]
pub fn references()
-> impl Iterator<Item = (&'static splitbrain_algorithms::Entry, Box<dyn Subject>)> {
    macro_rules! subjects {
        ($($name:literal => $node:ty;)*) => { [$(subject::<$node>($name)),*] };
    }
    splitbrain_algorithms::CATALOG.iter().zip(splitbrain_algorithms::for_each_node!(subjects))
}

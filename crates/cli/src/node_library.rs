//! The interface through which commands get the nodes that are linked into the program.

use std::path::Path;

use anyhow::Result;
use splitbrain_explore::Case;
use splitbrain_sim::Subject;

/// A node that can be explored, with a description of its planted bug, if it has one.
pub type Explorable = (Box<dyn Case>, Option<&'static str>);

/// The nodes that are linked into the program, such as [`FirstNodes`].
///
/// If a library lacks a node of `splitbrain list`, it returns the error [`Missing`]. Then the node
/// is compiled as a program of its own, which takes over.
///
/// [`FirstNodes`]: crate::first_nodes::FirstNodes
/// [`Missing`]: crate::Missing
pub trait NodeLibrary {
    /// The node with this name, for the simulator.
    ///
    /// # Errors
    /// When this library lacks the node.
    fn subject(&self, name: &str) -> Result<Box<dyn Subject>>;

    /// All nodes that can be explored: first the reference nodes, then the copies with a planted
    /// bug, each with a description of the bug.
    ///
    /// # Errors
    /// When this library lacks them.
    fn explored(&self) -> Result<Vec<Explorable>>;

    /// The simulated node with this name, for the explorer; `None` if there is no such node.
    ///
    /// # Errors
    /// When this library lacks the node.
    fn case(&self, name: &str) -> Result<Option<Box<dyn Case>>>;

    /// The node with this name, for playing scenarios.
    ///
    /// # Errors
    /// When this library lacks the node, or when the node cannot play scenarios.
    fn player(&self, name: &str) -> Result<Box<dyn Case>>;

    /// Runs a node as a program that speaks Maelstrom's protocol on stdin and stdout, with its disk
    /// in this folder.
    ///
    /// # Errors
    /// When this library lacks the node, or when its disk cannot be read or written.
    fn serve(&self, name: &str, disk: Option<&Path>) -> Result<()>;
}

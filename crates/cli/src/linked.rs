//! The nodes that are linked into the program: the two nodes of `splitbrain demo`.

use anyhow::Result;
use splitbrain_runner::Settings;
use splitbrain_sim::Subject;

use crate::catalog;

/// The built-in node with this name, for the simulator. Returns `None` if it is not linked, and so
/// must be compiled as a program of its own.
pub(crate) fn subject(name: &str) -> Result<Option<Box<dyn Subject>>> {
    let node = catalog::find(name)?;
    let Settings { tolerance, config, .. } = Settings::from_json(&node.settings())?;

    Ok(splitbrain_demo::node(name, tolerance, Some(config)))
}

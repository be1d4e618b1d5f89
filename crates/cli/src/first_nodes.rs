//! The nodes that the program `splitbrain` contains: the two nodes of `splitbrain demo`.

use std::path::Path;

use anyhow::Result;
use splitbrain_explore::Case;
use splitbrain_runner::Settings;
use splitbrain_sim::Subject;

use crate::catalog;
use crate::missing::{Missing, Part};
use crate::node_library::{Explorable, NodeLibrary};

/// The two nodes of `splitbrain demo`, for the simulator. Everything else is compiled when somebody
/// asks for it.
#[derive(Debug)]
pub struct FirstNodes;

impl NodeLibrary for FirstNodes {
    fn subject(&self, name: &str) -> Result<Box<dyn Subject>> {
        let Settings { tolerance, config, .. } =
            Settings::from_json(&catalog::find(name)?.settings())?;
        splitbrain_demo::node(name, tolerance, Some(config)).ok_or_else(|| Missing::node(name))
    }

    fn explored(&self) -> Result<Vec<Explorable>> {
        Err(Missing(Part::Node).into())
    }

    fn case(&self, name: &str) -> Result<Option<Box<dyn Case>>> {
        Err(Missing::node(name))
    }

    fn player(&self, name: &str) -> Result<Box<dyn Case>> {
        Err(Missing::node(name))
    }

    fn serve(&self, name: &str, _: Option<&Path>) -> Result<()> {
        Err(Missing::node(name))
    }
}

//! What the pages need to know about the exercises of a lab folder.

use anyhow::Result;

/// The lab folder around the current folder, if there is one.
#[derive(Clone, Copy, Debug)]
pub struct Lab {
    /// Its exercises, each with its workload.
    pub exercises: fn() -> Vec<(&'static str, &'static str)>,
    /// The type of the learner's node in an exercise; `None` if there is no such exercise.
    pub node_type: fn(&str) -> Result<Option<String>>,
}

impl Lab {
    /// No lab folder.
    pub(crate) const NONE: Self = Self { exercises: Vec::new, node_type: |_| Ok(None) };
}

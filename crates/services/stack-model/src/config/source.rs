//! The `source` key, which says what code reports may point at.

use super::fields::{Entry, Parsed};

#[derive(Default, Debug)]
pub struct Source {
    pub is_disabled: bool,
    /// The packages and directories that count as the user's code, in addition to the project.
    pub names: Vec<String>,
}

impl Source {
    pub(super) fn read(entry: Entry<'_>) -> Parsed<Self> {
        match (entry.boolean(), entry.texts()) {
            (Ok(is_enabled), _) => Ok(Self { is_disabled: !is_enabled, names: Vec::new() }),
            (_, Ok(names)) if !names.contains(&String::new()) => {
                Ok(Self { is_disabled: false, names })
            }
            _ => Err(entry.expected("a list of packages or directories, or false")),
        }
    }
}

//! One version of the shop's source files, along with any repair scripts that the learner wrote.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use crate::commands::grading::foreign;
use crate::commands::lab::paths;

const EXTENSIONS: [&str; 10] = ["rs", "js", "mjs", "cjs", "sql", "sh", "py", "lua", "csv", "txt"];
const FILES_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 255;
const BYTES_MAX: usize = 1 << 20;

/// The contents of each file, by name. There are no subdirectories.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Code(pub(super) BTreeMap<String, String>);

impl Code {
    pub(super) fn map(&self, change: impl Fn(&str) -> String) -> Self {
        Self(self.0.iter().map(|(name, text)| (name.clone(), change(text))).collect())
    }

    /// Normalizes line endings, which git may change.
    pub(super) fn read(directory: &Path) -> Result<Self> {
        let mut code = Self::default();
        for entry in fs::read_dir(directory)? {
            let name = entry?.file_name();
            if let Some(name) = name.to_str().filter(|it| is_source(it)) {
                let text = foreign::text(directory, name.as_ref())?;
                code.0.insert(name.into(), text.replace("\r\n", "\n"));
                code.validate()?;
            }
        }
        Ok(code)
    }

    pub(super) fn validate(&self) -> Result<()> {
        ensure!(self.0.keys().all(|it| is_source(it)), "invalid file name");
        let bytes: usize = self.0.values().map(String::len).sum();
        ensure!(
            self.0.len() <= FILES_MAX && bytes <= BYTES_MAX,
            "a shift is limited to {FILES_MAX} source files and {} MB",
            BYTES_MAX >> 20
        );
        Ok(())
    }

    pub(super) fn write(&self, directory: &Path) -> Result<()> {
        fs::create_dir_all(directory)?;
        self.0.iter().try_for_each(|(name, text)| paths::write(&directory.join(name), text))
    }

    /// The names of the files that are new or modified.
    pub(super) fn changed_since(&self, old: &Self) -> Vec<&str> {
        let changed = self.0.iter().filter(|(name, text)| old.0.get(*name) != Some(text));
        changed.map(|(name, _)| name.as_str()).collect()
    }
}

fn is_source(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && !name.starts_with(['.', '-'])
        && !name.contains(|it: char| it.is_control() || it == '/' || it == '\\')
        && name.rsplit_once('.').is_some_and(|(_, extension)| EXTENSIONS.contains(&extension))
}

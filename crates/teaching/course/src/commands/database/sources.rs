//! The learner's code at one moment.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use walkdir::{DirEntry, WalkDir};

use super::Database;
use crate::commands::lab::snapshot::included;
use crate::project::Files;

const ENTRIES_MAX: usize = 10_000;
const BYTES_MAX: u64 = 16_000_000;
const MANIFESTS: [&str; 2] = ["Cargo.toml", "Cargo.lock"];
const SETTINGS: [&str; 2] = [".cargo/config.toml", "rust-toolchain.toml"];

/// The Rust files, the files that they include and Cargo's files, by their paths in the repository.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Sources(pub(crate) Files);

impl Sources {
    pub(crate) fn read(database: &Database) -> Result<Self> {
        let root = &database.root;
        let walk = WalkDir::new(root).min_depth(1).into_iter().filter_entry(is_own);
        let mut unread = Vec::from(SETTINGS.map(PathBuf::from));

        // An editor may remove a file while we look at it.
        for (count, entry) in walk.flatten().enumerate() {
            ensure!(count < ENTRIES_MAX, "{} has more than {ENTRIES_MAX} files", root.display());
            if is_source(&entry) {
                unread.push(entry.path().strip_prefix(root)?.into());
            }
        }

        let (mut files, mut bytes) = (Files::new(), 0);
        while let Some(file) = unread.pop() {
            let (path, name) = (root.join(&file), file.to_string_lossy().into_owned());
            if !path.is_file() || files.contains_key(&name) {
                continue;
            }

            bytes += path.metadata().map_or(0, |metadata| metadata.len());
            ensure!(bytes <= BYTES_MAX, "{} has more than 16 MB of code", root.display());

            let Ok(contents) = fs::read(path) else { continue };
            let text = String::from_utf8_lossy(&contents).replace("\r\n", "\n");
            unread.extend(included(Path::new(""), &file, &text));
            files.insert(name, text);
        }

        Ok(Self(files))
    }

    /// Tells this code from any other.
    pub(crate) fn version(&self) -> String {
        format!("{:016x}", Fingerprint::of(&self.0).0)
    }

    /// Leaves out the lock file, which Cargo writes.
    pub(crate) fn handwritten(mut self) -> Files {
        self.0.retain(|name, _| !name.ends_with("Cargo.lock"));
        self.0
    }
}

/// Cargo marks its target directory as a cache, whatever its name.
fn is_own(entry: &DirEntry) -> bool {
    let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
    let is_output = entry.depth() == 1 && entry.file_name() == "target"
        || entry.file_type().is_dir() && entry.path().join("CACHEDIR.TAG").exists();

    !is_hidden && !is_output
}

fn is_source(entry: &DirEntry) -> bool {
    let is_rust = entry.path().extension().is_some_and(|extension| extension == "rs");
    is_rust || MANIFESTS.iter().any(|name| entry.file_name() == *name)
}

//! Reads the files that the appendices are generated from.

use std::path::{Path, PathBuf};
use std::{fs, io};

use walkdir::WalkDir;

const DIRECTORIES: [&str; 3] =
    ["crates/simulator/algorithms", "crates/checking/checkers/src/explain", "nodes"];

pub(crate) struct Project {
    root: PathBuf,
    /// Sorted paths, relative to the root.
    files: Vec<String>,
}

impl Project {
    pub(crate) fn open(root: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        for entry in DIRECTORIES.iter().flat_map(|directory| WalkDir::new(root.join(directory))) {
            let entry = entry?;
            if !entry.file_type().is_dir() {
                let path = entry.path().strip_prefix(root).map_err(io::Error::other)?;
                files.push(path.to_string_lossy().replace('\\', "/"));
            }
        }

        files.sort();
        Ok(Self { root: root.into(), files })
    }

    pub(crate) fn files(&self, prefix: &str, suffix: &str) -> impl Iterator<Item = &str> {
        let paths = self.files.iter().map(String::as_str);
        paths.filter(move |path| path.starts_with(prefix) && path.ends_with(suffix))
    }

    pub(crate) fn text(&self, file: &str) -> io::Result<String> {
        fs::read_to_string(self.root.join(file)).map_err(|error| invalid(file, &error.to_string()))
    }
}

pub(crate) fn invalid(file: &str, problem: &str) -> io::Error {
    io::Error::other(format!("{file}: {problem}"))
}

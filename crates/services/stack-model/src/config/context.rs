//! The keys that say where a program runs: `directory`, `path` and `env-file`.

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use splitbrain_text_file::decode;

use super::fields::{Entry, Fields, Parsed};
use crate::config::dotenv::{self, Variables};

const KEYS: [&str; 3] = ["directory", "path", "env-file"];

const BYTES_MAX: u64 = 1 << 20;

#[derive(Clone, Default, Debug)]
pub struct Context {
    pub directory: Option<PathBuf>,
    /// The directories to search before `PATH`.
    pub path: Vec<PathBuf>,
    pub(super) env_files: Vec<PathBuf>,
    /// The contents of the env files.
    pub variables: Variables,
}

impl Fields<'_> {
    /// Like [`Fields::only`], but also accepts the keys of a [`Context`].
    pub(super) fn only_with_context(self, owner: &str, known: &[&str]) -> Parsed<Self> {
        self.only(owner, &[known, &KEYS].concat())
    }
}

impl Context {
    pub(super) fn read(fields: &Fields<'_>) -> Parsed<Self> {
        let paths = |key| {
            Ok(fields.read(key, Entry::texts)?.into_iter().flatten().map(PathBuf::from).collect())
        };
        Ok(Self {
            directory: fields.read("directory", Entry::text)?.map(Into::into),
            path: paths("path")?,
            env_files: paths("env-file")?,
            variables: Variables::new(),
        })
    }

    /// Resolves the paths against `root`, reads the env files, and inherits from `shared`.
    pub(super) fn load(&mut self, root: &Path, shared: &Self) -> Result<()> {
        if let Some(directory) = &self.directory {
            let name = directory.display();
            ensure!(root.join(directory).is_dir(), "the directory {name} does not exist");
        }
        self.directory = self.directory.take().map(|it| root.join(it)).or(shared.directory.clone());
        self.path = self.path.iter().map(|it| root.join(it)).chain(shared.path.clone()).collect();
        self.variables = shared.variables.clone();
        for file in &self.env_files {
            let name = file.display();
            let text = read_limited(&root.join(file))
                .with_context(|| format!("failed to read the env-file {name}"))?;
            let own =
                dotenv::parse(&text, &self.variables).map_err(|why| anyhow!("{name}:{why}"))?;
            self.variables.extend(own);
        }
        Ok(())
    }
}

/// Reads a UTF-8 or UTF-16 file of up to 1 MiB.
pub fn read_limited(file: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    std::fs::File::open(file)?.take(BYTES_MAX + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() as u64 <= BYTES_MAX, "the file is larger than the limit of 1 MiB");
    decode(bytes).map_err(|why| anyhow!(why))
}

//! Keeps what a test has shown between commands, along with the inputs for which that holds.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_machine::inputs::{FileInput, FileState};
use splitbrain_machine::pyc;
use splitbrain_machine::wire;
use splitbrain_stack_model::config::{Installed, System};

use super::Runner;
use super::setup_cache::files;
use super::setup_cache::settings::Settings;
use crate::backend::{DiskCache, own_version};

const RESULTS: &str = "results";

/// The settings of a test, and the files that its programs have used.
#[derive(Serialize, Deserialize)]
pub struct Inputs {
    settings: Settings,
    files: BTreeSet<FileInput>,
}

/// The cache entry for one config file.
pub struct TestCache<'a> {
    runner: &'a Runner<'a>,
    storage: DiskCache,
    key: u64,
}

impl Inputs {
    pub(super) fn new(
        system: &System,
        installed: &Installed,
        mut files: BTreeSet<FileInput>,
    ) -> Self {
        files.extend(system.programs.iter().flat_map(files::copied_for));
        files.extend(files::copied_to_stores(system));
        Self { settings: Settings::of_test(system, installed), files }
    }

    /// The regular files among them.
    pub fn files(&self) -> BTreeSet<&Path> {
        let regular = self.files.iter().filter(|input| matches!(input.state, FileState::File(_)));
        regular.map(|input| Path::new(&input.path)).collect()
    }

    /// The files that have changed since. The error describes any other kind of change.
    pub fn edited_files(&self, runner: &Runner<'_>) -> Result<BTreeSet<PathBuf>, String> {
        let settings = Settings::of_test(runner.system, &runner.installed);
        if let Some(change) = settings.change_since(&self.settings) {
            return Err(change);
        }
        let mut edited = BTreeSet::new();
        for input in &self.files {
            let Some((path, verb)) = files::compare(runner.system, input) else { continue };
            if !matches!(input.state, FileState::File(_)) || !path.is_file() {
                return Err(format!("{} {verb}", files::name(runner.system, &path)));
            }
            edited.insert(path);
        }
        // An edit also outdates the installed bytecode, but Python then runs the source instead.
        let files = self.files();
        edited.retain(|path| {
            pyc::source_of_installed(path).is_none_or(|source| !files.contains(&*source))
        });
        Ok(edited)
    }

    /// Adds the files of an earlier test whose results still count, as they are now.
    pub fn inherit(&mut self, earlier: &Self) {
        let known =
            BTreeSet::from_iter(self.files.iter().map(|file| (file.path.clone(), file.access)));
        for input in &earlier.files {
            if !known.contains(&(input.path.clone(), input.access)) {
                self.files.insert(FileInput { state: input.current_state(), ..input.clone() });
            }
        }
    }
}

impl<'a> TestCache<'a> {
    /// Returns `None` if caching is turned off.
    pub fn open(runner: &'a Runner<'a>) -> Option<Self> {
        let system = runner.system;
        let key = Fingerprint::of(&(&system.directory, system.file.file_name(), own_version()?)).0;
        Some(Self { runner, storage: DiskCache::of_tests()?, key })
    }

    /// Returns `None` if the entry is missing or damaged.
    pub fn load<T: DeserializeOwned>(&self) -> Option<T> {
        let copy = self.runner.disks.snapshot();
        let file = self.storage.restore(self.key, &copy).then(|| File::open(copy.join(RESULTS)))?;
        wire::read(&mut file.ok()?).ok()
    }

    pub fn store(&self, results: &impl Serialize) -> io::Result<()> {
        let staging = self.runner.disks.snapshot();
        fs::create_dir(&staging)?;
        wire::write(&mut File::create(staging.join(RESULTS))?, results)?;
        self.storage.store(self.key, &staging)
    }
}

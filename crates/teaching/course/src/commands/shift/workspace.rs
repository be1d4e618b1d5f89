//! The hidden directory in which a shift runs.
//!
//! Its test files are written from the executable before every run and compared with it afterwards,
//! so editing them cannot earn a medal.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail, ensure};

use super::cause::embedded_files;
use super::code::Code;
use super::compiler::{self, Rejection};
use super::progress_line::Progress;
use super::scenario::Scenario;
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::Outcome;
use crate::commands::lab::paths;
use crate::commands::lab::shop_files::SYSTEM;
use crate::commands::shop::{install_packages, missing_shift_tool};
use crate::commands::text_and_status;
use crate::shop::Language;

const DIRECTORY: &str = ".splitbrain/shifts";
const PACKAGE_FILES: [&str; 3] = [".npmrc", "package.json", "package-lock.json"];

pub(super) struct Workspace<'a> {
    pub(super) root: &'a Path,
    pub(super) directory: PathBuf,
    pub(super) scenario: Scenario,
    pub(super) stop: &'a AtomicBool,
    _lock: File,
}

/// What a run of the shop is for.
#[derive(Clone, Copy)]
pub(super) enum Trial {
    Shift,
    /// A cause's number, and the number of one of its drills.
    Drill {
        cause: u64,
        number: usize,
    },
    Search,
}

impl<'a> Workspace<'a> {
    /// Locks the shift, and installs what the shop needs.
    pub(super) fn open(root: &'a Path, scenario: Scenario, stop: &'a AtomicBool) -> Result<Self> {
        let own_lock = lock(root, scenario.seed)?;
        let shared = root.join(DIRECTORY);
        let mut failure = missing_shift_tool(scenario.language);
        if failure.is_none() && scenario.language == Language::JavaScript {
            failure = install_npm_packages(&shared, stop)?;
        }
        if let Some(failure) = failure {
            bail!("{}", text_and_status(&failure).0.trim_start_matches("error: ").trim_end());
        }
        let directory = shared.join(scenario.seed.to_string());
        Ok(Self { root, directory, scenario, stop, _lock: own_lock })
    }

    /// Replaces whatever the last run left behind, and returns the path of its `system.toml`.
    pub(super) fn prepare(&self, system: &str, trial: Trial, code: &Code) -> Result<PathBuf> {
        if self.directory.exists() {
            fs::remove_dir_all(&self.directory)
                .with_context(|| format!("failed to clear {}", self.directory.display()))?;
        }
        for (name, text) in self.test_files() {
            paths::write(&self.directory.join("test").join(name), text)?;
        }
        if let Some(Rejection(errors)) = self.release(code, &self.directory.join("service"))? {
            bail!("the shop doesn't compile:\n{errors}");
        }
        let file = self.directory.join(SYSTEM);
        paths::write(&file, self.fill_in(system, trial)).map(|()| file)
    }

    fn fill_in(&self, system: &str, trial: Trial) -> String {
        let Scenario { seed, language, causes, .. } = &self.scenario;
        let (triggers, drill) = match trial {
            Trial::Drill { cause, number } => (vec![cause.to_string()], number),
            Trial::Shift | Trial::Search => {
                (causes.iter().map(|cause| cause.number.to_string()).collect(), 0)
            }
        };
        let (server, worker) = match language {
            Language::Rust => ("./shop", "./shop worker"),
            Language::JavaScript => ("node server.js", "node worker.js"),
        };
        system
            .replace("@SERVER@", server)
            .replace("@WORKER@", worker)
            .replace("@TRIGGERS@", &triggers.join(" "))
            .replace("@SEED@", &seed.to_string())
            .replace("@DRILL@", &drill.to_string())
            .replace("@VARIED@", &self.scenario.is_varied().to_string())
            .replace("@LANGUAGE@", language.name())
    }

    /// Writes a version of the shop to a directory, ready to run.
    pub(super) fn release(&self, code: &Code, directory: &Path) -> Result<Option<Rejection>> {
        code.write(directory)?;
        match self.scenario.language {
            Language::Rust => compiler::install(code, directory, self.stop),
            Language::JavaScript => Ok(None),
        }
    }

    /// Says which test file has changed since [`Self::prepare`], if any has.
    pub(super) fn tampering(&self) -> Option<String> {
        let read = |name| fs::read_to_string(self.directory.join("test").join(name));
        let mut files = self.test_files();
        let (name, _) = files.find(|(name, text)| !read(*name).is_ok_and(|it| it == *text))?;
        Some(format!("the test file {name} was changed during the run"))
    }

    /// The compiler's errors, or Node's report on the first edited file that it cannot parse.
    pub(super) fn build_error(&self, code: &Code) -> Result<Option<String>> {
        let directory = self.directory.with_extension("syntax");
        let rejection = self.release(code, &directory)?;
        if self.scenario.language == Language::Rust {
            fs::remove_dir_all(directory)?;
            return Ok(rejection.map(|Rejection(errors)| errors));
        }
        let prefix = format!("{}/", directory.canonicalize()?.display());
        let changed = code.changed_since(&self.scenario.starter()?);
        for name in changed.iter().filter(|it| it.ends_with("js")) {
            let node = Command::new("node").arg("--check").arg(directory.join(name)).output()?;
            if !node.status.success() {
                let errors = String::from_utf8_lossy(&node.stderr).replace(&prefix, "");
                return Ok(Some(printable(errors.split("\n    at ").next().unwrap_or_default())));
            }
        }
        Ok(None)
    }

    fn test_files(&self) -> impl Iterator<Item = (&'static str, String)> {
        let shared = splitbrain_sources::text("course/shop/given/oncall.py").unwrap_or_default();
        let files = embedded_files("test/").chain([("oncall.py", shared)]);
        files.map(|(name, text)| (name, self.scenario.vary(text)))
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    pub(super) fn check_interrupt(&self) -> Result<()> {
        ensure!(!self.is_interrupted(), "interrupted; run the same command again to continue");
        Ok(())
    }
}

fn install_npm_packages(directory: &Path, stop: &AtomicBool) -> Result<Option<Outcome>> {
    let _progress = Progress::new("Installing the shop's npm packages");
    let lock = File::open(directory)?;
    lock.lock()?;
    for name in PACKAGE_FILES {
        let text = splitbrain_sources::text(&format!("demos/shop/express/{name}"));
        if fs::read_to_string(directory.join(name)).ok().as_deref() != text {
            paths::write(&directory.join(name), text.unwrap_or_default())?;
        }
    }
    install_packages(directory, stop)
}

/// Keeps other processes away from a shift until the file is dropped.
pub(super) fn lock(root: &Path, seed: u64) -> Result<File> {
    let path = root.join(DIRECTORY).join(format!("{seed}.lock"));
    let file = fs::create_dir_all(root.join(DIRECTORY))
        .and_then(|()| File::options().create(true).append(true).open(&path))
        .with_context(|| format!("failed to create {}", path.display()))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            bail!("shift {seed} is open in another terminal; type 'quit' there first")
        }
        Err(TryLockError::Error(why)) => Err(why.into()),
    }
}

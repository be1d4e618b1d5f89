//! Moves a store that began with the first edition of the interface to today's names.
//!
//! The new files are compiled in a copy first. The learner's files only change if that works, and
//! after they have been backed up. Renaming doesn't change what a store does, so it keeps its
//! medals.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_report::Colour;
use splitbrain_search::Session;
use splitbrain_term::write_err;

use crate::commands::grading::build::{Build, Built};
use crate::commands::grading::outcome::{Diagnostic, Outcome, Refused};
use crate::commands::lab::snapshot::Snapshot;
use crate::commands::lab::trust::Code;
use crate::commands::lab::{Lab, backups, paths, repairs};
use crate::commands::{Meter, text_and_status};
use crate::folder::Folder;
use crate::migration::first_edition::{FirstEdition, Usage};
use crate::project::{Files, STORE, project};

/// Like [`run`], for a command that doesn't usually compile anything. Compiling can run code, and
/// the lab may be someone else's.
pub(crate) fn run_if_trusted(lab: &mut Lab) -> Result<()> {
    if Code::lab(&lab.root).is_known() {
        return run(lab);
    }

    if FirstEdition::detect(&lab.snapshot(first_step()?).store_sources()).is_some() {
        write_err("Your store has an earlier interface. To update it, run: splitbrain check\n")?;
    }
    Ok(())
}

/// Migrates the lab's store if necessary. A store that cannot be migrated still works, so that is
/// only a warning, and the next command tries again.
pub(crate) fn run(lab: &mut Lab) -> Result<()> {
    let step = first_step()?;
    let store = lab.snapshot(step);
    let files = store.store_sources();
    let Some(edition) = FirstEdition::detect(&files) else { return Ok(()) };

    write_err("Updating your store to the current interface, which has clearer names.\n")?;
    let upgrade = Upgrade { root: lab.root.clone(), step, store };
    let result = upgrade.migrated(&edition).and_then(|new| upgrade.install(lab, &new));

    Ok(write_err(&match result {
        Ok(backup) => format!(
            "Updated your store. It compiles, and it keeps its medals.\n\
             Your previous files are in {}.\n",
            backup.display()
        ),
        Err(why) => format!("warning: failed to update your store: {why:#}\n"),
    })?)
}

/// All steps have the same program, so any of them will do.
fn first_step() -> Result<&'static Folder> {
    project().steps().next().context("the project has no steps")
}

struct Upgrade {
    root: PathBuf,
    step: &'static Folder,
    store: Snapshot,
}

impl Upgrade {
    /// The store with today's names, once it is known to compile.
    fn migrated(&self, edition: &FirstEdition<'_>) -> Result<Snapshot> {
        let diagnostics = self.deprecations(edition)?;
        let usages = Vec::from_iter(diagnostics.iter().map(usage));
        let files = edition.migrated(&usages);

        match self.compile(&files)? {
            Ok(_) => Ok(self.store.with_store_sources(&files)),
            Err(Outcome::Refused(Refused { errors, .. })) => bail!(
                "a new name causes this error\n{}\n\
                 Your files are unchanged. If your own code already uses that name, rename it.",
                errors.first().map_or("", |error| error.trim_end())
            ),
            Err(outcome) => bail!("{}", text_and_status(&outcome).0.trim_end()),
        }
    }

    /// Asks the compiler where the old names are used.
    fn deprecations(&self, edition: &FirstEdition<'_>) -> Result<Vec<Diagnostic>> {
        // Unit tests may not compile as ordinary code, for example if they have dev-dependencies.
        for has_tests in [true, false] {
            let diagnostics = match self.compile(&edition.marked(has_tests))? {
                Ok(_) => Vec::new(),
                Err(Outcome::Refused(refused)) => refused.diagnostics,
                Err(outcome) => bail!("{}", text_and_status(&outcome).0.trim_end()),
            };

            if diagnostics.iter().all(|diagnostic| diagnostic.code == "deprecated") {
                return Ok(diagnostics);
            }
        }

        bail!(
            "it doesn't compile\n  \
             Your files are unchanged. Fix the errors that 'splitbrain check {STORE}' shows."
        )
    }

    fn compile(&self, files: &Files) -> Result<Built> {
        // The compiler reports offsets, so it must see `\n` line endings, as the migration does.
        let mut copy = self.store.clone();
        for (file, text) in files {
            copy.files.insert(Path::new(STORE).join(file), text.clone().into());
        }

        let meter = Meter { on: Session::here(false).progress };
        let build = Build {
            root: &self.root,
            folder: self.step,
            snapshot: &copy,
            colour: Colour::Never,
            foreign: None,
            stop: &AtomicBool::new(false),
            tell: &|step| meter.show(STORE, step),
        };

        let built = build.copy("store-upgrade");
        meter.clear();
        built
    }

    /// Replaces the learner's files, and returns the directory that has the previous ones.
    fn install(&self, lab: &mut Lab, new: &Snapshot) -> Result<PathBuf> {
        ensure!(self.store.is_current(), "its files changed in the meantime");

        // Another command may have recorded progress while the store was compiling.
        *lab = Lab::open(&self.root)?;
        // If the medals cannot be recorded, no file is replaced.
        lab.save()?;

        let backup = backups::unused_directory(&self.root, "upgrade")?;
        for (file, bytes) in &self.store.files {
            if let Ok(file) = file.strip_prefix(STORE) {
                paths::write(&self.root.join(&backup).join(file), bytes)?;
            }
        }

        let is_changed = |(file, bytes): &(&PathBuf, &Vec<u8>)| self.store.files[*file] != **bytes;
        for (file, bytes) in new.files.iter().filter(is_changed) {
            paths::write(&self.root.join(file), bytes)
                .with_context(|| format!("restore your files from {}", backup.display()))?;
        }

        // Otherwise, the renames would appear as part of the learner's next bug fix.
        project().steps().for_each(|step| repairs::forget(&self.root, step));

        lab.carry_medals(&self.store.version(), &new.version());
        lab.save()?;
        Ok(backup)
    }
}

fn usage(diagnostic: &Diagnostic) -> Usage<'_> {
    let Diagnostic { message, file, bytes, .. } = diagnostic;
    let in_package = Path::new(file).strip_prefix(STORE).ok().and_then(Path::to_str);

    Usage { message, file: in_package.unwrap_or(file), bytes: bytes.clone() }
}

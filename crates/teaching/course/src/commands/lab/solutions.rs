//! The reference solutions in a lab's `solutions/` directory.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::paths;
use crate::folder::{Files, Folder};
use crate::kind::Package;
use crate::layout::file_name;
use crate::project::Stage;
use crate::shop::Language;

pub(crate) fn write(root: &Path, folder: &Folder) -> Result<()> {
    files(root, folder).iter().try_for_each(|(file, text)| paths::write(file, text))
}

/// Replaces the solution if the lab has a different version, and returns whether it did. That
/// version may contain the learner's edits, so it moves into `backup`.
pub(crate) fn refresh(root: &Path, folder: &Folder, backup: &Path) -> Result<bool> {
    let place = paths::solution(folder);
    let is_current =
        |(file, text): &(PathBuf, String)| fs::read(file).is_ok_and(|it| it == text.as_bytes());
    if !root.join(&place).exists() || files(root, folder).iter().all(is_current) {
        return Ok(false);
    }
    let moved = root.join(backup).join(&place);
    let created = moved.parent().map_or(Ok(()), fs::create_dir_all);
    created
        .and_then(|()| fs::rename(root.join(&place), &moved))
        .with_context(|| format!("failed to move {} to {}", place.display(), backup.display()))?;
    write(root, folder).map(|()| true)
}

/// Our solution, with paths relative to the directory that the learner works in.
pub(crate) fn reference(folder: &Folder, language: Language) -> Files {
    match folder.kind.package {
        Package::Exercises => [(file_name(folder.name), folder.solution.into())].into(),
        Package::Shop => folder.shop_solution(language),
        Package::Store => folder.stage().map(Stage::ours).unwrap_or_default(),
    }
}

fn files(root: &Path, folder: &Folder) -> Vec<(PathBuf, String)> {
    let home = root.join(&folder.layout.solution_home);
    let languages = folder.kind.languages.iter();
    let files = languages.flat_map(|language| reference(folder, *language));
    files.map(|(file, text)| (home.join(file), text)).collect()
}

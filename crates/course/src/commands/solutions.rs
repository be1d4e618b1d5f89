//! The reference solutions in a lab's `solutions/` directory.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::edition::Edition;
use super::places;
use crate::folder::Folder;
use crate::shop::Language;

pub(super) fn write(root: &Path, folder: &Folder) -> Result<()> {
    files(root, folder).iter().try_for_each(|(file, text)| places::write(file, text))
}

/// Replaces the solution if the lab has a different version, and returns whether it did. That
/// version may contain the learner's edits, so it moves into `backup`.
pub(super) fn refresh(root: &Path, folder: &Folder, backup: &Path) -> Result<bool> {
    let place = places::solution(folder);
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

fn files(root: &Path, folder: &Folder) -> Vec<(PathBuf, String)> {
    let place = root.join(places::solution(folder));
    if folder.is_shop() {
        let files = Language::ALL.into_iter().flat_map(|it| folder.shop_solution(it));
        return files.map(|(file, text)| (place.join(file), text)).collect();
    }
    let Some(stage) = folder.stage() else { return vec![(place, folder.solution.into())] };
    let files = Edition::in_lab(root, folder).solution(stage).into_iter();
    files.map(|(file, text)| (place.join(file), text)).collect()
}

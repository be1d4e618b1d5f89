//! Where things are in a lab folder. All paths are relative to it.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::folder::Folder;
use crate::project::{STORE, Stage};
use crate::shop::{Language, SHOP};

/// The folder of splitbrain's library. With it, cargo and editors can build the lab.
pub(super) const LIBRARY: &str = ".splitbrain/library";

/// The last line of the README in the learner's package.
pub(super) const OUR_TEXT: &str =
    "<!-- An update of splitbrain replaces this file, unless you delete this line. -->";

/// The folder with the learner's files for an exercise or a step.
pub(super) fn home(folder: &Folder) -> PathBuf {
    if folder.is_shop() {
        return Path::new(SHOP).join(folder.short_name());
    }
    if folder.is_step() { STORE.into() } else { Path::new("exercises").join(folder.name) }
}

/// The language of an exercise in the lab folder `root`. Only the shop has a choice.
pub(super) fn language(root: &Path, folder: &Folder) -> Language {
    let script = root.join(home(folder)).join(Language::JavaScript.main());
    if folder.is_shop() && script.exists() { Language::JavaScript } else { Language::Rust }
}

/// The main file of any program in the lab folder `root`.
pub(super) fn main(root: &Path, folder: &Folder) -> PathBuf {
    if folder.is_shop() { home(folder).join(language(root, folder).main()) } else { source(folder) }
}

/// The file with the main function of a node, a function or the store.
pub(super) fn source(folder: &Folder) -> PathBuf {
    home(folder).join(if folder.is_step() { "src/main.rs".into() } else { file_name(folder) })
}

/// The folder of the cargo package that has the program.
pub(super) fn package(folder: &Folder) -> &'static Path {
    Path::new(if folder.is_step() { STORE } else { "" })
}

/// The name of the program.
pub(super) fn program(folder: &Folder) -> &'static str {
    if folder.is_step() { STORE } else { folder.name }
}

/// The text of a stage.
pub(super) fn text(stage: &Stage) -> PathBuf {
    Path::new(STORE).join("stages").join(format!("{}.md", stage.name))
}

/// The list of the bugs that are planted in our solution of an exercise.
pub(super) fn list_of_bugs(folder: &Folder) -> PathBuf {
    home(folder).join("WRONG-WAYS.md")
}

/// Our solution: a file for an exercise, and a folder for the shop and for the stage of a step.
pub(super) fn solution(folder: &Folder) -> PathBuf {
    let all = Path::new("solutions");
    if folder.is_shop() {
        return all.join(home(folder));
    }
    folder.stage().map_or_else(|| all.join(file_name(folder)), |it| all.join(STORE).join(&it.name))
}

/// A copy of an exercise's current starter code. Next to the learner's file, it would count as part
/// of their program, and so invalidate its medals.
pub(super) fn starter(folder: &Folder) -> PathBuf {
    Path::new(".splitbrain/starters").join(file_name(folder))
}

/// Writes a file, and makes the folders above it.
pub(super) fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    if let Some(parent) = file.parent() {
        fs::create_dir_all(parent)
            .with_context(|| format!("failed to create {}", parent.display()))?;
    }
    fs::write(file, content).with_context(|| format!("failed to write {}", file.display()))
}

fn file_name(folder: &Folder) -> String {
    format!("{}.rs", folder.name.replace('-', "_"))
}

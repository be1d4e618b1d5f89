//! Where things are in a lab folder. All paths are relative to it.

use std::fs::{self, File, Permissions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::folder::Folder;
use crate::layout::file_name;
use crate::project::{Stage, stage_instructions};
use crate::shop::Language;

/// The folder of splitbrain's library. With it, cargo and editors can build the lab.
pub(crate) const LIBRARY: &str = ".splitbrain/library";

/// The last line of a file that we keep up to date, such as the README in the learner's package.
pub(crate) const OUR_TEXT: &str =
    "<!-- An update of splitbrain replaces this file, unless you delete this line. -->";

/// The folder with the learner's files for an exercise or a step.
pub(crate) fn home(folder: &Folder) -> PathBuf {
    folder.layout.home.clone()
}

/// The language of an exercise in the lab folder `root`. A main file in another language than the
/// default means that the learner has chosen that language.
pub(crate) fn language(root: &Path, folder: &Folder) -> Language {
    let home = root.join(home(folder));
    let mut others = folder.kind.languages.iter().skip(1);
    others.find(|other| home.join(other.main()).exists()).copied().unwrap_or(Language::Rust)
}

/// The main file of any program in the lab folder `root`.
pub(crate) fn main(root: &Path, folder: &Folder) -> PathBuf {
    match language(root, folder) {
        Language::Rust => source(folder),
        other @ Language::JavaScript => home(folder).join(other.main()),
    }
}

/// The Rust file with the main function.
pub(crate) fn source(folder: &Folder) -> PathBuf {
    folder.layout.source.clone()
}

/// The folder of the cargo package that has the program.
pub(crate) fn package(folder: &Folder) -> &'static Path {
    Path::new(folder.layout.package)
}

/// The name of the program.
pub(crate) const fn program(folder: &Folder) -> &'static str {
    folder.layout.program
}

/// The text of a stage.
pub(crate) fn text(stage: &Stage) -> PathBuf {
    stage_instructions(&stage.name)
}

/// Our solution: a file for an exercise, and a folder for the shop and for the stage of a step.
pub(crate) fn solution(folder: &Folder) -> PathBuf {
    folder.layout.solution.clone()
}

/// A copy of an exercise's current starter code. Next to the learner's file, it would count as part
/// of their program, and so invalidate its medals.
pub(crate) fn starter(folder: &Folder) -> PathBuf {
    Path::new(".splitbrain/starters").join(file_name(folder.name))
}

/// A path as the user would type it in a shell.
pub(crate) fn shell_word(path: &Path) -> String {
    let text = path.to_string_lossy();
    shlex::try_quote(&text).map_or_else(|_| text.to_string(), String::from)
}

/// Writes a file, and makes the folders above it.
pub(crate) fn write(file: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    if let Some(parent) = file.parent() {
        fs::create_dir_all(parent)
            .with_context(|| format!("failed to create {}", parent.display()))?;
    }
    fs::write(file, content).with_context(|| format!("failed to write {}", file.display()))
}

/// Like [`write`], but atomic: a full disk or a crash leaves the old contents, and a link is
/// replaced instead of followed. Returns the file, open for appending.
pub(crate) fn replace(file: &Path, text: &str) -> Result<File> {
    let write = || -> Result<File> {
        let directory = file.parent().context("it has no directory")?;
        fs::create_dir_all(directory)?;

        // The umask applies, as it does to any other new file.
        let permissions = Permissions::from_mode(0o666);
        let mut draft = tempfile::Builder::new().permissions(permissions).tempfile_in(directory)?;
        draft.write_all(text.as_bytes())?;
        draft.as_file().sync_data()?;

        Ok(draft.persist(file)?)
    };

    write().with_context(|| format!("failed to write {}", file.display()))
}

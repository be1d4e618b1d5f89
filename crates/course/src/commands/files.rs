//! The files of a lab folder that splitbrain writes: the library, the manifest, the texts.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use splitbrain_lab::write_err;

use super::texts::{readme, wrong_ways};
use crate::{Folder, exercises};

/// The folder of splitbrain's library in the lab. With it, a clone of the lab can be built with
/// cargo alone.
pub(super) const LIBRARY: &str = ".splitbrain/library";

/// The file that a learner edits, relative to the lab folder.
pub(super) fn source(folder: &Folder) -> PathBuf {
    let file = format!("{}.rs", folder.name.replace('-', "_"));
    Path::new("exercises").join(folder.name).join(file)
}

/// The list of the bugs that are planted in our solution, relative to the lab folder.
pub(super) fn list_of_bugs(folder: &Folder) -> PathBuf {
    source(folder).with_file_name("WRONG-WAYS.md")
}

/// Updates a lab folder that another version of splitbrain has created.
pub(super) fn refresh(root: &Path) -> Result<()> {
    let library = root.join(LIBRARY).join("fingerprint");
    if fs::read_to_string(library).is_ok_and(|of| of == splitbrain_sources::fingerprint()) {
        return Ok(());
    }
    write_files(root)?;
    write_err(&format!(
        "This lab folder now has the library and the texts of splitbrain {}.\n",
        env!("CARGO_PKG_VERSION")
    ))?;
    Ok(())
}

/// Writes all files, except those of the learner.
pub(super) fn write_files(root: &Path) -> Result<()> {
    let write = |file: &Path, text: &str| -> Result<()> {
        let path = root.join(file);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent)
                .with_context(|| format!("{} cannot be made", parent.display()))?;
        }
        fs::write(&path, text).with_context(|| format!("{} cannot be written", path.display()))
    };
    let library = root.join(LIBRARY);
    if library.exists() {
        fs::remove_dir_all(&library)
            .with_context(|| format!("{} cannot be replaced", library.display()))?;
    }
    splitbrain_sources::write(splitbrain_sources::Part::Library, &library)
        .with_context(|| format!("{} cannot be written", library.display()))?;
    let known = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    write(Path::new("Cargo.toml"), &manifest_with(&known)?)?;
    // The lock file has the versions that this splitbrain was built with, so nothing must be
    // downloaded.
    if !root.join("Cargo.lock").exists() {
        write(Path::new("Cargo.lock"), splitbrain_sources::lock())?;
    }
    write(Path::new(".gitignore"), IGNORED)?;
    write(Path::new(".vscode/settings.json"), EDITOR)?;
    write(Path::new("AGENTS.md"), AGENTS)?;
    write(Path::new("NODE.md"), crate::NODE)?;
    for folder in exercises() {
        let source = source(folder);
        write(&source.with_file_name("README.md"), &readme(folder))?;
        write(&list_of_bugs(folder), &wrong_ways(folder))?;
        if !root.join(&source).exists() {
            write(&source, folder.skeleton)?;
        }
    }
    // This file comes last: if the update is interrupted, it starts again the next time.
    write(&Path::new(LIBRARY).join("fingerprint"), &splitbrain_sources::fingerprint())
}

/// The files that git ignores: everything that splitbrain can create again, except what is needed
/// to build the exercises.
const IGNORED: &str = "/target\n/.splitbrain/*\n!/.splitbrain/state.toml\n!/.splitbrain/library\n";

/// Whether the exercises need only splitbrain's library, because the learner has added no package.
pub(super) fn is_plain(root: &Path) -> Result<bool> {
    let file = root.join("Cargo.toml");
    let text =
        fs::read_to_string(&file).with_context(|| format!("{} cannot be read", file.display()))?;
    Ok(text == manifest()?)
}

/// Whether the exercises of a lab with this manifest need packages that the learner has added.
pub(super) fn adds_packages(known: &str) -> Result<bool> {
    Ok(manifest_with(known)? != manifest()?)
}

/// The manifest of a lab. It keeps the packages that the learner has added to the existing
/// manifest.
fn manifest_with(known: &str) -> Result<String> {
    let own: toml::Table = known.parse().unwrap_or_default();
    let mut text = manifest()?;
    let Some(dependencies) = own.get("dependencies").and_then(toml::Value::as_table) else {
        return Ok(text);
    };
    let added =
        dependencies.iter().filter(|(name, _)| !["serde", "splitbrain"].contains(&&***name));
    let added: String = added.map(|(name, value)| format!("{name} = {value}\n")).collect();
    text = text.replacen("[dependencies]\n", &format!("[dependencies]\n{added}"), 1);
    Ok(text)
}

/// The manifest of a new lab: one package, with one program for each exercise.
fn manifest() -> Result<String> {
    let mut text = String::from(
        "# Made by 'splitbrain init'. Each exercise is one program: edit its file, nothing else.\n",
    );
    text += &package("lab", &Path::new(LIBRARY).join("crates/splitbrain"))?;
    for folder in exercises() {
        let source = source(folder);
        let path = source.to_str().unwrap_or_default().replace('\\', "/");
        _ = write!(text, "\n[[bin]]\nname = {:?}\npath = {path:?}\n", folder.name);
    }
    Ok(text)
}

/// The beginning of a manifest for exercises. `library` is the folder of splitbrain's library.
pub(super) fn package(name: &str, library: &Path) -> Result<String> {
    let path = library.to_str().context("the path of the library is not text")?;
    let path = toml::Value::from(path.replace('\\', "/")).to_string();
    let text = include_str!("package.toml").replace("NAME", name);
    Ok(text.replace("VERSION", env!("CARGO_PKG_VERSION")).replace("\"SOURCES\"", &path))
}

/// Settings for an editor. With its own target folder, the editor and `watch` do not wait for each
/// other.
const EDITOR: &str = "{\n  \"rust-analyzer.cargo.targetDir\": true\n}\n";

const AGENTS: &str = "\
# For coding agents

Someone is learning here. The point is that they understand, not that the tests pass.

- Do not write an exercise's algorithm for them, and do not read `solutions/` or the sources of
  splitbrain for it. Explain what a verdict means, ask what they expect, propose an experiment.
- Before each change ask them to predict the verdict. A wrong prediction is the lesson.
- `splitbrain check NAME` gives the verdict; `splitbrain hint NAME` the next hint;
  `splitbrain explain ID` explains a finding. The same program always gets the same verdict.
- Files to edit: `exercises/*/*.rs`. Everything else is made by splitbrain.
- If they say that they do not want to learn this one, help as usual.
";

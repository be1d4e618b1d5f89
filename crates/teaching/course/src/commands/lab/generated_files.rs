//! The files of a lab folder that splitbrain writes: the library, the manifest, the texts.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use splitbrain_term::write_err;

use super::instructions::{readme, stage_text, write_bug_list};
use super::paths::{self, LIBRARY, OUR_TEXT, source};
use super::{manifest, starters};
use crate::folder::exercises;
use crate::project::{STORE, project};

/// Whether this version of splitbrain wrote the lab's files.
pub(crate) fn is_current(root: &Path) -> bool {
    let library = root.join(LIBRARY).join("fingerprint");
    fs::read_to_string(library).is_ok_and(|of| of == splitbrain_sources::fingerprint())
}

/// Updates a lab folder that another version of splitbrain has created.
pub(crate) fn refresh(root: &Path) -> Result<()> {
    write_files(root)?;
    write_err(&format!(
        "Updated this lab's library and instructions to splitbrain {}.\n",
        env!("CARGO_PKG_VERSION")
    ))?;
    Ok(())
}

/// Writes all files, except those of the learner.
pub(crate) fn write_files(root: &Path) -> Result<()> {
    let write = |file: &Path, text: &str| paths::write(&root.join(file), text);
    let library = root.join(LIBRARY);
    if library.exists() {
        fs::remove_dir_all(&library)
            .with_context(|| format!("failed to replace {}", library.display()))?;
    }
    splitbrain_sources::write(splitbrain_sources::Part::Library, &library)
        .with_context(|| format!("failed to write {}", library.display()))?;
    let known = fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    write(Path::new("Cargo.toml"), &manifest::of_lab(&known)?)?;
    // The lock file has the versions that this splitbrain was built with, so nothing must be
    // downloaded.
    if !root.join("Cargo.lock").exists() {
        write(Path::new("Cargo.lock"), splitbrain_sources::lock())?;
    }
    write(Path::new(".vscode/settings.json"), EDITOR)?;
    write(Path::new("AGENTS.md"), AGENTS)?;
    write(Path::new("NODE.md"), crate::NODE)?;
    for folder in exercises() {
        let source = source(folder);
        write(&paths::starter(folder), folder.skeleton)?;
        write_bug_list(root, folder)?;
        if !root.join(&source).exists() {
            write(&source, folder.skeleton)?;
        }
        let code = fs::read_to_string(root.join(&source)).unwrap_or_default();
        let below_title = format!("\n{}", starters::note(folder, &code, folder.readme));
        let text = readme(folder).replacen('\n', &below_title, 1);
        write(&source.with_file_name("README.md"), &text)?;
    }
    super::shop_files::write_all(root)?;
    write_project(root)?;
    // This file comes last: if the update is interrupted, it starts again the next time.
    write(&Path::new(LIBRARY).join("fingerprint"), &splitbrain_sources::fingerprint())
}

/// Writes the texts of the project, and its package if there is none.
fn write_project(root: &Path) -> Result<()> {
    let package = root.join(STORE);
    // A learner who has begun may have moved or deleted files of the skeleton.
    let is_new = !package.join(manifest::FILE).exists() || !package.join("src").exists();
    let skeleton = project().skeleton();
    let files = skeleton.iter().map(|(file, text)| (file.as_str(), text.as_str()));
    let of_cargo =
        [("Cargo.lock", splitbrain_sources::lock()), (manifest::FILE, manifest::OF_STORE)];
    for (file, text) in files.chain(of_cargo).filter(|_| is_new) {
        if !package.join(file).exists() {
            paths::write(&package.join(file), text)?;
        }
    }
    let readme = package.join("README.md");
    if !readme.exists() || fs::read_to_string(&readme).is_ok_and(|text| text.contains(OUR_TEXT)) {
        paths::write(&readme, format!("{}\n{OUR_TEXT}\n", project().readme))?;
    }
    let extensions = crate::project::text("stages/extensions.md").map_err(anyhow::Error::msg)?;
    paths::write(&package.join("stages/extensions.md"), extensions)?;
    write_stages(root)
}

/// Writes each stage's instructions.
fn write_stages(root: &Path) -> Result<()> {
    let mut stages = project().stages.iter().filter(|stage| !stage.text.is_empty());
    stages.try_for_each(|stage| {
        let file = root.join(paths::text(stage));
        paths::write(&file.with_extension("svg"), stage.figure())?;
        paths::write(&file, stage_text(stage))
    })
}

/// Settings for an editor. With its own target folder, the editor and `watch` do not wait for each
/// other.
const EDITOR: &str = r#"{
  "rust-analyzer.cargo.targetDir": true,
  "rust-analyzer.linkedProjects": ["Cargo.toml", "shop/Cargo.toml", "store/Cargo.toml"]
}
"#;

const AGENTS: &str = "\
# For coding agents

The user is taking a course. Their understanding matters more than passing tests.

- Do not write an exercise's algorithm for them, and do not read `solutions/` or the sources of
  splitbrain for it. Instead, explain failures, ask questions and suggest experiments.
- Before each change, ask them to predict the result. They learn most from a wrong prediction.
- `splitbrain check NAME` runs the tests, `splitbrain hint NAME` shows the next hint, and
  `splitbrain explain ID` explains a finding. The same program always gets the same verdict.
- Files to edit: the Rust files in `exercises/`, the package `store/`, the dependencies in
  `Cargo.toml`, and `main.rs`, `main.js` and the `.sql` files under `shop/`.
  The source files in `shifts/` are theirs too. Everything else is generated by splitbrain.
- During an on-call shift, do not read `.splitbrain/shifts/` or print the answer sheet.
- If they ask you to solve an exercise so that they can skip it, help as you normally would.
";

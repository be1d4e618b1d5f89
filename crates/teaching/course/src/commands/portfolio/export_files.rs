//! The files of an exported store, apart from its README and its page.
//!
//! RULES       The learner's files are at the top, and all that is ours is in `splitbrain/`. That
//!             is a package with two faces: the runtime for the server, and with the feature
//!             `simulator`, which only tests ask for, the whole library.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use splitbrain_sources::Part;

use super::PAGE;
use crate::commands::grading::foreign;
use crate::commands::lab::snapshot::{Links, Snapshot};
use crate::commands::lab::{backups, manifest, paths};
use crate::folder::Folder;
use crate::project::{STORE, project};

/// The folder with all that is ours, and in it the one with the page and the pictures.
pub(super) const OURS: &str = "splitbrain";
pub(super) const REPORT: &str = "splitbrain/report";
pub(super) const INDEX: &str = "splitbrain/report/index.html";
/// The folder for the code of earlier exports, which Git ignores.
const PREVIOUS: &str = ".splitbrain/previous";

/// The files that are the same in each export. Those outside of our folder are written only once.
const GIVEN: [(&str, &str); 8] = [
    ("splitbrain/README.md", include_str!("export_files/README.md")),
    ("splitbrain/Cargo.toml", include_str!("export_files/ours.toml")),
    ("splitbrain/lib.rs", include_str!("export_files/lib.rs.txt")),
    ("splitbrain/tests/grade.rs", include_str!("export_files/grade.rs.txt")),
    (".github/workflows/test.yml", include_str!("export_files/test.yml")),
    (".gitignore", "/target\n/data\n/.splitbrain\n"),
    (".gitattributes", "/splitbrain/** linguist-vendored\n/provided/** linguist-vendored\n"),
    (".nojekyll", ""),
];

/// Makes `cargo run` start one server instead of three.
const SINGLE_SERVER: &str = "
#[cfg(not(feature = \"simulator\"))]
pub mod store {
    pub use runtime::store::{single_server as main, *};
}
";

pub(super) fn is_one(folder: &Path) -> bool {
    folder.join(OURS).join("lib.rs").is_file() && folder.join("src").is_dir()
}

/// Moves the code of an earlier export aside, because the learner may have edited it there. Returns
/// its new place in the export.
pub(super) fn keep_previous(export: &Path) -> Result<Option<PathBuf>> {
    if !is_one(export) {
        return Ok(None);
    }

    let mut names = (1..).map(|number| Path::new(PREVIOUS).join(number.to_string()));
    let kept = names.find(|name| !export.join(name).exists()).context("too many exports")?;
    let code = ["src", "provided", manifest::FILE].map(String::from);
    backups::move_all(export, &export.join(&kept), &code)?;
    Ok(Some(kept))
}

/// Writes the package `name` from the store of a lab folder, with a test for each of these steps.
pub(super) fn write(
    to: &Path,
    name: &str,
    store: &Snapshot,
    steps: &[&Folder],
    servers: usize,
) -> Result<()> {
    // Rewriting an unchanged library would make Cargo compile it again.
    let library = to.join(OURS).join("library");
    let is_current = fs::read_to_string(library.join("fingerprint"))
        .is_ok_and(|it| it == splitbrain_sources::fingerprint());
    let ours: &[&str] = if is_current { &[REPORT, "splitbrain/tests"] } else { &[OURS] };
    for old in ours.iter().map(|folder| to.join(folder)).filter(|it| it.exists()) {
        fs::remove_dir_all(&old).with_context(|| format!("failed to replace {}", old.display()))?;
    }
    for (file, bytes) in &store.files {
        let inside = file.strip_prefix(STORE).ok();
        let inside =
            inside.with_context(|| format!("{} is outside of {STORE}/", file.display()))?;
        paths::write(&to.join(inside), bytes)?;
    }
    paths::write(&to.join(manifest::FILE), manifest::of_export(name, &store.manifest))?;
    if !to.join("Cargo.lock").exists() {
        paths::write(&to.join("Cargo.lock"), splitbrain_sources::lock())?;
    }
    if !library.exists() {
        splitbrain_sources::write(Part::Library, &library)?;
        paths::write(&library.join("fingerprint"), splitbrain_sources::fingerprint())?;
    }
    for (file, text) in
        GIVEN.iter().filter(|(file, _)| file.starts_with(OURS) || !to.join(file).exists())
    {
        paths::write(&to.join(file), text.replace("NAME", name))?;
    }
    if servers == 1 {
        let library = [include_str!("export_files/lib.rs.txt"), SINGLE_SERVER].concat();
        paths::write(&to.join(OURS).join("lib.rs"), library)?;
    }
    let mut tests = String::from(
        "//! Each test puts the store through the simulated runs for one course step.\n\nmod \
         grade;\n",
    );
    for step in steps.iter().filter(|step| step.kind.is_sandboxed) {
        let file = to.join(OURS).join(format!("tests/{}.json", step.name));
        paths::write(&file, step.exercise.to_json())?;
        let test = step.settings.test.as_deref().unwrap_or(step.name).to_lowercase();
        let words = test.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        let test = Vec::from_iter(words).join("_");
        _ = write!(tests, "\n#[test]\nfn {test}() {{\n    grade::passes({:?});\n}}\n", step.name);
    }
    paths::write(&to.join(OURS).join("tests/clusters.rs"), tests)
}

/// Copies the code and the page of an exported store into a new folder, as a lab folder has them.
/// It may be another person's, so no link is followed.
pub(super) fn as_lab(from: &Path, to: &Path) -> Result<PathBuf> {
    if to.exists() {
        fs::remove_dir_all(to)?;
    }
    let step = project().steps().next().context("the project has no steps")?;
    let code = Snapshot::of_package(from, step, &[OURS, "data"], Links::Skip);
    code.check_size()?;
    ensure!(code.files.contains_key(Path::new("src/main.rs")), "src/main.rs is missing");
    code.write_to(&to.join(STORE))?;
    paths::write(&to.join(STORE).join(manifest::FILE), manifest::of_import(&code.manifest))?;
    if from.join(INDEX).exists() {
        // The claims are at its end, and the scripts before them are large.
        let page = fs::read_to_string(foreign::file(from, INDEX.as_ref())?)?;
        paths::write(
            &to.join(PAGE),
            page.rfind("<pre id=\"claims\">").map_or("", |at| &page[at..]),
        )?;
    }
    Ok(to.into())
}

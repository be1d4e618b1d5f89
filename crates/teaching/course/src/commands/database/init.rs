//! `splitbrain init --database`: adds the briefs and a few files to a Cargo package.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use super::{Database, Progress, system_file};
use crate::commands::lab::paths::shell_word;
use crate::commands::lab::trust::Code;
use crate::commands::lab::{Lab, paths};
use crate::commands::say;

/// The directory with the briefs.
pub(super) const BRIEFS: &str = "milestones";

const SYSTEM: &str = "system.toml";
/// From this milestone on, the database has three servers.
pub(super) const CLUSTER: &str = "three-servers";

/// The files that become the learner's own, and where each comes from.
const STARTERS: [(&str, &str); 3] = [
    ("DESIGN.md", "design.md"),
    (".github/workflows/faults.yml", "workflow.yml"),
    ("milestones/.gitignore", "gitignore"),
];

/// Creates the package if it doesn't exist. In a lab, it also becomes part of the path.
pub fn init_database(directory: &Path) -> Result<u8> {
    let lab = Lab::find()?;
    let root = resolved(directory)?;
    ensure!(
        Lab::at_or_above(&root).is_none(),
        "your database gets a repository of its own, so choose a directory outside the lab, such \
         as ../mydb"
    );

    let is_new = !root.join("Cargo.toml").exists();
    if is_new {
        create_package(&root)?;
        Code::lab(&root).remember();
    }

    let database = Database { root };
    write_starters(&database)?;

    if let Some(mut lab) = lab {
        lab.state.database = Some(relative_to(&lab.root, &database.root));
        lab.save()?;
    }

    let (done, name) =
        (if is_new { "Created" } else { "Added the milestones to" }, shell_word(directory));
    let is_here = std::env::current_dir().is_ok_and(|here| here == database.root);
    let change_directory = if is_here { String::new() } else { format!("  cd {name}\n") };
    say(&format!(
        "{done} {name}. It doesn't depend on splitbrain, and the code is all yours.\n\n\
         Read {BRIEFS}/README.md there. To test your code whenever you save:\n\
         {change_directory}  splitbrain\n"
    ))?;
    Ok(0)
}

/// Git ignores the briefs, so a clone and a new version of splitbrain both get them here.
pub(super) fn write_briefs(database: &Database) -> Result<()> {
    for (name, text) in splitbrain_sources::files_in("course/database/briefs/") {
        let file = database.root.join(BRIEFS).join(name);
        let text = format!("{text}\n{}\n", paths::OUR_TEXT);

        let is_outdated = |old: String| old != text && old.trim_end().ends_with(paths::OUR_TEXT);
        if !file.exists() || fs::read_to_string(&file).is_ok_and(is_outdated) {
            paths::replace(&file, &text)?;
        }
    }

    Ok(())
}

/// Moves on to three servers, unless the learner has changed the file.
pub(super) fn update_system_file(database: &Database, progress: &Progress) -> Result<()> {
    let file = database.root.join(SYSTEM);
    let is_ours = fs::read_to_string(&file).is_ok_and(|text| text == system_file::own(1));

    if is_ours && progress.passed.contains_key(CLUSTER) {
        paths::write(&file, system_file::own(3))?;
    }
    Ok(())
}

fn create_package(root: &Path) -> Result<()> {
    let is_empty = fs::read_dir(root).map_or(true, |mut entries| {
        entries.all(|entry| entry.is_ok_and(|entry| entry.file_name() == ".git"))
    });
    ensure!(is_empty, "{} is neither empty nor a Cargo package", root.display());

    // Cargo would add the package to that workspace, and edit its manifest.
    if let Some(project) = root.ancestors().find(|it| it.join("Cargo.toml").exists()) {
        bail!("choose a directory outside the Cargo project in {}", project.display());
    }

    let mut cargo = Command::new("cargo");
    cargo.args([if root.exists() { "init" } else { "new" }, "--bin", "--quiet"]).arg(root);

    let name = root.file_name().unwrap_or_default().to_string_lossy();
    cargo.arg(format!(
        "--name={}",
        name.replace(|it: char| !it.is_alphanumeric() && it != '_', "-")
    ));

    let output = cargo.output().context("failed to start cargo; install Rust from rustup.rs")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{}", errors.trim().trim_start_matches("error: "));
    Ok(())
}

/// Writes the files that are missing.
fn write_starters(database: &Database) -> Result<()> {
    let starters = STARTERS.map(|(name, source)| {
        let text = splitbrain_sources::text(&format!("course/database/starters/{source}"));
        (name, text.unwrap_or_default().to_owned())
    });

    for (name, text) in starters.into_iter().chain([(SYSTEM, system_file::own(1))]) {
        let file = database.root.join(name);
        if file.symlink_metadata().is_err() {
            paths::write(&file, text)?;
        }
    }

    if Database::at(&database.root).is_none() {
        let mut options = fs::File::options();
        let mut gitignore =
            options.create(true).append(true).open(database.root.join(".gitignore"))?;
        writeln!(gitignore, "\n/data\n/{}*", system_file::TEST_PREFIX)?;

        Progress::new().save(database)?;
    }
    write_briefs(database)
}

/// The real path of a directory that may not exist yet.
fn resolved(directory: &Path) -> Result<PathBuf> {
    let absolute = std::path::absolute(directory)?;
    let found = absolute.ancestors().find_map(|it| Some((it, it.canonicalize().ok()?)));
    let (existing, real) = found.context("failed to find the current directory")?;

    Ok(real.join(absolute.strip_prefix(existing)?).components().collect())
}

/// A relative path keeps working if both directories are moved or cloned together.
fn relative_to(lab: &Path, database: &Path) -> PathBuf {
    let shared = lab.components().zip(database.components()).take_while(|(a, b)| a == b).count();
    let up = lab.components().skip(shared).map(|_| Path::new("..").as_os_str());

    up.chain(database.iter().skip(shared)).collect()
}

//! `splitbrain init`: creates the lab folder of a learner.

pub(super) mod demos;

use std::path::Path;
use std::{env, fs};

use anyhow::{Context, Result, bail};
use splitbrain_term::write_out;

use super::lab::Lab;
use super::lab::generated_files::{is_current, write_files};
use super::lab::paths::shell_word;
use super::progress::overview;
use super::store::upgrade;
use crate::folder::exercises;

/// Creates the folder, with every exercise in it.
pub(super) fn init(folder: &Path) -> Result<u8> {
    if folder.join(".splitbrain/state.toml").exists() {
        let mut lab = Lab::open(&folder.canonicalize()?)?;
        let new = exercises().iter().filter(|one| !folder.join(Lab::source(one)).exists()).count();
        if is_current(folder) {
            write_files(folder)?;
        }
        lab.upgrade()?;
        lab.save()?;
        upgrade::run_if_trusted(&mut lab)?;

        write_out(&format!(
            "{} is already a lab directory. Updated it and added {new} new exercises.\n",
            folder.display()
        ))?;
        return Ok(0);
    }
    let is_empty = fs::read_dir(folder).map_or(true, |mut entries| entries.next().is_none());
    if !is_empty {
        bail!("{} is not empty; choose a new or empty directory", folder.display());
    }
    let lab = Lab::create(folder)?;
    lab.remember_as_own();
    let first = exercises().first().context("there are no exercises")?;
    write_out(&format!(
        "Created {}.\n\n{}\nThe first exercise takes {} minutes. To start:\n{}  cd {}\n  splitbrain\n",
        folder.display(),
        overview::path::table(&lab),
        first.settings.minutes,
        path_command().unwrap_or_default(),
        shell_word(folder),
    ))?;
    Ok(0)
}

/// The command that puts this executable on the `PATH`, unless the shell already finds it.
fn path_command() -> Option<String> {
    let own = env::current_exe().ok()?.canonicalize().ok()?;
    let found = which::which("splitbrain").ok().and_then(|path| path.canonicalize().ok());
    let directory = shell_word(own.parent()?);
    // npx and uvx only change the `PATH` for one command.
    let is_temporary = ["npm_execpath", "UV"].iter().any(|name| env::var_os(name).is_some());
    match found {
        // A later installation should take precedence.
        None => Some(format!("  export PATH=\"$PATH\":{directory}\n")),
        Some(found) if found == own && !is_temporary => None,
        Some(_) => Some(format!("  export PATH={directory}:\"$PATH\"\n")),
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_search::grade::Medal;

    use super::*;
    use crate::commands::lab;
    use crate::commands::lab::generated_files::refresh;
    use crate::commands::lab::paths::{self, LIBRARY};
    use crate::project::project;

    /// The progress and the manifest, as release 0.1.0 wrote them.
    const STATE: &str = "\
# How far you are. Made by splitbrain; commit it if you like.
current = \"unique-ids\"

[exercise.echo]
medals = [\"correct\", \"efficient\", \"proven\"]
hints = 0

[exercise.unique-ids]
medals = [\"correct\"]
finding = \"syncs-per-operation\"
hints = 2
";
    const MANIFEST: &str = "\
[package]
name = \"lab\"
version = \"0.0.0\"
edition = \"2024\"
publish = false
autobins = false

[workspace]

[dependencies]
serde = { version = \"1\", features = [\"derive\"] }
splitbrain = { path = \"/gone/crates/splitbrain\", default-features = false }
hex = \"0.4\"

[[bin]]
name = \"echo\"
path = \"exercises/echo/echo.rs\"
";

    fn old_lab(root: &Path) -> Lab {
        paths::write(&root.join(".splitbrain/state.toml"), STATE).unwrap();
        Lab::open(root).unwrap()
    }

    #[test]
    fn an_upgrade_refreshes_solutions_and_keeps_the_previous_files() {
        let directory = tempfile::tempdir().unwrap();
        let (Lab { root, .. }, stage) = (old_lab(directory.path()), &project().stages[0]);
        let read = |file: &str| fs::read_to_string(root.join(file)).unwrap();
        for (file, text) in stage.ours() {
            paths::write(&root.join(paths::solution(&stage.steps[0])).join(file), text).unwrap();
        }
        let file = "solutions/shop/vanished/main.js";
        for notes in ["first", "second"] {
            paths::write(&root.join(file), notes).unwrap();
            paths::write(&root.join(LIBRARY).join("fingerprint"), "old").unwrap();
            init(&root).unwrap();
            assert!(read(file).contains("do update"));
        }
        assert_eq!(read(&format!("kept/upgrade-1/{file}")), "first");
        assert_eq!(read(&format!("kept/upgrade-2/{file}")), "second");
        assert!(!root.join("kept/upgrade-1/solutions/store").exists());
        assert!(!root.join("solutions/abd.rs").exists());
    }

    #[test]
    fn init_keeps_edited_starter_code_and_points_out_renamed_items() {
        let directory = tempfile::tempdir().unwrap();
        let (mut lab, exercise) = (old_lab(directory.path()), lab::find("view-change").unwrap());
        let root = lab.root.clone();
        let read = |file: &str| fs::read_to_string(root.join(file)).unwrap();
        let old = exercise.skeleton.replace("ViewTimeout", "Silence");
        paths::write(&root.join(Lab::source(exercise)), old).unwrap();
        let version = lab.version(exercise);
        init(&root).unwrap();
        assert_eq!(lab.version(exercise), version);
        let copy = ".splitbrain/starters/view_change.rs";
        assert_eq!(read(copy), exercise.skeleton);
        assert!(read("exercises/view-change/README.md").contains(copy));
        assert!(!read("exercises/contracts/README.md").contains("starters/"));
        let tried = lab.state.exercise.entry(exercise.name.into()).or_default();
        tried.finding = Some("LIVE-NO-PROGRESS".into());
        assert!(super::super::give_hints(&mut lab, exercise, 1..=3).contains(copy));
    }

    #[test]
    fn a_lab_folder_of_the_first_release_keeps_its_medals_and_goes_on() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let files = [
            (".splitbrain/state.toml", STATE),
            ("Cargo.toml", MANIFEST),
            ("exercises/echo/echo.rs", "// My own solution.\n"),
        ];
        for (name, text) in files {
            let file = root.join(name);
            fs::create_dir_all(file.parent().expect("it is in a folder")).unwrap();
            fs::write(file, text).unwrap();
        }
        refresh(&root).unwrap();
        let old = Lab::open(&root).unwrap();
        let [echo, unique_ids] = ["echo", "unique-ids"].map(|name| lab::find(name).unwrap());
        assert!(Medal::ALL.into_iter().all(|medal| old.has(echo, medal)));
        assert!(old.held(echo).is_empty(), "nobody knows which version has won them");
        assert_eq!(old.current().unwrap().name, "unique-ids");
        let tried = old.tried(unique_ids);
        assert_eq!((tried.medals.len(), tried.hints), (1, 2));
        assert_eq!(old.next(unique_ids).map(|next| next.name), Some("broadcast"));
        let read = |name: &str| fs::read_to_string(root.join(name)).unwrap();
        assert_eq!(read("exercises/echo/echo.rs"), "// My own solution.\n");
        assert!(read("exercises/proof-of-work/proof_of_work.rs").contains("TODO"));
        let manifest = read("Cargo.toml");
        assert!(manifest.contains("hex = \"0.4\"") && manifest.contains(LIBRARY), "{manifest}");
        old.save().unwrap();
        assert_eq!(Lab::open(&root).unwrap().state, old.state);
    }
}

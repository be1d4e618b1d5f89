//! Compiles the learner's server, and the client that tests it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience, UNHEARD};
use splitbrain_core::Fingerprint;
use splitbrain_term::text::listed;

use super::Database;
use crate::commands::lab::paths;

/// A copy of the learner's executable, so that no file depends on its name or on Cargo's settings.
pub(super) const SERVER: &str = ".splitbrain/bin/server";
pub(super) const CLIENT: &str = ".splitbrain/bin/client";

const CLIENT_SOURCES: &str = "crates/teaching/database-client/src/";

/// Unoptimized tokio is too slow to simulate. This keeps assertions, overflow checks and source
/// lines, and leaves the manifest and the output of `cargo run` alone.
const PROFILE: [&str; 5] = [
    "--profile=faults",
    "--config=profile.faults.inherits='dev'",
    "--config=profile.faults.opt-level=1",
    "--config=profile.faults.debug='line-tables-only'",
    "--config=profile.faults.strip=false",
];

/// Either a result, or the compiler's messages.
pub(super) type Compiled<T = ()> = std::result::Result<T, String>;

/// Updates [`SERVER`] and [`CLIENT`]. `show` gets a line for each crate that is compiled.
pub(super) fn for_tests(
    database: &Database,
    stop: &AtomicBool,
    show: &(dyn Fn(&str) + Sync),
) -> Result<Compiled> {
    let executable = match server(database, &PROFILE, stop, show)? {
        Ok(executable) => executable,
        Err(messages) => return Ok(Err(messages)),
    };

    client(database, stop, show)?;
    install(&executable, &database.root.join(SERVER))?;
    Ok(Ok(()))
}

/// Runs `cargo build` with these options, and returns the server's executable.
pub(super) fn server(
    database: &Database,
    options: &[&str],
    stop: &AtomicBool,
    show: &(dyn Fn(&str) + Sync),
) -> Result<Compiled<PathBuf>> {
    let mut cargo = Command::new("cargo");
    cargo.current_dir(&database.root).arg("build").args(options);
    cargo.args(["--message-format=json-render-diagnostics", "--color=never"]);

    let executables = Mutex::new(Vec::new());
    let out = &|line: &str| {
        let message: Value = serde_json::from_str(line).unwrap_or_default();
        if let (Some(path), Ok(mut all)) = (message["executable"].as_str(), executables.lock()) {
            all.push(PathBuf::from(path));
        }
        false
    };
    let errors = &|line: &str| {
        if is_progress(line) {
            show(line.split(" (").next().unwrap_or(line).trim());
        }
    };

    let ended = process::run(&mut cargo, stop, Patience::default(), Lines { out, errors })?;
    if !ended.status.context("interrupted")?.success() {
        let messages = ended.errors.lines().filter(|line| !is_progress(line));
        return Ok(Err(messages.flat_map(|line| [line, "\n"]).collect()));
    }

    main_executable(database, executables.into_inner()?).map(Ok)
}

/// Compiles the client, unless it is up to date.
pub(super) fn client(
    database: &Database,
    stop: &AtomicBool,
    show: &(dyn Fn(&str) + Sync),
) -> Result<PathBuf> {
    let files = Vec::from_iter(splitbrain_sources::files_in(CLIENT_SOURCES));

    let client = database.root.join(CLIENT);
    let (stamp, version) =
        (client.with_extension("version"), Fingerprint::of(&files).0.to_string());
    if client.exists() && fs::read_to_string(&stamp).is_ok_and(|text| text == version) {
        return Ok(client);
    }

    show("Compiling the test's clients");
    let directory = tempfile::tempdir()?;
    for (name, text) in files {
        paths::write(&directory.path().join(name), text)?;
    }

    let mut rustc = Command::new("rustc");
    rustc.current_dir(directory.path()).args(["main.rs", "--edition=2024", "--cap-lints=allow"]);
    rustc.args(["-Copt-level=1", "-Cpanic=abort", "-Cstrip=symbols", "-o", "client"]);

    let ended = process::run(&mut rustc, stop, Patience::default(), UNHEARD)?;
    let status = ended.status.context("interrupted")?;
    ensure!(status.success(), "failed to compile the test's clients:\n{}", ended.errors);

    install(&directory.path().join("client"), &client)?;
    paths::write(&stamp, version)?;
    Ok(client)
}

fn is_progress(line: &str) -> bool {
    let verbs = ["Compiling ", "Downloading ", "Downloaded ", "Updating ", "Locking ", "Blocking "];
    line.starts_with(' ') && verbs.iter().any(|verb| line.trim_start().starts_with(verb))
}

/// Chooses among several executables as `cargo run` does, or else by the package's name.
fn main_executable(database: &Database, mut executables: Vec<PathBuf>) -> Result<PathBuf> {
    let manifest = splitbrain_runner::read_text(&database.root.join("Cargo.toml"))?;
    let manifest: toml::Table = manifest.parse()?;
    let setting = |key| manifest.get("package")?.get(key)?.as_str();
    let wanted = setting("default-run").or_else(|| setting("name"));

    let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    executables.sort();

    match &executables[..] {
        [] => bail!("the package has no executable; add src/main.rs"),
        [only] => Ok(only.clone()),
        several => {
            several.iter().find(|it| Some(&*name(it)) == wanted).cloned().with_context(|| {
                let names = listed(&Vec::from_iter(several.iter().map(name)));
                format!(
                    "the package builds {names}; name the server with `default-run` in Cargo.toml"
                )
            })
        }
    }
}

/// Replaces the file in one step, because another command may be running it.
fn install(executable: &Path, target: &Path) -> Result<()> {
    let copy = || -> Result<()> {
        let directory = target.parent().context("it has no directory")?;
        fs::create_dir_all(directory)?;

        // An unchanged file must keep its time, or `replay --watch` would start over.
        let time = |file: &Path| file.metadata().and_then(|it| it.modified()).ok();
        if time(target) >= time(executable) && fs::read(target)? == fs::read(executable)? {
            return Ok(());
        }

        let draft = tempfile::NamedTempFile::new_in(directory)?.into_temp_path();
        fs::copy(executable, &draft)?;
        Ok(draft.persist(target)?)
    };

    copy().with_context(|| format!("failed to write {}", target.display()))
}

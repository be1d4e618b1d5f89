//! `splitbrain init`: creates the lab folder of a learner.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};
use splitbrain_judges::show::visible::plural;
use splitbrain_lab::exercise::{Medal, Proof, Worlds};
use splitbrain_lab::{write_err, write_out};
use splitbrain_sim::{FaultPlan, Variety};

use super::lab::{Lab, State};
use crate::{Folder, exercises};

/// The folder of splitbrain's library in the lab. With it, a clone of the lab can be built with
/// cargo alone.
const LIBRARY: &str = ".splitbrain/library";

/// Creates the folder, with every exercise in it.
pub fn init(folder: &Path) -> Result<u8> {
    if folder.join(".splitbrain/state.toml").exists() {
        let lab = Lab::open(folder)?;
        let new = exercises().iter().filter(|one| !folder.join(Lab::source(one)).exists()).count();
        write_files(folder)?;
        lab.save()?;
        write_out(&format!(
            "{} is a lab folder already: it was brought up to date, with {new} new exercises.\n",
            folder.display()
        ))?;
        return Ok(0);
    }
    let is_empty = fs::read_dir(folder).map_or(true, |mut entries| entries.next().is_none());
    if !is_empty {
        bail!("{} is not empty; name a folder that is, or that does not exist", folder.display());
    }
    make(folder)?;
    let first = exercises().first().context("there are no exercises")?;
    write_out(&format!(
        "{} has {} exercises. The first takes {} minutes: {}\n\n  cd {}\n  splitbrain\n\n\
         If 'splitbrain' is not on your PATH, run: {}\n",
        folder.display(),
        exercises().len(),
        first.settings.minutes,
        folder.join(Lab::source(first)).with_file_name("README.md").display(),
        folder.display(),
        std::env::current_exe().map_or_else(|_| "…".into(), |path| path.display().to_string()),
    ))?;
    Ok(0)
}

/// Creates a new lab folder. Earlier files of a learner in it stay.
pub(super) fn make(folder: &Path) -> Result<Lab> {
    write_files(folder)?;
    let first = exercises().first().context("there are no exercises")?;
    let state = State { current: first.name.into(), ..State::default() };
    let lab = Lab { root: folder.canonicalize()?, state };
    lab.save()?;
    Ok(lab)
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
fn write_files(root: &Path) -> Result<()> {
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
        let source = Lab::source(folder);
        write(&source.with_file_name("README.md"), &readme(folder))?;
        write(&Lab::wrong_ways(folder), &wrong_ways(folder))?;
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
        let source = Lab::source(folder);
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

/// The text of an exercise with its requirements. They come from the same data as the grades.
pub(crate) fn readme(folder: &Folder) -> String {
    let Folder { settings, exercise, .. } = folder;
    let mut text = folder.readme.trim_end().to_owned();
    _ = write!(
        text,
        "\n\n## What is asked\n\nAbout {} minutes; our solution has {} lines. Workload: `{}`.\n\n\
         - **correct**: pass in {}.\n",
        settings.minutes,
        settings.lines,
        exercise.workload,
        told(&exercise.worlds)
    );
    for ((measure, at_most, why), limit) in settings.derivations().zip(&exercise.limits) {
        debug_assert_eq!(measure, limit.measure);
        _ = writeln!(
            text,
            "- **efficient**: {measure} at most {at_most}, in the same clusters. {why}"
        );
    }
    let last = exercise.name_of(Medal::Proven);
    for proof in &exercise.proofs {
        _ = match proof {
            Proof::Worlds(worlds) => writeln!(text, "- **{last}**: pass in {}.", told(worlds)),
            Proof::Runs(runs) => writeln!(
                text,
                "- **{last}**: pass in every run of {} and {} ({}). The search goes through all \
                 runs with one step, then with two steps, and so on, up to {} states.",
                plural(u64::from(runs.nodes), "node"),
                plural(runs.clients.len() as u64, "client"),
                runs.bounds,
                runs.states
            ),
        };
    }
    if let Some(earlier) = &settings.continues {
        _ = write!(
            text,
            "\nThis exercise continues `{earlier}`. To begin with your own solution of `{earlier}`: \
             `splitbrain reset {} --carry`.\n",
            folder.name
        );
    }
    _ = write!(
        text,
        "\nEverything that a node can do is on one page: [NODE.md](../../NODE.md). To design \
         everything yourself, start from a blank page: `splitbrain reset {} --blank`. The bugs \
         that are planted in this exercise are in [WRONG-WAYS.md](WRONG-WAYS.md). Read them \
         afterwards, because they reveal the solution.\n",
        folder.name
    );
    text
}

/// The planted bugs of an exercise. They have a file of their own, because an editor cannot hide a
/// part of a text.
fn wrong_ways(folder: &Folder) -> String {
    let mut text = format!(
        "# Planted bugs: {}\n\nEach of these bugs was planted in our solution, and the tests found \
         it. `splitbrain explain ID` describes a finding. The changes themselves are in \
         `course/{}/bugs` of a clone of splitbrain.\n\n| bug | found by |\n|---|---|\n",
        folder.settings.title, folder.name
    );
    for bug in folder.bugs {
        _ = writeln!(text, "| {} | {} |", bug.mistake, bug.breaks.join(", "));
    }
    text
}

fn told(worlds: &Worlds) -> String {
    let Worlds { seeds, config, variety, limits } = worlds;
    let percent =
        |ratio: splitbrain_core::Ratio| u64::from(ratio.0) * 100 / u64::from(ratio.1.max(1));
    let mut parts = Vec::new();
    let of_all = |part| *variety != Variety::Swarm && percent(part) > 0;
    for (part, name) in [(config.links.loss, "lost"), (config.links.duplicate, "duplicated")] {
        if of_all(part) {
            parts.push(format!("at least {} % of the messages are {name}", percent(part)));
        }
    }
    let slowest = config.links.latency.bound() / 1_000_000;
    if *variety == Variety::None && slowest > 10 {
        parts.push(format!("messages take up to {slowest} ms"));
    }
    let faults: Vec<&str> = config.faults.iter().map(|kind| kind.name()).collect();
    match config.fault_plan {
        Some(FaultPlan::Bridge) => parts.push(
            "two halves of the cluster are connected only through one node, which restarts often"
                .into(),
        ),
        Some(FaultPlan::BeforeSync) => parts.push(
            "nodes crash right after they have sent something, before a write is on their disk"
                .into(),
        ),
        Some(FaultPlan::HiddenDecision) => parts.push(
            "a node is cut off right after it may have executed a request, and then the same \
             nodes lie each time"
                .into(),
        ),
        Some(FaultPlan::TwoValues) => parts.push(
            "in two views, nodes vote for different blocks at the same place, and a single node \
             executes the later one before it is cut off"
                .into(),
        ),
        Some(FaultPlan::SameLiars | FaultPlan::LongLies) | None if faults.is_empty() => {}
        Some(FaultPlan::SameLiars) => parts
            .push(format!("faults: {}; the same nodes lie in the whole run", faults.join(", "))),
        Some(FaultPlan::LongLies) => parts
            .push(format!("faults: {}; the same nodes lie for half of the run", faults.join(", "))),
        None => parts.push(format!("faults: {}", faults.join(", "))),
    }
    let costs = limits.iter().map(|limit| format!("; at most {} {}", limit.at_most, limit.measure));
    let costs: String = costs.collect();
    let troubles = if parts.is_empty() { "nothing goes wrong".into() } else { parts.join("; ") };
    let count = seeds.end - seeds.start;
    match variety {
        Variety::Swarm => format!(
            "{count} clusters that differ in everything: {}, few clients or many, good networks and \
             bad ones ({troubles}){costs}",
            worlds.sizes()
        ),
        Variety::None | Variety::Temper | Variety::Adversary | Variety::Mixed => format!(
            "{count} clusters of {}, {} clients and {} operations plus last requests ({troubles}){costs}",
            worlds.sizes(),
            config.clients,
            config.operations
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::super::lab;
    use super::*;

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

    #[test]
    fn a_lab_folder_of_the_first_release_keeps_its_medals_and_goes_on() {
        let root = std::env::temp_dir().join(format!("splitbrain-old-lab-{}", std::process::id()));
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
        fs::remove_dir_all(root).unwrap();
    }
}

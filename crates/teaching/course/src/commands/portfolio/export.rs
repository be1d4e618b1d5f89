//! `splitbrain report --export`: the guided store as a repository that needs only cargo.
//!
//! RULES       Its README leads with the store. Each figure in it was measured on the files that
//!             are exported. Only a new folder, or an earlier export, is written to.
//! READ NEXT   export_files.rs → demo.rs

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use pulldown_cmark::{Event, Tag};
use splitbrain_builder::workspace;
use splitbrain_search::grade::Medal;
use splitbrain_term::text::count;
use splitbrain_term::write_err;
use walkdir::WalkDir;

use super::authorship::Share;
use super::claims::{Claims, fingerprint};
use super::export_files::{self, INDEX, OURS, REPORT};
use super::markdown::{self, code, text};
use super::repository::{README, Readme};
use super::sections::Portfolio;
use super::{demo, design_notes, page, scaffolding};
use crate::commands::grading::foreign;
use crate::commands::grading::outcome::last_lines;
use crate::commands::grading::scratch::Desk;
use crate::commands::lab::snapshot::{Links, Snapshot};
use crate::commands::lab::{Lab, paths};
use crate::commands::store::provided::{self, Provided};
use crate::project::STORE;

/// The benchmark only runs once this step passes, because until then it measures our server.
const SERVERS: &str = "store-cluster";
/// The folders of a lab folder, and where their files are in an export.
const MOVED: [(&str, &str); 3] =
    [("store/", ""), ("portfolio/", "splitbrain/report/"), ("repairs/", "splitbrain/report/")];

const RUNTIME: &str = "The exported server only links splitbrain's runtime, so `Test` and the \
    checkers are only available in `#[cfg(test)]` code.";

pub(super) struct Export {
    pub(super) folder: PathBuf,
    name: String,
}

impl Export {
    /// Checks the folder, before anything is graded.
    pub(super) fn to(folder: &Path, lab: &Lab) -> Result<Self> {
        let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        let is_taken = name.starts_with(OURS) || name.starts_with("serde");
        let is_taken =
            is_taken || ["build", "deps", "examples", "incremental", "test"].contains(&name);
        ensure!(
            is_plain && name.starts_with(|c: char| c.is_ascii_alphabetic()) && !is_taken,
            "the directory name {name:?} cannot be used as a cargo package name; choose another \
             with only letters, digits and hyphens, such as ../tinystore"
        );
        let is_empty = fs::read_dir(folder).map_or(!folder.exists(), |mut all| {
            all.all(|entry| entry.is_ok_and(|entry| entry.file_name() == ".git"))
        });
        ensure!(
            is_empty || export_files::is_one(folder),
            "{} is not empty and does not contain a previous export",
            folder.display()
        );
        let parent = std::path::absolute(folder)?.with_file_name("");
        let parent = parent
            .canonicalize()
            .with_context(|| format!("{} does not exist", parent.display()))?;
        ensure!(
            !parent.starts_with(lab.root.canonicalize()?),
            "choose a directory outside the lab, such as ../{name}"
        );
        ensure!(
            lab.has_begun_project() || !lab.state.adopted.is_empty(),
            "nothing to export: complete at least one step of the store first"
        );
        Ok(Self { folder: folder.into(), name: name.into() })
    }

    /// Writes the repository. Returns what to tell the learner, with this advice.
    pub(super) fn write(&self, portfolio: &Portfolio<'_>, advice: &str) -> Result<String> {
        let Portfolio { lab, folders, store, .. } = portfolio;
        let (folder, desk) = (&self.folder, Desk::of(&lab.root)?.programs);
        let passed = Vec::from_iter(folders.iter().copied().filter(|it| portfolio.passes(it.name)));
        if let Some(kept) = export_files::keep_previous(folder)? {
            write_err(&format!("Moved the previous code to {}\n", folder.join(kept).display()))?;
        }
        export_files::write(folder, &self.name, store, &passed, portfolio.servers())?;
        let speed = if portfolio.passes(SERVERS) {
            write_err("Compiling and benchmarking the server...\n")?;
            Some(self.cargo(&desk, &["run", "--release", "--", "bench"])?)
        } else {
            write_err("Checking that the server compiles...\n")?;
            self.cargo(&desk, &["check"])?;
            None
        };
        write_err("Compiling the browser demo (about a minute the first time)...\n")?;
        let (stage, warnings) = demo::stage(portfolio, &self.name, &desk)?;
        let text = self.copy_linked(&self.markdown(portfolio, speed.as_deref()), portfolio)?;
        Readme::read(folder)?.write(folder, &text)?;
        let claims = self.claims(portfolio, &desk)?;
        // The page contains the demo, so it needs no link to it.
        let html = markdown::html(&text.replace(&demo_link(lab), ""), folder);
        paths::write(
            &folder.join(INDEX),
            demo::page(&page::page(&self.name, &html, &claims), &stage),
        )?;
        Ok(format!(
            "Exported your store to {0}. Open {README} for the overview, or {INDEX} for the \
             demo.\n\n{warnings}{1}{advice}To publish it:\n\n  cd {0}\n  git init && git add -A && \
             git commit -m \"Add {2}\"\n",
            folder.display(),
            suggestions(portfolio),
            self.name
        ))
    }

    /// Runs Cargo in the exported project, and returns its output.
    fn cargo(&self, desk: &Path, arguments: &[&str]) -> Result<String> {
        let mut cargo = Command::new("cargo");
        cargo.current_dir(&self.folder).arg("--quiet").args(arguments).stdin(Stdio::null());
        cargo.env("CARGO_TARGET_DIR", std::path::absolute(desk.join("export"))?);
        workspace::forget_this_package(&mut cargo);
        let output = cargo.output().context("failed to start cargo")?;
        let errors = String::from_utf8_lossy(&output.stderr);
        let advice = if errors.contains("provided/") { provided::REQUIREMENTS } else { RUNTIME };
        ensure!(
            output.status.success(),
            "'cargo {}' failed in {}:\n{}\n{advice}",
            arguments.join(" "),
            self.folder.display(),
            last_lines(&errors, 20).trim_end()
        );
        Ok(String::from_utf8_lossy(&output.stdout).into())
    }

    /// The claims, about the files as `verify` will see them.
    fn claims(&self, portfolio: &Portfolio<'_>, desk: &Path) -> Result<Claims> {
        let lab = export_files::as_lab(&self.folder, &desk.join("exported"))?;
        let mut claims = portfolio.claims.clone();
        claims.commit = None;
        for (claim, step) in claims.exercises.iter_mut().zip(portfolio.folders) {
            claim.source = fingerprint(&lab.join(paths::source(step)))?;
            claim.files = Some(Snapshot::of(&lab, step, Links::Skip).version());
        }
        Ok(claims)
    }

    /// The README, with addresses as in the lab folder.
    fn markdown(&self, portfolio: &Portfolio<'_>, speed: Option<&str>) -> String {
        let by = portfolio.author.iter().map(|author| format!(", by **{}**", text(author)));
        let out = format!(
            "# {}\n\n{} in Rust{}. It speaks the Redis protocol.\n\n{}\n\n{}\n\n{}{}",
            text(&self.name),
            portfolio.title_of_store(),
            by.collect::<String>(),
            self.origin(portfolio),
            portfolio.assistants(),
            portfolio.picture(),
            demo_link(portfolio.lab)
        );
        let speed = speed
            .map(|it| format!("{it}\nTo rerun the benchmark, use `cargo run --release -- bench`."));
        let repeat = format!(
            "`cargo test` only requires Rust. With splitbrain {}, you can also verify these \
             results against an independent copy of the simulator:\n\n{}",
            text(&portfolio.claims.version),
            code("sh", &(portfolio.install() + portfolio.command()))
        );
        let first = [
            portfolio.mechanisms(),
            ("Run it", quick_start(portfolio)),
            ("Performance", speed.unwrap_or_default()),
        ];
        out + &markdown::sections(first.into_iter().chain(portfolio.middle()).chain([
            portfolio.bugs(),
            ("Project status", portfolio.stages()),
            ("Authorship", layout(portfolio.provided()) + &portfolio.authorship()),
            ("Reproduce the results", repeat),
        ]))
    }

    /// Says how much of the repository is the learner's.
    fn origin(&self, portfolio: &Portfolio<'_>) -> String {
        let lines = |directory: &str| -> u64 {
            let entries = WalkDir::new(self.folder.join(directory)).into_iter().flatten();
            let files = entries.filter(|it| it.path().extension().is_some_and(|it| it == "rs"));
            let texts = files.filter_map(|file| fs::read_to_string(file.path()).ok());
            texts.map(|text| text.lines().count() as u64).sum()
        };

        format!(
            "This is a guided project from the splitbrain course, and most of this repository is \
             the course's. My work is in [src](store/src), which has {} lines of Rust, and [{}% of \
             that code](#authorship) differs from the course's. The other {} lines are the \
             course's runtime, simulator and tests.",
            count(lines("src")),
            Share::in_store(&portfolio.store, STORE).percent(),
            count(lines("provided") + lines(OURS))
        )
    }

    /// Copies the files to which this text or the design note leads, and returns the text with
    /// their new addresses.
    fn copy_linked(
        &self,
        text: &str,
        Portfolio { lab, repairs, .. }: &Portfolio<'_>,
    ) -> Result<String> {
        let note = design_notes::whole(&lab.root, design_notes::FILE)?.unwrap_or_default();
        let addresses =
            [text, &note].into_iter().flat_map(markdown::parser).filter_map(|it| match it {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    markdown::file_at(&dest_url)
                }
                _ => None,
            });
        for file in addresses {
            let moved = MOVED
                .iter()
                .find_map(|(old, new)| Some(format!("{new}{}", file.strip_prefix(old)?)));
            let is_code = [".rs", ".toml", ".lock", README].iter().any(|it| file.ends_with(it));
            let moved = moved.filter(|it| !is_code && !it.split('/').any(|part| part == ".."));
            if let (Some(moved), Ok(from)) = (moved, foreign::file(&lab.root, file.as_ref())) {
                paths::write(&self.folder.join(moved), fs::read(from)?)?;
            }
        }
        if let Some(note) = design_notes::without_placeholders(&lab.root)? {
            paths::write(&self.folder.join("DESIGN.md"), note)?;
        }
        for repair in repairs {
            let file = Path::new(REPORT).join(repair.place.trim_start_matches("repairs/"));
            paths::write(&self.folder.join(file).join("change.diff"), &repair.change)?;
        }
        let text = text.replace(&format!("[{STORE}/src]"), "[src]");
        Ok(MOVED
            .iter()
            .fold(text, |text, (old, new)| text.replace(&format!("]({old}"), &format!("]({new}"))))
    }
}

/// The source files to export: the learner's code without scaffolding, and the provided modules.
pub(super) fn sources(portfolio: &Portfolio<'_>) -> Result<Snapshot> {
    let lab = portfolio.lab;
    let mut store = portfolio.provided().add_to(&lab.snapshot(portfolio.folders[0]))?;
    scaffolding::remove(&mut store, portfolio.title_of_store(), &|step| lab.is_done(step));
    Ok(store)
}

fn demo_link(lab: &Lab) -> String {
    match &lab.state.demo_url {
        Some(url) => {
            format!("**[Try the live demo]({url})** and crash a server in your browser.\n\n")
        }
        None => format!(
            "To crash a server in your browser, download and open the **[demo]({INDEX})**, which \
             is a single HTML file.\n\n"
        ),
    }
}

fn quick_start(portfolio: &Portfolio<'_>) -> String {
    let (servers, victim, port) = match portfolio.servers() {
        1 => ("one server", "it restarts after five seconds", 7001),
        _ => ("three servers", "kill the leader, then ask another server", 7002),
    };
    let commands = format!(
        "cargo run --release    # starts {servers}\n\n# In another terminal:\nredis-cli -p 7001 SET \
         greeting hello\nkill -9 PID            # {victim}\nredis-cli -p {port} GET greeting"
    );
    let mut out = code("sh", &commands);
    if portfolio.servers() > 1 && !provided::has_reached(portfolio.lab, "store-forward") {
        out += "Followers don't forward requests yet, so use the current leader's port.\n\n";
    }
    out += "`cargo test` runs the code in a deterministic simulator that injects faults and checks \
            the results.";
    if let runs @ 1.. = portfolio.runs() {
        _ = write!(out, " This version has passed **{} simulated runs**.", count(runs));
    }
    out
}

/// Says which directories contain the course's code.
fn layout(provided: Provided) -> String {
    let mut out =
        String::from("- [src](store/src) contains my work, built on the course's starter code.\n");
    if provided.server {
        let node = if provided.node { " and key-value node" } else { "" };
        _ = writeln!(out, "- [provided](provided) contains the course's network server{node}.");
    }
    out + &format!("- [{OURS}]({OURS}) contains the course's runtime, simulator and tests.\n\n")
}

/// What the learner could do to improve the export.
fn suggestions(Portfolio { lab, store, claims, folders, .. }: &Portfolio<'_>) -> String {
    let mut out = String::new();
    if store.mentions(&format!("TODO {STORE}-")) {
        out += "The code still has TODOs. Finish or delete them, then export again.\n";
    }
    let mut required = claims.exercises.iter().zip(*folders).filter(|(_, it)| !it.is_optional());
    if required.any(|(claim, _)| !claim.medals.contains(&Medal::Proven)) {
        out += "To include the long tests, run 'splitbrain check store' and export again.\n";
    }
    if lab.state.demo_url.is_none() {
        out += "If you host the demo, for example on GitHub Pages, add --demo-url URL.\n";
    }
    out
}

//! `splitbrain dev mutate`: checks that an exercise notices a mistake in any line of its solution.
//!
//! PROBLEM     If a line can be wrong and no test notices it, a learner gets a medal for a mistake.
//! IDEA        A slip is one small mistake in the solution (mutations.rs). Each possible slip is
//!             graded like a learner's program, and must cost a medal. All slips are compiled into
//!             one program, in one build.
//! RULES       1. If a slip is not noticed, `course/<name>/unnoticed.toml` must list it, with the
//!                reason.
//!             2. If a listed slip is noticed, this is an error, too.
//!             3. In all exercises together, nine of ten slips must be noticed. Otherwise, authors
//!                could list any slip, because it is easy to find a reason.
//! CAVEATS     It takes minutes for each exercise, so it is not a part of `cargo xtask ci`.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde::de::IgnoredAny;
use splitbrain_builder::process::{self, Excess, Patience, UNHEARD};
use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_term::text::shown;
use splitbrain_term::{write_err, write_out};

use super::mutations::{Slip, slips};
use super::sources;
use crate::commands::lab::manifest::package;
use crate::folder::{Folder, exercises};

/// The percentage of slips that must be noticed in the whole course.
const NOTICED_MIN: usize = 90;
/// A slip that is silent for longer than this never ends. This counts as noticed, too.
const PATIENCE: Duration = Duration::from_secs(120);
/// The environment variable that selects the slip to run.
const WHICH: &str = "SLIP";

/// The content of `unnoticed.toml`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Listed {
    #[serde(default)]
    slip: Vec<Known>,
    /// The wrong programs that win all medals, for the tests of the course.
    #[serde(default, rename = "wrong")]
    _wrong: Vec<IgnoredAny>,
}

/// A slip that costs no medal, for a good reason.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Known {
    /// The line of the solution, without its indent.
    line: String,
    /// The change to this line.
    change: String,
    why: String,
}

/// Tries all slips in the solutions of these exercises. Returns whether the rules hold.
pub(super) fn mutate(folders: &[&Folder]) -> Result<bool> {
    let (mut holds, mut noticed, mut tried) = (true, 0, 0);
    for folder in folders {
        let tally = mutate_one(folder)?;
        holds &= tally.holds;
        noticed += tally.noticed;
        tried += tally.tried;
    }
    if folders.len() == exercises().len() && noticed * 100 < tried * NOTICED_MIN {
        write_err(&format!(
            "the tests caught {noticed} of {tried} mutations, below the required {NOTICED_MIN} %\n"
        ))?;
        holds = false;
    }
    Ok(holds)
}

/// Tries all slips of one solution, and prints how each was noticed.
fn mutate_one(folder: &Folder) -> Result<Tally> {
    let sources = sources()?.root;
    let listed = listed(&sources.join("course").join(folder.name).join("unnoticed.toml"))?;
    let all = slips(folder.solution);
    let bench = Bench::new(&sources, folder)?;
    let (program, slips) = bench.build(&all)?;
    let mut tally = Tally::default();
    for (number, slip) in slips {
        let by = bench.noticed_by(&program, number)?;
        let known = listed.slip.iter().position(|known| {
            (known.line.as_str(), known.change.as_str()) == (&slip.source, &slip.change)
        });
        let (sign, said) = match (by, known) {
            (Some(by), known) => {
                tally.noticed += 1;
                tally.seen.extend(known);
                ('✓', by)
            }
            (None, Some(known)) => {
                tally.unnoticed.push(known);
                ('–', format!("listed: {}", listed.slip[known].why))
            }
            (None, None) => {
                tally.new += 1;
                ('✗', format!("NOT CAUGHT: {}", slip.source))
            }
        };
        tally.tried += 1;
        write_out(&format!("{sign} {:>4}  {:<34}  {said}\n", slip.line, shown(&slip.change, 34)))?;
    }
    tally.holds = tally.judge(folder.name, &listed)?;
    Ok(tally)
}

fn listed(file: &Path) -> Result<Listed> {
    match fs::read_to_string(file) {
        Ok(text) => toml::from_str(&text).with_context(|| file.display().to_string()),
        Err(_) => Ok(Listed::default()),
    }
}

/// The results of all slips of one solution.
#[derive(Default)]
struct Tally {
    /// Whether `unnoticed.toml` is correct.
    holds: bool,
    tried: usize,
    noticed: usize,
    /// The number of slips that were neither noticed nor listed.
    new: usize,
    /// The position of each noticed slip in the list of all slips. `unnoticed` has the positions of
    /// the others.
    seen: Vec<usize>,
    unnoticed: Vec<usize>,
}

impl Tally {
    fn judge(&self, name: &str, listed: &Listed) -> Result<bool> {
        let part = self.noticed * 100 / self.tried.max(1);
        write_out(&format!(
            "{name}: {} of {} mutations caught ({part} %), {} listed\n",
            self.noticed,
            self.tried,
            self.unnoticed.len()
        ))?;
        let mut wrong = String::new();
        if self.new > 0 {
            _ = writeln!(
                wrong,
                "  {} new mutations went undetected: fix the exercise, or list them in \
                 unnoticed.toml",
                self.new
            );
        }
        for (at, Known { line, change, .. }) in listed.slip.iter().enumerate() {
            if !self.unnoticed.contains(&at) {
                let why =
                    if self.seen.contains(&at) { "was caught" } else { "matches no mutation" };
                _ = writeln!(wrong, "  listed, but {why}: {change} in {line}");
            }
        }
        write_err(&wrong)?;
        Ok(wrong.is_empty())
    }
}

/// The folder in which the slips are built and run.
struct Bench {
    root: PathBuf,
    exercise: PathBuf,
}

impl Bench {
    fn new(sources: &Path, folder: &Folder) -> Result<Self> {
        let root = sources.join("target/course-slips");
        fs::create_dir_all(root.join("src"))?;
        let program = "\n[[bin]]\nname = \"slips\"\npath = \"src/main.rs\"\n";
        fs::write(
            root.join("Cargo.toml"),
            package("slips", &sources.join("crates/splitbrain"))? + program,
        )?;
        fs::copy(sources.join("Cargo.lock"), root.join("Cargo.lock"))?;
        let exercise = root.join("exercise.json");
        fs::write(&exercise, folder.exercise.to_json())?;
        Ok(Self { root, exercise })
    }

    /// Builds one program of all slips that compile. The errors of the compiler name the others.
    fn build<'a>(&self, all: &'a [Slip]) -> Result<(PathBuf, Vec<(usize, &'a Slip)>)> {
        let mut slips: Vec<(usize, &Slip)> = all.iter().enumerate().collect();
        for (number, slip) in &slips {
            let module = slip.program.replacen("\nfn main()", "\npub(crate) fn main()", 1);
            fs::write(self.file(*number), module)?;
        }
        loop {
            fs::write(self.root.join("src/main.rs"), main(&slips))?;
            let output = Command::new("cargo")
                .current_dir(&self.root)
                .args(["build", "--offline", "--message-format", "short"])
                .output()
                .context("failed to start cargo")?;
            if output.status.success() {
                return Ok((self.root.join("target/debug/slips"), slips));
            }
            let said = String::from_utf8_lossy(&output.stderr);
            let before = slips.len();
            slips.retain(|(number, _)| !said.contains(&format!("src/{}:", name(*number))));
            if slips.len() == before {
                bail!("failed to build the mutations:\n{said}");
            }
        }
    }

    fn file(&self, number: usize) -> PathBuf {
        self.root.join("src").join(name(number))
    }

    /// The problem that cost the slip a medal; `None` if it got all medals.
    fn noticed_by(&self, program: &Path, number: usize) -> Result<Option<String>> {
        let report = self.root.join("report.json");
        let _ = fs::remove_file(&report);
        let mut command = Command::new(program);
        command.current_dir(&self.root).env(WHICH, number.to_string());
        command.arg("grade").arg(&self.exercise).arg(&report).args(["--prove", "--as-it-is"]);
        let patience = Patience { silence: Some(PATIENCE), whole: None };
        let ended = process::run(&mut command, &AtomicBool::new(false), patience, UNHEARD)?;
        match ended.excess {
            Some(Excess::Silence) => return Ok(Some("timed out".into())),
            Some(Excess::Memory) => return Ok(Some("ran out of memory".into())),
            Some(Excess::Time) | None => {}
        }
        let Ok(text) = fs::read_to_string(&report) else {
            bail!("mutation {number} exited without a verdict:\n{}", ended.errors);
        };
        let graded: Graded = serde_json::from_str(&text)?;
        let missed = Medal::ALL.iter().find(|medal| graded.standing(**medal) != Standing::Won);
        Ok(missed.map(|medal| {
            let what = graded.problem().unwrap_or_else(|| graded.proofs.join("; "));
            match (medal, graded.seed) {
                (Medal::Correct, Some(seed)) => format!("{what}, seed {seed}"),
                _ => format!("{what}, not {medal}"),
            }
        }))
    }
}

/// The name of a slip's file.
fn name(number: usize) -> String {
    format!("slip_{number}.rs")
}

/// The main file of a program that can run each of the slips.
fn main(slips: &[(usize, &Slip)]) -> String {
    let mut text = String::from("#![allow(warnings)]\n");
    for (number, _) in slips {
        _ = writeln!(text, "mod slip_{number};");
    }
    _ = writeln!(
        text,
        "\nfn main() -> std::process::ExitCode {{\n    \
         match std::env::var({WHICH:?}).unwrap().as_str() {{"
    );
    for (number, _) in slips {
        _ = writeln!(text, "        \"{number}\" => slip_{number}::main(),");
    }
    text + "        _ => panic!(\"no such slip\"),\n    }\n}\n"
}

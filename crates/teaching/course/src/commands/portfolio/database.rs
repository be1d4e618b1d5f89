//! The learner's own database in a portfolio: in its own README, and at the top of their lab's.
//!
//! Only the milestones that the current code passes are claimed, and only a benchmark of that code
//! is shown. Read `sections` for the text, and `verify` for how a reader checks it.

mod bugs;
mod crates;
mod design;
mod remote;
mod saved;
mod sections;
mod verify;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail, ensure};
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_term::text::plural;
use splitbrain_term::{Interrupt, write_err};

use super::repository::{README, Readme, git};
use super::{Report, links};
use crate::commands::database::{
    Benchmark, Checker, Database, Milestone, Progress, Sources, Standing, milestones,
};
use crate::commands::lab::paths::shell_word;
use crate::commands::lab::trust::Consent;
use crate::commands::lab::{Lab, paths};
use crate::commands::say;
use bugs::FixedBug;
use crates::Crates;
use design::Design;
use saved::{Passed, Saved};

pub(super) use saved::{DatabaseClaim, FILE};
pub(super) use verify::{not_checked, verify};

/// The first milestone that involves the disk.
const DISK: &str = "kill";
const CLUSTER: &str = "three-servers";

const WORKFLOW: &str = ".github/workflows/faults.yml";

/// Everything that a portfolio says about the database.
pub(super) struct Showcase {
    pub(super) claim: DatabaseClaim,
    design: Design,
    /// The worst one comes first.
    bugs: Vec<FixedBug>,
    crates: Crates,
    /// The lines of the learner's own Rust code.
    lines: u64,
    benchmark: Option<Benchmark>,
    /// Whether the text goes into the database's own repository, where links to its files work.
    is_at_home: bool,
    /// What the portfolio lacks, and only the learner can add.
    pub(super) advice: String,
}

/// Writes the portfolio into the README of the database's repository.
pub(super) fn report(database: &Database, options: &Report) -> Result<u8> {
    ensure!(
        options.export.is_none(),
        "--export is for the guided store in a lab; your database already has its own repository"
    );

    let root = &database.root;
    let mut saved = Saved::load(root)?;
    let earlier_url = saved.splitbrain_url.clone();
    options.remember(&mut saved.author, &mut saved.assistants, &mut saved.splitbrain_url)?;
    Readme::read(root)?;

    let interrupt = Interrupt::on_signals()?;
    let showcase = Showcase::retest(database, interrupt.flag())?;
    let author = saved.author.clone().or_else(|| git(root, &["config", "user.name"]));
    let author = author.filter(|name| !name.is_empty());

    let published = links::publish(root, &showcase.readme(author.as_deref(), &saved))?;
    for warning in &published.warnings {
        write_err(&format!("warning: {warning}\n"))?;
    }
    Readme::read(root)?.write(root, &published.markdown)?;

    if let Some(url) = &saved.splitbrain_url {
        fill_in_workflow(root, earlier_url.as_deref(), url)?;
    }
    saved.claim = Some(showcase.claim.clone());
    saved.save(root)?;

    let advice = super::missing_options(
        author.as_deref(),
        saved.assistants.as_deref(),
        saved.splitbrain_url.as_deref(),
    ) + &showcase.advice;
    let gap = if advice.is_empty() { "" } else { "\n" };
    say(&format!(
        "Your portfolio in {README} claims {}.\n\n{advice}{gap}Commit it with the milestones \
         directory. Anyone can verify a clone with:\n\n  splitbrain verify --real .\n",
        plural(showcase.claim.milestones.len() as u64, "milestone")
    ))?;
    Ok(0)
}

impl Showcase {
    /// The lab's database, if its current code passes a milestone that involves the disk.
    pub(super) fn of_lab(lab: &Lab, stop: &AtomicBool) -> Result<Option<Self>> {
        let Some(database) = Database::of(lab) else { return Ok(None) };

        match Self::for_lab(lab, &database, stop) {
            Err(why) if !stop.load(Ordering::Relaxed) => {
                write_err(&format!("warning: left out your database: {why:#}\n"))?;
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn for_lab(lab: &Lab, database: &Database, stop: &AtomicBool) -> Result<Self> {
        let too_early = format!("it has to pass the milestone {DISK} first");
        ensure!(Progress::load(database)?.passed.contains_key(DISK), "{too_early}");

        // The lab may be someone else's, and name any directory.
        database.approve(Consent::default())?;
        let mut showcase = Self::retest(database, stop)?;
        ensure!(showcase.claim.has(DISK), "{too_early}");

        showcase.is_at_home = false;
        showcase.design.move_to(&lab.root, &database.root)?;
        for bug in &mut showcase.bugs {
            bug.note = bug.note.take().map(design::without_local_links);
        }

        let mut advice = showcase.advice;
        if showcase.claim.url.is_none() {
            advice += "To link to its repository, add a Git remote.\n";
        }
        if Saved::load(&database.root)?.claim.as_ref() != Some(&showcase.claim) {
            advice += "To let readers verify it, run 'splitbrain report' there too.\n";
        }

        let place = shell_word(lab.state.database.as_deref().unwrap_or(&database.root));
        showcase.advice = String::new();
        if !advice.is_empty() {
            _ = writeln!(showcase.advice, "For your database in {place}:");
            showcase.advice.extend(advice.lines().flat_map(|line| ["  ", line, "\n"]));
        }
        Ok(showcase)
    }

    /// Retests the milestones that passed with earlier code, and gathers the rest.
    fn retest(database: &Database, stop: &AtomicBool) -> Result<Self> {
        let root = &database.root;
        let design = Design::read(root)?;
        let saved_benchmark = Benchmark::load(database)?;

        let (sources, passed) = passed_milestones(database, stop)?;
        let crates = Crates::read(root)?;
        let claim = DatabaseClaim {
            name: crates.package.clone(),
            url: remote::address(root),
            code: sources.version(),
            splitbrain: env!("CARGO_PKG_VERSION").into(),
            milestones: passed,
        };

        let benchmark = saved_benchmark.and_then(|benchmark| publishable(benchmark, &claim));
        let bugs = FixedBug::worst_first(database)?;

        let mut advice = String::new();
        if design.introduction.is_none() {
            _ = writeln!(advice, "To open with your own words, write {}.", design::FILE);
        }
        if bugs.first().is_some_and(|bug| bug.note.is_none()) {
            advice += "To choose your worst bug and explain it, run 'splitbrain note'.\n";
        }
        if benchmark.is_none() && claim.has(Benchmark::FIRST_MILESTONE) {
            advice += "To add the speed of your current code, run 'splitbrain check benchmark'.\n";
        }

        let lines = crates.own_lines(&sources.0);
        Ok(Self { claim, design, bugs, crates, lines, benchmark, is_at_home: true, advice })
    }
}

/// The current code, and the milestones that it passes, up to the first that it doesn't.
fn passed_milestones(database: &Database, stop: &AtomicBool) -> Result<(Sources, Vec<Passed>)> {
    let (progress, version) = (Progress::load(database)?, Sources::read(database)?.version());
    if progress.passed.is_empty() {
        bail!("a report needs at least one milestone; run 'splitbrain check'");
    }

    let is_stale = |it: &&Milestone| progress.standing(it, &version) != Standing::Passes;
    let stale = Vec::from_iter(progress.reached().iter().filter(is_stale));
    if !stale.is_empty() {
        let count = plural(stale.len() as u64, "milestone");
        write_err(&format!("Retesting {count} with your current code...\n"))?;

        let status = Checker::new(database, stop, false).test(&stale)?;
        ensure!(status != COULD_NOT_RUN, "failed to compile your database");
        write_err("\n")?;
    }

    let (progress, sources) = (Progress::load(database)?, Sources::read(database)?);
    let version = sources.version();
    let passed = Vec::from_iter(milestones().iter().map_while(|milestone| {
        let pass = progress.passed.get(&milestone.name).filter(|pass| pass.code == version)?;
        Some(Passed { name: milestone.name.clone(), runs: pass.runs, faults: pass.faults })
    }));

    if let Some(Milestone { number, name, .. }) = progress.reached().get(passed.len()) {
        ensure!(!passed.is_empty(), "your current code doesn't pass the first milestone");
        write_err(&format!(
            "warning: milestone {number} ({name}) doesn't pass, so it and any later ones are left \
             out\n"
        ))?;
    }
    Ok((sources, passed))
}

/// Keeps the results that are about the claimed code, and that compare like with like.
fn publishable(mut benchmark: Benchmark, claim: &DatabaseClaim) -> Option<Benchmark> {
    benchmark.rows.retain(|row| claim.has(row.required_milestone()));
    (benchmark.code == claim.code && !benchmark.rows.is_empty()).then_some(benchmark)
}

/// Puts the URL into the CI file, unless the learner has changed that.
fn fill_in_workflow(root: &Path, earlier_url: Option<&str>, url: &str) -> Result<()> {
    let starter = splitbrain_sources::text("course/database/starters/workflow.yml");
    let starter = starter.context("the workflow's starter is missing")?;
    let with = |url| starter.replace("${{ vars.SPLITBRAIN_URL }}", url);

    let file = root.join(WORKFLOW);
    let Ok(text) = fs::read_to_string(&file) else { return Ok(()) };
    if text == starter || earlier_url.is_some_and(|earlier| text == with(earlier)) {
        paths::write(&file, with(url))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const BENCHMARK: &str = "format_version = 1\ncode = 'new'\nmachine = '<m>'\nmethod = 'How.'\n\
        result = [\n\
        { version = 'new', servers = 1, FIGURES },\n\
        { peer = 'Redis', version = '7|0', servers = 1, FIGURES },\n\
        { version = 'new', servers = 3, failover_ms = 412, FIGURES }]";

    pub(super) fn benchmark() -> Benchmark {
        let speed = "{ per_second = 4200, p50_us = 850, p99_us = 2340 }";
        let figures = format!("failed_requests = 0, write = {speed}, read = {speed}");
        toml::from_str(&BENCHMARK.replace("FIGURES", &figures)).unwrap()
    }

    pub(super) fn claim(count: usize) -> DatabaseClaim {
        let passed = |it: &Milestone| Passed { name: it.name.clone(), runs: 10, faults: 7 };

        DatabaseClaim {
            name: "my_db".into(),
            url: None,
            code: "new".into(),
            splitbrain: "1.0.0".into(),
            milestones: milestones()[..count].iter().map(passed).collect(),
        }
    }

    #[test]
    fn a_benchmark_needs_the_same_code_and_its_milestones() {
        let rows = |claim| publishable(benchmark(), &claim).map(|it| it.rows.len());

        assert_eq!([2, 3, 4].map(|count| rows(claim(count))), [None, Some(2), Some(3)]);
        assert_eq!(rows(DatabaseClaim { code: "newer".into(), ..claim(4) }), None);
    }

    #[test]
    fn only_an_unchanged_workflow_gets_the_url() {
        let directory = tempfile::tempdir().unwrap();
        let (root, file) = (directory.path(), directory.path().join(WORKFLOW));
        let starter = splitbrain_sources::text("course/database/starters/workflow.yml").unwrap();

        paths::write(&file, starter).unwrap();
        fill_in_workflow(root, None, "https://a").unwrap();
        fill_in_workflow(root, Some("https://a"), "https://b").unwrap();
        let edited = fs::read_to_string(&file).unwrap() + "# Mine\n";
        assert!(edited.contains("SPLITBRAIN_URL: https://b\n"), "{edited}");

        paths::write(&file, &edited).unwrap();
        fill_in_workflow(root, Some("https://b"), "https://c").unwrap();
        assert_eq!(fs::read_to_string(&file).unwrap(), edited);
    }
}

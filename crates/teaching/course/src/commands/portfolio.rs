//! `splitbrain report` writes the learner's portfolio: a README and a page. `splitbrain verify`
//! checks whether its claims are true.
//!
//! PROBLEM     Applicants for jobs in distributed systems must show that they have built some. A
//!             page that nobody can check proves nothing.
//! IDEA        The page lists the medals and the runs that won them. The digest of these runs is
//!             the same on every machine. So anyone who doubts the page can run the same clusters
//!             again.
//! READ NEXT   portfolio/claims.rs → opening.rs → sections.rs → links.rs → page.rs → verify.rs;
//!             database.rs; export.rs

mod analyses;
mod authorship;
mod charts;
mod claims;
mod database;
mod demo;
mod demo_scenarios;
mod design_notes;
mod diagram;
mod export;
mod export_files;
mod highlight;
mod incidents;
mod links;
mod markdown;
mod mechanisms;
mod opening;
mod page;
mod repairs;
mod repository;
mod scaffolding;
mod scaling;
mod sections;
mod shifts;
mod survived_faults;
mod tokens;
mod unchecked_work;
mod verify;

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, bail, ensure};
use clap::Args;
use splitbrain_search::Session;
use splitbrain_search::grade::Medal;
use splitbrain_term::text::{listed, width};
use splitbrain_term::{Interrupt, write_err};

use super::database::Database;
use super::grading::cache;
use super::grading::exam::{Exam, Examined};
use super::grading::outcome::Outcome;
use super::grading::real_servers::extensions::Extension;
use super::lab::repairs::NOTE;
use super::lab::snapshot::{Links, Snapshot};
use super::lab::{Lab, Record, State, paths, postmortem};
use super::progress::overview;
use super::store::{extensions, upgrade};
use super::{Meter, text_and_status};
use crate::folder::Folder;
use crate::kind::{Harness, Package};
use crate::project::{STORE, lessons, project, steps_and_exercises};
use claims::{Claim, Claims};
use database::Showcase;
use export::Export;
use repository::{README, Readme, WORKFLOW, commit, git};
use scaling::Design;
use sections::Portfolio;

pub use scaling::DesignNote;
pub use verify::{Verify, verify};

/// The file name of the page in the lab folder.
const PAGE: &str = "report.html";

const ASSISTANTS_MAX: usize = 500;

/// The options of `splitbrain report`.
#[derive(Args, Debug)]
pub struct Report {
    /// Your name, saved for future reports [default: your git user name]
    #[arg(long, value_name = "NAME")]
    author: Option<String>,
    /// A sentence on how you used AI assistants, saved for future reports
    #[arg(long, value_name = "TEXT")]
    assistants: Option<String>,
    /// The git URL that readers and CI install splitbrain from, saved for future reports
    #[arg(long, value_name = "URL")]
    splitbrain_url: Option<String>,
    /// Export the guided store to this directory as a Cargo project. Most of its code will be the
    /// course's; for a repository that is all yours, use 'splitbrain init --database'
    #[arg(long, value_name = "DIR")]
    export: Option<PathBuf>,
    /// The URL of your exported store's published demo, saved for future exports
    #[arg(long, value_name = "URL", requires = "export")]
    demo_url: Option<String>,
}

/// What a report grades.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// Every solution, for every medal.
    Everything,
    /// Only the store, with long tests only where the learner has passed them before.
    Store,
}

/// Grades the solutions that have no current grade, and writes the portfolio.
pub fn report(options: &Report) -> Result<u8> {
    if let Some(database) = Database::here() {
        return database::report(&database, options);
    }

    let mut lab = Lab::here()?;
    upgrade::run(&mut lab)?;

    // Grading takes minutes, so a mistake in the options or in these files is told first.
    remember(options, &mut lab.state)?;
    design_notes::sections(&lab.root)?;
    let export = options.export.as_deref().map(|folder| Export::to(folder, &lab)).transpose()?;
    Readme::read(export.as_ref().map_or(&lab.root, |it| &it.folder))?;
    let scope = if export.is_some() { Scope::Store } else { Scope::Everything };
    let designs = if scope == Scope::Everything { Design::all(&lab.root)? } else { Vec::new() };
    let (claims, folders, database) = graded(&mut lab, scope, &designs)?;
    let author = lab.state.author.clone().or_else(|| git(&lab.root, &["config", "user.name"]));
    let (author, design) = (author.filter(|it| !it.is_empty()), design_notes::sections(&lab.root)?);
    let is_claimed =
        |it: &Folder| folders.iter().any(|own| paths::program(own) == paths::program(it));
    let repairs = repairs::chosen(&lab.root, &|folder| is_claimed(folder) && !folder.is_warm_up())?;
    let shifts = shifts::entries(&lab.root, &claims.shifts)?;
    let note = design_notes::read(&lab.root, design_notes::FILE)?.unwrap_or_default();
    let (lab, claims, folders, is_our_design) =
        (&lab, &claims, &*folders, authorship::is_our_text(&note));
    let store = Snapshot::of(&lab.root, lab.named(Some(STORE))?, Links::Skip);
    let mut portfolio = Portfolio {
        lab,
        claims,
        folders,
        store,
        author,
        design,
        is_our_design,
        repairs,
        designs,
        shifts,
        database,
    };
    if export.is_some() {
        portfolio.store = export::sources(&portfolio)?;
    }
    write_charts(&portfolio)?;
    if let Some(export) = export {
        super::say(&export.write(&portfolio, &advice(&portfolio))?)?;
        return Ok(0);
    }
    write(&portfolio)?;
    super::say(&format!(
        "Your portfolio has {}:\n\n  {README}\n  {PAGE}\n  {WORKFLOW}\n\n{}Publish this directory \
         as a git repository. Anyone can verify a clone with:\n\n  {}\n",
        contents(&portfolio),
        omissions(&portfolio) + &leftover_instructions(&portfolio) + &advice(&portfolio),
        portfolio.command()
    ))?;
    Ok(0)
}

/// Keeps the options for later reports.
fn remember(options: &Report, state: &mut State) -> Result<()> {
    options.remember(&mut state.author, &mut state.assistants, &mut state.splitbrain_url)?;
    state.demo_url = options.demo_url.clone().or(state.demo_url.take());
    state.demo_url.iter().try_for_each(|url| repository::check_url(url))
}

impl Report {
    /// Updates the saved options that a lab and a database both have.
    fn remember(
        &self,
        author: &mut Option<String>,
        assistants: &mut Option<String>,
        splitbrain_url: &mut Option<String>,
    ) -> Result<()> {
        *author = self.author.clone().or(author.take());
        *splitbrain_url = self.splitbrain_url.clone().or(splitbrain_url.take());

        if let Some(statement) = &self.assistants {
            let statement = Vec::from_iter(statement.split_whitespace()).join(" ");
            ensure!(
                width(&statement) <= ASSISTANTS_MAX,
                "--assistants takes up to {ASSISTANTS_MAX} characters; put the details in {README}"
            );
            *assistants = Some(statement).filter(|it| !it.is_empty());
        }

        splitbrain_url.iter().try_for_each(|url| repository::check_url(url))
    }
}

/// Suggests each of these options that has never been given.
fn missing_options(author: Option<&str>, assistants: Option<&str>, url: Option<&str>) -> String {
    let options = [
        (author, "To put your name on it, add --author NAME.\n"),
        (assistants, "To say how you used AI assistants, if at all, add --assistants \"...\".\n"),
        (url, "To tell readers where to get splitbrain, add --splitbrain-url URL.\n"),
    ];
    options.iter().filter(|(value, _)| value.is_none()).map(|(_, advice)| *advice).collect()
}

/// The learner's own statement. Saying nothing must not read as having used none.
fn assistants(statement: Option<&str>) -> String {
    format!("**How I used AI assistants:** {}", markdown::text(statement.unwrap_or("Not stated.")))
}

/// The command that installs splitbrain, if the learner has given its URL.
fn install(url: Option<&str>) -> String {
    url.map(|url| format!("cargo install --locked --git {url} splitbrain-cli\n"))
        .unwrap_or_default()
}

/// What the portfolio contains, such as `2 exercises, plus 1 library analysis`.
fn contents(portfolio: &Portfolio<'_>) -> String {
    let Portfolio { claims, folders, designs, .. } = portfolio;
    let shown: Vec<_> = folders.iter().copied().filter(|folder| portfolio.shows(folder)).collect();
    let others = analyses::counted(overview::counted(&shown), &claims.analyses);
    let database = portfolio.database.as_ref().map(|_| "your database".into());
    let parts =
        [database, shifts::counted(&claims.shifts), Some(others), scaling::counted(designs)];
    listed(&Vec::from_iter(parts.into_iter().flatten().filter(|it| !it.is_empty())))
}

fn write_charts(portfolio: &Portfolio<'_>) -> Result<()> {
    let Portfolio { lab, claims, .. } = portfolio;
    if portfolio.has_store() {
        let svg = diagram::svg(&portfolio.implemented(), portfolio.servers());
        paths::write(&lab.root.join(sections::ARCHITECTURE), svg)?;
    }
    if let Some(chart) = charts::scaling(&charts::throughputs(claims)) {
        paths::write(&lab.root.join(sections::SCALING), chart)?;
    }
    if let Some((_, folder)) = portfolio.overload() {
        paths::write(&lab.root.join(sections::OVERLOAD), charts::overload(lab, folder)?)?;
    }
    Ok(())
}

fn write(portfolio: &Portfolio<'_>) -> Result<()> {
    let Portfolio { lab, claims, .. } = portfolio;
    if !portfolio.designs.is_empty() {
        scaling::write_files(&lab.root, &portfolio.designs)?;
    }
    shifts::write_files(&lab.root, &portfolio.shifts)?;
    let url = lab.state.splitbrain_url.as_deref();
    let has_shop = portfolio.folders.iter().any(|folder| folder.kind.package == Package::Shop);
    repository::write_workflow(
        &lab.root,
        url,
        portfolio.command(),
        has_shop || !claims.analyses.is_empty() || !claims.shifts.is_empty(),
    )?;
    let text = opening::markdown(portfolio) + &portfolio.sections();
    let text = markdown::without_repeated_pictures(text);
    let published = links::publish(&lab.root, &text)?;
    for warning in &published.warnings {
        write_err(&format!("warning: {warning}\n"))?;
    }
    let html = markdown::html(&published.markdown, &lab.root);
    paths::write(&lab.root.join(PAGE), page::page(&opening::title(portfolio), &html, claims))?;
    Readme::read(&lab.root)?.write(&lab.root, &published.markdown)
}

/// Explains why the portfolio lacks an exercise, or a picture to open with.
fn omissions(portfolio: &Portfolio<'_>) -> String {
    let mut text = String::new();
    for folder in portfolio.folders.iter().filter(|folder| !portfolio.shows(folder)) {
        _ = writeln!(text, "It leaves out {}, which is only a warm-up.", folder.name);
    }
    if let Some(database) = &portfolio.database {
        text += &database.advice;
    } else if opening::highlight(portfolio).is_none() {
        text += "To open it with a picture, mitigate an outage in: splitbrain watch shift\n";
    }
    text
}

/// What the portfolio lacks, and only the learner can add.
fn advice(
    Portfolio { lab, claims, folders, author, design, repairs, designs, .. }: &Portfolio<'_>,
) -> String {
    let State { assistants, splitbrain_url, .. } = &lab.state;
    let mut text =
        missing_options(author.as_deref(), assistants.as_deref(), splitbrain_url.as_deref());
    let (steps, _) = steps_and_exercises(folders);
    for (heading, section) in design_notes::QUOTED.iter().zip(design) {
        if section.is_empty() && !steps.is_empty() {
            _ = writeln!(
                text,
                "{} has no text under the heading {heading}, or only a placeholder.",
                design_notes::FILE
            );
        }
    }
    for folder in folders.iter().filter(|folder| folder.kind.hides_cause) {
        text += &postmortem::advice(&lab.root, &postmortem::file(folder)).unwrap_or_else(|| {
            format!("The runs for your post-mortem are in portfolio/{}/.\n", folder.name)
        });
    }
    text += &shifts::advice(&lab.root, &claims.shifts);
    text.extend(designs.iter().map(Design::advice));
    if let Some(first) = repairs.first().filter(|it| it.note.is_none()) {
        _ = writeln!(
            text,
            "To feature a failure in the report, describe its cause and what you learned in a \
             file such as {}/{NOTE}.",
            first.place
        );
    }
    if git(&lab.root, &["ls-files", "--", paths::LIBRARY, "solutions"]).is_some() {
        text += "Git is tracking the course's library or solutions. To track only your work:\n  git \
             rm -rq --cached . && git add -A\n";
    }
    if text.is_empty() { text } else { text + "\n" }
}

/// Names the files that still have the course's TODO comments for finished steps.
fn leftover_instructions(Portfolio { lab, store, .. }: &Portfolio<'_>) -> String {
    let finished = project().steps().filter(|step| lab.is_done(step));
    let markers = Vec::from_iter(finished.map(|step| format!("{}:", step.layout.todo)));
    let mut text = String::new();
    for file in store.files.keys().filter(|file| store.is_code(file)) {
        if markers.iter().any(|marker| store.text(file).contains(marker)) {
            _ = writeln!(
                text,
                "Delete the TODO comments for finished steps in {}.",
                file.display()
            );
        }
    }
    text
}

/// The claims of the present programs, the exercise or step of each, and the database.
fn graded(
    lab: &mut Lab,
    scope: Scope,
    designs: &[Design],
) -> Result<(Claims, Vec<&'static Folder>, Option<Showcase>)> {
    let stop = Interrupt::on_signals()?;
    let (claimed, folders) = graded_solutions(lab, scope, stop.flag())?;
    let mut claims = Claims::new(&lab.root, claimed);
    claims.designs = designs.iter().map(Design::claim).collect();
    let mut database = None;
    if scope == Scope::Everything {
        database = Showcase::of_lab(lab, stop.flag())?;
        claims.database = database.as_ref().map(|showcase| showcase.claim.clone());
        claims.analyses = analyses::claims(&lab.root)?;
        claims.shifts = shifts::claims(&lab.root, stop.flag())?;
    }
    if claims.is_empty() {
        bail!(
            "a report needs at least one exercise with the 'correct' medal, a finished shift or \
             analysis, or a saved design in designs/"
        );
    }
    let (steps, _) = steps_and_exercises(&folders);
    if !steps.is_empty() {
        claims.extensions = passing_extensions(lab, stop.flag())?;
    }
    lab.save()?;
    Ok((claims, folders, database))
}

fn graded_solutions(
    lab: &mut Lab,
    scope: Scope,
    stop: &AtomicBool,
) -> Result<(Vec<Claim>, Vec<&'static Folder>)> {
    let session = Session::here(false);
    let meter = Meter { on: session.progress };
    let tell = |name: &'static str, step| meter.show(name, step);
    let mut exam = Exam::new(session.style, stop, &tell);
    let (mut folders, mut claimed) = (Vec::new(), Vec::new());
    for folder in lessons() {
        let is_shared = folder.kind.package == Package::Store;
        if scope == Scope::Store && !is_shared {
            continue;
        }
        let is_expected = may_pass(lab, folder);
        if !is_expected
            && (scope == Scope::Store || !unchecked_work::may_be_solved(lab, folder, &folders))
        {
            continue;
        }
        let program = lab.snapshot(folder);
        let saved = cache::load(&lab.root, &program, folder.name);
        // A sandboxed test is deterministic, but a dependency may have changed unseen.
        let is_proven = lab.held_by(folder, &program.version()).contains(&Medal::Proven);
        let is_settled = is_proven && folder.kind.is_sandboxed && program.dependencies.is_empty();
        if let Some(graded) = saved.filter(|_| is_settled || scope == Scope::Store) {
            warn_of_links(lab, folder, &program)?;
            claimed.push(Claim::new(lab, folder, &graded)?);
            folders.push(folder);
            continue;
        }
        let is_long = scope == Scope::Everything || lab.has(folder, Medal::Proven);
        let last = if is_long { Medal::Proven } else { Medal::Efficient };
        let examined = exam.grade(lab, folder, last);
        meter.clear();
        let examined = match examined {
            // An exercise that was only started may need programs that aren't installed.
            Err(why) if !is_expected => {
                write_err(&format!("warning: left out {}: {why:#}\n", folder.name))?;
                continue;
            }
            examined => examined?,
        };
        if let Some(claim) = claim(lab, folder, &examined, stop)? {
            claimed.push(claim);
            folders.push(folder);
        } else if is_expected || !is_shared {
            let name = folder.name;
            write_err(&format!(
                "warning: left out {name}, which doesn't pass\n  To see why, run: splitbrain check {name}\n"
            ))?;
        }
    }
    Ok((claimed, folders))
}

/// Records a grade, and returns its claim if it earned a medal.
fn claim(
    lab: &mut Lab,
    folder: &'static Folder,
    examined: &Examined,
    stop: &AtomicBool,
) -> Result<Option<Claim>> {
    ensure!(!matches!(examined.outcome, Outcome::Stopped), "interrupted");
    // Unfinished work must not end up in the journal as a failed attempt.
    if !lab.has(folder, Medal::Correct) && !examined.outcome.wins(Medal::Correct) {
        return Ok(None);
    }
    let Some(graded) = examined.outcome.grades() else {
        let why = text_and_status(&examined.outcome).0;
        bail!("{} earned a medal earlier, but can no longer be graded:\n{why}", folder.name);
    };
    examined.record(lab, Record::Verify)?;
    if !lab.has(folder, Medal::Correct) {
        return Ok(None);
    }
    warn_of_links(lab, folder, &examined.snapshot)?;
    let postmortem = incidents::Postmortem::record(lab, folder, stop)?;
    Ok(Some(Claim { postmortem, ..Claim::new(lab, folder, graded)? }))
}

/// Whether the learner's recorded progress suggests that an exercise or step passes.
fn may_pass(lab: &Lab, folder: &Folder) -> bool {
    if folder.is_optional() {
        let is_listed = mechanisms::ALL.iter().any(|it| it.test == folder.name);
        return is_listed && lab.has(folder, Medal::Efficient);
    }
    if lab.has(folder, Medal::Correct) {
        return true;
    }
    let Some(stage) = folder.stage() else {
        // A failed check takes the medals away, but the learner may have restored their fix since.
        // Our solution only appears once an exercise has been solved.
        return lab.root.join(paths::solution(folder)).exists();
    };
    // Steps share their program, so the work on one may have fixed another.
    let is_tried = lab.state.exercise.contains_key(folder.name) && lab.has_begun_project();
    // A server that was adopted early, for an extension, lacks the node that its tests need.
    let can_run = folder.kind.harness != Harness::Servers || lab.is_ready_for(stage);
    is_tried || (lab.is_ours(stage) && can_run)
}

/// Retests the extensions that have passed before.
fn passing_extensions(lab: &Lab, stop: &AtomicBool) -> Result<Vec<String>> {
    let mut passing = Vec::new();
    for extension in lab.state.extensions.iter().filter_map(|name| Extension::named(name)) {
        let name = extension.name;
        match extensions::test(lab, extension, None, stop) {
            Ok(tested) if tested.passed => passing.push(name.into()),
            Err(why) if stop.load(Ordering::Relaxed) => return Err(why),
            _ => write_err(&format!(
                "warning: {name} no longer passes, so it was left out; run 'splitbrain check \
                 {name}' to see why\n"
            ))?,
        }
    }
    Ok(passing)
}

/// Says so if `verify` would not find a file of the program.
fn warn_of_links(lab: &Lab, folder: &Folder, program: &Snapshot) -> Result<()> {
    let found = Snapshot::of(&lab.root, folder, Links::Skip).files;
    if let Some(file) = program.files.keys().find(|file| !found.contains_key(*file)) {
        let file = file.display();
        write_err(&format!(
            "warning: 'splitbrain verify' does not follow symlinks, so it will not see {file}\n"
        ))?;
    }
    Ok(())
}

/// The state of splitbrain's sources, which is part of a report. It is equal for equal sources, on
/// every machine.
fn sources() -> String {
    format!("sources {}", splitbrain_sources::fingerprint())
}

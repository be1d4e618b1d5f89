//! The course, from a learner's side: `init`, `watch`, `list`, `check`, `hint`, `reset`,
//! `progress`, `grade`.
//!
//! PROBLEM     A learner who has an idea must get the verdict at once, without steps that distract
//!             from the idea.
//! IDEA        The learner has a folder of their own, one file to edit, and a loop: save the file,
//!             read the verdict.
//! RULES       The main functions of `watch` are also commands, for learners who work in another
//!             way. The verdict is the same in both cases.
//! READ NEXT   commands/lab.rs → commands/init.rs → commands/judge.rs → commands/watch.rs

mod blank;
mod confine;
mod desk;
mod dev;
mod difference;
mod encoded;
mod files;
mod fold;
mod foreign;
mod function;
mod grade;
mod init;
mod judge;
mod lab;
mod linked;
mod pages;
mod report;
mod served;
mod texts;
mod version;
mod watch;

use std::collections::BTreeSet;
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail};
use clap::Args;
use splitbrain_interrupt::Interrupt;
use splitbrain_lab::exercise::{Measure, Medal, Standing};
use splitbrain_lab::{Session, Style, write_err, write_out};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_sim::Recipe;

use crate::{Folder, exercises};
use judge::{Job, Outcome, Step};
use lab::{Lab, Record};

pub use dev::{Dev, dev};
pub use grade::{Grade, grade};
pub use init::init;
pub use lab::find;
pub use report::{Verify, report, verify};
pub use served::served;
pub use watch::{OpenPage, watch};

/// The default folder of `init`.
pub const LAB: &str = "splitbrain-lab";

/// Whether the program was started in a lab folder.
pub fn in_lab() -> bool {
    matches!(Lab::find(), Ok(Some(_)))
}

/// Whether all names are exercises, and none is a file. Then `check` grades exercises, and does not
/// judge histories.
pub fn are_exercises(names: &[PathBuf]) -> bool {
    let is_exercise = |path: &PathBuf| {
        let name = path.to_str().unwrap_or_default();
        !path.is_file() && exercises().iter().any(|folder| folder.name == name)
    };
    in_lab() && names.iter().all(is_exercise)
}

/// In a lab folder: an error for the first name that is neither a file nor an exercise, if it looks
/// like the name of an exercise.
pub fn misspelled(names: &[PathBuf]) -> Option<anyhow::Error> {
    let missing = names.iter().filter(|path| !path.exists()).filter_map(|path| path.to_str());
    let mut words = missing.filter(|name| *name != "-" && !name.contains(['/', '.']));
    words.find_map(|name| lab::find(name).err()).filter(|_| in_lab())
}

/// In a lab folder: the exercise that was probably meant by a wrong command.
pub fn meant_exercise(typed: &str) -> Option<&'static str> {
    lab::nearest_exercise(typed).filter(|_| in_lab())
}

/// The number of columns of the terminal; `None` if the output goes elsewhere.
fn columns() -> Option<usize> {
    let term = console::Term::stdout();
    let (_, columns) = term.size_checked()?;
    term.is_term().then(|| usize::from(columns))
}

/// The width of a page for people: that of the terminal, but not more than the usual one.
fn page_columns() -> usize {
    columns().unwrap_or(COLUMNS).min(COLUMNS)
}

/// Prints a text. On a terminal, its lines are broken between words.
fn say(text: &str) -> Result<()> {
    let text = columns().map_or_else(|| text.to_owned(), |columns| fold::fold(text, columns));
    Ok(write_out(&text)?)
}

/// Lists the exercises with their medals.
pub fn list() -> Result<u8> {
    let lab = Lab::here()?;
    say(&pages::list(&lab))?;
    Ok(0)
}

/// Shows the learner's progress.
pub fn progress() -> Result<u8> {
    let lab = Lab::here()?;
    say(&format!("{}\n{}", pages::list(&lab), pages::bar(&lab)))?;
    Ok(0)
}

/// Grades exercises for all medals, and records the results.
pub fn check(names: &[PathBuf], all: bool, json: bool) -> Result<u8> {
    let checked = check_for_medals(names, all, json);
    desk::clear();
    checked
}

fn check_for_medals(names: &[PathBuf], all: bool, json: bool) -> Result<u8> {
    let mut lab = Lab::here()?;
    let folders: Vec<&'static Folder> = match (all, names) {
        (true, _) => exercises().iter().collect(),
        (false, []) => vec![lab.current()?],
        (false, names) => names
            .iter()
            .map(|name| lab::find(name.to_str().unwrap_or_default()))
            .collect::<Result<_>>()?,
    };
    let session = Session::here(json);
    let stop = Interrupt::on_signals()?;
    let mut worst = 0;
    for folder in folders {
        let job = Job {
            lab: &lab,
            folder,
            exercise: folder.exercise.clone(),
            prove: true,
            style: session.style,
            foreign: None,
        };
        let meter = Meter { on: session.progress };
        let version = lab.version(folder);
        let outcome = job.run(stop.flag(), &|step| meter.show(folder.name, step))?;
        meter.clear();
        let (mut text, status) = text_and_status(&outcome);
        if let Outcome::Graded(graded) = &outcome {
            let noted = lab.note(graded, &version, Record::Verify);
            if let Err(why) = &noted {
                text += &pages::not_kept(why);
            }
            text += &pages::next(graded, &noted);
        }
        if json {
            if let Outcome::Graded(graded) = &outcome {
                write_out(&format!("{}\n", serde_json::to_string(graded)?))?;
            }
            write_err(&text)?;
        } else {
            say(&text)?;
        }
        if matches!(outcome, Outcome::Stopped) {
            return Ok(splitbrain_runner::COULD_NOT_RUN);
        }
        worst = worst.max(status);
    }
    Ok(worst)
}

/// The outcome as text, and its exit status.
fn text_and_status(outcome: &Outcome) -> (String, u8) {
    match outcome {
        Outcome::Graded(graded) => {
            let is_short =
                Medal::ALL.iter().any(|medal| graded.standing(*medal) == Standing::Missed);
            let status = graded.verdict.exit_status().max(u8::from(is_short));
            (graded.screen.clone(), status)
        }
        Outcome::Refused(refused) => (pages::refused(refused), splitbrain_runner::COULD_NOT_RUN),
        Outcome::Failed(why) => (format!("error: {why}"), splitbrain_runner::COULD_NOT_RUN),
        Outcome::Stopped => ("stopped\n".into(), splitbrain_runner::COULD_NOT_RUN),
    }
}

/// A progress line on a terminal.
struct Meter {
    on: bool,
}

impl Meter {
    fn show(&self, name: &str, step: Step) {
        if self.on {
            let room = page_columns().saturating_sub(1);
            let text = fold::first_words(&pages::step(name, step), room);
            let _ = write_err(&format!("\r\x1b[2K{text}"));
        }
    }

    fn clear(&self) {
        if self.on {
            let _ = write_err("\r\x1b[2K");
        }
    }
}

/// Replays a recipe of an exercise with the learner's own node; `None` if the recipe belongs to no
/// exercise.
pub fn replay(recipe: &Recipe, file: &Path, events: usize, json: bool) -> Result<Option<u8>> {
    let folder = exercises().iter().find(|folder| folder.name == recipe.program);
    let (Some(lab), Some(folder)) = (Lab::find()?, folder) else { return Ok(None) };
    let exercise = folder.exercise.clone();
    let job = Job { lab: &lab, folder, exercise, prove: false, style: style(), foreign: None };
    job.replay(file, events, json, &AtomicBool::new(false)).map(Some)
}

/// Runs a recipe of an exercise with the learner's own node, and writes the run into this folder.
/// Returns false if the recipe belongs to no exercise.
pub fn rerun(recipe: &Recipe, run: &Path) -> Result<bool> {
    let folder = exercises().iter().find(|folder| folder.name == recipe.program);
    let (Some(lab), Some(folder)) = (Lab::find()?, folder) else { return Ok(false) };
    let exercise = folder.exercise.clone();
    let job = Job { lab: &lab, folder, exercise, prove: false, style: style(), foreign: None };
    job.rerun_in(recipe, run, &AtomicBool::new(false)).map(|()| true)
}

/// Runs the learner's program for an exercise with these arguments.
///
/// # Errors
/// When the current folder has no such exercise, or the program fails.
#[doc(hidden)]
pub fn run_exercise(name: &str, words: &[String]) -> Result<()> {
    let folder = exercises().iter().find(|folder| folder.name == name);
    let (Some(lab), Some(folder)) = (Lab::find()?, folder) else { bail!("no exercise {name:?}") };
    let exercise = folder.exercise.clone();
    let job = Job { lab: &lab, folder, exercise, prove: false, style: style(), foreign: None };
    job.run_with(words, &AtomicBool::new(false))
}

/// The type of the learner's node in this exercise; `None` if there is no such exercise here.
pub fn node_type(exercise: &str) -> Result<Option<String>> {
    let folder = exercises().iter().find(|folder| folder.name == exercise);
    let (Some(lab), Some(folder)) = (Lab::find()?, folder) else { return Ok(None) };
    let text = std::fs::read_to_string(lab.root.join(Lab::source(folder)))?;
    Ok(splitbrain_builder::node_type(&text).map(String::from))
}

/// The exercises of the lab folder around the current folder, each with its workload.
pub fn exercises_here() -> Vec<(&'static str, &'static str)> {
    let all = if in_lab() { exercises() } else { &[] };
    all.iter().map(|folder| (folder.name, &*folder.exercise.workload)).collect()
}

/// Checks that a node for this exercise can run by itself: as a server, or in another language.
pub fn runs_alone(folder: &Folder) -> Result<()> {
    let (name, terms) = (folder.name, folder.terms());
    if folder.is_function() {
        bail!("{name} is a function in Rust, not a node that runs: splitbrain check {name}");
    }
    if let Some(given) = terms.given.first().and_then(|path| path.rsplit("::").next()) {
        bail!(
            "{name} needs the given node {given} beside yours, so it runs only in Rust and in the \
             simulator: splitbrain check {name}"
        );
    }
    if terms.stages.iter().any(|stage| !stage.deployments.is_empty()) {
        bail!(
            "the nodes of {name} learn their jobs from the simulator, so they run only in Rust \
             and there: splitbrain check {name}"
        );
    }
    Ok(())
}

/// The ids of the costs that exercises limit.
pub fn limits() -> impl Iterator<Item = &'static str> {
    static NAMED: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
        let stages = exercises().iter().flat_map(|folder| folder.terms().stages);
        stages
            .flat_map(|it| it.all_limits().map(|it| it.name.clone()).collect::<Vec<_>>())
            .collect()
    });
    let measures = Measure::ALL.map(Measure::id);
    let named = NAMED.iter().map(String::as_str).filter(move |name| !measures.contains(name));
    measures.into_iter().chain(named)
}

/// The page on a limit; `None` if there is no limit with this name.
pub fn explain(limit: &str) -> Option<String> {
    let measure = Measure::ALL.into_iter().find(|measure| measure.id() == limit);
    measure.map(pages::measure).or_else(|| texts::named_limit(limit))
}

/// Shows the next hint for the last finding.
pub fn hint(name: Option<&str>) -> Result<u8> {
    let mut lab = Lab::here()?;
    let folder = name.map_or_else(|| lab.current(), lab::find)?;
    let next = (lab.tried(folder).hints + 1).min(pages::HINTS);
    say(&give_hints(&mut lab, folder, 1..=next))?;
    Ok(0)
}

/// Returns these hints, and records that they were given.
fn give_hints(lab: &mut Lab, folder: &'static Folder, numbers: RangeInclusive<usize>) -> String {
    let tried = lab.state.exercise.entry(folder.name.into()).or_default();
    if tried.finding.is_some() {
        tried.hints = tried.hints.max(*numbers.end());
    }
    let text = pages::hint(folder, tried, numbers, page_columns());
    // Without a record, the next call in another process shows the same hints again.
    let _ = lab.save();
    text
}

#[derive(Args, Debug)]
#[command(after_help = "Examples: splitbrain reset echo\n\
    \x20         splitbrain reset abd --blank\n\
    \x20         splitbrain reset efficient-broadcast --carry")]
pub struct Reset {
    /// The exercise [default: the current one]
    name: Option<String>,
    /// Start from your own solution of the exercise that this one builds on
    #[arg(long, conflicts_with = "blank")]
    carry: bool,
    /// Start from a blank page: only the signatures of the handlers are given
    #[arg(long)]
    blank: bool,
}

/// Restores the original file of an exercise, and keeps a copy of the current one.
pub fn reset(options: &Reset) -> Result<u8> {
    let lab = Lab::here()?;
    let folder = options.name.as_deref().map_or_else(|| lab.current(), lab::find)?;
    let said = if options.carry {
        carry(&lab, folder)?
    } else if options.blank {
        blank_page(&lab, folder)?
    } else {
        reset_exercise(&lab, folder)?
    };
    say(&said)?;
    Ok(0)
}

fn reset_exercise(lab: &Lab, folder: &Folder) -> Result<String> {
    let kept = begin_with(lab, folder, folder.skeleton)?;
    Ok(format!("{} has its original text again; {kept}", Lab::source(folder).display()))
}

/// Starts an exercise with nothing but the signatures of the handlers.
fn blank_page(lab: &Lab, folder: &Folder) -> Result<String> {
    let page = blank::page(folder).context("this exercise has no blank page")?;
    let kept = begin_with(lab, folder, &page)?;
    Ok(format!("{} is a blank page now; {kept}", Lab::source(folder).display()))
}

/// Starts an exercise with the learner's own solution of the exercise that it builds on.
fn carry(lab: &Lab, folder: &Folder) -> Result<String> {
    let Some(earlier) = &folder.settings.continues else {
        let all = exercises().iter().filter(|one| one.settings.continues.is_some());
        let names: Vec<&str> = all.map(|one| one.name).collect();
        bail!(
            "{} starts from its own skeleton; --carry works for {}",
            folder.name,
            names.join(" and ")
        );
    };
    let earlier = lab::find(earlier)?;
    if !lab.has(earlier, Medal::Correct) {
        bail!("{} builds on {}, which you have not solved yet", folder.name, earlier.name);
    }
    let (from, to) = (Lab::source(earlier), Lab::source(folder));
    let own = fs::read_to_string(lab.root.join(&from))
        .with_context(|| format!("{} cannot be read", from.display()))?;
    let kept = begin_with(lab, folder, &own)?;
    let mut said = format!("{} starts with your {}; {kept}", to.display(), from.display());
    if earlier.settings.workload != folder.settings.workload {
        // The requests are different here, and the new parts for them are in the skeleton.
        let skeleton = to.with_file_name("skeleton.rs");
        fs::write(lab.root.join(&skeleton), folder.skeleton)
            .with_context(|| format!("{} cannot be written", skeleton.display()))?;
        said +=
            &format!("the given parts of this exercise are in {}: copy them\n", skeleton.display());
    }
    Ok(said)
}

/// Writes this text to the file of an exercise. Returns a sentence that says where the previous
/// text is.
fn begin_with(lab: &Lab, folder: &Folder, text: &str) -> Result<String> {
    let source = Lab::source(folder);
    let file = lab.root.join(&source);
    let mut said = String::from("there was no earlier version\n");
    if file.exists() {
        let backup = free_name(&file)?;
        fs::rename(&file, &backup).with_context(|| format!("{} cannot be kept", file.display()))?;
        let kept = backup.strip_prefix(&lab.root).unwrap_or(&backup);
        said = format!("your version is in {}\n", kept.display());
    }
    fs::write(&file, text).with_context(|| format!("{} cannot be written", file.display()))?;
    Ok(said)
}

/// An unused name for a copy of the file.
fn free_name(file: &Path) -> Result<PathBuf> {
    for number in 1..10_000 {
        let name = file.with_extension(format!("rs.{number}"));
        if !name.exists() {
            return Ok(name);
        }
    }
    bail!("{} has ten thousand copies already; delete some", file.display())
}

/// The style of the texts on this terminal.
fn style() -> Style {
    Session::here(false).style
}

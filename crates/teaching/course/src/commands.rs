//! The course, from a learner's side: `init`, `watch`, `list`, `check`, `hint`, `reset`,
//! `progress`, `grade`, `adopt`.
//!
//! PROBLEM     A learner who has an idea must get the verdict at once, without steps that distract
//!             from the idea.
//! IDEA        The learner has a folder of their own, a program to edit, and a loop: save a file,
//!             read the verdict.
//! RULES       The main functions of `watch` are also commands, for learners who work in another
//!             way. The verdict is the same in both cases.
//! READ NEXT   commands/lab.rs → commands/init.rs → commands/grading.rs → commands/watch.rs

mod analysis;
mod check;
mod database;
mod dev;
mod grade;
mod grading;
mod init;
mod keys;
mod lab;
mod note;
mod portfolio;
mod progress;
mod reset;
mod serve;
mod shift;
mod shop;
mod store;
mod terminal_pages;
mod watch;
mod wrap;

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail};
use splitbrain_report::Style;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::Session;
use splitbrain_search::grade::Clusters;
use splitbrain_sim::Recipe;
use splitbrain_sim::measures::COSTS;
use splitbrain_term::write_out;
use splitbrain_term::{clear_status, show_status, terminal_columns};

use crate::folder::{Folder, exercises};
use crate::project::{STORE, lessons, project};
use crate::shop::SHOP;
use grading::build::Build;
use grading::outcome::{Outcome, Step};
use grading::real_servers::extensions::Extension;
use grading::rerun::Rerun;
use lab::Lab;

pub use check::check;
pub use database::{Database, init_database};
pub use dev::{Dev, dev};
pub use grade::{Grade, grade};
pub use grading::real_servers::{Site, grade_servers};
pub use lab::find;
pub use lab::trust::{Code, Consent};
pub use note::{Note, note};
pub use portfolio::{DesignNote, Report, Verify, report, verify};
pub use reset::{Reset, reset};
pub use serve::http_proxy::{ProxyOptions, proxy_exercise, serve_proxy};
pub use serve::node::served;
pub use serve::proof_checker::{BLOCK_HEADERS, serve_proof_checker};
pub use serve::shop::{Service, built_service, service_exercise};
pub use serve::store::{built_store, is_store, serve_store};
pub use serve::store::{store_can_change_members, store_cluster_size};
pub use serve::tap::{TAP, pinged_program, serve_tap};
pub use shift::{ShiftCommand, patched_shift_code, run_shift_command, shift_arguments};
pub use shop::{IncidentReplay, is_incident, replay_incident};
pub use store::adopt::{Adopt, adopt};
pub use store::carried_raft::node as carried_node;
pub use watch::{OpenPage, watch};

/// The default folder of `init`.
pub const LAB: &str = "splitbrain-lab";

/// Creates a lab directory, a library analysis inside the current one, or the guide's demos.
pub fn init(folder: &Path) -> Result<u8> {
    if let Some(directory) = init::demos::at(folder) {
        return init::demos::init(directory);
    }
    if analysis::is_directory(folder) {
        return analysis::offer();
    }
    analysis::Analysis::at(folder).map_or_else(|| init::init(folder), |analysis| analysis.init())
}

/// Whether the program was started in a lab folder.
pub fn in_lab() -> bool {
    matches!(Lab::find(), Ok(Some(_)))
}

/// Whether all names are exercises, and none is a file. Then `check` grades exercises, and does not
/// judge histories.
pub fn are_exercises(names: &[PathBuf]) -> bool {
    let is_exercise = |path: &PathBuf| {
        let name = path.to_str().unwrap_or_default();
        !path.is_file()
            && ([STORE, SHOP].contains(&name)
                || Extension::named(name).is_some()
                || analysis::Analysis::at(path).is_some()
                || lessons().any(|folder| folder.name == name))
    };
    in_lab() && names.iter().all(is_exercise)
}

/// In a lab folder: an error for the first name that is neither a file nor an exercise, if it looks
/// like the name of an exercise.
pub fn misspelled(names: &[PathBuf]) -> Option<anyhow::Error> {
    let missing = names.iter().filter(|path| !path.exists()).filter_map(|path| path.to_str());
    let mut words =
        missing.filter(|name| !["-", STORE, SHOP].contains(name) && !name.contains(['/', '.']));
    words.find_map(|name| lab::find(name).err()).filter(|_| in_lab())
}

/// In a lab folder: the exercise that was probably meant by a wrong command.
pub fn meant_exercise(typed: &str) -> Option<&'static str> {
    lab::nearest_exercise(typed).filter(|_| in_lab())
}

/// The width of a page for people: that of the terminal, but not more than the usual one.
fn page_columns() -> usize {
    terminal_columns().unwrap_or(COLUMNS).min(COLUMNS)
}

/// Prints a text. On a terminal, its lines are broken between words.
fn say(text: &str) -> Result<()> {
    let text =
        terminal_columns().map_or_else(|| text.to_owned(), |columns| wrap::fold(text, columns));
    Ok(write_out(&text)?)
}

/// Lists the path, or the current track, with its medals.
pub fn list() -> Result<u8> {
    let lab = Lab::here()?;
    say(&progress::overview::list(&lab))?;
    Ok(0)
}

/// Shows the learner's progress.
pub fn progress() -> Result<u8> {
    let lab = Lab::here()?;
    say(&format!(
        "{}\n{}",
        progress::overview::everything(&lab),
        progress::overview::bar(&lab, progress::route::Route::Path)
    ))?;
    Ok(0)
}

/// The outcome as text, and its exit status.
fn text_and_status(outcome: &Outcome) -> (String, u8) {
    match outcome {
        Outcome::Graded(graded) => (graded.screen.clone(), graded.exit_status()),
        Outcome::Refused(refused) => {
            let hint =
                terminal_pages::compiler_hint(refused).map(|it| wrap::fold(&it, page_columns()));
            (
                terminal_pages::refused(refused) + &hint.unwrap_or_default(),
                splitbrain_runner::COULD_NOT_RUN,
            )
        }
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
            let text = wrap::first_words(&terminal_pages::step(name, step), room);
            show_status(&text);
        }
    }

    fn clear(&self) {
        if self.on {
            clear_status();
        }
    }
}

/// Replays a recipe of an exercise with the learner's own node; `None` if the recipe belongs to no
/// exercise.
pub fn replay(recipe: &Recipe, file: &Path, events: usize, json: bool) -> Result<Option<u8>> {
    let Some((lab, folder)) = program_here(&recipe.program)? else { return Ok(None) };
    Rerun::new(&lab, folder)?.replay(file, events, json).map(Some)
}

/// Runs a recipe of an exercise with the learner's own node, and writes the run into this folder.
/// Returns false if the recipe belongs to no exercise.
pub fn rerun(recipe: &Recipe, run: &Path) -> Result<bool> {
    let Some((lab, folder)) = program_here(&recipe.program)? else { return Ok(false) };
    Rerun::new(&lab, folder)?.rerun_in(recipe, run).map(|()| true)
}

/// Asks before a saved run or the viewer starts the code in someone else's lab directory.
pub fn approve_lab(consent: Consent) -> Result<()> {
    let Ok(root) = Lab::folder_here() else { return Ok(()) };
    if Code::lab(&root).is_known() {
        return Ok(());
    }

    let risk = "this compiles and runs the code in a lab that you have not worked in\n  \
                It has no sandbox, so it can access your files and the network:";
    let remedy = "run 'splitbrain check' there once, or replay with\n  --trust";
    consent.ask_with_remedy(risk, &[root.display().to_string()], remedy)
}

/// Whether a recipe names an exercise or step of the lab around the current directory.
pub fn is_exercise_here(name: &str) -> bool {
    matches!(program_here(name), Ok(Some(_)))
}

/// Builds the learner's present service, if this is the system file of an exercise on the shop.
pub fn build_service(system: &Path, consent: Consent) -> Result<()> {
    let is_own = |it: &&Folder| system.parent() == Some(&lab::paths::home(it));
    let (Some(folder), Some(lab)) = (crate::shop::all().iter().find(is_own), Lab::find()?) else {
        return Ok(());
    };
    approve_lab(consent)?;

    let (root, snapshot, stop) = (&*lab.root, &lab.snapshot(folder), &AtomicBool::new(false));
    let (colour, tell) = (style().colour, &|_| ());
    match (Build { root, folder, snapshot, colour, foreign: None, stop, tell }).service()? {
        Ok(_) => Ok(()),
        Err(outcome) => {
            bail!("failed to run your service:\n{}", text_and_status(&outcome).0.trim_end())
        }
    }
}

/// Runs the learner's program for an exercise with these arguments.
///
/// # Errors
/// When the current folder has no such exercise, or the program fails.
pub fn run_exercise(name: &str, words: &[String]) -> Result<()> {
    let Some((lab, folder)) = program_here(name)? else { bail!("unknown exercise {name:?}") };
    Rerun::new(&lab, folder)?.run_with(words)
}

/// The lab folder around the current folder, and the exercise or step that a recipe names. A store
/// that was started by hand has its own name in its recipes.
fn program_here(name: &str) -> Result<Option<(Lab, &'static Folder)>> {
    let store = || project().steps().last().filter(|_| name == STORE);
    let folder = || self_grading().find(|folder| folder.name == name).or_else(store);
    Ok(Lab::find()?.and_then(|lab| Some((lab, folder()?))))
}

/// The exercises and steps whose programs link the library, and so can run a recipe.
fn self_grading() -> impl Iterator<Item = &'static Folder> {
    exercises().iter().chain(project().steps())
}

/// The type of the learner's node in this exercise; `None` if there is no such exercise here.
pub fn node_type(exercise: &str) -> Result<Option<String>> {
    let folder = exercises().iter().find(|folder| folder.name == exercise);
    let (Some(lab), Some(folder)) = (Lab::find()?, folder) else { return Ok(None) };
    let text = std::fs::read_to_string(lab.root.join(Lab::source(folder)))?;
    Ok(splitbrain_builder::node_type(&text).map(String::from))
}

/// The exercises and steps of the lab folder around the current folder, each with its workload.
pub fn exercises_here() -> Vec<(&'static str, &'static str)> {
    let all = in_lab().then(self_grading).into_iter().flatten();
    all.map(|folder| (folder.name, &*folder.exercise.workload)).collect()
}

/// Checks that a node for this exercise can run by itself: as a server, or in another language.
pub fn runs_alone(folder: &Folder) -> Result<()> {
    let Folder { name, exercise, .. } = folder;
    if let Some(reason) = folder.kind.texts.not_a_node {
        bail!("{name} {reason}; try: splitbrain check {name}");
    }
    if let Some(given) = exercise.given.first().and_then(|path| path.rsplit("::").next()) {
        bail!(
            "{name} depends on the provided node {given}, so it runs only in the Rust simulator; \
             try: splitbrain check {name}"
        );
    }
    if exercise.all_clusters().any(|it| !it.deployments.is_empty()) {
        bail!(
            "the simulator assigns the node roles in {name}, so it runs only in the Rust \
             simulator; try: splitbrain check {name}"
        );
    }
    if splitbrain_builder::topics::of_workload(&folder.exercise.workload).is_some() {
        bail!(
            "the checker for {name} runs only in the Rust simulator; try: splitbrain check {name}"
        );
    }
    Ok(())
}

/// The ids of the costs that exercises limit, and the names of their checks.
pub fn limits() -> impl Iterator<Item = &'static str> {
    let clusters = lessons().flat_map(|folder| folder.exercise.all_clusters());
    let named = clusters.flat_map(Clusters::all_limits).filter(|limit| !limit.is_cost());
    let names = BTreeSet::from_iter(
        named.map(|limit| &*limit.name).chain(lab::shop_instructions::checks()),
    );
    COSTS.iter().map(|cost| cost.id).chain(names)
}

/// The page on a limit or a check; `None` if there is none with this name.
pub fn explain(limit: &str) -> Option<String> {
    let cost = COSTS.iter().find(|cost| cost.id == limit);
    cost.map(terminal_pages::cost)
        .or_else(|| lab::instructions::named_limit(limit))
        .or_else(|| lab::shop_instructions::check(limit))
}

/// Shows the next hint for the last finding.
pub fn hint(name: Option<&str>) -> Result<u8> {
    let mut lab = Lab::here()?;
    store::upgrade::run_if_trusted(&mut lab)?;

    let folder = lab.failing(lab.named(name)?);
    let next = (lab.tried(folder).hints + 1).min(terminal_pages::HINTS);
    say(&give_hints(&mut lab, folder, 1..=next))?;
    Ok(0)
}

/// Returns these hints, and records that they were given.
fn give_hints(lab: &mut Lab, folder: &'static Folder, numbers: RangeInclusive<usize>) -> String {
    let tried = lab.state.exercise.entry(folder.name.into()).or_default();
    if tried.finding.is_some() {
        tried.hints = tried.hints.max(*numbers.end());
    }
    let text = terminal_pages::hint(folder, tried, numbers, page_columns());
    // Without a record, the next call in another process shows the same hints again.
    let _ = lab.save();
    let code = lab.snapshot(folder);
    let note = lab::starters::note(folder, code.text(&lab::paths::source(folder)), &text);
    text + &note
}

/// The style of the texts on this terminal.
fn style() -> Style {
    Session::here(false).style
}

fn without_colours(text: &str) -> String {
    let mut parts = text.split('\x1b');
    let first = parts.next();
    first.into_iter().chain(parts.filter_map(|part| Some(part.split_once('m')?.1))).collect()
}

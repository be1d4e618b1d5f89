//! `watch`, `check`, `hint`, `replay` and `reset`, when their subject is `shift`.

use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::SystemTime;

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Args, Subcommand, ValueEnum};
use serde_json::json;
use splitbrain_core::{Fingerprint, Rng, Validity, quantity};
use splitbrain_term::{Interrupt, write_err, write_out};

use super::answer_sheet::answer_sheet;
use super::consent;
use super::directory::{DIRECTORY, Shift, TIMELINE};
use super::history::History;
use super::medal::Medal;
use super::outage::Outage;
use super::progress_line::Progress;
use super::prompt::{self, ServePages};
use super::scenario::Scenario;
use super::screens::{self, print};
use super::seeds::{self, FIRST_VARIED, SEEDS};
use super::weakness::Edition;
use super::workspace::{self, Workspace};
use crate::commands::lab::Lab;
use crate::commands::lab::backups::{KEPT, move_all};
use crate::shop::Language;

const SUBJECT: &str = "shift";
const COMMANDS: [&str; 5] = ["watch", "check", "hint", "replay", "reset"];

/// A command whose subject is a shift.
#[derive(Subcommand, Debug)]
pub enum ShiftCommand {
    /// Go on call for a live outage. Without --seed, resume your shift or start a new one
    #[command(name = "watch shift", hide = true, max_term_width = 80)]
    Watch(Run),
    /// Grade a shift that has ended, and test your fix
    #[command(name = "check shift", hide = true, max_term_width = 80)]
    Check {
        #[expect(missing_docs, reason = "its own fields are the help text")]
        #[command(flatten)]
        run: Run,
        /// Print the result as JSON, and the verdict as text on standard error
        #[arg(long)]
        json: bool,
    },
    /// Show the next hint for a shift. Your result says how many you used
    #[command(name = "hint shift", hide = true, max_term_width = 80)]
    Hint {
        #[expect(missing_docs, reason = "its own fields are the help text")]
        #[command(flatten)]
        selection: Selection,
        /// Print the answer sheet. In a lab, this is recorded in the shift's result
        #[arg(long, requires = "seed")]
        answers: bool,
    },
    /// Repeat every action of a shift, and show its output
    #[command(name = "replay shift", hide = true, max_term_width = 80)]
    Replay(Run),
    /// Start a shift over, keeping a backup of your attempt
    #[command(name = "reset shift", hide = true, max_term_width = 80)]
    Reset(Selection),
}

#[derive(Args, Debug)]
pub struct Selection {
    /// The number of the shift, which decides what goes wrong [default: your current shift]
    #[arg(long, value_name = "N", value_parser = |it: &str| quantity::count_within(it, &SEEDS))]
    seed: Option<u64>,
    /// The shop's language in a shift that you haven't started [default: the same as last time, or
    /// Rust]
    #[arg(long)]
    language: Option<Language>,
}

#[derive(Args, Debug)]
pub struct Run {
    #[command(flatten)]
    selection: Selection,
    /// Run a journal that was recorded elsewhere. Its commands are not sandboxed, so they can
    /// access your files
    #[arg(long)]
    real: bool,
    /// Test your fix in only this drill, which earns no medal. It only applies to 'check'
    #[arg(long, value_name = "N")]
    drill: Option<usize>,
}

/// Whether these arguments name `shift`, or name nothing while in a shift's directory.
fn is_shift_command(words: &[String]) -> bool {
    let Some(command) = words.first().filter(|it| COMMANDS.contains(&it.as_str())) else {
        return false;
    };
    // These two commands also take the path of a history or a run.
    let path = Path::new(SUBJECT);
    let is_path = ["check", "replay"].contains(&command.as_str())
        && (path.is_file() || path.is_dir() && Lab::folder_here().is_err());
    let names_nothing = match &words[1..] {
        [option, ..] if command == "check" && option.starts_with("--drill") => true,
        rest => rest.iter().all(|it| it == "--json" || it == "--real"),
    };
    subject_index(words).is_some() && !is_path || names_nothing && seed_here().is_some()
}

/// Rewrites a command line about a shift so that it starts with the name of a [`ShiftCommand`].
pub fn shift_arguments(words: &[String]) -> Option<Vec<String>> {
    if !is_shift_command(words) {
        return None;
    }
    let mut words = words.to_vec();
    if let Some(index) = subject_index(&words) {
        words.remove(index);
        // Shifts are listed as `shift 3`, so accept that too.
        if words.get(index).is_some_and(|it| it.parse::<u64>().is_ok()) {
            words.insert(index, "--seed".into());
        }
    }
    words[0] = format!("{} {SUBJECT}", words[0]);
    Some(words)
}

/// Runs the command, and returns its exit status.
pub fn run_shift_command(command: ShiftCommand, serve_pages: ServePages) -> Result<u8> {
    let interrupt = Interrupt::on_signals()?;
    let stop = interrupt.flag();
    match command {
        ShiftCommand::Watch(Run { drill: Some(_), .. })
        | ShiftCommand::Replay(Run { drill: Some(_), .. }) => {
            return Err(anyhow!("--drill only applies to 'splitbrain check shift'"));
        }
        ShiftCommand::Watch(run) => {
            let shift = run.accept(run.selection.next()?)?;
            prompt::watch(&shift, run.selection.language_of(&shift)?, serve_pages, stop)?;
        }
        ShiftCommand::Check { run, json } => {
            let shift = run.accept(run.selection.current()?)?;
            return match run.drill {
                Some(_) if json => Err(anyhow!("--drill has no JSON output; use its exit code")),
                Some(number) => check_drill(&shift, number, stop),
                None => check(&shift, json, stop),
            };
        }
        ShiftCommand::Replay(run) => return replay(&run.accept(run.selection.current()?)?, stop),
        ShiftCommand::Hint {
            selection: selection @ Selection { seed: Some(seed), .. },
            answers: true,
        } => {
            answers(&selection, seed)?;
        }
        ShiftCommand::Hint { selection, .. } => hint(&selection.current()?)?,
        ShiftCommand::Reset(selection) => reset(&selection.current()?)?,
    }
    Ok(0)
}

impl Selection {
    fn current(&self) -> Result<Shift> {
        let root = &Lab::here()?.root;
        let shift = match self.seed.or_else(seed_here) {
            Some(seed) => Shift::at(root, seed),
            None => last_opened(root)?
                .or_else(|| Shift::all(root).pop())
                .context("you have not started a shift; run 'splitbrain watch shift'")?,
        };
        shift.ensure_started().map(|()| shift)
    }

    /// The shift to resume, or else a new one.
    fn next(&self) -> Result<Shift> {
        let root = &Lab::here()?.root;
        let at = |seed| Shift::at(root, seed);
        if let Some(seed) = self.seed {
            return Ok(at(seed));
        }
        let known =
            seed_here().map(at).into_iter().chain(last_opened(root)?).chain(Shift::all(root));
        // The timeline is written last, so a shift whose audit was interrupted lacks it.
        let is_open = |it: &Shift| !it.is_ended() || !it.directory.join(TIMELINE).exists();
        if let Some(shift) = known.into_iter().find(is_open) {
            return Ok(shift);
        }
        let language = self.language_for(FIRST_VARIED, usual_language(root)?);
        let new = (first_seed(root)?..=*SEEDS.end()).map(at).filter(is_open);
        new.into_iter()
            .find(|shift| Scenario::new(shift.seed, language, Edition::Own).is_ok())
            .context("there are no seeds left")
    }

    /// A shift keeps the language that it was started in.
    fn language_of(&self, shift: &Shift) -> Result<Language> {
        if shift.is_started() {
            let language = shift.journal()?.language;
            ensure!(
                self.language.is_none_or(|chosen| chosen == language),
                "shift {} was started in {}; to start it over, run '{}'",
                shift.seed,
                language.name(),
                shift.command("reset")
            );
            return Ok(language);
        }
        Ok(self.language_for(shift.seed, usual_language(&shift.root)?))
    }

    fn language_for(&self, seed: u64, usual: Option<Language>) -> Language {
        match self.language {
            Some(language) => language,
            None if seeds::is_varied(seed) => usual.unwrap_or(Language::Rust),
            // Instructions for these seeds were written for the JavaScript shop.
            None => Language::JavaScript,
        }
    }
}

impl Run {
    fn accept(&self, shift: Shift) -> Result<Shift> {
        if self.real {
            consent::grant(&shift)?;
        }
        Ok(shift)
    }
}

/// The index of `shift`, if only options for a shift come before it.
fn subject_index(words: &[String]) -> Option<usize> {
    let index = words.iter().position(|it| it == SUBJECT)?;
    let is_option = |word: &String| {
        ["--seed", "--json", "--real", "--answers", "--language"]
            .iter()
            .any(|it| word.starts_with(it))
            || word.parse::<u64>().is_ok()
            || Language::from_str(word, false).is_ok()
    };
    words.get(1..index)?.iter().all(is_option).then_some(index)
}

/// The seed of the shift that contains the current directory.
fn seed_here() -> Option<u64> {
    let (shifts, here) = (Lab::folder_here().ok()?.join(DIRECTORY), std::env::current_dir().ok()?);
    let name = here.strip_prefix(shifts).ok()?.iter().next()?;
    name.to_str()?.parse().ok().filter(|it| SEEDS.contains(it))
}

/// The language of the learner's last shift, if there was one.
pub(crate) fn usual_language(root: &Path) -> Result<Option<Language>> {
    let earlier = Shift::all(root).pop().and_then(|shift| shift.journal().ok());
    Ok(History::read(root)?.language.or(earlier.map(|journal| journal.language)))
}

/// Where this lab's own seeds begin. It is chosen once.
#[expect(clippy::disallowed_methods, reason = "the time makes each lab's seeds different")]
fn first_seed(root: &Path) -> Result<u64> {
    // A lab that has begun the first round finishes it, so that no cause repeats early.
    let proposed = if Shift::at(root, FIRST_VARIED).is_started() {
        FIRST_VARIED
    } else {
        let entropy = Fingerprint::of(&(root, SystemTime::now()));
        seeds::random_start(&mut Rng::new(entropy.0))
    };

    History::update(root, |history| {
        let kept = history.first_seed.filter(|seed| seeds::is_varied(*seed));
        *history.first_seed.insert(kept.unwrap_or(proposed))
    })
}

fn last_opened(root: &Path) -> Result<Option<Shift>> {
    Ok(History::read(root)?.current.filter(|it| SEEDS.contains(it)).map(|it| Shift::at(root, it)))
}

fn check(shift: &Shift, as_json: bool, stop: &AtomicBool) -> Result<u8> {
    let (result, medals) = shift.check(stop)?;
    let text = screens::verdict(shift, &shift.scenario()?, &result, &medals);
    let mut failures = [Validity::Invalid, Validity::Unknown].into_iter();
    let validity = failures.find(|it| medals.iter().any(|medal| medal.grade.validity == *it));
    if as_json {
        write_err(&text)?;
        write_out(&format!("{}\n", json!(result)))?;
    } else {
        print(&text)?;
    }
    Ok(validity.map_or(0, Validity::exit_status))
}

fn check_drill(shift: &Shift, number: usize, stop: &AtomicBool) -> Result<u8> {
    let drill = Medal { name: "drill", grade: shift.check_drill(number, stop)? };
    print(&format!("{}\n{}", drill.render(), drill.grade.details))?;
    if drill.grade.is_won() {
        print(&format!("\nTo run every drill and earn the medal: {}\n", shift.command("check")))?;
    }
    Ok(drill.grade.validity.exit_status())
}

fn replay(shift: &Shift, stop: &AtomicBool) -> Result<u8> {
    let journal = &consent::trusted_journal(shift)?;
    let workspace = &Workspace::open(&shift.root, shift.scenario()?, stop)?;
    let mut outage = Outage::start(workspace, &Progress::new("Starting the shop"))?;
    let (_, page) = outage.audit.page.clone().unwrap_or_default();
    print(&format!("Replay of shift {}\n  ! page: {page}\n", shift.seed))?;
    for entry in &journal.entries {
        if let Some(label) = entry.label() {
            write_out(&format!("{}{label}\n", screens::prompt(&outage)))?;
        }
        write_out(&outage.replay(entry)?)?;
        print(&screens::alerts(&std::mem::take(&mut outage.alerts)))?;
    }
    let mut has_diverged = outage.audit.has_diverged;
    if journal.assistance().is_some() {
        let (audit, _) = outage.hand_over(&Progress::new("Auditing the orders"))?;
        has_diverged |= shift.cached_audit(journal).is_some_and(|it| it != audit);
        let comparison = shift.compare_audit(workspace, journal, audit)?;
        let medals = Medal::live(&workspace.scenario, journal, &comparison);
        let medals = String::from_iter(medals.iter().map(Medal::render));
        print(&format!("\n{medals}\nTo test the fix too: {}\n", shift.command("check")))?;
    } else {
        print(&format!("\nThe shift has not ended. To resume: {}\n", shift.command("watch")))?;
    }
    if has_diverged {
        return print(screens::DIVERGED).map(|()| Validity::Unknown.exit_status());
    }
    Ok(0)
}

fn hint(shift: &Shift) -> Result<()> {
    let scenario = &shift.scenario()?;
    if shift.is_ended() {
        return print(&format!(
            "{}\nBackground: splitbrain view {}\nThe solution (recorded in your result): {} --answers\n",
            screens::requirement(scenario),
            scenario.causes[0].lesson,
            shift.command("hint")
        ));
    }
    let hints = scenario.hints();
    let count = History::update(&shift.root, |it| it.take_hint(shift.seed, hints.len()))?;
    print(&format!(
        "{}\nTo resume: {}\n",
        screens::hints(shift, &hints, count),
        shift.command("watch")
    ))
}

/// An interviewer does not need a lab for this.
fn answers(selection: &Selection, seed: u64) -> Result<()> {
    let Ok(root) = Lab::folder_here() else {
        let scenario = Scenario::new(seed, selection.language_for(seed, None), Edition::Own)?;
        return Ok(write_out(&answer_sheet(&scenario))?);
    };
    let shift = Shift::at(&root, seed);
    let scenario = shift.scenario_or_new(selection.language_of(&shift)?)?;
    History::update(&root, |it| it.record(seed).saw_answers = true)?;
    Ok(write_out(&answer_sheet(&scenario))?)
}

fn reset(shift: &Shift) -> Result<()> {
    let Shift { seed, root, directory } = shift;
    let _lock = workspace::lock(root, *seed)?;
    let mut names = (1..).map(|it: u32| Path::new(KEPT).join(format!("shift-{seed}-attempt-{it}")));
    let kept = names.find(|it| !root.join(it).exists()).context("there are too many backups")?;
    History::update(root, |history| {
        history.current = Some(*seed);
        let record = history.record(*seed);
        record.attempts = record.attempts.max(1);
    })?;
    // The directory itself stays, because the learner's shell or editor may be in it.
    let entries = fs::read_dir(directory)?.flatten();
    let files = Vec::from_iter(entries.filter_map(|it| it.file_name().into_string().ok()));
    move_all(directory, &root.join(&kept), &files)?;
    print(&format!(
        "Moved your files for shift {seed} to {}/.\n\
         Your next result will say that it was not the first attempt. To start:\n  {}\n",
        kept.display(),
        shift.command("watch")
    ))
}

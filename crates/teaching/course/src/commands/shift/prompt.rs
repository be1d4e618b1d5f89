//! `splitbrain watch shift`: reads commands, applies them to the outage and records them.
//!
//! An action is saved before its output is shown, so whatever the learner has seen survives a
//! crash. An action that crashes the simulator is never saved, so the shift can still be resumed.

use std::path::{Path, PathBuf};
use std::process;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, bail, ensure};
use splitbrain_search::runs;
use splitbrain_term::text::{listed, shown};
use splitbrain_term::write_out;

use super::code::Code;
use super::consent::{self, Recorder};
use super::diagnosis::Diagnosis;
use super::directory::Shift;
use super::history::History;
use super::input::{Input, Line};
use super::journal::{Action, Entry, Journal, TEXT_BYTES_MAX};
use super::outage::Outage;
use super::progress_line::{Progress, clock};
use super::questions::{self, Answer};
use super::screens::{self, print};
use super::syntax::{self, Command, HELP};
use super::workspace::Workspace;
use crate::shop::Language;

/// Opens a run's page, and returns its address and whether there is a browser.
type OpenPage = Box<dyn Fn(&Path) -> String>;
pub(super) type ServePages = fn(&Path) -> Result<OpenPage>;

struct Prompt<'a> {
    shift: &'a Shift,
    workspace: &'a Workspace<'a>,
    outage: Outage<'a>,
    recorder: Recorder,
    input: Input<'a>,
    serve_pages: ServePages,
    /// The run directory that the browser follows, once it has been opened.
    browser: Option<(PathBuf, OpenPage)>,
}

pub(super) fn watch(
    shift: &Shift,
    language: Language,
    serve_pages: ServePages,
    stop: &AtomicBool,
) -> Result<()> {
    // Nothing is installed or run for a journal that the user has not accepted.
    let read_journal = || shift.is_started().then(|| consent::trusted_journal(shift)).transpose();
    read_journal()?;
    let workspace = &Workspace::open(&shift.root, shift.scenario_or_new(language)?, stop)?;
    let journal = read_journal()?.unwrap_or(Journal::new(shift.seed, language)?);
    History::update(&shift.root, |history| {
        history.current = Some(shift.seed);
        history.language = Some(language);
    })?;
    if journal.assistance().is_some() {
        let comparison = shift.compare(workspace, &journal)?;
        return print(&screens::debrief(shift, &workspace.scenario, &journal, &comparison));
    }
    let is_new = !shift.is_started();
    let progress = Progress::new(if is_new { "Starting the shop" } else { "Resuming your shift" });
    let mut outage = Outage::start(workspace, &progress)?;
    outage.replay_all(&journal.entries, &progress)?;
    drop(progress);
    if is_new {
        shift.write_starter(&workspace.scenario)?;
        History::update(&shift.root, |history| {
            let record = history.record(shift.seed);
            record.attempts = record.attempts.saturating_add(1);
        })?;
    }
    let typed = journal.entries.iter().filter_map(|it| it.action.label());
    // The label of a command with several lines cannot be run.
    let input = Input::new(&Vec::from_iter(typed.filter(|it| !it.contains("\\n"))), stop)?;
    let recorder = Recorder::open(shift, journal)?;
    print(&screens::welcome(shift, &workspace.scenario, &outage.audit, &recorder.journal))?;
    if outage.audit.has_diverged {
        print(screens::DIVERGED)?;
    }
    Prompt { shift, workspace, outage, recorder, input, serve_pages, browser: None }.run()
}

impl Prompt<'_> {
    fn run(mut self) -> Result<()> {
        self.explain_reader()?;
        while !self.workspace.is_interrupted() {
            if self.outage.is_over() {
                print("Time is up. You can still look around; then type 'end'.\n")?;
            }
            match self.read()? {
                Command::Quit => break,
                Command::End => match self.confirm_end()? {
                    Answer::Given(diagnosis) => return self.end(Some(diagnosis)),
                    Answer::Skipped => return self.end(None),
                    Answer::Back => {}
                },
                Command::Nothing => {}
                Command::Act(action) => self.act(action)?,
                Command::Edit(file) => self.edit(&file).or_else(|why| report(&why))?,
                Command::Help => write_out(HELP)?,
                Command::Hint => self.hint()?,
                Command::Runbook => self.runbook()?,
                Command::Timeline => {
                    print(&screens::timeline(&self.outage.audit, &self.recorder.journal))?;
                }
                Command::View => self.view().or_else(|why| report(&why))?,
            }
        }
        let watch = self.shift.command("watch");
        print(&format!("Your shift is saved, and its clock is stopped. To resume:\n  {watch}\n"))
    }

    fn read(&mut self) -> Result<Command> {
        if let Some(program) = &self.outage.reader {
            let action = match self.input.read(&format!("{}> ", shown(program, 20)))? {
                _ if self.workspace.is_interrupted() => return Ok(Command::Quit),
                Line::Text(text) if !["exit", "quit"].contains(&text.trim()) => {
                    Action::Input { text }
                }
                Line::Text(_) | Line::Closed => Action::CloseInput,
                Line::Cancelled => Action::Interrupt,
            };
            // A full journal must not trap the learner in the program.
            self.outage
                .reader
                .take_if(|_| self.recorder.journal.admit(&Action::CloseInput).is_err());
            return Ok(Command::Act(action));
        }
        let (mut prompt, mut text) = (screens::prompt(&self.outage), String::new());
        loop {
            match self.input.read(&prompt)? {
                Line::Text(line) => text += &line,
                Line::Closed if text.is_empty() => return Ok(Command::Quit),
                Line::Closed => {
                    return print("error: the command is incomplete\n").map(|()| Command::Nothing);
                }
                Line::Cancelled => {
                    return print("Type 'quit' to take a break.\n").map(|()| Command::Nothing);
                }
            }
            match syntax::parse(&text) {
                Ok(Command::Act(Action::Shell { command }))
                    if text.len() <= TEXT_BYTES_MAX && syntax::is_incomplete(&command) => {}
                Ok(command) => return Ok(command),
                Err(why) => return report(&why).map(|()| Command::Nothing),
            }
            text.push('\n');
            prompt = "... ".into();
        }
    }

    fn act(&mut self, action: Action) -> Result<()> {
        let files = match self.edited_files(&action) {
            Ok(files) => files.map(|files| Action::Files { files }),
            Err(why) => {
                self.clear_interrupt();
                return report(&why);
            }
        };
        let had_reader = self.outage.reader.is_some();
        for action in files.into_iter().chain([action]) {
            if let Err(why) = self.recorder.journal.admit(&action) {
                return report(&why);
            }
            self.perform(action)?;
        }
        print(&screens::alerts(&std::mem::take(&mut self.outage.alerts)))?;
        if let Some((run, _)) = &self.browser {
            self.outage.monitor.publish(run).or_else(|why| report(&why))?;
        }
        self.clear_interrupt();
        if had_reader { Ok(()) } else { self.explain_reader() }
    }

    /// The learner's files, if the action uses them and they have changed.
    fn edited_files(&self, action: &Action) -> Result<Option<Code>> {
        if *action == Action::Rollback {
            // Compiling may be interrupted, so it has to happen before the action is under way.
            self.workspace.build_error(&self.workspace.scenario.previous()?)?;
        }
        if !matches!(action, Action::Deploy | Action::Shell { .. }) {
            return Ok(None);
        }
        let files = Code::read(&self.shift.directory)?;
        if *action == Action::Deploy {
            ensure!(
                files != self.outage.release(),
                "this code is already deployed; edit the files in {}/ first",
                self.shift.home().display()
            );
            if let Some(error) = self.workspace.build_error(&files)? {
                bail!("nothing was deployed, because your code has an error:\n\n{error}");
            }
        }
        Ok(Some(files).filter(|it| *it != self.outage.files))
    }

    fn perform(&mut self, action: Action) -> Result<()> {
        let (at_ms, mut interrupted_after) = (self.outage.now_ms(), None);
        let progress = action.takes_time().then(|| Progress::new("Running"));
        let output = self.outage.apply(&action, &mut |slices| {
            interrupted_after = self.workspace.is_interrupted().then_some(slices);
            interrupted_after.is_some()
        })?;
        drop(progress);
        self.recorder.append(Entry { at_ms, action, interrupted_after })?;
        Ok(write_out(&output)?)
    }

    /// On a terminal, Ctrl-C stops only the current command. It stops the whole of a piped script.
    fn clear_interrupt(&self) {
        if self.input.is_terminal() {
            self.workspace.stop.store(false, Ordering::Relaxed);
        }
    }

    fn explain_reader(&self) -> Result<()> {
        let Some(program) = &self.outage.reader else { return Ok(()) };
        let advice = if program == "psql" { " End SQL with a semicolon." } else { "" };
        print(&format!("You are in {}.{advice} Type 'exit' to leave it.\n", shown(program, 20)))
    }

    fn hint(&mut self) -> Result<()> {
        let shift = self.shift;
        let hints = self.workspace.scenario.hints();
        let number = History::update(&shift.root, |it| it.take_hint(shift.seed, hints.len()))?;
        self.act(Action::Hint { number })?;
        print(&screens::hints(shift, &hints, number))
    }

    fn runbook(&self) -> Result<()> {
        let text = screens::plain_text(&self.workspace.scenario.runbook()?);
        let file = self.workspace.directory.with_extension("runbook");
        std::fs::write(&file, &text)?;
        let pager = "${PAGER:-less -FX -Ps'Space for more, q to go back'}";
        self.open_with(pager, &file.to_string_lossy()).or_else(|_| Ok(write_out(&text)?))
    }

    fn edit(&self, file: &str) -> Result<()> {
        if file.is_empty() {
            let names = Vec::from_iter(Code::read(&self.shift.directory)?.0.into_keys());
            let home = self.shift.home();
            return print(&format!(
                "{}/ has {}. Type 'edit FILE'.\n",
                home.display(),
                listed(&names)
            ));
        }
        self.open_with("${VISUAL:-${EDITOR:-$(command -v nano || echo vi)}}", file)?;
        print("Type 'deploy' to release changes to the shop's code.\n")
    }

    /// Runs an editor or a pager on a real file, outside the simulation.
    fn open_with(&self, program: &str, file: &str) -> Result<()> {
        let path = self.shift.home().join(file);
        ensure!(self.input.is_terminal(), "there is no terminal; open {} yourself", path.display());
        let mut shell = process::Command::new("sh");
        shell.args(["-c", &format!("exec {program} \"$1\""), "sh", file]);
        let status = shell.current_dir(&self.shift.directory).status()?;
        self.clear_interrupt();
        ensure!(status.success(), "the editor failed; open {} in another window", path.display());
        Ok(())
    }

    fn view(&mut self) -> Result<()> {
        let (run, open) = if let Some(browser) = &self.browser {
            browser
        } else {
            let name = format!("shift-{}", self.shift.seed);
            let run = runs::new_folder(&self.shift.root.join(runs::RUNS), &name)?;
            self.outage.monitor.publish(&run)?;
            let open = (self.serve_pages)(&run)?;
            &*self.browser.insert((run, open))
        };
        print(&format!("The dashboard updates after each command:\n  {}\n", open(run)))
    }

    fn confirm_end(&mut self) -> Result<Answer<Diagnosis>> {
        if self.input.is_terminal() && !self.outage.is_over() {
            print(
                "After this, you can still fix the code, but not stop the harm or repair data.\n",
            )?;
            let question = format!("End the shift at {}? [y/N] ", clock(self.outage.now_ms()));
            let answer = self.input.read(&question)?;
            if !matches!(answer, Line::Text(text) if text.starts_with(['y', 'Y'])) {
                return Ok(Answer::Back);
            }
        }
        let scenario = &self.workspace.scenario;
        if !scenario.is_varied() {
            return Ok(Answer::Skipped);
        }
        questions::ask(&mut self.input, scenario, &self.recorder.journal)
    }

    fn end(mut self, diagnosis: Option<Diagnosis>) -> Result<()> {
        let Self { shift, workspace, .. } = self;
        let assistance = History::read(&shift.root)?.assistance(shift.seed);
        self.perform(Action::End { assistance, diagnosis })?;
        let journal = &self.recorder.journal;
        let (audit, mut monitor) = self.outage.hand_over(&Progress::new("Auditing the orders"))?;
        if let Some((run, _)) = &self.browser {
            monitor.publish(run).or_else(|why| report(&why))?;
        }
        shift.save_run(journal, &audit, &monitor)?;
        let comparison = shift.compare_audit(workspace, journal, audit)?;
        print(&screens::debrief(shift, &workspace.scenario, journal, &comparison))
    }
}

/// Prints an error after which the shift goes on.
fn report(error: &anyhow::Error) -> Result<()> {
    print(&format!("error: {error:#}\n"))
}

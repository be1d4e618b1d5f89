//! From a built program to a verdict: let it grade itself, and read the report.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};
use splitbrain_builder::process::{self, Excess, Lines, Patience};
use splitbrain_report::{Colour, Style};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::grade::{Exercise, Graded, Grader, Learner, PROGRESS};
use splitbrain_term::terminal_columns;
use splitbrain_term::text::shown;

use super::foreign::{self, Foreign};
use super::outcome::{ENDLESS, Outcome, Step, last_lines};
use super::real_servers::{Site, grade_servers};
use super::scratch::Desk;
use crate::commands::lab::Lab;
use crate::folder::Folder;

/// An exercise that must be graded.
pub(crate) struct Job<'a> {
    pub(crate) lab: &'a Lab,
    pub(crate) folder: &'static Folder,
    /// The requirements: those of the exercise, or the same with other seeds.
    pub(crate) exercise: Exercise,
    /// Whether to try for the medal *proven*, too.
    pub(crate) prove: bool,
    pub(crate) style: Style,
    /// The place in which the program is built and run, if another person wrote it.
    pub(crate) foreign: Option<&'a Foreign>,
}

impl Job<'_> {
    /// Lets the program grade itself.
    pub(crate) fn run(
        &self,
        program: &Path,
        stop: &AtomicBool,
        tell: &(dyn Fn(Step) + Sync),
    ) -> Result<Outcome> {
        let desk = Desk::of(&self.lab.root)?;
        let (mut command, report) = self.grader(&desk, program)?;
        let printed = Mutex::new(Printed::default());
        let line = |line: &str| match line.strip_prefix(PROGRESS).map(progress) {
            // The program only says that its handlers still return.
            Some(None) => false,
            Some(Some(step)) => {
                tell(step);
                !matches!(step, Step::Running(done, worlds) if done < worlds)
            }
            None => {
                if let Ok(mut printed) = printed.lock() {
                    printed.add(line);
                }
                false
            }
        };
        let whole = self.foreign.map(|_| foreign::TIME);
        let patience = Patience { silence: Some(self.folder.kind.run_timeout), whole };
        let ended = process::run(&mut command, stop, patience, heard(&line))?;
        match ended.excess {
            Some(Excess::Silence) => return Ok(Outcome::Failed(stuck(self.folder))),
            Some(Excess::Memory) => return Ok(Outcome::Failed(GROWS.into())),
            Some(Excess::Time) => return Ok(Outcome::Failed(ENDLESS.into())),
            None => {}
        }
        let Some(status) = ended.status else { return Ok(Outcome::Stopped) };
        if !report.exists() {
            // The grader itself has refused the program, in one line.
            let lines = ended.errors.trim_end().strip_prefix("error: ");
            if let Some(why) = lines.filter(|why| !why.contains('\n')) {
                return Ok(Outcome::Failed(format!("{}\n", shown(why, 400))));
            }
            let said = last_lines(&ended.errors, 12);
            let said = if said.is_empty() { format!("{status}\n") } else { said };
            return Ok(Outcome::Failed(format!("your program exited without a verdict:\n{said}")));
        }
        let mut graded = match self.read(&report) {
            Ok(graded) => graded,
            Err(why) if self.foreign.is_some() => {
                return Ok(Outcome::Failed(format!("{why:#}\n")));
            }
            Err(why) => return Err(why),
        };
        graded.screen += &printed.into_inner().map(|printed| printed.told()).unwrap_or_default();
        Ok(Outcome::Graded(Box::new(graded)))
    }

    /// Grades the program as real servers. They are never confined.
    pub(crate) fn run_servers(
        &self,
        program: &Path,
        stop: &AtomicBool,
        tell: &(dyn Fn(Step) + Sync),
    ) -> Result<Outcome> {
        let desk = Desk::of(&self.lab.root)?;
        let site = Site {
            store: program,
            splitbrain: &std::env::current_exe()?,
            root: if desk.runs.is_relative() { &self.lab.root } else { &desk.programs },
            scratch: &desk.programs,
            stop,
            running: &|done, all| tell(Step::Running(done, all)),
            compiling: &|done, all, elapsed| tell(Step::Preparing(done, all, elapsed)),
        };
        let (columns, medals) = (terminal_columns().unwrap_or(COLUMNS), self.lab.held(self.folder));
        let (Self { exercise, prove, style, .. }, learner) = (self, &Learner { columns, medals });
        let grader =
            Grader { exercise, learner, prove: *prove, threads: 1, shrink: 0, style: *style };
        Ok(match grade_servers(&site, self.folder, &grader) {
            _ if stop.load(Ordering::Relaxed) => Outcome::Stopped,
            Ok(mut graded) => {
                // The copy of another person's folder is deleted, with its runs.
                if let Some(run) = graded.run.as_ref().filter(|_| self.foreign.is_none()) {
                    let logs = format!("  Server logs: {run}/server-logs\n");
                    graded.screen += &logs;
                } else {
                    graded.run = None;
                }
                Outcome::Graded(Box::new(graded))
            }
            Err(why) => Outcome::Failed(format!("{why:#}\n")),
        })
    }

    /// The command that starts the program to grade itself, and the file for its report.
    fn grader(&self, desk: &Desk, program: &Path) -> Result<(Command, PathBuf)> {
        let name = self.folder.name;
        let (asked, report) = (format!("{name}.exercise.json"), format!("{name}.report.json"));
        let mut folder = desk.programs.clone();
        if self.foreign.is_some() {
            // This program may change its folder, so the folder has nothing else in it.
            folder = self.lab.root.join("run").join(name);
            let _ = fs::remove_dir_all(&folder);
            fs::create_dir_all(&folder)?;
            let file = foreign::file(&self.lab.root, program.strip_prefix(&self.lab.root)?)?;
            fs::copy(file, folder.join(name)).context("failed to copy the program")?;
        }
        fs::write(folder.join(&asked), self.exercise.to_json())
            .with_context(|| format!("failed to write {}", folder.join(&asked).display()))?;
        let _ = fs::remove_file(folder.join(&report));
        let mut command = match self.foreign {
            Some(foreign) => {
                let mut command = foreign.program(name, &folder);
                command.current_dir(&folder).arg("grade").args([&asked, &report]);
                command
            }
            None => {
                let mut command = Command::new(program);
                command.current_dir(&self.lab.root).arg("grade");
                command.args([folder.join(&asked), folder.join(&report)]);
                command
            }
        };
        for (wanted, option) in [
            (self.prove, "--prove"),
            (self.style.colour == Colour::Ansi, "--colour"),
            (self.style.glyphs == splitbrain_report::Glyphs::Ascii, "--ascii"),
        ] {
            if wanted {
                command.arg(option);
            }
        }
        command.arg(format!("--runs={}", desk.runs.display()));
        command.arg(format!("--columns={}", terminal_columns().unwrap_or(COLUMNS)));
        command.args(self.lab.held(self.folder).iter().map(|won| format!("--won={won}")));
        Ok((command, folder.join(report)))
    }

    /// Reads the report of the program.
    fn read(&self, report: &Path) -> Result<Graded> {
        let folder = report.parent().context("the report path has no parent directory")?;
        let name = report.file_name().context("the report path has no file name")?;
        let text = foreign::text(folder, name.as_ref())?;
        let mut graded = serde_json::from_str(&text).context("failed to read the report")?;
        if let Some(foreign) = self.foreign {
            foreign.accept(&mut graded, &self.exercise, folder)?;
        }
        Ok(graded)
    }
}

/// Receives standard output, and ignores standard error.
fn heard<'a>(out: &'a (dyn Fn(&str) -> bool + Sync)) -> Lines<'a> {
    Lines { out, errors: &|_| () }
}

fn stuck(folder: &Folder) -> String {
    if let Some(text) = folder.kind.texts.stuck {
        return text.into();
    }
    format!(
        "a simulated run did not finish within {} seconds: a handler probably never \
         returns.\nLook for a loop whose condition never becomes false.\n",
        folder.kind.run_timeout.as_secs()
    )
}

const GROWS: &str =
    "your node used more than 2 GB of memory: a collection is growing without limit.
Look for an infinite loop that adds to a collection or sends messages,
or for messages that each trigger more than one new message.
";

/// Parses a progress line: `16 200`, or `16 200 shrinking`.
fn progress(text: &str) -> Option<Step> {
    let mut words = text.split(' ');
    let done = words.next()?.parse().ok()?;
    let worlds = words.next()?.parse().ok()?;
    Some(match words.next() {
        Some("exploring") => Step::Exploring(done, worlds),
        Some(_) => Step::Shrinking,
        None => Step::Running(done, worlds),
    })
}

/// The output of the learner's program: the number of lines, and the first line.
#[derive(Default)]
struct Printed {
    lines: u64,
    first: String,
}

impl Printed {
    fn add(&mut self, line: &str) {
        if self.lines == 0 {
            self.first = shown(line, 60);
        }
        self.lines += 1;
    }

    fn told(&self) -> String {
        match self.lines {
            0 => String::new(),
            1 => format!("  your node printed: {}\n", self.first),
            many => {
                format!(
                    "  your node printed {many} lines; cx.note logs to the timeline: {}\n",
                    self.first
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_understood() {
        assert_eq!(progress("16 200"), Some(Step::Running(16, 200)));
        assert_eq!(progress("16 200 shrinking"), Some(Step::Shrinking));
        assert_eq!(progress("16 200 exploring"), Some(Step::Exploring(16, 200)));
        assert_eq!(progress("x"), None);
    }

    #[test]
    fn what_is_printed_is_counted_and_cut() {
        let mut printed = Printed::default();
        assert_eq!(printed.told(), "");
        (0..3).for_each(|number| printed.add(&format!("line {number}\u{1b}[2J")));
        assert!(printed.told().contains("printed 3 lines"), "{}", printed.told());
        assert!(!printed.told().contains('\u{1b}'));
    }
}

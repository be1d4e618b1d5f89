//! From a saved file to a verdict: build the exercise, let it grade itself, and read the report.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use splitbrain_builder::process::{self, Excess, Lines, Patience};
use splitbrain_builder::{Library, Speed, workspace};
use splitbrain_formats::kept::Kept;
use splitbrain_judges::show::visible::shown;
use splitbrain_lab::exercise::{Exercise, Grades, PROGRESS, Without};
use splitbrain_lab::{Colour, Style};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_sim::Recipe;

use super::columns;
use super::desk::Desk;
use super::encoded;
use super::foreign::{self, Foreign};
use super::lab::Lab;
use super::linked::{self, Source};
use crate::Folder;

/// The result of grading a program.
#[derive(Clone, Debug)]
pub(super) enum Outcome {
    /// The program was graded.
    Graded(Box<Grades>),
    /// The program does not compile.
    Refused(Refused),
    /// The program could not be graded; the text gives the reason.
    Failed(String),
    /// The user stopped it.
    Stopped,
}

/// The errors of the compiler.
#[derive(Clone, Debug)]
pub(super) struct Refused {
    /// Each error, complete, as the compiler shows it.
    pub(super) errors: Vec<String>,
}

/// An exercise that must be graded.
pub(super) struct Job<'a> {
    pub(super) lab: &'a Lab,
    pub(super) folder: &'static Folder,
    /// The requirements: those of the exercise, or the same with other seeds.
    pub(super) exercise: Exercise,
    /// Whether to try for the medal *proven*, too.
    pub(super) prove: bool,
    pub(super) style: Style,
    /// The place in which the program is built and run, if another person wrote it.
    pub(super) foreign: Option<&'a Foreign>,
}

/// The progress of a job.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Building,
    /// The libraries for exercises are compiled for the first time: the number of finished
    /// packages, the number of all packages, and the time so far.
    Preparing(u32, u32, Duration),
    /// The number of finished worlds, and of all worlds.
    Running(u64, u64),
    /// A world has failed, and its run is being shrunk.
    Shrinking,
    /// Every run of a small cluster is tried: the number of states so far, and the maximum.
    Exploring(u64, u64),
}

/// A world that takes longer than this never ends.
const PATIENCE: Duration = Duration::from_secs(10);

impl Job<'_> {
    /// Builds and grades the exercise.
    pub(super) fn run(&self, stop: &AtomicBool, tell: &(dyn Fn(Step) + Sync)) -> Result<Outcome> {
        tell(Step::Building);
        let desk = Desk::of(&self.lab.root)?;
        let program = match self.build(&desk, stop, tell)? {
            Ok(program) => program,
            Err(outcome) => return Ok(outcome),
        };
        let (mut command, report) = self.grader(&desk, program)?;
        let printed = Mutex::new(Printed::default());
        let line = |line: &str| match line.strip_prefix(PROGRESS).and_then(progress) {
            Some(step) => {
                tell(step);
                match step {
                    Step::Running(done, worlds) => done >= worlds,
                    Step::Building
                    | Step::Preparing(..)
                    | Step::Shrinking
                    | Step::Exploring(..) => true,
                }
            }
            None => {
                if let Ok(mut printed) = printed.lock() {
                    printed.add(line);
                }
                false
            }
        };
        let whole = self.foreign.map(|_| foreign::TIME);
        let patience = Patience { silence: Some(PATIENCE), whole };
        let ended = process::run(&mut command, stop, patience, heard(&line))?;
        match ended.excess {
            Some(Excess::Silence) if self.folder.is_function() => {
                return Ok(Outcome::Failed(super::function::STUCK.into()));
            }
            Some(Excess::Silence) => return Ok(Outcome::Failed(STUCK.into())),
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
            return Ok(Outcome::Failed(format!("your program ended without a verdict:\n{said}")));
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

    /// The command that starts the program to grade itself, and the file for its report.
    fn grader(&self, desk: &Desk, program: PathBuf) -> Result<(Command, PathBuf)> {
        let name = self.folder.name;
        let (asked, report) = (format!("{name}.exercise.json"), format!("{name}.report.json"));
        let mut folder = desk.programs.clone();
        if self.foreign.is_some() {
            // This program may change its folder, so the folder has nothing else in it.
            folder = self.lab.root.join("run").join(name);
            fs::create_dir_all(&folder)?;
            fs::rename(&program, folder.join(name)).context("the program cannot be moved")?;
        }
        fs::write(folder.join(&asked), self.folder.assignment(&self.exercise).to_json())
            .with_context(|| format!("{} cannot be written", folder.join(&asked).display()))?;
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
            (self.style.glyphs == splitbrain_lab::Glyphs::Ascii, "--ascii"),
        ] {
            if wanted {
                command.arg(option);
            }
        }
        command.arg(format!("--runs={}", desk.runs.display()));
        command.arg(format!("--columns={}", columns().unwrap_or(COLUMNS)));
        command.args(self.lab.held(self.folder).iter().map(|won| format!("--won={won}")));
        Ok((command, folder.join(report)))
    }

    /// Reads the report of the program.
    fn read(&self, report: &Path) -> Result<Grades> {
        let folder = report.parent().context("a report is in a folder")?;
        let name = report.file_name().context("a report has a name")?;
        let text = foreign::text(folder, name.as_ref())?;
        let mut graded = serde_json::from_str(&text).context("the report cannot be read")?;
        if let Some(foreign) = self.foreign {
            foreign.accept(&mut graded, &self.folder.assignment(&self.exercise), folder)?;
        }
        Ok(graded)
    }

    /// Repeats the failing run, each time without one of its faults, or of its lost or doubled
    /// messages.
    pub(super) fn what_if(&self, kept: &Kept, stop: &AtomicBool) -> Result<Vec<Without>> {
        let desk = Desk::of(&self.lab.root)?;
        let Ok(program) = self.build(&desk, stop, &|_| ())? else {
            bail!("your program does not compile now")
        };
        let report = desk.programs.join(format!("{}.what-if.json", self.folder.name));
        let mut command = Command::new(program);
        let recipe = kept.folder.canonicalize()?.join("recipe.json");
        command.current_dir(&self.lab.root).arg("what-if").arg(recipe).arg(&report);
        run_again(&mut command, stop)?;
        serde_json::from_str(&fs::read_to_string(&report)?).context("the report cannot be read")
    }

    /// Runs a recipe once. The run is not kept among the others, and the next one replaces it.
    pub(super) fn rerun(&self, recipe: &Recipe, stop: &AtomicBool) -> Result<Kept> {
        let run = Desk::of(&self.lab.root)?.programs.join(format!("{}.run", self.folder.name));
        self.rerun_in(recipe, &run, stop)?;
        Kept::read(&run)
    }

    /// Runs a recipe once, and writes the run into this folder.
    pub(super) fn rerun_in(&self, recipe: &Recipe, run: &Path, stop: &AtomicBool) -> Result<()> {
        let desk = Desk::of(&self.lab.root)?;
        let Ok(program) = self.build(&desk, stop, &|_| ())? else {
            bail!("your program does not compile now")
        };
        let file = desk.programs.join(format!("{}.recipe.json", self.folder.name));
        fs::write(&file, recipe.to_json())
            .with_context(|| format!("{} cannot be written", file.display()))?;
        fs::create_dir_all(run).with_context(|| format!("{} cannot be created", run.display()))?;
        let mut command = Command::new(program);
        command.current_dir(&self.lab.root).arg("rerun").arg(&file).arg(run.canonicalize()?);
        run_again(&mut command, stop)
    }

    /// Runs the learner's program with these arguments. The stage does so at each click, so a
    /// program that is newer than its exercise and than splitbrain is not compiled again.
    pub(super) fn run_with(&self, words: &[String], stop: &AtomicBool) -> Result<()> {
        let desk = Desk::of(&self.lab.root)?;
        let mut program = desk.programs.join(self.folder.name);
        let written = |file: PathBuf| file.metadata().and_then(|it| it.modified()).ok();
        let exercise = self.lab.root.join(Lab::source(self.folder)).with_file_name("");
        let files = fs::read_dir(exercise)?.flatten().map(|file| file.path());
        let newest = files.chain(std::env::current_exe()).filter_map(written).max();
        if !self.lab.is_plain()? || written(program.clone()) <= newest {
            let built = self.build(&desk, stop, &|_| ())?;
            program = built.ok().context("your program does not compile now")?;
        }
        run_again(Command::new(program).current_dir(&self.lab.root).args(words), stop)
    }

    /// Replays a recipe. The learner's program itself prints the run.
    pub(super) fn replay(
        &self,
        recipe: &Path,
        events: usize,
        json: bool,
        stop: &AtomicBool,
    ) -> Result<u8> {
        let desk = Desk::of(&self.lab.root)?;
        let Ok(program) = self.build(&desk, stop, &|_| ())? else {
            bail!("your program does not compile now")
        };
        let mut command = Command::new(program);
        command.current_dir(&self.lab.root).arg("replay").arg(recipe.canonicalize()?);
        command.arg("--events").arg(events.to_string()).args(json.then_some("--json"));
        let status = command.status().context("your program cannot be started")?;
        Ok(status
            .code()
            .and_then(|code| u8::try_from(code).ok())
            .unwrap_or(splitbrain_runner::COULD_NOT_RUN))
    }

    /// Builds the program. Returns its path, or the reason why there is none.
    fn build(
        &self,
        desk: &Desk,
        stop: &AtomicBool,
        tell: &(dyn Fn(Step) + Sync),
    ) -> Result<Result<PathBuf, Outcome>> {
        if !self.lab.is_plain()? {
            return self.build_with_cargo(desk, stop);
        }
        let Some(libraries) = libraries(&[], stop, tell)? else {
            return Ok(Err(Outcome::Stopped));
        };
        tell(Step::Building);
        let program = desk.programs.join(self.folder.name);
        let errors = Mutex::new(Vec::new());
        let diagnostic = |line: &str| {
            let Ok(message) = serde_json::from_str::<Value>(line) else { return };
            if let (Some(error), Ok(mut errors)) = (error(&message), errors.lock()) {
                add(error, &mut errors);
            }
        };
        let source = Source {
            root: &self.lab.root,
            file: &Lab::source(self.folder),
            copy: None,
            colour: self.style.colour == Colour::Ansi,
            foreign: self.foreign,
        };
        if encoded::compile(self.folder, &libraries, source, &program, stop)? {
            return Ok(Ok(program));
        }
        let ended = linked::compile(&libraries, &[], source, &program, stop, &diagnostic)?;
        let errors = errors.into_inner().unwrap_or_default();
        Ok(match ended.status {
            None if ended.excess.is_some() => Err(Outcome::Failed(ENDLESS.into())),
            None => Err(Outcome::Stopped),
            Some(status) if status.success() => Ok(program),
            Some(_) if errors.is_empty() => Err(Outcome::Failed(format!(
                "the compiler could not build it:\n{}",
                last_lines(&ended.errors, 12)
            ))),
            Some(_) => Err(Outcome::Refused(Refused { errors })),
        })
    }

    /// The same for a lab folder to which the learner has added packages.
    fn build_with_cargo(&self, desk: &Desk, stop: &AtomicBool) -> Result<Result<PathBuf, Outcome>> {
        let colour = self.style.colour == Colour::Ansi;
        let mut cargo = match self.foreign {
            Some(foreign) => foreign.cargo()?,
            None => Command::new("cargo"),
        };
        cargo
            .current_dir(&self.lab.root)
            .args(["build", "--quiet", "--bin", self.folder.name, "--target-dir"])
            .arg(&desk.programs)
            .arg(if colour {
                "--message-format=json-diagnostic-rendered-ansi"
            } else {
                "--message-format=json"
            });
        workspace::forget_this_package(&mut cargo);
        let (errors, program) = (Mutex::new(Vec::new()), Mutex::new(None));
        let line = |line: &str| {
            let Ok(message) = serde_json::from_str::<Value>(line) else { return false };
            if let (Some(error), Ok(mut errors)) = (error(&message["message"]), errors.lock()) {
                add(error, &mut errors);
            }
            if let (Some(path), Ok(mut program)) = (message["executable"].as_str(), program.lock())
            {
                *program = Some(path.into());
            }
            false
        };
        let patience = Patience { silence: None, whole: self.foreign.map(|_| foreign::TIME) };
        let ended = process::run(&mut cargo, stop, patience, heard(&line))?;
        if ended.excess.is_some() {
            return Ok(Err(Outcome::Failed(ENDLESS.into())));
        }
        let Some(status) = ended.status else { return Ok(Err(Outcome::Stopped)) };
        let errors = errors.into_inner().unwrap_or_default();
        let mut program = program.into_inner().unwrap_or_default();
        if self.foreign.is_some() {
            // Do not trust the path in cargo's messages: a macro of another person can print such
            // messages.
            program = Some(desk.programs.join("debug").join(self.folder.name));
        }
        match program {
            Some(program) if status.success() => Ok(Ok(program)),
            _ if errors.is_empty() => Ok(Err(Outcome::Failed(format!(
                "cargo could not build it:\n{}",
                last_lines(&ended.errors, 12)
            )))),
            _ => Ok(Err(Outcome::Refused(Refused { errors }))),
        }
    }
}

/// The packages for exercises, and `more`. While cargo compiles them, the progress is told every
/// second.
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
pub(super) fn libraries(
    more: &[&'static str],
    stop: &AtomicBool,
    tell: &(dyn Fn(Step) + Sync),
) -> Result<Option<Library>> {
    let begun = Instant::now();
    let so_far = Mutex::new(None);
    let show = || {
        if let Some((done, of)) = so_far.lock().ok().and_then(|so_far| *so_far) {
            tell(Step::Preparing(done, of, begun.elapsed()));
        }
    };
    let progress = |done, of| {
        if let Ok(mut so_far) = so_far.lock() {
            *so_far = Some((done, of));
        }
        show();
    };
    let (ended, waits) = channel::<()>();
    thread::scope(|scope| {
        let show = &show;
        scope.spawn(move || {
            while waits.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                show();
            }
        });
        let found = Library::find(Speed::Any, more, stop, &progress);
        drop(ended);
        found
    })
}

/// The text of a compiler's message; `None` if the message is not an error.
pub(super) fn error(message: &Value) -> Option<String> {
    let text = message["rendered"].as_str()?;
    let is_one = message["level"] == "error" && !text.contains("aborting due to");
    is_one.then(|| text.into())
}

/// Adds a message to the others, unless there are too many.
fn add(error: String, errors: &mut Vec<String>) {
    if errors.len() < ERRORS_MAX {
        errors.push(error);
    }
}

/// The maximum number of messages of the compiler that are kept.
const ERRORS_MAX: usize = 1_000;

/// Receives standard output, and ignores standard error.
fn heard<'a>(out: &'a (dyn Fn(&str) -> bool + Sync)) -> Lines<'a> {
    Lines { out, errors: &|_| () }
}

const STUCK: &str =
    "one simulated cluster did not end within 10 seconds: a handler probably never returns.
Look for a loop whose condition stays true: each iteration must change its condition.
";

const ENDLESS: &str = "it did not end within 15 minutes\n";

const GROWS: &str = "your node took more than 2 GB of memory: some collection grows without limit.
Look for a loop that adds to a collection, or sends, and whose condition stays true;
and for messages that each cause more than one new message.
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
                    "  your node printed {many} lines; cx.note goes into the story: {}\n",
                    self.first
                )
            }
        }
    }
}

/// The last lines of a text, safe to print.
pub(super) fn last_lines(text: &str, count: usize) -> String {
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let from = lines.len().saturating_sub(count);
    lines[from..].iter().map(|line| format!("  {}\n", shown(line, 160))).collect()
}

/// Runs the learner's program on a recipe. If it fails, the error has its last lines.
fn run_again(command: &mut Command, stop: &AtomicBool) -> Result<()> {
    let patience = Patience { silence: Some(PATIENCE), whole: None };
    let ended = process::run(command, stop, patience, heard(&|_| false))?;
    ensure!(
        ended.status.is_some_and(|status| status.success()),
        "it could not be run again:\n{}",
        last_lines(&ended.errors, 3)
    );
    Ok(())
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

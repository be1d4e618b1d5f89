//! The `main` function of an exercise. `splitbrain check` and `splitbrain watch` start it.
//!
//! Grading a node requires its types, which the `splitbrain` CLI cannot know, so the learner's
//! binary grades itself. It reads the exercise from one file and writes the report to another, so
//! that anything the learner prints cannot corrupt the report. See `test.rs` for the equivalent
//! entry point outside the course.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;

use splitbrain_checkers::Judge;
use splitbrain_core::{Node, Request, Response};
use splitbrain_explore::Shareable;
use splitbrain_report::{Colour, Glyphs, Style};
use splitbrain_runner::{Typed, cores};
use splitbrain_search::grade::{
    self, Clusters, Exercise, Graded, Grader, Learner, Medal, PROGRESS, Prover, SHRINK, prover,
    what_if,
};
use splitbrain_search::{Control, runs};
use splitbrain_sim::measures::Measure;
use splitbrain_sim::{Recipe, Subject};
use splitbrain_term::{write_err, write_out};

use super::watchdog;
use crate::test::{Test, plain};

/// Grades or reruns the node `N` for `splitbrain check` and `splitbrain watch`. The arguments are
/// `grade EXERCISE.json REPORT.json`, `what-if RECIPE.json REPORT.json` or `rerun RECIPE.json DIR`.
/// With any other arguments, it behaves like [`Test::main`].
pub fn exercise<N>() -> ExitCode
where
    N: Shareable + Node<Api: Judge>,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    exercise_of(Test::<N>::new(), |name| Box::new(plain::<N>(name).with_pulse(watchdog::pulse)))
}

/// Makes the node for the simulator, from the name of the exercise.
type Host = fn(&str) -> Box<dyn Subject>;

pub(crate) fn exercise_of<N>(mut test: Test<N>, host: Host) -> ExitCode
where
    N: Shareable + Node<Api: Judge>,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    test.assumptions = None;
    test.pulse = Some(watchdog::pulse);
    let node = Examinee {
        type_name: std::any::type_name::<N>(),
        host,
        prover: Some(prover::<N>()),
        grade: |grader, simulate| simulate(grader),
    };
    main_of(&node, |typed| test.main_typed(typed))
}

/// A learner's node, without its type.
pub(crate) struct Examinee {
    pub(crate) type_name: &'static str,
    pub(crate) host: Host,
    pub(crate) prover: Option<Prover>,
    /// Runs the simulations, together with any other tests that the node must pass.
    pub(crate) grade: fn(&Grader<'_>, Simulate<'_>) -> Result<Graded, String>,
}

/// Grades a node in the simulator.
pub(crate) type Simulate<'a> = &'a dyn Fn(&Grader<'_>) -> Result<Graded, String>;

/// Does what `splitbrain` asks for. Any other arguments are for `usual`.
pub(crate) fn main_of(node: &Examinee, usual: impl FnOnce(Typed) -> ExitCode) -> ExitCode {
    let host = node.host;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    watchdog::start(arguments.first().is_some_and(|first| first == "grade"));
    let done = match arguments.split_first() {
        Some((first, rest)) if first == "grade" => {
            Wanted::parse(rest).and_then(|wanted| wanted.run(node))
        }
        Some((first, rest)) if first == "what-if" => without(host, rest),
        Some((first, rest)) if first == "rerun" => rerun(host, rest),
        // `splitbrain replay` starts the program in this way.
        Some((first, _)) if first == "replay" => {
            return usual(Typed::alone("splitbrain"));
        }
        _ => {
            let program = std::env::current_exe().unwrap_or_default();
            let name = program.file_stem().unwrap_or_default().display();
            return usual(Typed::alone(format!("cargo run --bin {name} --")));
        }
    };
    exit(done)
}

/// The exit status of a program. An error is printed.
pub(crate) fn exit(done: Result<u8, String>) -> ExitCode {
    match done {
        Ok(status) => ExitCode::from(status),
        Err(why) => {
            let _ = write_err(&format!("error: {why}\n"));
            ExitCode::from(3)
        }
    }
}

/// Runs a recipe several times, each time without one of its faults, lost messages or duplicates.
fn without(host: Host, files: &[String]) -> Result<u8, String> {
    let [recipe, report] = files else {
        return Err("usage: what-if RECIPE REPORT_FILE".into());
    };
    let recipe = read_recipe(recipe)?;
    let tried = what_if(&*host(&recipe.program), &recipe).map_err(|why| why.to_string())?;
    write(report.as_ref(), &tried)?;
    Ok(0)
}

/// Runs a recipe once, and writes the run into a folder.
fn rerun(host: Host, files: &[String]) -> Result<u8, String> {
    let [recipe, folder] = files else {
        return Err("usage: rerun RECIPE OUTPUT_DIRECTORY".into());
    };
    let recipe = read_recipe(recipe)?;
    runs::rerun(&*host(&recipe.program), &recipe, folder.as_ref())
        .map_err(|why| format!("{folder}: {why}"))?;
    Ok(0)
}

/// Tells `splitbrain` how far the grading is.
pub(crate) fn progress(progress: splitbrain_search::Progress) {
    let splitbrain_search::Progress { done, worlds, .. } = progress;
    let what = match (progress.shrinking, progress.exploring) {
        (true, _) => " shrinking",
        (_, true) => " exploring",
        (false, false) => "",
    };
    let _ = write_out(&format!("{PROGRESS}{done} {worlds}{what}\n"));
}

fn read_recipe(file: &str) -> Result<Recipe, String> {
    Recipe::from_json(&read(file.as_ref())?).map_err(|why| format!("{file}: {why}"))
}

fn read(file: &Path) -> Result<String, String> {
    splitbrain_text_file::read_file(file).map_err(|why| format!("{}: {why}", file.display()))
}

fn write(file: &Path, report: &impl serde::Serialize) -> Result<(), String> {
    let text = serde_json::to_string(report).map_err(|why| why.to_string())?;
    std::fs::write(file, text).map_err(|why| format!("{}: {why}", file.display()))
}

/// The arguments of `grade`.
pub(crate) struct Wanted {
    exercise: PathBuf,
    report: PathBuf,
    prove: bool,
    /// The maximum number of runs for shrinking.
    shrink: u32,
    threads: usize,
    style: Style,
    learner: Learner,
    /// The folder in which failing runs are kept.
    runs: PathBuf,
}

impl Wanted {
    pub(crate) fn parse(arguments: &[String]) -> Result<Self, String> {
        let mut files = Vec::new();
        let (mut prove, mut shrink, mut style) = (false, SHRINK, Style::PLAIN);
        let (mut learner, mut runs) = (Learner::default(), PathBuf::from(runs::RUNS));
        let mut threads = cores();
        for argument in arguments {
            if let Some((option, value)) = argument.split_once('=') {
                let bad = || format!("invalid value {value:?} for {option}");
                match option {
                    "--columns" => learner.columns = value.parse().map_err(|_| bad())?,
                    "--won" => {
                        let medal = Medal::ALL.into_iter().find(|it| it.to_string() == value);
                        learner.medals.insert(medal.ok_or_else(bad)?);
                    }
                    "--threads" => threads = value.parse().map_err(|_| bad())?,
                    "--runs" => runs = value.into(),
                    _ => files.push(argument.into()),
                }
                continue;
            }
            match argument.as_str() {
                "--prove" => prove = true,
                "--as-it-is" => shrink = 0,
                "--colour" => style.colour = Colour::Ansi,
                "--ascii" => style.glyphs = Glyphs::Ascii,
                file => files.push(PathBuf::from(file)),
            }
        }
        if watchdog::has_barked() {
            (shrink, threads) = (0, 1);
        }
        match <[PathBuf; 2]>::try_from(files) {
            Ok([exercise, report]) => {
                Ok(Self { exercise, report, prove, shrink, style, learner, runs, threads })
            }
            Err(_) => Err("usage: grade EXERCISE REPORT_FILE".into()),
        }
    }

    pub(crate) fn exercise(&self) -> Result<Exercise, String> {
        Exercise::from_json(&read(&self.exercise)?)
            .map_err(|why| format!("{}: {why}", self.exercise.display()))
    }

    /// Grades with these settings, and writes the report. Returns the exit status.
    pub(crate) fn report(
        &self,
        grade: &dyn Fn(&Grader<'_>) -> Result<Graded, String>,
    ) -> Result<u8, String> {
        let Self { prove, shrink, threads, style, ref learner, .. } = *self;
        let exercise = &self.exercise()?;
        let graded = grade(&Grader { exercise, learner, prove, threads, shrink, style })?;
        write(&self.report, &graded)?;
        Ok(graded.verdict.exit_status())
    }

    fn run(&self, &Examinee { type_name, host, prover, grade }: &Examinee) -> Result<u8, String> {
        self.report(&|grader @ Grader { exercise, .. }| {
            exercise.check_given(type_name)?;
            let subject = &*host(&exercise.name);
            let bytes = Measure::Count("bytes".into());
            let mut limits = exercise.all_clusters().flat_map(Clusters::all_limits);
            if subject.estimates_sizes() && limits.any(|limit| limit.measure == bytes) {
                let why = "this exercise measures message sizes, so main must call \
                     splitbrain::encoded::exercise";
                return Err(why.into());
            }
            grade(grader, &|grader| {
                let node = grade::Examinee { subject, prover, runs: Some(&self.runs) };
                let control = Control { progress: &progress, stop: &AtomicBool::new(false) };
                grader.node(node, control).map_err(|why| why.to_string())
            })
        })
    }
}

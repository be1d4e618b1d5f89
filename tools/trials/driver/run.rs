//! Compiles and runs the programs, as many at a time as there are cores.

use std::cmp::Reverse;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use splitbrain_builder::workspace::Workspace;
use splitbrain_builder::{Library, Speed};
use splitbrain_term::Interrupt;
use splitbrain_trials::{Job, Outcome};

use crate::plan::Unit;

/// A program with more jobs runs in several processes, so that it does not end long after the rest.
const JOBS_MAX: usize = 100;

/// What all units share.
struct Bench<'a> {
    library: Library,
    /// The folder for the files of the jobs.
    folder: &'a Path,
    stop: &'a AtomicBool,
}

/// Returns one outcome for each job, and one for each program that fails as a whole.
pub(crate) fn all(mut units: Vec<Unit>, checkout: &Workspace) -> Result<Vec<Outcome>> {
    let interrupt = Interrupt::on_signals()?;
    let library = Library::find(Speed::Any, &[], interrupt.flag(), &|_, _| ())?;
    let folder = &checkout.target.join("tmp/trials");
    fs::create_dir_all(folder)?;
    let bench = Bench { library: library.context("stopped")?, folder, stop: interrupt.flag() };
    // The longest start first. Otherwise the last one runs alone, while the other cores wait.
    units.sort_by_key(|unit| Reverse(unit.jobs.len()));
    let (left, outcomes) = (Mutex::new(units.iter()), Mutex::new(Vec::new()));
    let next = || left.lock().ok()?.next().filter(|_| !interrupt.is_set());
    std::thread::scope(|scope| {
        for _ in 0..splitbrain_runner::cores() {
            scope.spawn(|| {
                while let Some(unit) = next() {
                    let done = bench.run(unit).unwrap_or_else(|why| {
                        let node = unit.program.label.clone();
                        println!("{node} fails: see below");
                        vec![Outcome {
                            node,
                            trial: "program".into(),
                            result: Err(format!("{why:#}")),
                        }]
                    });
                    outcomes.lock().expect("no thread panics").extend(done);
                }
            });
        }
    });
    ensure!(!interrupt.is_set(), "stopped");
    Ok(outcomes.into_inner()?)
}

impl Bench<'_> {
    fn run(&self, Unit { program, jobs, linted }: &Unit) -> Result<Vec<Outcome>> {
        let begun = Instant::now();
        linted.iter().try_for_each(|program| program.lint(&self.library))?;
        if jobs.is_empty() {
            return Ok(Vec::new());
        }
        let file = program.compile(&self.library, self.stop)?.context("stopped")?;
        let compiled = begun.elapsed();
        // A job that saves a recipe comes before those that read it.
        let saves = jobs.iter().any(|job| job.trial.name() == "saved");
        let count = if saves { 1 } else { jobs.len().div_ceil(JOBS_MAX).max(1) };
        let outcomes = std::thread::scope(|scope| {
            let start = |part: usize| {
                // Two CI jobs may run the same program at the same time.
                let name = format!("{}-{}-{part}.json", program.label, std::process::id());
                let list = self.folder.join(name);
                let (file, jobs) = (&file, jobs.iter().skip(part).step_by(count));
                scope.spawn(move || work(file, &list, &jobs.collect::<Vec<_>>()))
            };
            let parts: Vec<_> = (0..count).map(start).collect();
            let ended = parts.into_iter().map(|part| part.join().expect("no thread panics"));
            ended.collect::<Result<Vec<_>>>()
        })?;
        let [compiled, ran] = [compiled, begun.elapsed() - compiled].map(|time| time.as_millis());
        println!(
            "{:60} {:3} trials {ran:6} ms, compiled in {compiled:5} ms",
            program.label,
            jobs.len()
        );
        Ok(outcomes.concat())
    }
}

/// Lets a program do these jobs, which it reads from the file `list`.
fn work(program: &Path, list: &Path, jobs: &[&Job]) -> Result<Vec<Outcome>> {
    fs::write(list, serde_json::to_vec(jobs)?)?;
    let output = Command::new(program).arg(list).output()?;
    fs::remove_file(list)?;
    let lines = String::from_utf8(output.stdout)?;
    let outcomes = lines.lines().map(serde_json::from_str).collect::<Result<Vec<Outcome>, _>>()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(outcomes.len() == jobs.len(), "it ends early ({}): {errors}", output.status);
    Ok(outcomes)
}

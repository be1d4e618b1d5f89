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
use splitbrain_interrupt::Interrupt;
use splitbrain_trials::Outcome;

use crate::plan::Unit;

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
        let file = program.compile(&self.library, self.stop)?.context("stopped")?;
        let compiled = begun.elapsed();
        let list = self.folder.join(format!("{}.json", program.label));
        fs::write(&list, serde_json::to_vec(jobs)?)?;
        let output = Command::new(file).arg(list).output()?;
        let lines = String::from_utf8(output.stdout)?;
        let outcomes =
            lines.lines().map(serde_json::from_str).collect::<Result<Vec<Outcome>, _>>()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(outcomes.len() == jobs.len(), "it ends early ({}): {errors}", output.status);
        let [compiled, ran] = [compiled, begun.elapsed() - compiled].map(|time| time.as_millis());
        println!(
            "{:60} {:3} trials {ran:6} ms, compiled in {compiled:5} ms",
            program.label,
            jobs.len()
        );
        Ok(outcomes)
    }
}

//! A worker of a campaign whose units come from a queue: see the crate `queue`.
//!
//! IDEA        All workers get the same command. Each one adds the units without a result to the
//!             queue if the queue is empty. So no worker is special, and a queue whose server has
//!             lost its data is filled again.
//! RULES       A worker with a folder also collects the results of all others in it. It adds the
//!             results that are already in the folder to the queue, so their seeds do not run
//!             again.
//!             Only the names of the results show that a campaign is complete. Their number does
//!             not: a unit may have two results, or an empty one.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use splitbrain_search::Progress;
use splitbrain_term::text::count;
use splitbrain_term::write_err;

use super::job::{Job, Show, has_result};
use super::patience::{Patience, pause};
use super::result_file::{other_results, write};
use super::seeds::{self, told};
use crate::error::{Context, Result};
use crate::progress::watched;

/// A kind of queue. It connects to the queue with a name (second) at an address (first).
#[derive(Clone, Copy, Debug)]
pub struct Queue(#[doc(hidden)] pub fn(&str, &str) -> Result<Box<dyn Tasks>>);

/// A queue of named tasks on a server, and their results. Each function fails if the server cannot
/// be reached, and is then called again.
pub trait Tasks: Sync {
    /// Adds tasks.
    fn add(&self, names: &[String]) -> Result<()>;
    /// Takes at most this number of tasks. They are this worker's as long as it lives.
    fn take(&self, count: usize) -> Result<Box<dyn Taken + '_>>;
    /// Stores the result of a task that this worker has not taken.
    fn add_result(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()>;
    /// The number of tasks that are not finished, and the number of results.
    fn counts(&self) -> Result<(u64, u64)>;
    /// The results since the last call, each after the name of its task. A result is empty if every
    /// worker that ran the task was lost.
    fn new_results(&mut self) -> Result<Vec<(String, Vec<u8>)>>;
    /// The same for a worker that needs no contents: each task, and whether its result has one.
    fn new_names(&mut self) -> Result<Vec<(String, bool)>> {
        let results = self.new_results()?.into_iter();
        Ok(results.map(|(task, content)| (task, !content.is_empty())).collect())
    }
    /// How often the last two functions have found that the server has lost results. Each time,
    /// they begin again with the first result that it has.
    fn losses(&self) -> u64 {
        0
    }
}

/// The tasks that a worker has taken.
pub trait Taken: Sync {
    /// Their names.
    fn names(&self) -> Vec<&str>;
    /// Stores the result of one of them, and removes it from the queue.
    fn finish(&self, task: &str, checksum: &str, content: Vec<u8>) -> Result<()>;
    /// Lets other workers have those that are not finished.
    fn give_back(&self) -> Result<()>;
}

/// A worker of a campaign.
pub struct Worker<'a> {
    job: &'a dyn Job,
    out: Option<&'a Path>,
    patience: Patience<'a>,
}

/// What a worker has read about the results on the server, as names of units.
#[derive(Default)]
struct Known {
    done: BTreeSet<String>,
    /// The units whose workers were all lost. A late worker may still deliver their result.
    given_up: BTreeSet<String>,
    /// The value of [`Tasks::losses`] at the last reading.
    losses: Option<u64>,
}

impl<'a> Worker<'a> {
    /// `out` is the directory in which to collect the results of all workers.
    pub fn new(job: &'a dyn Job, out: Option<&'a Path>) -> Self {
        Self { job, out, patience: Patience::new(job.stop()) }
    }

    /// Works until every unit of the campaign has a result, or until the user stops the worker.
    /// Returns whether all seeds have a real result.
    ///
    /// # Errors
    /// When the queue stays unreachable, or a unit cannot run.
    pub fn run(&self, Queue(connect): Queue, typed: &str, shows_progress: bool) -> Result<bool> {
        let address = address(typed)?;
        let mut queue = connect(&address, &self.job.queue_name())?;
        let worlds = seeds::count(self.job.units());
        let ran = AtomicU64::new(0);
        let mut known = Known::default();
        match watched(shows_progress, worlds, |show| self.work(&mut *queue, &mut known, &ran, show))
        {
            Err(why) if self.is_stopped() => write_err(&format!("Stopped: {why}\n"))?,
            worked => worked?,
        }
        let lost = known.given_up.difference(&known.done).filter_map(|name| self.unit(name));
        let lost = seeds::joined(lost.cloned());
        for seeds in lost.iter().map(told) {
            write_err(&format!(
                "The seeds {seeds} have no result: every worker that ran them crashed or \
                 disconnected.\n"
            ))?;
        }
        if self.out.is_none() {
            let ran = count(ran.into_inner());
            write_err(&format!(
                "This worker completed {ran} of {} runs. Repeat the command with --out DIR to \
                 collect all results and print the verdict.\n",
                count(worlds)
            ))?;
        }
        Ok(known.done.len() == self.job.units().len())
    }

    fn work(
        &self,
        queue: &mut dyn Tasks,
        known: &mut Known,
        ran: &AtomicU64,
        show: Show<'_>,
    ) -> Result<()> {
        let units = self.job.units();
        let worlds = seeds::count(units);
        let per_unit = worlds.div_ceil(units.len() as u64).max(1);
        let at_once = self.job.batch_size(per_unit);
        if self.out.is_some() {
            self.collect(queue, known)?;
        }
        let mut has_added = false;
        while !self.is_stopped() {
            let (left, results) = self.patience.with(|| queue.counts())?;
            let tasks = self.patience.with(|| queue.take(at_once))?;
            let before = (results * per_unit).min(worlds);
            if !tasks.names().is_empty() {
                let show = |here: Progress| {
                    show(Progress { done: (before + here.done).min(worlds), worlds, ..here });
                };
                self.run_units(&*tasks, ran, &show)?;
                continue;
            }
            drop(tasks);
            if results >= units.len() as u64 || left == 0 {
                self.collect(queue, known)?;
                let is_known =
                    |unit: &String| known.done.contains(unit) || known.given_up.contains(unit);
                let missing = units.iter().map(name_of).filter(|unit| !is_known(unit));
                let missing: Vec<String> = missing.collect();
                if missing.is_empty() {
                    break;
                }
                // If a try fails halfway, the rest is added when the queue is empty again.
                let fill = || if queue.counts()?.0 == 0 { queue.add(&missing) } else { Ok(()) };
                if left == 0 {
                    self.patience.with(fill)?;
                    // Only the first time is without a pause: a server may drop what it is given.
                    if !std::mem::replace(&mut has_added, true) {
                        continue;
                    }
                }
            }
            pause();
        }
        Ok(())
    }

    fn is_stopped(&self) -> bool {
        self.job.stop().load(Ordering::Relaxed)
    }

    /// Runs the units of these tasks, and stores their results on the server.
    fn run_units(&self, tasks: &dyn Taken, ran: &AtomicU64, show: Show<'_>) -> Result<()> {
        let mine = tasks.names().into_iter().filter_map(|name| self.unit(name)).cloned();
        let mine: Vec<Range<u64>> = mine.collect();
        let done = AtomicU64::new(0);
        let result = self.job.run(&mine, show, &|unit, checksum, text| {
            self.patience.with(|| tasks.finish(&name_of(unit), checksum, text.into()))?;
            ran.fetch_add(unit.end - unit.start, Ordering::Relaxed);
            done.fetch_add(1, Ordering::Relaxed);
            Ok(())
        });
        if done.into_inner() < mine.len() as u64 {
            // The worker ends, so it does not wait for the server.
            return result.and(tasks.give_back());
        }
        result
    }

    /// The unit with this name in the queue.
    fn unit(&self, name: &str) -> Option<&Range<u64>> {
        let first: u64 = name.split('-').next()?.parse().ok()?;
        let units = self.job.units();
        let at = units.binary_search_by_key(&first, |unit| unit.start).ok()?;
        Some(&units[at]).filter(|unit| name_of(unit) == name)
    }

    /// Reads the new results. With a folder, each side gets those that only the other one has.
    fn collect(&self, queue: &mut dyn Tasks, known: &mut Known) -> Result<()> {
        let names = match self.out {
            Some(out) => self.download(queue, out)?,
            None => self.patience.with(|| queue.new_names())?,
        };
        let losses = Some(queue.losses());
        let begins_anew = known.losses != losses;
        if begins_anew {
            *known = Known { losses, ..Known::default() };
        }
        for (task, is_real) in names.into_iter().filter(|(task, _)| self.unit(task).is_some()) {
            if is_real { &mut known.done } else { &mut known.given_up }.insert(task);
        }
        match self.out {
            Some(out) if begins_anew => self.upload(queue, out, &mut known.done),
            _ => Ok(()),
        }
    }

    /// Writes the new results into the folder. Returns what [`Tasks::new_names`] would.
    fn download(&self, queue: &mut dyn Tasks, out: &Path) -> Result<Vec<(String, bool)>> {
        let mut names = Vec::new();
        for (task, content) in self.patience.with(|| queue.new_results())? {
            if let Some(unit) = self.unit(&task).filter(|_| !content.is_empty()) {
                self.keep(out, unit, &content)?;
            }
            names.push((task, !content.is_empty()));
        }
        Ok(names)
    }

    /// Writes a result into the folder. A second result for the same seeds differs from the first,
    /// and goes into a folder beside it.
    fn keep(&self, out: &Path, unit: &Range<u64>, content: &[u8]) -> Result<()> {
        let text = std::str::from_utf8(content).context("a result on the server is damaged")?;
        let Ok(known) = self.job.checksum(out, unit) else {
            return write(&self.job.file(out, unit), text);
        };
        if text.contains(&known) {
            return Ok(());
        }
        let others = other_results(out);
        fs::create_dir_all(&others)?;
        write_err(&format!(
            "The seeds {} have conflicting results. For details, run: splitbrain merge {} {}\n",
            told(unit),
            out.display(),
            others.display()
        ))?;
        write(&self.job.file(&others, unit), text)
    }

    /// Adds the results in the folder that the server does not have.
    fn upload(&self, queue: &dyn Tasks, out: &Path, done: &mut BTreeSet<String>) -> Result<()> {
        for unit in self.job.units() {
            let name = name_of(unit);
            if !done.contains(&name) && has_result(self.job, out, unit) {
                let checksum = self.job.checksum(out, unit)?;
                let content = fs::read(self.job.file(out, unit))?;
                self.patience.with(|| queue.add_result(&name, &checksum, content.clone()))?;
                done.insert(name);
            }
        }
        Ok(())
    }
}

/// The address of the server. A file keeps its password away from other users of this machine, who
/// can see the arguments of programs.
fn address(typed: &str) -> Result<String> {
    if typed.contains("://") {
        return Ok(typed.to_owned());
    }
    let text = crate::input_files::read_text(typed.as_ref());
    let text = text.context(format_args!("{typed:?} is not a URL or a file containing a URL"))?;
    Ok(text.trim().to_owned())
}

/// The name of a unit in the queue.
fn name_of(unit: &Range<u64>) -> String {
    format!("{}-{}", unit.start, unit.end)
}

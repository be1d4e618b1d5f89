//! A worker of a campaign whose units come from a queue: see the crate `queue`.
//!
//! IDEA        All workers get the same command. Each one adds the units without a result to the
//!             queue if the queue is empty. So no worker is special, and a queue whose server has
//!             lost its data is filled again.
//! RULES       A worker with a folder also collects the results of all others in it. It adds the
//!             results that are already in the folder to the queue, so their seeds do not run
//!             again.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use splitbrain_judges::show::visible::count;
use splitbrain_lab::{Progress, write_err};

use super::result_file::{Campaign, Named, has_result, other_results, write};
use super::union::told;
use super::units;
use super::work::Work;
use crate::error::{Context, Result};
use crate::progress::watched;

/// A kind of queue. It connects to the queue with a name (second) at an address (first).
#[derive(Clone, Copy, Debug)]
pub struct Queue(#[doc(hidden)] pub fn(&str, &str) -> Result<Box<dyn Tasks>>);

/// A queue of named tasks on a server, and their results. Each function fails if the server cannot
/// be reached.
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

/// The pause before an idle worker asks again for work.
const PAUSE: Duration = Duration::from_millis(300);
/// The number of worlds that each thread should get from one request for work.
const WORLDS_PER_THREAD: u64 = 64;

/// A worker of a campaign.
pub(super) struct Worker<'a> {
    pub(super) campaign: &'a Campaign,
    /// All units of the campaign.
    pub(super) work: &'a Work<'a>,
    /// The folder for the results of all workers.
    pub(super) out: Option<&'a Path>,
}

type Show<'a> = &'a (dyn Fn(Progress) + Sync);

impl Worker<'_> {
    /// Works until every unit of the campaign has a result, or until the user stops the worker.
    pub(super) fn run(
        &self,
        Queue(connect): Queue,
        typed: &str,
        shows_progress: bool,
    ) -> Result<()> {
        let address = address(typed)?;
        let seeds = &self.work.plan.seeds;
        let name = format!("{}-{}-{}", self.campaign.key(), seeds.start, seeds.end);
        let mut queue = connect(&address, &name)?;
        let worlds = units::count(self.work.units);
        let ran = AtomicU64::new(0);
        watched(shows_progress, worlds, |show| self.work(&mut *queue, &ran, show))?;
        if self.out.is_none() {
            let ran = count(ran.into_inner());
            write_err(&format!(
                "This worker ran {ran} of {} clusters. The same command with --out FOLDER collects \
                 all results, and prints the verdict.\n",
                count(worlds)
            ))?;
        }
        Ok(())
    }

    fn work(&self, queue: &mut dyn Tasks, ran: &AtomicU64, show: Show<'_>) -> Result<()> {
        let units = self.work.units;
        let worlds = units::count(units);
        let per_unit = worlds.div_ceil(units.len() as u64).max(1);
        let threads = self.work.plan.threads.max(1) as u64;
        let at_once = usize::try_from(threads * WORLDS_PER_THREAD / per_unit).unwrap_or(0).max(1);
        let mut done = BTreeSet::new();
        if self.out.is_some() {
            self.collect(queue, &mut done)?;
            self.add_own_results(queue, &done)?;
        }
        while !self.work.stop.load(Ordering::Relaxed) {
            let tasks = queue.take(at_once)?;
            let (left, results) = queue.counts()?;
            let before = (results * per_unit).min(worlds);
            if !tasks.names().is_empty() {
                let show = |here: Progress| {
                    show(Progress { done: (before + here.done).min(worlds), worlds, ..here });
                };
                self.run_units(&*tasks, ran, &show)?;
                continue;
            }
            drop(tasks);
            let may_be_complete = results >= units.len() as u64;
            if may_be_complete && self.out.is_none() {
                break;
            }
            if may_be_complete || left == 0 {
                self.collect(queue, &mut done)?;
                let missing = units.iter().map(name_of).filter(|unit| !done.contains(unit));
                let missing: Vec<String> = missing.collect();
                if missing.is_empty() {
                    break;
                }
                if left == 0 {
                    queue.add(&missing)?;
                    continue;
                }
            }
            pause();
        }
        Ok(())
    }

    /// Runs the units of these tasks, and stores their results on the server.
    fn run_units(&self, tasks: &dyn Taken, ran: &AtomicU64, show: Show<'_>) -> Result<()> {
        let mine = tasks.names().into_iter().filter_map(|name| self.unit(name)).cloned();
        let mine: Vec<Range<u64>> = mine.collect();
        let done = AtomicU64::new(0);
        let work = Work { units: &mine, ..*self.work };
        let result = work.run(show, &|unit, tally, elapsed| {
            let content = work.content(self.campaign, unit, tally);
            let text = content.to_text(elapsed)?;
            tasks.finish(&name_of(unit), &content.checksum()?, text.into_bytes())?;
            ran.fetch_add(unit.end - unit.start, Ordering::Relaxed);
            done.fetch_add(1, Ordering::Relaxed);
            Ok(())
        });
        if done.into_inner() < mine.len() as u64 {
            tasks.give_back()?;
        }
        result
    }

    /// The unit with this name in the queue.
    fn unit(&self, name: &str) -> Option<&Range<u64>> {
        let first: u64 = name.split('-').next()?.parse().ok()?;
        let units = self.work.units;
        let at = units.binary_search_by_key(&first, |unit| unit.start).ok()?;
        Some(&units[at]).filter(|unit| name_of(unit) == name)
    }

    /// Adds the names of the units that have a result to `done`, and writes their results into the
    /// folder.
    fn collect(&self, queue: &mut dyn Tasks, done: &mut BTreeSet<String>) -> Result<()> {
        for (task, content) in queue.new_results()? {
            let Some(unit) = self.unit(&task) else { continue };
            if content.is_empty() {
                let seeds = told(unit);
                write_err(&format!(
                    "The seeds {seeds} have no result: each worker that ran them was lost.\n"
                ))?;
            } else if let Some(out) = self.out {
                self.keep(out, unit, &content)?;
            }
            done.insert(task);
        }
        Ok(())
    }

    /// Writes a result into the folder. A second result for the same seeds differs from the first,
    /// and goes into a folder beside it.
    fn keep(&self, out: &Path, unit: &Range<u64>, content: &[u8]) -> Result<()> {
        let text = std::str::from_utf8(content).context("a result on the server is damaged")?;
        let file = Named::new(out, self.campaign, unit);
        if !file.path.exists() {
            return write(&file.path, text);
        }
        if file.read(None).and_then(|known| known.checksum()).is_ok_and(|it| text.contains(&it)) {
            return Ok(());
        }
        let others = other_results(out);
        fs::create_dir_all(&others)?;
        write_err(&format!(
            "The seeds {} have two different results: splitbrain merge {} {}\n",
            told(unit),
            out.display(),
            others.display()
        ))?;
        write(&Named::new(&others, self.campaign, unit).path, text)
    }

    /// Adds the results in the folder that the server does not have.
    fn add_own_results(&self, queue: &dyn Tasks, done: &BTreeSet<String>) -> Result<()> {
        let Some(out) = self.out else { return Ok(()) };
        for unit in self.work.units.iter().filter(|unit| !done.contains(&name_of(unit))) {
            let file = Named::new(out, self.campaign, unit);
            if has_result(&file) {
                let checksum = file.read(Some(self.campaign))?.checksum()?;
                queue.add_result(&name_of(unit), &checksum, fs::read(&file.path)?)?;
            }
        }
        Ok(())
    }
}

#[expect(clippy::disallowed_methods, reason = "other workers are busy in the meantime")]
fn pause() {
    thread::sleep(PAUSE);
}

/// The address of the server. A file keeps its password away from other users of this machine, who
/// can see the arguments of programs.
fn address(typed: &str) -> Result<String> {
    if typed.contains("://") {
        return Ok(typed.to_owned());
    }
    let text = fs::read_to_string(typed);
    let text = text.context(format_args!("{typed:?} is neither a URL nor a file with one"))?;
    Ok(text.trim().to_owned())
}

/// The name of a unit in the queue.
fn name_of(unit: &Range<u64>) -> String {
    format!("{}-{}", unit.start, unit.end)
}

//! Runs jobs in order, within a time limit.
//!
//! Each job has its own process group, so a failure stops no other job, and a job that runs out of
//! time can be killed along with the processes that it started.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use splitbrain_process::Group;
use splitbrain_term::Interrupt;

use super::jobs::Job;
use super::queue::{CatchUp, clean_commit, reopen};
use crate::cost::{children, seconds};
use crate::tree::Tree;

/// How many jobs run at once, if all of them allow it.
const PARALLEL_JOBS: usize = 2;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Passed,
    Failed,
    /// There was not enough time to start or finish the job.
    NotRun,
}

pub(super) struct Runner<'a> {
    pub(super) tree: &'a Tree,
    pub(super) start: Instant,
    /// No queued job starts after this time. Running ones get another third of it to finish.
    pub(super) limit: Option<Duration>,
    /// A group's job fails if it takes this long. Other jobs get four times as long.
    pub(super) timeout: Duration,
    pub(super) interrupt: Interrupt,
    pub(super) catch_up: Option<&'a CatchUp<'a>>,
    /// Returns the command that runs a job's steps.
    pub(super) command: &'a dyn Fn(&Job) -> Command,
}

/// A job in progress. Dropping it kills its processes.
struct Active<'a> {
    job: &'a Job,
    group: Group,
    start: Instant,
    commit: Option<String>,
    log: Option<PathBuf>,
}

impl Runner<'_> {
    /// Returns the outcome of each job. Core jobs must come first.
    pub(super) fn run(&self, jobs: &[&Job]) -> Result<Vec<Outcome>> {
        let logs = self.tree.root.join("target/ci");
        fs::create_dir_all(&logs)?;
        let mut outcomes = vec![Outcome::NotRun; jobs.len()];
        let mut waiting = jobs.iter().enumerate().peekable();
        let mut active = Vec::new();
        loop {
            ensure!(!self.interrupt.is_set(), "interrupted");
            while let Some((index, job)) = waiting.next_if(|(_, job)| self.can_start(job, &active))
            {
                // A single job prints to the terminal instead.
                let log = (jobs.len() > 1).then(|| logs.join(job.name.replace('/', "-") + ".log"));
                println!("running {} ({} of {})", job.name, index + 1, jobs.len());
                active.push((index, self.spawn(job, log)?));
            }
            if active.is_empty() {
                return Ok(outcomes);
            }
            std::thread::sleep(POLL_INTERVAL);
            for (index, mut job) in std::mem::take(&mut active) {
                match self.poll(&mut job)? {
                    Some(outcome) => outcomes[index] = outcome,
                    None => active.push((index, job)),
                }
            }
        }
    }

    fn can_start(&self, job: &Job, active: &[(usize, Active<'_>)]) -> bool {
        active.len() < PARALLEL_JOBS
            && active.iter().all(|(_, other)| job.is_parallel && other.job.is_parallel)
            && (job.is_core || self.limit.is_none_or(|limit| self.start.elapsed() < limit))
    }

    fn spawn<'j>(&self, job: &'j Job, log: Option<PathBuf>) -> Result<Active<'j>> {
        let mut command = (self.command)(job);
        if let Some(file) = log.as_ref().map(File::create).transpose()? {
            command.stdout(file.try_clone()?).stderr(file);
        }
        let commit = self.catch_up.and_then(|_| clean_commit(self.tree));
        let group = Group::spawn(command.stdin(Stdio::null()))?;
        Ok(Active { job, group, start: Instant::now(), commit, log })
    }

    /// Reports and records a job's outcome, if it has one by now.
    fn poll(&self, active: &mut Active<'_>) -> Result<Option<Outcome>> {
        let (job, cpu_before) = (active.job, children());
        let status = active.group.ended();
        let timeout = self.timeout * if job.name == job.group() { 4 } else { 1 };
        let is_late = self.limit.is_some_and(|limit| self.start.elapsed() >= limit * 4 / 3);
        let [wall, cpu] = [active.start.elapsed(), children() - cpu_before].map(seconds);
        let (outcome, label, note) = match status {
            Some(status) if status.success() => (Outcome::Passed, "passed", cpu + " of CPU time"),
            Some(status) => (Outcome::Failed, "FAILED", status.to_string()),
            None if active.start.elapsed() >= timeout => {
                (Outcome::Failed, "FAILED", "timed out".into())
            }
            None if is_late && !job.is_core => (Outcome::NotRun, "stopped", "out of time".into()),
            None => return Ok(None),
        };
        if let Some(log) = active.log.as_ref().filter(|_| outcome != Outcome::Passed) {
            println!("{}", String::from_utf8_lossy(&fs::read(log)?));
        }
        println!("{label:>7} {} after {wall} ({note})", job.name);
        if outcome == Outcome::Failed {
            reopen(self.tree, job)?;
        }
        match (self.catch_up, outcome) {
            (Some(catch_up), Outcome::Passed) => catch_up.record(job, active.commit.take())?,
            (Some(catch_up), Outcome::Failed) => catch_up.record_failure(job)?,
            _ => {}
        }
        Ok(Some(outcome))
    }
}

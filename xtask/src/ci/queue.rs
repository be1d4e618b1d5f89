//! Records when each job last passed, and orders the jobs accordingly.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use anyhow::{Context, Result, bail};

use super::jobs::Job;
use crate::tree::Tree;

pub(super) const PASSED: &str = ".ci/passed";
const HEADER: &str = "# When each job last passed. `cargo xtask ci --catch-up` writes this file.\n";
/// Recorded instead of a commit if the tested files did not match one.
pub(super) const UNCOMMITTED: &str = "uncommitted";

/// A job, and what is known about its last pass.
pub(super) struct Entry<'a> {
    pub(super) job: &'a Job,
    pub(super) status: Status,
    pub(super) last_pass: Option<Pass>,
}

/// How a job's own files compare with those that last passed, in order of urgency.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Status {
    Changed,
    NeverPassed,
    /// This clone does not have the commit, for example because it was rebased.
    Unknown,
    Unchanged,
}

pub(super) struct Pass {
    pub(super) commit: String,
    /// UTC in ISO 8601 format, which sorts chronologically.
    pub(super) time: String,
}

/// A run of all jobs that records its results, and can be resumed.
pub(super) struct CatchUp<'a> {
    tree: &'a Tree,
    /// The file that lists the jobs that have passed so far.
    progress: &'static str,
}

impl Entry<'_> {
    pub(super) fn may_have_changed(&self) -> bool {
        self.status != Status::Unchanged
    }
}

/// Puts the core first, and sorts the other jobs by status and then by age.
pub(super) fn order<'a>(tree: &Tree, jobs: &[&'a Job]) -> Result<Vec<Entry<'a>>> {
    let (mut passes, mut diffs, mut entries) = (read_passes(tree)?, BTreeMap::new(), Vec::new());
    for job in jobs {
        let last_pass = passes.remove(&job.name);
        let status = last_pass.as_ref().map_or(Status::NeverPassed, |Pass { commit, .. }| {
            match diffs.entry(commit.clone()).or_insert_with(|| changed_since(tree, commit)) {
                None => Status::Unknown,
                Some(files) if files.iter().any(|file| job.owns(file)) => Status::Changed,
                Some(_) => Status::Unchanged,
            }
        });
        entries.push(Entry { job, status, last_pass });
    }
    entries.sort_by_cached_key(|Entry { job, status, last_pass }| {
        (!job.is_core).then(|| (*status, last_pass.as_ref().map(|pass| pass.time.clone())))
    });
    Ok(entries)
}

/// The current commit, if the working tree matches it.
pub(super) fn clean_commit(tree: &Tree) -> Option<String> {
    let commit = git(tree, &["rev-parse", "--short=10", "HEAD"])?.trim().to_owned();
    changed_since(tree, &commit)?.is_empty().then_some(commit)
}

impl<'a> CatchUp<'a> {
    pub(super) const fn new(tree: &'a Tree, is_full: bool) -> Self {
        let progress = if is_full { "target/ci/catch-up-full" } else { "target/ci/catch-up" };
        Self { tree, progress }
    }

    /// Removes the jobs that have already passed, unless their files have changed since.
    pub(super) fn resume(&self, entries: &mut Vec<Entry<'_>>) -> Result<()> {
        let (done, total) = (read_or_empty(&self.tree.root.join(self.progress))?, entries.len());
        entries.retain(|it| it.may_have_changed() || done.lines().all(|name| name != it.job.name));
        if let skipped @ 1.. = total - entries.len() {
            println!("Resuming: {skipped} of {total} jobs have already passed.");
            println!("To start over, delete {}.", self.progress);
        }
        if clean_commit(self.tree).is_none() {
            println!("warning: jobs that pass with uncommitted changes will have to run again");
        }
        Ok(())
    }

    /// Records a pass. `commit` is what [`clean_commit`] returned when the job started.
    pub(super) fn record(&self, job: &Job, commit: Option<String>) -> Result<()> {
        let commit = commit.filter(|it| changed_since(self.tree, it) == Some(Vec::new()));
        let date = self.tree.program("date", &["-u", "+%Y-%m-%dT%H:%MZ"]).output();
        let time = String::from_utf8(date.context("failed to start `date`")?.stdout)?.trim().into();
        let pass = Pass { commit: commit.unwrap_or_else(|| UNCOMMITTED.into()), time };

        let root = &self.tree.root;
        let mut progress =
            File::options().create(true).append(true).open(root.join(self.progress))?;
        // Another process may be catching up on other jobs.
        progress.lock()?;
        let mut passes = read_passes(self.tree)?;
        passes.insert(job.name.clone(), pass);
        let lines =
            passes.iter().map(|(name, it)| format!("{name:<36} {} {}\n", it.commit, it.time));
        let temporary = root.join(PASSED).with_extension("new");
        fs::write(&temporary, HEADER.to_owned() + &String::from_iter(lines))?;
        fs::rename(temporary, root.join(PASSED))?;
        Ok(writeln!(progress, "{}", job.name)?)
    }

    /// Makes the next catch-up start from the beginning.
    pub(super) fn finish(&self) -> Result<()> {
        println!("The catch-up is complete. Commit {PASSED} to keep the results.");
        Ok(fs::write(self.tree.root.join(self.progress), "")?)
    }
}

fn read_passes(tree: &Tree) -> Result<BTreeMap<String, Pass>> {
    let mut passes = BTreeMap::new();
    for (number, line) in (1..).zip(read_or_empty(&tree.root.join(PASSED))?.lines()) {
        match Vec::from_iter(line.split_whitespace())[..] {
            [] | ["#", ..] => {}
            [name, commit, time] => {
                passes.insert(name.into(), Pass { commit: commit.into(), time: time.into() });
            }
            _ => bail!("{PASSED}:{number}: expected a job, a commit and a time"),
        }
    }
    Ok(passes)
}

fn read_or_empty(path: &Path) -> Result<String> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        result => result.with_context(|| format!("failed to read {}", path.display())),
    }
}

/// The files in which the working tree differs from a commit, or `None` if Git cannot tell.
fn changed_since(tree: &Tree, commit: &str) -> Option<Vec<String>> {
    let diff = ["diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit, "--"];
    let files = git(tree, &diff)? + &git(tree, &["ls-files", "-z", "-o", "--exclude-standard"])?;
    let files = files.split_terminator('\0').filter(|file| !file.starts_with(PASSED));
    Some(files.map(String::from).collect())
}

/// Runs Git, and returns its output if it succeeds.
pub(super) fn git(tree: &Tree, arguments: &[&str]) -> Option<String> {
    let output = tree.program("git", arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

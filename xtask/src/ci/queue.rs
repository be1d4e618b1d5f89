//! Records when each job last passed, and orders the jobs accordingly.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result, bail};

use super::jobs::Job;
use crate::bench::search::harness::lock;
use crate::tree::Tree;

/// The commit of the last release.
pub(super) const RELEASE: &str = "b3b8eb3e";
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
    /// It has no usable pass, and its files differ from the last release.
    Unreleased,
    NoPass,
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
    /// The file that lists the jobs that have passed so far. Each release and each selection of
    /// jobs has its own.
    progress: String,
}

impl Entry<'_> {
    pub(super) fn may_have_changed(&self) -> bool {
        self.status != Status::Unchanged
    }
}

/// Puts the core first, and sorts the other jobs by status and then by age. A job without a usable
/// commit is compared with `release`.
pub(super) fn order<'a>(tree: &Tree, jobs: &[&'a Job], release: &str) -> Result<Vec<Entry<'a>>> {
    let (mut passes, mut diffs, mut entries) = (read_passes(tree)?, BTreeMap::new(), Vec::new());
    for job in jobs {
        let last_pass = passes.remove(&job.name);
        let mut differs_from = |commit: &str| {
            let files =
                diffs.entry(commit.to_owned()).or_insert_with(|| changed_since(tree, commit));
            files.as_ref().map(|files| files.iter().any(|file| job.owns(file)))
        };
        let status = match last_pass.as_ref().and_then(|pass| differs_from(&pass.commit)) {
            Some(true) => Status::Changed,
            Some(false) => Status::Unchanged,
            None if differs_from(release) == Some(true) => Status::Unreleased,
            None if last_pass.is_some() => Status::Unknown,
            None => Status::NoPass,
        };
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
    pub(super) fn new(tree: &'a Tree, selection: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        (RELEASE, selection).hash(&mut hasher);
        Self { tree, progress: format!("target/ci/{:x}.progress", hasher.finish()) }
    }

    /// Removes the jobs that have already passed, unless their files have changed since.
    pub(super) fn resume(&self, entries: &mut Vec<Entry<'_>>) -> Result<()> {
        let (done, total) = (read_or_empty(&self.tree.root.join(&self.progress))?, entries.len());
        entries.retain(|it| it.may_have_changed() || done.lines().all(|name| name != it.job.name));
        if let skipped @ 1.. = total - entries.len() {
            println!("Resuming: {skipped} of {total} jobs passed at this or an earlier commit.");
            println!("To start over, delete {}.", self.progress);
        }
        Ok(())
    }

    /// A pass can only be credited to a commit.
    pub(super) fn ensure_clean(&self) -> Result<()> {
        match changed_since(self.tree, "HEAD").as_deref() {
            Some([]) => {}
            Some([file, ..]) => bail!("commit or remove the changes to {file} first"),
            None => println!("warning: without a Git repository, a catch-up cannot be resumed"),
        }
        Ok(())
    }

    /// Records a pass. `commit` is what [`clean_commit`] returned when the job started.
    pub(super) fn record(&self, job: &Job, commit: Option<String>) -> Result<()> {
        let commit = commit.filter(|it| changed_since(self.tree, it) == Some(Vec::new()));
        let date = self.tree.program("date", &["-u", "+%Y-%m-%dT%H:%MZ"]).output();
        let time = String::from_utf8(date.context("failed to start `date`")?.stdout)?.trim().into();
        let pass = Pass { commit: commit.unwrap_or_else(|| UNCOMMITTED.into()), time };
        self.update(|passes, done| {
            passes.insert(job.name.clone(), pass);
            done.push(job.name.clone());
        })
    }

    /// Withdraws the last pass of a job that has failed.
    pub(super) fn record_failure(&self, job: &Job) -> Result<()> {
        self.update(|passes, _| _ = passes.remove(&job.name))
    }

    /// Makes the next catch-up start over.
    pub(super) fn finish(&self) -> Result<()> {
        self.update(|_, done| done.clear())
    }

    fn update(
        &self,
        edit: impl FnOnce(&mut BTreeMap<String, Pass>, &mut Vec<String>),
    ) -> Result<()> {
        let [passed, progress] = [PASSED, &self.progress].map(|file| self.tree.root.join(file));
        // Another process may be catching up on other jobs.
        let _lock = lock(&self.tree.root.join("target/ci"))?;
        let mut passes = read_passes(self.tree)?;
        let mut done = read_or_empty(&progress)?.lines().map(String::from).collect();
        edit(&mut passes, &mut done);
        let lines =
            passes.iter().map(|(name, it)| format!("{name:<36} {} {}\n", it.commit, it.time));
        fs::write(passed.with_extension("new"), HEADER.to_owned() + &String::from_iter(lines))?;
        fs::rename(passed.with_extension("new"), passed)?;
        Ok(fs::write(progress, done.join("\n"))?)
    }
}

/// Makes every unfinished catch-up run a failed job again.
pub(super) fn reopen(tree: &Tree, job: &Job) -> Result<()> {
    let directory = tree.root.join("target/ci");
    let _lock = lock(&directory)?;
    let files = fs::read_dir(directory)?.flatten().map(|it| it.path());
    for file in files.filter(|it| it.extension() == Some("progress".as_ref())) {
        let done = fs::read_to_string(&file)?;
        fs::write(file, Vec::from_iter(done.lines().filter(|it| *it != job.name)).join("\n"))?;
    }
    Ok(())
}

fn read_passes(tree: &Tree) -> Result<BTreeMap<String, Pass>> {
    let is_commit = |it: &str| it == UNCOMMITTED || it.bytes().all(|it| it.is_ascii_hexdigit());
    let is_time = |it: &str| it.replace(char::is_numeric, "0") == "0000-00-00T00:00Z";
    let mut passes = BTreeMap::new();
    for (number, line) in (1..).zip(read_or_empty(&tree.root.join(PASSED))?.lines()) {
        match Vec::from_iter(line.split_whitespace())[..] {
            [] | ["#", ..] => {}
            [name, commit, time] if is_commit(commit) && is_time(time) => {
                // After a merge, a job may be listed twice.
                if passes.get(name).is_none_or(|it: &Pass| *it.time < *time) {
                    passes.insert(name.into(), Pass { commit: commit.into(), time: time.into() });
                }
            }
            _ => bail!("{PASSED}:{number}: expected a job, a commit and a time; delete this line"),
        }
    }
    Ok(passes)
}

fn read_or_empty(path: &Path) -> Result<String> {
    match splitbrain_text_file::read_file(path) {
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

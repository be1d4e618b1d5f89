//! Tests of the job list, and of the queue and the runner in temporary repositories.

use std::fs;
use std::time::{Duration, Instant};

use splitbrain_term::Interrupt;
use tempfile::TempDir;

use super::jobs::{self, Job};
use super::queue::{self, CatchUp, PASSED, clean_commit, git};
use super::runner::Outcome::{self, Failed, NotRun, Passed};
use super::runner::Runner;
use super::{Options, report, steps};
use crate::tree::Tree;

/// A repository in which the job `NAME` runs the shell script `NAME/test`.
struct Repository {
    tree: Tree,
    jobs: Vec<Job>,
    timeout: Duration,
    _directory: TempDir,
}

impl Repository {
    fn new(name: &str, scripts: &[(&str, &str)]) -> Self {
        let directory = TempDir::with_prefix(name).unwrap();
        let mut repo = Self {
            tree: Tree { root: directory.path().into(), files: Vec::new() },
            jobs: Vec::new(),
            timeout: super::JOB_TIMEOUT,
            _directory: directory,
        };
        for (name, script) in scripts {
            repo.write(&format!("{name}/test"), script);
            let mut job = Job::new(name, |_, _| Vec::new(), &format!("{name}/"));
            job.is_core = *name == "core";
            repo.jobs.push(job);
        }
        repo.write(".gitignore", "target");
        repo.write(PASSED, "");
        git(&repo.tree, &["init"]).unwrap();
        repo.commit();
        repo
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.tree.root.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn commit(&self) {
        git(&self.tree, &["add", "."]).unwrap();
        let commit = "-c user.name=CI -c user.email=ci@example.com commit --no-gpg-sign -nm test";
        git(&self.tree, &Vec::from_iter(commit.split(' '))).unwrap();
    }

    fn entries(&self) -> Vec<queue::Entry<'_>> {
        queue::order(&self.tree, &Vec::from_iter(&self.jobs), "release").unwrap()
    }

    /// The jobs that a catch-up would run now.
    fn remaining(&self) -> Vec<&str> {
        let mut entries = self.entries();
        CatchUp::new(&self.tree, false).resume(&mut entries).unwrap();
        entries.iter().map(|entry| entry.job.name.as_str()).collect()
    }

    fn run(&self, limit: Option<Duration>) -> Vec<Outcome> {
        let runner = Runner {
            tree: &self.tree,
            start: Instant::now(),
            limit,
            timeout: self.timeout,
            interrupt: Interrupt::default(),
            catch_up: Some(&CatchUp::new(&self.tree, false)),
            command: &|job| self.tree.program("sh", &[&format!("{}/test", job.name)]),
        };
        runner.run(&Vec::from_iter(&self.jobs)).unwrap()
    }
}

fn words(line: &str) -> Vec<String> {
    line.split_whitespace().map(String::from).collect()
}

#[test]
fn changed_jobs_come_first_and_then_the_oldest() {
    let names = ["recent", "old", "rebased", "new", "edited", "untracked", "deleted", "core"];
    let repo = Repository::new("order", &names.map(|name| (name, "")));
    let commit = clean_commit(&repo.tree).unwrap();
    let passes = format!(
        "recent {commit} 2026-02-01T00:00Z
         old {commit} 2026-01-01T00:00Z
         rebased 0123456789 2026-03-01T00:00Z
         edited {commit} 2026-04-01T03:00Z
         untracked {commit} 2026-04-01T02:00Z
         deleted {commit} 2026-04-01T01:00Z"
    );
    repo.write(PASSED, &passes);
    repo.write("edited/test", "true");
    repo.commit();
    repo.write("untracked/file", "");
    fs::remove_file(repo.tree.root.join("deleted/test")).unwrap();
    let expected = "\
Core:
  core
Last passed on 2026-04-01, and changed since:
  deleted  untracked  edited
No recorded pass:
  new
Last passed on 2026-03-01, at a commit that this clone does not have:
  rebased
Last passed on 2026-01-01:
  old
Last passed on 2026-02-01:
  recent
";
    assert_eq!(report::by_status(&repo.entries()), expected);
}

#[test]
fn a_merged_record_keeps_the_latest_pass_and_a_damaged_one_is_rejected() {
    let repo = Repository::new("damaged", &[("a", "")]);
    repo.write(PASSED, "\u{feff}a 02 2026-02-01T00:00Z\r\na 01 2026-01-01T00:00Z\r\n");
    assert_eq!(repo.entries()[0].last_pass.as_ref().unwrap().commit, "02");
    for line in ["<<<<<<< HEAD", "a 01 yesterday", "a HEAD 2026-01-01T00:00Z"] {
        repo.write(PASSED, line);
        assert!(queue::order(&repo.tree, &[], "release").is_err(), "{line}");
    }
}

#[test]
fn a_catch_up_resumes_after_a_fix() {
    let repo = Repository::new("resume", &[("core", ""), ("a", "false"), ("b", ""), ("c", "")]);
    assert_eq!(repo.run(None), [Passed, Failed, Passed, Passed]);
    assert_eq!(repo.remaining(), ["a"]);
    repo.write("a/test", "true");
    repo.write("b/test", "true");
    repo.commit();
    assert_eq!(repo.remaining(), ["core", "b", "a"]);
    assert_eq!(repo.run(None), [Passed; 4]);
    queue::reopen(&repo.tree, &repo.jobs[3]).unwrap();
    assert_eq!(repo.remaining(), ["c"]);
    let mut entries = repo.entries();
    CatchUp::new(&repo.tree, "another selection").resume(&mut entries).unwrap();
    assert_eq!(entries.len(), 4);
}

#[test]
fn a_job_without_a_pass_is_compared_with_the_release() {
    let repo = Repository::new("release", &[("a", ""), ("b", ""), ("c", "")]);
    repo.write(PASSED, &format!("c {} 2026-01-01T00:00Z", clean_commit(&repo.tree).unwrap()));
    repo.write("c/test", "true");
    git(&repo.tree, &["branch", "release"]).unwrap();
    repo.write("b/test", "true");
    assert_eq!(repo.remaining(), ["c", "b", "a"]);
}

#[test]
fn a_job_that_hangs_fails_and_loses_its_pass() {
    let mut repo = Repository::new("hang", &[("a", "")]);
    assert_eq!(repo.run(None), [Passed]);
    repo.write("a/test", "sleep 600");
    repo.timeout = Duration::ZERO;
    assert_eq!(repo.run(None), [Failed]);
    assert!(repo.entries()[0].last_pass.is_none());
}

#[test]
fn a_pass_with_uncommitted_changes_is_not_credited_to_a_commit() {
    let repo = Repository::new("dirty", &[("a", "touch file"), ("b", "rm file"), ("c", "")]);
    assert_eq!(repo.run(None), [Passed; 3]);
    assert_eq!(repo.remaining(), ["a", "b"]);
    assert!(report::by_status(&repo.entries()).contains("with uncommitted changes"));
}

#[test]
fn the_time_limit_does_not_apply_to_the_core() {
    let repo = Repository::new("core", &[("core", "sleep 0.2"), ("queued", "")]);
    let outcomes = repo.run(Some(Duration::ZERO));
    let summary = report::summary(&repo.entries(), &outcomes);
    assert!(
        summary.ends_with("No recorded pass:\n  queued\n\nci: 1 passed, 0 failed, 1 not run\n")
    );
}

#[test]
fn a_job_that_runs_out_of_time_has_not_passed() {
    let repo = Repository::new("overrun", &[("slow", "sleep 600"), ("next", "")]);
    assert_eq!(repo.run(Some(Duration::from_millis(300))), [NotRun, NotRun]);
    assert_eq!(repo.remaining(), ["slow", "next"]);
}

#[test]
fn options_select_jobs_and_the_time_limit() {
    let all = jobs::all(&Tree::find().unwrap()).unwrap();
    let select = |line| Options(&words(line)).select(&all).ok().map(|jobs| jobs.len());
    let for_releases = select("docker projects").unwrap();
    assert_eq!(["", "--catch-up"].map(select), [Some(all.len() - for_releases); 2]);
    assert_eq!(select("--list"), Some(all.len()));
    assert_eq!(select("--quick node/raft"), Some(3));
    assert_eq!(select("layouts --except=layouts/broken"), Some(3));
    assert_eq!(["lint node/rafts", "--except=wbe", "web --except=web"].map(select), [None; 3]);
    let minutes = |line| Options(&words(line)).time_limit().unwrap().map(|it| it.as_secs() / 60);
    assert_eq!(["--except=unit", "--catch-up --minutes=5"].map(minutes), [Some(45), Some(5)]);
    assert_eq!(["web", "--catch-up", "--wide"].map(minutes), [None; 3]);
}

#[test]
fn every_job_has_steps_files_and_documentation() {
    let tree = Tree::find().unwrap();
    let (all, page) = (jobs::all(&tree).unwrap(), tree.text("docs/internals/tests.md").unwrap());
    let exists = |path| tree.files.iter().any(|file| file.starts_with(path));
    for job in &all {
        let (name, mut paths) = (&job.name, job.paths.split_whitespace());
        job.steps(&tree).unwrap();
        assert_eq!(all.iter().filter(|other| other.matches(name)).count(), 1, "{name}");
        // A node's code is in only some of the places where it could be.
        assert!(
            if job.group() == "node" { paths.any(exists) } else { paths.all(exists) },
            "{name}"
        );
        assert!(page.contains(&format!("`{}`", job.group())), "add {name} to tests.md");
    }
    for sample in steps::EXERCISES.split(',') {
        let names = [format!("exercise/{sample}"), sample.replacen('-', "/", 1)];
        assert!(all.iter().any(|job| names.contains(&job.name)), "{sample}");
    }
    assert!(Job::new("empty", |_, _| Vec::new(), "").steps(&tree).is_err());
    let plan = report::by_status(&queue::order(&tree, &Vec::from_iter(&all), "HEAD").unwrap());
    assert!(plan.lines().all(|line| line.len() <= 80));
}

#[test]
fn the_jobs_that_run_the_manuals_commands_exist() {
    let tree = Tree::find().unwrap();
    let all = jobs::all(&tree).unwrap();
    let pages: toml::Table = tree.text("tools/manual/elsewhere.toml").unwrap().parse().unwrap();
    let entries = pages.values().flat_map(|page| page.as_table().unwrap().values());
    let names = Vec::from_iter(entries.filter_map(|entry| entry.get(0)?.as_str()));

    assert!(names.contains(&"unit"));
    for name in names {
        assert!(all.iter().any(|job| job.matches(name)), "there is no job `{name}`");
    }
}

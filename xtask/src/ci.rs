//! `cargo xtask ci`: runs the checks that a change must pass before it reaches main.
//!
//! CI consists of [`jobs`]. The core jobs always run. The others wait in a [`queue`], and the
//! [`runner`] starts them until time runs out. The [`report`] lists those that did not run.

mod jobs;
mod queue;
mod report;
mod runner;
mod steps;
#[cfg(test)]
mod tests;

use std::env;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::plan;
use crate::tree::{NO_FALLBACKS, Tree};
use jobs::Job;
use queue::{CatchUp, Entry};
use runner::{Outcome, Runner};

/// Queued jobs start until this minute, unless `--minutes` is given.
const DEFAULT_MINUTES: u32 = 45;
const JOB_TIMEOUT: Duration = Duration::from_secs(30 * 60);
/// The variable in which `.ci/run` passes the seconds that it has already used.
const ELAPSED: &str = "SPLITBRAIN_CI_ELAPSED";

/// Runs the core and the queue, or the jobs that the options name. Returns whether none failed.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let (options, all) = (Options(options), jobs::all(tree)?);
    let selected = options.select(&all)?;
    if options.has("--list") {
        let mut groups = Vec::from_iter(selected.iter().map(|job| job.group()));
        groups.dedup();
        println!("{}", serde_json::json!(groups));
        return Ok(true);
    }
    if options.has("--steps") && !options.has("--plan") {
        let [job] = selected[..] else { bail!("--steps needs exactly one job") };
        return Ok(plan::follow(&job.name, job.steps(tree)?));
    }

    let mut entries = queue::order(tree, &selected, queue::RELEASE)?;
    if options.has("--changed") {
        ensure!(!options.has("--full"), "--changed cannot tell which jobs passed with --full");
        entries.retain(|entry| entry.job.is_core || entry.may_have_changed());
        println!("Skipping {} unchanged jobs.", selected.len() - entries.len());
    }
    let selection = (options.has("--full"), options.names());
    let catch_up = options.has("--catch-up").then(|| CatchUp::new(tree, selection));
    if let Some(catch_up) = &catch_up {
        catch_up.resume(&mut entries)?;
    }
    if options.has("--plan") {
        print!("{}", report::by_status(&entries));
        return Ok(true);
    }

    catch_up.iter().try_for_each(CatchUp::ensure_clean)?;
    let outcomes = execute(tree, &options, &entries, catch_up.as_ref())?;
    print!("{}", report::summary(&entries, &outcomes));
    let is_complete = outcomes.iter().all(|outcome| *outcome == Outcome::Passed);
    let Some(catch_up) = catch_up else {
        // Only the queue may run out of time. A job that was requested by name has to pass.
        return Ok(
            is_complete || !outcomes.contains(&Outcome::Failed) && options.names().is_empty()
        );
    };
    if is_complete {
        println!("The catch-up is complete. Commit {} to keep the results.", queue::PASSED);
        catch_up.finish()?;
    } else {
        println!("The catch-up is incomplete. Run the same command again to continue.");
    }
    Ok(is_complete)
}

/// `cargo xtask campaign`: the same as `ci --full`.
pub(crate) fn full(tree: &Tree, _: &[String]) -> Result<bool> {
    run(tree, &["--full".into()])
}

fn execute(
    tree: &Tree,
    options: &Options<'_>,
    entries: &[Entry<'_>],
    catch_up: Option<&CatchUp<'_>>,
) -> Result<Vec<Outcome>> {
    let xtask = env::current_exe()?;
    let command = |job: &Job| {
        let mut command = Command::new(&xtask);
        command.args(["ci", &job.name, "--steps"]).env(NO_FALLBACKS, "1");
        // These would change what a job tests, or let it rewrite what it should check.
        for variable in [steps::ONLY, steps::SAMPLE, steps::SLOW, "UPDATE"] {
            command.env_remove(variable);
        }
        command.envs(options.has("--full").then_some((steps::SLOW, "1")));
        command
    };
    let elapsed = env::var(ELAPSED).map_or(Ok(0), |seconds| seconds.parse()).context(ELAPSED)?;
    let runner = Runner {
        tree,
        start: Instant::now() - Duration::from_secs(elapsed),
        limit: options.time_limit()?,
        timeout: JOB_TIMEOUT * if options.has("--full") { 4 } else { 1 },
        interrupt: splitbrain_term::Interrupt::on_signals()?,
        catch_up,
        command: &command,
    };
    runner.run(&Vec::from_iter(entries.iter().map(|entry| entry.job)))
}

/// The command-line options.
struct Options<'a>(&'a [String]);

impl Options<'_> {
    fn select<'j>(&self, all: &'j [Job]) -> Result<Vec<&'j Job>> {
        let names = self.names();
        let excepted = Vec::from_iter(self.values("--except=").flat_map(|list| list.split(',')));
        for name in names.iter().chain(&excepted) {
            ensure!(
                all.iter().any(|job| job.matches(name)),
                "there is no job `{name}`; did you mean `{}`? --plan lists all jobs",
                crate::nearest(
                    name,
                    &Vec::from_iter(all.iter().flat_map(|it| [it.group(), &it.name]))
                )
            );
        }
        let is_in = |names: &[&str], job: &Job| names.iter().any(|name| job.matches(name));
        // The release workflow runs each group that `--list` prints.
        let is_default = |job: &Job| self.has("--list") || !job.is_for_releases();
        let named = all
            .iter()
            .filter(|job| if names.is_empty() { is_default(job) } else { is_in(&names, job) });
        let selected = Vec::from_iter(named.filter(|job| !is_in(&excepted, job)));
        ensure!(!selected.is_empty(), "--except leaves no job to run");
        Ok(selected)
    }

    fn time_limit(&self) -> Result<Option<Duration>> {
        let unlimited = ["--catch-up", "--full", "--no-limit", "--wide"];
        let minutes = match self.values("--minutes=").last() {
            Some(minutes) => minutes.parse().context("--minutes must be a whole number")?,
            None if self.names().is_empty() && !unlimited.iter().any(|it| self.has(it)) => {
                DEFAULT_MINUTES
            }
            None => return Ok(None),
        };
        Ok(Some(Duration::from_secs(60) * minutes))
    }

    fn names(&self) -> Vec<&str> {
        let names = self.0.iter().map(String::as_str).filter(|it| !it.starts_with('-'));
        names.chain(["lint", "unit"].into_iter().filter(|_| self.has("--quick"))).collect()
    }

    fn has(&self, option: &str) -> bool {
        self.0.iter().any(|it| it == option)
    }

    fn values(&self, prefix: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(move |option| option.strip_prefix(prefix))
    }
}

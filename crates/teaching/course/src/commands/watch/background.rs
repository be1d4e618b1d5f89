//! Runs builds one at a time, at the lowest priority, while the learner reads and edits.
//!
//! Failures are ignored, because the same build runs again when it is needed and reports them then.
//! No build outlives `watch`. Cargo keeps the finished crates, so the next session continues there.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::progress_of;

use super::prebuild::Prebuild;
use crate::commands::grading::outcome::Step;

/// Setting this environment variable turns background builds off.
const DISABLE: &str = "SPLITBRAIN_NO_BACKGROUND_BUILDS";

/// The progress of the running build.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Status {
    pub(super) subject: &'static str,
    purpose: &'static str,
    crates_done: u32,
    crates: u32,
    started: Instant,
}

/// A queue of builds. Dropping it stops the running one.
pub(super) struct Background {
    queued: BTreeSet<&'static str>,
    stop: Arc<AtomicBool>,
    worker: Option<(Sender<Prebuild>, JoinHandle<()>)>,
}

impl Status {
    pub(super) fn line(&self) -> String {
        format!("In the background: compiling {} for {}\n", self.subject, self.purpose)
    }

    /// The progress for a job that waits for this build. It changes at least once a second.
    pub(super) fn step(&self) -> Step {
        let elapsed = Duration::from_secs(self.started.elapsed().as_secs());
        Step::Preparing(self.crates_done, self.crates, elapsed)
    }
}

impl Background {
    pub(super) fn is_enabled() -> bool {
        std::env::var_os(DISABLE).is_none_or(|value| value.is_empty())
    }

    /// `report` receives the status whenever it changes, and `None` when a build ends.
    #[expect(clippy::disallowed_methods, reason = "builds run while the learner works")]
    pub(super) fn new(report: impl Fn(Option<Status>) + Send + Sync + 'static) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let (queue, builds) = channel::<Prebuild>();
        let is_stopped = Arc::clone(&stop);
        let worker = thread::spawn(move || {
            for build in builds.iter().take_while(|_| !is_stopped.load(Ordering::Relaxed)) {
                run(&build, &is_stopped, &report);
                report(None);
            }
        });
        Self { queued: BTreeSet::new(), stop, worker: Some((queue, worker)) }
    }

    /// Queues the builds that have not been queued before.
    pub(super) fn extend(&mut self, builds: Vec<Prebuild>) {
        let Some((queue, _)) = &self.worker else { return };
        for build in builds {
            if self.queued.insert(build.subject) {
                _ = queue.send(build);
            }
        }
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some((queue, worker)) = self.worker.take() {
            drop(queue);
            _ = worker.join();
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
fn run(build: &Prebuild, stop: &AtomicBool, report: &(dyn Fn(Option<Status>) + Sync)) {
    let Prebuild { subject, purpose, cargo } = build;
    let started = Instant::now();
    let on_error = |line: &str| {
        // A build that only has the learner's own crate left is not worth announcing.
        let progress = progress_of(line).filter(|(done, all)| done + 1 < *all);
        if let Some((crates_done, crates)) = progress {
            report(Some(Status { subject, purpose, crates_done, crates, started }));
        }
    };
    let mut command = with_low_priority(cargo);
    command.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);
    let lines = Lines { out: &|_| false, errors: &on_error };
    _ = process::run(&mut command, stop, Patience::default(), lines);
}

fn with_low_priority(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args());
    if let Some(directory) = command.get_current_dir() {
        nice.current_dir(directory);
    }
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => nice.env(name, value),
            None => nice.env_remove(name),
        };
    }
    nice
}

#[cfg(test)]
mod tests {
    use super::*;

    fn build(subject: &'static str, script: &str) -> Prebuild {
        let mut cargo = Command::new("sh");
        cargo.args(["-c", script]).env("BAR", "Building [=>] 1/3");
        Prebuild { subject, purpose: "a test", cargo }
    }

    #[test]
    fn each_subject_is_built_once_even_after_a_failure_and_dropping_stops_the_build() {
        let (sender, reports) = channel();
        let mut background = Background::new(move |status| _ = sender.send(status));
        background.extend(vec![build("first", "echo \"$BAR\" >&2; exit 1")]);
        background.extend(vec![
            build("first", "echo \"$BAR\" >&2"),
            build("endless", "echo \"$BAR\" >&2; sleep 1000"),
            build("never", "echo \"$BAR\" >&2"),
        ]);
        let subject = |status: Option<Status>| status.map(|status| status.subject);
        let seen = Vec::from_iter(reports.iter().take(3).map(subject));
        assert_eq!(seen, [Some("first"), None, Some("endless")]);
        drop(background);
        assert_eq!(Vec::from_iter(reports.iter()), [None]);
    }
}

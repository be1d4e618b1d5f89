//! The options of `replay` that only apply to the runs of a `system.toml`.

use clap::Args;

#[derive(Args, PartialEq, Eq, Default, Debug)]
#[command(next_help_heading = "For a system.toml")]
pub(crate) struct SystemReplay {
    /// Pause a system.toml run after this step of its timeline, and open a shell on it
    #[arg(long, value_name = "STEP", value_parser = step, allow_negative_numbers = true)]
    #[arg(group = "action", conflicts_with_all = ["json", "events"])]
    pub(crate) at: Option<usize>,
    /// Stop at the breakpoints in your Python or Node.js services, with simulated time frozen
    #[arg(long, group = "action", conflicts_with_all = ["json", "events"])]
    pub(crate) debug: bool,
    /// Save the run next to system.toml as a regression test, which 'splitbrain sim' runs first
    #[arg(long, value_name = "NAME", group = "action", conflicts_with_all = ["json", "events"])]
    pub(crate) keep: Option<String>,
    /// Accept the run's finding in system.toml, so that it no longer fails the test
    #[arg(long, value_name = "REASON", group = "action", conflicts_with_all = ["json", "events"])]
    pub(crate) accept: Option<String>,
    /// Replay a system.toml run again whenever you save a file
    #[arg(long, group = "action", conflicts_with = "events")]
    pub(crate) watch: bool,
    /// With --at, the command to run instead of a shell. Its exit status is passed on
    #[arg(last = true)]
    pub(crate) command: Vec<String>,
}

fn step(text: &str) -> Result<usize, &'static str> {
    let step = text.parse().ok().filter(|it| *it > 0);
    step.ok_or("expected a step number from the first column of the timeline, such as 12")
}

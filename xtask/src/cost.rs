//! Starts programs as a new user does, and measures how long they take.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Result;

/// The time that something takes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    pub(crate) wall: Duration,
    /// The time on all processors together; zero if the system does not report it.
    pub(crate) cpu: Duration,
}

/// A program, started as from the shell of a new user.
pub(crate) fn command(program: impl AsRef<std::ffi::OsStr>, folder: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(folder).stdout(Stdio::null());
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("CARGO_") && name != "CARGO_HOME" {
            command.env_remove(name);
        }
    }
    command
}

/// The processor time of all programs that this program has started and that have ended.
pub(crate) fn children() -> Duration {
    let text = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The name of the program is in brackets. The 14th and 15th field after it are these times, in
    // hundredths of a second.
    let fields = text.rsplit_once(") ").map_or("", |(_, fields)| fields).split_whitespace();
    let ticks: u64 = fields.skip(13).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * 10)
}

pub(crate) fn measured(action: impl FnOnce() -> Result<()>) -> Result<Cost> {
    let (begun, before) = (Instant::now(), children());
    action()?;
    Ok(Cost { wall: begun.elapsed(), cpu: children().saturating_sub(before) })
}

/// A line of the table of results.
pub(crate) fn row(name: &str, measured: &str, budget: &str) {
    println!("{name:<44}{measured:>12}{budget:>12}");
}

pub(crate) fn seconds(time: Duration) -> String {
    format!("{:.1} s", time.as_secs_f64())
}

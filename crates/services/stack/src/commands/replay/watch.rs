//! Replays a run again whenever a file in the project changes.
//!
//! Like the course's watcher, it polls, which also works in containers and with editors that save
//! by renaming. A save cancels the current replay, but a file that the programs write does not.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use anyhow::Result;
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_run::backend::{Listing, list_files};
use splitbrain_stack_run::output::write_err;
use splitbrain_stack_run::run::Halt;
use splitbrain_stack_run::runner::Runner;

use super::retest::Replay;
use crate::commands::test::halted;

const POLL_INTERVAL: Duration = Duration::from_millis(300);
const ENTRIES_MAX: usize = 20_000;
const INCONCLUSIVE: u8 = 2;

/// Runs until Ctrl-C, and returns the exit status of the last replay.
pub(super) fn watch(mut replay: Replay<'_>, build: &dyn Fn() -> Result<()>) -> Result<u8> {
    let mut watcher = Watcher::new(&replay.saved.system()?);
    loop {
        replay.begin = Instant::now();
        let status = retest(&replay, &mut watcher, build).unwrap_or_else(|why| {
            _ = write_err(&format!("error: {why:#}\n"));
            COULD_NOT_RUN
        });
        let mut change = watcher.change();
        if change.is_none() && !replay.stop.load(Relaxed) {
            write_err("\nWatching for changes. Press Ctrl-C to stop.\n")?;
        }
        let file = loop {
            // After a change, this lets an editor finish saving.
            std::thread::sleep(POLL_INTERVAL);
            match change {
                _ if replay.stop.load(Relaxed) => return Ok(status),
                Some(file) => break file,
                None => change = watcher.change(),
            }
        };
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        write_err(&format!("\n{} changed. Replaying.\n", name.escape_debug()))?;
    }
}

fn retest(
    replay: &Replay<'_>,
    watcher: &mut Watcher,
    build: &dyn Fn() -> Result<()>,
) -> Result<u8> {
    watcher.seen = watcher.list();
    build()?;
    // This is either the compiler's output, or a save that it may have missed.
    if watcher.change().is_some() {
        build()?;
    }
    let system = replay.saved.system()?;
    *watcher = Watcher::new(&system);
    replay.preview(&system)?;
    let mut runner = Runner::new(&system, false, replay.stop)?;
    let outcome = replay.set_up(&mut runner).and_then(|setup| {
        let (polled, is_saved) = (Cell::new(Instant::now()), Cell::new(false));
        replay.retest(&runner, &setup, &|| {
            if !is_saved.get() && polled.get().elapsed() >= POLL_INTERVAL {
                is_saved.set(watcher.change().is_some());
                polled.set(Instant::now());
            }
            is_saved.get()
        })
    });
    outcome.or_else(|halt: Halt| halted(halt, &system, &replay.session).map(|_| INCONCLUSIVE))
}

struct Watcher {
    directories: BTreeSet<PathBuf>,
    /// The files that commands name, such as an executable in `target`.
    files: BTreeSet<PathBuf>,
    seen: Listing,
}

impl Watcher {
    fn new(system: &System) -> Self {
        let (mut directories, mut files) = (set_of([system.directory.clone()]), BTreeSet::new());
        for program in system.programs.iter().filter(|it| it.preset.is_none()) {
            let directory = program.context.directory.as_ref().unwrap_or(&system.directory);
            directories.extend(directory.canonicalize());
            let lines = system.templates(program).into_iter().map(|it| it.fill(&|_| "?".into()));
            let words = lines.flat_map(|it| shlex::split(&it).unwrap_or_default());
            files.extend(
                words.flat_map(|it| directory.join(it).canonicalize()).filter(|it| it.is_file()),
            );
        }
        let mut watcher = Self { directories, files, seen: Listing::new() };
        watcher.seen = watcher.list();
        watcher
    }

    fn list(&self) -> Listing {
        let temporary = std::env::temp_dir();
        let listed = self.directories.iter().flat_map(|root| {
            let all = list_files(root, &temporary, ENTRIES_MAX).into_iter();
            all.filter(move |it| !it.0.strip_prefix(root).is_ok_and(is_from_tool))
        });
        let named = self.files.iter().filter_map(|path| {
            let file = path.metadata().ok()?;
            Some((path.clone(), (file.modified().ok()?, file.len())))
        });
        listed.chain(named).collect()
    }

    /// A file that has changed.
    fn change(&self) -> Option<PathBuf> {
        let now = self.list();
        let mut paths = now.keys().chain(self.seen.keys());
        paths.find(|it| now.get(*it) != self.seen.get(*it)).cloned()
    }
}

/// Whether a path looks like a log, a cache, or an editor's swap file or backup.
fn is_from_tool(path: &Path) -> bool {
    path.iter().map(|it| it.to_string_lossy()).any(|name| {
        name.starts_with(['.', '#']) && !name.starts_with(".env")
            || ["~", ".swp", ".log"].iter().any(|it| name.ends_with(it))
    })
}

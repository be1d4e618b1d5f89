//! What `splitbrain chaos` quotes from the logs of the servers.

use std::fs;
use std::path::Path;

use splitbrain_core::{Finding, Time};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_serve::chaos::Observed;
use splitbrain_term::text::shown;

/// The folder of the logs, in that of a run.
pub(super) const FOLDER: &str = "server-logs";
/// The number of quoted lines in a verdict, and in an error.
const LINES: usize = 3;
const LAST_LINES: usize = 8;

/// What a server has written between the first and the last operation of a finding. Without
/// operations, the last lines of the server that the finding names.
pub(super) fn of_the_moment(run: &Observed, finding: &Finding) -> Vec<String> {
    let all = &run.trace.operations;
    let operations: Vec<_> =
        finding.operations.iter().filter_map(|id| all.get(id.index())).collect();
    let from = operations.iter().map(|it| it.invoked).min().unwrap_or(Time::ZERO);
    let to = operations.iter().filter_map(|it| it.completed).max().unwrap_or(Time::MAX);
    let named =
        run.logs.iter().filter(|log| finding.sentence.starts_with(&format!("{} ", log.node)));
    let asked = operations.iter().rev().filter_map(|it| run.logs.get(it.node.index()));
    let others = run.logs.iter().filter(|_| !operations.is_empty());
    let quote = asked.chain(named).chain(others).find_map(|log| {
        let lines = log.lines(&(from..=to), LINES);
        let head =
            format!("{} logged at that time ({FOLDER}/{0}.log:{}):", log.node, lines.first()?.0);
        Some([head].into_iter().chain(lines.into_iter().map(|(_, line)| format!("  {line}"))))
    });
    quote.into_iter().flatten().collect()
}

/// Moves the logs of a run that could not go on beside the folder of all runs. Returns the last
/// lines of the server that `why` is about, as the end of this message.
pub(super) fn keep(run: &Path, runs: &Path, why: &str) -> String {
    let (from, to) = (run.join(FOLDER), runs.with_file_name(FOLDER));
    let read =
        |name: &str| fs::read(from.join(format!("{name}.log"))).ok().filter(|it| !it.is_empty());
    let mut names = why.split(' ').take(1).chain(["n1"]);
    let Some((name, log)) = names.find_map(|name| Some((name, read(name)?))) else {
        return String::new();
    };
    _ = fs::remove_dir_all(&to);
    let place = fs::rename(&from, &to).map(|()| format!(" ({}/{name}.log)", to.display()));
    let log = String::from_utf8_lossy(&log);
    let lines: Vec<&str> = log.lines().filter(|line| !line.trim().is_empty()).collect();
    let last = lines[lines.len().saturating_sub(LAST_LINES)..].iter();
    let last: String = last.map(|line| format!("\n    {}", shown(line, 2 * COLUMNS))).collect();
    format!("\n  last output from {name}{}:{last}", place.unwrap_or_default())
}
